import { isNotApplied, notApplied, ProtogateError, toError } from '../../../common/errors.ts';
import { onceAborted, pause, within } from '../../../common/waiting.ts';
import type { ActorSystem } from '../../actor/actor-system.ts';
import type { Timer } from '../../actor/clock.ts';
import { EncodedMessage, type Headers, headersError, MessageEnvelope, messageOf, withHeader } from '../../actor/envelope.ts';
import type { PendingReply } from '../../actor/future.ts';
import type { PID } from '../../actor/pid.ts';
import { type Activation, type ActivationFinder, type Dialect, type LookupResult, lookupError } from '../../dialects/index.ts';
import type { MemberList } from '../members/member-list.ts';
import { attemptIdOf, withCallId } from './call-id.ts';
import { GrainCall } from './grain-message.ts';
import { errorAfterLoss, isRefusalOf, RESEND_HEADER, RefusalReply, replyAfterLoss } from './outcome.ts';
import type { PidCache } from './pid-cache.ts';

export interface ClusterRequestOptions {
  /**
   * Time limit in ms.
   * @default 5000 (`ActorRequestTimeout` of C#, `RequestTimeoutTime` of Go)
   */
  readonly timeoutMs?: number;
  /** Aborting the signal rejects the request with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  readonly headers?: Headers | undefined;
  /**
   * Whether to send the message again if the member that hosts the actor is lost before it replies. The actor may then handle the message
   * twice. A message that certainly reached no actor is always sent again. With `false`, the message has the header `Grain-Resend: false`,
   * so that gateways do not send it again either.
   * @default true (as in C# and Go)
   */
  readonly resend?: boolean | undefined;
  /** Name of the called method, for traces (`ClusterOptions.telemetry`). */
  readonly method?: string | undefined;
  /**
   * Name of a header that tells the actor how much time is left, such as `4980ms`. Messages of Proto.Actor contain no deadline.
   * @default no such header
   */
  readonly timeoutHeader?: string | undefined;
  /**
   * For proxies: the id of the call that this request continues (cluster.md §5.7). Applications use the header `Idempotency-Key` instead.
   * @default the request is a call of its own
   */
  readonly callId?: string | undefined;
  /** Called at each attempt, after the activation was found and the message was passed to the transport. It can still be lost. Must not throw. */
  readonly onSent?: (() => void) | undefined;
}

/** This member has ended while an actor may have had the call. Another member can send it again with this `callId`. */
export class CallInterrupted extends ProtogateError {
  callId: string | undefined;
}

const NO_OPTIONS: ClusterRequestOptions = {};
export const DEFAULT_TIMEOUT_MS = 5000;
/**
 * After this time without a reply, in ms, this member asks the owner of the identity whether the activation has moved. C# sends the request
 * again without asking.
 */
const RECHECK_MS = 5000;
/** Interval of the sweep that finds requests without a reply, in ms. Without the sweep, each request would need its own timer. */
const RECHECK_SWEEP_MS = 500;
const NEVER = -1;
const BACKOFF_MS = 20;
const MAX_BACKOFF_MS = 500;

// A closure per request would cost more.
let resolveNew: (reply: unknown) => void;
let rejectNew: (reason: unknown) => void;
function keepSettlers(resolve: typeof resolveNew, reject: typeof rejectNew): void {
  resolveNew = resolve;
  rejectNew = reject;
}

/**
 * Rejects after two steps. Then V8 knows the functions that wait for the reply, and adds them to the stack of the error. Otherwise the stack would
 * only show the code that received the reply.
 */
async function rejectWithCallers(error: Error): Promise<never> {
  await undefined;
  await undefined;
  Error.captureStackTrace(error);
  throw error;
}

/**
 * One request with all its attempts. The table of pending requests contains this object, so that a request needs no other objects and no closures.
 */
