import type { DescService, Message } from '@bufbuild/protobuf';
import { ProtogateError, toError } from '../../../common/errors.ts';
import { didYouMean, nearest } from '../../../common/nearest.ts';
import { isThenable } from '../../../common/thenable.ts';
import { type Context, EncodedMessage, type ReceiverContext, Restarting, Started, Stopped, Stopping, Touch } from '../../actor/index.ts';
import { type Dialect, type GrainRequestInfo, kindNamesOf } from '../../dialects/index.ts';
import { abortTransaction, INIT, runReentrant } from '../activations/actor-parts.ts';
import type { ClusterInit, ClusterKind, KindNames, VirtualActor } from '../activations/kind.ts';
import { GrainError } from '../calls/grain-error.ts';
import { GrainCall, type GrainMethod, GrainReply, reflectiveMethod } from '../calls/grain-message.ts';
import { type GrainMethods, isUnary, memberName } from '../calls/grain-service.ts';
import { readMethodCall, type ServiceSignature } from '../calls/method-call.ts';
import type { Cluster } from '../cluster.ts';
import { CallContext } from './call-context.ts';

/** Optional methods of a grain besides those of its service. */
export interface GrainHooks {
  /** Called before the first call. If it throws, the waiting callers get the error, and the grain ends. */
  onStarted?(ctx: Context): void | Promise<void>;
  /**
   * Called once after the last call has ended: the grain was passivated, moved to another member, or stopped, or it restarts after an error.
   * Then another object replaces this one. If the grain is reentrant, the other object can start before this object has ended its calls.
   */
  onStopped?(ctx: Context): void | Promise<void>;
  /**
   * Receives every message that is not a method call, for example Terminated and ReceiveTimeout.
   * @default the sender gets the error UNIMPLEMENTED
   */
  onReceive?(ctx: Context): void | Promise<void>;
  /** See `VirtualActor.mayPassivate`. */
  mayPassivate?(): boolean;
}

export interface GrainDefinition<Service extends DescService> {
  readonly service: Service;
  /** The generated code for the messages of the methods. @default reflection, which is slower */
  readonly methods?: Readonly<Record<string, GrainMethod>> | undefined;
  /** @default the name that the generators of C# (`package.Service`) and Go (`Service`) use */
  readonly kind?: KindNames;
  /** See `ClusterKind.idleTimeoutMs`. */
  readonly idleTimeoutMs?: number | undefined;
  /** See `ClusterKind.alwaysActive`. */
  readonly alwaysActive?: readonly string[];
  /**
   * See `ClusterKind.deduplicationWindowMs`.
   * @default no deduplication
   */
  readonly deduplicationWindowMs?: number | undefined;
  /**
   * The names of the methods that do not block the actor: the next call starts as soon as they have returned their promise. `true` = all
   * methods (`reenterable` in Go).
   * @default false
   */
  readonly reentrant?: boolean | readonly (keyof GrainMethods<Service> & string)[];
  /** Creates the object with the methods, for each activation and after each restart. */
  create(init: ClusterInit): GrainMethods<Service> & GrainHooks;
}

/**
 * Defines a kind from a protobuf service. Host it with `new Cluster({ kinds: [defineGrain({ … })] })`.
 *
 * A grain handles one call at a time, unless it is reentrant. The next call waits until the promise of the previous one has settled. Every
 * call gets a reply: the output, or an error if the method is unknown, the argument cannot be decoded, or the method throws. A GrainError
 * is sent unchanged.
 * @throws CONFIG_INVALID if `reentrant` contains an unknown method
 */
export function defineGrain<Service extends DescService>(definition: GrainDefinition<Service>): ClusterKind {
  const { service, idleTimeoutMs, alwaysActive = [], deduplicationWindowMs } = definition;
  const kind = grainKind(definition);
  return {
    names: definition.kind ?? kindNamesOf(service),
    create: (init) => new GrainActor(kind, init, definition.create(init)),
    alwaysActive,
    types: [...new Set(service.methods.flatMap(({ input, output }) => [input.typeName, output.typeName]))],
    service,
    ...(idleTimeoutMs === undefined ? {} : { idleTimeoutMs }),
    ...(deduplicationWindowMs === undefined ? {} : { deduplicationWindowMs }),
  };
}

