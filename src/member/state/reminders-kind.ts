import { backoffMs } from '../../common/backoff.ts';
import { ProtogateError, toError } from '../../common/errors.ts';
import { MAX_DURATION_MS } from '../../common/units.ts';
import type { Context } from '../actor/index.ts';
import {
  type ClusterInit,
  type ClusterKind,
  defineGrain,
  GrainError,
  type GrainHooks,
  type GrainMethods,
  Timers,
} from '../cluster/index.ts';
import { type CancelReminderRequest, type CheckReminderRequest, Reminders, type SetReminderRequest } from './gen/reminders_pb.ts';
import { jsonCodec, type Persistence, type StateCodec, StoredState } from './index.ts';
import { GROUPS, MIN_INTERVAL_MS, REMINDERS_KIND, remind } from './reminders.ts';

/** Maximum number of reminders in one group. Many stores have a lower limit, because they limit the size of a state. */
const MAX_REMINDERS = 10_000;
/** Maximum number of reminders that one group sends to the actors of one kind at the same time. */
const MAX_SENDING = 32;
const MIN_PAUSE_MS = 1000;
const MAX_PAUSE_MS = 300_000;
/** How long after its time a reminder is kept if no actor can receive it, because its kind was renamed or removed. */
const MAX_UNRECEIVED_MS = 30 * 24 * 3_600_000;

/**
 * Stores the reminders of all virtual actors of a cluster (`Reminders`), and sends them when they are due.
 * @param options `store`: default `ClusterOptions.store`
 */
export function remindersKind(options: { readonly store?: Persistence } = {}): ClusterKind {
  const kind = defineGrain({
    service: Reminders,
    kind: REMINDERS_KIND,
    alwaysActive: GROUPS,
    reentrant: true,
    create: (init) => new ReminderGroup(init, options),
  });
  return { ...options, ...kind };
}

type ReminderId = Pick<SetReminderRequest, 'kind' | 'identity' | 'name'>;

interface StoredReminder extends ReminderId {
  /** Ms since 1970. */
  readonly dueAt: number;
  /** 0 = once. */
  readonly everyMs: number;
}

type Stored = readonly StoredReminder[];
/** Changes the reminders of a group. The keys come from `keyOf`. */
type Change = (reminders: Map<string, StoredReminder>) => void;

interface WaitingChange {
  readonly apply: Change;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/** The default codec checks each value, which takes most of the time of a change. These are only strings and numbers. */
const codec: StateCodec<Stored> = {
  encode: (reminders) => Buffer.from(JSON.stringify(reminders)),
  decode: jsonCodec.decode,
};

/** The attempts to send a reminder. */
interface Attempts {
  readonly failures: number;
  /** Time of the next attempt. Infinity during an attempt, and after a successful one. */
  readonly nextAt: number;
}

/**
 * The reminders of the actors that belong to one group. A reminder is changed in the store only after its actor has handled it. So it is never lost,
 * but can be sent twice, for example when this activation moves in the meantime.
 */
class ReminderGroup implements GrainMethods<typeof Reminders>, GrainHooks {
  readonly #init: ClusterInit;
  readonly #stored: StoredState<Stored>;
  /** By key. Unlike the objects in `#stored`, these stay the same when they are saved. */
  #reminders: ReadonlyMap<string, StoredReminder> = new Map();
  readonly #timers: Timers;
  #cancelTimer = (): void => {};
  readonly #attempts = new WeakMap<StoredReminder, Attempts>();
  /** Number of reminders that are being sent, by kind. So actors that hang do not delay the reminders of other kinds. */
  readonly #sending = new Map<string, number>();
  #lastSave: Promise<void> = Promise.resolve();
  /** The changes that wait for the last save. */
  readonly #waiting: WaitingChange[] = [];

  constructor(init: ClusterInit, options: { readonly store?: Persistence }) {
    const { dialect, name } = init.cluster;
    this.#init = init;
    // Several clusters can use the same store.
    this.#stored = new StoredState<Stored>(init, { ...options, codec, initial: [], name: `${dialect.name}-${name}` });
    this.#timers = new Timers(init);
  }

  onStarted(ctx: Context): void {
    this.#reminders = new Map(this.#stored.value.map((reminder) => [keyOf(reminder), reminder]));
    this.#sendDue(ctx);
  }

  async set({ kind, identity, name, afterMs, everyMs }: SetReminderRequest, ctx: Context): Promise<void> {
    // Any node can call this method, not only Reminders.
    if (!Number.isFinite(afterMs + everyMs) || (everyMs !== 0 && everyMs < MIN_INTERVAL_MS))
      throw new GrainError('BAD_REQUEST', `a reminder cannot be due after ${afterMs} ms and then every ${everyMs} ms`);
    const reminder = { kind, identity, name, dueAt: Math.round(this.#now + afterMs), everyMs };
    const key = keyOf(reminder);
    if (this.#reminders.size >= MAX_REMINDERS && !this.#reminders.has(key)) throw this.#full();
    await this.#change((reminders) => reminders.set(key, reminder)).catch((error: unknown) => {
      throw isTooLarge(error) ? this.#full(error) : error;
    });
    this.#sendDue(ctx);
  }

  cancel(id: CancelReminderRequest): Promise<void> {
    return this.#change((reminders) => reminders.delete(keyOf(id)));
  }

  check(sent: CheckReminderRequest): void {
    if (this.#reminders.get(keyOf(sent))?.dueAt !== sent.dueAt)
      throw new GrainError('NOT_FOUND', `the reminder ${sent.name} of ${sent.kind}/${sent.identity} was cancelled or replaced`);
  }

  get #now(): number {
    return this.#init.cluster.system.clock.dateNow();
  }

  /** Each save writes the whole group. So all changes that arrive during a save are stored together by the next one. */
  #change(apply: Change): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ apply, resolve, reject });
      if (this.#waiting.length === 1) this.#lastSave = this.#lastSave.then(() => this.#save(this.#waiting.splice(0)));
    });
  }

