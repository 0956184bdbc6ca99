import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { after, describe, it } from 'node:test';
import { isInstalled } from '../../src/cli/command-name.ts';
import { offersOf } from '../../src/cli/kinds.ts';
import { eventually } from '../../src/kit/testkit/index.ts';
import { makeCertificate, noOpenssl } from '../certificate.ts';
import { startHttpApi } from '../gateway/http-api/start-http-api.ts';
import { callerOf, hosting } from '../gateway/kinds.ts';
import { run, spawnCli, start, startInShell } from './run.ts';

const { http, clusters, registry, state, url } = await startHttpApi();
after(() => http.close());
const env = { PROTOGATE_URL: url };

describe('protogate members, kinds, where', () => {
  it('print tables', async () => {
    const members = await run(['members'], { env });
    assert.deepEqual([members.code, members.stderr], [0, '']);
    assert.deepEqual(members.stdout.trimEnd().split('\n'), [
      'MEMBERSHIP  DIALECT  CLUSTER  ADDRESS        ID                   KINDS',
      'dotnet      csharp   orders   10.0.0.1:8090  self (this gateway)  Counter (offered)',
      'dotnet      csharp   orders   10.0.0.1:8091  other                Echo',
    ]);
    const kinds = await run(['kinds', '--url', url]);
    assert.deepEqual(kinds.stdout.trimEnd().split('\n'), [
      'KIND  MEMBERSHIP  OFFERED IN  SERVICE    METHODS  MEMBERS',
      'Echo  dotnet      go          test.Echo  Say      10.0.0.1:8090',
    ]);
    assert.equal(offersOf({ kind: 'Echo', offeredIn: ['go', 'kotlin'], offeredAs: { go: 'dotnet.Echo' } }), 'go as dotnet.Echo, kotlin');
    const peek = await run(['where', 'Echo', 'Roger', '--peek'], { env });
    assert.deepEqual(peek.stdout.trimEnd().split('\n')[1]?.split(/ {2,}/), ['-', '-', 'NOT_ACTIVE', 'dotnet']);
    assert.deepEqual(clusters.activated, []);
    const where = await run(['where', 'Echo', 'Roger'], { env });
    assert.deepEqual(where.stdout.trimEnd().split('\n')[1]?.split(/ {2,}/), ['10.0.0.1:8090', 'echo/Roger', 'OK', 'dotnet']);
  });

  it('print JSON with --json', async () => {
    assert.deepEqual(JSON.parse((await run(['members', '--json'], { env })).stdout), clusters.members());
    assert.deepEqual(JSON.parse((await run(['kinds', '--json'], { env })).stdout), clusters.kinds());
    for (const id of ['a/b', '_'])
      assert.deepEqual(JSON.parse((await run(['where', 'Echo', id, '--json'], { env })).stdout), await clusters.where('Echo', id));
    const called = async (...flags: string[]) => JSON.parse((await run(['call', 'Echo', '_', 'Say', ...flags], { env })).stdout).identity;
    assert.equal(await called(), '_');
    for (const header of ['Grain-Identity: a/b', 'Grain-Identity-Escaped: a%2Fb']) assert.equal(await called('--header', header), 'a/b');
  });

  it('escape control characters in names', async () => {
    const { stdout } = await run(['where', 'Echo', '\u001b[2J'], { env });
    assert.ok(stdout.includes('echo/\\x1b[2J'), stdout);
  });
});

describe('protogate ready', () => {
  it('exits with 0 if the gateway is ready, else with 1, and names the part that is not ready', async (t) => {
    assert.deepEqual(await run(['ready'], { env }), {
      code: 0,
      stdout: 'PART     READY  DETAIL\ngateway  yes\ndotnet   yes    2 members\n',
      stderr: '',
    });
    const { report } = state;
    t.after(() => Object.assign(state, { report }));
    state.report = { ...report, ready: false, nats: { ready: false, detail: 'not connected' } };
    const { code, stdout } = await run(['ready'], { env });
    assert.equal(code, 1);
    assert.match(stdout, /^nats +no +not connected$/m);
    assert.deepEqual(JSON.parse((await run(['ready', '--json'], { env })).stdout), state.report);
    // One part is missing, but the gateway can handle calls.
    state.report = { ...state.report, ready: true };
    assert.equal((await run(['ready'], { env })).code, 0);
    assert.equal((await run(['ready', '--all'], { env })).code, 1);
  });
});

