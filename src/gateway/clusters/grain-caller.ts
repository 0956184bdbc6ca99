import { ByteBudget } from '../../common/byte-budget.ts';
import { isNotApplied, notApplied, ProtogateError } from '../../common/errors.ts';
import { InFlight } from '../../common/in-flight.ts';
import { makeRoom } from '../../common/make-room.ts';
import { errorFor } from '../../common/problem.ts';
import { within } from '../../common/waiting.ts';
import { EncodedMessage, type Headers, MessageEnvelope, PID } from '../../member/actor/index.ts';
import { GrainError, withOutcomeOf } from '../../member/cluster/index.ts';
import { type Dialect, type GrainErrorInfo, lookupError, withoutReason } from '../../member/dialects/index.ts';
import { toApiError } from '../api/api-error.ts';
import {
  type ActivationInfo,
  type ActorCall,
  type AnyCall,
  BARE_METHOD,
  type CallBase,
  type ContentType,
  type GrainCall,
  type GrainReply,
  type KindInfo,
  type KindMethod,
  type MemberInfo,
  type TopicCall,
  type WhereOptions,
} from '../api/cluster-client.ts';
import type { CallNames, Clusters, Resolved } from '../api/clusters.ts';
import { MAX_KINDS } from '../api/max-kinds.ts';
import { checkNameLengths } from '../api/name-length.ts';
import { LARGE_BODY_BYTES, type Turns } from '../calls/turns.ts';
import type { LimitsConfig } from '../config/index.ts';
import { findKindProblem } from '../schemas/kind-problem.ts';
import type { LiveSchemas } from '../schemas/live-schemas.ts';
import { KindNotDescribed } from '../schemas/schemas.ts';
import { NULL_BODIES } from '../transcode/null-body.ts';
import type { Transcoder } from '../transcode/transcode.ts';
import type { HostedKind, KindCatalog } from './kind-catalog.ts';
import { type Membership, NotJoined, notJoined } from './membership.ts';
import type { Outages } from './outages.ts';
import { errorForApis, wrongReplyType } from './reply-errors.ts';

const EMPTY_TYPE = 'google.protobuf.Empty';
const NO_BYTES = new Uint8Array(0);
/** Maximum total size of the replies that wait for their conversion. */
const MAX_WAITING_BYTES = 256 * 1024 ** 2;

export interface GrainCallerOptions {
  readonly catalog: KindCatalog;
  readonly outages: Outages;
  readonly schemas: Pick<LiveSchemas, 'current'>;
  readonly transcoder: Transcoder;
  readonly limits: LimitsConfig;
  /** Schedules the conversion of large replies. */
  readonly turns: Turns;
}

/** Calls actors for NATS, HTTP and streams. Converts the body to protobuf, sends the request and converts the reply. */
export class GrainCaller implements Clusters {
  readonly #catalog: KindCatalog;
  readonly #outages: Outages;
  readonly #schemas: Pick<LiveSchemas, 'current'>;
  readonly #transcoder: Transcoder;
  readonly #limits: LimitsConfig;
  readonly #turns: Turns;
  /** When each kind has last confirmed a call, in ms of `performance.now`. By full name. */
  readonly #confirmedMs = new Map<string, number>();
  readonly #waitingReplies = new ByteBudget(MAX_WAITING_BYTES);
  readonly #inFlight = new InFlight();
  /** Aborted by `stopWaiting`. */
  readonly #leaving = new AbortController();
  #draining = false;

  constructor({ catalog, outages, schemas, transcoder, limits, turns }: GrainCallerOptions) {
    this.#catalog = catalog;
    this.#outages = outages;
    this.#schemas = schemas;
    this.#transcoder = transcoder;
    this.#limits = limits;
    this.#turns = turns;
  }

  /** From now on, calls do not wait for a membership, because this process leaves its clusters. Calls that wait now fail. */
  stopWaiting(): void {
    this.#leaving.abort(new NotJoined('UNREACHABLE', 'the gateway is draining'));
  }

  /** Rejects new calls with UNREACHABLE and waits for the calls in flight. @param signal ends the wait */
  drain(signal: AbortSignal): Promise<void> {
    this.#draining = true;
    return this.#inFlight.idle(signal);
  }

  resolve(names: CallNames): Resolved {
    return this.#catalog.resolve(names);
  }

