import { backoffMs } from '../../../common/backoff.ts';
import { toError } from '../../../common/errors.ts';
import { MAX_DURATION_MS } from '../../../common/units.ts';
import type { Context } from '../../actor/index.ts';
import { type Cluster, GrainError, type Timers } from '../../cluster/index.ts';
import { NoRemindersError, newReminderId, remind } from './reminders.ts';
import { afterTick, isSameTick, replaceTick, type StoredReminder, type Table, waitingFor } from './reminders-table.ts';
import type { SharedValue } from './reminders-value.ts';

/** Maximum number of reminders that one group sends to the actors of one kind at the same time. */
const MAX_SENDING = 32;
const MIN_PAUSE_MS = 1000;
const MAX_PAUSE_MS = 300_000;
/** A reminder that no actor of this cluster can receive is logged this long after its time. Until then another cluster can handle it. */
const OVERDUE_MS = 60_000;
/** How long after its time a reminder is kept if the actors of its kind have no Reminders. */
const MAX_UNRECEIVED_MS = 30 * 24 * 3_600_000;

/** The attempts to send one tick. */
interface Attempts {
  tick: StoredReminder;
  failures: number;
  /** Time of the next attempt, in ms of the monotonic clock. Infinity during an attempt. */
  nextAt: number;
  /** The actor has handled the tick, but this is not stored yet. */
  isHandled: boolean;
}

/** Sends the reminders of one kind in one group. So actors that hang do not delay the reminders of other kinds. */
export class ReminderSender {
  readonly table: SharedValue<Table>;
  readonly #cluster: Cluster;
  readonly #kind: string;
  readonly #timers: Timers;
  #cancelTimer = (): void => {};
  /** By the key of the reminder. */
  readonly #attempts = new Map<string, Attempts>();
  #sending = 0;
  #hasWarned = false;
  /** What `#sendDue` has last seen, and the date at which it must run again. */
  #planned: { readonly table: Table; readonly until: number } | undefined;

  constructor(cluster: Cluster, kind: string, table: SharedValue<Table>, timers: Timers) {
    this.table = table;
    this.#cluster = cluster;
    this.#kind = kind;
    this.#timers = timers;
  }

  /** False after a change of the table, and if the clock has jumped over the next reminder. */
  get isPlanned(): boolean {
    return this.#planned?.table === this.table.value && this.#now < this.#planned.until;
  }

  plan(ctx: Context): void {
    if (!this.isPlanned) this.#sendDue(ctx);
  }

