import type { DescService } from '@bufbuild/protobuf';
import { ProtogateError } from '../../../common/errors.ts';
import type { Actor, PID } from '../../actor/index.ts';
import { type DialectName, dialects } from '../../dialects/index.ts';
import type { Cluster } from '../cluster.ts';
import type { Persistence } from './persistence.ts';

/** Identifies an activation. Go calls it ClusterInit, and C# reads it from the context. */
export interface ClusterInit {
  readonly identity: string;
  /** The name of the kind that this member advertises. */
  readonly kind: string;
  readonly cluster: Cluster;
  readonly self: PID;
}

/**
 * The name that members advertise and callers use: one for all dialects, or one per dialect. Names generated for C# include the proto
 * package, names generated for Go do not. Kotlin nodes (`classic`) use the Go name, unless there is another one for them.
 */
export type KindNames = string | Readonly<Partial<Record<DialectName, string>>>;

export interface VirtualActor extends Actor {
  /**
   * Called when the activation is idle and should stop (`ClusterKind.idleTimeoutMs`, `ClusterOptions.maxActivations`). If it returns false,
   * the activation keeps running, and the method is called again after another idle timeout.
   * @default the activation stops
   */
  mayPassivate?(): boolean;
}

/**
 * A kind of virtual actor that this process hosts. The hosted kinds cannot change while this process is a member, because their names are
 * part of the registration.
 */
export interface ClusterKind {
  readonly names: KindNames;
  /**
   * Creates the actor of an activation, and again after each restart. The actor receives EncodedMessages, or objects if their type has a
   * codec. If this method or the handler of `Started` throws, the waiting callers get the error, and the activation ends.
   */
  create(init: ClusterInit): VirtualActor;
  /**
   * Full protobuf names of the request and reply types of this kind. This member assumes that callers of the kind have these types. Go
   * peers crash on unknown types, so other types are not sent to them.
   */
  readonly types?: readonly string[];
  /** Describes the methods of this kind. With it, NATS and HTTP clients of a gateway can call them without a `.proto` file in `schemas`. */
  readonly service?: DescService;
  /**
   * Stops an activation that received no message for this long, in ms, and has nothing to do. The next message activates it again. 0 =
   * never, not even to make room.
   * @default `ClusterOptions.idleTimeoutMs`
   */
  readonly idleTimeoutMs?: number;
  /**
   * Identities that the members keep active, even without messages, and also after a restart of the whole cluster. Such an activation never
   * stops because it is idle.
   */
  readonly alwaysActive?: readonly string[];
  /**
   * Drops repeated requests within this time, in ms, so that a request is handled only once even if it arrives twice. A request is
   * recognized by its sender and request id. Go's requests have no id and are never dropped.
   * @default no deduplication (C#: opt-in, one minute)
   */
  readonly deduplicationWindowMs?: number;
  /**
   * Lets an idle activation stop although it still remembers requests. Set it if the actor replies to every request: a caller that has its
   * reply does not repeat the request.
   * @default false: such activations count for `ClusterOptions.maxActivations` until their window has ended
   */
  readonly passivatesInWindow?: boolean;
  /**
   * The store that the actors pass to their `StoredState` or `EventLog`. Only a gateway reads it: it reports when this store cannot be used.
   * @default the `store` of the module in `host`
   */
  readonly store?: Persistence;
}

/**
 * Returns the name of a kind in a cluster with this dialect.
 * @throws CONFIG_INVALID if the kind has no name for the dialect
 */
export function kindName({ names }: Pick<ClusterKind, 'names'>, dialect: DialectName): string {
  const name = typeof names === 'string' ? names : (names[dialect] ?? names[dialects[dialect].usesKindNamesOf ?? dialect]);
  if (name !== undefined) return name;
  const message = `the kind ${JSON.stringify(names)} has no name for the dialect ${dialect}: add one, or run \`protogate gen\` again`;
  throw new ProtogateError('CONFIG_INVALID', message);
}