  /** Never rejects: each change gets its own result. */
  async #save(changes: readonly WaitingChange[]): Promise<void> {
    const reminders = new Map(this.#reminders);
    for (const { apply } of changes) apply(reminders);
    try {
      await this.#stored.save([...reminders.values()]);
      this.#reminders = reminders;
      for (const { resolve } of changes) resolve();
    } catch (error) {
      if (changes.length > 1 && isTooLarge(error)) {
        // One change that does not fit must not prevent the others.
        const half = changes.length >> 1;
        await this.#save(changes.slice(0, half));
        await this.#save(changes.slice(half));
      } else for (const { reject } of changes) reject(error);
    }
  }

  #full(cause?: unknown): GrainError {
    const count = this.#reminders.size;
    const message = `the store has no room for another reminder: this is one of ${GROUPS.length} groups, and has ${count} reminders`;
    return new GrainError('TOO_LARGE', `${message}. Cancel some, or use one reminder for several purposes`, { cause });
  }

  /** Sends the reminders that are due, and sets the timer for the next one. */
  #sendDue(ctx: Context): void {
    const now = this.#now;
    let next = Number.POSITIVE_INFINITY;
    for (const reminder of this.#reminders.values()) {
      const nextAt = this.#attempts.get(reminder)?.nextAt ?? reminder.dueAt;
      if (nextAt > now) next = Math.min(next, nextAt);
      // The others follow when one of these has ended.
      else if ((this.#sending.get(reminder.kind) ?? 0) < MAX_SENDING) this.#send(reminder, ctx);
    }
    this.#cancelTimer();
    if (next < Number.POSITIVE_INFINITY)
      this.#cancelTimer = this.#timers.once(Math.min(next - now, MAX_DURATION_MS), (timerCtx) => this.#sendDue(timerCtx));
  }

  /** Does not block this actor, because the callback of a reminder often sets the next one. */
  #send(reminder: StoredReminder, ctx: Context): void {
    const count = (change: 1 | -1) => this.#sending.set(reminder.kind, (this.#sending.get(reminder.kind) ?? 0) + change);
    const failures = this.#attempts.get(reminder)?.failures ?? 0;
    this.#attempts.set(reminder, { failures, nextAt: Number.POSITIVE_INFINITY });
    count(1);
    const onHandled = () => {
      count(-1);
      this.#replace(reminder, this.#following(reminder), ctx);
    };
    const onFailed = (error: unknown) => {
      count(-1);
      // Its actor has refused the reminder if it was cancelled or replaced meanwhile.
      if (this.#reminders.get(keyOf(reminder)) === reminder) this.#repeatLater(reminder, failures, toError(error), ctx);
      this.#sendDue(ctx);
    };
    ctx.reenterAfter(remind(this.#init.cluster, reminder), onHandled, onFailed);
  }

  #repeatLater(reminder: StoredReminder, failures: number, err: Error, ctx: Context): void {
    const { kind, identity, name, dueAt } = reminder;
    const isUnreceived = err instanceof ProtogateError && err.code === 'NO_SUCH_KIND';
    const pauseMs = backoffMs(failures, { firstMs: MIN_PAUSE_MS, maxMs: MAX_PAUSE_MS });
    const fields = { kind, identity, name, pauseMs, err };
    // Many attempts, because the members that host the kind can start later than this one.
    if (isUnreceived && pauseMs === MAX_PAUSE_MS && this.#now - dueAt > MAX_UNRECEIVED_MS) {
      ctx.system.limited('reminder deleted', kind)?.warn(fields, 'a reminder was deleted, because no actor could receive it for 30 days');
      this.#replace(reminder, undefined, ctx);
      return;
    }
    this.#attempts.set(reminder, { failures: failures + 1, nextAt: this.#now + pauseMs });
    const advice = isUnreceived ? '. Host its kind, with Reminders in the class, or it is deleted 30 days after it was due' : '';
    ctx.system.limited('reminder not handled', kind)?.warn(fields, `a reminder was not handled, and will be sent again${advice}`);
  }

  /** Stores what follows a reminder. If the reminder was replaced meanwhile, the new one stays. */
  #replace(reminder: StoredReminder, following: StoredReminder | undefined, ctx: Context): void {
    const key = keyOf(reminder);
    const changed = this.#change((reminders) => {
      if (reminders.get(key) !== reminder) return;
      if (following === undefined) reminders.delete(key);
      else reminders.set(key, following);
    });
    // If it cannot be stored, this activation ends, and the next one sends the reminder again.
    ctx.reenterAfter(
      changed,
      () => this.#sendDue(ctx),
      () => {},
    );
  }

  /** The next time of a periodic reminder. Times that were missed are skipped. */
  #following(reminder: StoredReminder): StoredReminder | undefined {
    const { dueAt, everyMs } = reminder;
    if (everyMs === 0) return undefined;
    const periods = Math.max(1, Math.floor((this.#now - dueAt) / everyMs) + 1);
    return { ...reminder, dueAt: dueAt + periods * everyMs };
  }
}

function isTooLarge(error: unknown): boolean {
  return error instanceof GrainError && error.reason === 'TOO_LARGE';
}

function keyOf({ kind, identity, name }: ReminderId): string {
  return `${kind.length} ${identity.length} ${kind}${identity}${name}`;
}