describe('protogate tell', () => {
  it('does not wait for the reply', async () => {
    assert.deepEqual(await run(['tell', 'Echo', 'told', 'Wait', '{"a":1}'], { env }), { code: 0, stdout: '', stderr: '' });
    const { identity, method, body } = clusters.calls.at(-1)!;
    assert.deepEqual([identity, method, Buffer.from(body).toString()], ['told', 'Wait', '{"a":1}']);
    clusters.release();
  });

  it('reports the errors that are known at once, and the gateway records the others', async () => {
    assert.match((await run(['tell', 'Nope', 'r', 'Say'], { env })).stderr, /NO_SUCH_KIND: no member hosts the kind Nope/);
    assert.equal((await run(['tell', 'Echo', 'r', 'FailLater'], { env })).code, 0);
    await eventually(async () => assert.match(await registry.metrics(), /_count\{door="http",kind="Echo",code="GRAIN_FAILED"\} 1/));
  });
});

describe('without --url and PROTOGATE_URL', () => {
  const folder = mkdtempSync(join(tmpdir(), 'protogate-folder-'));
  const before = process.cwd();
  after(() => {
    process.chdir(before);
    rmSync(folder, { recursive: true });
  });
  const inFolder = async (config: string, args = ['members'], env = {}) => {
    process.chdir(folder);
    writeFileSync('gateway.yaml', config);
    return run(args, { env });
  };

  it('commands use the gateway of ./gateway.yaml', async () => {
    const config = `nats: { token: "\${UNSET}" }\nhttp: { listen: "\${HOST:-0.0.0.0}:${new URL(url).port}" }`;
    for (const args of [['members'], ['ready'], ['call', 'Echo', 'r', 'Say']])
      assert.equal((await inFolder(config, args)).code, 0, args[0]);
    assert.equal((await inFolder(config, ['complete', 'call', 'E'])).stdout, 'Echo\n');
    const overridden = { PROTOGATE__HTTP__LISTEN: new URL(url).host };
    assert.equal((await inFolder('http: { listen: 127.0.0.1:1 }', ['members'], overridden)).code, 0);
  });

  it('errors say why this address was used', async () => {
    const closed = await inFolder('http: { listen: 127.0.0.1:1, tls: { cert: a, key: b } }');
    assert.equal(closed.code, 3);
    assert.match(
      closed.stderr,
      /no gateway at https:\/\/127\.0\.0\.1:1 \(ECONNREFUSED\)\. This address is http\.listen of \.\/gateway\.yaml: start/,
    );
  });

  it('commands do not guess an address', async () => {
    for (const [config, reason] of [
      [`http: { listen: "127.0.0.1:\${UNSET}" }`, 'environment variable UNSET is not set'],
      ['http: { listen: 127.0.0.1:0 }', 'no fixed port'],
      ['http: { listen: 192.0.2.1:80 }', 'this machine does not have this address'],
      ['http: [', 'gateway.yaml:1'],
    ] as const) {
      const { code, stderr } = await inFolder(config);
      assert.equal(code, 2, config);
      assert.ok(stderr.includes(reason) && stderr.includes('set --url'), stderr);
    }
  });
});

/** Runs a command until Ctrl+C. */
function runUntilStopped(args: readonly string[], url = env.PROTOGATE_URL) {
  const stdout = new PassThrough();
  const shown = { text: '' };
  stdout.on('data', (chunk) => {
    shown.text += chunk;
  });
  let stop = () => {};
  const onStopSignal = (listener: (signal: 'SIGINT') => void) => {
    stop = () => listener('SIGINT');
    return () => {};
  };
  return { shown, stop: () => stop(), ended: run(args, { env: { PROTOGATE_URL: url }, stdout, onStopSignal }) };
}

