import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { silentLogger } from '../../../../src/common/logger.ts';
import { eventually, ManualClock } from '../../../../src/kit/testkit/index.ts';
import { ActorSystem, type PID, Props } from '../../../../src/member/actor/index.ts';
import { asRefusal, RefusalReply } from '../../../../src/member/cluster/calls/outcome.ts';
import { PidCache } from '../../../../src/member/cluster/calls/pid-cache.ts';
import { ClusterRequests } from '../../../../src/member/cluster/calls/request.ts';
import { MemberList } from '../../../../src/member/cluster/members/member-list.ts';
import { dialects, type LookupResult } from '../../../../src/member/dialects/index.ts';

const dialect = dialects.go;

/** Creates requests with a manual clock and a lookup whose answer the test sets. */
function setUp(t: { after(end: () => unknown): void }) {
  const clock = new ManualClock();
  const system = new ActorSystem({ clock });
  t.after(() => system.shutdown());
  system.setAddress('127.0.0.1:1');
  const members = new MemberList({
    hash: dialect.topology.hash,
    selector: dialect.ownership.selector,
    logger: silentLogger,
    onTopology: () => {},
  });
  members.update([{ id: system.id, host: '127.0.0.1', port: 1, kinds: ['Person'] }]);
  const owner = { answer: { status: 'UNAVAILABLE' } as LookupResult, lookups: 0, hasEnded: false };
  const requests = new ClusterRequests({
    system,
    members,
    onMissing() {},
    grain: dialect.grain,
    hasEnded: () => owner.hasEnded,
    cache: new PidCache(10),
    findHere: () => undefined,
    find: async () => {
      owner.lookups++;
      return owner.answer;
    },
  });
  const spawn = (answer: (sender: PID) => void) => {
    const got: unknown[] = [];
    const pid = system.root.spawn(
      Props.fromFunction((ctx) => {
        if (ctx.sender === undefined) return;
        got.push(ctx.message);
        answer(ctx.sender);
      }),
    );
    return { pid, got };
  };
  return { clock, system, owner, requests, spawn };
}