function grainKind<Service extends DescService>({ service, methods = {}, reentrant }: GrainDefinition<Service>): GrainKind {
  const reentrantNames = reentrantMethods(service, reentrant);
  return {
    service,
    signature: {
      name: service.typeName,
      methods: service.methods.map((desc) => ({ name: desc.name, input: desc.input.typeName, isStreaming: !isUnary(desc) })),
    },
    methods: service.methods.map((desc, index) => {
      if (!isUnary(desc)) return undefined;
      const name = memberName(desc);
      const method = Object.values(methods).find((known) => known.index === index) ?? reflectiveMethod(desc);
      return { ...method, name, isReentrant: reentrantNames.has(name) };
    }),
    isReentrant: reentrantNames.size > 0,
  };
}

function reentrantMethods({ methods, typeName }: DescService, reentrant: boolean | readonly string[] = false): ReadonlySet<string> {
  const known = methods.filter(isUnary).map(memberName);
  if (typeof reentrant === 'boolean') return new Set(reentrant ? known : []);
  const unknown = reentrant.find((name) => !known.includes(name));
  if (unknown === undefined) return new Set(reentrant);
  const hint = didYouMean(nearest(unknown, known), `the methods are ${known.join(', ')}`);
  throw new ProtogateError('CONFIG_INVALID', `reentrant: ${typeName} has no method ${unknown}${hint}`);
}

type GrainClass<Args extends unknown[]> = Pick<
  typeof Grain,
  'service' | 'methods' | 'kindNames' | 'idleTimeoutMs' | 'alwaysActive' | 'deduplicationWindowMs' | 'reentrant'
> &
  (new (
    init: ClusterInit,
    ...args: Args
  ) => Grain);

/** Base class of generated grains: `class OrderGrain extends OrderGrainBase { … }`, hosted as `OrderGrain.kind`. */
export abstract class Grain implements GrainHooks {
  static readonly service: DescService;
  /** See `GrainDefinition.methods`. */
  static readonly methods: Readonly<Record<string, GrainMethod>> | undefined = undefined;
  static readonly kindNames: KindNames;
  /** See `ClusterKind.idleTimeoutMs`. */
  static readonly idleTimeoutMs: number | undefined = undefined;
  /** See `ClusterKind.alwaysActive`. */
  static readonly alwaysActive: readonly string[] = [];
  /** See `ClusterKind.deduplicationWindowMs`. */
  static readonly deduplicationWindowMs: number | undefined = undefined;
  /** See `GrainDefinition.reentrant`. */
  static readonly reentrant: boolean | readonly string[] = false;

  /** The kind to pass to `ClusterOptions.kinds`. @throws CONFIG_INVALID if the constructor has more parameters: use `kindWith` */
  static get kind(): ClusterKind {
    // TypeScript cannot check this, because a getter has no `this` parameter.
    // biome-ignore lint/complexity/noThisInStatic: `this` is the subclass
    const { length, name } = this;
    if (length > 1)
      throw new ProtogateError('CONFIG_INVALID', `the constructor of ${name} has ${length} parameters: use ${name}.kindWith(…)`);
    // biome-ignore lint/complexity/noThisInStatic: `this` is the subclass
    return Grain.kindWith.call(this as unknown as GrainClass<[]>);
  }

  /** Like `kind`, if the constructor has more parameters: `OrderGrain.kindWith(db)` creates each grain with `new OrderGrain(init, db)`. */
  static kindWith<Args extends unknown[]>(this: GrainClass<Args>, ...args: Args): ClusterKind {
    // biome-ignore lint/complexity/noThisInStatic: `this` is the subclass
    const { service, methods, kindNames, idleTimeoutMs, alwaysActive, deduplicationWindowMs, reentrant } = this;
    const create = (init: ClusterInit) => new this(init, ...args) as unknown as GrainMethods<DescService> & GrainHooks;
    return defineGrain({ service, methods, kind: kindNames, idleTimeoutMs, alwaysActive, deduplicationWindowMs, reentrant, create });
  }

  readonly #init: ClusterInit;

  constructor(init: ClusterInit) {
    this.#init = init;
  }

  get [INIT](): ClusterInit {
    return this.#init;
  }

  get identity(): string {
    return this.#init.identity;
  }

  /** The name of the kind that this member advertises. */
  get kind(): string {
    return this.#init.kind;
  }

  /** For calls to other grains. */
  get cluster(): Cluster {
    return this.#init.cluster;
  }

