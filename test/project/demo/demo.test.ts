import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { pythonPackages } from '../../../demo/python.ts';
import { PACKAGE_FOLDER } from '../../../src/common/package.ts';
import type { GatewayState } from '../../../src/gateway/dashboard/gateway-state.ts';
import { eventually, ManagedProcess, skipWithout } from '../../../src/kit/testkit/index.ts';
import { programInCheckout } from '../../../src/kit/testkit/programs.ts';

it('the demo runs with only Node.js, Consul and nats-server', async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'no-python-'));
  t.after(() => rm(folder, { recursive: true }));
  await writeFile(join(folder, 'python3'), '#!/bin/sh\nexit 1\n', { mode: 0o755 });
  const output = await runDemo([join(PACKAGE_FOLDER, 'scripts/demo.mjs')], 'PROTOGATE_PEERS=none', `PATH=${folder}:${process.env['PATH']}`);
  for (const line of [
    'No real C# and Go nodes: disabled by PROTOGATE_PEERS=none: unset it',
    'Go stand-in C# stand-in Hello Go stand-in from ts',
    'C# stand-in Go stand-in Hello C# stand-in from ts',
    'C# stand-in Node.js Hello C# stand-in from node',
    'Go stand-in Node.js Hello Go stand-in from node',
    'NATS grain.Hello.Roger.SayHello dotnet {"message":"Hello NATS from ts"}',
    'HTTP POST /v1/grains/Hello/Roger/SayHello go {"message":"Hello HTTP from ts"}',
  ])
    assert.ok(output.replaceAll(/ +/g, ' ').includes(`\n ${line}`), `${line}, in:\n${output}`);
  assert.doesNotMatch(output, /no other member/, 'warnings of the library would confuse new users');
});