describe('a cluster request', () => {
  it('ends when its member has left, and does not look for an activation until its deadline', async (t) => {
    const { owner, requests } = setUp(t);
    const reply = requests.request('Roger', 'Person', 'hi', { timeoutMs: 60_000 });
    owner.hasEnded = true;
    await assert.rejects(reply, { code: 'STOPPED' });
  });

  it('is not sent again to a slow actor as long as the owner of the identity returns the same activation', async (t) => {
    const { clock, system, owner, requests, spawn } = setUp(t);
    const senders: PID[] = [];
    const slow = spawn((sender) => void senders.push(sender));
    owner.answer = { status: 'OK', pid: slow.pid };
    const answer = requests.request('Roger', 'Person', 'hi', { timeoutMs: 60_000 });
    await eventually(() => assert.equal(senders.length, 1));
    for (let passed = 0; passed < 20_000; passed += 500) {
      clock.advance(500);
      await new Promise((resolve) => setImmediate(resolve));
    }
    assert.deepEqual([slow.got, owner.lookups], [['hi'], 1 + 4]);
    system.root.send(senders[0] as PID, 'at last');
    assert.equal(await answer, 'at last');
    clock.advance(500);
    assert.equal(clock.running, 0, 'no timer keeps the process alive');
  });

  it('fails if a header is not a string', async (t) => {
    const { owner, requests } = setUp(t);
    const headers = { user: 'Ann', userId: 42 as unknown as string };
    await assert.rejects(requests.request('Roger', 'Person', 'hi', { headers, signal: AbortSignal.timeout(5000) }), {
      code: 'BAD_REQUEST',
      message: /"userId".*not number/,
    });
    assert.equal(owner.lookups, 0);
  });

  it('is sent to the new activation when the owner of the identity returns another activation', async (t) => {
    const { clock, system, owner, requests, spawn } = setUp(t);
    const lost = spawn(() => {});
    const found = spawn((sender) => system.root.send(sender, 'here'));
    owner.answer = { status: 'OK', pid: lost.pid };
    const answer = requests.request('Roger', 'Person', 'hi', { timeoutMs: 60_000 });
    await eventually(() => assert.equal(lost.got.length, 1));
    owner.answer = { status: 'OK', pid: found.pid };
    for (let passed = 0; passed < 6_000; passed += 500) clock.advance(500);
    assert.equal(await answer, 'here');
  });

  for (const status of ['TIMEOUT', 'UNAVAILABLE'] as const)
    it(`looks up the actor again after ${status}`, async (t) => {
      const { system, owner, requests, spawn } = setUp(t);
      const found = spawn((sender) => system.root.send(sender, 'here'));
      owner.answer = { status };
      const answer = requests.request('Roger', 'Person', 'hi', { timeoutMs: 60_000 });
      await eventually(() => assert.ok(owner.lookups > 0, 'no lookup'));
      owner.answer = { status: 'OK', pid: found.pid };
      assert.equal(await answer, 'here');
    });

  it('does not ask the owner again if the deadline is earlier than the next check', async (t) => {
    const { clock, owner, requests, spawn } = setUp(t);
    const silent = spawn(() => {});
    owner.answer = { status: 'OK', pid: silent.pid };
    const answer = assert.rejects(requests.request('Roger', 'Person', 'hi', { timeoutMs: 4000 }), { code: 'TIMEOUT' });
    await eventually(() => assert.equal(silent.got.length, 1));
    for (let passed = 0; passed < 6_000; passed += 500) clock.advance(500);
    await answer;
    assert.equal(owner.lookups, 1);
  });

  it('names the member that did not activate the actor', async (t) => {
    const { clock, owner, requests } = setUp(t);
    owner.answer = { status: 'TIMEOUT', why: '127.0.0.1:2 did not reply' };
    const answer = assert.rejects(requests.request('Roger', 'Person', 'hi', { timeoutMs: 1000 }), {
      code: 'UNREACHABLE',
      message: 'no activation of Person/Roger: 127.0.0.1:2 did not reply',
    });
    await eventually(() => assert.equal(owner.lookups, 1));
    clock.advance(1000);
    await answer;
  });

  it('is not sent if the lookup has taken until the deadline', async (t) => {
    const { owner, requests, spawn } = setUp(t);
    const actor = spawn(() => {});
    owner.answer = { status: 'OK', pid: actor.pid };
    await assert.rejects(requests.request('Roger', 'Person', 'hi', { timeoutMs: 0 }), { code: 'UNREACHABLE' });
    assert.deepEqual(actor.got, []);
  });

  it('takes a refusal only from the activation that it has asked', async (t) => {
    const { system, owner, requests, spawn } = setUp(t);
    const error = dialect.grain.errorReply({ reason: 'SHED', message: 'full', metadata: {} });
    const inner = spawn((sender) => system.root.send(sender, asRefusal(error, inner.pid)));
    owner.answer = { status: 'OK', pid: inner.pid };
    const refusal = await requests.request('inner', 'Person', 'hi');
    assert.ok(refusal instanceof RefusalReply);
    for (const [identity, reply] of Object.entries({ object: refusal, header: asRefusal(error, inner.pid) })) {
      owner.answer = { status: 'OK', pid: spawn((sender) => system.root.send(sender, reply)).pid };
      assert.ok(!((await requests.request(identity, 'Person', 'hi')) instanceof RefusalReply), identity);
    }
  });

  it('is sent again when its member is lost, unless `resend` is false', async (t) => {
    const { system, owner, requests, spawn } = setUp(t);
    const lost = spawn(() => {});
    const found = spawn((sender) => system.root.send(sender, 'here'));
    owner.answer = { status: 'OK', pid: lost.pid };
    const again = requests.request('Roger', 'Person', 'hi');
    const once = assert.rejects(requests.request('Roger', 'Person', 'hi', { resend: false }), { code: 'UNREACHABLE' });
    await eventually(() => assert.equal(lost.got.length, 2));
    owner.answer = { status: 'OK', pid: found.pid };
    requests.addressLost(system.address, 'lost by the test');
    assert.equal(await again, 'here');
    await once;
  });
});
