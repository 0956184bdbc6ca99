// @slow

import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import { Client, credentials, Metadata } from '@grpc/grpc-js';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { EncodedMessage, MessageEnvelope, PID, Props, Terminated, Watch } from '../../../src/member/actor/index.ts';
import { MessageRefused } from '../../../src/member/remote/events.ts';
import { elapse } from '../../elapse.ts';
import { LinesLogger } from '../../member/providers/lines-logger.ts';
import { add, decode, encode, joinClassic, locate, OpenTransport, startKotlinNode, TYPES } from './classic-cluster.ts';
import { HELLO_PROTO, KotlinCodec } from './kotlin-codec.ts';

const codec = new KotlinCodec([HELLO_PROTO]);

/** Starts one Kotlin node and joins its cluster. */
async function start(t: TestContext) {
  const node = await startKotlinNode(t);
  return { node, cluster: await joinClassic(t, [node]) };
}

// The rows are those of the table in kotlin.md §6.
describe('row 1: a Kotlin node never connects again to a lost address, but its replies arrive', () => {
  test('after this process has started again at its address', async (t) => {
    const { node, cluster } = await start(t);
    assert.equal(await add(cluster, 'a'), 1);
    const port = Number(cluster.address.split(':')[1]);
    await cluster.leave();
    const next = await joinClassic(t, [node], { remote: { port } });
    assert.equal(next.address, cluster.address);
    assert.equal(await add(next, 'a'), 1);
  });

  test('and so do notices about ended actors here, after this process has started again', async (t) => {
    const { node, cluster } = await start(t);
    await node.ask(cluster.address, 'Echo/a', 'hello.Empty');
    await cluster.leave();
    // With its real `lingerMs`: the notices need a new connection, and the node ignores those that arrive after our port has closed.
    const next = await joinClassic(t, [node], { dialect: 'classic', remote: { port: Number(cluster.address.split(':')[1]) } });
    for (const id of ['Echo/a', 'Echo/b']) node.watch(`${next.address}#2`, id);
    await eventually(() => next.known('a', 'Echo') !== undefined && next.known('b', 'Echo') !== undefined);
    await next.leave();
    assert.deepEqual([...new Set(node.terminated.map(({ who }) => who.id))].sort(), ['Echo/a', 'Echo/b']);
  });

  test('after the network was down', async (t) => {
    const node = await startKotlinNode(t);
    const transport = new OpenTransport();
    const cluster = await joinClassic(t, [node], { remote: { transport } });
    assert.equal(await add(cluster, 'a'), 1);
    for (const stream of transport.streams) stream.closeConnection();
    cluster.remote.disconnect(node.address, 'the network is down');
    assert.equal(await add(cluster, 'a'), 1);
  });

  test('after only the connection from the Kotlin node was lost', async (t) => {
    const node = await startKotlinNode(t);
    const transport = new OpenTransport();
    const cluster = await joinClassic(t, [node], { remote: { transport } });
    assert.equal(await add(cluster, 'a'), 1);
    for (const stream of transport.streams) stream.closeConnection();
    await eventually(() => cluster.remote.inboundStreams === 0);
    assert.equal(await add(cluster, 'a'), 1);
  });
});

