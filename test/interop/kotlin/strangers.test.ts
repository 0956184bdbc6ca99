import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { type PID, Props } from '../../../src/member/actor/index.ts';
import { GrpcTransport } from '../../../src/member/remote/grpc-transport.ts';
import { startInProcess, staticMembership } from '../../gateway/in-process.ts';
import { add, encode, joinClassic, locate, startKotlinNode } from './classic-cluster.ts';
import { type Delivery, HELLO_PROTO, KotlinCodec } from './kotlin-codec.ts';

const codec = new KotlinCodec([HELLO_PROTO]);

const frameOf = (message: Omit<Delivery, 'sender'>) => codec.encodeBatch([{ ...message, sender: undefined }]);

/** Connects to the port for Kotlin nodes like a Kotlin node, writes the frames, and ends the stream. */
async function attack(t: TestContext, address: string, frames: readonly Uint8Array[]): Promise<void> {
  const connection = new GrpcTransport().connect(address);
  t.after(() => connection.close());
  await connection.call('Connect', new Uint8Array());
  const stream = connection.open({ onFrame: () => {}, onEnd: () => {} });
  for (const frame of frames) await new Promise<void>((written) => stream.write(frame, () => written()));
  stream.end();
}

test('a client outside the cluster cannot end actors, or make this process forget them', async (t) => {
  const node = await startKotlinNode(t);
  const cluster = await joinClassic(t, [node]);
  for (const identity of ['a', 'b']) assert.equal(await add(cluster, identity), 1);
  await cluster.request('a', 'Echo', encode('hello.Add'));
  const echo = cluster.known('a', 'Echo') as PID;
  const plain = cluster.system.root.spawnNamed(
    Props.fromFunction(() => {}),
    'plain',
  );
  const ended = [await locate(cluster, 'a'), await locate(cluster, 'b'), echo, plain];
  const targets = ['Counter/a', 'Counter/b', 'Echo/a', echo.id, '$guardian', 'activator', 'watcher$/Counter/a', 'future$1#1', 'plain'];
  const messages = targets.flatMap((to) => [
    ...ended.flatMap(({ id }) =>
      [node.address, cluster.address, ''].map((address) => ({ to, typeName: 'actor.Terminated', data: { who: { address, id } } })),
    ),
    ...(to === 'plain' ? [] : ['actor.Stop', 'actor.PoisonPill'].map((typeName) => ({ to, typeName, data: {} }))),
    { to, typeName: 'actor.Unwatch', data: { watcher: { address: cluster.address, id: 'Counter/a' } } },
  ]);
  const { envelopesReceived } = cluster.remote.stats;
  await attack(t, cluster.address, messages.map(frameOf));
  await eventually(() => cluster.remote.stats.envelopesReceived >= envelopesReceived + messages.length);
  assert.ok(cluster.known('a', 'Echo')?.equals(echo));
  for (const identity of ['a', 'b']) assert.equal(await add(cluster, identity), 2);
  assert.equal(node.spawned.length, 2);
});

test('a gateway forwards no body that a Kotlin node cannot decode, because the node would end the stream', async (t) => {
  const node = await startKotlinNode(t, { kinds: { Hello: () => () => undefined } });
  const memberships = [staticMembership([{ address: node.address, kinds: ['Hello'] }], { name: 'kotlin', dialect: 'classic' })];
  const gateway = await startInProcess(t, { memberships });
  const fields = {
    type_names: ['hello.HelloRequest'],
    target_names: ['Hello/a'],
    envelopes: [{ message_data: Buffer.from('0aff', 'hex') }],
  };
  const valid = frameOf({ to: 'Hello/a', typeName: 'hello.HelloRequest', data: { name: 'valid' } });
  await attack(t, gateway.addresses.memberships['kotlin'] as string, [codec.encode('remote.MessageBatch', fields), valid]);
  await eventually(() => assert.ok(node.received.some(({ data }) => data['name'] === 'valid')));
  assert.deepEqual(node.failedStreams, []);
});
