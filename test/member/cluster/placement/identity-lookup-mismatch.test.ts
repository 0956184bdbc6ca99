import assert from 'node:assert/strict';
import { after, before, describe, it, type TestContext } from 'node:test';
import { ConsulServer, eventually, Peer, skipWithout } from '../../../../src/kit/testkit/index.ts';
import { Cluster, type ClusterOptions } from '../../../../src/member/cluster/index.ts';
import type { LookupName } from '../../../../src/member/dialects/index.ts';
import { consul } from '../../../../src/member/providers/consul/index.ts';
import { LinesLogger } from '../../providers/lines-logger.ts';

// Regression: after a member with another identity lookup had joined, C# members activated nothing until it left.
describe('a new member', { concurrency: 3 }, () => {
  let server: ConsulServer;
  before(async () => {
    server = await ConsulServer.start();
  });
  after(() => server.stop());

  const member = (t: TestContext, cluster: string, options: Partial<ClusterOptions> = {}) => {
    const made = new Cluster({ dialect: 'csharp', cluster, provider: consul({ url: server.url }), ...options });
    t.after(() => made.leave());
    return made;
  };
  const startPeer = async (t: TestContext, cluster: string, lookup: LookupName) => {
    const flags = ['--lookup', lookup.replace('partition-', ''), '--consul-ttl', '40000'];
    const peer = await Peer.start({ kind: 'csharp', cluster, consulUrl: server.url, kinds: ['Hello'], flags });
    t.after(() => peer.kill9());
    await peer.ready;
    return peer;
  };
  const refusal = (lookup: LookupName) => ({ code: 'CONFIG_INVALID', message: new RegExp(`lookup ${lookup}, not \\S+: remove [^,]*$`) });

  for (const [theirs, wrong] of [
    ['partition-identity', 'partition-activator'],
    ['partition-activator', 'partition-identity'],
  ] as const) {
    it(`uses the lookup ${theirs} of the existing members, and cannot join with ${wrong}`, async (t) => {
      const first = member(t, theirs, { lookup: theirs });
      await first.join();
      await assert.rejects(member(t, theirs, { lookup: wrong }).join(), refusal(theirs));
      assert.equal(first.members.length, 1);
      const second = member(t, theirs);
      await second.join();
      assert.equal(second.lookup, theirs);
    });

    it(`uses the lookup ${theirs} of C# members, and cannot join with ${wrong}`, { skip: skipWithout('csharp') }, async (t) => {
      const cluster = `csharp-${theirs}`;
      const peer = await startPeer(t, cluster, theirs);
      await assert.rejects(member(t, cluster, { lookup: wrong }).join(), refusal(theirs));
      const second = member(t, cluster);
      await second.join();
      assert.equal(second.lookup, theirs);
      await peer.call('request', { kind: 'Hello', identity: 'Roger', type: 'hello.HelloRequest', json: { name: 'x' }, timeoutMs: 20_000 });
    });
  }

  it('waits for a reply before it registers, if the other members are busy', { skip: skipWithout('csharp') }, async (t) => {
    const peer = await startPeer(t, 'busy', 'partition-identity');
    const logger = new LinesLogger();
    peer.process.signal('SIGSTOP');
    const joining = member(t, 'busy', { lookup: 'partition-activator', logger }).join();
    joining.catch(() => {});
    await eventually(() => logger.count(/^warn: checking the other members fails/) === 1);
    peer.process.signal('SIGCONT');
    await assert.rejects(joining, refusal('partition-identity'));
  });

  it('leaves again if members that join later use another lookup', { skip: skipWithout('csharp') }, async (t) => {
    const reasons: string[] = [];
    const first = member(t, 'later', { onEvicted: (reason) => void reasons.push(reason) });
    await first.join();
    assert.equal(first.lookup, 'partition-identity');
    await startPeer(t, 'later', 'partition-activator');
    await eventually(() => assert.match(reasons.join(), /use the identity lookup partition-activator, not partition-identity/));
  });
});