class ClusterRequest implements PendingReply {
  readonly identity: string;
  readonly kind: string;
  readonly message: unknown;
  /** Reads the reply. Undefined if the caller gets the reply unchanged. */
  readonly call: GrainCall | undefined;
  readonly options: ClusterRequestOptions;
  /** A copy, because the caller can change its object. */
  readonly headers: Headers | undefined;
  /** In ms of `nodeClock`. */
  readonly deadline: number;
  /** In ms of the clock of the actors. Undefined if it is the same clock. */
  readonly actorDeadline: number | undefined;
  readonly promise: Promise<unknown>;
  readonly #resolve: (reply: unknown) => void;
  readonly #reject: (reason: unknown) => void;
  readonly #requests: ClusterRequests;
  /** Why the last attempt failed. */
  why = 'its owner did not reply in time';
  retries = 0;
  /** What happened to the first attempt that an actor may have handled. Undefined if all earlier attempts were refused. */
  loss: string | undefined = undefined;
  /** Undefined while the id of the current attempt is the id of the call. So a first attempt needs no header. */
  callId: string | undefined;

  // The current attempt. A request that waits for an activation or for its next attempt has none.
  target: PID | undefined = undefined;
  /** The PID that receives the reply. Undefined after the attempt was refused or lost. */
  sender: PID | undefined = undefined;
  timeoutMs = 0;
  /** When to ask whether the activation has moved, in ms of `nodeClock`. `NEVER` if the deadline is earlier. */
  recheckAt = NEVER;
  readonly background = false;
  actorTimer: Timer | undefined = undefined;

  constructor(
    requests: ClusterRequests,
    identity: string,
    kind: string,
    message: unknown,
    call: GrainCall | undefined,
    options: ClusterRequestOptions,
    deadline: number,
    actorDeadline: number | undefined,
  ) {
    this.#requests = requests;
    this.identity = identity;
    this.kind = kind;
    this.message = message;
    this.call = call;
    this.options = options;
    this.headers =
      options.resend === false ? withHeader(options.headers, RESEND_HEADER, 'false') : options.headers && { ...options.headers };
    this.callId = options.callId;
    this.deadline = deadline;
    this.actorDeadline = actorDeadline;
    this.promise = new Promise(keepSettlers);
    this.#resolve = resolveNew;
    this.#reject = rejectNew;
  }

  onReply(error: ProtogateError | undefined, messageOrEnvelope: unknown): void {
    this.options.signal?.removeEventListener('abort', this);
    const isUnhandled = isNotApplied(error);
    if (isUnhandled) this.sender = undefined;
    if (error === undefined) this.#settle(messageOrEnvelope);
    else if (error.code === 'DEAD_LETTER' || error.code === 'UNREACHABLE')
      this.#requests.onLost(this, { isUnhandled, isStopped: error.code === 'DEAD_LETTER', why: error.message });
    else {
      if (error.code === 'TIMEOUT' && this.message instanceof GrainCall)
        error.append('; the actor may be busy or hung, or wait for its own caller');
      this.fail(error);
    }
  }

  /** Ends a request that has no reply. The outcome follows from its attempts, whatever the error is. */
  fail(reason: unknown): void {
    // The reason of the signal belongs to the program. It can be the error of another call.
    if (reason === this.options.signal?.reason || !(reason instanceof ProtogateError))
      this.#reject(isNotApplied(reason) ? (reason as ProtogateError).withOutcome('unknown') : reason);
    else if (this.loss === undefined && this.sender === undefined) this.#resolve(rejectWithCallers(notApplied(reason)));
    else {
      const error = reason.code === 'STOPPED' ? this.#interrupted(reason) : reason;
      this.#resolve(rejectWithCallers(this.loss === undefined ? error : errorAfterLoss(this.loss, error)));
    }
  }

