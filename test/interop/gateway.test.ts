import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { headers, type NatsConnection } from 'nats';
import type { WhereOptions } from '../../src/gateway/api/cluster-client.ts';
import { formatSubject } from '../../src/gateway/nats/index.ts';
import type { RunningGateway } from '../../src/index.ts';
import { eventually, type Peer, type PeerEvent } from '../../src/kit/testkit/index.ts';
import { Rig } from '../gateway/rig.ts';
import { absent, membershipsOf, noPeer, type PeerGroup, startGroups, startPeer } from './peer-groups.ts';

interface Answer {
  readonly code: string;
  readonly text: string;
  readonly json: Record<string, string>;
}

/** Routes for subjects that existing programs use. */
const legacyRoutes = async (groups: readonly PeerGroup[]) => {
  const routes = groups.map(async ({ name, peers }) => {
    const { address } = await (peers[0] as Peer).ready;
    const counter = { kind: 'Counter', identity: '$1 of $json.delta', method: '$(2)rement', membership: name };
    return [
      { subject: `legacy.${name}.*.*`, ...counter, contentType: 'application/json', timeout: '30s' },
      { subject: `legacy.${name}`, actor: { membership: name, address, id: 'echo' }, type: 'hello.HelloRequest', timeout: '30s' },
      { subject: `news.${name}`, topic: 'news', type: 'hello.HelloRequest', membership: name, timeout: '30s' },
      { topic: 'prices', subject: `prices.${name}`, membership: name },
    ];
  });
  return (await Promise.all(routes)).flat();
};

