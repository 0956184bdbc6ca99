import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { type Logger, silentLogger } from '../../src/common/logger.ts';
import { availablePeers, eventually, type PeerKind } from '../../src/kit/testkit/index.ts';
import { elapse } from '../elapse.ts';
import { Rig } from '../gateway/rig.ts';
import { CONSUL_HOST, HERE, hasOwnNetwork, Network } from '../network.ts';

const TIMEOUT = { timeoutMs: 60_000 };
/** On a dead connection, TCP retransmits 25 s after the start of the outage. The next retransmission follows after 51 s. */
const CUT_MS = 28_000;
/** Shorter than the time until the next retransmission. */
const RECOVERY = { timeoutMs: 17_000 };

const kinds = availablePeers(['csharp', 'go-p', 'go-s'])
  .filter(({ absent }) => absent === undefined)
  .map(({ kind }) => kind);

if (hasOwnNetwork(import.meta.url)) {
  describe('members on another machine while the network drops all packets', () => {
    it('are reported as unreachable, and reply again soon after the network is repaired', async (t) => {
      // Clean up in reverse order. If the network of the other machine disappeared first, the connections to it would stay open.
      const cleanups: (() => Promise<unknown>)[] = [];
      t.after(async () => {
        for (const cleanUp of cleanups.reverse()) await cleanUp();
      });
      const network = await Network.start();
      cleanups.push(() => network.stop());
      // It has one member of each cluster. The C# cluster also has a member on the gateway's machine.
      const machine = await network.addMachine();
      const rig = await Rig.start({ consul: { host: CONSUL_HOST } });
      cleanups.push(() => rig.close());
      const start = async (kind: PeerKind, host: string, within: readonly string[]) => {
        const flags = ['--host', host, ...(kind === 'csharp' ? ['--lookup', 'activator'] : ['--ttl', '15s'])];
        return (await (await rig.peer(kind, kind, { kinds: ['Hello'], flags, within })).ready).address;
      };
      const cutOff = Object.fromEntries(
        await Promise.all(kinds.map(async (kind) => [kind, await start(kind, machine.host, machine.within)] as const)),
      );
      if (kinds.includes('csharp')) await start('csharp', HERE, []);

      const log: string[] = [];
      const logger: Logger = { ...silentLogger, warn: (_, message) => void log.push(message), child: () => logger };
      const memberships = kinds.map((kind) => rig.membership(kind, { dialect: kind === 'csharp' ? 'csharp' : 'go', listen: `${HERE}:0` }));
      const gateway = await rig.gateway({ memberships }, logger);
      const call = (membership: string, identity: string) =>
        gateway.clusters.call({
          kind: 'Hello',
          identity,
          method: 'SayHello',
          membership,
          contentType: 'application/json',
          accept: 'application/json',
          body: Buffer.from('{}'),
          headers: {},
          timeoutMs: 2000,
        });
      // Enough identities that each member hosts some of them.
      const callAll = () => Promise.all(kinds.flatMap((kind) => Array.from({ length: 8 }, (_, i) => call(kind, `name-${i}`))));
      const detail = (kind: string) => gateway.status().memberships[kind]?.detail ?? '';
      await eventually(() => callAll().then(() => true), TIMEOUT);

      await network.cut(machine.host, [HERE]);
      const repaired = elapse(CUT_MS, 'the network is cut').then(() => network.heal());
      for (const kind of kinds) {
        const address = cutOff[kind] as string;
        await eventually(() => detail(kind).includes(`no reply from ${kind === 'csharp' ? '' : 'any of them: '}${address}`), TIMEOUT);
        assert.equal(gateway.status().memberships[kind]?.ready, kind === 'csharp');
        assert.ok(log.some((line) => line.includes(`${address} does not reply`)));
      }
      await repaired;
      await eventually(() => callAll().then(() => true), RECOVERY);
      await eventually(() => gateway.status().ready && kinds.every((kind) => !detail(kind).includes('no reply')), TIMEOUT);
    });
  });
}
