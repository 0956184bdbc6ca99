import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { readToken } from '../../../src/common/secret.ts';
import type { AnyCall, GrainCall } from '../../../src/gateway/api/cluster-client.ts';
import { Access } from '../../../src/gateway/clusters/access.ts';
import type { AccessConfig } from '../../../src/gateway/config/index.ts';
import { formatSubject } from '../../../src/gateway/nats/index.ts';
import { run } from '../../cli/run.ts';
import { startHttpApi } from '../http-api/start-http-api.ts';
import { catalogOf, hosting, schemasWith } from '../kinds.ts';

/** The schemas define `shop.Order`. Without a schema, `Twice` is ambiguous. */
const kinds = catalogOf(
  [hosting('dotnet', ['shop.Order', 'a.Twice', 'b.Twice', 'a.Once', 'a.Solo']), hosting('other', ['evil.Order', 'b.Solo'])],
  schemasWith(['shop.Order']),
);
const call = (kind: string, method = 'Get', identity = 'i'): GrainCall => ({
  kind,
  identity,
  method,
  contentType: 'application/json',
  accept: 'application/json',
  body: new Uint8Array(),
  headers: {},
});

function admitNats(rules: readonly AccessConfig[], subject: string, asked: AnyCall): void {
  new Access(rules, kinds).admitNats(subject, asked, kinds.resolve('kind' in asked ? asked : {}));
}

function nats(rules: readonly AccessConfig[], asked: GrainCall): boolean {
  return allows(() => admitNats(rules, formatSubject('grain', asked), asked));
}

function http(rules: readonly AccessConfig[], token: string | undefined, kind?: string, method?: string): boolean {
  const target = kind === undefined ? undefined : { kind, resolved: kinds.resolve({ kind }), ...(method !== undefined && { method }) };
  return allows(() => new Access(rules, kinds).admitHttp(token, target));
}

function allows(admit: () => void): boolean {
  try {
    admit();
    return true;
  } catch (error) {
    assert.equal((error as { code?: string }).code, 'DENIED');
    assert.doesNotMatch(String(error), /hush/);
    return false;
  }
}

describe('access rules', () => {
  it('allow every call if there are none', () => {
    assert.ok(nats([], call('Order')));
    assert.ok(http([], undefined, 'Order', 'Get'));
  });

  it('deny calls over NATS and HTTP that no rule allows', () => {
    const rules: AccessConfig[] = [{ door: 'nats', subject: 'grain.Order.>' }];
    assert.ok(nats(rules, call('Order')));
    assert.ok(!nats(rules, call('Other')));
    assert.ok(!http(rules, undefined, 'Order', 'Get'));
    assert.ok(!http(rules, undefined));
    assert.ok(!nats([{ door: 'http' }], call('Order')));
  });

  it('can restrict NATS subjects and methods', () => {
    const rules: AccessConfig[] = [{ door: 'nats', subject: 'grain.Order.>', allow: ['Place', 'Get'] }];
    assert.ok(nats(rules, call('Order', 'Place')));
    assert.ok(!nats(rules, call('Order', 'Drop')));
    assert.ok(!nats(rules, call('Order', '-')));
    const tenant: AccessConfig[] = [{ door: 'nats', subject: 'grain.Order.north.*' }];
    assert.ok(nats(tenant, call('Order', 'Get', 'north')));
    assert.ok(!nats(tenant, call('Order', 'Get', 'south')));
    // An identity with a dot is still one token.
    assert.ok(!nats(tenant, call('Order', 'Get', 'north.x')));
  });

  it('do not allow calls to actors that are not virtual if the rule lists kinds or methods', () => {
    const { kind: _, identity: __, method: ___, ...base } = call('');
    const asked = { ...base, actor: { membership: 'go', address: 'h:1', id: 'echo' }, messageType: 'a.B' };
    const admits = (rule: AccessConfig) => allows(() => admitNats([rule], 'kt.echo', asked));
    assert.ok(admits({ door: 'nats', subject: 'kt.*' }));
    assert.ok(!admits({ door: 'nats', subject: 'kt.*', kinds: ['Order'] }));
    assert.ok(!admits({ door: 'nats', subject: 'kt.*', allow: ['Get'] }));
  });

  it('treat the short and the full name of a kind as equal', () => {
    for (const [allowed, called] of [
      ['Order', 'shop.Order'],
      ['shop.Order', 'Order'],
      ['Order', 'Order'],
    ] as const) {
      assert.ok(nats([{ door: 'nats', kinds: [allowed] }], call(called)), `${allowed} ${called}`);
    }
    assert.ok(!nats([{ door: 'nats', kinds: ['Order'] }], call('evil.Order')));
    assert.ok(nats([{ door: 'nats', kinds: ['Once'] }], call('a.Once')));
  });

  it('do not let a caller choose the meaning of a short name', () => {
    for (const [rule, called, code] of [
      ['Order', 'evil.Order', 'DENIED'],
      ['Solo', 'b.Solo', 'UNREACHABLE'],
    ] as const) {
      assert.throws(
        () => admitNats([{ door: 'nats', kinds: [rule] }], 'grain.x.i.Get', { ...call(called), membership: 'other' }),
        { code },
        rule,
      );
    }
  });

  it('deny a call only if new members cannot change the answer', () => {
    const admit = (rule: string, called: string) => () => admitNats([{ door: 'nats', kinds: [rule] }], 'grain.x.i.Get', call(called));
    for (const [rule, called] of [
      ['Twice', 'a.Twice'],
      ['a.Twice', 'Twice'],
      ['Away', 'a.Away'],
      ['a.Away', 'Away'],
    ] as const)
      assert.throws(admit(rule, called), { code: 'UNREACHABLE', message: /use full names/ }, `${rule} ${called}`);
    for (const [rule, called] of [
      ['a.Twice', 'b.Twice'],
      ['a.Away', 'b.Away'],
      ['a.Away', 'Other'],
    ] as const)
      assert.throws(admit(rule, called), { code: 'DENIED' }, `${rule} ${called}`);
  });

  it('can restrict HTTP tokens, kinds and methods', () => {
    const rules: AccessConfig[] = [
      { door: 'http', token: readToken('hush'), kinds: ['Order'], allow: ['Get'] },
      { door: 'http', token: readToken('hush2') },
      { door: 'http', kinds: ['Public'] },
    ];
    assert.ok(http(rules, 'hush', 'Order', 'Get'));
    assert.ok(http(rules, 'hush', 'Order'), 'looking up an activation needs no method');
    assert.ok(!http(rules, 'hush', 'Order', 'Place'));
    assert.ok(!http(rules, 'hush', 'Other', 'Get'));
    assert.ok(!http(rules, 'hush', 'Other'));
    assert.ok(http(rules, 'hush2', 'Other', 'Drop'));
    assert.ok(!http(rules, 'hush3', 'Order', 'Get'));
    assert.ok(!http(rules, 'hus', 'Order', 'Get'));
    assert.ok(!http(rules, undefined, 'Order', 'Get'));
    assert.ok(http(rules, undefined, 'Public', 'Get'));
  });
});