  get #now(): number {
    return this.#cluster.system.clock.dateNow();
  }

  /** Sends the reminders that are due, and sets the timer for the next one. */
  #sendDue(ctx: Context): void {
    const table = this.table.value;
    const now = this.#now;
    const monotonicNow = this.#cluster.system.clock.now();
    this.#cancelTimer();
    for (const [key, { tick }] of this.#attempts) if (!isSameTick(tick, table.reminders.get(key))) this.#attempts.delete(key);
    if (!this.#cluster.members.some(({ kinds }) => kinds.includes(this.#kind))) {
      this.#planned = undefined;
      this.#warnOfOverdue(table);
      return;
    }
    let waitMs = Number.POSITIVE_INFINITY;
    for (const [key, tick] of table.reminders) {
      // The others follow when one of these has ended.
      if (this.#sending >= MAX_SENDING) break;
      const longestMs = Math.max(tick.afterMs ?? Number.POSITIVE_INFINITY, tick.everyMs);
      // It was set by a clock that was ahead of this one. It must not wait longer than its actor has asked for.
      if (tick.dueAt - now > longestMs + MIN_PAUSE_MS && !this.#attempts.has(key))
        this.#attempts.set(key, { tick, failures: 0, nextAt: monotonicNow + longestMs, isHandled: false });
      const attempts = this.#attempts.get(key);
      const leftMs = attempts === undefined ? tick.dueAt - now : attempts.nextAt - monotonicNow;
      if (leftMs > 0) waitMs = Math.min(waitMs, leftMs);
      else this.#send(key, attempts ?? { tick, failures: 0, nextAt: 0, isHandled: false }, ctx);
    }
    this.#planned = { table, until: now + waitMs };
    if (waitMs < Number.POSITIVE_INFINITY)
      this.#cancelTimer = this.#timers.once(Math.min(waitMs, MAX_DURATION_MS), (timerCtx) => this.#sendDue(timerCtx));
  }

  /** They are never deleted: they can belong to another cluster that uses this store. */
  #warnOfOverdue({ reminders }: Table): void {
    const before = this.#now - OVERDUE_MS;
    const overdue = [...reminders.values()].find(({ dueAt }) => dueAt < before);
    if (overdue === undefined || this.#hasWarned) return;
    this.#hasWarned = true;
    const fields = { kind: this.#kind, identity: overdue.identity, name: overdue.name };
    const text = 'a reminder is overdue, and no member hosts its kind. It stays in the store until a cluster hosts the kind';
    this.#cluster.system.limited('reminder without kind', this.#kind)?.warn(fields, text);
  }

  /** Does not block the group, because the actor calls it while it handles the reminder. */
  #send(key: string, attempts: Attempts, ctx: Context): void {
    attempts.nextAt = Number.POSITIVE_INFINITY;
    this.#attempts.set(key, attempts);
    this.#sending++;
    const attempt = this.#attempt(attempts).catch((error: unknown) => this.#repeatLater(attempts, toError(error)));
    ctx.reenterAfter(attempt, () => {
      this.#sending--;
      // A server that is cut off can return this tick again, after it was seen as handled.
      if (attempts.nextAt === Number.POSITIVE_INFINITY) attempts.nextAt = this.#cluster.system.clock.now() + MIN_PAUSE_MS;
      this.#sendDue(ctx);
    });
  }

  async #attempt(attempts: Attempts): Promise<void> {
    const { tick } = attempts;
    if (!attempts.isHandled) {
      // A cancelled reminder must not even activate its actor.
      if (waitingFor(await this.table.current(), tick) === undefined) return;
      await remind(this.#cluster, { id: '', ...tick, kind: this.#kind });
      attempts.isHandled = true;
    }
    if (waitingFor(this.table.value, tick) !== undefined)
      await this.table.change((table) => replaceTick(table, tick, (stored) => afterTick(stored, this.#now)));
  }

  /** Never rejects. */
  async #repeatLater(attempts: Attempts, err: Error): Promise<void> {
    const { tick } = attempts;
    const { system } = this.#cluster;
    const kind = this.#kind;
    const pauseMs = backoffMs(attempts.failures++, { firstMs: MIN_PAUSE_MS, maxMs: MAX_PAUSE_MS });
    attempts.nextAt = system.clock.now() + pauseMs;
    // Its actor has refused the tick if it was cancelled or replaced meanwhile.
    if (waitingFor(this.table.value, tick) === undefined) return;
    const fields = { kind, identity: tick.identity, name: tick.name, pauseMs, err };
    const lateMs = this.#now - tick.dueAt;
    if (err instanceof GrainError && err.reason === 'ALREADY_APPLIED') {
      const text = 'the callback of a reminder has stored a change, but cannot continue. It will run again as a new call';
      system.limited('reminder interrupted', kind)?.warn(fields, text);
      const id = newReminderId();
      await this.#replace(tick, (stored) => ({ ...stored, id }));
      // The pauses continue to grow.
      attempts.tick = { ...tick, id };
    } else if (!(err instanceof NoRemindersError)) {
      const text = attempts.isHandled
        ? 'a reminder was handled, but the store has not recorded this yet'
        : 'a reminder was not handled, and will be sent again';
      system.limited('reminder not handled', kind)?.warn(fields, text);
    } else if (pauseMs === MAX_PAUSE_MS && lateMs > MAX_UNRECEIVED_MS) {
      // Only after many attempts, because members with a newer class can start later than this one.
      system.limited('reminder deleted', kind)?.warn(fields, 'a reminder is deleted, because no actor could receive it for 30 days');
      await this.#replace(tick, () => undefined);
    } else if (lateMs > OVERDUE_MS) {
      const advice = 'Host its kind, with Reminders in the class, or it is deleted 30 days after it was due';
      system.limited('reminder not handled', kind)?.warn(fields, `a reminder was not handled, and will be sent again. ${advice}`);
    }
  }

  /** Never rejects: if the change is not stored, the next attempt makes it again. */
  async #replace(tick: StoredReminder, after: (stored: StoredReminder) => StoredReminder | undefined): Promise<void> {
    await this.table.change((table) => replaceTick(table, tick, after)).catch(() => {});
  }
}
