import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { after, before, describe, test } from 'node:test';
import { eventually } from '../../../src/kit/testkit/eventually.ts';
import { NEW, type Persistence, type StateKey } from '../../../src/member/state/index.ts';
import { conflict } from '../../../src/member/state/persistence.ts';
import { codeIs } from '../actor/support.ts';

/** The store under test, and its server if it has one. */
export interface StoreRig {
  readonly store: Persistence;
  /** A second store with the same state, as another process would have it. */
  readonly other: Persistence;
  /** A third store with a short timeout. Only for stores with a server. */
  readonly shortTimeout?: Persistence;
  readonly server?: ServerRig;
  /** Faults that remove or hide data, by name. Each call prepares a new store, which no other test uses. */
  readonly faults?: Readonly<Record<string, () => Promise<Fault>>>;
  /** Larger states are rejected. */
  readonly maxStateBytes: number;
  close(): Promise<void>;
}

export interface Fault {
  readonly store: Persistence;
  begin(): Promise<unknown>;
}

/** A server process that the tests can kill and freeze. */
export interface ServerRig {
  kill(): Promise<void>;
  restart(): Promise<void>;
  pause(): void;
  resume(): void;
}

const text = (bytes: Uint8Array | undefined) => bytes && Buffer.from(bytes).toString();
const bytes = (content: string) => new TextEncoder().encode(content);

/** A store without `confirm` must support the default. */
async function confirm(store: Persistence, key: StateKey, expected: string): Promise<void> {
  if (store.confirm !== undefined) return store.confirm(key, expected);
  if (((await store.load(key))?.version ?? NEW) !== expected) throw conflict(key, expected);
}

let lastIdentity = 0;
/** A key that no other test uses. */
export const freshKey = (kind = 'Person'): StateKey => ({ kind, identity: `Roger ${++lastIdentity}` });