  #interrupted({ message, cause }: ProtogateError): CallInterrupted {
    const error = new CallInterrupted('STOPPED', message, { cause });
    error.callId = this.#requests.idOf(this);
    return error;
  }

  #settle(messageOrEnvelope: unknown): void {
    try {
      const reply = this.#replyIn(messageOrEnvelope);
      this.#resolve(this.call === undefined ? reply : this.call.readReply(reply, this));
    } catch (error) {
      this.#resolve(rejectWithCallers(toError(error)));
    }
  }

  #replyIn(messageOrEnvelope: unknown): unknown {
    const { grain } = this.#requests;
    const reply = messageOf(messageOrEnvelope);
    if (!(reply instanceof EncodedMessage) || reply.typeName !== grain.errorTypeName) return reply;
    if (this.loss !== undefined) return replyAfterLoss(this.loss, reply, grain, `${this.kind}/${this.identity}`);
    // Always a new object: an actor in this process can reply with the RefusalReply of its own call.
    const Reply = isRefusalOf(this.target!, messageOrEnvelope) ? RefusalReply : EncodedMessage;
    return new Reply(reply.typeName, reply.data, reply.serializerId);
  }

  /** Called when the signal is aborted. */
  handleEvent(): void {
    if (this.#requests.cancel(this)) this.fail(this.options.signal?.reason);
  }
}

/** Why an attempt got no reply: the message reached no actor, or its member was lost. */
interface Loss {
  /** True if no actor has handled the message. */
  readonly isUnhandled: boolean;
  /** True if the member replied that the actor does not exist. */
  readonly isStopped: boolean;
  readonly why: string;
}

export interface ClusterRequestsDeps {
  readonly system: ActorSystem;
  readonly grain: Dialect['grain'];
  readonly members: MemberList;
  readonly cache: PidCache;
  /** Called when a member has replied that an activation does not exist. */
  readonly onMissing: (activation: Activation) => void;
  /** See `ActivationFinder.find`. */
  readonly find: ActivationFinder['find'];
  /** See `IdentityLookup.findHere`. */
  readonly findHere: (identity: string, kind: string) => PID | undefined;
  /**
   * Whether this member has left. For a retry, also whether it was evicted. The request then fails at once, so that its caller can use a new
   * Cluster.
   */
  readonly hasEnded: (isRetry: boolean) => boolean;
}

/** Requests to virtual actors: finds the activation, sends the message, and retries until the caller's deadline (cluster.md §5.2). */
export class ClusterRequests {
  readonly #deps: ClusterRequestsDeps;
  #sweepScheduled = false;
  #retries = 0;

  constructor(deps: ClusterRequestsDeps) {
    this.#deps = deps;
  }

  get grain(): Dialect['grain'] {
    return this.#deps.grain;
  }

  /** Number of retries of all requests so far. */
  get retries(): number {
    return this.#retries;
  }

  /** Returns the activation from the cache, or asks the owner of the identity. Never rejects. @param lost see `ActivationFinder.find` */
  async resolve(identity: string, kind: string, lost?: PID): Promise<LookupResult> {
    const { cache, find, members } = this.#deps;
    const cached = cache.get(identity, kind);
    if (cached !== undefined) return { status: 'OK', pid: cached };
    const found = await find(identity, kind, lost);
    // The member may have left in the meantime, or the reply may name a node that is not a member.
    if (found.status === 'OK' && members.byAddress(found.pid.address) === undefined)
      return { status: 'UNAVAILABLE', why: `${found.pid.address} is not a member` };
    if (found.status === 'OK') cache.set(identity, kind, found.pid);
    return found;
  }

