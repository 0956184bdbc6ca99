// What the gateway guesses about an application, and the keys that override it. The members are protogate members with plain actors.

import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { parse } from 'yaml';
import { type ClusterKind, type Context, EncodedMessage, Props, type RunningGateway, Started } from '../../../src/index.ts';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { dialects } from '../../../src/member/dialects/index.ts';
import { elapse } from '../../elapse.ts';
import { loadFrom, type TestConfig } from '../in-process.ts';
import { natsHeaders, Rig } from '../rig.ts';

const rig = await Rig.forFile({ jetStream: true });

const TEXT = 'message Text { string text = 1; }';
const rpc = (name: string) => `rpc ${name} (Text) returns (Text);`;
const FILES = {
  shop: `${TEXT} service User { ${rpc('Buy')} } service Cart { ${rpc('Add')} } service night_watch { ${rpc('Ring')} }`,
  blog: `${TEXT} service User { ${rpc('Read')} ${rpc('Write')} }`,
  plain: `${TEXT} message Reply { string text = 1; } message Other {}`,
};
for (const [name, text] of Object.entries(FILES))
  await writeFile(join(rig.folder, `${name}.proto`), `syntax = "proto3"; package ${name}; ${text}`);
const schemas = Object.keys(FILES).map((name) => join(rig.folder, `${name}.proto`));
const TYPES = ['shop.Text', 'blog.Text', 'plain.Text', 'plain.Reply'];

const received: { readonly kind: string; readonly typeName: string; readonly headers: object | undefined }[] = [];
/** Replies with the argument of a call, and to another message with a `plain.Reply`. */
function mirror(kind: string): ClusterKind {
  const receive = (ctx: Context) => {
    const { message, headers } = ctx;
    if (!(message instanceof EncodedMessage)) return;
    const call = dialects.go.grain.readCall(message, undefined);
    received.push({ kind, typeName: (call ?? message).typeName, headers });
    ctx.respond(new EncodedMessage(call?.typeName ?? 'plain.Reply', (call ?? message).data));
  };
  return { names: kind, create: () => ({ receive }) };
}
const go = await rig.join('go', { kinds: ['User', 'Cart', 'NightWatch', 'night-watch', 'Worker'].map(mirror), types: TYPES });
await rig.join('go', { kinds: ['Plain', 'NIGHT-WATCH'].map(mirror), types: TYPES });
await rig.join('cs', { dialect: 'csharp', kinds: [mirror('Remote')] });
const cs = rig.membership('cs', { dialect: 'csharp' });

function start(t: TestContext, settings: object = {}, more: TestConfig = {}): Promise<RunningGateway> {
  return rig.sharedWith(t).gateway({ memberships: [rig.membership('go', settings)], schemas, http: {}, ...more });
}

async function post({ addresses }: RunningGateway, kind: string, method: string, headers: object = {}, body = '{"text":"hi"}') {
  const init = { method: 'POST', body, headers: { 'content-type': 'application/json', ...headers } };
  const response = await fetch(`http://${addresses.http}/v1/grains/${kind}/a/${method}`, init);
  return { status: response.status, ...((await response.json()) as { text?: string; message: string }) };
}

const OK = { status: 200, text: 'hi' };