/** Tests the contract of a store (src/member/state/persistence.ts). `hasServer`: it has a server process. */
export function storeCompliance(name: string, open: () => Promise<StoreRig>, { hasServer }: { readonly hasServer: boolean }): void {
  describe(`${name} store`, () => {
    let rig: StoreRig;
    before(async () => {
      rig = await open();
    });
    after(() => rig?.close());

    test('loads the saved state, with a new version after each save', async () => {
      const key = freshKey();
      assert.equal(await rig.store.load(key), undefined);
      const first = await rig.store.save(key, bytes('one'), NEW);
      const second = await rig.store.save(key, bytes('two'), first);
      assert.notEqual(first, second);
      for (const store of [rig.store, rig.other]) {
        const loaded = await store.load(key);
        assert.deepEqual([text(loaded?.state), loaded?.version], ['two', second]);
      }
    });

    test('is not affected by later changes to the array', async () => {
      const key = freshKey();
      const state = bytes('kept');
      await rig.store.save(key, state, NEW);
      state.fill(0);
      (await rig.store.load(key))?.state.fill(0);
      assert.equal(text((await rig.store.load(key))?.state), 'kept');
    });

    test('stores any bytes, and an empty state', async () => {
      for (const state of [new Uint8Array(), randomBytes(3000), bytes('null'), new Uint8Array([0]), randomBytes(64).subarray(10, 20)]) {
        const key = freshKey();
        const version = await rig.store.save(key, state, NEW);
        const loaded = await rig.other.load(key);
        assert.deepEqual([Buffer.from(loaded!.state), loaded?.version], [Buffer.from(state), version]);
      }
    });

    test('rejects a change with an outdated version, and keeps the state', async () => {
      const key = freshKey();
      const first = await rig.store.save(key, bytes('one'), NEW);
      const second = await rig.other.save(key, bytes('two'), first);
      for (const stale of [NEW, first, '0', '-1', 'something', '999999999'])
        for (const change of [() => rig.store.save(key, bytes('mine'), stale), () => rig.store.delete(key, stale)])
          await assert.rejects(change, codeIs('STATE_CONFLICT'), stale);
      assert.equal((await rig.store.load(key))?.version, second);
      const absent = freshKey();
      await assert.rejects(rig.store.save(absent, bytes('x'), second), codeIs('STATE_CONFLICT'));
      await assert.rejects(rig.store.delete(absent, second), codeIs('STATE_CONFLICT'));
      assert.equal(await rig.store.load(absent), undefined);
    });

    test('deletes a state, and accepts a new one afterwards', async () => {
      const key = freshKey();
      const first = await rig.store.save(key, bytes('one'), NEW);
      await rig.other.delete(key, first);
      assert.equal(await rig.store.load(key), undefined);
      await assert.rejects(rig.store.delete(key, first), codeIs('STATE_CONFLICT'));
      await assert.rejects(rig.store.save(key, bytes('two'), first), codeIs('STATE_CONFLICT'));
      const second = await rig.store.save(key, bytes('two'), NEW);
      assert.notEqual(second, first);
      assert.equal(text((await rig.other.load(key))?.state), 'two');
    });

    test('confirms only the current version, and changes no version', async () => {
      const key = freshKey();
      const expectOnly = async (current: string, ...others: string[]) => {
        await confirm(rig.store, key, current);
        for (const other of [...others, '0', '999999999']) await assert.rejects(confirm(rig.store, key, other), codeIs('STATE_CONFLICT'));
        assert.equal((await rig.other.load(key))?.version ?? NEW, current);
      };
      await expectOnly(NEW);
      const first = await rig.other.save(key, bytes('one'), NEW);
      await expectOnly(first, NEW);
      const second = await rig.other.save(key, bytes('two'), first);
      await expectOnly(second, first, NEW);
      await rig.other.delete(key, second);
      await expectOnly(NEW, first, second);
    });

    test('reports no conflict because of concurrent confirmations', async () => {
      const use = async (key: StateKey) => {
        let version = NEW;
        for (let i = 0; i < 5; i++) {
          await Promise.all([rig.store, rig.other, rig.store].map((store) => confirm(store, key, version)));
          const confirmed = confirm(rig.other, key, version).catch(codeIs('STATE_CONFLICT'));
          version = await rig.store.save(key, bytes('x'), version);
          await confirmed;
        }
      };
      await Promise.all(Array.from({ length: 10 }, () => use(freshKey())));
    });

    test('reports a key as deleted only if it has lost a state', async () => {
      if (rig.store.wasDeleted === undefined) return;
      const key = freshKey();
      const seen = [await rig.store.wasDeleted(key)];
      const version = await rig.other.save(key, new Uint8Array(), NEW);
      seen.push(await rig.store.wasDeleted(key));
      await rig.other.delete(key, version);
      assert.deepEqual([...seen, await rig.store.wasDeleted(key)], [false, false, true]);
    });

    test('distinguishes names with special characters', async () => {
      const parts = [
        '',
        'a',
        'A',
        'a.b',
        'a/b',
        'a b',
        '*',
        '>',
        '..',
        '=',
        '=2E',
        '%2E',
        '_',
        '_kv',
        'ä',
        '\u0000',
        '\n',
        '日本',
        '🙂',
        '"\\',
        '?#&',
      ];
      const keys = parts.flatMap((kind) => ['Roger', '', '.', kind].map((identity) => ({ kind: `K${kind}`, identity })));
      const names = new Set(keys.map((key) => JSON.stringify(key)));
      for (const name of names) await rig.store.save(JSON.parse(name), bytes(name), NEW);
      for (const name of names) assert.equal(text((await rig.other.load(JSON.parse(name)))?.state), name);
      await assert.rejects(rig.store.load({ kind: 'K', identity: 'a\ud800' }), codeIs('BAD_REQUEST'));
    });

    test('accepts the largest state and the longest key, and rejects one byte more', async () => {
      const key = { kind: 'K', identity: 'x'.repeat(1022) };
      const state = randomBytes(rig.maxStateBytes);
      const version = await rig.store.save(key, state, NEW);
      assert.ok(state.equals((await rig.other.load(key))!.state));
      await assert.rejects(rig.store.save(key, randomBytes(rig.maxStateBytes + 1), version), codeIs('TOO_LARGE'));
      await assert.rejects(rig.store.save({ ...key, identity: `${key.identity}x` }, bytes('x'), NEW), codeIs('TOO_LARGE'));
      const replaced = await rig.store.save(key, state, version);
      await rig.store.delete(key, replaced);
    });

    test('lets exactly one of several concurrent writers replace a version', async () => {
      const key = freshKey();
      let version = await rig.store.save(key, bytes('0'), NEW);
      for (let round = 1; round <= 15; round++) {
        const writers = Array.from({ length: 8 }, (_, i) =>
          (i % 2 === 0 ? rig.store : rig.other).save(key, bytes(`${round}/${i}`), version),
        );
        const outcomes = await Promise.allSettled(writers);
        const winners = outcomes.flatMap((outcome, i) => (outcome.status === 'fulfilled' ? [{ i, version: outcome.value }] : []));
        assert.equal(winners.length, 1);
        for (const outcome of outcomes) if (outcome.status === 'rejected') codeIs('STATE_CONFLICT')(outcome.reason);
        const loaded = await rig.other.load(key);
        assert.deepEqual([text(loaded?.state), loaded?.version], [`${round}/${winners[0]?.i}`, winners[0]?.version]);
        version = winners[0]!.version;
      }
    });

    test('loses no increment when writers retry after a conflict', async () => {
      const key = freshKey('Counter');
      let acknowledged = 0;
      const write = async (store: Persistence) => {
        for (let done = 0; done < 20; ) {
          const loaded = await store.load(key);
          const next = Number(text(loaded?.state) ?? 0) + 1;
          try {
            await store.save(key, bytes(String(next)), loaded?.version ?? NEW);
            acknowledged++;
            done++;
          } catch (error) {
            codeIs('STATE_CONFLICT')(error);
          }
        }
      };
      await Promise.all([rig.store, rig.other, rig.store, rig.other].map(write));
      assert.equal(Number(text((await rig.store.load(key))?.state)), acknowledged);
    });

    test('rejects when the signal is aborted', async () => {
      const aborted = AbortSignal.abort(new Error('aborted by the test'));
      const key = freshKey();
      for (const call of [
        () => rig.store.load(key, aborted),
        () => rig.store.save(key, bytes('x'), NEW, aborted),
        () => rig.store.delete(key, '1', aborted),
      ])
        await assert.rejects(call, /aborted by the test/);
    });

    test('confirms nothing, and reports no state as missing, after its data was removed or hidden', async () => {
      const calls: Record<string, (store: Persistence, key: StateKey, version: string) => Promise<unknown>> = {
        load: (store, key) => store.load(key),
        confirm: (store, key, version) => confirm(store, key, version),
        'confirm as new': (store, key) => confirm(store, key, NEW),
        save: (store, key, version) => store.save(key, bytes('x'), version),
        'save as new': (store, key) => store.save(key, bytes('x'), NEW),
        delete: (store, key, version) => store.delete(key, version),
      };
      for (const [fault, prepare] of Object.entries(rig.faults ?? {}))
        for (const [name, call] of Object.entries(calls)) {
          const { store, begin } = await prepare();
          const key = freshKey();
          const version = await store.save(key, bytes('confirmed'), NEW);
          await begin();
          await assert.rejects(call(store, key, version), { code: /^(UNREACHABLE|STATE_CONFLICT)$/ }, `${name}: ${fault}`);
          for (let i = 0; i < 2; i++) await assert.rejects(store.load(key), { code: 'UNREACHABLE' }, `load after ${name}: ${fault}`);
        }
    });

    if (!hasServer) return;

    test('keeps acknowledged state when its server is killed and restarted, and rejects with UNREACHABLE meanwhile', async () => {
      const server = rig.server!;
      const saved = new Map<StateKey, string>();
      for (let i = 0; i < 20; i++) {
        const key = freshKey();
        saved.set(key, await rig.store.save(key, bytes(JSON.stringify(key)), NEW));
      }
      await server.kill();
      const [key, version] = [...saved][0]!;
      const calls = [() => rig.store.load(key), () => rig.store.save(key, bytes('lost'), version), () => rig.store.delete(key, version)];
      for (const call of calls)
        await assert.rejects(call, (error: unknown) => codeIs('UNREACHABLE')(error) && (error as { retryable: boolean }).retryable);
      await server.restart();
      // On a slow machine a store needs some time to reconnect.
      await eventually(() => rig.store.load(key), { timeoutMs: 60_000 });
      await eventually(() => rig.other.load(key), { timeoutMs: 60_000 });
      for (const [key, version] of saved) {
        const loaded = await rig.other.load(key);
        assert.deepEqual([text(loaded?.state), loaded?.version], [JSON.stringify(key), version]);
        const next = await rig.store.save(key, bytes('again'), version);
        assert.notEqual(next, version);
      }
    });

    test('settles every call while its server is frozen', async () => {
      const server = rig.server!;
      const shortTimeout = rig.shortTimeout!;
      const key = freshKey();
      const version = await rig.store.save(key, bytes('before'), NEW);
      server.pause();
      try {
        const abort = new AbortController();
        const aborted = shortTimeout.load(key, abort.signal);
        abort.abort(new Error('aborted by the test'));
        await assert.rejects(aborted, /aborted by the test/);
        // The server may receive SIGSTOP a moment late.
        await eventually(() => assert.rejects(shortTimeout.load(key), codeIs('UNREACHABLE')));
        await assert.rejects(shortTimeout.save(key, bytes('unknown'), version), codeIs('UNREACHABLE'));
      } finally {
        server.resume();
      }
      // It is unknown whether the state was saved, and it may still be saved later. After a load, changes are possible again.
      await eventually(
        async () => {
          const loaded = await rig.store.load(key);
          await rig.store.save(key, bytes('after'), loaded?.version ?? NEW);
        },
        { timeoutMs: 60_000 },
      );
      assert.equal(text((await rig.other.load(key))?.state), 'after');
    });
  });
}
