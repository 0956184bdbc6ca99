import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'node:test';
import { inspect } from 'node:util';
import { parseServers } from '../../../src/gateway/nats/client/dial-options.ts';
import { ConsulStore, loadConfig } from '../../../src/index.ts';
import { ConsulAgent } from '../../../src/member/providers/consul/agent.ts';
import { run } from '../../cli/run.ts';

/** The part of each secret that no output may contain. */
const MARK = 'hush7';

const folder = await mkdtemp(join(tmpdir(), 'protogate-secrets-'));
after(() => rm(folder, { recursive: true }));

const membership = (consul: string) =>
  `memberships: [{ name: m, dialect: go, cluster: c, listen: "127.0.0.1:0", provider: { consul: ${consul} } }]\n`;

async function configFile(text: string): Promise<string> {
  const file = join(folder, 'gateway.yaml');
  await writeFile(file, text);
  return file;
}

/** The output of the commands that read a configuration, and all values of the loaded configuration. */
async function outputFor(text: string, env: Record<string, string> = {}, settings: readonly string[] = []): Promise<string> {
  const file = await configFile(text);
  const flags = ['-c', file, ...settings.flatMap((setting) => ['--set', setting])];
  const commands = [['print'], ['check', '--json']];
  const results = await Promise.all(commands.map((command) => run(['config', ...command, ...flags], { env })));
  const loaded = await loadConfig({ file, env, settings }).then(
    ({ config }) => [JSON.stringify(config), inspect(config, { depth: 9 })],
    (error) => [inspect(error, { depth: 9 })],
  );
  return [...results.map(({ stdout, stderr }) => stdout + stderr), ...loaded].join('\n');
}

describe('no output contains a secret of the configuration', () => {
  const env = { SECRET: `${MARK}\n`, PEM: `-----BEGIN PRIVATE KEY-----\n${MARK}\n`, SEED: `SU${MARK}` };
  const consul = membership('{}');
  const cases: [name: string, text: string, settings?: readonly string[]][] = [
    ['password of Consul that ends with a newline', membership(`{ url: "http://u:\${SECRET}@h:1" }`)],
    ['Consul URL with a space before it', membership(`{ url: " http://u:${MARK}@h:1" }`)],
    ['Consul URL with an uppercase scheme', membership(`{ url: "HTTP://u:${MARK}@h:1" }`)],
    ['Consul URL with a query', membership(`{ url: "http://h:1?token=${MARK}" }`)],
    ['password of Consul that looks like a path', membership(`{ url: "http://u:/${MARK}@h:1" }`)],
    ['password of Consul that looks like a port and a query', membership(`{ url: "http://u:1?${MARK}@h:1" }`)],
    ['token of Consul that ends with a newline', membership(`{ token: "\${SECRET}" }`)],
    ['token with a space inside', membership(`{ token: "a ${MARK}" }`)],
    ['NATS password that ends with a newline', `${consul}nats: { url: "nats://u:\${SECRET}@h" }`],
    ['NATS password with @', `${consul}nats: { url: "nats://u:a@${MARK}@h" }`],
    ['NATS password with a space', `${consul}nats: { url: "nats://u:${MARK} b@h" }`],
    ['NATS password with a comma', `${consul}nats: { url: "nats://u:a,${MARK}@h" }`],
    ['NATS password with a port and a comma', `${consul}nats: { url: "nats://${MARK}:1,b@h" }`],
    ['NATS password that begins with /', `${consul}nats: { url: "nats://u:/${MARK}@h" }`],
    ['NATS password with / and a comma', `${consul}nats: { url: "nats://u:/${MARK},b@h" }`],
    ['NATS token', `${consul}nats: { url: "${MARK}@h" }`],
    ['seed instead of its path', `${consul}nats: { credentials: "\${SEED}" }`],
    ['key instead of its path', `${consul}http: { tls: { cert: "${process.execPath}", key: "\${PEM}" } }`],
    ['key instead of the path of the certificate', `${consul}http: { tls: { cert: "\${PEM}", key: "${process.execPath}" } }`],
    ['token without a space before it', `${consul}access: [{ door: http, token:${MARK} }]`],
    ['token on its own line, without a space before it', `${consul}access:\n  - door: http\n    token:${MARK}\n`],
    ['token as the only text of a section, without a space before it', membership(`\n  token:${MARK}\n`)],
    ['password with a backslash', membership(`{ url: 'http://u:1\\${MARK}@h:1' }`)],
    ['later NATS server with a password', `${consul}nats: { url: "nats://h:1,nats://u:${MARK}@h" }`],
    ['token with a comma, without quotes', `${consul}access: [{ door: http, token: a,${MARK} }]`],
    ['token with a comma, twice', `${consul}access: [{ door: http, token: a,${MARK},${MARK} }]`],
    ...['*', '|', '>', ']', '!', '&', '@', '%', '`', '"\\x', "'", '{', '[', '!<', '!!', '!a!', '- ', '? ', '"a" '].flatMap(
      (start): [string, string][] => [
        [`token that begins with ${start}`, `${consul}access:\n  - door: http\n    token: ${start}${MARK}\n`],
        [`token in braces that begins with ${start}`, `${consul}access: [{ door: http, token: ${start}${MARK} }]\n`],
      ],
    ),
    ['--set without =', consul, [`access[0].token:${MARK}`]],
    ['--set with = only in the token', consul, [`access[0].token:${MARK}==`]],
    ['--set with a token only', consul, [MARK]],
  ];
  for (const [name, text, settings] of cases) {
    it(name, async () => assert.doesNotMatch(await outputFor(text, env, settings), new RegExp(MARK)));
  }

  it('although whitespace around tokens and passwords is accepted', async () => {
    const text = `${membership(`{ url: " http://u:\${SECRET}@h:1/consul/ ", token: "\${SECRET}" }`)}nats: { url: "nats://u:\${SECRET}@h, tls://i:1" }`;
    const { config } = await loadConfig({ file: await configFile(text), env });
    const { provider } = config.memberships[0]!;
    assert.ok('consul' in provider);
    assert.deepEqual([provider.consul.token?.reveal(), String(provider.consul.token)], [MARK, '***']);
    assert.equal(String(provider.consul.url), 'http://h:1/consul');
    assert.equal(String(config.nats?.url), 'nats://h,tls://i:1');
    assert.deepEqual(parseServers(config.nats!.url).credentials, { user: 'u', password: MARK });
  });

  it('token that is a number', async () => {
    assert.doesNotMatch(await outputFor(`${consul}access: [{ door: http, token: 77123477 }]`), /77123477/);
  });
});

