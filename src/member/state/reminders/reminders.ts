import { randomBytes } from 'node:crypto';
import type { Message, MessageInitShape } from '@bufbuild/protobuf';
import { EmptySchema } from '@bufbuild/protobuf/wkt';
import { ProtogateError, toError } from '../../../common/errors.ts';
import { makeRoom } from '../../../common/make-room.ts';
import { type Context, EncodedMessage } from '../../actor/index.ts';
import {
  type ActorPart,
  addPart,
  type Cluster,
  type ClusterInit,
  GrainClient,
  GrainError,
  isCommitted,
  type PartOwner,
  partsOf,
  storedCallId,
  toGrainError,
} from '../../cluster/index.ts';
import { fnv1a32 } from '../../hashing/fnv1a.ts';
import {
  type CancelReminderRequestSchema,
  type ListRemindersRequestSchema,
  type ListRemindersResponse,
  type ReminderTick,
  type ReminderTickSchema,
  Reminders as Service,
  type SetReminderRequestSchema,
} from '../gen/reminders_pb.ts';

/** The kind that stores the reminders. NATS and HTTP clients cannot call it. */
export const REMINDERS_KIND = 'protogate.Reminders';
/** The identities of this kind. Never change their number: it decides where a reminder is stored. */
export const GROUPS: readonly string[] = Array.from({ length: 64 }, (_, i) => String(i));

/** Headers of the message that an actor receives when a reminder is due. NATS and HTTP clients cannot send them. */
const NAME = 'protogate-reminder';
const DUE_AT = 'protogate-reminder-due-at';
const ID = 'protogate-reminder-id';
/**
 * No service has this method. So if an actor has no Reminders, for example because a C# or Go member hosts it, the actor ignores the message or
 * replies with an error (cluster.md §10.3).
 */
const NO_METHOD = 2 ** 31 - 1;
/** How long an actor may take to handle a reminder, in ms. Then the reminder is repeated. */
const TIMEOUT_MS = 60_000;

/** Maximum number of handled ticks that an activation remembers because their group could not store them. */
const MAX_UNRECORDED = 1000;
const MAX_NAME_LENGTH = 256;
/** A shorter interval is a task for a timer, because each reminder is a write to the store. */
export const MIN_INTERVAL_MS = 1000;
const MAX_DELAY_MS = 100 * 365 * 24 * 3_600_000;

export interface Reminder {
  readonly name: string;
}

export interface ScheduledReminder extends Reminder {
  /** When it is due next. In the past if it is running, late, or repeated after an error. */
  readonly dueAt: Date;
  /** Its interval in ms. Missing if it is due once. */
  readonly everyMs?: number;
}

/** One due time of a reminder. */
type Tick = Pick<ReminderTick, 'name' | 'dueAt' | 'id'>;

/** When a reminder is due, in ms from now: once, at an interval, or first after `afterMs` and then at an interval. */
export type ReminderTime =
  | { readonly afterMs: number; readonly everyMs?: number }
  | { readonly afterMs?: number; readonly everyMs: number };

/**
 * The reminders of a virtual actor. They are stored, and activate the actor when they are due:
 *
 * ```ts
 * class Cart extends CartGrainBase {
 *   readonly #reminders = new Reminders(this, ({ name }) => this.#remind(name));
 * ```
 *
 * Some members must host `remindersKind()`. The callback runs like a call, never at the same time as one. If it fails, it is called again
 * later. Its changes of the stored state are applied once. It is called again after a success only if a crash prevents that this is stored.
 */
export class Reminders implements ActorPart {
  readonly #init: ClusterInit;
  readonly #callback: (reminder: Reminder, ctx: Context) => void | Promise<void>;
  #isStarting = true;
  /** The tick whose callback runs. */
  #running: { readonly tick: Tick; isReplaced: boolean } | undefined;
  /** Ticks that were handled, but that their group still has. */
  #unrecorded: Set<string> | undefined;