/** The settings of a membership that an error prints. */
function adviceIn({ message }: { message: string }): object {
  return parse(/`([^`]+)` to the membership go/.exec(message)?.[1] ?? assert.fail(`no line to add: ${message}`));
}

describe('the service of a kind', () => {
  it('is found by each name that the Go generator can have given it', async (t) => {
    const gateway = await start(t);
    for (const kind of ['NightWatch', 'night_watch', 'shop.night_watch', 'night-watch'])
      assert.deepEqual(await post(gateway, kind, 'Ring'), OK, kind);
  });

  it('is named by the line that the error prints, if two packages have it', async (t) => {
    const undecided = await start(t);
    assert.equal((await post(undecided, 'shop.User', 'Buy')).status, 404);
    const decided = await start(
      t,
      adviceIn({ message: (await post(undecided, 'User', 'Buy')).message.replace('service: NAME', 'service: shop.User') }),
    );
    for (const kind of ['User', 'shop.User']) assert.deepEqual(await post(decided, kind, 'Buy'), OK, kind);
    assert.equal((await post(decided, 'blog.User', 'Read')).status, 404);
  });

  it('can have another name, and can differ between clusters', async (t) => {
    await rig.sharedWith(t).join('other', { kinds: [mirror('User')], types: TYPES });
    const kinds = (service: string) => ({ kinds: ['User', 'Worker'].map((kind) => ({ kind, service })) });
    const gateway = await start(
      t,
      {},
      { memberships: [rig.membership('go', kinds('shop.User')), rig.membership('other', kinds('blog.User'))] },
    );
    assert.deepEqual(await post(gateway, 'Worker', 'Buy'), OK);
    assert.deepEqual(await post(gateway, 'User', 'Write', { 'Grain-Membership': 'other' }), OK);
    assert.equal(received.at(-1)?.typeName, 'blog.Text');
    assert.deepEqual(await post(gateway, 'shop.User', 'Buy'), OK);
    const report = await (await fetch(`http://${gateway.addresses.http}/v1/doctor`)).text();
    assert.match(report, /no member hosts Worker \(kinds of the membership other\)/);
  });

  it('is the one that federation names. Its full name does not lead to Go while C# could have it', async (t) => {
    const federation = [{ kind: 'blog.User', from: 'go', to: ['cs'] }];
    const gateway = await start(t, {}, { memberships: [rig.membership('go'), cs], federation });
    assert.deepEqual(await post(gateway, 'User', 'Write'), OK);
    assert.equal((await post(gateway, 'shop.Cart', 'Add')).status, 404);
  });

  it('means its kind in an access rule', async (t) => {
    const gateway = await start(t, {}, { access: [{ door: 'http', kinds: ['shop.night_watch'] }] });
    assert.deepEqual(await post(gateway, 'NightWatch', 'Ring'), OK);
    assert.equal((await post(gateway, 'Cart', 'Add')).status, 403);
  });

  it('cannot be chosen by a caller whose methods are limited, because Read of one service is Buy of the other', async (t) => {
    const gateway = await start(t, {}, { access: [{ door: 'http', allow: ['Read'] }] });
    assert.equal((await post(gateway, 'blog.User', 'Read')).status, 404);
  });

  it('gives an offered kind its name, so two kinds with one service need another one', async (t) => {
    const federation = ['NightWatch', 'night-watch'].map((kind) => ({ kind, from: 'go', to: ['cs'] }));
    const memberships = [rig.membership('go'), cs];
    await assert.rejects(start(t, {}, { memberships, federation }), /federation\[1\]\.as: shop\.night_watch is already offered in cs/);
  });

  it('must be certain for an offered kind, because the gateway could not pass on the replies', async (t) => {
    const federation = [{ kind: 'User', from: 'go', to: ['cs'] }];
    await assert.rejects(
      start(t, {}, { memberships: [rig.membership('go'), cs], federation }),
      /User can be shop\.User or blog\.User: add/,
    );
  });

  it('is not one without a package, only because its full name is the name of the Go kind', async (t) => {
    const file = join(rig.folder, 'without-package.proto');
    await writeFile(file, `syntax = "proto3"; ${TEXT} service Cart { ${rpc('Show')} }`);
    const gateway = await start(t, {}, { schemas: [...schemas, file] });
    assert.match((await post(gateway, 'Cart', 'Show')).message, /the kind Cart can be shop\.Cart or Cart/);
  });

  it('must exist', async (t) => {
    await assert.rejects(start(t, { kinds: [{ kind: 'User', service: 'shop.Usr' }] }), /kinds\[0\]\.service.*did you mean shop\.User/);
  });
});

describe('a kind without generated code', () => {
  const plain = { 'Grain-Type': 'plain.Text' };

  it('gets the types of the other kinds of its members, and of no other member', async (t) => {
    const gateway = await start(t);
    assert.deepEqual(await post(gateway, 'Worker', '-', { 'Grain-Type': 'shop.Text' }), OK);
    for (const kind of ['Plain', 'NIGHT-WATCH'])
      assert.equal((await post(gateway, kind, '-', { 'Grain-Type': 'shop.Text' })).status, 400, kind);
  });

  it('gets all types of a file after the line that the error prints', async (t) => {
    const gateway = await start(t, adviceIn(await post(await start(t), 'Plain', '-', plain)));
    assert.deepEqual(await post(gateway, 'Plain', '-', plain), OK);
    assert.equal((await post(gateway, 'Plain', '-', { 'Grain-Type': 'plain.Other' }, '{}')).status, 200);
    assert.match((await post(gateway, 'Plain', 'Ask')).message, /no generated code, call the method - with the header Grain-Type/);
  });

  it('can be offered, and an actor that calls it gets a reply from the file of its request', async (t) => {
    const memberships = [rig.membership('go'), { ...cs, kinds: [{ kind: 'Remote', service: false }] }];
    const federation = [{ kind: 'Remote', from: 'cs', to: ['go'] }];
    await assert.rejects(start(t, {}, { memberships: [memberships[0], cs], federation }), /`kinds: \[{ kind: Remote, service: false }\]`/);
    await start(t, {}, { memberships, federation });
    const { pid } = await eventually(async () => {
      const found = await go.get('a', 'Remote');
      return found.status === 'OK' && found;
    });
    const replies: string[] = [];
    go.root.spawn(
      Props.fromFunction((ctx) => {
        if (ctx.message instanceof Started) ctx.request(pid, new EncodedMessage('plain.Text', new Uint8Array(0)));
        else if (ctx.message instanceof EncodedMessage) replies.push(ctx.message.typeName);
      }),
    );
    await eventually(() => replies.length > 0);
    assert.deepEqual(replies, ['plain.Reply']);
  });
});

