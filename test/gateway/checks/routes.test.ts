import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'node:test';
import { PACKAGE_FOLDER } from '../../../src/common/package.ts';
import { ConfigError, type ConfigProblem } from '../../../src/gateway/config/index.ts';
import { loadConfig } from '../../../src/gateway/load-config.ts';
import { run } from '../../cli/run.ts';

const folder = await mkdtemp(join(tmpdir(), 'protogate-routes-'));
after(() => rm(folder, { recursive: true }));

const base = `memberships:
  - { name: dotnet, dialect: csharp, cluster: c, listen: "127.0.0.1:0", provider: { consul: {} } }
  - { name: go, dialect: go, cluster: d, listen: "127.0.0.1:0", provider: { consul: {} } }
`;

let files = 0;
async function write(sections: string): Promise<string> {
  const file = join(folder, `${files++}.yaml`);
  await writeFile(file, base + sections);
  return file;
}

/** `key: message` of every problem. */
async function problems(sections: string): Promise<string[]> {
  try {
    await loadConfig({ file: await write(sections), env: {} });
    return [];
  } catch (error) {
    assert.ok(error instanceof ConfigError, String(error));
    return error.problems.map(({ key, message }) => `${key}: ${message}`);
  }
}

const routes = (...lines: string[]) => `nats: {}\nroutes:\n${lines.map((line) => `  - { ${line} }\n`).join('')}`;
const ok = 'kind: Order, identity: $1, method: Place';
const kt = 'actor: { membership: go, address: "127.0.0.1:1", id: echo }, type: a.B';

describe('config check accepts routes', () => {
  for (const lines of [
    [`subject: orders.*.place, ${ok}, contentType: application/json, timeout: 2s, rate: 100, inFlight: 8, membership: dotnet`],
    ['subject: o, kind: Order, identity: one, type: a.B'],
    ['subject: o, kind: Order, identity: one, method: "-", type: a.B'],
    ['subject: a.*.*.*, kind: $1, identity: "$2/$json.a/$header.X-Id", method: $(3|upper)'],
    [`subject: kt.echo, ${kt}`],
    ['subject: news.*, topic: news-$1, membership: go, type: a.B, rate: 5', 'topic: prices, subject: prices.out, membership: go'],
    // The same subject and topic, but another membership.
    ['subject: a, topic: t, membership: go', 'topic: t, subject: a, membership: dotnet'],
    ['topic: t, subject: a.b, membership: go', `subject: a.*, ${ok}`],
    [
      `subject: a.*, ${ok}, contentType: application/msgpack, body: { customer: $json.customer.id, lines: $json.items, region: $1, none: null }`,
    ],
    [`subject: kt.echo, ${kt}, body: $json.payload`, 'subject: a, topic: t, membership: go, type: a.B, body: { all: $json }'],
    ['subject: a, topic: t, from: topic, membership: go'],
    // Similar subjects that never match the same message.
    [`subject: a.*, ${ok}`, `subject: a.*.b, ${ok}`, `subject: b.*, ${ok}`, `subject: a.b.c.>, ${ok}`],
    [`subject: grains.*, ${ok}`, `subject: grain, kind: Order, identity: one, method: Place`],
  ]) {
    it(lines.join(' + '), async () => assert.deepEqual(await problems(routes(...lines)), []));
  }
});