describe('protogate tap', () => {
  it('prints the calls of a kind as they end, until Ctrl+C', async () => {
    const { shown, stop, ended } = runUntilStopped(['tap', 'Echo', '--body']);
    await eventually(async () => {
      for (const kind of ['Nope', 'Echo']) await run(['call', kind, 'r\u2028\u0007', 'Say', '{"a":1}'], { env });
      assert.match(shown.text, /Echo/);
    });
    await run(['call', 'Echo', 'r', 'Fail'], { env });
    await eventually(() => assert.match(shown.text, /GRAIN_FAILED/));
    stop();
    assert.equal((await ended).code, 0);
    const [first, body] = shown.text.split('\n');
    assert.match(first!, /^\d\d:\d\d:\d\d {2}http {4}OK {12} *\d+\.\d ms {2}Echo\/r\\u2028\\x07\.Say$/);
    assert.equal(body, '  {"a":1}');
    assert.doesNotMatch(shown.text, /Nope/);
  });
});

describe('protogate bench', () => {
  it('calls several actors, and prints the result so far after Ctrl+C', async () => {
    const before = clusters.calls.length;
    const { shown, stop, ended } = runUntilStopped(['bench', 'Echo', 'x', 'Say', '--duration', '10m', '--identities', '3', '--json']);
    await eventually(() => assert.ok(clusters.calls.length > before + 20));
    stop();
    const { code, stderr } = await ended;
    assert.deepEqual([code, stderr], [0, 'calling Echo/x0 to x2, which activates these actors\n']);
    const { calls, failed, latencyMs } = JSON.parse(shown.text);
    assert.ok(calls > 0 && latencyMs.p50 > 0 && latencyMs.p50 <= latencyMs.max, shown.text);
    assert.deepEqual(failed, {});
    assert.deepEqual(new Set(clusters.calls.slice(before).map(({ identity }) => identity)), new Set(['x0', 'x1', 'x2']));
  });

  it('ends at Ctrl+C although the gateway does not respond', async (t) => {
    const hanging = createServer(() => {}).listen(0, '127.0.0.1');
    t.after(() => hanging.close());
    await once(hanging, 'listening');
    const request = once(hanging, 'request');
    const { stop, ended } = runUntilStopped(['bench', 'Echo', 'x', 'Say'], `http://127.0.0.1:${(hanging.address() as AddressInfo).port}`);
    await request;
    stop();
    assert.equal((await ended).code, 0);
  });

  it('exits with 1 if all calls after the first fail', async (t) => {
    const { call } = clusters;
    t.after(() => Object.assign(clusters, { call }));
    let calls = 0;
    // Calls of the earlier tests can still arrive. They have other identities.
    clusters.call = (request) =>
      call.call(clusters, request.identity.startsWith('y') && calls++ > 0 ? { ...request, method: 'Fail' } : request);
    const { stop, ended } = runUntilStopped(['bench', 'Echo', 'y', 'Say']);
    // 16 calls run at the same time, so some have ended.
    await eventually(() => calls > 20);
    stop();
    assert.equal((await ended).code, 1);
  });

  it('ends after the duration, and counts failed calls', async () => {
    const { stdout } = await run(['bench', 'Echo', 'x', 'Say', '--duration', '50ms'], { env });
    assert.match(stdout, /^CALLS +PER SECOND +P50 +P90 +P99 +MAX +FAILED\n\d+ /);
    assert.match((await run(['bench', 'Echo', 'x', 'Fail'], { env })).stderr, /GRAIN_FAILED/);
    assert.equal((await run(['bench', 'Echo', 'x', 'Slow', '--timeout', '50ms'], { env })).code, 4);
    assert.equal((await run(['bench', 'Echo', 'x', 'Say', '--concurrency', '0'], { env })).code, 2);
  });
});