  /**
   * Sends a message to a virtual actor and returns the reply.
   * @throws NO_SUCH_KIND; UNREACHABLE (not sent, or the member was lost); TIMEOUT; SHED (also when the host has no room for the actor);
   * TOO_LARGE; WIRE_REFUSED; BAD_REQUEST (the kind refuses the identity, or a name or a header is not a string); the signal's reason. The
   * `outcome` of the error says whether the actor may have handled the message
   * @param call set it to the message if the promise must resolve with the output of the method
   */
  request(
    identity: string,
    kind: string,
    message: unknown,
    options: ClusterRequestOptions = NO_OPTIONS,
    call?: GrainCall,
  ): Promise<unknown> {
    const { cache, findHere, system } = this.#deps;
    const { clock, nodeClock } = system;
    const { timeoutMs = DEFAULT_TIMEOUT_MS, signal, headers } = options;
    const error = typeof identity === 'string' && typeof kind === 'string' ? headersError(headers) : notStrings(identity, kind);
    if (error !== undefined) return Promise.reject(notApplied(error));
    // A whole number needs no object of its own.
    const now = Math.ceil(nodeClock.now());
    const actorDeadline = clock === nodeClock ? undefined : clock.now() + timeoutMs;
    const request = new ClusterRequest(this, identity, kind, message, call, options, now + timeoutMs, actorDeadline);
    try {
      const pid = signal?.aborted === true ? undefined : (cache.get(identity, kind) ?? findHere(identity, kind));
      if (pid === undefined) void this.#findAndSend(request, undefined);
      else this.#send(request, pid, now);
    } catch (error) {
      request.fail(error);
    }
    return request.promise;
  }

  /** Retries until an activation is found or the deadline passes. Never rejects. @param lost the activation of an earlier attempt */
  async #findAndSend(request: ClusterRequest, lost: PID | undefined): Promise<void> {
    const { cache, hasEnded, system } = this.#deps;
    const { identity, kind, options } = request;
    try {
      if (lost !== undefined) await this.#pause(request);
      for (;;) {
        options.signal?.throwIfAborted();
        if (hasEnded(lost !== undefined)) throw new ProtogateError('STOPPED', `${kind}/${identity}: this member has left or was evicted`);
        const pid = cache.get(identity, kind) ?? (await this.#find(request, lost));
        const now = Math.ceil(system.nodeClock.now());
        if (pid !== undefined && this.#leftMs(request, now) <= 0) throw notActivated(request);
        if (pid !== undefined) {
          this.#send(request, pid, now);
          return;
        }
        await this.#pause(request);
      }
    } catch (error) {
      request.fail(error);
    }
  }

  /** @throws UNREACHABLE if the deadline is earlier; the signal's reason */
  async #pause(request: ClusterRequest): Promise<void> {
    const { signal } = request.options;
    signal?.throwIfAborted();
    const pauseMs = Math.min(BACKOFF_MS * ++request.retries, MAX_BACKOFF_MS);
    if (pauseMs >= this.#leftMs(request)) throw notActivated(request);
    if (!(await pause(pauseMs, signal))) signal?.throwIfAborted();
    this.#retries++;
  }

  #send(request: ClusterRequest, pid: PID, now: number): void {
    const { registry } = this.#deps.system;
    const { callId, headers, message, options } = request;
    const leftMs = this.#leftMs(request, now);
    request.target = pid;
    request.timeoutMs = leftMs;
    request.recheckAt = leftMs > RECHECK_MS ? now + RECHECK_MS : NEVER;
    onceAborted(options.signal, request);
    const sender = registry.requests.add(request, now);
    request.sender = sender;
    if (request.recheckAt !== NEVER) this.#scheduleSweep();
    const { timeoutHeader } = options;
    const named = callId === undefined ? headers && { ...headers } : withCallId(headers, callId, sender);
    const sent = timeoutHeader === undefined ? named : withTimeLeft(named, timeoutHeader, leftMs);
    registry.get(pid).sendUserMessage(pid, new MessageEnvelope(message, sender, sent));
    // A message that was refused at once has no sender any more.
    if (request.sender === sender) options.onSent?.();
  }

