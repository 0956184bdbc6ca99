import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readFile, rm, truncate, writeFile } from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { ProtogateError } from '../../src/common/errors.ts';
import { eventually } from '../../src/kit/testkit/index.ts';
import { programInCheckout } from '../../src/kit/testkit/programs.ts';
import { elapse } from '../elapse.ts';
import { run, spawnCli, start, startInShell } from './run.ts';

const settings = ['name=dotnet', 'dialect=csharp', 'cluster=orders', 'listen=127.0.0.1:0', 'provider.static.members[0]=127.0.0.1:1'];
const config = settings.flatMap((text) => ['--set', `memberships[0].${text}`]);

/** Starts `protogate up` with the gateway of up-with-memory-gateway.ts. */
function up(behaviour = '', extra: readonly string[] = [], env: NodeJS.ProcessEnv = {}) {
  const child = start('test/cli/up-with-memory-gateway.ts', ['up', ...config, ...extra], { ...process.env, GATEWAY: behaviour, ...env });
  let output = '';
  child.stderr.on('data', (chunk) => {
    output += chunk;
  });
  const code = new Promise<number | null>((resolve) => child.once('close', resolve));
  return { child, code, output: () => output, waitFor: (text: RegExp) => waitForOutput(child, () => output, text) };
}

async function waitForOutput(child: ChildProcess, output: () => string, text: RegExp): Promise<void> {
  await eventually(() => text.test(output()) || child.exitCode !== null, { timeoutMs: 20_000 }).catch(() => {});
  assert.match(output(), text);
}

