// @slow
import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { eventually, MemoryDirectory, MemoryNetwork } from '../../../src/kit/testkit/index.ts';
import { type Context, EncodedMessage, PID, Touch } from '../../../src/member/actor/index.ts';
import {
  addressOf,
  type ClientStart,
  Cluster,
  type ClusterKind,
  type ClusterOptions,
  type ClusterProvider,
  type Member,
} from '../../../src/member/cluster/index.ts';
import type { LookupName } from '../../../src/member/dialects/index.ts';
import { elapse } from '../../elapse.ts';
import { MemoryLogger } from '../actor/support.ts';

const message = new EncodedMessage('test.Message', Buffer.from('hello'));
const echo: ClusterKind = {
  names: 'Echo',
  create: () => ({
    receive(ctx: Context) {
      if (ctx.message instanceof EncodedMessage) ctx.respond(ctx.message);
    },
  }),
};

function clusterOf(t: TestContext, dialect: 'csharp' | 'go', network = new MemoryNetwork({ seed: 1 })) {
  const directory = new MemoryDirectory(network);
  const start = async ({ port = 0, ...options }: Partial<ClusterOptions> & { readonly port?: number }) => {
    const remote = { transport: network.transport(), port };
    const cluster = new Cluster({ dialect, cluster: 'test', types: ['test.Message'], provider: directory.provider, remote, ...options });
    t.after(() => cluster.leave());
    await cluster.join();
    return cluster;
  };
  return {
    network,
    member: (lookup?: LookupName) => start({ kinds: [echo], ...(lookup && { lookup }) }),
    client: (port?: number) => start({ role: 'client', ...(port && { port }) }),
    start,
  };
}
const call = (cluster: Cluster, identity: string, timeoutMs = 20_000) => cluster.request(identity, 'Echo', message, { timeoutMs });