describe('config check rejects routes', () => {
  const cases: [string, string[], RegExp][] = [
    [
      'that overlap',
      [`subject: a.*.c, ${ok}`, `subject: a.b.*, ${ok}`],
      /^routes\[1\]\.subject: a\.b\.\* overlaps routes\[0\]\.subject, a\.\*\.c: both/,
    ],
    ['with equal subjects', [`subject: a.*, ${ok}`, `subject: a.*, ${ok}`], /^routes\[1\]\.subject: a\.\* overlaps routes\[0\]/],
    [
      'that overlap, with different targets',
      [`subject: a.*, ${ok}`, `subject: a.>, ${kt}`],
      /^routes\[1\]\.subject: a\.> overlaps routes\[0\]/,
    ],
    ['inside the subjects of virtual actors', [`subject: grain.*.x, ${ok}`], /^routes\[0\]\.subject: grain\.\*\.x overlaps grain\.>/],
    ['that include the subjects of virtual actors', [`subject: ">", ${ok}`], /overlaps grain\.>/],
    ['that include the subjects of virtual actors because of the first wildcard', [`subject: "*.x", ${ok}`], /overlaps grain\.>/],
    ['for system subjects of NATS', [`subject: $SRV.*, ${ok}`], /\$SRV\.\* is reserved for NATS/],
    ['for inboxes', [`subject: _INBOX.*, ${ok}`], /_INBOX\.\* is reserved for NATS/],
    [
      'with an invalid subject',
      [`subject: a..b, ${ok.replace('$1', 'x')}`],
      /^routes\[0\]\.subject: "a\.\.b" is not a NATS subject: it has an empty token/,
    ],
    ['without a target', ['subject: a'], /^routes\[0\]: has no target: set kind, topic or actor/],
    ['with two targets', [`subject: a.*, ${ok}, ${kt}`], /^routes\[0\]\.actor: cannot be combined with kind/],
    ['without a subject', [ok.replace('$1', 'x')], /^routes\[0\]\.subject: is required in a route to a kind/],
    ['without an identity', ['subject: a, kind: Order, method: Place'], /^routes\[0\]\.identity: is required/],
    ['without a method', ['subject: a, kind: Order, identity: x'], /^routes\[0\]\.method: is required/],
    ['for a bare message without a type', ['subject: a, kind: Order, identity: x, method: "-"'], /^routes\[0\]\.type: is required/],
    ['with a method and a type', [`subject: a.*, ${ok}, type: a.B`], /^routes\[0\]\.type: is not supported with method Place/],
    [
      'with $2 but only one wildcard',
      [`subject: a.*, ${ok.replace('$1', '$2')}`],
      /^routes\[0\]\.identity: \$2 has no value: a\.\* has 1 wildcards/,
    ],
    [
      'with $3 in the method but only one wildcard',
      [`subject: a.*, kind: K, identity: x, method: $3`],
      /^routes\[0\]\.method: \$3 has no value/,
    ],
    [
      'with a JSON path for Protobuf payloads',
      ['subject: a, kind: K, identity: $json.x, method: M, contentType: application/protobuf'],
      /^routes\[0\]\.identity: \$json has no value with contentType application\/protobuf/,
    ],
    [
      'with an invalid reference in the body',
      [`subject: a.*, ${ok}, body: { lines: [{ sku: $jsn.x }] }`],
      /^routes\[0\]\.body: lines\[0\]\.sku: "\$jsn\.x" is not a reference/,
    ],
    [
      'with a JSON path in the body for Protobuf payloads',
      [`subject: a.*, ${ok}, contentType: application/protobuf, body: { a: $json }`],
      /^routes\[0\]\.body: \$json has no value/,
    ],
    ['with $2 in the body but only one wildcard', [`subject: a.*, ${ok}, body: { a: [$2] }`], /^routes\[0\]\.body: \$2 has no value/],
    ['with an empty body', [`subject: a.*, ${ok}, body: null`], /^routes\[0\]\.body: is empty/],
    ['from a topic with a body', ['topic: t, subject: a, membership: go, body: { a: 1 }'], /^routes\[0\]\.body: is not supported/],
    [
      'with an invalid reference',
      ['subject: a, kind: K, identity: $jsn.x, method: M'],
      /^routes\[0\]\.identity: "\$jsn\.x" is not a reference/,
    ],
    [
      'to an unknown membership',
      [`subject: a.*, ${ok}, membership: clasic`],
      /^routes\[0\]\.membership: unknown membership clasic; known memberships: dotnet, go/,
    ],
    [
      'to an actor in an unknown membership',
      [`subject: a, ${kt.replace('membership: go', 'membership: x')}`],
      /^routes\[0\]\.actor: unknown membership x/,
    ],
    ['to an actor without a type', [`subject: a, ${kt.replace(', type: a.B', '')}`], /^routes\[0\]\.type: is required/],
    ['to a system actor', [`subject: a, ${kt.replace('id: echo', 'id: gossip')}`], /^routes\[0\]\.actor: gossip is a system actor/],
    [
      'to a system actor of C#',
      [`subject: a, ${kt.replace('go', 'dotnet').replace('id: echo', 'id: $gossip')}`],
      /^routes\[0\]\.actor: \$gossip is a system/,
    ],
    [
      'to a topic without a membership',
      ['subject: a, topic: t'],
      /^routes\[0\]\.membership: is required: a topic belongs to one membership/,
    ],
    [
      'that form a loop',
      ['subject: a.*, topic: t, membership: go', 'topic: t, subject: a.b, membership: go'],
      /^routes\[1\]\.subject: a\.b leads back to the topic t/,
    ],
    ['from a topic to a subject with wildcards', ['topic: t, subject: a.*, membership: go'], /^routes\[0\]\.subject: a\.\* has wildcards/],
    ['from a topic with references', ['topic: t$1, subject: a, membership: go'], /^routes\[0\]\.topic: t\$1 must not be a template/],
    ['from a topic to a system subject', ['topic: t, subject: $SRV.x, membership: go'], /\$SRV\.x is reserved for NATS/],
    [
      'from a topic with a rate',
      ['topic: t, subject: a, membership: go, rate: 5'],
      /^routes\[0\]\.rate: is not supported in a route to a subject/,
    ],
    ['with from but without a topic', [`subject: a.*, ${ok}, from: subject`], /^routes\[0\]\.from: is not supported/],
    ['with an unsupported key', [`subject: a, ${kt}, identity: x`], /^routes\[0\]\.identity: is not supported in a route to an actor/],
    ['with an unknown key', [`subject: a.*, ${ok}, timeot: 1s`], /^routes\[0\]\.timeot: unknown key; did you mean timeout\?/],
  ];
  for (const [name, lines, message] of cases) {
    it(name, async () => {
      const found = await problems(routes(...lines));
      assert.equal(found.length, 1, found.join('\n'));
      assert.match(found[0] as string, message);
    });
  }

  it('that form a loop over several topics', async () => {
    const found = await problems(
      routes(
        'subject: a.*, topic: t, membership: go',
        'topic: t, subject: b, membership: go',
        'subject: b, topic: $1, membership: go'.replace('$1', 'u'),
        'topic: u, subject: a.x, membership: go',
      ),
    );
    assert.deepEqual(
      found.map((line) => line.replace(/:.*/, '')),
      ['routes[1].subject', 'routes[3].subject'],
    );
  });

  it('without a NATS API', async () => {
    assert.deepEqual(await problems(routes(`subject: a.*, ${ok}`).replace('nats: {}\n', '')), [
      'routes[0]: requires the NATS API: add a nats section',
    ]);
  });

  it('that overlap another nats.prefix', async () => {
    const found = await problems(
      routes(`subject: my.actors.x, ${ok.replace('$1', 'x')}`).replace('nats: {}', 'nats: { prefix: my.actors }'),
    );
    assert.match(found.join(), /my\.actors\.x overlaps my\.actors\.>/);
  });

  it('config print shows the bodies of routes', async () => {
    const { code, stdout } = await run([
      'config',
      'print',
      '-c',
      await write(routes(`subject: a.*, ${ok}, body: { a: [$1, null], b: {} }`)),
    ]);
    assert.equal(code, 0);
    assert.match(stdout, /^routes\[0\]\.body\.a\[0\] +\$1 .*\nroutes\[0\]\.body\.a\[1\] +null /m);
  });

  it('and prints the file and the line of each error', async () => {
    const file = await write(routes(`subject: a.*, ${ok}`, `subject: a.b, kind: K, identity: $2, method: M`));
    const { code, stderr } = await run(['config', 'check', '-c', file]);
    assert.equal(code, 2);
    assert.ok(stderr.includes(`${file}:7: routes[1].subject: a.b overlaps routes[0].subject, a.*`), stderr);
    assert.ok(stderr.includes(`${file}:7: routes[1].identity: $2 has no value`), stderr);
  });
});

