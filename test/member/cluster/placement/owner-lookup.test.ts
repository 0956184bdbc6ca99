import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { silentLogger } from '../../../../src/common/logger.ts';
import { eventually } from '../../../../src/kit/testkit/index.ts';
import { ActorSystem, type Context, EncodedMessage, PID, type Process, Stopped, senderOf } from '../../../../src/member/actor/index.ts';
import type { Cluster, ClusterInit, ClusterKind } from '../../../../src/member/cluster/index.ts';
import { MemberList } from '../../../../src/member/cluster/members/member-list.ts';
import { ownerLookup } from '../../../../src/member/cluster/placement/owner-lookup.ts';
import { dialects } from '../../../../src/member/dialects/index.ts';
import { TestCluster } from '../test-cluster.ts';

it('an activation is not used if the owner of the identity changes before the reply', async (t) => {
  const dialect = dialects.go;
  const system = new ActorSystem();
  t.after(() => system.shutdown());
  system.setAddress('gateway:1');
  const { hash } = dialect.topology;
  const members = new MemberList({ hash, selector: dialect.ownership.selector, logger: silentLogger, onTopology: () => {} });
  const member = (id: string) => ({ id, host: id, port: 1, kinds: ['Hello'] });
  members.update([member('old')]);
  const askers: PID[] = [];
  const wire: Process = { sendUserMessage: (_, message) => void askers.push(senderOf(message)!), sendSystemMessage: () => {} };
  system.registry.registerResolver(() => wire);
  const finder = ownerLookup(dialect, members).createFinder!({ system, members, trustAsActor: () => {} });
  const find = async (beforeReply = () => {}) => {
    const found = finder.find('x', 'Hello');
    beforeReply();
    system.root.send(askers.pop()!, dialect.placement.reply({ pid: new PID('old:1', 'x$1') }));
    return (await found).status;
  };
  assert.equal(await find(), 'OK');
  assert.equal(await find(() => members.update([member('new')])), 'UNAVAILABLE');
});

for (const dialect of ['csharp', 'go'] as const)
  describe(`a call from the ${dialect} member that owns the identity`, () => {
    const call = new EncodedMessage('test.Call', new Uint8Array());

    /** Members that host the kind Echo. An actor ends when `mayEnd` settles. */
    function setUp(t: TestContext, mayEnd?: Promise<void>) {
      const testCluster = new TestCluster({ dialect, types: [call.typeName], logger: silentLogger });
      t.after(() => testCluster.close());
      const running: ClusterInit[] = [];
      const create: ClusterKind['create'] = (init) => {
        assert.ok(!running.some(({ identity }) => identity === init.identity), `two activations of ${init.identity}`);
        running.push(init);
        return {
          async receive(ctx: Context) {
            if (ctx.message instanceof EncodedMessage) ctx.respond(new EncodedMessage(call.typeName, Buffer.from(init.cluster.address)));
            if (!(ctx.message instanceof Stopped)) return;
            await mayEnd;
            running.splice(running.indexOf(init), 1);
          },
        };
      };
      const join = (kind: Partial<ClusterKind> = {}) => testCluster.join({ kinds: [{ names: 'Echo', create, ...kind }] });
      return { running, join };
    }
    /** Returns the address of the member that has replied. */
    const locate = async (from: Cluster, identity: string) =>
      Buffer.from(((await from.request(identity, 'Echo', call)) as EncodedMessage).data).toString();

    it('creates the actor at once, and needs no entry in the PID cache', async (t) => {
      const { running, join } = setUp(t);
      const host = await join();
      const size = host.pidCacheSize;
      const replies = [locate(host, 'Roger'), locate(host, 'Roger')];
      assert.equal(running.length, 1);
      assert.deepEqual(await Promise.all(replies), [host.address, host.address]);
      assert.equal(host.pidCacheSize, size);
    });

    it('waits until the last activation has ended', async (t) => {
      let end = () => {};
      const { running, join } = setUp(t, new Promise((resolve) => (end = resolve)));
      const host = await join();
      await locate(host, 'Roger');
      const [first] = running;
      host.system.root.stop(first!.self);
      const isStopping = () => host.system.registry.describe(first!.self.id)?.includes('Stopping');
      await eventually(() => assert.ok(isStopping()));
      const reply = locate(host, 'Roger');
      assert.deepEqual(running, [first]);
      end();
      assert.equal(await reply, host.address);
      assert.notEqual(running[0], first);
    });

    it('goes to the new owner after the members have changed', async (t) => {
      const { running, join } = setUp(t);
      const host = await join();
      const identities = Array.from({ length: 20 }, (_, i) => `actor-${i}`);
      await Promise.all(identities.map((identity) => locate(host, identity)));
      const other = await join();
      await eventually(() => assert.equal(host.members.length, 2));
      const moved = identities.filter((identity) => host.ownerOf(identity, 'Echo') === other.address);
      assert.ok(moved.length > 0);
      for (const identity of moved) assert.equal(await locate(host, identity), other.address);
      assert.equal(running.length, identities.length);
    });

    it('creates nothing while the member leaves', async (t) => {
      const { running, join } = setUp(t);
      const host = await join();
      await host.stopActivations();
      await assert.rejects(host.request('Roger', 'Echo', call, { timeoutMs: 100 }), { code: 'UNREACHABLE' });
      assert.deepEqual(running, []);
    });

    it('works in the constructor of an actor, even for the same actor', async (t) => {
      const { join } = setUp(t);
      const created: number[] = [];
      const replies: Promise<unknown>[] = [];
      const host = await join({
        create: ({ cluster, identity }) => {
          const n = created.push(Number(identity));
          if (n <= 100) replies.push(cluster.request(identity, 'Echo', call), cluster.request(`${n}`, 'Echo', call));
          return { receive: (ctx) => void (ctx.message instanceof EncodedMessage && ctx.respond(ctx.message)) };
        },
      });
      await host.request('0', 'Echo', call);
      await eventually(() => assert.equal(replies.length, 200));
      await Promise.all(replies);
      assert.deepEqual(created, [...new Set(created)]);
    });
  });
