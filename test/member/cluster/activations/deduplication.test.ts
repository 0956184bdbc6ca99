import assert from 'node:assert/strict';
import { after, describe, it, type TestContext } from 'node:test';
import { eventually } from '../../../../src/kit/testkit/index.ts';
import { ActorSystem, type Context, MessageEnvelope, PID, Props, Started } from '../../../../src/member/actor/index.ts';
import { deduplicating } from '../../../../src/member/cluster/activations/deduplication.ts';
import type { Cluster, ClusterInit } from '../../../../src/member/cluster/index.ts';
import { RequestOrigins } from '../../../../src/member/remote/request-origins.ts';
import { heapBytes } from '../../../heap-bytes.ts';
import { ManualClock, MemoryLogger, quiet } from '../../actor/support.ts';
import { TestCluster } from '../test-cluster.ts';

/** The sender of a request, as a stream delivers it. */
function senderOf({ address, id }: PID, requestId: number, systemId = 'bob'): PID {
  return new PID(address, id, requestId, new RequestOrigins(systemId, address).of(address, id, requestId, undefined));
}

/** Starts an actor that records its messages. Duplicates must not reach it. */
function startActor(
  t: TestContext,
  windowMs: number,
  receive: (ctx: Context, seen: unknown[]) => void = (ctx, seen) => void seen.push(ctx.message),
) {
  const clock = new ManualClock();
  const logger = new MemoryLogger();
  const system = new ActorSystem({ clock, logger });
  t.after(() => system.shutdown());
  const seen: unknown[] = [];
  const members = new Map([['10.0.0.1:1', 'bob']]);
  const create = () => ({ receive: (ctx: Context) => void (ctx.message instanceof Started || receive(ctx, seen)) });
  const kind = deduplicating({ names: 'Once', create, deduplicationWindowMs: windowMs }, (address) => members.has(address));
  const pid = system.root.spawn(Props.fromProducer(() => kind.create({} as ClusterInit)));
  const ask = async (message: string, requestId: number, from = new PID('10.0.0.1:1', '$17')) => {
    system.root.send(pid, new MessageEnvelope(message, senderOf(from, requestId, members.get(from.address))));
    await quiet();
  };
  return { ask, seen, clock, logger, members, system, pid };
}

describe('a kind with deduplication', () => {
  it('drops a request with the same sender and request id', async (t) => {
    const { ask, seen } = startActor(t, 60_000);
    await ask('a', 5);
    await ask('a again', 5);
    await ask('b', 6);
    await ask('c', 5, new PID('10.0.0.1:1', '$18'));
    await ask('d', 5, new PID('10.0.0.2:1', '$17'));
    assert.deepEqual(seen, ['a', 'b', 'c', 'd']);
  });

  it('accepts every request that has no request id or no sender, because it cannot recognize duplicates of such a request', async (t) => {
    const { ask, seen, system, pid } = startActor(t, 60_000);
    await ask('a', 0);
    await ask('b', 0);
    system.root.send(pid, 'c');
    system.root.send(pid, 'c');
    await quiet();
    assert.deepEqual(seen, ['a', 'b', 'c', 'c']);
  });

  it('remembers a request for at least the configured time and at most twice that time', async (t) => {
    const { ask, seen, clock } = startActor(t, 1000);
    await ask('first', 1);
    clock.advance(900);
    await ask('a', 5);
    clock.advance(1000);
    await ask('a again', 5);
    clock.advance(1000);
    await ask('a once more', 5);
    assert.deepEqual(seen, ['first', 'a', 'a once more']);
  });

  it('treats a new process at the same address as another sender', async (t) => {
    const { ask, seen, members } = startActor(t, 60_000);
    await ask('a', 5);
    members.set('10.0.0.1:1', 'eve');
    await ask('b', 5);
    assert.deepEqual(seen, ['a', 'b']);
  });

  it('limits the number of remembered requests', async (t) => {
    const { ask, seen, system, pid } = startActor(t, 60_000);
    const one = new PID('10.0.0.1:1', '$17');
    await ask('a', 1);
    for (let i = 2; i <= 20_001; i++) system.root.send(pid, new MessageEnvelope('b', senderOf(one, i)));
    await eventually(() => seen.length === 20_001);
    await ask('a again', 1);
    await ask('last again', 20_001);
    assert.equal(seen.length, 20_002);
  });

  it('remembers senders with long names in limited memory, and forgets them when their time is over', async (t) => {
    const { seen, clock, logger, system, pid } = startActor(t, 60_000);
    const before = heapBytes();
    for (let i = 1; i <= 20_000; i++) {
      const stranger = senderOf(new PID('10.0.0.9:1', Buffer.alloc(4000, 'n').toString()), i);
      system.root.send(pid, new MessageEnvelope('a', stranger));
      if (i % 1000 === 0) await eventually(() => seen.length === i);
    }
    const heldMiB = () => (heapBytes() - before) / 1024 / 1024;
    assert.ok(heldMiB() < 48, `${heldMiB()} MiB`);
    assert.equal(logger.lines.filter(({ message }) => message.startsWith('duplicate requests may')).length, 1);
    clock.advance(120_000);
    await eventually(() => assert.ok(heldMiB() < 8, `${heldMiB()} MiB are still in use`));
  });

  it('logs repeated requests in one short line', async (t) => {
    const { ask, logger } = startActor(t, 60_000);
    for (let i = 0; i < 10; i++) await ask('a', 5, new PID('10.0.0.9:1', 'n'.repeat(4000)));
    assert.equal(logger.lines.length, 1);
    assert.ok(JSON.stringify(logger.lines).length < 1000);
  });

  it('does not drop a stashed message when it is handled again', async (t) => {
    let ready = false;
    const { ask, seen } = startActor(t, 60_000, (ctx, kept) => {
      if (ctx.message === 'ready') ready = true;
      if (!ready) return ctx.stash();
      kept.push(ctx.message);
      ctx.unstashAll();
    });
    await ask('a', 5);
    await ask('a again', 5);
    await ask('ready', 6);
    assert.deepEqual(seen, ['ready', 'a']);
  });
});

for (const dialect of ['csharp', 'go'] as const) {
  describe(`a ${dialect} member that hosts a kind with deduplication`, () => {
    const testCluster = new TestCluster({ dialect });
    after(() => testCluster.close());

    it('drops a duplicate request', async () => {
      const seen: PID[] = [];
      const create = () => ({
        receive: (ctx: Context) => {
          if (ctx.sender === undefined) return;
          seen.push(ctx.sender);
          ctx.respond('done');
        },
      });
      const host = (await testCluster.join({ kinds: [{ names: 'Once', create, deduplicationWindowMs: 60_000 }] })) as Cluster;
      assert.equal(await host.request('Roger', 'Once', 'a'), 'done');
      assert.equal(await host.request('Roger', 'Once', 'b'), 'done');
      const { pid } = await host.get('Roger', 'Once');
      host.system.root.send(pid as PID, new MessageEnvelope('a', seen[0]));
      assert.equal(await host.request('Roger', 'Once', 'c'), 'done');
      assert.equal(seen.length, 3);
    });
  });
}
