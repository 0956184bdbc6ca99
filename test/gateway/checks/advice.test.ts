// The sections of a configuration are checked against each other, and the advice that we print gives a configuration that works.
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { describe, it } from 'node:test';
import { parse } from 'yaml';
import type { AnyCall } from '../../../src/gateway/api/cluster-client.ts';
import { findConflicts } from '../../../src/gateway/checks/conflicts.ts';
import { findDoubts } from '../../../src/gateway/checks/doubts.ts';
import { Access } from '../../../src/gateway/clusters/access.ts';
import { fillRouteDirections } from '../../../src/gateway/config/route-direction.ts';
import { configSchema, type GatewayConfig } from '../../../src/gateway/config/schema.ts';
import type { Subject } from '../../../src/gateway/doctor/check.ts';
import { httpChecks } from '../../../src/gateway/doctor/http.ts';
import { startInProcess, staticMembership } from '../in-process.ts';
import { catalogOf, hosting } from '../kinds.ts';

type Written = Record<string, unknown> & { access?: readonly object[] };

const catalog = catalogOf([hosting('m', ['shop.Order', 'Other'])]);
const base = { memberships: [staticMembership(['127.0.0.1:1'])], nats: {}, http: { listen: '0.0.0.0:0' } };
/** Without a file, because the tests read hundreds of configurations. */
function read(written: Written): GatewayConfig {
  const tree = JSON.parse(JSON.stringify({ ...base, ...written }));
  fillRouteDirections(tree);
  return configSchema.parse(tree);
}
const problemsOf = (written: Written) => findConflicts(read(written));
function load(written: Written): GatewayConfig {
  assert.deepEqual(problemsOf(written), []);
  return read(written);
}
const stream = (filter: string | undefined, route: object) => ({ streams: [{ stream: 'S', durable: 'd', filter, route }] });

/** One configuration for each alternative of an advice, as a user would write it. */
function follow(advice: string | undefined, written: Written): Written[] {
  const text = (advice ?? '').replace(/\$\{\w+\}/g, 'a-token');
  const rules = Array.from(text.matchAll(/`(\{ door: .*?\})`/g), ([, rule = '']) => parse(rule) as object);
  const results: Written[] = rules.length === 0 ? [] : [{ ...written, access: [...(written.access ?? []), ...rules] }];
  for (const [, verb, key = '', value] of text.matchAll(/\b(set|remove) (\w+(?:\[\d+\])?\.\w+)(?: to ([^\s,]+))?/g)) {
    const changed = structuredClone({ ...base, ...written });
    const path = key.split(/[.[\]]+/);
    const section = path.slice(0, -1).reduce((node: Written, part) => node[part] as Written, changed);
    section[path.at(-1) as string] = verb === 'set' ? value : undefined;
    results.push(changed);
  }
  assert.ok(results.length > 0, `nothing to apply in: ${advice}`);
  return results;
}

/** What the gateway decides when a message arrives. */
function admits({ access }: Pick<GatewayConfig, 'access'>, subject: string, target: object): boolean {
  const call = { headers: {}, ...target } as AnyCall;
  try {
    new Access(access, catalog).admitNats(subject, call, catalog.resolve('kind' in call ? call : {}));
    return true;
  } catch {
    return false;
  }
}