describe('rows 2 and 3: a Kotlin node loses all messages after its stream has ended, so the stream never ends', {
  concurrency: true,
}, () => {
  /** Writes frames to the cluster, then a request. Resolves with the reply, or with the status of an ended stream. */
  async function replyAfter(t: TestContext, ...frames: Uint8Array[]) {
    const { node, cluster } = await start(t);
    const asIs = (bytes: Buffer) => bytes;
    const client = new Client(cluster.address, credentials.createInsecure(), { 'grpc.max_send_message_length': -1 });
    t.after(() => client.close());
    const stream = client.makeBidiStreamRequest('/remote.Remoting/Receive', asIs, asIs, new Metadata());
    const ended = new Promise((resolve) =>
      stream
        .on('data', resolve)
        .on('error', () => {})
        .on('status', resolve),
    );
    const to = 'Echo/a';
    const request = { to, typeName: 'hello.Add', data: { delta: 7 }, sender: node.spawn('caller', () => () => undefined) };
    for (const frame of [...frames, codec.encodeBatch([request])]) stream.write(Buffer.from(frame));
    const replied = eventually(() => node.receivedBy('caller').length > 0 && node.receivedBy('caller'));
    const result = await Promise.race([replied, ended]);
    stream.cancel();
    return result;
  }
  const reply = [{ typeName: 'hello.Add', data: { delta: 7 } }];
  const batch = (fields: object) =>
    codec.encode('remote.MessageBatch', { type_names: ['hello.Add'], target_names: ['Echo/a'], envelopes: [{}], ...fields });

  test('after a frame that cannot be read', async (t) => {
    const frames = ['ff', '0a', '0a03', '1a0208', '22', '00'].map((hex) => Buffer.from(hex, 'hex'));
    assert.deepEqual(await replyAfter(t, ...frames, Buffer.alloc(0), Buffer.alloc(1000, 0x1a)), reply);
  });

  test('after messages that cannot be read', async (t) => {
    const envelopes = [{ type_id: 9 }, { target: 9 }, { type_id: -1 }, { serializer_id: 1 }, { message_data: Buffer.from('ff', 'hex') }];
    const frames = envelopes.map((envelope) => batch({ envelopes: [envelope] }));
    const others = [batch({ type_names: ['no.Such'] }), batch({ type_names: [''] }), batch({ type_names: ['actor.Watch'] })];
    assert.deepEqual(await replyAfter(t, ...frames, ...others), reply);
  });

  test('after messages to unknown targets', async (t) => {
    const targets = ['', 'unknown', 'Unknown/a', '/', 'Echo/a$7', 'future$1#99', 'future$1', 'activator', 'proof$1'];
    assert.deepEqual(await replyAfter(t, ...targets.map((target) => batch({ target_names: [target] }))), reply);
  });

  test('after a large frame', async (t) => {
    const { node, cluster } = await start(t);
    const bytes = 6 * 1024 * 1024;
    node.tell(cluster.address, 'Echo/a', 'hello.HelloRequest', { name: 'x'.repeat(bytes) });
    assert.deepEqual(await node.ask(cluster.address, 'Echo/a', 'hello.Add', { delta: 7 }), reply[0]);
    assert.ok(cluster.remote.stats.bytesReceived > bytes);
  });

  test('after the stream was idle', async (t) => {
    const node = await startKotlinNode(t);
    // This limit also applies to the handshake, while the test with the large frame keeps this process busy.
    const cluster = await joinClassic(t, [node], { remote: { silentConnectionMs: 2500 } });
    const ask = () => node.ask(cluster.address, 'Echo/a', 'hello.Add', { delta: 7 });
    assert.deepEqual(await ask(), reply[0]);
    await elapse(5000, 'twice silentConnectionMs');
    assert.deepEqual(await ask(), reply[0]);
  });
});

