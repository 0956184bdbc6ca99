import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'node:test';
import { nkeys } from 'nats';
import {
  ConfigError,
  type ConfigProblem,
  describeConfig,
  findExpiredCertificates,
  formatProblem,
  tlsSections,
} from '../../../src/gateway/config/index.ts';
import { loadConfig } from '../../../src/gateway/load-config.ts';
import { makeCertificate, noOpenssl } from '../../certificate.ts';

const folder = await mkdtemp(join(tmpdir(), 'protogate-config-'));
after(() => rm(folder, { recursive: true }));
let files = 0;

type Env = Record<string, string>;

async function load(text: string, env: Env = {}, settings: readonly string[] = []) {
  const file = join(folder, `${files++}.yaml`);
  await writeFile(file, text);
  return loadConfig({ file, env, settings });
}

async function problems(text: string, env: Env = {}, settings: readonly string[] = []): Promise<readonly ConfigProblem[]> {
  try {
    await load(text, env, settings);
  } catch (error) {
    assert.ok(error instanceof ConfigError, String(error));
    assert.equal(error.code, 'CONFIG_INVALID');
    return error.problems;
  }
  return [];
}

/** Replaces the provider by Kubernetes. */
const inPod = (text: string) => text.replace(/provider: .*/, 'provider: { kubernetes: {} }');

it('a gateway on Kubernetes can be a client of many clusters, but a member of only one', async () => {
  const entry = (name: string, rest = '') =>
    `{ name: ${name}, dialect: go, cluster: ${name}, listen: "127.0.0.1:0", provider: { kubernetes: {} }, ${rest} }`;
  const config = (to: string, rest?: string) =>
    `memberships: [${entry('a', rest)}, ${entry('b')}, ${entry('c')}]\nfederation: [{ kind: Order, from: a, to: [${to}] }]\n`;
  assert.deepEqual(await problems(config('b')), []);
  await rejects(
    config('b, c'),
    'memberships[2].provider',
    1,
    /^a pod can announce only one member, but this gateway is a member in b and in c/,
  );
  await rejects(config('b', 'role: member'), 'memberships[1].provider', 1, /in a and in b/);
});

/** Asserts that the configuration has exactly one problem. */
async function rejects(text: string, key: string, line: number, message: RegExp, env: Env = {}): Promise<void> {
  const found = await problems(text, env);
  assert.equal(found.length, 1, JSON.stringify(found, null, 1));
  const [problem] = found;
  assert.equal(problem!.key, key);
  assert.match(problem!.message, message);
  assert.ok(problem!.origin?.source === 'file');
  assert.equal(problem!.origin.line, line);
}

const base = `memberships:
  - name: dotnet
    dialect: csharp
    cluster: orders
    listen: 127.0.0.1:8090
    provider: { consul: { url: http://127.0.0.1:8500, token: \${CONSUL_TOKEN:-} } }
`;

const two = `${base}  - { name: go, dialect: go, cluster: go, listen: 127.0.0.1:0, provider: { consul: {} } }\n`;

const membership = (lines: string) => `${base}${lines.replace(/^/gm, '    ')}\n`;