describe('protogate call', () => {
  it('prints the reply', async () => {
    const { code, stdout } = await run(['call', 'Echo', 'Roger', 'Say', '{"a":1}'], { env });
    assert.equal(code, 0);
    const answer = JSON.parse(stdout);
    assert.deepEqual([answer.identity, answer.method, answer.body], ['Roger', 'Say', '{"a":1}']);
  });

  it('reads the message from stdin and sends it unchanged', async () => {
    const { stdout } = await run(['call', 'Echo', 'Roger', 'Say', '-'], { env }, '{"n": 12345678901234567890}');
    assert.equal(JSON.parse(stdout).body, '{"n": 12345678901234567890}');
  });

  it('sends an empty message by default, and accepts - as the method', async () => {
    const { stdout } = await run(['call', 'Echo', 'Roger', '-', '--header', 'Grain-Type: hello.HelloRequest'], { env });
    assert.equal(JSON.parse(stdout).body, '{}');
    assert.equal(clusters.calls.at(-1)?.messageType, 'hello.HelloRequest');
  });

  it('sends the membership, the timeout and the headers', async () => {
    const options = ['--membership', 'dotnet', '--timeout', '1.5s', '--header', 'X-A: 1', '--header', 'X-B: two words'];
    const answer = JSON.parse((await run(['call', 'Echo', 'Roger', 'Say', ...options], { env })).stdout);
    assert.deepEqual(answer.headers, { 'X-A': '1', 'X-B': 'two words' });
    assert.deepEqual([answer.timeoutMs, answer.membership], [1500, 'dotnet']);
  });

  it('accepts any text as the identity', async () => {
    for (const identity of ['.', '..', 'a/b', '%2F', '?', '#', ' ', '日本', '🦊', "it's", 'a*b>c']) {
      const { stdout } = await run(['call', 'Echo', identity, 'Say'], { env });
      assert.equal(JSON.parse(stdout).identity, identity);
    }
    assert.equal(JSON.parse((await run(['call', '--', 'Echo', '-x', 'Say'], { env })).stdout).identity, '-x');
  });
});

