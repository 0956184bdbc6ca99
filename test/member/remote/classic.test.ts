import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { eventually, freePort } from '../../../src/kit/testkit/index.ts';
import { GrpcTransport } from '../../../src/member/remote/grpc-transport.ts';
import { LocalAddresses } from '../../../src/member/remote/local-addresses.ts';
import { Status, type StreamStatus } from '../../../src/member/remote/transport.ts';
import { encodeConnectRequest } from '../../../src/member/wire/index.ts';
import { joinClassic, startKotlinNode } from '../../interop/kotlin/classic-cluster.ts';

test('each connection to a Kotlin node has its own address of this node', () => {
  const addresses = new LocalAddresses();
  const all = [addresses.next('gw:1'), addresses.next('gw:1'), new LocalAddresses().next('gw:1')];
  assert.match(all[0]!, /^gw:1#[0-9a-f]{8}\.1$/);
  assert.equal(new Set(all).size, 3);
});

describe('a node for Kotlin nodes', () => {
  test('ends the stream of a C# or Go member with the reason', async (t) => {
    const cluster = await joinClassic(t, []);
    const connection = new GrpcTransport().connect(cluster.address);
    t.after(() => connection.close());
    const statuses: StreamStatus[] = [];
    const stream = connection.open({ onFrame: () => {}, onEnd: (status) => statuses.push(status) });
    stream.write(encodeConnectRequest('member', '127.0.0.1:1'), () => {});
    await eventually(() => statuses.length === 1);
    assert.deepEqual(statuses, [
      {
        code: Status.FAILED_PRECONDITION,
        details: 'this port is for Kotlin nodes: C# and Go members need a membership of their own dialect',
      },
    ]);
  });

  test('finds Kotlin nodes in a static list, with the configured kinds only', async (t) => {
    const node = await startKotlinNode(t);
    const cluster = await joinClassic(t, [node]);
    assert.deepEqual(
      cluster.members.filter(({ id }) => id !== cluster.memberId).map(({ id, kinds }) => [id, kinds]),
      [[node.address, ['Counter']]],
    );
  });

  test('remains in the cluster when most Kotlin nodes were unreachable and return', async (t) => {
    // Reserved ports: another program could get a port while its node is down.
    const nodes = [await startKotlinNode(t, { port: await freePort() }), await startKotlinNode(t, { port: await freePort() })];
    const cluster = await joinClassic(t, nodes);
    for (const node of nodes) await node.kill();
    await eventually(() => cluster.members.length === 1);
    for (const { port } of nodes) await startKotlinNode(t, { port });
    await eventually(() => cluster.members.length === 3);
    assert.ok(cluster.joined);
  });

  test('has no topics, gossip or broadcasts', async (t) => {
    const cluster = await joinClassic(t, []);
    assert.equal(cluster.lookup, 'spawn');
    assert.throws(() => cluster.pubSub, { code: 'BAD_REQUEST', message: /only members of C# and Go clusters have topics/ });
    assert.throws(() => cluster.broadcast({}), { code: 'BAD_REQUEST' });
    await assert.rejects(cluster.consensus(), { code: 'BAD_REQUEST' });
  });
});