describe('protogate up', () => {
  it('prints one ready line with all addresses and no secrets, and exits with 0 after SIGTERM', async () => {
    const { child, code, output, waitFor } = up();
    await waitFor(/^ready .*\n/m);
    assert.match(output(), /^ready dotnet=127\.0\.0\.1:8090 nats=nats:\/\/127\.0\.0\.1:4222 http=http:\/\/127\.0\.0\.1:\d+$/m);
    const url = /http=(\S+)/.exec(output())![1]!;
    child.kill('SIGUSR1');
    assert.equal((await fetch(`${url}/readyz`)).status, 200);
    assert.doesNotMatch(output(), /Debugger listening/);
    child.kill('SIGTERM');
    assert.equal(await code, 0);
    assert.match(output(), /"msg":"draining".*\n.*"msg":"stopped"/);
    assert.equal(output().match(/^ready/gm)?.length, 1);
  });

  it('keeps running when nobody awaits a promise that rejects', async () => {
    const { child, code, waitFor } = up('forgets');
    await waitFor(/"level":"error".*no database/);
    await waitFor(/^ready .*\n/m);
    child.kill('SIGQUIT');
    assert.equal(await code, 0);
  });

  it('prints what is missing, and later that it is ready', async () => {
    const { child, code, output, waitFor } = up('incomplete');
    await waitFor(/^ready .*\n/m);
    assert.match(output(), /^running, but not complete: go: not a member of orders\n(?:\{.*\n)*ready /m);
    child.kill('SIGTERM');
    assert.equal(await code, 0);
  });

  it('keeps running when its stderr is closed', async () => {
    const { child, code } = up('', ['--json']);
    child.stderr.destroy();
    const [line] = await once(child.stdout, 'data');
    const { memberships, http, nats } = JSON.parse(line);
    assert.deepEqual([memberships, nats], [{ dotnet: '127.0.0.1:8090' }, 'nats://127.0.0.1:4222']);
    for (let i = 0; i < 3; i++) assert.equal((await fetch(`http://${http}/livez`)).status, 200);
    child.kill('SIGTERM');
    assert.equal(await code, 0);
  });

  // A file that reaches its size limit behaves like a file on a full disk.
  it('keeps running when the disk of its log is full, and logs again when the disk has room', async (t) => {
    const folder = await mkdtemp(join(tmpdir(), 'protogate-up-'));
    t.after(() => rm(folder, { recursive: true }));
    const log = join(folder, 'log');
    await writeFile(log, 'x'.repeat(4090));
    const args = ['up', ...config, '--json', '--log-level', 'debug'];
    const child = startInShell('ulimit -f 8; exec "$@" 2>> "$LOG"', 'test/cli/up-with-memory-gateway.ts', args, { LOG: log });
    const code = once(child, 'close');
    const [line] = await once(child.stdout, 'data');
    assert.equal((await fetch(`http://${JSON.parse(line).http}/livez`)).status, 200);
    assert.match(await readFile(log, 'utf8'), /x\{"leve$/, 'the log is full');
    await truncate(log);
    child.kill('SIGTERM');
    assert.deepEqual(await code, [0, null]);
    const lines = (await readFile(log, 'utf8')).trim().split('\n');
    assert.deepEqual(
      lines.map((text) => JSON.parse(text)).map(({ msg, lost }) => [msg, lost]),
      [
        ['log lines are lost, because stderr could not be written', 1],
        ['draining', undefined],
        ['stopped', undefined],
      ],
    );
  });

  it('keeps running when nobody reads its log, and exits', async () => {
    const args = ['up', ...config, '--json', '--log-level', 'debug'];
    const child = start('test/cli/up-with-memory-gateway.ts', args, { ...process.env, GATEWAY: 'noisy' });
    const code = once(child, 'exit');
    const [line] = await once(child.stdout, 'data');
    assert.equal((await fetch(`http://${JSON.parse(line).http}/livez`)).status, 200);
    child.kill('SIGTERM');
    assert.deepEqual(await code, [0, null]);
    child.stderr.destroy();
  });

  it('exits with 1 immediately after a second SIGTERM', async () => {
    const { child, code, waitFor } = up('hangs', ['--set', 'limits.drainTimeout=1h']);
    await waitFor(/^ready/m);
    child.kill('SIGTERM');
    await waitFor(/draining/);
    // Only one more signal: a third one could kill the process while it exits.
    await elapse(110, 'signals within 100 ms count as one');
    child.kill('SIGTERM');
    assert.equal(await code, 1);
  });

  it('drains when its terminal is closed, also if it gets several SIGHUP', async () => {
    const { child, code, output, waitFor } = up('hangs', ['--set', 'limits.drainTimeout=500ms']);
    await waitFor(/^ready/m);
    const timer = setInterval(() => child.kill('SIGHUP'), 50);
    await code;
    clearInterval(timer);
    assert.match(output(), /drain did not finish within 500ms.*\n.*"stopped"/);
  });

  it('ignores a closed terminal after nohup', async () => {
    const { child, code, output, waitFor } = up('', [], { _: '/usr/bin/nohup' });
    await waitFor(/^ready .*\n/m);
    child.kill('SIGHUP');
    const url = /http=(\S+)/.exec(output())![1]!;
    for (let i = 0; i < 3; i++) assert.equal((await fetch(`${url}/livez`)).status, 200);
    assert.doesNotMatch(output(), /draining/);
    child.kill('SIGTERM');
    assert.equal(await code, 0);
  });

  it('drains when npm has started it and was killed, also if a script of npm has called npm', {
    skip: process.platform !== 'linux',
    timeout: 60_000,
  }, async (t) => {
    const folder = await mkdtemp(join(tmpdir(), 'protogate-npm-'));
    t.after(() => rm(folder, { recursive: true }));
    const command = [process.execPath, ...programInCheckout('test/cli/up-with-memory-gateway.ts'), 'up', ...config];
    const start = `cd '${process.cwd()}'; ${command.map((text) => `'${text}'`).join(' ')}`;
    await writeFile(join(folder, 'package.json'), JSON.stringify({ scripts: { start, production: 'npm run start' } }));
    const npm = spawn('npm', ['run', 'production'], { cwd: folder, stdio: ['ignore', 'ignore', 'pipe'] });
    let output = '';
    npm.stderr.on('data', (chunk) => {
      output += chunk;
    });
    await waitForOutput(npm, () => output, /^ready/m);
    npm.kill('SIGKILL');
    await once(npm, 'close');
    assert.match(output, /"msg":"draining".*\n.*"msg":"stopped"/);
  });

  // `timeout` sends the signal to the process and then to its group.
  it('treats two signals at the same time as one', async () => {
    // On a busy machine, more than 100 ms can pass between the signals.
    const { child, code, output, waitFor } = up('hangs', ['--set', 'limits.drainTimeout=500ms'], { CLOCK: 'slow' });
    await waitFor(/^ready/m);
    child.kill('SIGTERM');
    // Two signals of the same type could be delivered as one.
    child.kill('SIGINT');
    assert.equal(await code, 1);
    assert.match(output(), /drain did not finish within 500ms.*\n.*"stopped"/);
  });

  it('exits with 1 when draining takes longer than limits.drainTimeout', async () => {
    const { child, code, output, waitFor } = up('hangs', ['--set', 'limits.drainTimeout=50ms']);
    await waitFor(/^ready/m);
    child.kill('SIGTERM');
    assert.equal(await code, 1);
    assert.match(output(), /drain did not finish within 50ms \(limits\.drainTimeout\)/);
  });

  it('cancels the start and exits with 0 after SIGTERM', async () => {
    const { child, code, output, waitFor } = up('never-starts');
    await waitFor(/starting/);
    child.kill('SIGTERM');
    assert.equal(await code, 0);
    assert.doesNotMatch(output(), /ready/);
  });

  it('reports all configuration errors and exits with 2', async () => {
    const { code, stdout, stderr } = await run(['up', '--set', 'nats.ulr=x']);
    assert.deepEqual([code, stdout], [2, '']);
    assert.match(stderr, /--set nats\.ulr: nats\.ulr: unknown key; did you mean url\?/);
    assert.match(stderr, /memberships: is missing/);
    assert.equal((await run(['up'])).stderr, 'no configuration: write gateway.yaml with `protogate init`, or set another file with -c\n');
  });

  it('uses gateway.yaml of the current folder without -c', async (t) => {
    const before = process.cwd();
    const folder = await mkdtemp(join(tmpdir(), 'protogate-up-'));
    t.after(async () => {
      process.chdir(before);
      await rm(folder, { recursive: true });
    });
    process.chdir(folder);
    await writeFile('host.mjs', 'throw new Error("config check runs no code")');
    await writeFile(
      'gateway.yaml',
      `host: host.mjs\nmemberships:\n  - { ${settings.slice(0, 4).join(', ').replaceAll('=', ': ')}, provider: { consul: {} } }`,
    );
    const { stderr } = await run(['up', '--log-format', 'text']);
    assert.match(stderr, /the configuration is \S+gateway\.yaml/);
    assert.match(stderr, /cannot start: no gateway in this test/);
    assert.match((await run(['config', 'print'])).stdout, /^memberships\[0\]\.cluster +orders +gateway\.yaml:3$/m);
    const { code, stdout } = await run(['config', 'check']);
    assert.deepEqual([code, stdout], [0, 'gateway.yaml is valid. The module in `host` was not checked, because this would run its code\n']);
  });

  it('exits with 1 if it cannot start, and with 2 if the configuration is the reason', async () => {
    const failing = (error: Error) => ({ start: () => Promise.reject(error) });
    const args = ['up', ...config, '--log-level', 'silent'];
    assert.equal((await run(args, failing(new ProtogateError('PROVIDER_FAILED', 'no Consul')))).code, 1);
    assert.equal((await run(args, failing(new ProtogateError('CONFIG_INVALID', 'schema broken')))).code, 2);
  });

  it('reports file and line of a configuration error that it finds only while starting', async (t) => {
    const folder = await mkdtemp(join(tmpdir(), 'protogate-up-'));
    t.after(() => rm(folder, { recursive: true }));
    const [file, module] = [join(folder, 'gateway.yaml'), join(folder, 'grains.mjs')];
    await writeFile(module, 'throw new Error("no such table");');
    const membership = '{ name: a, dialect: go, cluster: c, listen: "127.0.0.1:0", provider: { consul: {} } }';
    await writeFile(file, `memberships:\n  - ${membership}\nhost: grains.mjs\n`);
    const { code, stderr } = await spawnCli(['up', '-c', file]);
    assert.equal(code, 2);
    const { msg, err } = JSON.parse(stderr.trim());
    assert.match(msg, /gateway\.yaml:3: host: .*grains\.mjs cannot be loaded: no such table$/);
    assert.match(err.message, /cannot be loaded: no such table$/, 'the message is not repeated');
    assert.match(err.cause.stack, /grains\.mjs/);
  });

  it('exits after SIGTERM while the module in `host` hangs', async (t) => {
    const folder = await mkdtemp(join(tmpdir(), 'protogate-up-'));
    t.after(() => rm(folder, { recursive: true }));
    const module = join(folder, 'hangs.mjs');
    await writeFile(module, 'console.error("loading"); await new Promise((resolve) => setTimeout(resolve, 1e9));');
    const child = start('src/cli/main.ts', ['up', ...config, '--set', `host=${module}`]);
    t.after(() => child.kill('SIGKILL'));
    let output = '';
    child.stderr.on('data', (chunk) => {
      output += chunk;
    });
    // The complete gateway is compiled first, which takes long on a busy machine.
    await eventually(() => output.includes('loading'), { timeoutMs: 120_000 });
    child.kill('SIGTERM');
    const [code] = await once(child, 'close', { signal: AbortSignal.timeout(60_000) });
    assert.equal(code, 0);
  });

  it('logs only JSON, also for messages of gRPC', async (t) => {
    const taken = createServer().listen(0, '127.0.0.1');
    t.after(() => taken.close());
    await once(taken, 'listening');
    const { port } = taken.address() as AddressInfo;
    const flags = config.map((flag) => flag.replace('listen=127.0.0.1:0', `listen=127.0.0.1:${port}`));
    const { code, stderr } = await spawnCli(['up', ...flags]);
    assert.equal(code, 1);
    const lines = stderr.trim().split('\n');
    assert.match(lines.map((line) => JSON.parse(line).msg).join(), /cannot listen on 127\.0\.0\.1:\d+/);
    assert.equal(stderr.split('cannot listen').length, 2, 'the reason appears once');
    for (const line of lines) assert.match(JSON.parse(line).level, /^(info|warn|error)$/);
    const text = await spawnCli(['up', ...flags, '--log-format', 'text']);
    assert.match(text.stderr, /^\S+Z ERROR cannot start: .*cannot listen on/m);
  });
});
