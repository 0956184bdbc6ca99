// A member with `hostTopics: true` has the kinds of a C# or Go member. test/interop/topic-store.test.ts has a real one.
import assert from 'node:assert/strict';
import { after, describe, it } from 'node:test';
import { silentLogger } from '../../../../src/common/logger.ts';
import { eventually, freePort } from '../../../../src/kit/testkit/index.ts';
import { EncodedMessage } from '../../../../src/member/actor/index.ts';
import { Cluster, type ClusterKind, ClusterTopology } from '../../../../src/member/cluster/index.ts';
import { PubSubBatch, SubscribeRequest } from '../../../../src/member/dialects/index.ts';
import { fixed } from '../../../../src/member/providers/static/index.ts';
import { HELLO_TYPES, hello } from '../../remote/nodes.ts';
import { TestCluster } from '../test-cluster.ts';

const TOPICS = Array.from({ length: 10 }, (_, i) => `t${i * 7919}`);
const LIMIT = { timeoutMs: 30_000 };

describe('who hosts topics', { concurrency: true }, () => {
  for (const options of [{ dialect: 'go' }, { dialect: 'csharp' }, { dialect: 'csharp', lookup: 'partition-activator' }] as const)
    it(`fallback topics work until a member hosts topics, and never again: ${Object.values(options)}`, async (t) => {
      const testCluster = new TestCluster({ ...options, types: HELLO_TYPES, logger: silentLogger });
      t.after(() => testCluster.close());
      const received = new Set<string>();
      const listener: ClusterKind = {
        names: 'Listener',
        create: ({ identity }) => ({ receive: ({ message }) => void (message instanceof EncodedMessage && received.add(identity)) }),
      };
      const member = await testCluster.join({ kinds: [listener] });
      const other = await testCluster.join();
      await member.consensus();
      const publishToAll = async () => {
        received.clear();
        for (const topic of TOPICS) await other.pubSub.publish(topic, hello('a'));
        await eventually(() => received.size === 2 * TOPICS.length, { timeoutMs: 2000 });
      };
      await assert.rejects(member.pubSub.publish('nobody', hello('a')), { code: 'UNREACHABLE', message: /hostTopics/ });
      for (const topic of TOPICS) {
        await member.pubSub.subscribe(topic, { kind: 'Listener', identity: topic });
        await member.pubSub.subscribe(topic, () => void received.add(`handler of ${topic}`));
      }
      await eventually(publishToAll, LIMIT);

      // Both publish at the moment when they see the host. The one with the fallback topic must wait until the subscriptions have moved.
      const early: Promise<unknown>[] = [];
      received.clear();
      for (const each of [member, other]) {
        const own = TOPICS.filter((topic) => each.ownerOf(topic, 'protogate-topic') === each.address);
        const unsubscribe = each.system.eventStream.subscribe(ClusterTopology, () => {
          if (each.pubSub.usesFallback) return;
          unsubscribe();
          queueMicrotask(() => early.push(...own.map((topic) => each.pubSub.publish(topic, hello('a'), LIMIT))));
        });
      }
      const host = await testCluster.join({ hostTopics: true });
      await eventually(() => early.length === TOPICS.length, LIMIT);
      await Promise.all(early);
      await eventually(
        () =>
          assert.deepEqual(
            TOPICS.filter((topic) => !received.has(topic)),
            [],
          ),
        { timeoutMs: 10_000 },
      );
      await eventually(publishToAll, LIMIT);
      for (const topic of TOPICS) assert.equal((await member.get(topic, 'prototopic')).pid?.address, host.address);

      await host.leave();
      await assert.rejects(member.pubSub.publish('t0', hello('a')), { code: 'NO_SUCH_KIND', message: /hostTopics.* without role: client/ });
      await assert.rejects(
        member.pubSub.subscribe('t0', () => {}),
        { code: 'NO_SUCH_KIND' },
      );
      // These are the requests of a process that has not seen the host.
      const subscribe = new SubscribeRequest({ kind: 'Listener', identity: 'late' });
      await assert.rejects(member.request('t0', 'protogate-topic', subscribe, { timeoutMs: 500 }));
      assert.equal(((await member.request('t0', 'protogate-topic', new PubSubBatch([hello('a')]))) as { status: number }).status, 1);
    });

  it('hostTopics: false uses no fallback, and a client cannot host topics', async (t) => {
    const testCluster = new TestCluster({ dialect: 'csharp', logger: silentLogger });
    t.after(() => testCluster.close());
    const { pubSub } = await testCluster.join({ hostTopics: false });
    await assert.rejects(
      pubSub.subscribe('t', () => {}),
      { code: 'NO_SUCH_KIND' },
    );
    await assert.rejects(testCluster.join({ role: 'client', hostTopics: true }), { code: 'CONFIG_INVALID' });
  });

  it('a static list knows which members host topics', async () => {
    const ports = [await freePort(), await freePort()];
    const provider = fixed({ members: ports.map((port) => `127.0.0.1:${port}`), refreshMs: 100 });
    const members = [undefined, true].map(
      (hostTopics, i) =>
        new Cluster({ dialect: 'csharp', cluster: 'c', provider, hostTopics, remote: { port: ports[i]! }, logger: silentLogger }),
    );
    after(() => Promise.all(members.map((member) => member.leave())));
    await Promise.all(members.map((member) => member.join()));
    for (const { memberId: own } of members) {
      const kindsAt = (at: Cluster) => at.members.find(({ id }) => id === own)?.kinds;
      await eventually(
        () => assert.deepEqual(members.map(kindsAt), Array(2).fill([own === members[0]?.memberId ? 'protogate-topic' : 'prototopic'])),
        LIMIT,
      );
    }
  });
});
