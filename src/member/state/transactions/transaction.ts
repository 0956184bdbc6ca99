import type { GrainError } from '../../cluster/index.ts';
import type { Call, Receipt, StoredReply } from './receipts.ts';
import { digestOf, type Replay } from './replay.ts';
import type { Snapshot, Storage } from './storage.ts';

export interface Change {
  /** Undefined for code that runs outside of all messages. */
  readonly owner: Transaction | undefined;
  readonly storage: Storage;
  readonly before: Snapshot;
  readonly after: Snapshot;
}

/** What one message does to the stored parts of its actor. Only `Transactions` changes the fields. */
export class Transaction {
  /** Undefined if a repetition cannot be recognized. */
  call: Call | undefined;
  /**
   * - `exclusive`: the actor handles nothing else, and an error undoes its changes.
   * - `reentrant`: other messages run in between.
   * - `ended`: its reply waits for the store.
   */
  phase: 'exclusive' | 'reentrant' | 'ended' = 'exclusive';
  /** It is reentrant, or was so before it ended. */
  isReentrant = false;
  /** Changes that are stored, or wait for the store. */
  released: Change[] = [];
  /** It has released a change. */
  isWriter = false;
  /** A change of it is in the store. */
  isApplied = false;
  /** Its result depends on changes that were not stored when it ended. */
  restsOnChanges = false;
  isAborted = false;
  /** Replaces its reply. */
  error: GrainError | undefined;
  /** Set when a writer has succeeded. */
  reply: StoredReply | null | undefined;
  replay: Replay | undefined;

  constructor(call: Call | undefined) {
    this.call = call;
  }

  /**
   * Its receipt for the next record of a storage. Undefined if it needs none there.
   * @param isLast no other record of this commit follows. Only that one gets the reply, because the others cannot prove that it was stored
   */
  receiptFor(storage: Storage, isLast: boolean): Receipt | undefined {
    if (this.call === undefined) return undefined;
    const receipt = storage.receipts.issue(this.call);
    if (isLast && this.reply !== undefined) return { reply: this.reply, ...receipt };
    const changes = this.released.filter((change) => change.storage === storage);
    if (changes.length === 0) return undefined;
    // Other calls would see the earlier state of a replay.
    if (this.isReentrant) return receipt;
    const checkpoint = storage.checkpoint(changes[0]!.before);
    if (checkpoint === undefined) return receipt;
    return { progress: { checkpoint, changes: changes.map(({ after }) => digestOf(after)) }, ...receipt };
  }
}
