import { ProtogateError, toError } from '../../../common/errors.ts';
import type { Context, Timer } from '../../actor/index.ts';
import {
  type ActorPart,
  addPart,
  type ClusterInit,
  type ClusterKind,
  ClusterTopology,
  defineGrain,
  GrainError,
  type GrainHooks,
  type GrainMethods,
  Timers,
  toGrainError,
} from '../../cluster/index.ts';
import {
  type CancelReminderRequest,
  type ListRemindersRequest,
  Reminders,
  type ReminderTick,
  type SetReminderRequest,
} from '../gen/reminders_pb.ts';
import { jsonCodec } from '../json-codec.ts';
import { confirmVersion, type Persistence } from '../persistence.ts';
import { decodeState } from '../state-codec.ts';
import { GROUPS, MIN_INTERVAL_MS, REMINDERS_KIND } from './reminders.ts';
import { ReminderSender } from './reminders-sender.ts';
import {
  afterCancel,
  afterSet,
  afterTick,
  keyOf,
  lastSet,
  replaceTick,
  type StoredReminder,
  type Table,
  tableFormat,
  update,
  waitingFor,
} from './reminders-table.ts';
import { type Format, hasCode, SharedValue } from './reminders-value.ts';

/** Maximum number of reminders of one kind in one group. Many stores have a lower limit, because they limit the size of a state. */
const MAX_REMINDERS = 10_000;
/** Pause after which a group looks for the changes of other activations, in ms of `nodeClock`. So tests can advance the actors by days. */
const REFRESH_MS = 5000;

interface RemindersOptions {
  /** @default `ClusterOptions.store` */
  readonly store?: Persistence;
  /** For kinds whose actors keep their state in another store, by the name that the members advertise. @default none */
  readonly stores?: Readonly<Record<string, Persistence>>;
}

/** Stores the reminders of all virtual actors of a cluster (`Reminders`), and sends them when they are due. */
export function remindersKind(options: RemindersOptions = {}): ClusterKind {
  const kind = defineGrain({
    service: Reminders,
    kind: REMINDERS_KIND,
    alwaysActive: GROUPS,
    reentrant: true,
    create: (init) => new ReminderGroup(init, options),
  });
  return options.store === undefined ? kind : { store: options.store, ...kind };
}

const kindsFormat: Format<Set<string>> = {
  empty: () => new Set(),
  copy: (kinds) => new Set(kinds),
  encode: (kinds) => jsonCodec.encode([...kinds]),
  decode: (bytes) => new Set(jsonCodec.decode(bytes)),
};

/** Tells a group that the timers of its senders are outdated. */
class Replan {}

/**
 * The reminders of the actors that belong to one group. Each kind has its own key, without the name of the cluster, as the states of its actors
 * have. A tick is removed from the store only after its actor has handled it.
 */
class ReminderGroup implements GrainMethods<typeof Reminders>, GrainHooks, ActorPart {
  readonly #init: ClusterInit;
  readonly #store: Persistence;
  readonly #stores: ReadonlyMap<string, Persistence>;
  /** The kinds that have had reminders in this group, because a store cannot list its keys. */
  readonly #kinds: SharedValue<Set<string>>;
  readonly #senders = new Map<string, ReminderSender>();
  readonly #timers: Timers;
  #refreshTimer: Timer | undefined;
  #unsubscribe = (): void => {};
  #hasEnded = false;

  constructor(init: ClusterInit, { store = init.cluster.store, stores = {} }: RemindersOptions) {
    const advice = 'set `store` in new Cluster, export it from the module in `host`, or pass it to remindersKind';
    if (store === undefined) throw new ProtogateError('CONFIG_INVALID', `there is no store for reminders: ${advice}`);
    this.#init = addPart(init, this);
    this.#store = store;
    this.#stores = new Map(Object.entries(stores));
    this.#kinds = new SharedValue(init.cluster, store, { kind: `${REMINDERS_KIND}/kinds`, identity: init.identity }, kindsFormat);
    this.#timers = new Timers(init);
  }

  async load(signal: AbortSignal): Promise<void> {
    await this.#moveOldReminders(signal);
    await this.#refresh();
  }

  onStarted(ctx: Context): void {
    const { eventStream, nodeClock } = ctx.system;
    // A new member can host the kind of a reminder that waits.
    this.#unsubscribe = eventStream.subscribe(ClusterTopology, () => this.#replan());
    const refreshLater = () => {
      if (this.#hasEnded) return;
      this.#replan();
      this.#refreshTimer = nodeClock.setTimer(() => void this.#refresh().then(refreshLater), REFRESH_MS);
      this.#refreshTimer.unref();
    };
    refreshLater();
  }

  receive(ctx: Context): Promise<void> | undefined {
    if (!(ctx.message instanceof Replan)) return undefined;
    for (const sender of this.#senders.values()) sender.plan(ctx);
    return Promise.resolve();
  }

  end(): void {
    this.#hasEnded = true;
    this.#refreshTimer?.cancel();
    this.#unsubscribe();
  }

  async set(request: SetReminderRequest, ctx: Context): Promise<void> {
    const { kind, afterMs, everyMs } = request;
    // Any node can call this method, not only Reminders.
    if (!Number.isFinite(afterMs + everyMs) || (everyMs !== 0 && everyMs < MIN_INTERVAL_MS))
      throw new GrainError('BAD_REQUEST', `a reminder cannot be due after ${afterMs} ms and then every ${everyMs} ms`);
    const now = this.#now;
    let isFull = false;
    const change = (table: Table) => {
      isFull = table.reminders.size >= MAX_REMINDERS && !table.reminders.has(keyOf(request));
      return !isFull && update(table, request, (stored) => afterSet(stored, request, now));
    };
    await this.#use(kind, ctx, async (table) => {
      await this.#addKind(kind);
      await table.change(change).catch((error: unknown) => {
        throw hasCode(error, 'TOO_LARGE') ? full(kind, table.value, error) : error;
      });
      if (isFull) throw full(kind, table.value);
    });
  }