  onStarted?(ctx: Context): void | Promise<void>;
  onStopped?(ctx: Context): void | Promise<void>;
  onReceive?(ctx: Context): void | Promise<void>;
  mayPassivate?(): boolean;
}

type Output = Record<string, unknown> | undefined;
type AnyMethod = (request: Message, ctx: Context) => Output | Promise<Output>;

/** A call of a reentrant method that has no reply yet. */
interface PendingCall {
  readonly ctx: Context;
  /** Never rejects. */
  readonly outcome: Promise<EncodedMessage>;
}

interface KindMethod extends GrainMethod {
  /** Name of the method in TypeScript. */
  readonly name: string;
  readonly isReentrant: boolean;
}

/** The parts that all activations of a kind share. */
interface GrainKind {
  readonly service: DescService;
  readonly signature: ServiceSignature;
  /** By index. Undefined for streaming methods. */
  readonly methods: readonly (KindMethod | undefined)[];
  /** Whether any method is reentrant. */
  readonly isReentrant: boolean;
}

/** Decodes calls, runs the methods and sends the replies (cluster.md §10.1). */
class GrainActor implements VirtualActor {
  readonly #kind: GrainKind;
  readonly #init: ClusterInit;
  readonly #dialect: Dialect['grain'];
  readonly #grain: GrainHooks;
  /** Undefined if no method is reentrant. */
  readonly #pendingCalls: Set<PendingCall> | undefined;
  /** Settles when the calls that were pending at the end of the grain have their replies. */
  #lastReplies: Promise<unknown> | undefined;
  #hasStopped = false;

  constructor(kind: GrainKind, init: ClusterInit, grain: GrainHooks) {
    this.#kind = kind;
    this.#init = init;
    this.#dialect = init.cluster.dialect.grain;
    this.#grain = grain;
    this.#pendingCalls = kind.isReentrant ? new Set() : undefined;
  }