describe('a configuration', () => {
  it('has the values of the file and the defaults, in ms and bytes', async () => {
    const { config } = await load(`${base}nats: {}\nhttp: {}\nlimits: { requestTimeout: 300ms, maxPayload: 64KiB }\n`);
    assert.deepEqual(JSON.parse(JSON.stringify(config)), {
      memberships: [
        {
          name: 'dotnet',
          dialect: 'csharp',
          cluster: 'orders',
          listen: { host: '127.0.0.1', port: 8090 },
          provider: { consul: { url: 'http://127.0.0.1:8500' } },
          wire: { form: 'auto', types: [], replies: 'auto' },
        },
      ],
      nats: { url: 'nats://127.0.0.1:4222', prefix: 'grain', queue: 'protogate' },
      http: { listen: { host: '127.0.0.1', port: 8080 }, hosts: [], keepAlive: 75_000 },
      schemas: [],
      unknownFields: 'reject',
      fieldNames: 'exact',
      headers: [],
      routes: [],
      streams: [],
      federation: [],
      programs: [],
      access: [],
      limits: {
        maxPayload: 65_536,
        inFlight: 4096,
        inFlightBytes: 64 * 1024 ** 2,
        requestTimeout: 300,
        maxTimeout: 60_000,
        maxFrame: 4032 * 1024,
        maxOutbox: 16 * 1024 ** 2,
        maxReceive: 256 * 1024 ** 2,
        drainTimeout: 10_000,
        idleTimeout: 900_000,
        activations: 100_000,
      },
    });
  });

  it('can have a $schema for editors', async () => {
    assert.deepEqual(await problems(`$schema: ./gateway.schema.json\n${base}`), []);
  });

  it('can be JSON', async () => {
    const { config } = await load(
      '{\n\t"memberships": [{"name":"go","dialect":"go","cluster":"c","listen":"[::1]:1","provider":{"static":{"members":["h:1"]}}}]\n}',
    );
    assert.deepEqual(config.memberships[0]!.listen, { host: '::1', port: 1 });
    assert.deepEqual(config.memberships[0]!.provider, { static: { members: ['h:1'] } });
  });

  it('has no NATS or HTTP API by default', async () => {
    const { config } = await load(base);
    assert.deepEqual([config.nats, config.http], [undefined, undefined]);
  });

  it('is immutable', async () => {
    const { config } = await load(base);
    assert.throws(() => Object.assign(config.memberships[0]!.listen, { port: 1 }), TypeError);
  });

  it('can have YAML anchors', async () => {
    const { config } = await load(
      `${base.replace('provider: ', 'provider: &p ')}  - { name: b, dialect: go, cluster: c, listen: "h:1", provider: *p }\n`,
    );
    assert.deepEqual(config.memberships[1]!.provider, config.memberships[0]!.provider);
    await rejects(`${base}schemas: &a [*a]\n`, 'schemas[0]', 7, /alias that contains itself/);
    await rejects(`${base}schemas: *a\n`, 'schemas', 7, /anchor that does not exist/);
  });

  it('can have merge keys, whose values keep their lines, and sections for anchors', async () => {
    const text = `x-defaults:
  member: &member
    dialect: go
    cluster: \${CLUSTER}
  unused: \${UNSET}
memberships:
  - { <<: *member, name: a, listen: "h:1", provider: &p { static: { members: ["h:2"] } } }
  - <<: [{ provider: *p }, *member]
    name: b
    listen: h:3
    cluster: own
`;
    const loaded = await load(text, { CLUSTER: 'c' });
    assert.deepEqual(
      loaded.config.memberships.map(({ name, dialect, cluster, provider }) => [name, dialect, cluster, provider]),
      [
        ['a', 'go', 'c', { static: { members: ['h:2'] } }],
        ['b', 'go', 'own', { static: { members: ['h:2'] } }],
      ],
    );
    const dialect = describeConfig(loaded).find(({ key }) => key === 'memberships[1].dialect');
    assert.ok(dialect?.origin.source === 'file');
    assert.equal(dialect.origin.line, 3);
    await rejects(
      text.replace('dialect: go', 'dialect: java').replace('<<: *member, ', '<<: *member, dialect: go, '),
      'memberships[1].dialect',
      3,
      /must be one of/,
      {
        CLUSTER: 'c',
      },
    );
    await rejects(`${base}limits:\n  <<: *nowhere\n`, 'limits.<<', 8, /must be the alias of another mapping/);
    await rejects(`${base}limits: &l\n  <<: &m { <<: *l }\n`, 'limits.<<', 8, /must be the alias of another mapping/);
    await rejects(`${base}limits: { "<<": {} }\n`, 'limits.<<', 7, /unknown key/);
  });

  it('resolves paths in the file relative to the folder of the file, and all other paths relative to the working directory', async () => {
    await writeFile(join(folder, 'one.proto'), '');
    const { config } = await load(`${base}schemas: [one.proto]\n`, {}, ['schemas[1]=package.json']);
    assert.deepEqual(config.schemas, [join(folder, 'one.proto'), join(process.cwd(), 'package.json')]);
  });
});