  /** The id of the call, as the first actor that may have handled it knows it. */
  idOf({ callId, sender }: ClusterRequest): string | undefined {
    return callId ?? (sender && attemptIdOf(this.#deps, sender));
  }

  /** Ends the current attempt. Returns false if it has ended already. */
  cancel({ sender }: ClusterRequest): boolean {
    return sender !== undefined && this.#deps.system.registry.requests.cancel(sender);
  }

  /** The current attempt got no reply. Sends the message again, unless the caller does not want that. */
  onLost(request: ClusterRequest, { isUnhandled, isStopped, why }: Loss): void {
    const { cache, onMissing } = this.#deps;
    const { identity, kind, options } = request;
    const pid = request.target!;
    request.why = why;
    cache.removePid(pid);
    if (isStopped) onMissing({ pid, identity, kind });
    if (!isUnhandled && options.resend === false) {
      request.fail(new ProtogateError('UNREACHABLE', `${kind}/${identity}: ${why}; it may have been handled`));
      return;
    }
    if (!isUnhandled) {
      request.loss ??= why;
      request.callId = this.idOf(request);
    }
    request.sender = undefined;
    void this.#findAndSend(request, pid);
  }

  /** The node at this address was lost and will not reply. Fails every attempt that waits for it. */
  addressLost(address: string, why: string): void {
    for (const request of this.#waiting()) if (request.target?.address === address) this.#lose(request, why);
  }

  #lose(request: ClusterRequest, why: string): void {
    if (!this.cancel(request)) return;
    request.options.signal?.removeEventListener('abort', request);
    this.onLost(request, { isUnhandled: false, isStopped: false, why });
  }

  /** The requests that wait for the reply of an actor. */
  #waiting(): ClusterRequest[] {
    return this.#deps.system.registry.requests.all().filter((pending) => pending instanceof ClusterRequest);
  }

  async #find(request: ClusterRequest, lost: PID | undefined): Promise<PID | undefined> {
    const { identity, kind, options } = request;
    const found = await within(this.resolve(identity, kind, lost), this.#leftMs(request), options.signal);
    if (found === undefined) throw notActivated(request);
    if (found.status === 'OK') return found.pid;
    const error = lookupError(found.status, identity, kind);
    if (error.code !== 'UNREACHABLE') throw error;
    request.why = found.why ?? request.why;
    return undefined;
  }

  #leftMs({ deadline, actorDeadline }: ClusterRequest, now = this.#deps.system.nodeClock.now()): number {
    const leftMs = deadline - now;
    return actorDeadline === undefined ? leftMs : Math.min(leftMs, actorDeadline - this.#deps.system.clock.now());
  }

  #scheduleSweep(): void {
    if (this.#sweepScheduled) return;
    this.#sweepScheduled = true;
    // `unref`, because the deadlines of the requests already keep the process alive.
    this.#deps.system.nodeClock.setTimer(this.#sweep, RECHECK_SWEEP_MS).unref();
  }

  readonly #sweep = (): void => {
    this.#sweepScheduled = false;
    const now = this.#deps.system.nodeClock.now();
    for (const request of this.#waiting()) {
      if (request.recheckAt === NEVER) continue;
      this.#scheduleSweep();
      if (request.recheckAt > now) continue;
      request.recheckAt = now + RECHECK_MS;
      void this.#recheck(request);
    }
  };

  /** Retries only if the owner returns another activation. So a slow actor does not receive the message twice. */
  async #recheck(request: ClusterRequest): Promise<void> {
    const { sender, target } = request;
    const found = await this.#deps.find(request.identity, request.kind);
    if (request.sender === sender && found.status === 'OK' && !found.pid.equals(target!)) this.#lose(request, 'the activation moved');
  }
}

function withTimeLeft(headers: Headers | undefined, name: string, leftMs: number): Headers {
  return withHeader(headers, name, `${Math.max(1, Math.floor(leftMs))}ms`);
}

function notStrings(identity: unknown, kind: unknown): ProtogateError {
  const names = `the identity is ${identity === null ? 'null' : `of type ${typeof identity}`}, and the kind of type ${typeof kind}`;
  return new ProtogateError('BAD_REQUEST', `a virtual actor is identified by two strings, but ${names}`);
}

function notActivated({ identity, kind, why }: ClusterRequest): ProtogateError {
  return new ProtogateError('UNREACHABLE', `no activation of ${kind}/${identity}: ${why}`);
}
