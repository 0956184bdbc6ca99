import { ProtogateError } from '../../../common/errors.ts';
import { orAborted } from '../../../common/waiting.ts';
import { NEW } from '../persistence.ts';
import { nameOf, type StateKey } from '../state-key.ts';
import type { Receipt } from './receipts.ts';
import type { StoredRecord } from './record.ts';
import { type Snapshot, Storage, type StorageOptions } from './storage.ts';

/** The length of the log is noted after this many records. So a gap is either below the noted length, or shorter than this. */
const NOTE_EVERY = 8;
/** Number of records that are read at the same time. It doubles with each step, up to the maximum, because most actors have few events. */
const MIN_READS = NOTE_EVERY;
const MAX_READS = 64;

/** Returns the state after an event. Without an event, the initial state. */
export type Fold<S> = (step?: { readonly state: S; readonly event: Uint8Array; readonly key: StateKey }) => S;

/**
 * An event log. Each commit writes the next key, exactly once. So only an activation that has read all earlier records can add one.
 */
export class LogStorage<S> extends Storage<S> {
  readonly #fold: Fold<S>;
  /** Number of records. */
  #length = 0;

  constructor(options: StorageOptions, fold: Fold<S>) {
    super(options);
    this.#fold = fold;
  }

  override checkpoint({ count }: Snapshot<S>): string {
    return String(count);
  }

  override async restore(checkpoint: string): Promise<Snapshot<S>> {
    const count = Number(checkpoint);
    let snapshot = this.#first;
    for await (const { key, values } of this.#records(undefined)) {
      if (snapshot.count === count) break;
      snapshot = this.#after(snapshot, values.slice(0, count - snapshot.count!), key);
    }
    return snapshot;
  }

  protected override get guard() {
    return { key: this.#keyOf(this.#length + 1), version: NEW };
  }

  protected override async read(signal: AbortSignal | undefined): Promise<Snapshot<S>> {
    if (this.store.ttlMs) {
      const remedy = 'give the EventLog a store without `ttlMs`';
      throw new ProtogateError('CONFIG_INVALID', `the store would delete the old events of ${nameOf(this.key)}`, { remedy });
    }
    let snapshot = this.#first;
    for await (const { key, values, receipts, time } of this.#records(signal)) {
      snapshot = this.#after(snapshot, values, key);
      if (time !== undefined) this.receipts.continueFrom(time);
      this.receipts.add(receipts, key);
      this.#length++;
    }
    return snapshot;
  }

  protected override async write(changes: readonly Snapshot<S>[], receipts: readonly Receipt[]): Promise<void> {
    await this.saveRecord(this.guard.key, { values: changes.map(({ bytes }) => bytes!), receipts }, NEW);
    // The events are stored. If the note fails, the next one replaces it.
    if (++this.#length % NOTE_EVERY === 0) await this.#noteLength().catch(() => {});
  }

  async #noteLength(): Promise<void> {
    const key = this.#keyOf('length');
    await this.store.save(key, Buffer.from(String(this.#length)), (await this.store.load(key))?.version ?? NEW);
  }

  /** All records, in their order. @throws ProtogateError INTERNAL if one is missing */
  async *#records(signal: AbortSignal | undefined): AsyncGenerator<StoredRecord & { readonly key: StateKey }> {
    const note = await orAborted(this.store.load(this.#keyOf('length')), signal);
    /** A record with this number was seen, so all earlier ones exist. */
    let seen = Number(new TextDecoder().decode(note?.state)) || 0;
    for (let next = 1, reads = MIN_READS; ; reads = Math.min(2 * reads, MAX_READS)) {
      const [first, wasSeen] = [next, seen];
      const keys = Array.from({ length: reads }, (_, index) => this.#keyOf(first + index));
      const records = await orAborted(Promise.all(keys.map((key) => this.loadRecord(key))), signal);
      seen = Math.max(seen, first + records.findLastIndex((record) => record !== undefined));
      for (let record = records[0]; record !== undefined; record = records[++next - first]) yield { key: this.#keyOf(next), ...record };
      if (next === first + reads) continue;
      // Another activation can write while this one reads. So a record is missing only if a later one was seen before it was read.
      if (next <= wasSeen) throw this.#gap(next);
      if (next <= seen || first + reads < next + NOTE_EVERY) continue;
      if (await orAborted(Promise.resolve(this.store.wasDeleted?.(this.#keyOf(next))), signal)) throw this.#gap(next);
      return;
    }
  }

  #gap(number: number): ProtogateError {
    const remedy = 'restore it from a backup, or remove the whole log (docs/persistence.md)';
    return new ProtogateError('INTERNAL', `the event log has a gap: ${nameOf(this.#keyOf(number))} was removed`, { remedy });
  }

  get #first(): Snapshot<S> {
    return { value: this.#fold(), bytes: undefined, count: 0 };
  }

  #after({ value, count }: Snapshot<S>, events: readonly Uint8Array[], key: StateKey): Snapshot<S> {
    return {
      value: events.reduce((state, event) => this.#fold({ state, event, key }), value),
      bytes: undefined,
      count: count! + events.length,
    };
  }

  #keyOf(number: number | 'length'): StateKey {
    return { kind: this.key.kind, identity: `${this.key.identity}/${number}` };
  }
}
