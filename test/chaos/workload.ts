import { toError } from '../../src/common/errors.ts';
import { InFlight } from '../../src/common/in-flight.ts';
import { eventually } from '../../src/kit/testkit/index.ts';
import { elapse } from '../elapse.ts';
import type { StorageName } from './actors.ts';
import type { Caller } from './callers.ts';
import { type Attempt, type Call, type History, promisedReminders, repliesTo } from './history.ts';
import { HOMES, type Kind, type List, type Request, serviceOf } from './list.ts';
import { type Random, randomOf } from './random.ts';

/** A type of actor, and what its callers do besides reads and appends. */
interface Profile {
  readonly kind: Kind;
  readonly storage: StorageName | 'program';
  /** A list that is cleared gets no refusals and no messages of a stream: the checks for them need a list that only grows. */
  readonly also?: 'clear' | 'remind';
}

const PROFILES: readonly Profile[] = [
  { kind: 'List', storage: 'set' },
  { kind: 'List', storage: 'set', also: 'clear' },
  { kind: 'List', storage: 'set', also: 'remind' },
  { kind: 'List', storage: 'save' },
  { kind: 'List', storage: 'save', also: 'clear' },
  { kind: 'List', storage: 'add' },
  { kind: 'List', storage: 'append' },
  { kind: 'Reentrant', storage: 'set' },
  { kind: 'Program', storage: 'program' },
  { kind: 'Program', storage: 'program', also: 'clear' },
];

/** Each profile in each cluster. */
export const VARIANTS = PROFILES.length * HOMES.length;
/** The average time between the starts of two calls of an actor. A call does not wait for the previous one. */
const PACE_MS = 600;
/** C# sends a request again after 5 s, if its deadline is later. */
const TIMEOUTS_MS = [2000, 5000, 5000, 12_000];
const MAX_ATTEMPTS = 4;
/** A history counts only with this many replies. */
const MIN_REPLIES = 10;

/** Calls one actor, and records its history. */
export class Workload implements History {
  readonly identity: string;
  readonly calls: Call[] = [];
  last: List | undefined;
  readonly #service: string;
  readonly #profile: Profile;
  readonly #callers: readonly Caller[];
  readonly #random: Random;
  /** An outdated activation ends at its next change. So half of the actors have few changes. */
  readonly #changeRate: number;
  readonly #inFlight = new InFlight();
  #knownLength = 0;

  /** `index`: unique in the test. */
  constructor(index: number, callers: readonly Caller[], seed: number) {
    this.#profile = PROFILES[index % PROFILES.length]!;
    const { kind, storage, also } = this.#profile;
    this.#service = serviceOf(kind, HOMES[Math.floor(index / PROFILES.length) % HOMES.length]!);
    this.identity = [storage, also ?? [], this.#service, index].flat().join('-');
    this.#callers = callers;
    this.#random = randomOf(seed + index);
    this.#changeRate = this.#random.pick([0.15, 0.6]);
  }

  /** Starts calls until the signal aborts. */
  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await elapse(this.#random.below(2 * PACE_MS), 'the pace of the load');
      this.#inFlight.begin();
      void this.#next().finally(() => this.#inFlight.end());
    }
  }

  /** Whether the actor has confirmed a change before this time. */
  hasStateAt(time: number): boolean {
    return this.calls.some(
      (call) => call.request.do === 'append' && repliesTo(call).some(({ outcome, end }) => outcome === 'ok' && end < time),
    );
  }

  /** Whether the history can prove something about a fault: the actor had state before it, and has replied to enough calls, also after it. */
  hasLivedThrough({ start, end }: { readonly start: number; readonly end: number }): boolean {
    const replies = this.calls.flatMap((call) => repliesTo(call).slice(0, 1));
    return this.hasStateAt(start) && replies.length >= MIN_REPLIES && replies.some((reply) => reply.start > end);
  }

  /** Resolves when all calls have ended. */
  async ended(): Promise<void> {
    await this.#inFlight.idle();
  }

