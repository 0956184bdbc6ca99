import type { ReminderChange, ReminderTick, SetReminderRequest } from '../gen/reminders_pb.ts';
import { jsonCodec } from '../json-codec.ts';
import { MIN_INTERVAL_MS } from './reminders.ts';
import type { Format } from './reminders-value.ts';

/** Number of repeated changes that a table remembers. A change is repeated only after a member was lost. */
const MAX_REPEATED = 200;

export interface StoredReminder {
  readonly identity: string;
  readonly name: string;
  /** Ms since 1970. */
  readonly dueAt: number;
  /** 0 = once. */
  readonly everyMs: number;
  /** Of the change that has set it. Reminders of earlier versions have none, and no `afterMs`. */
  readonly id?: string;
  readonly afterMs?: number;
  /** Replaces this reminder after its current tick. Null if it is cancelled. */
  readonly next?: StoredReminder | null;
}

/** The reminders of one kind in one group. */
export interface Table {
  /** The keys come from `keyOf`. */
  readonly reminders: Map<string, StoredReminder>;
  /** Ids of repeated changes. Their other attempts can still arrive, and must not undo a later change. */
  repeated: readonly string[];
}

type Named = Pick<StoredReminder, 'identity' | 'name'>;
type Tick = Pick<StoredReminder, keyof Named | 'dueAt' | 'id'> | ReminderTick;

export const tableFormat: Format<Table> = {
  empty: () => ({ reminders: new Map(), repeated: [] }),
  copy: ({ reminders, repeated }) => ({ reminders: new Map(reminders), repeated }),
  // `jsonCodec` checks each value, which would take most of the time of a change.
  encode: ({ reminders, repeated }) => Buffer.from(JSON.stringify([[...reminders.values()], repeated])),
  decode(bytes) {
    const [reminders, repeated]: [StoredReminder[], string[]] = jsonCodec.decode(bytes);
    return { reminders: new Map(reminders.map((reminder) => [keyOf(reminder), reminder])), repeated };
  },
};

export function keyOf({ identity, name }: Named): string {
  return `${identity.length} ${identity}${name}`;
}

export function isSameTick(a: Tick, b: Tick | undefined): boolean {
  return a.dueAt === b?.dueAt && (a.id ?? '') === (b.id ?? '');
}

/** Returns the reminder that waits for this tick. Undefined if the tick was handled, cancelled or replaced. */
export function waitingFor({ reminders }: Table, tick: Tick): StoredReminder | undefined {
  const stored = reminders.get(keyOf(tick));
  // An actor of an earlier version sends no id.
  return stored?.dueAt === tick.dueAt && (tick.id === '' || tick.id === stored.id) ? stored : undefined;
}

/** The reminder as its actor has last set it. */
export function lastSet(stored: StoredReminder | undefined): StoredReminder | undefined {
  return stored?.next === undefined ? stored : (stored.next ?? undefined);
}

/** Returns what is stored after a `set`. */
export function afterSet(stored: StoredReminder | undefined, request: SetReminderRequest, now: number): StoredReminder | undefined {
  const { identity, name, afterMs, everyMs, change, keepsTime, isStarting } = request;
  const last = lastSet(stored);
  if (change !== undefined && last?.id === change.id) return stored;
  if (keepsTime && last?.everyMs === everyMs && (last.afterMs ?? afterMs) === afterMs) return stored;
  const next = { identity, name, dueAt: Math.round(now + afterMs), everyMs, afterMs, id: change?.id ?? '' };
  if (stored === undefined) return next;
  if (isSameTick(stored, change?.running)) return { ...stored, next };
  if (!isStarting || stored.dueAt > now) return next;
  // The due tick has probably started the actor. It also counts as the first tick of a reminder that is due at once.
  return { ...stored, next: afterMs < MIN_INTERVAL_MS ? (afterTick(next, now) ?? null) : next };
}

/** Returns what is stored after a `cancel`. A running tick stays, so that it is repeated if the change of its callback is not stored. */
export function afterCancel(stored: StoredReminder | undefined, change: ReminderChange | undefined): StoredReminder | undefined {
  return stored !== undefined && isSameTick(stored, change?.running) ? { ...stored, next: null } : undefined;
}

/** Returns what is stored after the tick was handled. Times that were missed are skipped. */
export function afterTick(stored: StoredReminder, now: number): StoredReminder | undefined {
  const { dueAt, everyMs, next } = stored;
  if (next !== undefined || everyMs === 0) return next ?? undefined;
  const periods = Math.max(1, Math.floor((now - dueAt) / everyMs) + 1);
  return { ...stored, dueAt: dueAt + periods * everyMs };
}

/** Replaces one reminder, or deletes it. Returns whether the table has changed. */
export function update(
  table: Table,
  named: Named & { readonly change?: ReminderChange | undefined },
  after: (stored: StoredReminder | undefined) => StoredReminder | undefined,
): boolean {
  const { change } = named;
  if (change !== undefined && table.repeated.includes(change.id)) return false;
  if (change?.isRepeated) table.repeated = [...table.repeated, change.id].slice(-MAX_REPEATED);
  const key = keyOf(named);
  const stored = table.reminders.get(key);
  const next = after(stored);
  if (next === undefined) table.reminders.delete(key);
  else table.reminders.set(key, next);
  return next !== stored || change?.isRepeated === true;
}

/** Like `update`, unless the tick was handled, cancelled or replaced meanwhile. Returns whether the table has changed. */
export function replaceTick(table: Table, tick: Tick, after: (stored: StoredReminder) => StoredReminder | undefined): boolean {
  const stored = waitingFor(table, tick);
  return stored !== undefined && update(table, stored, () => after(stored));
}
