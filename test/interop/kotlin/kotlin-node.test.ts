// @slow
import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import { Client, credentials, Metadata } from '@grpc/grpc-js';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { linesOf, skipWithoutRecordings } from '../../member/replay/recordings.ts';
import { HELLO_PROTO, KotlinCodec } from './kotlin-codec.ts';
import { KotlinNode, type KotlinNodeOptions, type Message, type Producer } from './kotlin-node.ts';
import { type KotlinLine, KotlinReplay } from './replay-kotlin.ts';

const GRAIN_PROTO = `syntax = "proto3";
  package cluster;
  message GrainRequest { int32 method_index = 1; bytes message_data = 2; }
  message GrainResponse { bytes message_data = 1; string message_type_name = 2; }
  message GrainErrorResponse { string err = 1; }`;
const protoFiles = [HELLO_PROTO, GRAIN_PROTO];
const codec = new KotlinCodec(protoFiles);

/** The actors of the recorded Kotlin program. */
const greet = ({ name }: { name?: string }): Message => ({
  typeName: 'hello.HelloResponse',
  data: { message: `Hello ${name} from kotlin` },
});
const Hello: Producer =
  () =>
  ({ typeName, data }) => {
    if (typeName !== 'cluster.GrainRequest') return greet(data);
    const answer = greet(codec.decode('hello.HelloRequest', data['message_data'] as Uint8Array));
    const result = { message_data: codec.encode(answer.typeName, answer.data), message_type_name: answer.typeName };
    return { typeName: 'cluster.GrainResponse', data: result };
  };
const Counter: Producer = () => {
  let value = 0;
  return ({ data }) => {
    value += data['delta'] as number;
    return { typeName: 'hello.Total', data: { value } };
  };
};
const Failing: Producer =
  () =>
  ({ typeName }) => {
    if (typeName !== 'cluster.GrainRequest') throw new Error('failing on purpose');
    return { typeName: 'cluster.GrainErrorResponse', data: { err: 'failing on purpose' } };
  };
const silent: Producer = () => () => undefined;
const actors: Readonly<Record<string, Producer>> = {
  'hello-1': Hello,
  'counter-1': Counter,
  'failing-1': Failing,
  'slow-1': silent,
  blackhole: silent,
  probe: silent,
  probe2: silent,
  echo:
    () =>
    ({ typeName, data }) => ({ typeName, data }),
};

describe('the simulated Kotlin node sends the same bytes as the recorded one', () => {
  /** Number of frames that the Kotlin node sent. */
  const scenes = {
    '01-handshake-and-ask': 8,
    '02-ask-kotlin-to-js': 4,
    '03-watch-js-watches-kotlin': 2,
    '04-watch-kotlin-watches-js': 6,
    '05-spawn': 11,
    '06-js-restarts-on-same-address': 2,
    '07-stream-ended-by-js': 3,
    '08-peer-unreachable': 1,
    '09-bad-input': 21,
    '10-nonhost': 1,
  };
  for (const [scene, frames] of Object.entries(scenes)) {
    const recording = `kotlin/${scene}.jsonl`;
    test(scene, { skip: skipWithoutRecordings(recording) }, async () => {
      const lines = linesOf(recording) as unknown as KotlinLine[];
      const advertise = lines.find(({ event }) => event === 'ready')!.address!;
      const node = await KotlinNode.start({ advertise, protoFiles, kinds: { Hello, Counter }, early: { early: silent } });
      for (const [id, producer] of Object.entries(actors)) node.spawn(id, producer);
      try {
        assert.equal(await new KotlinReplay(node).run(lines), frames);
      } finally {
        await node.kill();
      }
    });
  }
});

describe('a simulated Kotlin node', () => {
  async function start(context: TestContext, options?: KotlinNodeOptions): Promise<KotlinNode> {
    const node = await KotlinNode.start(options);
    context.after(() => node.kill());
    return node;
  }

  /** Opens `Receive`, and returns the status with which the node ends the stream. */
  function statusOf(node: KotlinNode, options = {}): Promise<number> {
    const asIs = (bytes: Buffer) => bytes;
    const client = new Client(node.address, credentials.createInsecure(), { 'grpc.use_local_subchannel_pool': 1, ...options });
    const stream = client.makeBidiStreamRequest('/remote.Remoting/Receive', asIs, asIs, new Metadata());
    stream.on('data', () => {}).on('error', () => {});
    return new Promise((resolve) => {
      stream.on('status', ({ code }) => {
        client.close();
        resolve(code);
      });
    });
  }

  test('connects to the URI, but uses the whole address string as the key', async (context) => {
    const [caller, called] = [await start(context), await start(context)];
    called.spawn('counter', Counter);
    const ask = (address: string, timeoutMs = 15_000) => caller.ask(address, 'counter', 'hello.Add', { delta: 1 }, { timeoutMs });
    assert.deepEqual(await ask(called.address), { typeName: 'hello.Total', data: { value: 1 } });
    const again = await restart(context, called);
    await eventually(() => assert.rejects(ask(again.address, 300), /timeout/));
    assert.deepEqual(await ask(`${again.address}#2`), { typeName: 'hello.Total', data: { value: 1 } });
    assert.deepEqual([...caller.dials.values()], [1, 1]);
    assert.deepEqual([...again.addressesSeen], [caller.address]);
  });

  async function restart(context: TestContext, node: KotlinNode): Promise<KotlinNode> {
    await node.kill();
    const again = await start(context, { port: node.port });
    again.spawn('counter', Counter);
    return again;
  }

  test('connects without end to an address that Java cannot parse', async (context) => {
    const node = await start(context);
    const addresses = ['', 'no-port', 'my_gateway:8092', '127.0.0.1:1'];
    for (const address of addresses) node.tell(address, 'x', 'hello.Empty');
    await eventually(() => addresses.every((address) => node.dials.get(address)! > 3));
  });

  test('closes all streams when it is killed', async (context) => {
    const [watcher, node] = [await start(context), await start(context)];
    node.spawn('counter', Counter);
    watcher.watch(node.address, 'counter');
    await eventually(() => node.receivedBy('counter').length > 0);
    const status = statusOf(node);
    await node.kill();
    assert.equal(await status, 14);
    await eventually(() => assert.deepEqual(watcher.terminated, [{ watcher: 'probe', who: { address: node.address, id: 'counter' } }]));
  });

  test('sends no reply if the creation of an actor fails', async (context) => {
    const Broken: Producer = () => {
      throw new Error('broken');
    };
    const [caller, node] = [await start(context), await start(context, { kinds: { Broken, Counter } })];
    const spawn = (kind: string, timeoutMs: number) =>
      caller.ask(node.address, 'activator', 'remote.ActorPidRequest', { kind, name: 'a' }, { timeoutMs });
    assert.equal((await spawn('Counter', 15_000)).typeName, 'remote.ActorPidResponse');
    await assert.rejects(spawn('Broken', 300), /timeout/);
    await assert.rejects(spawn('Unknown', 300), /timeout/);
    assert.deepEqual(node.spawned, [{ kind: 'Counter', name: 'a', id: '$1' }]);
    assert.deepEqual(node.failedStreams, []);
  });

  test('refuses the third ping of a client', async (context) => {
    const node = await start(context);
    assert.equal(await statusOf(node, { 'grpc.keepalive_time_ms': 50 }), 8);
    assert.deepEqual(node.failedStreams, ['too many pings']);
  });
});
