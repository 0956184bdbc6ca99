import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { eventually, freePort, type MemberKind, Peer, skipWithout } from '../../../src/kit/testkit/index.ts';
import { run, spawnCli, start } from '../../cli/run.ts';
import { unexpectedErrorsOf } from '../../interop/peer-log.ts';

/** Starts `protogate conformance record`, and two nodes that advertise the addresses of its relays. */
async function recordPeers(t: TestContext, kinds: readonly [MemberKind, MemberKind]) {
  const folder = await mkdtemp(join(tmpdir(), 'protogate-record-'));
  t.after(() => rm(folder, { recursive: true }));
  const file = join(folder, 'conversation.jsonl');
  const ports = [await freePort(), await freePort()];
  const relays = ports.flatMap((port) => ['--relay', `127.0.0.1:0=127.0.0.1:${port}`]);
  const recorder = start('src/cli/main.ts', ['conformance', 'record', ...relays, '--out', file]);
  t.after(() => void recorder.kill('SIGKILL'));
  const exit = once(recorder, 'exit');
  let log = '';
  recorder.stderr.on('data', (chunk) => {
    log += chunk;
  });
  const addresses = await eventually(() => {
    const found = [...log.matchAll(/^relaying (\S+) to/gm)].map(([, address]) => address!);
    return found.length === 2 && found;
  });
  const peers = await Promise.all(
    kinds.map((kind, i) => Peer.start({ kind, consulUrl: 'none', flags: ['--port', String(ports[i]), '--advertise', addresses[i]!] })),
  );
  t.after(() => Promise.all(peers.map((peer) => peer.kill9())));
  for (const [i, { address }] of (await Promise.all(peers.map((peer) => peer.ready))).entries()) assert.equal(address, addresses[i]);
  const ask = (from: number, name: string, timeoutMs = 20_000) =>
    peers[from]!.call('ask', { address: addresses[1 - from], id: 'echo', type: 'hello.HelloRequest', json: { name }, timeoutMs });
  /** Stops the recorder, and returns the conversation in words. The addresses are replaced by A and B, and ids by ID. */
  const conversation = async () => {
    recorder.kill('SIGTERM');
    assert.deepEqual(await exit, [0, null], log);
    const { code, stdout, stderr } = await spawnCli(['conformance', 'decode', file]);
    assert.deepEqual([code, stderr], [0, '']);
    const names = stdout.replaceAll(addresses[0]!, 'A').replaceAll(addresses[1]!, 'B');
    return names
      .replaceAll(/^ *[\d.]+ {2}/gm, '')
      .replaceAll(/\b(?:\w{32}|\w{22})\b/g, 'ID')
      .replaceAll(/(\$|request )\w+/g, '$1N');
  };
  return { peers, ask, conversation, file };
}

function assertIncludes(conversation: string, lines: readonly string[]): void {
  for (const line of lines) assert.ok(conversation.split('\n').includes(line), `${line}\nis missing in\n${conversation}`);
}

describe('protogate conformance record', () => {
  it('records two Go nodes, and the death of one', { skip: skipWithout('go-s') }, async (t) => {
    const { peers, ask, conversation, file } = await recordPeers(t, ['go-s', 'go-s']);
    await ask(0, 'Ann');
    await ask(1, 'Bob');
    await peers[1]!.kill9();
    // Go connects again for a later message.
    const connectsAgain = async () => {
      await assert.rejects(ask(0, 'lost', 1000));
      return readFileSync(file, 'utf8').includes('connect ECONNREFUSED');
    };
    await eventually(connectsAgain, { timeoutMs: 60_000 });
    const lines = await conversation();
    assertIncludes(lines, [
      'A → B  ConnectRequest from member ID at A',
      'A ← B  ConnectResponse from member ID',
      'A → B  hello.HelloRequest {"name":"Ann"} to echo from A/future$N',
      'B → A  hello.HelloRequest {"name":"Ann"} to future$N',
      'B → A  hello.HelloRequest {"name":"Bob"} to echo from B/future$N',
      'A → B  hello.HelloRequest {"name":"Bob"} to future$N',
    ]);
    // The end of a killed process can look like a normal end or like an error.
    assert.match(lines, /^A ← B {2}ended: .* the connection/m);
    assert.match(lines, /->B#\d+: connect ECONNREFUSED/);
  });

  it('records two C# nodes', { skip: skipWithout('csharp') }, async (t) => {
    const { peers, ask, conversation } = await recordPeers(t, ['csharp', 'csharp']);
    await ask(0, 'Ann');
    await ask(1, 'Bob');
    for (const peer of peers) assert.deepEqual(peer.errorLines, []);
    await peers[1]!.stop();
    assertIncludes(await conversation(), [
      'A → B  ConnectRequest from member ID at A',
      'A → B  hello.HelloRequest {"name":"Ann"} to echo from /$N (request N)',
      'B → A  hello.HelloRequest {"name":"Ann"} to $N (request N)',
      'A → B  hello.HelloRequest {"name":"Bob"} to $N (request N)',
      'A ← B  DisconnectRequest',
    ]);
    // A C# node that stops logs an error, also without a relay. Sometimes it resets its stream, and the other node logs that.
    assert.deepEqual(unexpectedErrorsOf(peers[0]!), []);
  });

  it('shows why C# and old Go nodes do not understand each other', { skip: skipWithout('csharp', 'go-p') }, async (t) => {
    const { ask, conversation } = await recordPeers(t, ['go-p', 'csharp']);
    await assert.rejects(ask(0, 'Ann', 5000));
    await assert.rejects(ask(1, 'Bob', 5000));
    const lines = await conversation();
    assertIncludes(lines, [
      'A → B  hello.HelloRequest {"name":"Ann"} to B/echo from A/future$N',
      'B → A  hello.HelloRequest {"name":"Bob"} to echo from /$N (request N) [wire form S, but A uses form P]',
    ]);
    assert.match(lines, /^B ← A {2}ended with status 13: .*cannot parse/m);
  });

  it('shows why Go does not reply to C#', { skip: skipWithout('csharp', 'go-s') }, async (t) => {
    const { ask, conversation } = await recordPeers(t, ['go-s', 'csharp']);
    await ask(0, 'Ann');
    await assert.rejects(ask(1, 'Bob', 3000));
    assertIncludes(await conversation(), [
      'B → A  hello.HelloRequest {"name":"Bob"} to echo from /$N (request N) [Go cannot reply, because the address of the sender is missing]',
    ]);
  });

  it('writes to stdout by default, and reports addresses that cannot be used', async () => {
    const recorder = start('src/cli/main.ts', ['conformance', 'record', '--relay', '127.0.0.1:0=127.0.0.1:1']);
    const [line] = await once(recorder.stdout, 'data');
    assert.match(JSON.parse(line).note, /^started at/);
    const [log] = await once(recorder.stderr, 'data');
    const address = /^relaying (\S+) to 127\.0\.0\.1:1\n$/.exec(log)![1]!;
    const taken = await run(['conformance', 'record', '--relay', `${address}=127.0.0.1:1`]);
    assert.equal(taken.code, 1);
    assert.match(taken.stderr, new RegExp(`EADDRINUSE.*${address}`));
    recorder.kill('SIGINT');
    assert.deepEqual(await once(recorder, 'exit'), [0, null]);
    const wrong = await run(['conformance', 'record', '--relay', '127.0.0.1']);
    assert.equal(wrong.code, 2);
    assert.match(wrong.stderr, /Write 127\.0\.0\.1:9001=127\.0\.0\.1:8001/);
  });
});