  outage(names: CallNames): string | undefined {
    return this.#outages.of(names);
  }

  hasConfirmed(names: CallNames, sinceMs: number): boolean {
    return (this.#confirmedMs.get(this.#catalog.resolve(names).kind ?? '') ?? Number.NEGATIVE_INFINITY) > sinceMs;
  }

  kinds(): readonly KindInfo[] {
    return this.#outages.addTo(this.#catalog.kinds());
  }

  members(): readonly MemberInfo[] {
    return this.#catalog.members();
  }

  call(call: AnyCall, resolved?: Resolved): Promise<GrainReply> {
    return this.#handle(call, resolved, true);
  }

  tell(call: AnyCall, resolved?: Resolved): Promise<void> {
    const callsMethod = 'method' in call && call.method !== BARE_METHOD;
    return this.#handle(call, resolved, false).then(ignoreReply, callsMethod ? undefined : ignoreNoReply);
  }

  where(kind: string, identity: string, options: WhereOptions = {}, resolved?: Resolved): Promise<ActivationInfo> {
    return this.#where(kind, identity, options, resolved).catch(async (error: unknown) => {
      throw await this.#outages.explain(error, { kind, membership: options.membership });
    });
  }

  async #where(kind: string, identity: string, options: WhereOptions, resolved: Resolved | undefined): Promise<ActivationInfo> {
    const { membership: only, activate = false, peek = false, signal } = options;
    checkNameLengths({ kind, identity });
    const located = this.#hostOf(resolved) ?? (await this.#whenLocated(kind, only, activate ? this.#limits.requestTimeout : 0, signal));
    if (resolved !== undefined) this.#catalog.checkSameKind(kind, resolved, located);
    const { membership, kind: fullName } = located;
    const { cluster, name } = membership;
    const info = (status: ActivationInfo['status'], pid?: PID): ActivationInfo => ({
      pid: pid === undefined ? null : { address: pid.address, id: pid.id },
      status,
      membership: name,
      owner: cluster.ownerOf(identity, fullName) ?? null,
    });
    if (activate) {
      const found = await cluster.get(identity, fullName, signal);
      if (found.status !== 'OK') throw lookupError(found.status, identity, fullName, found.why);
      return info('OK', found.pid);
    }
    if (peek) {
      const found = await cluster.peek(identity, fullName, signal);
      return found.status === 'OK' ? info('OK', found.pid) : info(found.status);
    }
    const pid = cluster.known(identity, fullName);
    return pid === undefined ? info('UNKNOWN') : info('OK', pid);
  }

  #handle(call: AnyCall, resolved: Resolved | undefined, expectsReply: boolean): Promise<GrainReply> {
    return 'topic' in call || 'actor' in call ? this.#callOther(call, expectsReply) : this.#callGrain(call, resolved, expectsReply);
  }

  async #callOther(call: ActorCall | TopicCall, expectsReply: boolean): Promise<GrainReply> {
    this.#begin(call);
    let isSent = false;
    try {
      const membership = this.#catalog.membership('topic' in call ? call.membership : call.actor.membership);
      if (!membership.cluster.joined) {
        const startedMs = performance.now();
        await this.#whenAnyJoined([membership], this.#timeoutOf(call), call.signal);
        if (!membership.cluster.joined) throw notJoined(membership);
        call = this.#withRemainingTime(call, startedMs);
      }
      const message = this.#bareMessage(call.messageType, call);
      isSent = true;
      return await ('topic' in call ? this.#publish(call, message, membership) : this.#callActor(call, message, membership, expectsReply));
    } catch (error) {
      throw failureOf(isSent ? error : notApplied(error), call, this.#limits.maxTimeout);
    } finally {
      this.#inFlight.end();
    }
  }

  async #callActor(
    call: ActorCall,
    message: EncodedMessage,
    { cluster: { root }, dialect }: Membership,
    expectsReply: boolean,
  ): Promise<GrainReply> {
    const { actor } = call;
    const target = new PID(actor.address, actor.id);
    if (!expectsReply) {
      root.send(target, hasAny(call.headers) ? new MessageEnvelope(message, undefined, call.headers) : message);
      return this.#emptyReply(call);
    }
    const reply = await root.requestAsync(target, message, this.#requestOptions(call));
    if (!(reply instanceof EncodedMessage)) throw new ProtogateError('GRAIN_FAILED', `${target} replied with a system message`);
    if (call.ignoresReply) {
      // Nobody else would see that the reply is an error.
      const read = dialect.grain.readReply(reply.typeName, reply.data);
      if ('error' in read) throw grainFailure(read.error, String(target));
      return this.#emptyReply(call);
    }
    const { typeName, data, serializerId } = reply;
    if (isSlowToConvert(data, call.accept)) return this.#convertInTurn(actor.address, typeName, data, serializerId, call.accept);
    return this.#convert(typeName, data, serializerId, call.accept);
  }

  /** Replies with an empty message after the topic has accepted the message. */
  async #publish(call: TopicCall, message: EncodedMessage, { cluster: { pubSub } }: Membership): Promise<GrainReply> {
    await pubSub.publish(call.topic, message, { timeoutMs: this.#timeoutOf(call), signal: call.signal, resend: call.resend });
    return this.#emptyReply(call);
  }

  #convert(typeName: string, data: Uint8Array, serializerId: number, accept: ContentType): GrainReply {
    return { contentType: accept, messageType: typeName, body: this.#transcoder.fromProtobuf(typeName, accept, data, serializerId) };
  }

  /** Converts a reply that could block the event loop. @throws ProtogateError SHED if too many bytes wait */
  #convertInTurn(
    group: string,
    typeName: string,
    data: Uint8Array,
    serializerId: number,
    accept: ContentType,
  ): GrainReply | Promise<GrainReply> {
    if (!this.#waitingReplies.reserve(data.length)) {
      const problem = `the actor has replied, but ${this.#waitingReplies.used} bytes of large replies already wait for their conversion`;
      throw new ProtogateError('SHED', problem, { retryable: false });
    }
    return this.#turns.run(`replies ${group}`, data.length, () => {
      this.#waitingReplies.release(data.length);
      return this.#convert(typeName, data, serializerId, accept);
    });
  }

  #emptyReply({ accept }: CallBase): GrainReply {
    return this.#convert(EMPTY_TYPE, NO_BYTES, 0, accept);
  }

  /** Does the whole call in one async function. Each additional async function would add a delay to every call. */
  async #callGrain(call: GrainCall, resolved: Resolved | undefined, expectsReply: boolean): Promise<GrainReply> {
    this.#begin(call);
    let isSent = false;
    try {
      checkNameLengths(call);
      resolved ??= this.#catalog.resolve(call);
      let located = this.#hostOf(resolved);
      if (located === undefined) {
        const startedMs = performance.now();
        located = await this.#whenLocated(call.kind, call.membership, this.#timeoutOf(call), call.signal);
        this.#catalog.checkSameKind(call.kind, resolved, located);
        Object.assign(resolved, this.#catalog.resolve(call));
        call = this.#withRemainingTime(call, startedMs);
      }
      const { membership, kind } = located;
      const { grain } = membership.dialect;
      const method = call.method === BARE_METHOD ? undefined : (resolved.method ?? this.#method(located, call.method));
      const message = method === undefined ? this.#bareMessage(call.messageType, call) : this.#grainMessage(grain, method, call);
      const typeProblem = method === undefined ? membership.typeProblem(message.typeName, kind) : undefined;
      if (typeProblem !== undefined) throw errorFor('BAD_REQUEST', typeProblem);
      // Release the body, which can be large: an async function keeps its parameters in memory while it waits.
      call = { ...call, body: NO_BYTES };
      const isProgram = membership.kinds.isProgram(kind);
      // The actor of a program is part of a gateway, and can refuse the call at any time. So only the reply proves that it was sent.
      if (isProgram && call.onSent !== undefined) call = { ...call, onSent: undefined };
      let received: unknown;
      isSent = true;
      try {
        received = await membership.request(call.identity, kind, message, this.#requestOptions(call), this.#leaving.signal);
      } catch (error) {
        if (expectsReply && !isProgram && this.#isHung(error, membership, kind, call))
          error.append('; its member replies, so the actor is busy or hung, or the log of the member says why it sent no reply');
        throw error;
      }
      if (!(received instanceof EncodedMessage))
        throw new ProtogateError('GRAIN_FAILED', `${kind}/${call.identity} replied with a system message`);
      const reply = grain.readReply(received.typeName, received.data, method?.output);
      // If a program does not reply, its actor replies with an error code such as TIMEOUT.
      if ('error' in reply)
        throw withOutcomeOf(received, (isProgram && errorForApis(reply.error)) || grainFailure(reply.error, `${kind}/${call.identity}`));
      const isConverted = expectsReply && !call.ignoresReply && call.accept !== 'application/protobuf' && received.serializerId === 0;
      if (!('empty' in reply)) this.#checkReplyType(method, reply.typeName, isConverted, call);
      makeRoom(this.#confirmedMs, MAX_KINDS);
      this.#confirmedMs.set(kind, performance.now());
      if (call.ignoresReply || !expectsReply) return this.#emptyReply(call);
      if ('empty' in reply) return method === undefined ? this.#emptyReply(call) : nullReply(call);
      const { typeName: messageType, data } = reply;
      if (isSlowToConvert(data, call.accept)) return await this.#convertInTurn(kind, messageType, data, received.serializerId, call.accept);
      return this.#convert(messageType, data, received.serializerId, call.accept);
    } catch (error) {
      throw await this.#outages.explain(failureOf(isSent ? error : notApplied(error), call, this.#limits.maxTimeout), call, resolved);
    } finally {
      this.#inFlight.end();
    }
  }

  /** Members call methods by their number. So with the wrong schema, another method has replied. @throws ProtogateError GRAIN_FAILED */
  #checkReplyType(method: KindMethod | undefined, typeName: string, isConverted: boolean, call: GrainCall): void {
    if (method === undefined || method.output === typeName) return;
    if (!isConverted && this.#schemas.current.message(typeName) === undefined) return;
    throw wrongReplyType(call.kind, method, typeName);
  }

  #grainMessage(grain: Dialect['grain'], { index, input }: KindMethod, { contentType, body, isFromTemplate }: GrainCall): EncodedMessage {
    return grain.encodeCall(index, input, this.#transcoder.toProtobuf(input, contentType, body, isFromTemplate));
  }

  /** A deadline that is shorter than the default can be too short for any actor. */
  #isHung(error: unknown, membership: Membership, kind: string, call: GrainCall): error is ProtogateError {
    const isLate = error instanceof ProtogateError && error.code === 'TIMEOUT' && this.#timeoutOf(call) >= this.#limits.requestTimeout;
    return isLate && membership.repliesFor(call.identity, kind);
  }

  #requestOptions(call: CallBase & { readonly method?: string }) {
    const { signal, headers, method, resend, callId, onSent } = call;
    return { timeoutMs: this.#timeoutOf(call), signal, headers: hasAny(headers) ? headers : undefined, method, resend, callId, onSent };
  }

  #timeoutOf({ timeoutMs }: CallBase): number {
    const { requestTimeout, maxTimeout } = this.#limits;
    return timeoutMs === undefined ? requestTimeout : Math.min(timeoutMs, maxTimeout);
  }

  #withRemainingTime<T extends CallBase>(call: T, startedMs: number): T & { readonly timeoutMs: number } {
    return { ...call, timeoutMs: Math.max(1, this.#timeoutOf(call) - (performance.now() - startedMs)) };
  }

  #bareMessage(messageType: string | undefined, { contentType, body, isFromTemplate }: CallBase): EncodedMessage {
    if (messageType === undefined)
      throw new ProtogateError('BAD_REQUEST', `method ${BARE_METHOD} requires a message type (header Grain-Type)`);
    return new EncodedMessage(messageType, this.#transcoder.toProtobuf(messageType, contentType, body, isFromTemplate));
  }

  /** For a method that was not resolved. @throws BAD_REQUEST with the reason */
  #method({ kind, membership }: HostedKind, name: string): KindMethod {
    const { current } = this.#schemas;
    const service = current.serviceOf(kind, membership.name);
    if (service === undefined) {
      const problem = findKindProblem(kind, membership.name, current, `call the method ${BARE_METHOD} with the header Grain-Type`);
      throw new KindNotDescribed(problem ?? { message: `no schema defines the kind ${kind}, and the module in \`host\` is not loaded` });
    }
    const method = service.methods.find((candidate) => candidate.name === name);
    if (method === undefined) {
      throw new ProtogateError(
        'BAD_REQUEST',
        `${service.name} has no method ${name}; known methods: ${service.methods.map((known) => known.name).join(', ')}`,
      );
    }
    return method;
  }

  /** Undefined if the resolved kind cannot be called now, or has moved to another cluster. */
  #hostOf(resolved: Resolved | undefined): HostedKind | undefined {
    if (resolved?.kind === undefined || resolved.membership === undefined) return undefined;
    const membership = this.#catalog.membership(resolved.membership);
    return membership.cluster.joined && membership.kinds.hosts(resolved.kind) ? { membership, kind: resolved.kind } : undefined;
  }

  /**
   * Like `KindCatalog.locate`, but waits while this process is not a member of a cluster that may host the kind.
   * @throws NotJoined after `timeoutMs`; the signal's reason; the other errors of `locate`
   */
  async #whenLocated(kind: string, only: string | undefined, timeoutMs: number, signal: AbortSignal | undefined) {
    const deadline = performance.now() + timeoutMs;
    for (;;) {
      try {
        return this.#catalog.locate(kind, only);
      } catch (error) {
        const remainingMs = deadline - performance.now();
        const missing = this.#catalog.candidates(only).filter(({ cluster }) => !cluster.joined);
        if (!(error instanceof NotJoined) || missing.length === 0 || remainingMs <= 0) throw error;
        await this.#whenAnyJoined(missing, remainingMs, signal);
      }
    }
  }

  /** Resolves when one of the memberships has joined, or after `timeoutMs`. @throws the signal's reason; NotJoined after `stopWaiting` */
  async #whenAnyJoined(memberships: readonly Membership[], timeoutMs: number, signal: AbortSignal | undefined): Promise<void> {
    const ended = signal === undefined ? this.#leaving.signal : AbortSignal.any([signal, this.#leaving.signal]);
    await within(Promise.race(memberships.map((membership) => membership.whenJoined(timeoutMs))), timeoutMs, ended);
  }

  /** @throws ProtogateError UNREACHABLE, TOO_LARGE */
  #begin({ body }: CallBase): void {
    if (this.#draining) throw notApplied(new ProtogateError('UNREACHABLE', 'the gateway is draining'));
    const { maxPayload } = this.#limits;
    if (body.length > maxPayload)
      throw notApplied(new ProtogateError('TOO_LARGE', `the body has ${body.length} bytes, limits.maxPayload is ${maxPayload}`));
    this.#inFlight.begin();
  }
}