describe('row 4: a Kotlin node uses a full core for each unreachable address, so it gets only addresses of this process', {
  concurrency: true,
}, () => {
  test('in requests, watches and messages between Kotlin nodes', async (t) => {
    const nodes = [await startKotlinNode(t), await startKotlinNode(t)] as const;
    const cluster = await joinClassic(t, nodes);
    // With fewer identities, the hash can select the same node for all of them.
    const identities = Array.from({ length: 20 }, (_, i) => String(i));
    for (const node of nodes) {
      for (const identity of identities) {
        assert.equal((await node.ask(cluster.address, `Counter/${identity}`, 'hello.Add', { delta: 1 })).typeName, 'hello.Total');
        node.watch(cluster.address, `Counter/${identity}`);
      }
    }
    assert.ok(nodes.every(({ spawned }) => spawned.length > 0));
    await cluster.leave();
    for (const node of nodes) {
      assert.ok(node.addressesSeen.size > 0);
      for (const address of node.addressesSeen) assert.equal(address.replace(/#.*/, ''), cluster.address);
    }
  });

  test('and a message whose sender is on another node is refused', async (t) => {
    const { node, cluster } = await start(t);
    const refused: MessageRefused[] = [];
    cluster.system.eventStream.subscribe(MessageRefused, (event) => refused.push(event));
    const sender = new PID('127.0.0.1:1', 'x');
    cluster.system.root.send(await locate(cluster, 'a'), new MessageEnvelope(encode('hello.Add', { delta: 5 }), sender));
    assert.equal(await add(cluster, 'a'), 1);
    assert.equal(refused[0]?.reason.code, 'WIRE_REFUSED');
    assert.ok(!node.addressesSeen.has(sender.address));
  });
});

describe('row 5: a Kotlin node ends the stream after a type that it does not know, so unknown types are not sent', {
  concurrency: true,
}, () => {
  test('types that are not declared, and types that no Kotlin node can read', async (t) => {
    const node = await startKotlinNode(t);
    const cluster = await joinClassic(t, [node], { types: [...TYPES, 'google.protobuf.Empty'] });
    assert.equal(await add(cluster, 'a'), 1);
    for (const typeName of ['hello.SleepRequest', 'google.protobuf.Empty', 'google.protobuf.Any', 'cluster.GrainRequest']) {
      const refused = cluster.request('a', 'Counter', new EncodedMessage(typeName, new Uint8Array()));
      await assert.rejects(refused, { code: 'WIRE_REFUSED' }, typeName);
    }
    assert.equal(await add(cluster, 'a'), 2);
    assert.deepEqual(node.failedStreams, []);
  });

  test('DeadLetterResponse, Touch and Touched', async (t) => {
    const { node, cluster } = await start(t);
    const missing = ['unknown', 'Unknown/a', 'Echo/a$7'];
    for (const id of missing) {
      await assert.rejects(node.ask(cluster.address, id, 'hello.Empty', {}, { timeoutMs: 100 }), /timeout/);
      node.watch(cluster.address, id);
    }
    await eventually(() => node.terminated.length === missing.length);
    const pid = new PID(node.address, 'unknown');
    cluster.system.registry.get(pid).sendSystemMessage(pid, new Watch(new PID(cluster.address, 'Echo/a')));
    assert.equal(await add(cluster, 'a'), 1);
    assert.deepEqual(node.failedStreams, []);
  });
});

test('row 6: a Kotlin node does not reply if an actor fails, so the caller gets a TIMEOUT with this reason', async (t) => {
  const node = await startKotlinNode(t, { kinds: { Counter: () => () => assert.fail() } });
  const cluster = await joinClassic(t, [node]);
  await locate(cluster, 'a');
  const message = /did not reply within \d+ ms: Kotlin nodes do not reply if the actor fails/;
  await assert.rejects(add(cluster, 'a', 1, 200), { code: 'TIMEOUT', message });
});

describe('row 7: a Kotlin node ignores the name of a spawned actor, so this process remembers the actors', () => {
  test('and callers of one name get the same actor', async (t) => {
    const { node, cluster } = await start(t);
    const totals = await Promise.all([add(cluster, 'a'), add(cluster, 'a'), add(cluster, 'a'), add(cluster, 'b')]);
    assert.deepEqual(totals, [1, 2, 3, 1]);
    assert.equal(await add(cluster, 'a'), 4);
    assert.deepEqual(node.spawned.map(({ name }) => name).sort(), ['Counter/a', 'Counter/b']);
  });
});

test('row 7: actors of several Kotlin nodes have the same ids, so a notice is only about the actor of its node', async (t) => {
  const nodes = [await startKotlinNode(t), await startKotlinNode(t)];
  const { system } = await joinClassic(t, nodes);
  const terminated: string[] = [];
  const props = Props.fromFunction(({ message }) => void (message instanceof Terminated && terminated.push(`${message.who}`)));
  const watcher = system.root.spawn(props);
  for (const node of nodes) {
    const pid = new PID(node.address, node.spawn('same', () => () => undefined).id);
    system.registry.get(pid).sendSystemMessage(pid, new Watch(watcher));
    await eventually(() => node.receivedBy('same').length === 1);
  }
  nodes[1]?.stop('same');
  await eventually(() => assert.deepEqual(terminated, [`${nodes[1]?.address}/same`]));
});

test('row 8: a Kotlin node cannot spawn two actors with an empty name, so the name is never empty', async (t) => {
  const node = await startKotlinNode(t);
  const clusters = [await joinClassic(t, [node]), await joinClassic(t, [node])];
  for (const cluster of clusters) assert.equal(await add(cluster, ''), 1);
  assert.deepEqual(
    node.spawned.map(({ name }) => name),
    ['Counter/', 'Counter/'],
  );
});

test('row 9: a Kotlin node reports one lost actor per watcher, so its actors are notified before this process leaves', async (t) => {
  // The actors are busy, so they do not stop when this process leaves.
  const node = await startKotlinNode(t, { kinds: { Counter: () => () => new Promise(() => {}) } });
  const cluster = await joinClassic(t, [node]);
  const watched = ['Counter/a', 'Counter/b', 'Echo/a'];
  for (const id of watched) {
    node.tell(cluster.address, id, 'hello.Add');
    node.watch(cluster.address, id);
  }
  await eventually(() => cluster.known('a', 'Echo') !== undefined && node.spawned.length === 2 && node.received.length >= 4);
  await cluster.leave();
  // The node may report the last one again, because it has lost the connection.
  assert.deepEqual([...new Set(node.terminated.map(({ who }) => who.id))].sort(), watched);
});

test('row 10: a Kotlin node does not announce that it stops, so the end of its stream notifies watchers', async (t) => {
  const logger = new LinesLogger();
  const node = await startKotlinNode(t);
  const cluster = await joinClassic(t, [node], { logger });
  await add(cluster, 'b');
  const pid = await locate(cluster, 'a');
  const terminated: Terminated[] = [];
  const props = Props.fromFunction(({ message }) => void (message instanceof Terminated && terminated.push(message)));
  const watcher = cluster.system.root.spawn(props);
  cluster.system.registry.get(pid).sendSystemMessage(pid, new Watch(watcher));
  await add(cluster, 'a');
  await node.kill();
  // The next process at the address has no such actor, but it would not report this.
  await startKotlinNode(t, { port: node.port });
  await eventually(() => terminated.length === 1);
  assert.ok(terminated[0]?.who.equals(pid));
  assert.equal(logger.count(new RegExp(`lost the virtual actors on the Kotlin node at ${node.address} \\(2\\)`)), 1);
});

test('row 11: a Kotlin node sends the address nonhost, and nobody can reply to it, so the message is dropped', async (t) => {
  const logger = new LinesLogger();
  const node = await startKotlinNode(t, { early: { early: () => () => undefined } });
  const cluster = await joinClassic(t, [node], { logger });
  node.tell(cluster.address, 'Counter/a', 'hello.Add', { delta: 1 }, 'early');
  await eventually(() => logger.count(/skipped a malformed message/) === 1);
  assert.equal(await add(cluster, 'a'), 1);
});

test('row 12: a Kotlin node closes the connection at the third ping, so no pings are sent', async (t) => {
  const { node, cluster } = await start(t);
  assert.equal(await add(cluster, 'a'), 1);
  await elapse(500, 'the stream is idle');
  assert.equal(await add(cluster, 'a'), 2);
  assert.deepEqual(node.failedStreams, []);
});

test('row 13: a Kotlin actor restarts if it replies to a message without a sender, so each message has one', async (t) => {
  const { cluster } = await start(t);
  cluster.system.root.send(await locate(cluster, 'a'), encode('hello.Add', { delta: 5 }));
  assert.equal(await add(cluster, 'a'), 6);
});

test('a Kotlin actor can pass a request on to a virtual actor, which replies to the caller', async (t) => {
  const { node, cluster } = await start(t);
  node.spawn('forwarder', () => ({ typeName, data, sender }) => {
    node.tell(cluster.address, 'Echo/a', typeName, data, sender);
    return undefined;
  });
  const reply = await cluster.system.root.requestAsync(new PID(node.address, 'forwarder'), encode('hello.Add', { delta: 7 }));
  assert.deepEqual(decode(reply), { delta: 7 });
});
