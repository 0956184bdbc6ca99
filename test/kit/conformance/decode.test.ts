import assert from 'node:assert/strict';
import { existsSync, readdirSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { ConversationDecoder, formatEvent, type RecordedLine } from '../../../src/kit/conformance/decoder.ts';
import { frameOf } from '../../../src/kit/conformance/messages.ts';
import { Schema } from '../../../src/kit/conformance/schema.ts';
import { run, spawnCli } from '../../cli/run.ts';
import { linesOf } from '../../member/replay/recordings.ts';

const FRAMES = fileURLToPath(new URL('../../member/replay/frames', import.meta.url));
/** The full recordings are outside the repository. */
const TRANSCRIPTS = join(process.env['PROTOGATE_PROTOCOL'] ?? join(FRAMES, '../../../../../shared/protocol'), 'transcripts');

async function decode(recording: string): Promise<string[]> {
  const { code, stdout, stderr } = await spawnCli(['conformance', 'decode', join(FRAMES, `${recording}.jsonl`)]);
  assert.deepEqual([code, stderr], [0, '']);
  return stdout.trimEnd().split('\n');
}

/** A call from `a` to `b`, with messages in wire form S. */
function recorded(messages: Parameters<typeof frameOf>[0], schema = Schema.of('csharp', 'S')): RecordedLine {
  return { t: 1500, conn: 'a->b#1', dir: 'in', hex: frameOf(messages, '127.0.0.1:8001', schema).toString('hex') };
}

describe('protogate conformance decode', () => {
  it('prints a conversation of C# nodes', async () => {
    const lines = await decode('csharp-cluster/meet');
    assert.deepEqual(lines.slice(1, 3), [
      'A → B  ConnectRequest from member bb037090711f4849a7ddd0d6c759f877 at 127.0.0.1:21301',
      'A ← B  ConnectResponse from member 164e86092e514a3db8670b97222a3850',
    ]);
    assert.match(
      lines[3]!,
      /^A → B {2}cluster\.gossip\.GossipRequest \{"state":\{"members":.*"cluster:heartbeat".*… to \$gossip from \/\$1 \(request 4997\)$/,
    );
    assert.equal(lines[8], 'B → A  cluster.gossip.GossipResponse to $1 (request 4997)');
  });

  it('prints a conversation of Go nodes, which have wire form P', async () => {
    const lines = await decode('go-p-cluster/watch');
    const who = '{"who":{"address":"127.0.0.1:23203","id":"nobody"},"why":"NOT_FOUND"}';
    assert.ok(lines.includes(`127.0.0.1:23203 → A  actor.Terminated ${who} to 127.0.0.1:23201/probe`), lines.join('\n'));
    assert.ok(lines.includes('127.0.0.1:23203 → A  half-closed the call'));
  });

  it('prints a conversation with a Kotlin node, which has wire form L', async () => {
    assert.deepEqual((await decode('kotlin/01-handshake-and-ask')).slice(5, 9), [
      'js → kotlin  hello.HelloRequest {"name":"Cid"} to hello-1 from 127.0.0.1:24102/f3 with headers {"a":"b"}',
      'kotlin → js  hello.HelloResponse {"message":"Hello Cid from kotlin"} to f3',
      'js → kotlin  cluster.GrainRequest {"message_data":{"$hex":"0a03446565"}} to hello-1 from 127.0.0.1:24102/f4',
      'kotlin → js  cluster.GrainResponse {"message_data":{"message":"Hello Dee from kotlin"},"message_type_name":"hello.HelloResponse"} to f4',
    ]);
  });

  it('uses the fields of Go or C# for types that both have', () => {
    const error = { type: 'cluster.GrainErrorResponse', to: '$1', body: { reason: 'NOT_FOUND' } };
    const gossip = { type: 'cluster.GossipRequest', to: 'gossip', body: { member_id: 'b' } };
    const go = Schema.of('go', 'S');
    const texts = (lines: readonly RecordedLine[]) => {
      const decoder = new ConversationDecoder();
      return lines.flatMap((line) => decoder.decode(line)).map(({ text }) => text);
    };
    assert.deepEqual(texts([recorded([gossip], go), recorded([error], go)])[1], 'cluster.GrainErrorResponse {"reason":"NOT_FOUND"} to $1');
    assert.deepEqual(texts([recorded([error], go)]), ['cluster.GrainErrorResponse {"err":"NOT_FOUND"} to $1']);
  });

  it('prints the messages of the application if it gets their schemas', async (t) => {
    const folder = await mkdtemp(join(tmpdir(), 'protogate-decode-'));
    t.after(() => rm(folder, { recursive: true }));
    await writeFile(join(folder, 'shop.proto'), 'syntax = "proto3"; package shop; message Order { string first_name = 1; }');
    const data = Buffer.from('0a03416e6e', 'hex');
    const call = { type: 'cluster.GrainRequest', to: 'x', body: { message_data: data, message_type_name: 'shop.Order' } };
    const input = JSON.stringify(recorded([{ type: 'shop.Order', to: 'orders', from: '127.0.0.1:8000/$1', message_data: data }, call]));
    const unknown = await run(['conformance', 'decode', '-'], {}, input);
    assert.match(unknown.stdout, /^ {3}1\.500 {2}a → b {2}shop\.Order \(5 bytes: 0a03416e6e\) to orders from 127\.0\.0\.1:8000\/\$1\n/);
    const known = await run(['conformance', 'decode', '-', '--schemas', folder], {}, input);
    assert.match(
      known.stdout,
      /b {2}shop\.Order \{"first_name":"Ann"\} to orders.*\n.*GrainRequest \{"message_data":\{"first_name":"Ann"\}/,
    );
    const json = await run(['conformance', 'decode', '-', '--schemas', folder, '--json'], {}, input);
    const { has_from_address: _, ...event } = JSON.parse(json.stdout.split('\n')[0]!);
    assert.deepEqual(event, {
      ...{ t: 1500, caller: 'a', acceptor: 'b', dir: 'in', form: 'S', type: 'shop.Order', to: 'orders', from: '127.0.0.1:8000/$1' },
      ...{ body: { first_name: 'Ann' }, serializer_id: 0, headers: {}, target_request_id: 0, sender_request_id: 0 },
    });
  });

  it('prints other frames, and ends of calls', () => {
    const decoder = new ConversationDecoder();
    const texts = (line: RecordedLine) => decoder.decode({ conn: '127.0.0.1:5000->b#1', ...line }).map(formatEvent);
    assert.deepEqual(texts({ dir: 'open', method: 'Receive' }), []);
    // A client without a listener.
    assert.deepEqual(texts({ dir: 'in', hex: '12050a030a0131' }), ['client 1 → b  ConnectRequest from client 1']);
    assert.deepEqual(texts({ dir: 'out', hex: '1a051201311801' }), [
      'client 1 ← b  ConnectResponse from member 1, which blocks the caller',
    ]);
    assert.deepEqual(texts({ dir: 'in', hex: 'ff'.repeat(20) }), [`client 1 → b  unreadable frame (20 bytes: ${'ff'.repeat(16)}…)`]);
    assert.deepEqual(texts({ dir: 'in', hex: '' }), ['client 1 → b  empty frame']);
    assert.deepEqual(texts({ dir: 'in', bytes: 20_000_000 }), ['client 1 → b  frame of 20000000 bytes']);
    assert.deepEqual(texts({ dir: 'out', hex: '2200' }), ['client 1 ← b  DisconnectRequest']);
    assert.deepEqual(texts({ dir: 'out-status', code: 2, details: 'bad frame' }), ['client 1 ← b  ended with status 2: bad frame']);
    const unary = (line: RecordedLine) => texts({ conn: 'a->b#2', ...line });
    unary({ dir: 'open', method: 'ListProcesses' });
    assert.deepEqual(unary({ dir: 'in', hex: '0a0165' }), ['a → b  ListProcessesRequest {"pattern":"e"}']);
    assert.deepEqual(unary({ dir: 'out', hex: '0a060a0161120165' }), ['a ← b  ListProcessesResponse {"pids":[{"address":"a","id":"e"}]}']);
    assert.deepEqual([...unary({ dir: 'in-end' }), ...unary({ dir: 'out-status', code: 0 })], []);
  });

  it('reports lines that are not JSON, after it has decoded the lines before', async () => {
    const { code, stdout, stderr } = await spawnCli(['conformance', 'decode', '-'], process.env, '{"note":"begins"}\n{"t":');
    assert.deepEqual([code, stdout, stderr], [2, 'begins\n', 'protogate: line 2 is not a line of a recording\n']);
  });

  for (const folder of [FRAMES, TRANSCRIPTS]) {
    it(`decodes all recordings in ${folder}`, {
      skip: !existsSync(folder) && 'set PROTOGATE_PROTOCOL to the folder that contains transcripts/',
    }, () => {
      for (const name of readdirSync(folder, { recursive: true })
        .map(String)
        .filter((file) => file.endsWith('.jsonl'))) {
        const decoder = new ConversationDecoder();
        for (const line of linesOf(name)!)
          for (const event of decoder.decode(line as RecordedLine)) assert.ok(formatEvent(event) !== '', name);
      }
    });
  }
});