  cancel(request: CancelReminderRequest, ctx: Context): Promise<void> {
    const change = (table: Table) => update(table, request, (stored) => afterCancel(stored, request.change));
    return this.#use(request.kind, ctx, async (table) => {
      // It must not overtake a `set`.
      await this.#addKind(request.kind);
      await table.change(change);
    });
  }

  async check(tick: ReminderTick, ctx: Context): Promise<void> {
    if (waitingFor(await this.#use(tick.kind, ctx, (table) => table.current()), tick) === undefined)
      throw new GrainError('NOT_FOUND', `the reminder ${tick.name} of ${tick.kind}/${tick.identity} was handled, cancelled or replaced`);
  }

  complete(tick: ReminderTick, ctx: Context): Promise<void> {
    return this.#use(tick.kind, ctx, (table) =>
      table.change((draft) => replaceTick(draft, tick, (stored) => afterTick(stored, this.#now))),
    );
  }

  async list({ kind, identity }: ListRemindersRequest, ctx: Context) {
    const { reminders } = await this.#use(kind, ctx, (table) => table.current());
    const own = [...reminders.values()].filter((stored) => stored.identity === identity).flatMap((stored) => lastSet(stored) ?? []);
    return { reminders: own.map(({ name, dueAt, everyMs }) => ({ name, dueAt, everyMs })) };
  }

  get #now(): number {
    return this.#init.cluster.system.clock.dateNow();
  }

  /** Each use of a table can load the changes of another activation. */
  async #use<T>(kind: string, ctx: Context, use: (table: SharedValue<Table>) => Promise<T>): Promise<T> {
    const sender = this.#senderOf(kind);
    try {
      return await use(sender.table);
    } catch (error) {
      throw toGrainError(error);
    } finally {
      if (!this.#hasEnded) sender.plan(ctx);
    }
  }

  #senderOf(kind: string): ReminderSender {
    let sender = this.#senders.get(kind);
    if (sender === undefined) {
      const { cluster, identity } = this.#init;
      const key = { kind: `${REMINDERS_KIND}/of/${kind}`, identity };
      const table = new SharedValue(cluster, this.#stores.get(kind) ?? this.#store, key, tableFormat);
      sender = new ReminderSender(cluster, kind, table, this.#timers);
      this.#senders.set(kind, sender);
    }
    return sender;
  }

  /** Must resolve before a reminder of this kind is stored, so that the next activation finds it. */
  async #addKind(kind: string): Promise<void> {
    if (!this.#kinds.value.has(kind)) await this.#kinds.change((kinds) => !kinds.has(kind) && Boolean(kinds.add(kind)));
  }

  #replan(): void {
    const { cluster, self } = this.#init;
    if ([...this.#senders.values()].some((sender) => !sender.isPlanned)) cluster.system.root.send(self, new Replan());
  }

  /** Confirms all values, and loads those that have changed. Never rejects. */
  async #refresh(): Promise<void> {
    const { members, system } = this.#init.cluster;
    const warn = (error: unknown) =>
      system.limited('reminders not read', '')?.warn({ err: toError(error) }, 'reminders cannot be read, and can be late');
    await this.#kinds.current().catch(warn);
    // The list of kinds rarely changes, so it expires before the reminders do.
    const unlisted = this.#store.ttlMs ? members.flatMap(({ kinds }) => kinds) : [];
    for (const kind of [...this.#kinds.value, ...this.#stores.keys(), ...unlisted]) this.#senderOf(kind);
    await Promise.all([...this.#senders.values()].map(({ table }) => table.current().catch(warn)));
  }

  /** Earlier versions stored all kinds of a group under one key, with the name of the cluster. */
  async #moveOldReminders(signal: AbortSignal): Promise<void> {
    const { cluster, identity } = this.#init;
    const key = { kind: `${REMINDERS_KIND}/${cluster.dialect.name}-${cluster.name}`, identity };
    const stored = await this.#store.load(key, signal);
    if (stored === undefined) return;
    const old: readonly (StoredReminder & { readonly kind: string })[] = decodeState(jsonCodec, stored.state, key);
    for (const kind of new Set(old.map((reminder) => reminder.kind))) {
      const { table } = this.#senderOf(kind);
      await this.#addKind(kind);
      const seen = await table.current();
      // Another activation can have moved the reminders, and cancelled some. Then the old key is deleted, or the table changes.
      await confirmVersion(this.#store, key, stored.version);
      let isOutdated = false;
      await table.change(({ reminders }) => {
        isOutdated = table.value !== seen;
        if (!isOutdated) for (const { kind: own, ...reminder } of old) if (own === kind) reminders.set(keyOf(reminder), reminder);
        return !isOutdated;
      });
      if (isOutdated) return this.#moveOldReminders(signal);
    }
    await this.#store.delete(key, stored.version, signal);
  }
}

function full(kind: string, { reminders }: Table, cause?: unknown): GrainError {
  const message = `the store has no room for another reminder: this is one of ${GROUPS.length} groups, and has ${reminders.size} reminders of ${kind}`;
  return new GrainError('TOO_LARGE', `${message}. Cancel some, or use one reminder for several purposes`, { cause });
}