describe('exit codes', () => {
  it('1 if the gateway returns an error', async () => {
    const { code, stdout, stderr } = await run(['call', 'Echo', 'r', 'Fail'], { env });
    assert.deepEqual([code, stdout, stderr], [1, '', 'protogate: GRAIN_FAILED: the grain rejected the call (outcome: unknown)\n']);
    assert.equal((await run(['where', 'Nope', 'r'], { env })).code, 1);
  });

  it('1 if the server is not a gateway', async () => {
    const other = createServer((_, response) => response.writeHead(502).end('<html>')).listen(0, '127.0.0.1');
    await new Promise((resolve) => other.once('listening', resolve));
    const { code, stderr } = await run(['members', '--url', `http://127.0.0.1:${(other.address() as AddressInfo).port}`]);
    other.close();
    assert.equal(code, 1);
    assert.match(stderr, /responded with 502, but is not a protogate gateway/);
  });

  it('2 for invalid arguments', async () => {
    for (const args of [
      [],
      ['nope'],
      ['members', '--nope'],
      ['members', 'too', 'many'],
      ['where', 'Echo'],
      ['call', 'Echo', 'r', 'Say', 'not json'],
      ['call', 'Echo', 'r', 'Say', '--timeout', 'soon'],
      ['call', 'Echo', 'r', 'Say', '--header', 'nonsense'],
      ['call', 'Echo', 'r', 'Say', '--header', 'X-A: a\nb'],
      ['members', '--url', 'ftp://x'],
      ['up', '--log-level', 'loud'],
    ]) {
      const { code, stdout, stderr } = await run(args, { env });
      assert.deepEqual([code, stdout], [2, ''], args.join(' '));
      assert.notEqual(stderr, '', args.join(' '));
    }
    assert.match((await run(['memebrs'])).stderr, /Did you mean members\?/);
    assert.equal((await run(['members'], { env: { PROTOGATE_URL: 'nonsense' } })).code, 2);
  });

  it('2 for a second value of an option that has only one', async () => {
    for (const [option, args] of [
      ['-c, --config <file>', ['config', 'check', '-c', 'a.yaml', '--config', 'b.yaml']],
      ['--timeout <duration>', ['ready', '--timeout', '1s', '--timeout', '2s']],
    ] as const) {
      assert.deepEqual(await run(args), { code: 2, stdout: '', stderr: `protogate: option '${option}' can be used only once\n` });
    }
    const headers = await run(['call', 'Echo', 'r', 'Say', '--header', 'X-A: 1', '--header', 'x-a: 2'], { env });
    assert.match(headers.stderr, /each header can be set only once/);
    const repeatable = await run(['conformance', 'record', '--relay', '127.0.0.1:1=127.0.0.1:2', '--relay', 'wrong']);
    assert.match(repeatable.stderr, /Write 127/);
  });

  it('3 if the gateway is unreachable, but 1 if it cannot reach the actor', async () => {
    const { http: closed, url: gone } = await startHttpApi();
    await closed.close();
    const { code, stderr } = await run(['members', '--url', gone]);
    assert.equal(code, 3);
    assert.match(stderr, /UNREACHABLE: no gateway at http:\/\/127\.0\.0\.1:\d+ \(ECONNREFUSED\).*--url/);
    assert.equal((await run(['call', 'Echo', 'r', 'Lost'], { env })).code, 1);
  });

  it('1 if several clusters host the kind, and the error names the option', async (t) => {
    const { where } = clusters;
    t.after(() => Object.assign(clusters, { where }));
    const caller = callerOf([hosting('dotnet', ['Echo']), hosting('go', ['Echo'])]);
    clusters.where = (kind, identity) => caller.where(kind, identity);
    const stderr = 'protogate: UNREACHABLE: kind Echo is hosted in dotnet and go: choose one with --membership\n';
    assert.deepEqual(await run(['where', 'Echo', 'r'], { env }), { code: 1, stdout: '', stderr });
  });

  it('a call that reaches no gateway is not applied', async () => {
    const { stderr } = await run(['call', 'Echo', 'r', 'Echo', '--no-resend', '--url', 'http://127.0.0.1:1']);
    assert.match(stderr, /\(outcome: not-applied\)\n$/);
  });

  it('4 if the call times out or the gateway hangs', async () => {
    assert.equal((await run(['call', 'Echo', 'r', 'Slow'], { env })).code, 4);
    const hanging = createServer(() => {}).listen(0, '127.0.0.1');
    await new Promise((resolve) => hanging.once('listening', resolve));
    const { code, stderr } = await run([
      'members',
      '--timeout',
      '50ms',
      '--url',
      `http://127.0.0.1:${(hanging.address() as AddressInfo).port}`,
    ]);
    hanging.closeAllConnections();
    hanging.close();
    assert.equal(code, 4);
    assert.match(stderr, /did not respond within 50ms/);
  });

  it('with --json, errors are printed as JSON to stderr', async () => {
    const { stdout, stderr } = await run(['call', 'Echo', 'r', 'Fail', '--json'], { env });
    assert.equal(stdout, '');
    assert.deepEqual(JSON.parse(stderr), {
      code: 'GRAIN_FAILED',
      message: 'the grain rejected the call',
      retryable: false,
      outcome: 'unknown',
    });
    const wrong = await run(['members', '--nope', '--json'], { env });
    assert.deepEqual([wrong.code, wrong.stdout], [2, '']);
    assert.deepEqual(JSON.parse(wrong.stderr), { message: "unknown option '--nope'", retryable: false });
    assert.match((await run(['where', '--', '--json'], { env })).stderr, /^error: missing required argument/);
  });
});

describe('help', () => {
  it('lists only commands and options that docs/cli.md describes', async () => {
    const docs = await readFile(new URL('../../docs/cli.md', import.meta.url), 'utf8');
    for (const command of ['up', 'members', 'kinds', 'where', 'call', 'config check', 'config print', 'config schema']) {
      assert.ok(docs.includes(`| \`${command}`), command);
      const { stdout } = await run([...command.split(' '), '--help']);
      for (const [option] of stdout.matchAll(/--[a-z][a-z-]+/g))
        assert.ok(option === '--help' || docs.includes(option), `${command} ${option}`);
    }
  });

  it('is printed to stdout and has an example for every command', async () => {
    for (const command of [
      ['up'],
      ['members'],
      ['kinds'],
      ['where'],
      ['call'],
      ['config', 'check'],
      ['config', 'print'],
      ['config', 'schema'],
    ]) {
      const { code, stdout, stderr } = await run([...command, '--help']);
      assert.deepEqual([code, stderr], [0, '']);
      assert.match(stdout, new RegExp(`Examples?:\\n {2}\\$ protogate ${command.join(' ')}`));
    }
    const { stdout: help } = await run(['--help']);
    assert.match(help, /Exit codes: 0 success, 1 failure/);
    assert.doesNotMatch(help, /Ctrl-C/, 'the spelling is Ctrl+C');
    assert.match((await run(['--version'])).stdout, /^\d+\.\d+\.\d+\n$/);
  });

  it('fits into 80 columns, except for examples', async () => {
    const { stdout } = await run(['--help']);
    const commands = [...stdout.matchAll(/^ {2}([a-z]+) /gm)].map(([, name]) => name!);
    assert.ok(commands.includes('call'), stdout);
    for (const command of commands) {
      const help = command === 'help' ? stdout : (await run([command, '--help'])).stdout;
      for (const line of help.split('\n')) assert.ok(line.length <= 80 || line.includes('$ '), line);
    }
  });
});