  /** Sets `last`. Only a change proves which state is stored, so this appends values until all reminders have fired. */
  async finish(): Promise<void> {
    const isComplete = async () => {
      const attempt = await this.#send(this.#record({ do: 'append', values: this.#newValues() }), this.#pickCaller(['HTTP']));
      if (attempt.outcome !== 'ok') return false;
      this.last = [...attempt.reply.before, ...(this.calls.at(-1)!.request as { values: List }).values];
      return promisedReminders(this.calls).every((reminder) => attempt.reply.before.includes(reminder));
    };
    // The checks report what is missing.
    await eventually(isComplete, { timeoutMs: 45_000, everyMs: 1000 }).catch(() => {});
  }

  async #next(): Promise<void> {
    const random = this.#random;
    const request = this.#nextRequest();
    const isChange = request.do === 'append' || request.do === 'clear';
    const { kind, also } = this.#profile;
    // An interrupted call of a reentrant actor does not run again, so its message would become a dead letter.
    const isPlain =
      request.do === 'append' && !('maxLength' in request || 'remindAfterMs' in request) && also !== 'clear' && kind !== 'Reentrant';
    if (isChange && random.chance(0.3)) return this.#callWithKey(request);
    const caller = this.#pickCaller(['HTTP', 'NATS', ...HOMES, ...(isPlain ? (['stream'] as const) : [])]);
    // Go sends a call again under a new sender. Only a key shows that it is the same call (cluster.md §5.7).
    await this.#send(this.#record(request, isChange && caller.type === 'go'), caller);
  }

  #nextRequest(): Request {
    const random = this.#random;
    const { also } = this.#profile;
    const append = { do: 'append', values: this.#newValues() } as const;
    if (this.#knownLength === 0) return append;
    if (!random.chance(this.#changeRate)) {
      // This append is refused, because the list is already longer.
      return also !== 'clear' && random.chance(0.2) ? { maxLength: this.#knownLength - 1, ...append } : { do: 'read' };
    }
    if (random.chance(0.6)) return append;
    if (also === 'clear') return { do: 'clear' };
    // This one is refused if another append is faster.
    if (also !== 'remind') return { maxLength: this.#knownLength, ...append };
    const reminder = promisedReminders(this.calls).at(-1);
    return reminder && random.chance(0.4) ? { do: 'cancel', reminder } : { remindAfterMs: random.below(5000), ...append };
  }

  /** Repeats a call until it has a reply. After a success, it repeats the call again, like a caller that has lost this reply. */
  async #callWithKey(request: Request): Promise<void> {
    const call = this.#record(request, true);
    while (call.attempts.length < MAX_ATTEMPTS && repliesTo(call).length < 2) {
      // A refusal is not stored, so its repeat can get another reply.
      if ((await this.#send(call, this.#pickCaller(['HTTP', 'NATS', 'go']))).outcome === 'refused') return;
      await elapse(this.#random.below(2000), 'the pause before a repeat');
    }
  }

  async #send({ request, key, attempts }: Call, caller: Caller): Promise<Attempt> {
    const message = { service: this.#service, identity: this.identity, request, key, timeoutMs: this.#random.pick(TIMEOUTS_MS) };
    const start = performance.now();
    const result = await caller.send(message).catch((thrown) => ({ outcome: 'unknown', error: toError(thrown).message }) as const);
    const attempt = { caller: caller.name, start, end: performance.now(), ...result };
    attempts.push(attempt);
    if ('reply' in result) {
      const added = result.outcome === 'ok' && request.do === 'append' ? request.values.length : 0;
      this.#knownLength = Math.max(this.#knownLength, result.reply.before.length + added);
    }
    return attempt;
  }

  #record(request: Request, hasKey = false): Call {
    const call = { request, key: hasKey ? `key-${this.calls.length}` : undefined, attempts: [] };
    this.calls.push(call);
    return call;
  }

  /** The values for the next call. With `add`, each of them is an event. */
  #newValues(): List {
    const value = String(this.calls.length);
    return this.#profile.storage === 'add' ? [`${value}a`, `${value}b`] : [value];
  }

  /** Each type that the system has is equally likely. */
  #pickCaller(types: readonly Caller['type'][]): Caller {
    const groups = types.map((type) => this.#callers.filter((caller) => caller.type === type));
    return this.#random.pick(this.#random.pick(groups.filter(({ length }) => length > 0)));
  }
}
