import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { describe, type TestContext, test } from 'node:test';
import { silentLogger } from '../../../src/common/logger.ts';
import { eventually } from '../../../src/kit/testkit/eventually.ts';
import { freePort } from '../../../src/kit/testkit/free-port.ts';
import { addressOf, Cluster, type ClusterOptions } from '../../../src/member/cluster/index.ts';
import type { Identify } from '../../../src/member/cluster/members/provider.ts';
import { csharp } from '../../../src/member/dialects/csharp/index.ts';
import { go } from '../../../src/member/dialects/go/index.ts';
import { fixed } from '../../../src/member/providers/static/index.ts';
import { GrpcTransport } from '../../../src/member/remote/grpc-transport.ts';
import { add, Echo, encode, joinClassic, startKotlinNode, TYPES } from '../../interop/kotlin/classic-cluster.ts';
import { providerCompliance } from './compliance.ts';
import { TestNode } from './node.ts';

/** Connects to the server of a TestNode instead of a handshake. */
const identify: Identify = async (address, signal) => {
  const [host = '', port] = address.split(':');
  const socket = connect({ host, port: Number(port), signal });
  return JSON.parse(await text(socket)) as { id: string; kinds: readonly string[] };
};
const context = { dialect: csharp, logger: silentLogger, identify };

providerCompliance('static', async () => {
  const ports = await Promise.all([freePort(), freePort(), freePort()]);
  const members = ports.map((port) => `127.0.0.1:${port}`);
  let next = 0;
  return {
    node: (options) =>
      TestNode.start('fixed', () => fixed({ members, refreshMs: 30, requestTimeoutMs: 500 })(context), {
        port: ports[next++]!,
        ...options,
      }),
  };
});

test('a member is removed after three failed handshakes, not after two', async (t) => {
  const peer = await TestNode.start('fixed', () => fixed({ members: [] })(context));
  await peer.join();
  let failing = 0;
  const flaky: Identify = async (address, signal) => {
    if (failing === 0) return identify(address, signal);
    failing--;
    throw new Error('no answer');
  };
  const node = await TestNode.start('fixed', () => fixed({ members: [peer.address], refreshMs: 10 })({ ...context, identify: flaky }));
  t.after(() => Promise.all([peer.crash(), node.crash()]));
  await node.join();
  assert.equal(node.ids.length, 2);
  failing = 2;
  await eventually(() => failing === 0);
  assert.equal(node.lists.length, 1);
  failing = 3;
  await eventually(() =>
    assert.deepEqual(
      node.lists.map((list) => list.length),
      [2, 1, 2],
    ),
  );
});

test('after a break of the process, the handshakes show whether a member has blocked this one', async (t) => {
  let blocked = false;
  const members = ['127.0.0.1:1'];
  const node = await TestNode.start('fixed', () =>
    fixed({ members, refreshMs: 60_000 })({ ...context, identify: async () => ({ id: 'x', blocked }) }),
  );
  t.after(() => node.crash());
  await node.join();
  await node.provider.checkRegistration?.();
  assert.deepEqual(node.lost, []);
  blocked = true;
  await node.provider.checkRegistration?.();
  assert.deepEqual(node.lost, ['x has blocked this member']);
});

test('if the handshake returns no kinds, members have the configured kinds and the kind for topics', async (t) => {
  const members = [{ address: '127.0.0.1:1', kinds: ['Hello'] }];
  const node = await TestNode.start('fixed', () => fixed({ members })({ ...context, identify: async () => ({ id: 'x' }) }));
  t.after(() => node.crash());
  await node.join();
  assert.deepEqual(node.lists.at(-1)?.find((member) => member.id === 'x')?.kinds, ['Hello', 'prototopic']);
});

test('a client says why no member of the list replies', async (t) => {
  const address = `127.0.0.1:${await freePort()}`;
  const provider = fixed({ members: [address], refreshMs: 30 });
  const client = new Cluster({ dialect: 'go', cluster: 'c', role: 'client', provider, logger: silentLogger });
  t.after(() => client.leave());
  await client.join();
  assert.match(String(client.delay), new RegExp(`^no node replies at ${address}: .*ECONNREFUSED.* \\(provider.static.members\\)$`));
  const member = new Cluster({
    ...{ dialect: 'go', cluster: 'c', logger: silentLogger },
    provider: fixed({ members: [] }),
    remote: { port: Number(address.split(':')[1]) },
  });
  t.after(() => member.leave());
  await member.join();
  await eventually(() => assert.deepEqual([client.joined, client.delay], [true, undefined]));
});

