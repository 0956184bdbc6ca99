import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import { ProtogateError } from '../../../src/common/errors.ts';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { EncodedMessage } from '../../../src/member/actor/index.ts';
import { Cluster, GrainError } from '../../../src/member/cluster/index.ts';
import { type DialectName, MultipleActivations } from '../../../src/member/dialects/index.ts';
import { fixed } from '../../../src/member/providers/static/index.ts';
import type { Persistence } from '../../../src/member/state/index.ts';
import type { StoreRig } from './compliance.ts';
import { Counter, readCount, storedTexts } from './counter.ts';
import { rigs } from './rigs.ts';

/** Forwards all calls and records the replaced versions. */
class RecordingStore implements Persistence {
  readonly #store: Persistence;
  readonly #replaced: string[];

  constructor(store: Persistence, replaced: string[]) {
    this.#store = store;
    this.#replaced = replaced;
  }

  load: Persistence['load'] = (...call) => this.#store.load(...call);
  delete: Persistence['delete'] = (...call) => this.#store.delete(...call);

  async save(...[key, state, expected, signal]: Parameters<Persistence['save']>): Promise<string> {
    const version = await this.#store.save(key, state, expected, signal);
    this.#replaced.push(`${key.kind}/${key.identity} ${expected}`);
    return version;
  }
}

/** One of two members that do not see each other, as after a network partition. Each activates every identity itself. */
class IsolatedMember {
  readonly cluster: Cluster;
  detected = 0;
  acknowledged = 0;
  unknown = 0;

  constructor(dialect: DialectName, store: Persistence) {
    this.cluster = new Cluster({
      dialect,
      cluster: 'split',
      provider: fixed({ members: [] }),
      kinds: [{ names: 'Person', create: (init) => new Counter(init, { store }) }],
    });
    this.cluster.system.eventStream.subscribe(MultipleActivations, () => this.detected++);
  }

  async call(identity: string, what: 'increment' | 'get'): Promise<number> {
    const answer = await this.cluster.request(identity, 'Person', new EncodedMessage(what, new Uint8Array()), { timeoutMs: 60_000 });
    return readCount(answer, this.cluster.dialect);
  }

  /** Retries until the increment is acknowledged. */
  async increment(identity: string): Promise<void> {
    await eventually(
      async () => {
        try {
          await this.call(identity, 'increment');
        } catch (error) {
          if (!(error instanceof ProtogateError)) throw error;
          const reason = error instanceof GrainError ? error.reason : error.code;
          this.unknown++;
          assert.ok(['UNREACHABLE', 'SHED'].includes(reason), String(error));
          return false;
        }
        this.acknowledged++;
        return true;
      },
      { timeoutMs: 90_000, everyMs: 5 },
    );
  }
}

async function split(t: TestContext, open: () => Promise<StoreRig>) {
  const rig = await open();
  const replaced: string[] = [];
  const members = [
    new IsolatedMember('csharp', new RecordingStore(rig.store, replaced)),
    new IsolatedMember('go', new RecordingStore(rig.other, replaced)),
  ] as const;
  t.after(async () => {
    await Promise.all(members.map(({ cluster }) => cluster.leave()));
    await rig.close();
  });
  await Promise.all(members.map(({ cluster }) => cluster.join()));
  const stored = async (identity: string) => Number(await storedTexts(rig.store, { kind: 'Person', identity }));
  return { rig, members, replaced, stored };
}

for (const [name, open] of Object.entries(rigs)) {
  describe(`two activations of one identity, state in ${name}`, () => {
    test('alternating calls: the activation with the older state detects the conflict and stops, and no increment is lost', async (t) => {
      const { members } = await split(t, open);
      const [a, b] = members;
      assert.equal(await a.call('Roger', 'increment'), 1);
      assert.equal(await b.call('Roger', 'increment'), 2);
      const before = await a.cluster.get('Roger', 'Person');
      assert.equal(await a.call('Roger', 'increment'), 3);
      assert.deepEqual([a.detected, b.detected], [1, 0]);
      const after = await a.cluster.get('Roger', 'Person');
      assert.ok(before.pid !== undefined && after.pid !== undefined && !before.pid.equals(after.pid), 'a new activation');
      assert.equal(await b.call('Roger', 'get'), 3, 'a read detects it too');
      assert.deepEqual([a.detected, b.detected], [1, 1]);
    });

    test('concurrent calls: exactly one save replaces each version, and every acknowledged increment is stored', async (t) => {
      const { members, replaced, stored } = await split(t, open);
      const names = ['Roger', 'Alice', 'Bob'];
      const load = members.flatMap((member) =>
        names.map(async (name) => {
          for (let i = 0; i < 25; i++) await member.increment(name);
        }),
      );
      await Promise.all(load);
      assert.equal(new Set(replaced).size, replaced.length, 'no version was replaced twice');
      for (const name of names) assert.equal(await stored(name), 50);
      assert.deepEqual(
        members.map(({ acknowledged, unknown }) => [acknowledged, unknown]),
        [
          [75, 0],
          [75, 0],
        ],
      );
      assert.ok(members.reduce((sum, { detected }) => sum + detected, 0) > 0);
      t.diagnostic(`multiple activations detected: ${members.map(({ detected }) => detected).join(' and ')}`);
    });

    if (name === 'memory') return;

    // Takes minutes on a busy machine. Run it with `SOAK_SECONDS=1 npm test -- test/member/state`.
    const onlyInSoaks = { skip: process.env['SOAK_SECONDS'] === undefined && 'a soak: set SOAK_SECONDS' };
    test('the server is killed and restarted: no acknowledged increment is lost', onlyInSoaks, async (t) => {
      const { rig, members, replaced, stored } = await split(t, open);
      const server = rig.server!;
      const step = 15;
      let over = false;
      const load = members.flatMap((member) =>
        [0, 1].map(async () => {
          while (!over) await member.increment('Roger');
        }),
      );
      const progress = async (count: number) => {
        const goals = members.map(({ acknowledged }) => acknowledged + count);
        await eventually(() => members.every(({ acknowledged }, i) => acknowledged >= goals[i]!), { timeoutMs: 90_000 });
      };
      try {
        await progress(step);
        for (let round = 0; round < 2; round++) {
          await server.kill();
          await server.restart();
          await progress(step);
        }
      } finally {
        over = true;
        await Promise.all(load);
      }
      const acknowledged = members.reduce((sum, member) => sum + member.acknowledged, 0);
      const unknown = members.reduce((sum, member) => sum + member.unknown, 0);
      const final = await stored('Roger');
      t.diagnostic(`${acknowledged} acknowledged, ${unknown} without an answer, ${final} stored`);
      assert.ok(final >= acknowledged && final <= acknowledged + unknown);
      assert.equal(new Set(replaced).size, replaced.length);
    });
  });
}