describe('no output of the command line contains', () => {
  const cases: [string, readonly string[]][] = [
    ['an invalid --url', ['members', '--url', `http//u:${MARK}@h`]],
    ['an invalid --header', ['call', 'K', 'i', 'M', '--header', `Authorization ${MARK}`]],
    ['a --header with a control character', ['call', 'K', 'i', 'M', '--header', `Authorization: ${MARK}\u0001`]],
    ['the password in --consul', ['conformance', '--consul', `http://u:${MARK}@127.0.0.1:1`, '--cluster', 'c']],
    ['the value of an unknown option', ['members', `--token=${MARK}`]],
  ];
  for (const [name, args] of cases) {
    it(name, async () => {
      for (const json of [[], ['--json']]) {
        const { code, stdout, stderr } = await run([...args, ...json]);
        assert.equal(code, 2, stderr);
        assert.doesNotMatch(stdout + stderr, new RegExp(MARK));
      }
    });
  }

  it('an invalid PROTOGATE_URL or PROTOGATE_TOKEN', async () => {
    for (const env of [{ PROTOGATE_URL: `http//u:${MARK}@h` }, { PROTOGATE_TOKEN: `${MARK} x` }]) {
      const { code, stderr } = await run(['members'], { env });
      assert.equal(code, 2);
      assert.match(stderr, new RegExp(Object.keys(env)[0]!));
      assert.doesNotMatch(stderr, new RegExp(MARK));
    }
  });
});

describe('errors of Consul', () => {
  const key = { cluster: 'c', kind: 'K', identity: 'i' };
  /** Everything that a logger could print. */
  const shown = (error: unknown) => inspect(error, { depth: 9, showHidden: true });

  it('do not contain the password of the URL', async () => {
    for (const password of [MARK, `${MARK}\n`, `${MARK}@x`]) {
      const url = `http://u:${password}@127.0.0.1:1`;
      const agent = new ConsulAgent({ url, requestTimeoutMs: 1000 });
      assert.equal(agent.url, 'http://127.0.0.1:1');
      const calls = [() => agent.serviceIds(), () => agent.servicesTagged('x'), () => new ConsulStore({ url }).load(key)];
      for (const call of calls) {
        await assert.rejects(call, (thrown) => {
          assert.doesNotMatch(shown(thrown), new RegExp(MARK));
          return true;
        });
      }
    }
  });

  it('do not contain what a proxy returns of the request', async (t) => {
    let authorization: string | undefined;
    const proxy = createServer(({ headers }, response) => {
      authorization = headers.authorization;
      response.writeHead(500).end(`refused: ${JSON.stringify(headers)}`);
    }).listen(0, '127.0.0.1');
    t.after(() => proxy.close());
    await once(proxy, 'listening');
    const target = { url: `http://me:${MARK}@127.0.0.1:${(proxy.address() as AddressInfo).port}`, token: `${MARK}-token\n` };
    const agent = new ConsulAgent({ ...target, requestTimeoutMs: 10_000 });
    const store = new ConsulStore(target);
    t.after(() => [agent, store].forEach((each) => void each.close()));
    const encoded = Buffer.from(`me:${MARK}`).toString('base64');
    for (const call of [() => agent.serviceIds(), () => agent.servicesTagged('x'), () => store.load(key)]) {
      await assert.rejects(call, (thrown) => {
        assert.match(shown(thrown), /refused: /);
        for (const secret of [MARK, encoded]) assert.ok(!shown(thrown).includes(secret), shown(thrown));
        return true;
      });
      assert.equal(authorization, `Basic ${encoded}`);
    }
  });
});