test('this process is listed only once, even if the list contains it under another address', async (t) => {
  const node = await TestNode.start('fixed', (self) =>
    fixed({ members: [`localhost:${self.port}`] })({ ...context, identify: async () => ({ id: self.id }) }),
  );
  t.after(() => node.crash());
  await node.join();
  assert.deepEqual(node.lists, [[node.self]]);
});

test('a static member list rejects invalid addresses, and memberships that cannot identify peers', () => {
  for (const address of ['nonsense', ':80', 'host:0', 'host:70000', 'host:'])
    assert.throws(() => fixed({ members: [address] })(context), { code: 'CONFIG_INVALID', message: new RegExp(address) });
  assert.throws(() => fixed({ members: [] })({ dialect: csharp, logger: silentLogger }), { code: 'CONFIG_INVALID' });
});

describe('a member that is listed under another name', { concurrency: true }, () => {
  const start = async (t: TestContext, options: Partial<ClusterOptions>) => {
    const dialect = { ...go, lingerMs: 10 };
    const cluster = new Cluster({ dialect, cluster: 'c', logger: silentLogger, provider: fixed({ members: [] }), ...options });
    t.after(() => cluster.leave());
    await cluster.join();
    return cluster;
  };
  const clientOf = (t: TestContext, addresses: readonly string[], options: Partial<ClusterOptions> = {}) => {
    const members = addresses.map((address) => ({ address, kinds: ['Echo'] }));
    return start(t, { role: 'client', types: TYPES, provider: fixed({ members, refreshMs: 50 }), ...options });
  };
  const host = { kinds: [Echo], types: TYPES };

  for (const [own, ...listed] of [
    ['127.0.0.1', 'localhost'],
    ['localhost', '127.0.0.1'],
    ['127.0.0.1', 'localhost', '127.0.0.1', '[::ffff:127.0.0.1]'],
  ] as const)
    test(`is called as ${own} if the list has ${listed.join(' and ')}`, async (t) => {
      const member = await start(t, { remote: { advertise: `${own}:0` }, ...host });
      const client = await clientOf(
        t,
        listed.map((name) => `${name}:${member.remote.port}`),
      );
      assert.deepEqual(client.members.map(addressOf), [member.address]);
      await client.request('a', 'Echo', encode('hello.Empty'));
      // Otherwise its replies would have the limits of a node outside the cluster.
      await eventually(() => client.remote.receivedFrom(member.address) > 0);
    });

  test('gets its own address when it has joined', async (t) => {
    const member = new Cluster({
      dialect: { ...go, lingerMs: 10 },
      cluster: 'c',
      logger: silentLogger,
      provider: fixed({ members: [] }),
      ...host,
    });
    t.after(() => member.leave());
    await member.listen();
    const client = await clientOf(t, [`localhost:${member.remote.port}`]);
    await member.join();
    await eventually(() => assert.deepEqual(client.members.map(addressOf), [member.address]));
    await eventually(() => client.request('a', 'Echo', encode('hello.Empty')));
  });

  test('is not used if its own address leads to another process, as from outside a container', async (t) => {
    const [member, other] = await Promise.all([start(t, host), start(t, host)]);
    class Outside extends GrpcTransport {
      override connect(address: string, isSelf?: boolean) {
        return super.connect(address === member.address ? other.address : address, isSelf);
      }
    }
    const client = await clientOf(t, [`localhost:${member.remote.port}`], { remote: { transport: new Outside() } });
    assert.deepEqual([client.joined, client.members], [false, []]);
    assert.match(
      String(client.delay),
      new RegExp(`calls itself ${member.address}, and this address leads to another process: let the member advertise`),
    );
  });

  test('can be a Kotlin node', async (t) => {
    const members = [{ address: (await startKotlinNode(t)).address.replace('127.0.0.1', 'localhost'), kinds: ['Counter'] }];
    const cluster = await joinClassic(t, [], { provider: fixed({ members }) });
    assert.deepEqual([await add(cluster, 'a'), await add(cluster, 'a')], [1, 2]);
  });
});
