import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, describe, it, type TestContext } from 'node:test';
import { promisify } from 'node:util';
import { CACHE, lastLine, pythonPackages } from '../../../demo/python.ts';
import { examplesFor } from '../../../src/cli/demo/examples.ts';
import { loadConfig, silentLogger, startGateway } from '../../../src/index.ts';
import { eventually, ManagedProcess } from '../../../src/kit/testkit/index.ts';
import { Rig } from '../../gateway/rig.ts';
import { example, goModules, hasJq, natsTool } from './tools.ts';

const exec = promisify(execFile);

describe('the actors in examples/', () => {
  let rig: Rig;

  before(async () => {
    rig = await Rig.start({ jetStream: true });
    const { config } = await loadConfig({
      file: example('programs.yaml'),
      env: { CONSUL_URL: rig.consul.url, NATS_URL: rig.server.url, HTTP_LISTEN: '127.0.0.1:0' },
    });
    const gateway = await startGateway(config, { logger: silentLogger, signal: AbortSignal.timeout(60_000) });
    rig.after(() => gateway.close());
    await mkdir(CACHE, { recursive: true });
  });
  after(() => rig.close());

  /** All programs use the same bucket. So each of them must also read the state of an earlier one. */
  let sharedValue = 0;

  /** @param reason of the error for a negative value */
  async function check(reason: string | undefined, command: string, args: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<void> {
    const program = await ManagedProcess.start(command, args, { env: { NATS_URL: rig.server.url, ...env } });
    const call = async (target: string, body = {}) =>
      (await rig.nats.request(`grain.Counter.${target}`, JSON.stringify(body), { timeout: 30_000 })).json<Record<string, unknown>>();
    try {
      await eventually(async () => assert.deepEqual(await call('a.Current'), {}, program.log.join('\n')), { timeoutMs: 60_000 });
      assert.deepEqual([await call('a.Increment', { delta: 2 }), await call('a.Increment')], [{ value: '2' }, { value: '2' }]);
      const error = await call('a.Increment', { delta: -3 });
      assert.deepEqual([error['code'], error['reason']], ['GRAIN_FAILED', reason]);
      assert.deepEqual([await call('a.Current'), await call('a.Reset'), await call('a.Current')], [{ value: '2' }, {}, {}]);
      assert.deepEqual(await call('shared.Increment', { delta: 1 }), { value: String(++sharedValue) });
    } finally {
      await program.kill();
      await eventually(() =>
        rig.nats.request('actor.Counter.a.Current').then(
          () => false,
          ({ code }) => code === '503',
        ),
      );
    }
  }

  it('the Python actor works', async (context) => {
    const packages = await pythonPackages(context, example('python/requirements.txt'));
    if (packages !== undefined) await check('NEGATIVE', 'python3', [example('python/counter.py')], { PYTHONPATH: packages });
  });

  it('the Go actor works', async (context) => {
    const env = await goModules(context);
    if (env === undefined) return;
    const folder = await mkdtemp(join(CACHE, 'go-'));
    context.after(() => rm(folder, { recursive: true, force: true }));
    await exec('go', ['build', '-p=2', '-o', folder, './counter'], { cwd: example('go'), env });
    await check('NEGATIVE', join(folder, 'counter'), []);
  });

  it('the shell actor with the nats command works', async (context) => {
    const path = await natsTool(context);
    if (path !== undefined && (await hasJq(context))) await check(undefined, example('shell/counter.sh'), [], { PATH: path });
  });
});

describe('the clients in examples/', () => {
  let rig: Rig;

  before(async () => {
    rig = await Rig.start();
    await rig.gatewayProcess({ memberships: [rig.membership('dotnet', { dialect: 'csharp' })], nats: {}, host: 'demo/host.ts' });
    await mkdir(CACHE, { recursive: true });
  });
  after(() => rig.close());

  /** Returns the lines that the program prints. Rejects, with its output, if the exit code is not 0. */
  async function run(program: string, args: readonly string[] = [], env: NodeJS.ProcessEnv = {}): Promise<string[]> {
    const { stdout } = await exec(program, args, { env: { ...process.env, NATS_URL: rig.server.url, ...env }, timeout: 120_000 });
    return stdout.trim().split('\n');
  }
  const expectedOutput = (language: string) => [
    `Hello ${language} from ts`,
    'visits: 3',
    'NO_SUCH_KIND try again later: no member hosts the kind Nobody',
  ];

  it('the Python client works', async (context) => {
    const packages = await pythonPackages(context, example('python/requirements.txt'));
    if (packages === undefined) return;
    assert.deepEqual(await run('python3', [example('python/client.py')], { PYTHONPATH: packages }), expectedOutput('Python'));
  });

  it('the Go client works', async (context) => {
    const env = await goModules(context);
    if (env === undefined) return;
    const folder = await mkdtemp(join(CACHE, 'go-'));
    try {
      await exec('go', ['build', '-p=2', '-o', folder, '.'], { cwd: example('go'), env });
      assert.deepEqual(await run(join(folder, 'go')), expectedOutput('Go'));
    } finally {
      await rm(folder, { recursive: true, force: true });
    }
  });

  it('the C# client works', async (context) => {
    const folder = await mkdtemp(join(CACHE, 'csharp-'));
    try {
      if (!(await nugetPackages(context, folder))) return;
      await dotnet('build', folder, '--no-restore');
      assert.deepEqual(await run('dotnet', [join(folder, 'bin/Client/debug/Client.dll')]), expectedOutput('C#'));
    } finally {
      await rm(folder, { recursive: true, force: true });
    }
  });

  it('the shell script with the nats command works', async (context) => {
    const path = await natsTool(context);
    if (path === undefined) return;
    assert.deepEqual(await run(example('shell/client.sh'), [], { PATH: path }), [
      '{"message":"Hello shell from ts"}',
      '{"value":"3"}',
      'try again later: {"code":"NO_SUCH_KIND","message":"no member hosts the kind Nobody","retryable":true,"outcome":"not-applied","error":{"code":404,"err_code":0,"description":"no member hosts the kind Nobody"}}',
    ]);
  });

  it('the nats command that protogate demo prints works', async (context) => {
    const path = await natsTool(context);
    if (path === undefined) return;
    const commands = examplesFor({ memberships: {}, nats: rig.server.url, http: '127.0.0.1:8080' }, path).flatMap(
      (example) => example.commands,
    );
    const [line] = await run('sh', ['-c', commands.find((command) => command.startsWith('nats '))!], { PATH: path });
    assert.equal(line, '{"value":"1"}');
  });

  it('nats micro ls, info and stats show the gateway', async (context) => {
    const path = await natsTool(context);
    if (path === undefined) return;
    const micro = async (...args: string[]) => JSON.parse((await run('nats', ['micro', ...args, '--json'], { PATH: path })).join('\n'));
    await run('nats', ['request', 'grain.Hello.x.SayHello', '{}'], { PATH: path });
    const [listed] = (await micro('ls')) as { name: string; version: string; description: string }[];
    assert.deepEqual([listed?.name, listed?.description], ['protogate', 'virtual actors of Proto.Actor clusters']);
    const { info } = (await micro('info', 'protogate')) as { info: { endpoints: { name: string; metadata: Record<string, string> }[] } };
    assert.deepEqual(info.endpoints.find(({ name }) => name === 'hello_Hello')?.metadata, {
      kind: 'hello.Hello',
      memberships: 'dotnet',
      methods: 'SayHello',
    });
    const [stats] = (await micro('stats', 'protogate')) as { endpoints: { name: string; num_requests: number; num_errors: number }[] }[];
    const hello = stats?.endpoints.find(({ name }) => name === 'hello_Hello');
    assert.ok((hello?.num_requests ?? 0) >= 1);
    assert.equal(hello?.num_errors, 0);
  });
});

/** Runs a command of the .NET SDK for the C# example, and writes all files into the folder. */
const dotnet = (command: string, folder: string, ...options: readonly string[]) =>
  // A build server would keep running after the test.
  exec('dotnet', [command, example('csharp'), '--artifacts-path', folder, '--disable-build-servers', '-v', 'quiet', ...options], {
    env: { ...process.env, DOTNET_CLI_TELEMETRY_OPTOUT: '1', DOTNET_NOLOGO: '1' },
    timeout: 120_000,
  });

/** Downloads the packages of the C# example. Skips the test and returns false if that fails. */
async function nugetPackages(context: TestContext, folder: string): Promise<boolean> {
  try {
    await dotnet('restore', folder);
    return true;
  } catch (error) {
    context.skip(`the .NET 10 SDK or NATS.Net is not available: ${lastLine(error)}`);
    return false;
  }
}