describe('the module with actors', () => {
  it('can have one membership that hosts them', async () => {
    await writeFile(join(folder, 'grains.ts'), '');
    const module = join(folder, 'grains.ts');
    const loaded = await load(`${two}host: { module: ./grains.ts, in: go }\n`);
    assert.deepEqual(loaded.config.host, { module, in: 'go' });
    const printed = describeConfig(loaded).filter(({ key }) => key.startsWith('host'));
    assert.deepEqual(
      printed.map(({ key, value, origin }) => [key, value, origin.source]),
      [
        ['host.module', module, 'file'],
        ['host.in', 'go', 'file'],
      ],
    );
    assert.deepEqual((await load(`${base}host: { module: ./grains.ts }\n`)).config.host, { module });
    assert.equal((await load(`${two}host: ./grains.ts\n`)).config.host, module);
  });

  it('can be set by the environment', async () => {
    assert.equal((await load(two, { PROTOGATE__HOST: process.execPath })).config.host, process.execPath);
    const { config } = await load(two, { PROTOGATE__HOST__MODULE: process.execPath, PROTOGATE__HOST__IN: 'go' });
    assert.deepEqual({ ...(config.host as object) }, { module: process.execPath, in: 'go' });
  });
});

describe('sources', () => {
  it('have this priority, lowest first: defaults, file, environment, flags', async () => {
    const text = `${base}limits: { inFlight: 1, requestTimeout: 1s, maxPayload: 1KiB }\n`;
    const env = { PROTOGATE__LIMITS__REQUESTTIMEOUT: '2s', PROTOGATE__LIMITS__MAX_PAYLOAD: '2KiB' };
    const { limits } = (await load(text, env, ['limits.maxPayload=3KiB'])).config;
    assert.deepEqual([limits.inFlight, limits.requestTimeout, limits.maxPayload, limits.drainTimeout], [1, 2000, 3072, 10_000]);
  });

  it('can be only environment variables, with indexes for list items', async () => {
    const env: Env = {};
    for (let i = 0; i < 11; i++) {
      env[`PROTOGATE__MEMBERSHIPS__${i}__NAME`] = `m${i}`;
      env[`PROTOGATE__MEMBERSHIPS__${i}__DIALECT`] = 'go';
      env[`PROTOGATE__MEMBERSHIPS__${i}__CLUSTER`] = 'c';
      env[`PROTOGATE__MEMBERSHIPS__${i}__LISTEN`] = '127.0.0.1:0';
      env[`PROTOGATE__MEMBERSHIPS__${i}__PROVIDER__STATIC__MEMBERS__0`] = 'h:1';
    }
    const { config } = await loadConfig({ env });
    assert.equal(config.memberships.length, 11);
    assert.equal(config.memberships[10]!.name, 'm10');
  });

  it('are named in each error', async () => {
    const found = await problems(base, { PROTOGATE__NATS__ULR: 'x', PROTOGATE__SCHEMAS: 'x', PROTOGATE__LIMITS__IN_FLIGHT: 'many' }, [
      'limits.maxOutbox=huge',
      'memberships[3].name=x',
      'nonsense',
    ]);
    const reported = found.map(({ key, message, origin }) => [origin?.source, key, message.replace(/[:;,].*/, '')]);
    assert.deepEqual(reported, [
      ['env', 'nats.ULR', 'unknown key'],
      ['env', 'schemas', 'is a list'],
      ['flag', 'memberships[3].name', 'skips item 1 of the list'],
      ['flag', '', 'is not KEY=VALUE'],
      ['env', 'limits.inFlight', '"many" is not a whole number of at least 1'],
      ['flag', 'limits.maxOutbox', '"huge" is not a size'],
    ]);
  });

  it('have variables with one exact prefix, and misspelled ones are errors', async () => {
    const misspelled = ['PROTOGATE_LIMITS__IN_FLIGHT', 'protogate__limits__in_flight', 'Protogate__SCHEMAS'];
    const env = Object.fromEntries(['PROTOGATE_URL', 'PROTOGATE_SERVICE_HOST', ...misspelled].map((name) => [name, '3']));
    const found = await problems(base, env);
    const message = 'must begin with PROTOGATE__ (capital letters, two underscores)';
    assert.deepEqual(found.map(formatProblem).sort(), misspelled.map((name) => `${name}: ${message}`).sort());
  });

  it('cannot set a key twice', async () => {
    const env = { PROTOGATE__LIMITS__IN_FLIGHT: '1', PROTOGATE__LIMITS__INFLIGHT: '2' };
    const found = await problems(base, env, ['limits.maxOutbox=16MiB', 'limits.maxOutbox=32MiB']);
    assert.deepEqual(
      found.map(({ key, message }) => [key, message]),
      [
        ['limits.inFlight', 'is set twice'],
        ['limits.maxOutbox', 'is set twice'],
      ],
    );
  });

  it('include environment variables that the file refers to, with defaults', async () => {
    const text = `${base}nats: { url: "nats://\${HOST}:\${PORT:-4222}", queue: '\${QUEUE:-q}' }\nlimits: { inFlight: \${IN_FLIGHT} }\n`;
    const { config } = await load(text, { HOST: 'h', QUEUE: '', IN_FLIGHT: '7' });
    assert.deepEqual([String(config.nats?.url), config.nats?.queue, config.limits.inFlight], ['nats://h:4222', 'q', 7]);
  });

  it('are refused in access rules if they refer to an empty variable, because the rule would allow more', async () => {
    const rule = (token: string) => `${base}access:\n  - { door: http, token: "${token}" }\n`;
    await rejects(rule(`\${TOKEN}`), 'access[0].token', 8, /is empty: set the environment variable/, { TOKEN: '' });
    await rejects(rule('$TOKEN'), 'access[0].token', 8, /without braces/, { TOKEN: 'x' });
  });

  it('do not set a key if its value refers to an empty variable', async () => {
    const { config } = await load(base);
    assert.ok(!('token' in (config.memberships[0]!.provider as { consul: object }).consul));
  });

  it('cannot change the structure of the file through a variable', async () => {
    const { config } = await load(`${base}nats: { queue: \${Q} } # \${IN_A_COMMENT}\n`, { Q: 'a, prefix: b' }).catch((error) => {
      assert.ok(error instanceof ConfigError);
      assert.equal(error.problems[0]!.key, 'nats.queue');
      return { config: undefined };
    });
    assert.equal(config, undefined);
  });
});