describe('config check of streams', () => {
  const defaults = { stream: 'S', durable: 'd', filter: 'a.*', route: `{ ${ok} }` };
  const withDefaults = (line: string) =>
    [line, ...Object.entries(defaults).flatMap(([key, value]) => (line.startsWith(`${key}:`) ? [] : [`${key}: ${value}`]))].join(', ');
  const streams = (...lines: string[]) =>
    problems(`nats: {}\nstreams:\n${lines.map((line) => `  - { ${withDefaults(line)} }\n`).join('')}`);
  const one = async (...lines: string[]) => {
    const found = await streams(...lines);
    assert.equal(found.length, 1, found.join('\n'));
    return found[0] as string;
  };

  it('accepts streams without conflicts', async () => {
    assert.deepEqual(await streams('ordered: key, deadLetter: { stream: D }', 'durable: e, deadLetter: { stream: D }', 'stream: T'), []);
  });

  it('rejects invalid streams', async () => {
    assert.match(await one('maxInFlight: 1', 'maxInFlight: 2'), /^streams\[1\]\.durable: streams\[0\] has the same durable d/);
    assert.match(await one('deadLetter: { stream: D, drop: true }'), /^streams\[0\]\.deadLetter\.drop: contradicts deadLetter\.stream/);
    assert.match(await one('deadLetter: { stream: S }'), /^streams\[0\]\.deadLetter\.stream: must be another stream/);
    assert.match(await one('filter: a..b'), /^streams\[0\]\.filter: .* empty token/);
    assert.match(await one('filter: a'), /^streams\[0\]\.route\.identity: \$1 has no value: a has 0 wildcards/);
    assert.match(await one(`route: { ${ok}, rate: 5 }`), /^streams\[0\]\.route\.rate: is not supported in a stream/);
    assert.match(await one(`route: { ${ok}, resend: false }`), /^streams\[0\]\.route\.resend: is not supported in a stream/);
    assert.match(await one(`route: { ${ok}, errorReplies: false }`), /^streams\[0\]\.route\.errorReplies: is not supported in a stream/);
    assert.match(
      await one(`route: { ${ok}, subject: b.* }`),
      /^streams\[0\]\.route\.subject: differs from the filter of the stream, a\.\*/,
    );
    assert.match(await one(`route: { ${ok}, body: { id: $2 } }`), /^streams\[0\]\.route\.body: \$2 has no value/);
    assert.match(await one(`route: { ${ok}, timeout: 0 }`), /^streams\[0\]\.route\.timeout: 0 is not a duration: .* at least 1/);
  });

  it('rejects a dead-letter stream that is also ingested, in any order', async () => {
    const letters = 'deadLetter: { stream: T }';
    assert.match(await one(letters, 'stream: T'), /^streams\[0\]\.deadLetter\.stream: T is also in streams/);
    assert.match(await one('stream: T', letters), /^streams\[1\]\.deadLetter\.stream: T is also in streams/);
  });
});

