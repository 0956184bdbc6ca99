// 30 processes join one after the other. `npm run soak` runs it for clusters with C# and with Go members.

import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { describe, it } from 'node:test';
import { ConsulServer, eventually, Peer, type PeerKind, skipWithout } from '../../src/kit/testkit/index.ts';
import { elapse } from '../elapse.ts';

/** The joins of the members with these numbers are measured. */
const MEASURED = [10, 20, 30];
/** All traffic and processor time during this time after a join count, in ms. */
const WINDOW_MS = 6000;

/** Number of bytes that a process has written, and its processor time in ms. */
async function usageOf({ process }: Peer): Promise<{ bytes: number; cpuMs: number }> {
  const read = (file: string) => readFile(`/proc/${process.pid}/${file}`, 'utf8');
  const [io, stat] = await Promise.all([read('io'), read('stat')]);
  const [user, system] = stat.split(') ')[1]!.split(' ').slice(11, 13);
  return { bytes: Number(/wchar: (\d+)/.exec(io)![1]), cpuMs: 10 * (Number(user) + Number(system)) };
}

describe('30 processes join one after the other', { skip: process.env['SOAK_SECONDS'] === undefined && 'only in npm run soak' }, () => {
  for (const kind of ['csharp', 'go-p', 'go-s'] as const) {
    it(`four of them are ${kind} members`, { skip: skipWithout(kind) }, async (t) => {
      const server = await ConsulServer.start();
      const peers: Peer[] = [];
      t.after(async () => {
        await Promise.all(peers.map((peer) => peer.kill9()));
        await server.stop();
      });
      const join = async (joining: PeerKind) => {
        const dialect = kind === 'csharp' ? 'csharp' : 'go';
        const flags = joining === 'protogate' ? ['--dialect', dialect] : kind === 'csharp' ? ['--lookup', 'activator'] : ['--ttl', '30s'];
        const peer = await Peer.start({ kind: joining, cluster: 'joins', consulUrl: server.url, kinds: ['Hello'], flags });
        peers.push(peer);
        await peer.ready;
      };
      const ours = () => peers.filter((peer) => peer.kind === 'protogate');
      const agree = () =>
        eventually(
          async () => {
            const states = await Promise.all(ours().map((peer) => peer.call<{ consensus: string | null }>('state')));
            const lists = await Promise.all(peers.map((peer) => peer.call<{ members: unknown[] }>('members')));
            for (const { members } of lists) assert.equal(members.length, peers.length);
            for (const { consensus } of states) assert.ok(consensus);
          },
          { timeoutMs: 60_000 },
        );
      for (const count of MEASURED) {
        while (peers.length < count - 1) await join([4, 9, 14, 24].includes(peers.length) ? kind : 'protogate');
        await agree();
        const measured = ours();
        const before = await Promise.all(measured.map(usageOf));
        const window = elapse(WINDOW_MS, 'the measured window');
        await join('protogate');
        await window;
        const after = await Promise.all(measured.map(usageOf));
        const mean = (key: 'bytes' | 'cpuMs') => after.reduce((sum, usage, i) => sum + usage[key] - before[i]![key], 0) / measured.length;
        console.log(
          `${kind}: member ${count} joins: each member writes ${Math.round(mean('bytes') / 1000)} kB, ${Math.round(mean('cpuMs'))} ms`,
        );
        await agree();
      }
      // The test takes longer than the 20 s of silence after which Go members block a member.
      for (const peer of peers) assert.deepEqual((await peer.call<{ blocked: string[] }>('state')).blocked, []);
    });
  }
});