it('a call that the actor of a program refuses does not get 202 first', async (t) => {
  const gateway = await start(t, {}, { memberships: [rig.membership('own')], nats: {}, programs: [{ kind: 'Cart', in: 'own' }] });
  const headers = { prefer: 'respond-async', 'Grain-Timeout': '30s' };
  assert.equal((await post(gateway, 'Cart', '-', { 'Grain-Type': 'shop.Text', ...headers })).status, 422);
  // The second call waits behind the first one. Meanwhile, the program ends.
  const program = rig.nats.subscribe('actor.Cart.>', { max: 1 });
  await rig.nats.flush();
  const first = post(gateway, 'Cart', 'Add', headers);
  const { value: request } = await program[Symbol.asyncIterator]().next();
  const second = post(gateway, 'Cart', 'Add', headers);
  await elapse(500, 'the time in which no 202 may arrive');
  request.respond('{}');
  assert.deepEqual([(await first).status, (await second).status], [202, 503]);
});

it('a call that is refused does not get 202 first', async (t) => {
  const busy = { names: 'Busy', create: () => ({ receive() {}, mayPassivate: () => false }) };
  const full = await rig.sharedWith(t).join('go', { kinds: [busy, mirror('Closed')], maxActivations: 1 });
  await full.get('a', 'Busy');
  const gateway = await start(t, { kinds: [{ kind: 'Closed', service: 'shop.Cart' }] });
  const tell = async (kind: string, method: string, headers = {}, body?: string) =>
    (await post(gateway, kind, method, { prefer: 'respond-async', 'Grain-Timeout': '30s', ...headers }, body)).status;
  assert.equal(await tell('Plain', '-', { 'Grain-Type': 'plain.Text' }), 400);
  assert.equal(await tell('Cart', 'Add', {}, `{"text":"${'a'.repeat(100_000)}","size":1}`), 400);
  assert.equal(await tell('Closed', 'Add'), 429);
  assert.equal(await tell('Cart', 'Add'), 202);
});

describe('the key headers', () => {
  it('passes more headers to the actor, as they are written there, from HTTP, NATS and streams', async (t) => {
    await (await rig.nats.jetstreamManager()).streams.add({ name: 'S', subjects: ['s'] });
    const gateway = await start(
      t,
      {},
      {
        nats: {},
        headers: ['TenantId', 'ce-*', 'x-amz-date', 'a*'],
        streams: [{ stream: 'S', durable: 'd', route: { kind: 'Cart', identity: 'a', method: 'Add' } }],
        access: [{ door: 'http' }, { door: 'nats' }],
      },
    );
    const sent = { tenantid: 't', 'CE-Id': '7', 'X-Amz-Date': 'd', 'x-user': 'u', Other: 'o', Authorization: 'Basic a', Accept: '*/*' };
    const ways = [
      () => post(gateway, 'Cart', 'Add', sent),
      () => rig.nats.request('grain.Cart.a.Add', '{}', { headers: natsHeaders(sent), timeout: 30_000 }),
      () => rig.nats.jetstream().publish('s', '{}', { headers: natsHeaders(sent), timeout: 30_000 }),
    ];
    for (const send of ways) {
      received.length = 0;
      await send();
      await eventually(() => received.length > 0);
      const { headers = {} } = received[0]!;
      const ofCaller = Object.entries(headers).filter(([name]) => !/^(nats|protogate|accept)-/.test(name.toLowerCase()));
      assert.deepEqual(Object.fromEntries(ofCaller), { TenantId: 't', 'ce-id': '7', 'x-amz-date': 'd', 'X-User': 'u' });
    }
  });

  it('refuses what is not a header, or belongs to the gateway', async () => {
    for (const entry of ['*', 'a b', 'a*b', '__proto__', 'Grain-Type', 'protogate-*', 'Traceparent', 'Content-Type'])
      await assert.rejects(loadFrom({ memberships: [cs], headers: [entry] }), /headers\[0\]/, entry);
  });
});