const order = { kind: 'shop.Order', identity: 'a', method: 'Place' };
/** Each target, and the calls that its messages can become. */
const targets: readonly (readonly [object, readonly object[]])[] = [
  [order, [order]],
  [{ ...order, kind: 'Order' }, [{ ...order, kind: 'Order' }]],
  [{ ...order, method: undefined, type: 'a.B' }, [{ ...order, method: '-' }]],
  [
    { kind: '$json.kind', identity: 'a', method: '$json.method' },
    ['shop.Order', 'old.Order', 'Other'].flatMap((kind) => ['Place', 'Get', '-'].map((method) => ({ ...order, kind, method }))),
  ],
  [{ topic: 'news' }, [{ topic: 'news' }]],
  [{ actor: { membership: 'm', address: '127.0.0.1:1', id: 'echo' }, type: 'a.B' }, [{ actor: {} }]],
];
const JOBS = ['jobs.a', 'jobs.b'];
const sources = targets.flatMap(([route, calls]) => [
  { written: { routes: [{ subject: 'jobs.*', ...route }] }, key: 'routes[0]', subjects: JOBS, calls },
  { written: stream('jobs.*', route), key: 'streams[0]', subjects: JOBS, calls },
  { written: stream(undefined, route), key: 'streams[0]', subjects: [...JOBS, 'other.a'], calls },
  { written: stream('grain.a', route), key: 'streams[0]', subjects: ['grain.a'], calls },
]);
const rules: readonly object[] = [
  { door: 'http' },
  ...[
    ...[{}, { subject: 'jobs.a' }, { subject: 'other.>' }, { kinds: ['Order'] }, { kinds: ['shop.Order'] }, { kinds: ['Other'] }],
    ...[{ allow: ['Place'] }, { allow: ['-'] }, { kinds: ['Other'], allow: ['Get'] }],
  ].map((keys) => ({ door: 'nats', ...keys })),
];