describe('a client', () => {
  for (const [dialect, lookup] of [
    ['csharp', 'partition-identity'],
    ['csharp', 'partition-activator'],
    ['go', 'disthash'],
  ] as const) {
    it(`calls actors and is not in the member list (${lookup})`, async (t) => {
      const { member, client } = clusterOf(t, dialect);
      const hosts = [await member(lookup), await member(lookup)];
      const guest = await client();
      assert.deepEqual([guest.joined, guest.role, guest.lookup, guest.members.length], [true, 'client', lookup, 2]);
      await Promise.all(Array.from({ length: 50 }, (_, i) => call(guest, `${i}`)));
      await eventually(() => hosts.every(({ members }) => members.length === 2));
    });
  }

  it('waits for the first member, and uses the lookup of the members that replace all others', async (t) => {
    const { member, client } = clusterOf(t, 'csharp');
    const guest = await client();
    assert.deepEqual([guest.joined, guest.delay], [false, 'the cluster has no members yet']);
    for (const lookup of ['partition-identity', 'partition-activator'] as const) {
      const answer = call(guest, 'early').catch((error) => error.code);
      const host = await member(lookup);
      await eventually(() => guest.joined);
      assert.equal(guest.lookup, lookup);
      await answer;
      assert.ok((await call(guest, 'x')) instanceof EncodedMessage);
      await host.leave();
      await eventually(() => !guest.joined);
    }
  });

  it('does not keep the lookup of a member that has left since', async (t) => {
    const old = clusterOf(t, 'csharp');
    const [last] = (await old.member('partition-identity')).members;
    const [first] = (await clusterOf(t, 'csharp', old.network).member('partition-activator')).members;
    let list = (_members: readonly Member[]): void => {};
    const provider = {
      startClient: async ({ onMembers }: ClientStart) => {
        list = onMembers;
        list([last!, first!]);
      },
      deregister: async () => {},
      close: async () => {},
    } as unknown as ClusterProvider;
    const guest = await old.start({ role: 'client', provider: () => provider });
    assert.equal(guest.lookup, 'partition-identity');
    list([first!]);
    await eventually(() => assert.equal(guest.lookup, 'partition-activator'));
    await call(guest, 'x');
    // A new member with a wrong configuration changes nothing.
    const wrong = await old.member('partition-identity');
    list([first!, wrong.members.find(({ id }) => id === wrong.memberId)!]);
    // The client asks the members in a few round trips. These take longer.
    for (let i = 0; i < 20; i++)
      for (const member of guest.members) await guest.system.root.requestAsync(new PID(addressOf(member), '$pubsub-delivery'), new Touch());
    assert.equal(guest.lookup, 'partition-activator');
  });

  it('reports members that have crashed', async (t) => {
    const { network, member, client } = clusterOf(t, 'go');
    const host = await member();
    const guest = await client();
    await call(guest, 'x');
    network.cut(host.address, guest.address);
    await eventually(() => assert.deepEqual(guest.silentMembers, [host.address]));
  });

  it('logs the members that it cannot connect to, with the reason', async (t) => {
    const { member, start, network } = clusterOf(t, 'go');
    const host = await member();
    const logger = new MemoryLogger();
    const guest = await start({ role: 'client', logger });
    network.cut(guest.address, host.address);
    const isLogged = ({ level, message, fields }: (typeof logger.lines)[number]) =>
      level === 'warn' && message === `the member ${host.address} cannot be reached: calls to it fail` && fields['reason'] !== '';
    await eventually(() => assert.equal(logger.lines.filter(isLogged).length, 1));
  });

  it('names the members that do not reply, and calls them when they do', async (t) => {
    const { network, member, client } = clusterOf(t, 'go');
    const host = await member();
    network.cut(host.address, '127.0.0.1:20000');
    const guest = await client(20_000);
    assert.equal(guest.joined, false);
    assert.match(guest.delay ?? '', new RegExp(`cannot connect to ${host.address}`));
    network.heal();
    await call(guest, 'x');
    assert.equal(guest.joined, true);
  });

  it('waits until all members reply, because C# sends nothing for 3 s to an address where a process has ended', async (t) => {
    const { network, member, client } = clusterOf(t, 'csharp');
    const hosts = await Promise.all(Array.from({ length: 5 }, () => member()));
    network.drop(1, hosts[4]!.address, '127.0.0.1:20000');
    let replies = false;
    void elapse(2500, 'the member does not reply').then(() => {
      replies = true;
      network.heal();
    });
    assert.equal((await client(20_000)).joined, true);
    assert.equal(replies, true);
  });

  it('reports members whose connections are dead', async (t) => {
    const { network, member, client } = clusterOf(t, 'go');
    const host = await member();
    const guest = await client();
    await call(guest, 'x');
    network.drop(1, host.address, guest.address);
    await eventually(() => assert.deepEqual(guest.silentMembers, [host.address]));
    network.heal();
    await eventually(() => assert.deepEqual(guest.silentMembers, []));
    await call(guest, 'x');
  });

  it('is not a member because its role is misspelled', () => {
    const provider = new MemoryDirectory(new MemoryNetwork({ seed: 1 })).provider;
    for (const [wrong, right] of [
      ['rol', 'role'],
      ['listen', 'remote: { host, port, advertise }'],
    ] as const)
      assert.throws(() => new Cluster({ dialect: 'go', cluster: 'test', provider, [wrong]: 'client' }), {
        code: 'CONFIG_INVALID',
        message: `new Cluster: unknown option ${wrong}; did you mean ${right}?`,
      });
  });

  it('cannot host kinds', () => {
    const provider = new MemoryDirectory(new MemoryNetwork({ seed: 1 })).provider;
    const options = { dialect: 'go', cluster: 'test', provider, role: 'client', kinds: [echo] } as const;
    assert.throws(() => new Cluster(options), { code: 'CONFIG_INVALID', message: /a client hosts no kinds/ });
  });
});
