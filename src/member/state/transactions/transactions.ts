import { AsyncLocalStorage } from 'node:async_hooks';
import { type Deferred, deferred, within } from '../../../common/waiting.ts';
import { type ClusterInit, codedError, type GrainError, toGrainError } from '../../cluster/index.ts';
import { MultipleActivations, reportMultipleActivations } from '../../dialects/index.ts';
import { nameOf } from '../state-key.ts';
import type { Call, Receipt, StoredReply } from './receipts.ts';
import { Replay } from './replay.ts';
import type { Storage } from './storage.ts';
import { type Change, Transaction } from './transaction.ts';

/** After these errors the stored state is unchanged. After any other error it may have changed. */
const STATE_UNCHANGED = new Set(['TOO_LARGE', 'BAD_REQUEST']);

/** How long `confirmSeen` waits for an exclusive transaction, in ms. That one can itself wait for the result. */
const MAX_HELD_MS = 5000;

/**
 * The reentrant transaction whose code runs. Nothing else can tell whose change a `set` is. Its first use makes all promises of Node.js 20 slower, so
 * exclusive transactions do not use it.
 */
const running = new AsyncLocalStorage<Transaction>();

/** Published on the event stream if a store has not confirmed a change or a read. */
export class SaveFailed {
  readonly kind: string;
  /** See `spaceOf`. 0 for a deletion or a read. */
  readonly bytes: number;

  constructor(kind: string, bytes: number) {
    this.kind = kind;
    this.bytes = bytes;
  }
}

/**
 * The transactions of one activation (docs/guarantees.md). An identity can have two activations, so memory proves nothing:
 * 1. A reply waits until the store has confirmed the state that it rests on.
 * 2. A change is stored together with the receipt of its call. A repetition finds the receipt.
 *
 * One commit runs at a time. All transactions that end meanwhile share the next one. If the memory may be outdated after an error, the
 * activation ends. All methods reject or throw with a GrainError.
 */
export class Transactions {
  readonly storages: Storage[] = [];
  /** Why this activation ends. */
  failure: GrainError | undefined;
  readonly #init: ClusterInit;
  readonly #onFailure: ((error: GrainError) => void) | undefined;
  /** The transactions without a result. */
  readonly #pending = new Set<Transaction>();
  #exclusive: Transaction | undefined;
  /** The transactions whose reentrant method has not returned. It can continue after its reply, and it can have no caller. */
  #unreturned: Set<Transaction> | undefined;
  /** The changes that can still be undone: those of the exclusive transaction, and those that others have made on top of them. */
  readonly #held: Change[] = [];
  /** Settles when they are released or undone. Exists only while somebody waits. */
  #released: Deferred | undefined;
  /** What the next commit stores: changes, and the receipts of these transactions. */
  #changes: Change[] = [];
  readonly #writers = new Set<Transaction>();
  /** The next commit confirms also the parts that allow outdated reads. */
  #mustConfirm = false;
  /** Why changes were last dropped. */
  #refusal: GrainError | undefined;
  #next: Promise<void> | undefined;
  /** Never rejects. */
  #last: Promise<void> | undefined;

  /** @param onFailure for an owner that loads its state again. It replaces the end of the activation, and the report of a conflict */
  constructor(init: ClusterInit, onFailure?: (error: GrainError) => void) {
    this.#init = init;
    this.#onFailure = onFailure;
  }

  /** Number of transactions without a result. */
  get pending(): number {
    return this.#pending.size;
  }

  /** Whether the actor sees changes that are not stored. */
  get hasChanges(): boolean {
    return this.storages.some(({ current, stored }) => current !== stored);
  }

  /** Whether an abort would undo changes. */
  get holdsChanges(): boolean {
    return this.#held.length > 0;
  }

  /** Runs code that can continue while other messages are handled. Its changes belong to this transaction. */
  runAs<T>(transaction: Transaction, code: () => T): T {
    return running.run(transaction, code);
  }

  /** Until the reentrant method has returned, its changes belong to no other transaction. Never rejects. */
  async untilReturn(transaction: Transaction, method: Promise<unknown>): Promise<void> {
    this.#unreturned ??= new Set();
    this.#unreturned.add(transaction);
    await method.catch(() => {});
    this.#unreturned.delete(transaction);
  }