describe('config check with schemas', () => {
  const demo = `schemas: [${JSON.stringify(join(PACKAGE_FOLDER, 'proto/demo'))}]\n`;
  const check = async (line: string, more = '', expectedLine = 7) => {
    const { code, stdout } = await run(['config', 'check', '--json', '-c', await write(demo + routes(line) + more)]);
    const { problems: found } = JSON.parse(stdout) as { problems: ConfigProblem[] };
    for (const { origin } of found) assert.deepEqual(origin?.source === 'file' && origin.line, expectedLine);
    return [code, ...found.map(({ key, message }) => `${key}: ${message}`)];
  };

  it('accepts routes that match the schemas or depend on the message', async () => {
    assert.deepEqual(await check('subject: a.*, kind: Counter, identity: $1, method: Increment'), [0]);
    assert.deepEqual(await check('subject: a.*.*, kind: Counter, identity: $1, method: $2'), [0]);
    assert.deepEqual(await check('subject: a, kind: Nobody, identity: x, type: hello.HelloRequest'), [0]);
    const dotnet = 'subject: a, kind: Counter, identity: x, method: Increment, body: { Delta: $json.by }';
    assert.deepEqual(await check(dotnet, 'fieldNames: ignoreCase\n'), [0]);
  });

  it('rejects routes that do not match the schemas', async () => {
    assert.match(
      String(await check('subject: a, kind: Counter, identity: x, method: Incremet')),
      /^2,routes\[0\]\.method: \S*Counter has no method Incremet; known methods: Inc/,
    );
    assert.match(
      String(await check('subject: a, kind: Conter, identity: x, method: M')),
      /^2,routes\[0\]\.kind: no schema defines the kind Conter/,
    );
    assert.match(
      String(await check('subject: a, kind: K, identity: x, type: hello.Helo')),
      /^2,routes\[0\]\.type: no schema defines the message type hello\.Helo/,
    );
    assert.match(
      String(await check('subject: a, kind: Counter, identity: x, method: Increment, body: { dela: $json.by }')),
      /^2,routes\[0\]\.body: dela: unknown field; \S+ has delta/,
    );
  });

  it('rejects methods of access rules that the schemas do not define', async () => {
    const rule = (keys: string) =>
      check(`subject: a, kind: Counter, identity: x, method: Increment }\naccess:\n  - { door: http, ${keys}`, '  - { door: nats }\n', 9);
    assert.deepEqual(await rule('kinds: [Counter], allow: [Reset, Incremnt, Get]'), [
      2,
      'access[0].allow: Incremnt is not a method of Counter; did you mean Increment?',
      'access[0].allow: Get is not a method of Counter; known methods: Increment, Current, Reset',
    ]);
    for (const keys of ['kinds: [Counter], allow: [Increment, "-"]', 'kinds: [Counter, Other], allow: [Incremnt]', 'allow: [Incremnt]'])
      assert.deepEqual(await rule(keys), [0], keys);
  });

  it('reports invalid schemas', async () => {
    const broken = join(folder, 'broken.proto');
    await writeFile(broken, 'syntax = "proto3"; message {');
    const { code, stdout } = await run(['config', 'check', '--json', '-c', await write(`schemas: [${broken}]\n`)]);
    assert.equal(code, 2);
    const [{ key, message, origin }] = JSON.parse(stdout).problems;
    assert.deepEqual([key, origin.line], ['schemas', 4]);
    assert.match(message, /broken\.proto/);
  });
});