/** For a C# method that has returned null. Protobuf has no null, so the type tells it from an output with default values. */
function nullReply({ accept }: CallBase): GrainReply {
  return { contentType: accept, messageType: EMPTY_TYPE, body: NULL_BODIES[accept] };
}

/** Whether converting a reply could block the event loop. */
function isSlowToConvert(data: Uint8Array, accept: ContentType): boolean {
  return data.length > LARGE_BODY_BYTES && accept !== 'application/protobuf';
}

/** The message contains the reason too, because not every caller reads the field `reason`. */
function grainFailure({ reason, message, metadata }: GrainErrorInfo, name: string): GrainError {
  const text =
    [...new Set([reason, withoutReason(message, reason)])].filter((part) => part !== '').join(': ') || `${name} failed without a message`;
  return new GrainError(reason, text, { metadata });
}

function ignoreReply(): void {}

/** Actors do not have to reply to a bare message. So it counts as delivered without a reply, and with an error as the reply, unless it was refused. */
function ignoreNoReply(error: unknown): void {
  if (!(error instanceof ProtogateError) || isNotApplied(error) || (error.code !== 'TIMEOUT' && error.code !== 'GRAIN_FAILED')) throw error;
}

function hasAny(headers: Headers): boolean {
  for (const _ in headers) return true;
  return false;
}

/** Converts an error to one with an API error code. The reason of the caller's signal stays as it is. */
function failureOf(error: unknown, { signal, timeoutMs }: CallBase, maxTimeoutMs: number): unknown {
  if (signal?.aborted === true && error === signal.reason) return error;
  if (error instanceof ProtogateError && error.code === 'TIMEOUT') {
    if (timeoutMs === undefined) error.append('; to wait longer, send the header Grain-Timeout or set limits.requestTimeout');
    else if (timeoutMs > maxTimeoutMs) error.append(' (the maximum deadline, limits.maxTimeout)');
  }
  return toApiError(error);
}