it('the README shows the output of the demo', { skip: skipWithout('csharp', 'go-p2', 'go-s') }, async (t) => {
  if ((await pythonPackages(t, join(PACKAGE_FOLDER, 'examples/python/requirements.txt'))) === undefined) return;
  const readme = await readFile(join(PACKAGE_FOLDER, 'README.md'), 'utf8');
  const [table] = /^caller .*?(?=\n```)/ms.exec(readme)!;
  const withoutTimes = (text: string) => text.replaceAll(/ +[\d.]+ ms$/gm, '');
  const output = await runDemo(programInCheckout('demo/demo.ts'));
  assert.ok(withoutTimes(output).includes(withoutTimes(table.replaceAll(/^/gm, '  '))), `${table}\nin:\n${output}`);
});

describe('protogate demo', () => {
  const command = [process.execPath, ...programInCheckout('src/cli/main.ts'), 'demo'];

  it('runs until Ctrl+C, also if npm has started it and its port is in use', async (t) => {
    const other = createServer().on('error', () => {});
    other.listen(8080, '127.0.0.1');
    t.after(() => other.close());
    // With real nodes, if this machine has them
    const variables = { PROTOGATE_PEERS: process.env['PROTOGATE_PEERS'] };
    const { output, signal, hasEnded } = await startStaying(t, ['npm', 'run', 'demo', '--', '--stay'], variables);
    const [, dashboard = ''] = await eventually(() => /^Dashboard: +(\S+)$/m.exec(output()) ?? false, { timeoutMs: 120_000 });
    assert.match(await (await fetch(dashboard)).text(), /<html/);
    const { kinds, config } = (await (await fetch(`${dashboard}v1/state`)).json()) as GatewayState;
    // The dashboard selects the first kind. All commands use the same one.
    const actors = Array.from(
      output().matchAll(/(?:where |call |grains\/|grain\.)([A-Z]\w+)[ /.](\w+)/g),
      ([, kind, id]) => `${kind} ${id}`,
    );
    assert.ok(actors.length >= 3);
    assert.deepEqual([...new Set(actors)], [`${kinds[0]?.kind} visits`]);
    assert.ok(config.every(({ source }) => source !== ''));
    signal('SIGINT');
    await hasEnded();
  });

  it('says that it builds a Go node, because this takes long', async (t) => {
    const folder = await mkdtemp(join(tmpdir(), 'slow-go-'));
    t.after(() => rm(folder, { recursive: true }));
    await writeFile(join(folder, 'go'), '#!/bin/sh\nsleep 60\n', { mode: 0o755 });
    const variables = { PROTOGATE_PEERS: undefined, PATH: `${folder}:${process.env['PATH']}` };
    const { output } = await startStaying(t, [process.execPath, 'scripts/demo.mjs', '--stay'], variables);
    await eventually(() => output().includes('building the Go nodes'), { timeoutMs: 60_000 });
  });

  it('leaves nothing behind if the terminal is closed while it starts', async (t) => {
    const { output, signal, hasEnded, files } = await startStaying(t, command);
    await eventually(async () => output().includes('Starting the clusters') && (await files()).length > 0, { timeoutMs: 60_000 });
    signal('SIGHUP');
    await hasEnded();
    assert.deepEqual(await files(), []);
  });

  it('leaves nothing behind if a part cannot start', async (t) => {
    const { output, hasEnded, files } = await startStaying(t, command, { PROTOGATE_NATS_SERVER: '/bin/false' });
    await hasEnded();
    assert.match(output(), /nats-server exited during startup/);
    assert.deepEqual(await files(), []);
  });
});

/** Runs a command without C# and Go nodes, and like a terminal: its process group gets the signals. */
async function startStaying(t: TestContext, [program = '', ...args]: readonly string[], variables: NodeJS.ProcessEnv = {}) {
  const id = randomUUID();
  const folder = await mkdtemp(join(tmpdir(), 'protogate-staying-'));
  // tsx has its cache in the folder for temporary files. Without it, npm would compile everything again.
  const TMPDIR = program === 'npm' ? tmpdir() : folder;
  const env = { ...process.env, PROTOGATE_PEERS: 'none', TMPDIR, DEMO_RUN: id, ...variables };
  const child = spawn(program, args, { cwd: PACKAGE_FOLDER, env, detached: true });
  let output = '';
  const onText = (text: Buffer) => {
    output += text;
  };
  for (const stream of [child.stdout, child.stderr]) stream.on('data', onText);
  const signal = (name: NodeJS.Signals) => process.kill(-child.pid!, name);
  const running = () => processesWith(`DEMO_RUN=${id}`);
  t.after(async () => {
    if ((await running()).length > 0) signal('SIGKILL');
    await rm(folder, { recursive: true, force: true });
  });
  return {
    output: () => output,
    signal,
    files: async () => (await readdir(folder)).filter((name) => name.startsWith('protogate-')),
    hasEnded: async () => {
      await eventually(() => output.includes('All processes have stopped.'), { timeoutMs: 60_000 });
      await eventually(async () => assert.deepEqual(await running(), []));
    },
  };
}

/** Runs the demo and checks that it ends all its processes. @param args for Node.js */
async function runDemo(args: readonly string[], ...variables: readonly string[]): Promise<string> {
  const run = `DEMO_RUN=${randomUUID()}`;
  const demo = await ManagedProcess.start('env', [...variables, run, process.execPath, ...args]);
  const { code } = await demo.endsWithin(180_000);
  const output = demo.log.join('\n');
  assert.equal(code, 0, output);
  assert.match(output, /All processes have stopped\.\s*$/);
  await eventually(async () => assert.deepEqual(await processesWith(run), []));
  return output;
}

/** Lists the processes that inherited an environment variable. Returns nothing on systems other than Linux. */
async function processesWith(variable: string): Promise<string[]> {
  const pids = (await readdir('/proc').catch(() => [])).filter((name) => /^\d+$/.test(name));
  const found = await Promise.all(
    pids.map(async (pid) => {
      const environment = await readFile(`/proc/${pid}/environ`, 'utf8').catch(() => '');
      if (!environment.split('\0').includes(variable)) return [];
      return [`${pid}: ${(await readFile(`/proc/${pid}/cmdline`, 'utf8').catch(() => '')).replaceAll('\0', ' ')}`];
    }),
  );
  return found.flat();
}
