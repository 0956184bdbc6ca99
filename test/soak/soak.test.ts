// A gateway process in a cluster of each peer type, under steady load. `npm run soak` runs for ten minutes.

import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { describe, it } from 'node:test';
import { headers } from 'nats';
import { availablePeers, type Peer, type PeerKind } from '../../src/kit/testkit/index.ts';
import { elapse } from '../elapse.ts';
import { Rig } from '../gateway/rig.ts';
import { leftOutSoak } from './short-runs.ts';

const SECONDS = Number(process.env['SOAK_SECONDS'] ?? 8);
const REQUESTS_PER_SECOND = 300;
/** In the last quarter of a long run, resident memory may be at most this many times as large as in the first quarter. */
const MAX_GROWTH = 1.15;

interface MemberRow {
  readonly membership: string;
  readonly id: string;
  readonly address: string;
  readonly self: boolean;
}

describe('a gateway stays a member and replies to all requests', { skip: leftOutSoak('soak') }, () => {
  const present = availablePeers().filter((peer) => peer.absent === undefined);
  for (const { kind, absent } of availablePeers()) if (absent !== undefined) it(`not available: ${kind}`, { skip: absent }, () => {});

  it(`for ${SECONDS} s at ${REQUESTS_PER_SECOND} requests per second`, {
    skip: present.length === 0 && 'no peer is available',
  }, async (context) => {
    const rig = await Rig.forTest(context);
    const peers = new Map<PeerKind, Peer[]>();
    const startPair = async ({ kind }: { kind: PeerKind }) =>
      peers.set(kind, await Promise.all([0, 1].map(() => rig.peer(kind, kind, { kinds: ['Hello', 'Counter'] }))));
    await Promise.all(present.map(startPair));
    const memberships = present.map(({ kind }) => rig.membership(kind, { dialect: kind === 'csharp' ? 'csharp' : 'go', role: 'member' }));
    const gateway = await rig.gatewayProcess({ memberships, nats: {}, http: {} });
    const members = async () => (await (await fetch(`http://${gateway.addresses.http}/v1/members`)).json()) as MemberRow[];
    const before = await members();
    const nats = await rig.connect();
    const memory: number[] = [];
    const failures: string[] = [];
    let answered = 0;
    const deadline = performance.now() + SECONDS * 1000;
    for (let tick = 0; performance.now() < deadline; tick++) {
      const requests: Promise<void>[] = [];
      for (const kind of peers.keys()) {
        const head = headers();
        head.set('Grain-Membership', kind);
        for (let i = 0; i < REQUESTS_PER_SECOND / 10 / peers.size; i++) {
          const request = nats.request(`grain.Hello.user-${(tick * 17 + i) % 1000}.SayHello`, '{"name":"x"}', {
            headers: head,
            timeout: 30_000,
          });
          requests.push(
            request.then(
              (reply) =>
                void (reply.headers?.get('Grain-Error')
                  ? failures.push(`${kind}: ${reply.headers.get('Nats-Service-Error')}`)
                  : answered++),
              (error: Error) => void failures.push(`${kind}: ${error.message}`),
            ),
          );
        }
      }
      await Promise.all([...requests, elapse(100, 'the pace of the load')]);
      if (tick % 50 === 0) memory.push(await residentBytes(gateway.process.pid));
    }
    await nats.close();
    const quarter = Math.max(1, memory.length >> 2);
    const [first, last] = [mean(memory.slice(0, quarter)), mean(memory.slice(-quarter))];
    context.diagnostic(
      `${answered} answered, ${failures.length} failed; resident memory ${mebi(first)} → ${mebi(last)} MiB (${memory.length} samples)`,
    );
    assert.deepEqual(failures, []);
    assert.deepEqual((await members()).map(({ id }) => id).sort(), before.map(({ id }) => id).sort(), 'the member list has changed');
    for (const [kind, pair] of peers) {
      const self = before.find((member) => member.membership === kind && member.self) as MemberRow;
      for (const peer of pair) {
        assert.ok(peer.process.running, `${kind} ended`);
        const { members: listed } = await peer.call<{ members: { id: string }[] }>('members');
        assert.ok(
          listed.some(({ id }) => id === self.id),
          `${kind} no longer lists the gateway`,
        );
        const { blocked = [] } = await peer.call<{ blocked?: string[] }>('state');
        assert.deepEqual(blocked, []);
        assert.deepEqual(peer.errorLines, []);
      }
    }
    assert.deepEqual(gateway.errorLines, []);
    // In a short run, memory grows because the process warms up.
    if (SECONDS >= 300) assert.ok(last < first * MAX_GROWTH, `resident memory grew from ${mebi(first)} to ${mebi(last)} MiB`);
    const exit = await gateway.stop();
    assert.equal(exit.code, 0);
  });
});

/** Returns the resident memory of a process on Linux, and 0 on other systems. */
async function residentBytes(pid: number): Promise<number> {
  const status = await readFile(`/proc/${pid}/status`, 'utf8').catch(() => '');
  return Number(/VmRSS:\s+(\d+) kB/.exec(status)?.[1] ?? 0) * 1024;
}

function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / Math.max(1, values.length);
}

function mebi(bytes: number): string {
  return (bytes / 1024 ** 2).toFixed(0);
}