  get #name(): string {
    return `${this.#init.kind}/${this.#init.identity}`;
  }

  mayPassivate(): boolean {
    return this.#grain.mayPassivate?.() ?? true;
  }

  receive(ctx: Context): void | Promise<void> {
    const { message } = ctx;
    if (message instanceof GrainCall && this.#understands(message)) return this.#call(ctx, message);
    if (message instanceof EncodedMessage) return this.#receiveEncoded(ctx, message);
    if (message instanceof Started) return this.#grain.onStarted?.(ctx);
    if (message instanceof Stopping && this.#hasPendingCalls) return this.#finishCalls(ctx);
    if (message instanceof Restarting) return this.#restart(ctx);
    if (message instanceof Stopped) return this.#stop(ctx);
    return this.#receiveOther(ctx);
  }

  async #restart(ctx: Context): Promise<void> {
    const lastReplies = this.#hasPendingCalls ? this.#replyToAll() : undefined;
    try {
      await this.#grain.onReceive?.(ctx);
    } finally {
      if (lastReplies === undefined) await this.#stop(ctx);
      else {
        // The restarted grain does not wait for the pending calls.
        const own = new CallContext(ctx as ReceiverContext);
        lastReplies.then(() => this.#stop(own)).catch((error: unknown) => this.#log(toError(error), 'onStopped failed'));
      }
    }
  }

  /** A grain that is stopped while it restarts receives both Restarting and Stopped. */
  #stop(ctx: Context): void | Promise<void> {
    if (this.#hasStopped) return;
    this.#hasStopped = true;
    return this.#grain.onStopped?.(ctx);
  }

  /** If the type of the argument selects the method, a call within this process must select the same method as a call from outside. */
  #understands({ method }: GrainCall): boolean {
    return method.desc.parent === this.#kind.service && this.#dialect.callTypeName !== undefined;
  }

  #receiveEncoded(ctx: Context, message: EncodedMessage): void | Promise<void> {
    let call: GrainRequestInfo | undefined;
    try {
      call = readMethodCall(this.#dialect, message, this.#kind.signature);
    } catch (error) {
      respond(ctx, this.#error(error));
      return;
    }
    return call === undefined ? this.#receiveOther(ctx) : this.#call(ctx, call);
  }

  #receiveOther(ctx: Context): void | Promise<void> {
    if (this.#grain.onReceive !== undefined) return this.#grain.onReceive(ctx);
    // The actor system replies to a Touch.
    if (ctx.sender !== undefined && !(ctx.message instanceof Touch))
      ctx.respond(this.#error(new GrainError('UNIMPLEMENTED', `${this.#name} accepts only calls of ${this.#kind.service.typeName}`)));
  }

  #call(ctx: Context, call: GrainRequestInfo | GrainCall): void | Promise<void> {
    try {
      // `#understands` or `readMethodCall` has checked the index.
      const method = this.#kind.methods[call instanceof GrainCall ? call.method.index : call.methodIndex]!;
      const request = this.#read(method, call);
      const handler = (this.#grain as Readonly<Record<string, AnyMethod | undefined>>)[method.name];
      if (handler === undefined) throw new GrainError('UNIMPLEMENTED', `${this.#name} does not implement ${method.desc.name}`);
      const pendingCalls = method.isReentrant ? this.#pendingCalls : undefined;
      const own = pendingCalls === undefined ? ctx : new CallContext(ctx as ReceiverContext);
      const result = own === ctx ? handler.call(this.#grain, request, ctx) : this.#callReentrant(ctx, handler, request, own);
      if (!isThenable(result)) {
        respond(ctx, new GrainReply(method.output, result));
        return;
      }
      const pending = Promise.resolve(result);
      if (pendingCalls === undefined) {
        return pending
          .then((output) => respond(ctx, new GrainReply(method.output, output)))
          .catch((error: unknown) => this.#fail(ctx, error));
      }
      const outcome = pending.then((output) => new GrainReply(method.output, output)).catch((error: unknown) => this.#error(error));
      this.#replyLater(ctx, { ctx: own, outcome }, pendingCalls);
    } catch (error) {
      this.#fail(ctx, error);
    }
  }

  /** A method of its own, so that other calls need no closure. */
  #callReentrant(ctx: Context, handler: AnyMethod, request: Message, own: Context): ReturnType<AnyMethod> {
    return runReentrant(ctx, () => {
      const result = handler.call(this.#grain, request, own);
      // Some thenables start their work again for each call of `then`.
      return isThenable(result) ? Promise.resolve(result) : result;
    });
  }

  #fail(ctx: Context, error: unknown): void {
    abortTransaction(ctx);
    respond(ctx, this.#error(error));
  }

  #replyLater(ctx: Context, call: PendingCall, pendingCalls: Set<PendingCall>): void {
    pendingCalls.add(call);
    ctx.reenterAfter(call.outcome, (message) => {
      pendingCalls.delete(call);
      respond(ctx, message);
    });
  }

  get #hasPendingCalls(): boolean {
    return this.#pendingCalls !== undefined && this.#pendingCalls.size > 0;
  }

  async #finishCalls(ctx: Context): Promise<void> {
    await this.#replyToAll();
    await this.#grain.onReceive?.(ctx);
  }

  /**
   * Replies to all pending calls. The actor cannot use `reenterAfter` for this, because continuations are dropped when it stops or
   * restarts. A grain that is stopped while it restarts calls this method twice. Never rejects.
   */
  #replyToAll(): Promise<unknown> {
    this.#lastReplies ??= Promise.all(
      Array.from(this.#pendingCalls ?? [], async ({ ctx, outcome }) => {
        const message = await outcome;
        try {
          respond(ctx, message);
        } catch (error) {
          this.#log(toError(error), 'cannot send a reply');
        }
      }),
    );
    return this.#lastReplies;
  }

  #read({ desc: { name }, input }: KindMethod, call: GrainRequestInfo | GrainCall): Message {
    try {
      return call instanceof GrainCall ? call.readArgument() : input.decode(call.data);
    } catch (cause) {
      const expected = input.desc.typeName;
      throw new GrainError('INVALID_ARGUMENT', `the argument of ${name} is not a valid ${expected}: ${toError(cause).message}`, { cause });
    }
  }

  #error(thrown: unknown): EncodedMessage {
    const error = toError(thrown);
    if (error instanceof GrainError) return this.#dialect.errorReply(error);
    this.#log(error, 'a grain method failed');
    return this.#dialect.errorReply({ reason: '', message: error.message, metadata: {} });
  }

  #log(error: Error, what: string): void {
    const { system } = this.#init.cluster;
    system.limited('grain failed', `${this.#name} ${error.message}`)?.error({ grain: this.#name, err: error }, what);
  }
}

/** Replies, unless the message was fire-and-forget. */
function respond(ctx: Context, message: EncodedMessage): void {
  if (ctx.sender !== undefined) ctx.respond(message);
}