  /** `owner`: `this` in a generated class, or the ClusterInit of another virtual actor. Create it together with the actor. */
  constructor(owner: PartOwner, callback: (reminder: Reminder, ctx: Context) => void | Promise<void>) {
    this.#init = addPart(owner, this);
    this.#callback = callback;
    const { kind, identity } = this.#init;
    if (partsOf(this.#init).some((part) => part !== this && part instanceof Reminders))
      throw new ProtogateError('BAD_REQUEST', `${kind}/${identity} has two Reminders: create one, and use \`name\` in its callback`);
  }

  /**
   * Resolves when the reminder is stored. Replaces the reminder of this name, except in these cases:
   * - In `onStarted`, or without `afterMs`: a reminder that was set with the same time stays as it is.
   * - In `onStarted`: a reminder that is due still runs. The new time follows it.
   * @throws GrainError: BAD_REQUEST for an invalid time or name, or why the reminder could not be stored
   */
  async set(name: string, { afterMs, everyMs }: ReminderTime): Promise<void> {
    const firstMs = afterMs ?? everyMs ?? Number.NaN;
    if (!(firstMs >= 0 && firstMs <= MAX_DELAY_MS))
      throw this.#refused(name, `is due after ${firstMs} ms: use 0 or more, and at most 100 years`);
    if (everyMs !== undefined && !(everyMs >= MIN_INTERVAL_MS && everyMs <= MAX_DELAY_MS))
      throw this.#refused(name, `has an interval of ${everyMs} ms: use at least ${MIN_INTERVAL_MS}, or Timers for shorter intervals`);
    if (name.length > MAX_NAME_LENGTH) throw this.#refused(name, `has a name with more than ${MAX_NAME_LENGTH} characters`);
    const isStarting = this.#isStarting;
    const keepsTime = isStarting || afterMs === undefined;
    await this.#change(name, !keepsTime, (client, request) =>
      client.set({ afterMs: firstMs, everyMs: everyMs ?? 0, keepsTime, isStarting, ...request }),
    );
  }

  /** Resolves when the reminder is deleted. Does nothing if the name is unknown. @throws GrainError like `set` */
  cancel(name: string): Promise<void> {
    return this.#change(name, true, (client, request) => client.cancel(request));
  }

  /** Returns the stored reminders of this actor, the next one first. @throws GrainError if they cannot be read */
  async list(): Promise<ScheduledReminder[]> {
    const { reminders } = await this.#call((client, actor) => client.list(actor));
    return reminders
      .sort((a, b) => a.dueAt - b.dueAt)
      .map(({ name, dueAt, everyMs }) => ({ name, dueAt: new Date(dueAt), ...(everyMs > 0 && { everyMs }) }));
  }

  /** Called by the actor. */
  started(): void {
    this.#isStarting = false;
  }

  /** Called by the actor. */
  receive(ctx: Context): Promise<void> | undefined {
    const { headers, message } = ctx;
    const name = headers?.[NAME];
    // An actor that handles a reminder can pass its headers on to other actors, with a normal call.
    if (name === undefined || !(message instanceof EncodedMessage)) return undefined;
    if (Buffer.compare(message.data, reminderMessage(this.#init.cluster).data) !== 0) return undefined;
    return this.#remind({ name, dueAt: Number(headers?.[DUE_AT]), id: headers?.[ID] ?? '' }, ctx);
  }

  async #remind(tick: Tick, ctx: Context): Promise<void> {
    const key = callKeyOf(tick);
    // This activation or an earlier one can have handled, cancelled or replaced the reminder after it was sent.
    await this.#call((client, actor) => client.check({ ...actor, ...tick }));
    if (!this.#unrecorded?.has(key)) await this.#runCallback(tick, ctx);
    ctx.respond(new EncodedMessage(EmptySchema.typeName, new Uint8Array()));
    if (await isCommitted(ctx)) await this.#complete(tick);
  }

  async #runCallback(tick: Tick, ctx: Context): Promise<void> {
    const { name } = tick;
    const running = { tick, isReplaced: false };
    this.#running = running;
    try {
      await this.#callback({ name }, ctx);
    } catch (thrown) {
      const { kind, identity } = this.#init;
      const error = toGrainError(thrown);
      ctx.system
        .limited('reminder callback', kind)
        ?.error({ kind, identity, name, err: toError(thrown) }, 'the callback of a reminder failed');
      // Without a confirmation, the callback has decided with an outdated state, or its change may be missing.
      if (running.isReplaced) await this.#confirmState().then(() => this.#complete(tick));
      // Otherwise the sender repeats the reminder.
      throw error;
    } finally {
      this.#running = undefined;
    }
  }

  /** The reply is not enough: it can be lost or late, and the group can have moved. Never rejects. */
  async #complete(tick: Tick): Promise<void> {
    try {
      await this.#call((client, actor) => client.complete({ ...actor, ...tick }));
      this.#unrecorded?.delete(callKeyOf(tick));
    } catch {
      // The group logs why it cannot store this, or sends the tick again.
      this.#unrecorded ??= new Set();
      makeRoom(this.#unrecorded, MAX_UNRECORDED);
      this.#unrecorded.add(callKeyOf(tick));
    }
  }

  /** @param replaces whether a running tick of this name ends, even if its callback then fails */
  async #change(
    name: string,
    replaces: boolean,
    send: (client: RemindersClient, request: Omit<MessageInitShape<typeof CancelReminderRequestSchema>, keyof Message>) => Promise<unknown>,
  ): Promise<void> {
    // An outdated activation must not change a reminder: the call runs again, but would not undo that.
    await this.#confirmState();
    const running = this.#running?.tick.name === name ? this.#running : undefined;
    const change = { id: newReminderId(), ...(running && { running: running.tick }) };
    const attempt = (isRepeated: boolean) =>
      this.#call((client, actor) => send(client, { name, change: { isRepeated, ...change }, ...actor }), isRepeated);
    // The group must know that an attempt is not the first one, so the cluster must not repeat that one.
    await attempt(false).catch((error: GrainError) => (error.reason === 'UNREACHABLE' ? attempt(true) : Promise.reject(error)));
    if (running !== undefined && replaces) running.isReplaced = true;
  }

  #confirmState(): Promise<unknown> {
    return Promise.all(partsOf(this.#init).map((part) => part.confirm?.()));
  }

  async #call<T>(
    send: (client: RemindersClient, actor: { readonly kind: string; readonly identity: string }) => Promise<T>,
    resend = true,
  ): Promise<T> {
    const { cluster, kind, identity } = this.#init;
    try {
      return await send(new RemindersClient(cluster, kind, identity, resend), { kind, identity });
    } catch (error) {
      if (!(error instanceof ProtogateError) || error.code !== 'NO_SUCH_KIND') throw toGrainError(error);
      const advice = 'add remindersKind() to the kinds of the members';
      throw toGrainError(
        new ProtogateError('NO_SUCH_KIND', `no member of ${cluster.name} stores reminders yet: ${advice}`, { cause: error }),
      );
    }
  }

  #refused(name: string, problem: string): GrainError {
    const { kind, identity } = this.#init;
    return new GrainError('BAD_REQUEST', `the reminder ${name.slice(0, MAX_NAME_LENGTH)} of ${kind}/${identity} ${problem}`);
  }
}

/** Calls the group that stores the reminders of one actor. */
class RemindersClient extends GrainClient {
  constructor(cluster: Cluster, kind: string, identity: string, resend: boolean) {
    super(cluster, GROUPS[fnv1a32(`${kind}/${identity}`) % GROUPS.length]!, REMINDERS_KIND, { resend });
  }