describe('access rules', () => {
  it('a route or a stream is refused exactly if all its calls would be denied, and the advice allows them all', () => {
    for (const rule of rules) {
      const alone = load({ access: [rule] });
      for (const { written: source, key, subjects, calls } of sources) {
        const written = { ...source, access: [rule] };
        const what = JSON.stringify(written);
        const answers = (config: GatewayConfig) => subjects.flatMap((subject) => calls.map((call) => admits(config, subject, call)));
        const problems = problemsOf(written);
        assert.deepEqual(
          problems.map((problem) => problem.key),
          answers(alone).includes(true) ? [] : [key],
          what,
        );
        for (const { remedy } of problems)
          for (const advised of follow(remedy, written)) assert.ok(!answers(load(advised)).includes(false), `${what}: ${remedy}`);
      }
    }
  });

  it('the rule for a stream without a filter does not open the NATS API', () => {
    const written = { ...stream(undefined, order), access: [{ door: 'http' }] };
    const [advised = {}] = follow(problemsOf(written)[0]?.remedy, written);
    assert.equal(admits(load(advised), 'grain.Other.a.Get', { ...order, kind: 'Other' }), false);
  });

  it('the advice for a stream says that the NATS API stays closed', () => {
    assert.match(problemsOf({ ...stream('orders.*', order), access: [{ door: 'http' }] })[0]?.remedy ?? '', /not allow calls on grain\.>/);
  });

  it('a route from a topic needs no rule', () => {
    assert.deepEqual(problemsOf({ routes: [{ topic: 'news', subject: 'news' }], access: [{ door: 'http' }] }), []);
  });

  it('the advice for an open HTTP API closes it, and everything else still works', async () => {
    const adviceFor = async (config: GatewayConfig) => httpChecks[0]!.run({ config } as Subject);
    for (const { written, subjects, calls } of sources) {
      const [finding] = await adviceFor(load(written));
      for (const advised of follow(finding && 'remedy' in finding ? finding.remedy : undefined, written)) {
        const config = load(advised);
        assert.ok((await adviceFor(config)).every(({ status }) => status === 'info'));
        assert.ok(subjects.every((subject) => calls.every((call) => admits(config, subject, call))));
        assert.ok(admits(config, 'grain.Order.a.Place', { ...order, headers: { tenant: 'a' } }), 'a call of another gateway');
      }
    }
  });

  it('the dashboard gives the advice of the doctor', async (t) => {
    const memberships = [staticMembership([{ address: '127.0.0.1:18999' }], { listen: '127.0.0.1:0', role: 'member' })];
    // Another name of the loopback address, which the dashboard does not trust.
    const written = { memberships, nats: undefined, http: { listen: '[::ffff:127.0.0.1]:0' } };
    const { addresses } = await startInProcess(t, { memberships, http: written.http });
    const { message } = (await (await fetch(`http://${addresses.http}/v1/state`)).json()) as { message: string };
    const advised = follow(message, written).map(load);
    assert.deepEqual(
      advised.map((config) => [config.access.length, config.http?.listen.host, findDoubts(config)]),
      [
        [1, '::ffff:127.0.0.1', []],
        [0, '127.0.0.1', []],
      ],
    );
  });

  it('no other code advises to add rules', () => {
    const files = readdirSync('src', { recursive: true, encoding: 'utf8' }).filter((file) => file.endsWith('.ts'));
    const advises = (file: string) => /add (?:an? |\\?`)?(?:access|rule)|\{ door: (?:nats|http)/.test(readFileSync(`src/${file}`, 'utf8'));
    assert.deepEqual(files.filter(advises), []);
  });
});

describe('warnings', () => {
  const http = { door: 'http' };
  const cases: readonly (readonly [string, Written, boolean?])[] = [
    ['access[0].door', { nats: undefined, access: [{ door: 'nats' }] }],
    ['access[0].door', { http: undefined, access: [http, { door: 'nats' }] }],
    ['access[0].subject', { nats: { prefix: 'actors' }, access: [{ door: 'nats', subject: 'grain.>' }] }],
    ['access', { access: [http] }, true],
    ['streams[0]', { ...stream('jobs.*', order), access: [{ door: 'nats', subject: 'jobs.a' }] }, true],
    ['streams[0]', { ...stream(undefined, order), access: [{ door: 'nats', subject: 'grain.Order.*.*' }] }, true],
    ['routes[0].subject', { routes: [{ topic: 't', subject: 'grain.A.a.-' }], access: [{ door: 'nats', subject: 'grain.B.>' }] }, true],
    ['streams[0]', stream('grain.Order.>', order)],
    ['nats.inboxPrefixes[1]', { nats: { inboxPrefixes: ['_INBOX', 'grain.replies'] } }],
  ];
  for (const [key, written, isApplicable] of cases)
    it(`${key} of ${JSON.stringify(written)}`, () => {
      const doubts = findDoubts(load(written));
      assert.deepEqual(
        doubts.map((doubt) => doubt.key),
        [key],
      );
      if (isApplicable) for (const advised of follow(doubts[0]?.remedy, written)) assert.deepEqual(findDoubts(load(advised)), []);
    });
});

it('the advice for nats.publish without a member gives a valid configuration', () => {
  const storage = staticMembership(['127.0.0.1:1'], { name: 's', dialect: 'csharp', lookup: 'storage' });
  for (const memberships of [[storage], [storage, staticMembership(['127.0.0.1:1'], { role: 'client' })]]) {
    const written = { memberships, nats: { publish: { allow: ['a'] } } };
    for (const advised of follow(problemsOf(written)[0]?.remedy, written)) assert.deepEqual(problemsOf(advised), []);
  }
});

it('a stream is refused if the name of its dead-letter stream is too long', () => {
  const keysOf = (length: number, deadLetter?: object) =>
    problemsOf({ streams: [{ stream: 'A'.repeat(length), durable: 'd', route: order, deadLetter }] }).map(({ key }) => key);
  assert.deepEqual(keysOf(252), ['streams[0].deadLetter.stream']);
  assert.deepEqual([keysOf(251), keysOf(255, { stream: 'DLQ' }), keysOf(255, { drop: true })], [[], [], []]);
});

it('a loop of routes is refused, and a possible loop through a stream gets a warning', () => {
  const feed = { topic: 'news', subject: 'out.news' };
  const loops = (written: Written) =>
    findDoubts(load({ routes: [feed], ...written })).some(({ message }) => /loop endlessly/.test(message));
  assert.ok(loops(stream('*.news', { topic: 'news' })));
  assert.ok(loops(stream('out.*', { topic: 'news' })));
  assert.ok(loops(stream('out.*', { topic: '$1' })));
  assert.match(problemsOf({ routes: [feed, { subject: 'out.news', topic: 'news', membership: 'm' }] })[0]!.message, /loop endlessly/);
  for (const topic of ['other', 'copy-$1', '$json.topic']) assert.ok(!loops(stream('out.*', { topic })), topic);
  assert.ok(!loops(stream(undefined, { topic: 'news' })));
});
