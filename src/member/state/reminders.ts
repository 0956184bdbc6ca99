import type { Message, MessageInitShape } from '@bufbuild/protobuf';
import { EmptySchema } from '@bufbuild/protobuf/wkt';
import { ProtogateError, toError } from '../../common/errors.ts';
import { type Context, EncodedMessage } from '../actor/index.ts';
import {
  type ActorPart,
  addPart,
  type Cluster,
  type ClusterInit,
  GrainClient,
  GrainError,
  type PartOwner,
  partsOf,
  toGrainError,
} from '../cluster/index.ts';
import { fnv1a32 } from '../hashing/fnv1a.ts';
import {
  type CancelReminderRequestSchema,
  type CheckReminderRequest,
  type CheckReminderRequestSchema,
  Reminders as Service,
  type SetReminderRequestSchema,
} from './gen/reminders_pb.ts';

/** The kind that stores the reminders. NATS and HTTP clients cannot call it. */
export const REMINDERS_KIND = 'protogate.Reminders';
/** The identities of this kind. Never change their number: it decides where a reminder is stored. */
export const GROUPS: readonly string[] = Array.from({ length: 64 }, (_, i) => String(i));

/** Headers of the message that an actor receives when a reminder is due. NATS and HTTP clients cannot send them. */
const NAME = 'protogate-reminder';
const DUE_AT = 'protogate-reminder-due-at';
/**
 * No service has this method. So if an actor has no Reminders, for example because a C# or Go member hosts it, the actor ignores the message or
 * replies with an error (cluster.md §10.3).
 */
const NO_METHOD = 2 ** 31 - 1;
/** How long an actor may take to handle a reminder, in ms. Then the reminder is repeated. */
const TIMEOUT_MS = 60_000;

const MAX_NAME_LENGTH = 256;
/** A shorter interval is a task for a timer, because each reminder is a write to the store. */
export const MIN_INTERVAL_MS = 1000;
const MAX_DELAY_MS = 100 * 365 * 24 * 3_600_000;

export interface Reminder {
  readonly name: string;
}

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
 * later. It can also be called twice for one reminder.
 */
export class Reminders implements ActorPart {
  readonly #init: ClusterInit;
  readonly #callback: (reminder: Reminder, ctx: Context) => void | Promise<void>;

  /** `owner`: `this` in a generated class, or the ClusterInit of another virtual actor. Create it together with the actor. */
  constructor(owner: PartOwner, callback: (reminder: Reminder, ctx: Context) => void | Promise<void>) {
    this.#init = addPart(owner, this);
    this.#callback = callback;
    const { kind, identity } = this.#init;
    if (partsOf(this.#init).some((part) => part !== this && part instanceof Reminders))
      throw new ProtogateError('BAD_REQUEST', `${kind}/${identity} has two Reminders: create one, and use \`name\` in its callback`);
  }

  /**
   * Resolves when the reminder is stored. Replaces the reminder of this name.
   * @throws GrainError: BAD_REQUEST for an invalid time or name, or why the reminder could not be stored
   */
  async set(name: string, { afterMs, everyMs }: ReminderTime): Promise<void> {
    const firstMs = afterMs ?? everyMs ?? Number.NaN;
    if (!(firstMs >= 0 && firstMs <= MAX_DELAY_MS))
      throw this.#refused(name, `is due after ${firstMs} ms: use 0 or more, and at most 100 years`);
    if (everyMs !== undefined && !(everyMs >= MIN_INTERVAL_MS && everyMs <= MAX_DELAY_MS))
      throw this.#refused(name, `has an interval of ${everyMs} ms: use at least ${MIN_INTERVAL_MS}, or Timers for shorter intervals`);
    if (name.length > MAX_NAME_LENGTH) throw this.#refused(name, `has a name with more than ${MAX_NAME_LENGTH} characters`);
    await this.#call((client, id) => client.set({ ...id, name, afterMs: firstMs, everyMs: everyMs ?? 0 }));
  }

  /** Resolves when the reminder is deleted. Does nothing if the name is unknown. @throws GrainError like `set` */
  async cancel(name: string): Promise<void> {
    await this.#call((client, id) => client.cancel({ ...id, name }));
  }

  /** Called by the actor. */
  receive(ctx: Context): Promise<void> | undefined {
    const { headers, message } = ctx;
    const name = headers?.[NAME];
    // An actor that handles a reminder can pass its headers on to other actors, with a normal call.
    if (name === undefined || !(message instanceof EncodedMessage)) return undefined;
    if (Buffer.compare(message.data, reminderMessage(this.#init.cluster).data) !== 0) return undefined;
    return this.#remind(name, Number(headers?.[DUE_AT]), ctx);
  }

  async #remind(name: string, dueAt: number, ctx: Context): Promise<void> {
    // This activation or an earlier one can have cancelled or replaced the reminder after it was sent.
    await this.#call((client, id) => client.check({ ...id, name, dueAt }));
    try {
      await this.#callback({ name }, ctx);
    } catch (thrown) {
      const { kind, identity } = this.#init;
      ctx.system
        .limited('reminder callback', kind)
        ?.error({ kind, identity, name, err: toError(thrown) }, 'the callback of a reminder failed');
      // The sender then repeats the reminder.
      throw toGrainError(thrown);
    }
    ctx.respond(new EncodedMessage(EmptySchema.typeName, new Uint8Array()));
  }

  async #call(
    send: (client: RemindersClient, id: { readonly kind: string; readonly identity: string }) => Promise<unknown>,
  ): Promise<void> {
    const { cluster, kind, identity } = this.#init;
    try {
      await send(new RemindersClient(cluster, kind, identity), { kind, identity });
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
  constructor(cluster: Cluster, kind: string, identity: string) {
    super(cluster, GROUPS[fnv1a32(`${kind}/${identity}`) % GROUPS.length]!, REMINDERS_KIND);
  }

  set(request: MessageInitShape<typeof SetReminderRequestSchema>): Promise<unknown> {
    return this.call(Service.method.set, request);
  }

  cancel(request: MessageInitShape<typeof CancelReminderRequestSchema>): Promise<unknown> {
    return this.call(Service.method.cancel, request);
  }

  check(request: MessageInitShape<typeof CheckReminderRequestSchema>): Promise<unknown> {
    return this.call(Service.method.check, request);
  }
}

function reminderMessage({ dialect }: Cluster): EncodedMessage {
  return dialect.grain.encodeCall(NO_METHOD, EmptySchema.typeName, new Uint8Array());
}

/** Sends a reminder to its actor. Resolves when the actor has handled it. @throws NO_SUCH_KIND if no actor can receive it */
export async function remind(cluster: Cluster, reminder: Omit<CheckReminderRequest, keyof Message>): Promise<void> {
  const { kind, identity, name, dueAt } = reminder;
  const headers = { [NAME]: name, [DUE_AT]: String(dueAt) };
  const reply = await cluster.request(identity, kind, reminderMessage(cluster), { headers, timeoutMs: TIMEOUT_MS });
  const { typeName, data } = reply as EncodedMessage;
  const read = cluster.dialect.grain.readReply(typeName, data);
  if (!('error' in read)) return;
  const { reason, message } = read.error;
  if (message.endsWith(`no method ${NO_METHOD}`)) throw new ProtogateError('NO_SUCH_KIND', `the actors of ${kind} have no Reminders`);
  throw new GrainError(reason, message);
}
