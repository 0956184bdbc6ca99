import { type ByName, byName } from '../../common/by-name.ts';
import { makeRoom } from '../../common/make-room.ts';
import { CallCounts, type OutcomeCode } from './call-counts.ts';
import type { TappedNames } from './call-tap.ts';

/** More about a call than its kind. */
export interface CallDetails {
  /** Name of the membership of the caller, if the caller is a member of another cluster. */
  readonly from?: string | undefined;
  readonly method?: string | undefined;
  /** Name of the called membership, if the caller or the configuration has chosen one. */
  readonly membership?: string | undefined;
  /** For `CallTap`. Can be set until the call has ended. */
  tapped?: TappedNames | undefined;
}

/** What a call reaches. Contains only names of the configuration, the schemas and the members, because callers can make up any others. */
export interface CallTarget {
  /** Name of the membership. Empty if no membership hosts the kind. */
  readonly to: string;
  readonly kind: string;
  readonly method: string;
}

/** The names in a call. Empty if it has none: topics, and actors that are not virtual, have no kind. */
export interface CallNames {
  readonly kind: string;
  readonly method: string;
  readonly membership: string;
}

export type TargetOf = (names: CallNames) => CallTarget;

interface Entry extends CallTarget {
  readonly from: string;
  readonly counts: CallCounts;
}

/** Maximum number of entries, and of names that are remembered. */
const MAX_ENTRIES = 1000;

/** Counts the calls of each method by the side that they came from. */
export class CallTable {
  readonly #targetOf: TargetOf;
  readonly #entries = new Map<string, Entry>();
  /** By `from`, and by the membership, kind and method in the call: to find the target takes much longer than all of these steps. */
  #entryOf!: ByName<ByName<ByName<ByName<Entry>>>>;
  #remembered = 0;

  constructor(targetOf: TargetOf) {
    this.#targetOf = targetOf;
    this.forgetNames();
  }

  get entries(): Iterable<Entry> {
    return this.#entries.values();
  }

  add(from: string, kind: string, { method = '', membership = '' }: CallDetails, code: OutcomeCode, durationMs: number): void {
    // Without a method, a request over HTTP only looks for an actor.
    if (from === 'http' && method === '') return;
    // Callers can make up any number of names.
    if (this.#remembered >= MAX_ENTRIES) this.forgetNames();
    this.#entryOf(from)(membership)(kind)(method).counts.add(code, durationMs);
  }

  /** Call it when the members have changed, because the same names can then mean another target. */
  forgetNames(): void {
    this.#remembered = 0;
    this.#entryOf = byName((from) =>
      byName((membership) => byName((kind) => byName((method) => this.#find(from, this.#targetOf({ kind, method, membership }))))),
    );
  }

  #find(from: string, target: CallTarget): Entry {
    this.#remembered++;
    const key = JSON.stringify([from, target]);
    let entry = this.#entries.get(key);
    if (entry === undefined) {
      entry = { from, ...target, counts: new CallCounts() };
      if (this.#entries.size >= MAX_ENTRIES) {
        makeRoom(this.#entries, MAX_ENTRIES);
        this.forgetNames();
      }
      this.#entries.set(key, entry);
    }
    return entry;
  }
}