describe('NATS requests to virtual actors in C# and Go nodes', { skip: noPeer }, () => {
  let rig: Rig;
  let groups: readonly PeerGroup[];
  let gateway: RunningGateway;
  let nats: NatsConnection;

  before(async () => {
    rig = await Rig.start({ jetStream: true });
    nats = rig.nats;
    groups = await startGroups(rig, 3);
    gateway = await rig.gateway({ memberships: membershipsOf(rig, groups), nats: {}, http: {}, routes: await legacyRoutes(groups) });
  });
  after(() => rig.close());

  for (const { kind, absent: reason } of absent) it(`without ${kind}`, { skip: reason ?? false }, () => {});

  async function ask(
    group: PeerGroup,
    kind: string,
    identity: string,
    method: string,
    body: unknown,
    extra: Record<string, string> = {},
  ): Promise<Answer> {
    const head = headers();
    head.set('Grain-Membership', group.name);
    for (const [name, value] of Object.entries(extra)) head.set(name, value);
    const data = body instanceof Uint8Array ? body : Buffer.from(JSON.stringify(body));
    const reply = await nats.request(formatSubject('grain', { kind, identity, method }), data, { headers: head, timeout: 60_000 });
    const json = (reply.data.length > 0 ? JSON.parse(Buffer.from(reply.data).toString()) : {}) as Record<string, string>;
    return { code: reply.headers?.get('Grain-Error') || 'OK', text: reply.headers?.get('Nats-Service-Error') ?? '', json };
  }

  const forEachGroup = (title: string, test: (group: PeerGroup) => Promise<void>, options: { concurrency?: boolean } = {}) =>
    it(title, options, async (context) => {
      await Promise.all(groups.map((group) => context.test(group.kind, () => test(group))));
    });

  forEachGroup('the right actors reply to 1,000 requests to 100 identities', async (group) => {
    const language = group.kind === 'csharp' ? 'csharp' : 'go';
    const answers = await Promise.all(
      Array.from({ length: 1000 }, (_, i) =>
        ask(group, 'Hello', `user-${i % 100}`, 'SayHello', { name: `n${i}` }, { 'Grain-Timeout': '30s' }),
      ),
    );
    for (const [i, answer] of answers.entries()) {
      assert.equal(answer.code, 'OK', answer.text);
      assert.equal(answer.json['message'], `Hello n${i} from ${language}`);
    }
  });

  forEachGroup('a counter counts each request exactly once', async (group) => {
    await Promise.all(Array.from({ length: 200 }, () => ask(group, 'Counter', 'visits', 'Increment', { delta: 1 })));
    const { json } = await ask(group, 'Counter', 'visits', 'Current', {});
    assert.equal(json['value'], '200');
  });

  forEachGroup('a look at an actor does not activate it', async ({ kind, name: membership, peers }) => {
    const peek = () => gateway.clusters.where('Slow', 'asleep', { membership, peek: true });
    const { owner, ...inactive } = await peek();
    assert.deepEqual(inactive, { pid: null, status: 'UNKNOWN', membership });
    if (kind === 'csharp') for (const peer of peers) assert.equal((await peer.call<{ actors: { Slow: number } }>('state')).actors.Slow, 0);
    const active = await gateway.clusters.where('Slow', 'asleep', { membership, activate: true });
    assert.equal(active.pid?.address, owner);
    assert.deepEqual(await peek(), active);
    await (peers[0] as Peer).call('kill', { ...active.pid, poison: true });
    // A Go actor is not asked, so the gateway does not notice its end.
    if (kind === 'csharp') await eventually(async () => assert.deepEqual(await peek(), { ...inactive, owner }));
    else assert.deepEqual(await peek(), active);
  });

  forEachGroup('a look at a Go actor sends it no message', async ({ kind, name: membership, peers }) => {
    if (kind === 'csharp') return;
    const find = (options: WhereOptions) => gateway.clusters.where('Counter', 'watched', { membership, ...options });
    const active = await find({ activate: true });
    assert.deepEqual(await find({ peek: true }), active);
    const addresses = await Promise.all(peers.map(async ({ ready }) => (await ready).address));
    const host = peers[addresses.indexOf(active.pid!.address)] as Peer;
    // A counter reports all messages that it does not expect.
    await host.call('tell', { ...active.pid, type: 'hello.SleepRequest', json: {} });
    const { type } = await host.waitFor('message', ({ identity }) => identity === 'watched');
    assert.equal(type, 'hello.SleepRequest');
  });

  forEachGroup('routes forward an existing subject to a virtual actor or to a PID', async (group) => {
    for (const value of ['3', '6']) {
      const reply = await nats.request(`legacy.${group.name}.till.Inc`, '{"delta":3}', { timeout: 60_000 });
      assert.deepEqual(reply.json(), { value });
    }
    const echoed = await nats.request(`legacy.${group.name}`, '{"name":"Ann"}', { timeout: 60_000 });
    assert.deepEqual(echoed.json(), { name: 'Ann' });
    const { json } = await ask(group, 'Counter', 'till of 3', 'Current', {});
    assert.equal(json['value'], '6');
  });

  forEachGroup('routes forward a subject to a topic, and a topic to a subject', async (group) => {
    const peer = group.peers[0] as Peer;
    const { mark } = peer;
    await peer.call('subscribe', { topic: 'news' });
    const published = await nats.request(`news.${group.name}`, '{"name":"Ann"}', { timeout: 60_000 });
    assert.deepEqual([published.headers?.get('Grain-Error') ?? '', published.json()], ['', {}]);
    const isOne = (event: PeerEvent) => event.event === 'message' && event['type'] === 'hello.HelloRequest';
    for await (const event of peer.events(mark, AbortSignal.timeout(60_000))) {
      if (!isOne(event)) continue;
      assert.deepEqual(event['json'], { name: 'Ann' });
      break;
    }
    await peer.call('unsubscribe', { topic: 'news' });
    const out: string[] = [];
    const prices = nats.subscribe(`prices.${group.name}`, { callback: (_, message) => void out.push(message.string()) });
    // When a topic moves to another member, it loses its subscribers. Messages are lost until the subscribers subscribe again.
    const json = { name: 'Bob' };
    await eventually(
      async () => {
        await peer.call('publish', { topic: 'prices', type: 'hello.HelloRequest', json, timeoutMs: 20_000 });
        await eventually(() => assert.equal(out[0], '{"name":"Bob"}'), { timeoutMs: 3000 });
      },
      { timeoutMs: 60_000 },
    );
    prices.unsubscribe();
  });

  forEachGroup('identities can contain any character', async (group) => {
    for (const identity of [
      'a.b',
      'a b',
      '*',
      '>',
      '%',
      '%41',
      'ÅÄÖ',
      '日本語',
      '💡',
      'a/b',
      '$1',
      'tab\tnew\nline',
      'x'.repeat(300),
      '_',
    ]) {
      // In a subject, _ means that a header contains the identity.
      const extra = identity === '_' ? { 'Grain-Identity': '_' } : {};
      const { code, json, text } = await ask(group, 'Counter', identity, 'Increment', { delta: 7 }, extra);
      assert.equal(code, 'OK', `${identity}: ${text}`);
      assert.equal(json['value'], '7', identity);
    }
  });

  forEachGroup('the caller gets the error text of the actor', async (group) => {
    const { code, text } = await ask(group, 'Failing', 'f', 'Fail', { name: 'x' });
    assert.equal(code, 'GRAIN_FAILED');
    assert.match(text, group.kind === 'csharp' ? /InvalidOperationException/ : /FAILED_PRECONDITION.*failing on purpose/);
  });

  forEachGroup('invalid requests get a typed error, and later requests work', async (group) => {
    const cases: [string, string, string, unknown, Record<string, string>, string, RegExp][] = [
      ['NoSuchKind', 'x', 'SayHello', {}, {}, 'NO_SUCH_KIND', /NoSuchKind/],
      ['prototopic', 'x', '-', {}, { 'Grain-Type': 'hello.HelloRequest' }, 'NO_SUCH_KIND', /prototopic/],
      ['Hello', 'x', 'NoSuchMethod', {}, {}, 'BAD_REQUEST', /NoSuchMethod.*SayHello/],
      ['Hello', 'x', 'SayHello', { nmae: 'x' }, {}, 'BAD_REQUEST', /nmae/],
      ['Hello', 'x', 'SayHello', { name: 5 }, {}, 'BAD_REQUEST', /name/],
      ['Counter', 'x', 'Increment', { delta: 'many' }, {}, 'BAD_REQUEST', /delta/],
      ['Hello', 'x', 'SayHello', Buffer.from('{'), {}, 'BAD_REQUEST', /JSON/],
      ['Hello', 'x', 'SayHello', Buffer.from([0xff, 0xff]), { 'Content-Type': 'application/protobuf' }, 'BAD_REQUEST', /./],
      ['Hello', 'x', 'SayHello', {}, { 'Content-Type': 'text/xml' }, 'BAD_REQUEST', /text\/xml/],
      ['Hello', 'x', 'SayHello', {}, { 'Grain-Timeout': 'soon' }, 'BAD_REQUEST', /soon/],
      ['Hello', 'x', '-', {}, {}, 'BAD_REQUEST', /Grain-Type/],
      ['Hello', 'x', '-', {}, { 'Grain-Type': 'no.SuchType' }, 'BAD_REQUEST', /no\.SuchType/],
      ['Hello', 'x', '-', {}, { 'Grain-Type': 'actor.PoisonPill' }, 'BAD_REQUEST', /./],
      // Keep this call short. While activations move, a C# member activates no actor until its busy actors have finished.
      ['Slow', 'x', 'Sleep', { millis: 1500 }, { 'Grain-Timeout': '200ms' }, 'TIMEOUT', /./],
    ];
    // A call whose deadline passes during its lookup has another error.
    assert.equal((await ask(group, 'Slow', 'x', 'Sleep', { millis: 0 })).code, 'OK');
    for (const [kind, identity, method, body, extra, code, text] of cases) {
      const answer = await ask(group, kind, identity, method, body, extra);
      assert.equal(answer.code, code, `${kind} ${method} ${JSON.stringify(extra)}: ${answer.text}`);
      assert.match(answer.text, text);
    }
    assert.equal((await ask(group, 'Hello', 'after', 'SayHello', { name: 'x' })).code, 'OK');
  });

  forEachGroup('with Grain-Type and the method -, the actor receives the message itself instead of a method call', async (group) => {
    const { code, json, text } = await ask(group, 'Hello', 'bare', '-', { name: 'bare' }, { 'Grain-Type': 'hello.HelloRequest' });
    assert.equal(code, 'OK', text);
    assert.match(json['message'] ?? '', /^Hello bare from/);
  });

  forEachGroup('no request fails while a member joins and leaves', async (group) => {
    let stop = false;
    const failures: Answer[] = [];
    let good = 0;
    const load = Promise.all(
      Array.from({ length: 8 }, async (_, worker) => {
        for (let i = 0; !stop; i++) {
          const answer = await ask(
            group,
            'Hello',
            `churn-${(i * 8 + worker) % 100}`,
            'SayHello',
            { name: 'x' },
            { 'Grain-Timeout': '20s' },
          );
          if (answer.code === 'OK') good++;
          else failures.push(answer);
        }
      }),
    );
    const newcomer = await startPeer(rig, group);
    await eventually(() => membersOf(group) === 4, { timeoutMs: 60_000 });
    await newcomer.stop();
    await eventually(() => membersOf(group) === 3, { timeoutMs: 60_000 });
    stop = true;
    await load;
    assert.ok(good > 0);
    assert.deepEqual(failures, []);
  });

  forEachGroup(
    'requests succeed again after one of three members was killed, and until then fail with typed errors',
    async (group) => {
      const victim = group.peers[2] as Peer;
      await victim.kill9();
      const identities = Array.from({ length: 60 }, (_, i) => `user-${i}`);
      const codes = new Map<string, number>();
      await eventually(
        async () => {
          const answers = await Promise.all(
            identities.map((identity) => ask(group, 'Hello', identity, 'SayHello', { name: 'x' }, { 'Grain-Timeout': '3s' })),
          );
          for (const { code } of answers) codes.set(code, (codes.get(code) ?? 0) + 1);
          return answers.every(({ code }) => code === 'OK');
        },
        { timeoutMs: 120_000, everyMs: 200 },
      );
      for (const code of codes.keys()) assert.ok(['OK', 'UNREACHABLE', 'TIMEOUT', 'NO_SUCH_KIND'].includes(code), code);
      assert.equal(membersOf(group), 2);
    },
    { concurrency: true },
  );

  forEachGroup('no peer lists the gateway, because it hosts nothing, or has logged an error about it', async (group) => {
    const address = gateway.addresses.memberships[group.name] as string;
    for (const peer of group.peers.slice(0, 2)) {
      assert.ok(peer.process.running);
      const { members } = await peer.call<{ members: { port: number }[] }>('members');
      assert.ok(!members.some(({ port }) => address.endsWith(`:${port}`)));
      assert.deepEqual(
        peer.errorLines.filter((line) => line.includes(address)),
        [],
      );
    }
    assert.ok(gateway.status().ready);
  });

  function membersOf(group: PeerGroup): number {
    return gateway.clusters.members().filter((member) => member.membership === group.name).length;
  }
});
