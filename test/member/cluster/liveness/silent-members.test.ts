import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { silentLogger } from '../../../../src/common/logger.ts';
import { SilentMembers } from '../../../../src/member/cluster/liveness/silent-members.ts';

const ADDRESS = '10.0.0.1:8090';

/** `isReachable`: whether the member answers a handshake. */
function setUp(isReachable: () => boolean, receivedFrom = () => 0) {
  const reconnects: number[] = [];
  const losses: number[] = [];
  let handshakes = 0;
  let ticks = 0;
  const members = new SilentMembers({
    remote: {
      identify: (_, signal) => {
        handshakes++;
        // Without an answer, the handshake is pending until it is aborted.
        return isReachable()
          ? Promise.resolve({ id: '', blocked: false })
          : new Promise((_, reject) => signal?.addEventListener('abort', () => reject(signal.reason)));
      },
      reconnect: () => void reconnects.push(ticks),
      receivedFrom,
    },
    random: Math.random,
    onLost: () => void losses.push(ticks),
    logger: silentLogger,
  });
  const tick = async (count: number) => {
    for (let i = 0; i < count; i++) {
      ticks++;
      members.tick();
      members.onRequest(ADDRESS);
      await turn();
    }
  };
  return { members, tick, reconnects, losses, handshakes: () => handshakes };
}

describe('members that do not reply to gossip', () => {
  it('keep their connections while they do not reply to a handshake either, because they may be frozen', async () => {
    const { members, tick, reconnects, handshakes } = setUp(() => false);
    await tick(200);
    assert.deepEqual(members.addresses, [ADDRESS]);
    assert.ok(handshakes() > 5);
    assert.deepEqual(reconnects, []);
  });

  it('count as lost after about 100 ticks, when the registration of a frozen member would have expired', async () => {
    const { tick, losses } = setUp(() => false);
    await tick(250);
    assert.deepEqual(losses, [101, 201]);
  });

  it('are reconnected soon after they become reachable', async () => {
    let isReachable = false;
    const { members, tick, reconnects } = setUp(() => isReachable);
    await tick(100);
    isReachable = true;
    await tick(30);
    assert.equal(reconnects.length, 1);
    members.onReply(ADDRESS);
    assert.deepEqual(members.addresses, []);
  });

  it('are reconnected at growing intervals while they still do not reply', async () => {
    const { tick, reconnects } = setUp(() => true);
    await tick(1000);
    const pauses = reconnects.slice(1).map((at, i) => at - (reconnects[i] as number));
    assert.ok(pauses.length < 15 && pauses.every((pause, i) => pause >= (pauses[i - 1] ?? 0)), `pauses of ${pauses}`);
  });

  it('count as busy instead of silent while they send much data, but only for a limited time', async () => {
    let received = 0;
    const { members, tick, handshakes, reconnects } = setUp(
      () => true,
      () => (received += 100_000),
    );
    await tick(100);
    assert.deepEqual([members.addresses, handshakes()], [[], 0]);
    await tick(200);
    assert.notEqual(reconnects.length, 0);
  });

  it('are not silent after a single lost request', async () => {
    const { members, tick, handshakes } = setUp(() => true);
    members.onRequest(ADDRESS);
    for (let i = 0; i < 100; i++) members.tick();
    assert.ok(members.isLate(ADDRESS));
    assert.deepEqual(members.addresses, []);
    members.onReply(ADDRESS);
    await tick(5);
    assert.equal(handshakes(), 0);
  });
});