  set(request: MessageInitShape<typeof SetReminderRequestSchema>): Promise<unknown> {
    return this.call(Service.method.set, request);
  }

  cancel(request: MessageInitShape<typeof CancelReminderRequestSchema>): Promise<unknown> {
    return this.call(Service.method.cancel, request);
  }

  check(request: MessageInitShape<typeof ReminderTickSchema>): Promise<unknown> {
    return this.call(Service.method.check, request);
  }

  complete(request: MessageInitShape<typeof ReminderTickSchema>): Promise<unknown> {
    return this.call(Service.method.complete, request);
  }

  list(request: MessageInitShape<typeof ListRemindersRequestSchema>): Promise<ListRemindersResponse> {
    return this.call(Service.method.list, request);
  }
}

function reminderMessage({ dialect }: Cluster): EncodedMessage {
  return dialect.grain.encodeCall(NO_METHOD, EmptySchema.typeName, new Uint8Array());
}

export function newReminderId(): string {
  return randomBytes(9).toString('base64url');
}

/** The same in all attempts of a tick. So the stored parts of the actor apply its changes once. */
function callKeyOf({ name, dueAt, id }: Tick): string {
  return `reminder ${id} ${dueAt} ${Buffer.from(name).toString('base64url')}`;
}

/** The class of an actor has no Reminders. */
export class NoRemindersError extends ProtogateError {
  constructor(kind: string) {
    super('NO_SUCH_KIND', `the actors of ${kind} have no Reminders`);
  }
}

/** Sends a tick to its actor. Resolves when the actor has handled it. @throws NoRemindersError; GrainError; the errors of `Cluster.request` */
export async function remind(cluster: Cluster, tick: Omit<ReminderTick, keyof Message>): Promise<void> {
  const { kind, identity, name, dueAt, id } = tick;
  const headers = { [NAME]: name, [DUE_AT]: String(dueAt), [ID]: id };
  const callId = storedCallId(callKeyOf(tick));
  const reply = await cluster.request(identity, kind, reminderMessage(cluster), { headers, callId, timeoutMs: TIMEOUT_MS });
  const { typeName, data } = reply as EncodedMessage;
  const read = cluster.dialect.grain.readReply(typeName, data);
  if (!('error' in read)) return;
  const { reason, message } = read.error;
  if (message.endsWith(`no method ${NO_METHOD}`)) throw new NoRemindersError(kind);
  throw new GrainError(reason, message);
}