describe('every error has its key and line', () => {
  const cases: [string, string, string, number, RegExp][] = [
    ['unknown key', `${base}\nroutess: []\n`, 'routess', 8, /did you mean routes\?/],
    ['unknown key in a section', `${base}nats:\n  url: nats://h\n  queu: x\n`, 'nats.queu', 9, /did you mean queue\?/],
    ['unknown key, no similar one', `${base}nats:\n  zzzzzzzzzz: x\n`, 'nats.zzzzzzzzzz', 8, /known keys: url, prefix, queue/],
    ['__proto__', `${base}nats:\n  __proto__: { url: x }\n`, 'nats.__proto__', 8, /unknown key/],
    ['duplicate key', `${base}http: {}\nhttp: {}\n`, 'http', 8, /duplicate key/],
    ['missing', base.replace('    cluster: orders\n', ''), 'memberships[0].cluster', 2, /is missing \(Name of the Proto\.Actor cluster/],
    ['empty', `${base}nats:\n`, 'nats', 7, /is empty/],
    ['empty text', base.replace('orders', '""'), 'memberships[0].cluster', 4, /is empty/],
    ['Windows line end', base.replace('orders', '"orders\\r"'), 'memberships[0].cluster', 4, /must not contain control characters/],
    ['space at the end', `${base}nats: { queue: "q " }\n`, 'nats.queue', 7, /end with a space/],
    ['no memberships', 'memberships: []\n', 'memberships', 1, /add at least one cluster/],
    ['duration below the minimum', `${base}limits:\n  requestTimeout: 0\n`, 'limits.requestTimeout', 8, /0 is not a duration.*at least 1,/],
    [
      'TTL that ends before it is renewed',
      `${base}    memberTtl: 500ms\n`,
      'memberships[0].memberTtl',
      7,
      /"500ms" is not a duration.*at least 2000,/,
    ],
    ['deadline above the maximum', `${base}limits:\n  requestTimeout: 2m\n`, 'limits.requestTimeout', 8, /is above limits\.maxTimeout/],
    [
      'deadline of a route above the maximum',
      `${base}nats: { url: nats://h }\nroutes:\n  - { subject: a, kind: K, identity: i, type: T, timeout: 2m }\n`,
      'routes[0].timeout',
      9,
      /is above limits\.maxTimeout/,
    ],
    ['duration', `${base}limits:\n  requestTimeout: 5x\n`, 'limits.requestTimeout', 8, /"5x" is not a duration: write 300ms/],
    ['size', `${base}limits:\n  maxPayload: 4M\n`, 'limits.maxPayload', 8, /"4M" is not a size: write 4MiB/],
    ['count', `${base}limits:\n  inFlight: 0\n`, 'limits.inFlight', 8, /0 is not a whole number/],
    ['wrong type', `${base}limits: 5\n`, 'limits', 7, /must be a mapping/],
    ['number for text', base.replace('orders', '1.10'), 'memberships[0].cluster', 4, /^must be text; put it in quotes$/],
    ['folder for a file', `${base}host: .\n`, 'host', 7, / cannot be read: it is a folder$/],
    ['host: unknown membership', `${two}host: { module: ${process.execPath}, in: og }\n`, 'host.in', 8, /og; did you mean go\?$/],
    ['host: no membership', `${two}host: { module: ${process.execPath} }\n`, 'host.in', 8, /is missing: .*\(dotnet or go\)$/],
    ['host: several memberships', `${two}host: { module: ${process.execPath}, in: [go] }\n`, 'host.in', 8, /must be text/],
    ['host: client', `${membership('role: client')}host: { module: ${process.execPath}, in: dotnet }\n`, 'host.in', 8, /role is client/],
    ['host: unknown key', `${base}host: { module: ${process.execPath}, on: go }\n`, 'host.on', 7, /unknown key; did you mean in\?$/],
    ['host: other type', `${base}host: [a]\n`, 'host', 7, /must be the path of a module, or \{ module, in \}/],
    ['list', `${base}schemas: ./proto\n`, 'schemas', 7, /must be a list/],
    ['choice', base.replace('csharp', 'java'), 'memberships[0].dialect', 3, /must be one of csharp, go, classic/],
    ['address', base.replace('127.0.0.1:8090', 'localhost'), 'memberships[0].listen', 5, /"localhost" is not host:port/],
    ['port without a host', base.replace('127.0.0.1:8090', '8090'), 'memberships[0].listen', 5, /^8090 is not host:port/],
    ['host with a port', `${base}http: { hosts: ["gw.internal:80"] }\n`, 'http.hosts[0]', 7, /must be a host name without a port/],
    ['duplicate address', `${base}http: { listen: 127.0.0.1:8090 }\n`, 'http.listen', 7, /^is the address of the membership \w+/],
    ['port', base.replace('8090', '70000'), 'memberships[0].listen', 5, /not host:port/],
    [
      'advertise',
      base.replace('127.0.0.1:8090', '0.0.0.0:8090'),
      'memberships[0].advertise',
      2,
      /other members cannot connect to 0\.0\.0\.0/,
    ],
    ['url', base.replace('http://', 'ftp://'), 'memberships[0].provider.consul.url', 6, /begins with http:\/\/ or https:\/\//],
    [
      'two providers',
      base.replace('consul:', 'static: { members: [h:1] }, consul:'),
      'memberships[0].provider',
      6,
      /one of consul, kubernetes and static/,
    ],
    [
      'Kubernetes label',
      inPod(base).replace(/cluster: \w+/, 'cluster: my/shop'),
      'memberships[0].cluster',
      4,
      /cannot be a Kubernetes label/,
    ],
    ['Kubernetes without braces', inPod(base).replace('{} }', '}'), 'memberships[0].provider.kubernetes', 6, /is empty: write {}/],
    ['Kubernetes and Kotlin', inPod(base).replace('csharp', 'classic'), 'memberships[0].provider', 6, /Kotlin nodes write no labels/],
    ['Kubernetes and TTL', inPod(membership('memberTtl: 20s')), 'memberships[0].memberTtl', 7, /is only for Consul/],
    ['name', base.replace('dotnet', 'dot.net'), 'memberships[0].name', 2, /letters, digits/],
    [
      'lookup',
      membership('lookup: disthash'),
      'memberships[0].lookup',
      7,
      /dialect csharp does not support disthash: use partition-activator/,
    ],
    [
      'strategy',
      membership('lookup: partition-activator\nmemberStrategy: local-affinity'),
      'memberships[0].memberStrategy',
      8,
      /requires lookup partition-identity/,
    ],
    ['form of replies', membership('wire: { replies: envelope }'), 'memberships[0].wire.replies', 7, /requires dialect go/],
    ['replies of a kind', membership('kinds: [{ kind: A, replies: plain }]'), 'memberships[0].kinds[0].replies', 7, /requires dialect go/],
    ['wire form', membership('wire: { form: P }'), 'memberships[0].wire.form', 7, /requires dialect go/],
    ['duplicate name', `${base}${base.split('\n').slice(1).join('\n').replace('8090', '0')}`, 'memberships[1].name', 7, /name of another/],
    [
      'duplicate listen address',
      `${base}${base.split('\n').slice(1).join('\n').replace('dotnet', 'b')}`,
      'memberships[1].listen',
      10,
      /address of another/,
    ],
    ['certificate without a key', `${base}nats:\n  tls:\n    cert: ${process.execPath}\n`, 'nats.tls.key', 8, /must be set together/],
    ['path', `${base}schemas:\n  - ./nowhere\n`, 'schemas[0]', 8, /nowhere does not exist/],
    ['subject to publish to', `${base}nats: { publish: { allow: [events.>, a..b] } }\n`, 'nats.publish.allow[1]', 7, /empty token/],
    ['no subjects to publish to', `${base}nats: { publish: { allow: [] } }\n`, 'nats.publish.allow', 7, /is empty/],
    [
      'clients that cannot publish',
      `${membership('role: client')}nats: { publish: { allow: [events.>] } }\n`,
      'nats.publish',
      8,
      /has no effect, because all memberships are clients/,
    ],
    ['server', `${base}nats: { url: http://h }\n`, 'nats.url', 7, /a NATS url is nats:\/\/host:port/],
    ['password', `${base}nats: { url: "nats://u:50%off@h" }\n`, 'nats.url', 7, /is written %25/],
    ['prefix', `${base}nats: { prefix: "a.>" }\n`, 'nats.prefix', 7, /without wildcards/],
    ['contradictory limits', `${base}limits:\n  maxPayload: 4MiB\n`, 'limits.maxPayload', 8, /below limits\.maxFrame/],
    ['frame', `${base}limits:\n  maxFrame: 8MiB\n`, 'limits.maxFrame', 8, /above 4MiB/],
    ['unset variable', base.replace('orders', () => `\${NOPE}`), 'memberships[0].cluster', 4, /NOPE is not set.*\$\{NOPE:-default\}/],
    ['unset secret', `${base}access: [{ door: http, token: \${NOPE} }]\n`, 'access[0].token', 7, /NOPE is not set; set the variable$/],
    ['broken reference', base.replace('orders', () => `"\${1x}"`), 'memberships[0].cluster', 4, /without NAME/],
    ['reference in a key', `${base}\${A:-x}: 1\n`, '', 1, /key that is not plain text/],
    ['not YAML', `${base}nats: [\n`, '', 8, /./],
    ['a subject with placeholders and no quotes', 'programs:\n  - { subject: a.{identity}.{method} }\n', '', 2, /in quotes/],
    ['empty file', '', 'memberships', 1, /is missing/],
    ['only a comment', '# later\n', 'memberships', 1, /is missing/],
    ['tab', `${base}nats:\n\turl: x\n`, '', 8, /tab/i],
  ];
  for (const [name, text, key, line, message] of cases) {
    it(name, () => rejects(text, key, line, message));
  }

  it('errors are in the order of the file', async () => {
    const found = await problems(`${base.replace('csharp', 'java').replace('orders', '42')}nats: { ulr: x }\nlimits: { inFlight: no }\n`);
    assert.deepEqual(
      found.map(({ key }) => key),
      ['memberships[0].dialect', 'memberships[0].cluster', 'nats.ulr', 'limits.inFlight'],
    );
  });

  it('empty sections are valid', async () => {
    assert.deepEqual(await problems(`${base}routes: []\nstreams: []\nfederation: []\naccess: []\n`), []);
  });

  it('the file does not exist', async () => {
    await assert.rejects(loadConfig({ file: join(folder, 'none.yaml'), env: {} }), /none\.yaml: file not found/);
    await assert.rejects(loadConfig({ file: folder, env: {} }), ConfigError);
  });
});

describe('dialect classic', () => {
  const classic = (more: string) => membership(more).replace('csharp', 'classic');

  it('accepts IP addresses and names that Java accepts', async () => {
    for (const host of ['10.0.0.7', 'gw', 'gw.internal']) assert.deepEqual(await problems(classic(`advertise: ${host}:8092`)), []);
  });

  const refused: [string, string, string, RegExp][] = [
    ['a name that Java refuses', 'advertise: gateway_1:8092', 'advertise', /^gateway_1 cannot be used with Kotlin nodes/],
    ['a last part that begins with a digit', 'advertise: gw.1:8092', 'advertise', /^gw\.1 cannot be used with Kotlin nodes/],
    [
      'TLS',
      `tls: { cert: ${process.execPath}, key: ${process.execPath} }`,
      'tls',
      /^is not supported with dialect classic: Kotlin nodes have no TLS$/,
    ],
    ['a TTL', 'memberTtl: 10s', 'memberTtl', /^is not supported with dialect classic/],
    ['a lookup of C#', 'lookup: partition-identity', 'lookup', /use spawn$/],
  ];
  for (const [name, more, key, message] of refused)
    it(`refuses ${name}`, () => rejects(classic(more), `memberships[0].${key}`, 7, message));
});

it('empty sections are accepted', async () => {
  assert.deepEqual(await problems(`${base}routes: []\nstreams: []\nfederation: []\naccess: []\n`), []);
});

describe('TLS files', () => {
  it('are found if the certificate has expired, or all authorities have', { skip: noOpenssl }, async () => {
    const [old, valid] = [makeCertificate(folder, 'old', -1), makeCertificate(folder, 'valid')];
    const authorities = join(folder, 'authorities.pem');
    await writeFile(authorities, `${await readFile(old.cert, 'utf8')}${await readFile(valid.cert, 'utf8')}`);
    const tls = ({ cert, key }: typeof old, ca: string) => membership(`tls: { cert: ${cert}, key: ${key}, ca: ${ca} }`);
    const expired = async (text: string) =>
      Array.from(tlsSections((await load(text)).config), ([key, section]) => findExpiredCertificates(key, section)).flat();
    assert.deepEqual(await expired(tls(valid, authorities)), []);
    const [first, second] = [...(await expired(tls(old, authorities))), ...(await expired(tls(valid, old.cert)))];
    assert.equal(first?.key, 'memberships[0].tls.cert');
    assert.match(first.message, /old\.pem expired on /);
    assert.equal(second?.key, 'memberships[0].tls.ca');
    const chain = join(folder, 'chain.pem');
    await writeFile(chain, `${await readFile(valid.cert, 'utf8')}${await readFile(old.cert, 'utf8')}`);
    assert.equal((await expired(tls({ ...valid, cert: chain }, authorities))).length, 1, 'clients need each certificate of a chain');
  });

  it('are checked before the start', { skip: noOpenssl }, async () => {
    const { cert, key } = makeCertificate(folder, 'cert');
    const { key: otherKey } = makeCertificate(folder, 'other');
    const none = join(folder, 'none.pem');
    await writeFile(none, 'PEM');
    const tls = (files: string) => `tls: { ${files} }`;
    const consul = (files: string) => base.replace('consul: {', () => `consul: { ${tls(files)},`);
    assert.deepEqual(await problems(membership(tls(`ca: ${cert}, cert: ${cert}, key: ${key}`))), []);
    assert.deepEqual(await problems(`${consul(`ca: ${cert}`)}nats: { ${tls(`ca: ${cert}`)} }\n`), []);
    const damaged = join(folder, 'damaged.pem');
    await writeFile(damaged, `${await readFile(cert, 'utf8')}-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n`);
    await rejects(`${base}nats: { ${tls(`ca: ${damaged}`)} }\n`, 'nats.tls.ca', 7, /damaged\.pem is not a PEM certificate: /);
    await rejects(membership(tls(`cert: ${none}, key: ${key}`)), 'memberships[0].tls.cert', 7, /none\.pem is not a PEM certificate: /);
    await rejects(
      membership(tls(`cert: ${cert}, key: ${none}`)),
      'memberships[0].tls.key',
      7,
      /none\.pem is not the PEM key of .*cert\.pem: /,
    );
    await rejects(
      membership(tls(`cert: ${cert}, key: ${otherKey}`)),
      'memberships[0].tls.key',
      7,
      /other\.key is not the PEM key of .*mismatch/,
    );
    await rejects(membership(tls(`cert: ${cert}, key: ${folder}`)), 'memberships[0].tls.key', 7, /cannot be read/);
    await rejects(consul(`ca: ${none}`), 'memberships[0].provider.consul.tls.ca', 6, /not a PEM certificate/);
    await rejects(`${base}nats:\n  tls:\n    ca: ${none}\n`, 'nats.tls.ca', 9, /not a PEM certificate/);
  });
});

describe('the file of nats.credentials', () => {
  const seed = Buffer.from(nkeys.createUser().getSeed()).toString();
  const jwt = 'eyJ0eXAiOiJKV1QifQ.eyJzdWIiOiJVIn0.c2ln-_';
  const block = (name: string, content: string) => `-----BEGIN ${name}-----\n${content}\n------END ${name}------\n\n`;
  const creds = (first: string, second: string) => block('NATS USER JWT', first) + block('USER NKEY SEED', second);
  const config = (file: string) => `${base}nats:\n  url: nats://h\n  credentials: ${file}\n`;
  const made = async (content: string | Uint8Array): Promise<string> => {
    const file = join(folder, `${files++}.creds`);
    await writeFile(file, content);
    return file;
  };

  it('contains a JWT and a seed, or only a seed', async () => {
    for (const content of [creds(jwt, seed), creds(jwt, seed).replaceAll('\n', '\r\n'), seed, ` ${seed}\r\n`]) {
      assert.deepEqual(await problems(config(await made(content))), [], content);
    }
  });

  it('is rejected if it is invalid; the error does not quote it', async () => {
    const damaged = `${seed.slice(0, -2)}${seed.endsWith('AA') ? 'BB' : 'AA'}`;
    for (const [content, message] of [
      ['', /must contain a JWT block/],
      [
        'garbage',
        /\.creds is not a \.creds file or an NKey seed file: it must contain a JWT block followed by a seed block, or only a seed$/,
      ],
      [Uint8Array.of(0, 255, 13, 10), /must contain a JWT block/],
      [block('NATS USER JWT', jwt), /must contain a JWT block followed by a seed block/],
      [block('USER NKEY SEED', seed), /must contain a JWT block followed by a seed block/],
      [creds(seed, jwt), /its NKey seed is damaged/],
      [creds(jwt, damaged), /its NKey seed is damaged/],
      [creds('no token', seed), /its first block does not contain a JWT/],
      [damaged, /its NKey seed is damaged/],
      [seed.slice(0, 20), /its NKey seed is damaged/],
    ] as const) {
      await rejects(config(await made(content)), 'nats.credentials', 9, message);
      assert.doesNotMatch(JSON.stringify(await problems(config(await made(content)))), new RegExp(`${seed.slice(2, 12)}|${jwt}`));
    }
    await rejects(config(folder), 'nats.credentials', 9, /cannot be read/);
  });
});

describe('config print', () => {
  it('prints each value with its source and masks secrets', async () => {
    const credentials = join(folder, 'gateway.creds');
    await writeFile(credentials, nkeys.createUser().getSeed());
    const text = `${base}nats: { url: "nats://user:pass@h:1,nats://token@h:2", credentials: gateway.creds }\nhttp: {}\n`;
    const loaded = await load(text, { CONSUL_TOKEN: 'hush', PROTOGATE__LIMITS__MAXPAYLOAD: '65536' }, ['limits.requestTimeout=2000']);
    const entries = describeConfig(loaded);
    const shown = JSON.stringify(entries);
    for (const secret of ['hush', 'pass', 'token@', credentials]) assert.ok(!shown.includes(secret), secret);
    const by = Object.fromEntries(entries.map(({ key, value, origin }) => [key, [value, origin.source]]));
    assert.deepEqual(by['memberships[0].provider.consul.token'], ['***', 'file']);
    assert.deepEqual(by['memberships[0].listen'], ['127.0.0.1:8090', 'file']);
    assert.deepEqual(by['nats.url'], ['nats://h:1,nats://h:2', 'file']);
    assert.deepEqual(by['http.listen'], ['127.0.0.1:8080', 'default']);
    assert.deepEqual(by['limits.maxPayload'], ['64KiB', 'env']);
    assert.deepEqual(by['limits.requestTimeout'], ['2s', 'flag']);
    assert.deepEqual(by['limits.drainTimeout'], ['10s', 'default']);
    assert.deepEqual(by['routes'], [[], 'default']);
  });
});