  /** Call it when no other transaction is exclusive. */
  begin(call: Call | undefined): Transaction {
    this.#exclusive = new Transaction(call);
    this.#pending.add(this.#exclusive);
    return this.#exclusive;
  }

  /**
   * Returns undefined at once if the call is new. Otherwise it resolves with the stored reply, or with undefined if the method must run again to
   * complete the call. Rejects with ALREADY_APPLIED if neither is possible, and with BAD_REQUEST if another call has used the key.
   */
  recall(transaction: Transaction): Promise<StoredReply | undefined> | undefined {
    const { call } = transaction;
    const found = call === undefined ? [] : this.storages.map((storage) => storage.receiptOf(call.id, call.request));
    if (found.every((receipt) => receipt === undefined)) return undefined;
    return Promise.all(found)
      .then((receipts) => this.#resume(transaction, receipts))
      .catch((error: unknown) => Promise.reject(toGrainError(error)));
  }

  async #resume(transaction: Transaction, receipts: readonly (Receipt | undefined)[]): Promise<StoredReply | undefined> {
    const known = receipts.filter((receipt) => receipt !== undefined);
    if (known.some(({ request }) => request !== transaction.call?.request))
      throw codedError(
        'BAD_REQUEST',
        `${nameOf(this.#init)} has applied another call with this Idempotency-Key: use a new key for each call`,
      );
    const reply = known.find((receipt) => receipt.reply !== undefined)?.reply;
    if (reply === null) throw this.#alreadyApplied('its reply was not stored');
    transaction.isApplied = true;
    if (reply !== undefined) return reply;
    if (known.some(({ progress }) => progress === undefined)) throw this.#alreadyApplied('it was interrupted before its reply');
    const earlier = await Promise.all(this.storages.map((storage, i) => receipts[i] && storage.restore(receipts[i].progress!.checkpoint)));
    // Reentrant calls would see the earlier state too.
    if (this.hasChanges || this.#reentrant.length > 0) throw this.#alreadyApplied('it was interrupted, and other calls are running');
    transaction.replay = new Replay();
    for (const [i, snapshot] of earlier.entries())
      if (snapshot) transaction.replay.rewind(this.storages[i]!, snapshot, receipts[i]!.progress!);
    return undefined;
  }

  /** Changes the memory. The change is stored when its transaction ends, or at once if it has none. */
  change(made: Omit<Change, 'owner'>): void {
    const owner = this.#caller;
    const error = this.failure ?? owner?.error;
    if (error !== undefined) throw error;
    const change = { owner, ...made };
    const replayed = owner?.replay?.take(made.storage, made.after) ?? 'new';
    if (owner !== undefined && replayed === 'different') {
      owner.error = this.#alreadyApplied('it was interrupted, and its method has now computed another change');
      throw owner.error;
    }
    if (owner !== undefined && replayed === 'stored') {
      owner.released.push(change);
      owner.isWriter = true;
      return;
    }
    made.storage.current = made.after;
    const isOnTop = this.holdsChanges;
    this.#held.push(change);
    if (!isOnTop && (owner === undefined || owner !== this.#exclusive)) this.#release();
    if (owner === undefined) this.commitInBackground();
  }

  /** Resolves when the changes of the caller are stored, and the store has confirmed the rest. */
  async flush(): Promise<void> {
    const caller = this.#caller;
    if (caller === this.#exclusive) this.#release();
    try {
      // Its changes were undone.
      if (caller?.error !== undefined) throw caller.error;
      await this.confirmSeen();
    } catch (error) {
      // The method learns of the refusal, and can continue with the stored state.
      if (caller !== undefined && caller.error === error && error === this.#refusal) caller.error = undefined;
      throw error;
    }
  }

  /** Resolves when the store has confirmed all that the actor sees now. So it waits for an exclusive transaction with changes. */
  async confirmSeen(): Promise<void> {
    const refusal = this.#refusal;
    if (this.holdsChanges) {
      this.#released ??= deferred();
      const isReleased = this.#released.promise.then(() => true);
      if (!(await within(isReleased, MAX_HELD_MS)))
        throw codedError(
          'UNREACHABLE',
          `${nameOf(this.#init)} cannot store or confirm its state: another call has changed it, and has not ended`,
        );
    }
    await this.confirmStored();
    if (this.#refusal !== refusal) throw this.#refusal;
  }

  /** Resolves when the store has confirmed that no other activation has changed the state. */
  confirmStored(): Promise<void> {
    this.#mustConfirm = true;
    return this.#commit();
  }

  /** Stores the changes that no reply waits for. */
  commitInBackground(): void {
    // `#store` has reported the error.
    if (this.#changes.length > 0) this.#commit().catch(() => {});
  }

  /** Undoes the changes of an exclusive transaction that are not flushed. */
  abort(transaction: Transaction): void {
    if (transaction !== this.#exclusive) return;
    transaction.isAborted = true;
    if (!this.holdsChanges) return;
    const error = codedError('UNREACHABLE', `${nameOf(this.#init)} has undone a change that this call may have seen`);
    if (this.#held.some(({ owner }) => owner === undefined)) this.#logLoss(error);
    for (const { storage, before } of this.#takeHeld(error).reverse()) storage.current = before;
    for (const each of this.#reentrant) each.error ??= error;
  }

  /** Lets other messages run before this transaction ends. */
  suspend(transaction: Transaction): void {
    this.#leave(transaction);
    transaction.phase = 'reentrant';
    transaction.isReentrant = true;
  }

  /**
   * Resolves when the reply may leave. After a rejection, ask `mayResend`.
   * @param reply returns the reply for the receipt
   */
  async end(transaction: Transaction, reply: () => StoredReply | null): Promise<void> {
    this.#leave(transaction);
    transaction.phase = 'ended';
    transaction.restsOnChanges = this.hasChanges;
    if (transaction.isWriter && transaction.call !== undefined && !transaction.isAborted && transaction.error === undefined) {
      transaction.reply = reply();
      this.#writers.add(transaction);
    }
    try {
      // Its own change was its confirmation. If its reply cannot be stored too, a repetition replays the call.
      const isProven = transaction.isApplied && !transaction.restsOnChanges && !transaction.isAborted;
      const isFresh = !transaction.restsOnChanges && this.failure === undefined && this.storages.every((storage) => storage.isFresh);
      if (this.#writers.has(transaction)) await this.#commit().catch((error: unknown) => isProven || Promise.reject(error));
      else if (!isProven && !isFresh) await this.#commit();
      if (transaction.error !== undefined) throw transaction.error;
    } finally {
      this.#pending.delete(transaction);
    }
  }

  /** Ends a transaction that has neither a reply nor a change. */
  drop(transaction: Transaction): void {
    this.#leave(transaction);
    transaction.phase = 'ended';
    this.#pending.delete(transaction);
  }

  /** Whether the caller can send the call to the next activation, which applies it at most once. */
  mayResend({ call, isApplied }: Transaction): boolean {
    return this.failure?.reason === 'STATE_CONFLICT' && (call !== undefined || !isApplied);
  }

  /** Resolves when the commits have ended, and what has expired is removed. Never rejects. */
  async close(): Promise<void> {
    const tidy = () => this.failure ?? Promise.allSettled(this.storages.map((storage) => storage.stored && storage.tidy()));
    this.#last = Promise.resolve(this.#last).then(async () => void (await tidy()));
    await this.#last;
  }

  get #reentrant(): Transaction[] {
    return [...this.#pending].filter(({ phase }) => phase === 'reentrant');
  }

  /** The transaction of the code that runs. A shared queue can run the code of the exclusive one in the context of any earlier call. */
  get #caller(): Transaction | undefined {
    const own = running.getStore();
    if (own?.phase === 'ended' && this.#unreturned?.has(own)) return undefined;
    return own?.phase === 'reentrant' && this.#pending.has(own) ? own : this.#exclusive;
  }

  #leave(transaction: Transaction): void {
    if (transaction !== this.#exclusive) return;
    if (transaction.replay?.finish() === false && !transaction.isAborted)
      transaction.error ??= this.#alreadyApplied('it was interrupted, and its method has now left out a change');
    if (transaction.error !== undefined) this.abort(transaction);
    this.#release();
    this.#exclusive = undefined;
  }

  #release(): void {
    for (const change of this.#takeHeld()) {
      this.#changes.push(change);
      if (change.owner === undefined) continue;
      change.owner.released.push(change);
      change.owner.isWriter = true;
      this.#writers.add(change.owner);
    }
  }

  /** @param error why they are undone */
  #takeHeld(error?: GrainError): Change[] {
    if (error === undefined) this.#released?.resolve();
    else this.#released?.reject(error);
    this.#released = undefined;
    return this.#held.splice(0);
  }

  /** The next commit. It begins after this call, so it proves something about all that the actor has seen until now. */
  #commit(): Promise<void> {
    if (this.#next !== undefined) return this.#next;
    const next = Promise.resolve(this.#last).then(() => {
      this.#next = undefined;
      return this.#store();
    });
    this.#next = next;
    this.#last = next.catch(() => {});
    return next;
  }

  /** Two keys cannot be changed together. So the parts that do not change are confirmed first, and then the others are written one by one. */
  async #store(): Promise<void> {
    if (this.failure !== undefined) throw this.failure;
    const [changes, writers, mustConfirm] = [this.#changes.splice(0), [...this.#writers], this.#mustConfirm];
    this.#writers.clear();
    this.#mustConfirm = false;
    const written = this.storages.filter((storage) => changes.some((change) => change.storage === storage));
    if (written.length === 0 && writers.length > 0) written.push(writers[0]!.released.at(-1)?.storage ?? this.storages[0]!);
    const records = written.map((storage) => ({
      storage,
      snapshots: changes.filter((change) => change.storage === storage).map(({ after }) => after),
      receipts: writers.flatMap((writer) => writer.receiptFor(storage, storage === written.at(-1)) ?? []),
    }));
    const unproven = this.storages.filter(
      (storage) => !written.includes(storage) && (mustConfirm || changes.length > 0 || !storage.isFresh),
    );
    let writing: Storage | undefined;
    try {
      await Promise.all(unproven.map((storage) => storage.confirm()));
      for (const { storage, snapshots, receipts } of records) {
        writing = storage;
        await storage.commit(snapshots, receipts);
        for (const writer of writers) writer.isApplied = true;
      }
    } catch (thrown) {
      const error = toGrainError(thrown);
      if (writing === undefined || !STATE_UNCHANGED.has(error.reason)) throw this.#failed(error, records.length > 0, writing);
      this.#dropChanges(
        error,
        changes.filter(({ storage }) => written.indexOf(storage) >= written.indexOf(writing!)),
      );
      // The other replies still need their confirmation.
      await this.#store();
    }
  }

  /** The store has refused changes. The later changes rest on them. */
  #dropChanges(error: GrainError, refused: readonly Change[]): void {
    const dropped = new Set([...refused, ...this.#changes.splice(0)]);
    this.#writers.clear();
    if (dropped.size === 0) return;
    this.#refusal = error;
    this.#takeHeld(error);
    this.#exclusive?.replay?.finish();
    for (const storage of this.storages) storage.current = storage.stored;
    for (const transaction of this.#pending) {
      if (transaction.phase === 'ended' && !transaction.restsOnChanges) continue;
      transaction.error = error;
      transaction.released = transaction.released.filter((change) => !dropped.has(change));
      transaction.isWriter = transaction.isApplied;
    }
    if (this.#pending.size === 0) this.#logLoss(error);
  }

  /** For a change that no caller waits for. */
  #logLoss(err: GrainError): void {
    const { cluster, kind, identity } = this.#init;
    cluster.system.limited('change refused', kind)?.warn({ kind, identity, err }, 'a change was not stored');
  }

  /** After a read without a reply from the store, the memory is as good as before. */
  #failed(error: GrainError, hadChanges: boolean, writing: Storage | undefined): GrainError {
    const { cluster, identity, kind, self } = this.#init;
    const isConflict = error.reason === 'STATE_CONFLICT';
    if (!isConflict) cluster.system.eventStream.publish(new SaveFailed(kind, writing?.lastWriteBytes ?? 0));
    if (!isConflict && !hadChanges) return error;
    this.failure = error;
    if (this.#onFailure !== undefined) this.#onFailure(error);
    else {
      if (isConflict) reportMultipleActivations(cluster.system, new MultipleActivations(identity, kind, self));
      cluster.system.root.stop(self);
    }
    return error;
  }

  #alreadyApplied(why: string): GrainError {
    const text = `an earlier attempt of this call has changed ${nameOf(this.#init)}, but ${why}: read the state to see the result`;
    return codedError('ALREADY_APPLIED', text);
  }
}