describe('access rules of a real HTTP API', () => {
  let open: Awaited<ReturnType<typeof startHttpApi>>;
  before(async () => {
    open = await startHttpApi({ access: [{ door: 'http', token: readToken('hush'), kinds: ['Echo'] }] });
  });
  after(() => open.http.close());

  const post = (authorization?: string) =>
    fetch(`${open.url}/v1/grains/Echo/Roger/Say`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', 'x-tenant': 'north', ...(authorization !== undefined && { authorization }) },
      body: '{}',
    });

  it('reject calls, look-ups and lists without a valid token with 403', async () => {
    for (const authorization of [undefined, 'Bearer wrong', 'Basic hush', 'hush', 'Bearer', 'Bearer hush hush']) {
      const answer = await post(authorization);
      assert.equal(answer.status, 403, authorization);
      const text = await answer.text();
      assert.equal(JSON.parse(text).code, 'DENIED');
      assert.doesNotMatch(text, /hush|wrong/);
    }
    for (const path of ['/v1/grains/Echo/Roger', '/v1/members', '/v1/kinds'])
      assert.equal((await fetch(open.url + path)).status, 403, path);
    for (const path of ['/livez', '/readyz', '/metrics']) assert.equal((await fetch(open.url + path)).status, 200, path);
    assert.equal(open.clusters.calls.length, 0);
  });

  it('allow only tokens for all kinds and methods to read the state, findings, calls and dead letters', async (t) => {
    const tokens = { all: {}, kind: { kinds: ['Echo'] }, method: { allow: ['Say'] } };
    const access = Object.entries(tokens).map(([token, rule]) => ({ door: 'http' as const, token: readToken(token), ...rule }));
    const { http, url } = await startHttpApi({ access, state: async () => ({}), doctor: async () => ({}), deadLetters: () => undefined });
    t.after(() => http.close());
    for (const path of ['state', 'live', 'doctor', 'tap', 'tap/Echo', 'dlq', 'dlq/S', 'dlq/S/1'])
      for (const token of Object.keys(tokens)) {
        const answer = await fetch(`${url}/v1/${path}`, { headers: { authorization: `Bearer ${token}` } });
        assert.equal(answer.status === 403, token !== 'all', `${path} ${token}`);
        if (token === 'all') await answer.body?.cancel();
        else assert.match(await answer.text(), /needs a rule .* without `kinds` and `allow`/);
      }
  });

  it('allow calls with the valid token, and do not pass the token to the actor', async () => {
    const answer = await post('bearer hush');
    assert.equal(answer.status, 200);
    assert.deepEqual(open.clusters.calls.at(-1)?.headers, { 'X-Tenant': 'north' });
  });

  it('allow CLI commands that get the token from PROTOGATE_TOKEN', async () => {
    const env = { PROTOGATE_URL: open.url };
    assert.equal((await run(['kinds'], { env })).code, 1);
    const listed = await run(['kinds', '--json'], { env: { ...env, PROTOGATE_TOKEN: 'hush' } });
    assert.equal(listed.code, 0, listed.stderr);
    const called = await run(['call', 'Echo', 'Roger', 'Say'], { env: { ...env, PROTOGATE_TOKEN: 'hush' } });
    assert.equal(called.code, 0, called.stderr);
  });
});
