import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import type { RunningGateway } from '../../src/index.ts';
import { ConsulServer, eventually, freePort, Peer, skipWithout } from '../../src/kit/testkit/index.ts';
import { Cluster } from '../../src/member/cluster/index.ts';
import { consul } from '../../src/member/providers/consul/index.ts';
import { fixed } from '../../src/member/providers/static/index.ts';
import { elapse } from '../elapse.ts';
import { Rig } from '../gateway/rig.ts';
import { hello } from '../member/remote/nodes.ts';
import { RecordedNetwork } from '../member/replay/harness.ts';

const TIMEOUT = { timeoutMs: 60_000 };

/** Lets each peer activate new identities, one after the other, until `stop`. */
class Load {
  readonly failures: string[] = [];
  answered = 0;
  readonly #stop = new AbortController();
  readonly #done: Promise<unknown>;

  constructor(peers: readonly Peer[]) {
    this.#done = Promise.all(peers.map((peer, i) => this.#call(peer, i)));
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#done;
  }

  async #call(peer: Peer, caller: number): Promise<void> {
    for (let i = 0; !this.#stop.signal.aborted; i++) {
      const name = `new-${caller}-${i}`;
      const fields = { kind: 'Hello', identity: name, type: 'hello.HelloRequest', json: { name }, raw: true, timeoutMs: 20_000 };
      await peer.call('request', fields, 60_000).then(
        () => this.answered++,
        (error) => this.failures.push(String(error)),
      );
      await elapse(20, 'the pace of the load');
    }
  }
}

// If a member in the member list cannot be reached, C# members with PartitionIdentity activate no new actors.
describe('C# members with PartitionIdentity while gateways advertise wrong addresses', { skip: skipWithout('csharp') }, () => {
  let rig: Rig;
  let peers: readonly Peer[];
  before(async () => {
    rig = await Rig.start();
    const start = () => rig.peer('csharp', 'orders', { kinds: ['Hello'], flags: ['--lookup', 'identity'] });
    peers = await Promise.all([start(), start()]);
    for (const peer of peers) {
      const hasConsensus = async () => (await peer.call<{ topologyConsensus: { reached: boolean } }>('state')).topologyConsensus.reached;
      await eventually(async () => (await members(peer)) === 2 && hasConsensus(), TIMEOUT);
    }
  });
  after(() => rig.close());

  const members = async (peer: Peer) => (await peer.call<{ members: unknown[] }>('members')).members.length;

  function start(advertise?: string): Promise<RunningGateway> {
    const settings = { dialect: 'csharp', cluster: 'orders', role: 'member', lookup: 'partition-identity', advertise };
    return rig.gateway({ memberships: [rig.membership('dotnet', settings)], schemas: [] });
  }

  it('keep activating new identities', async () => {
    const load = new Load(peers);
    const wrong = ['gateway.invalid:8090', `127.0.0.1:${await freePort()}`, (await peers[0]!.ready).address];
    for (const address of [...wrong, ...wrong]) {
      const { answered } = load;
      const gateway = await start(address);
      const { ready, detail } = gateway.status().memberships['dotnet']!;
      assert.equal(ready, false);
      assert.match(detail, new RegExp(`${address}.*memberships\\[\\]\\.advertise`));
      await eventually(() => load.answered > answered, TIMEOUT);
      for (const peer of peers) assert.equal(await members(peer), 2);
      await gateway.close();
    }
    await load.stop();
    assert.deepEqual(load.failures, []);
  });

  it('accept a gateway that they can reach', async () => {
    const gateway = await start();
    assert.ok(gateway.status().ready);
    await eventually(async () => (await members(peers[0]!)) === 3, TIMEOUT);
    const load = new Load(peers);
    await eventually(() => load.answered > 10, TIMEOUT);
    await load.stop();
    await gateway.drain();
    await gateway.close();
  });

  it('share no actors with a member that they do not list', async (t) => {
    const addresses = await Promise.all(peers.map(async ({ ready }) => (await ready).address));
    const hosted: string[] = [];
    const unlisted = new Cluster({
      dialect: 'csharp',
      cluster: 'orders',
      provider: fixed({ members: addresses.map((address) => ({ address, kinds: ['Hello'] })) }),
      kinds: [{ names: 'Hello', create: ({ identity }) => ({ receive: () => void hosted.push(identity) }) }],
    });
    t.after(() => unlisted.leave());
    await unlisted.join();
    assert.match(unlisted.obstacle ?? '', /do not list/);
    for (let i = 0; i < 24; i++) await unlisted.request(`shared-${i}`, 'Hello', hello('you'), { timeoutMs: 20_000 });
    assert.deepEqual(hosted, []);
  });
});

describe('a member does not register', { concurrency: true }, () => {
  for (const kind of ['csharp', 'go-p', 'go-s'] as const) {
    it(`if a ${kind} member cannot connect to it`, { skip: skipWithout(kind) }, async (t) => {
      const server = await ConsulServer.start();
      const flags = kind === 'csharp' ? [] : ['--ttl', '15s'];
      const peer = await Peer.start({ kind, cluster: 'unreachable', consulUrl: server.url, kinds: ['Hello'], flags });
      t.after(async () => {
        await peer.stop();
        await server.stop();
      });
      const { address } = await peer.ready;
      // Go registers in the background.
      await eventually(async () => (await peer.call<{ members: unknown[] }>('members')).members.length === 1);
      const unreachable = new Cluster({
        dialect: kind === 'csharp' ? 'csharp' : 'go',
        cluster: 'unreachable',
        provider: consul({ url: server.url }),
        // Only the member itself can connect to this address, as behind a firewall.
        remote: { transport: new RecordedNetwork(), advertise: 'gateway.invalid:8090' },
      });
      await assert.rejects(unreachable.join(), { code: 'UNREACHABLE', message: new RegExp(`cannot be reached by ${address}`) });
      assert.equal((await peer.call<{ members: unknown[] }>('members')).members.length, 1);
    });
  }
});