describe('config check of access rules', () => {
  const rule = (line: string) => problems(`nats: {}\naccess:\n  - { ${line} }\n`);
  it('accepts subjects, methods, tokens and kinds', async () => {
    assert.deepEqual(
      await rule('door: nats, subject: "grain.Order.>", allow: [Place, Get] }\n  - { door: http, token: hush, kinds: [Order]'),
      [],
    );
  });

  it('rejects keys without an effect', async () => {
    assert.match(String(await rule('door: http, subject: a')), /^access\[0\]\.subject: has no effect with door: http/);
    assert.match(String(await rule('door: nats, token: hush')), /^access\[0\]\.token: has no effect with door: nats/);
    assert.match(String(await rule('door: nats, subject: a..b')), /^access\[0\]\.subject: "a\.\.b" is not a NATS subject/);
    assert.match(
      String(await rule('door: nats, subject: grain.shop.Order.*.Place')),
      /^access\[0\]\.subject: matches no call: .* %2E for a dot/,
    );
    assert.deepEqual(await rule('door: nats, subject: grain.shop%2EOrder.*.Place'), []);
    assert.match(String(await rule('door: http, kinds: []')), /^access\[0\]\.kinds: is empty/);
    assert.match(String(await rule('door: http, token: "a b"')), /^access\[0\]\.token: must not contain whitespace/);
  });
});