it('prints commands that work where only npx finds protogate', async (t) => {
  for (const [prefix, expected] of [
    ['bin-', true],
    ['node_modules-', false],
  ] as const) {
    const folder = mkdtempSync(join(tmpdir(), prefix));
    t.after(() => rmSync(folder, { recursive: true }));
    writeFileSync(join(folder, 'protogate'), '', { mode: 0o755 });
    assert.equal(isInstalled('protogate', `/nowhere:${folder}`), expected);
  }
  const context = { env, command: 'npx protogate' };
  const unreachable = await run(['members', '--url', 'http://127.0.0.1:1'], context);
  assert.match(unreachable.stderr, /^protogate: UNREACHABLE: .* "npx protogate up"/);
  assert.match((await run(['members', '--help'], context)).stdout, /\$ npx protogate members --json/);
  for (const shell of ['bash', 'zsh', 'fish']) assert.match((await run(['completion', shell], context)).stdout, /npx protogate complete /);
});

it('protogate config check refuses expired certificates', { skip: noOpenssl }, async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'protogate-check-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const { cert, key } = makeCertificate(folder, 'old', -1);
  const file = join(folder, 'gateway.json');
  const membership = { name: 'a', dialect: 'go', cluster: 'a', listen: '127.0.0.1:0', provider: { static: { members: ['127.0.0.1:1'] } } };
  writeFileSync(file, JSON.stringify({ memberships: [membership], http: { listen: '127.0.0.1:0', tls: { cert, key } } }));
  const { code, stderr } = await run(['config', 'check', '-c', file]);
  assert.equal(code, 2);
  assert.match(stderr, /http\.tls\.cert: .*old\.pem expired on /);
});

describe('the command as a process', () => {
  it('prints data to stdout and errors to stderr, and sets the exit code', async () => {
    const good = await spawnCli(['call', 'Echo', 'Roger', 'Say', '-', '--url', url], process.env, '{"a":1}');
    assert.deepEqual([good.code, JSON.parse(good.stdout).body, good.stderr], [0, '{"a":1}', '']);
    const bad = await spawnCli(['nope']);
    assert.deepEqual([bad.code, bad.stdout], [2, '']);
  });

  it('exits without an error when its stdout is closed', async () => {
    const child = start('src/cli/main.ts', ['config', 'schema']);
    child.stdout.destroy();
    let stderr = '';
    child.stderr.on('data', (chunk) => {
      stderr += chunk;
    });
    const code = await new Promise((resolve) => child.once('close', resolve));
    assert.deepEqual([code, stderr], [0, '']);
  });

  // Node.js reports no error if the disk takes a part of the text.
  it('exits with 1 if the disk is too full for its output', async (t) => {
    const folder = await mkdtemp(join(tmpdir(), 'protogate-cli-'));
    t.after(() => rm(folder, { recursive: true }));
    const child = startInShell('ulimit -f 1; exec "$@" > "$FILE"', 'src/cli/main.ts', ['config', 'schema'], {
      FILE: join(folder, 'schema'),
    });
    const [stderr, [code]] = await Promise.all([text(child.stderr), once(child, 'close')]);
    assert.match(stderr, /^protogate: cannot write to stdout: .+\n$/);
    assert.equal(code, 1);
  });
});
