import { ByteBudget } from '../../common/byte-budget.ts';
import { ProtogateError } from '../../common/errors.ts';
import { onceAborted, within } from '../../common/waiting.ts';
import { EncodedMessage, type Headers, MessageEnvelope, PID } from '../../member/actor/index.ts';
import { addressOf, GrainError, type Member } from '../../member/cluster/index.ts';
import { type Dialect, type GrainErrorInfo, lookupError, withoutReason } from '../../member/dialects/index.ts';
import { toApiError } from '../api/api-error.ts';
import { TIMEOUT_HEADER } from '../api/call-timeout.ts';
import type {
  ActivationInfo,
  ActorCall,
  AnyCall,
  CallBase,
  ClusterClient,
  ContentType,
  GrainCall,
  GrainReply,
  KindInfo,
  KindMethod,
  MemberInfo,
  TopicCall,
  WhereOptions,
} from '../api/cluster-client.ts';
import { checkNameLengths } from '../api/name-length.ts';
import { LARGE_BODY_BYTES, type Turns } from '../api/turns.ts';
import type { LimitsConfig } from '../config/index.ts';
import type { Offer } from '../federation/offers.ts';
import type { LiveSchemas } from '../schemas/live-schemas.ts';
import { KindNotDescribed } from '../schemas/schemas.ts';
import type { Transcoder } from '../transcode/transcode.ts';
import { type HostedKind, kindsNamed, onlyKind, ruleMeans, unhostedHint } from './kind-names.ts';
import { isEviction, type Membership, NotJoined } from './membership.ts';
import { homeClusterOf } from './offer-marker.ts';
import { errorForApis } from './reply-errors.ts';
import { KindUnresponsive, UnresponsiveKinds } from './unresponsive-kinds.ts';

/** Method name of a bare message: the actor receives the message itself instead of a method call. */
const BARE_METHOD = '-';
const EMPTY_TYPE = 'google.protobuf.Empty';
const NO_BYTES = new Uint8Array(0);
/** Maximum total size of the replies that wait for their conversion. */
const MAX_WAITING_BYTES = 256 * 1024 ** 2;
/** Minimum time between two hints about the names of kinds, in ms. */
const HINT_INTERVAL_MS = 100;

/**
 * Calls actors for the NATS and HTTP APIs. Finds the membership that hosts the kind, converts the body to protobuf, sends the request and
 * converts the reply.
 */
export class GrainCaller implements ClusterClient {
  readonly #memberships: readonly Membership[];
  readonly #schemas: Pick<LiveSchemas, 'current'>;
  readonly #transcoder: Transcoder;
  readonly #limits: LimitsConfig;
  readonly #offers: readonly Offer[];
  readonly #unresponsiveKinds = new UnresponsiveKinds();
  /** Schedules the conversion of large replies. */
  readonly #turns: Turns;
  readonly #waitingReplies = new ByteBudget(MAX_WAITING_BYTES);
  /** Aborted by `stopWaiting`. */
  readonly #leaving = new AbortController();
  #nextHintMs = 0;
  #inFlight = 0;
  #draining = false;
  #idle: (() => void) | undefined;

  constructor(
    memberships: readonly Membership[],
    schemas: Pick<LiveSchemas, 'current'>,
    transcoder: Transcoder,
    limits: LimitsConfig,
    turns: Turns,
    offers: readonly Offer[],
  ) {
    this.#offers = offers;
    this.#memberships = memberships;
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
  async drain(signal: AbortSignal): Promise<void> {
    this.#draining = true;
    if (this.#inFlight === 0 || signal.aborted) return;
    await new Promise<void>((resolve) => {
      this.#idle = resolve;
      onceAborted(signal, () => resolve());
    });
  }

  call(call: AnyCall): Promise<GrainReply> {
    return this.#handle(call, true);
  }

  tell(call: AnyCall): Promise<void> {
    const callsMethod = 'method' in call && call.method !== BARE_METHOD;
    return this.#handle(call, false).then(ignoreReply, callsMethod ? undefined : ignoreNoReply);
  }

  async where(kind: string, identity: string, options: WhereOptions = {}): Promise<ActivationInfo> {
    const { membership: only, activate = false, peek = false, signal } = options;
    checkNameLengths({ kind, identity });
    const { membership, kind: fullName } = activate
      ? await this.#whenLocated(kind, only, this.#limits.requestTimeout, signal)
      : this.#locate(kind, only);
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

  kinds(): readonly KindInfo[] {
    return this.#memberships.flatMap((membership) =>
      membership.kinds.kinds.map((kind) => {
        const service = this.#schemas.current.findService(kind);
        const offers = this.#offers.filter(
          ({ home, isAvailable }) => home.membership === membership && home.fullName === kind && isAvailable(),
        );
        return {
          kind,
          membership: membership.name,
          members: membership.kinds.hostsOf(kind),
          offeredIn: offers.map((offer) => offer.membership),
          ...(offers.length > 0 && { offeredAs: Object.fromEntries(offers.map((offer) => [offer.membership, offer.name])) }),
          ...(service === undefined ? {} : { service: service.name }),
          methods: service?.methods ?? [],
        };
      }),
    );
  }

  kindNamed(name: string, only?: string): string | undefined {
    const memberships = only === undefined ? this.#memberships : this.#memberships.filter((membership) => membership.name === only);
    const found = kindsNamed(name, memberships, this.#schemas);
    const kind = found[0]?.kind;
    return found.every((other) => other.kind === kind) ? kind : undefined;
  }

  ruleMeans(name: string, called: string, only?: string): boolean | undefined {
    return ruleMeans(name, this.kindNamed(called, only), called, this.#memberships, this.#schemas);
  }

  members(): readonly MemberInfo[] {
    return this.#memberships.flatMap((membership) =>
      membership.cluster.members.map((member) => ({
        membership: membership.name,
        dialect: membership.dialect.name,
        cluster: membership.clusterName,
        id: member.id,
        address: addressOf(member),
        kinds: member.kinds.filter((kind) => !kind.startsWith('$') && !isForwarded(kind, member)),
        offeredKinds: member.kinds.filter((kind) => isForwarded(kind, member)),
        self: member.id === membership.cluster.memberId,
      })),
    );
  }

  #handle(call: AnyCall, expectsReply: boolean): Promise<GrainReply> {
    return 'topic' in call || 'actor' in call ? this.#callOther(call, expectsReply) : this.#callGrain(call, expectsReply);
  }

  async #callOther(call: ActorCall | TopicCall, expectsReply: boolean): Promise<GrainReply> {
    this.#begin(call);
    try {
      const membership = this.#membership('topic' in call ? call.membership : call.actor.membership);
      if (!membership.cluster.joined) {
        const startedMs = performance.now();
        await this.#whenAnyJoined([membership], this.#timeoutOf(call), call.signal);
        if (!membership.cluster.joined) throw notJoined(membership);
        call = this.#withRemainingTime(call, startedMs);
      }
      return await ('topic' in call ? this.#publish(call) : this.#callActor(call, expectsReply));
    } catch (error) {
      throw failureOf(error, call, this.#limits.maxTimeout);
    } finally {
      this.#end();
    }
  }

  async #callActor(call: ActorCall, expectsReply: boolean): Promise<GrainReply> {
    const { actor, messageType, accept } = call;
    const membership = this.#membership(actor.membership);
    const { root } = membership.cluster;
    const target = new PID(actor.address, actor.id);
    const message = this.#bareMessage(messageType, call);
    if (!expectsReply) {
      root.send(target, hasAny(call.headers) ? new MessageEnvelope(message, undefined, call.headers) : message);
      return this.#emptyReply(call);
    }
    const reply = await root.requestAsync(target, message, this.#requestOptions(call));
    if (!(reply instanceof EncodedMessage)) throw new ProtogateError('GRAIN_FAILED', `${target} replied with a system message`);
    if (call.ignoresReply) return this.#emptyReply(call);
    const { typeName, data, serializerId } = reply;
    if (isSlowToConvert(data, accept)) await this.#turnFor(data, actor.address);
    return { contentType: accept, messageType: typeName, body: this.#transcoder.fromProtobuf(typeName, accept, data, serializerId) };
  }

  /** Replies with an empty message after the topic has accepted the message. */
  async #publish(call: TopicCall): Promise<GrainReply> {
    const { pubSub } = this.#membership(call.membership).cluster;
    await pubSub.publish(call.topic, this.#bareMessage(call.messageType, call), {
      timeoutMs: this.#timeoutOf(call),
      signal: call.signal,
    });
    return this.#emptyReply(call);
  }

  /** Resolves in the turn of the event loop in which the reply can be converted. @throws ProtogateError SHED if too many bytes wait */
  async #turnFor({ length }: Uint8Array, group: string): Promise<void> {
    if (!this.#waitingReplies.reserve(length)) {
      const problem = `the actor has replied, but ${this.#waitingReplies.used} bytes of large replies already wait for their conversion`;
      throw new ProtogateError('SHED', problem, { retryable: false });
    }
    try {
      await this.#turns.next(`replies ${group}`);
    } finally {
      this.#waitingReplies.release(length);
    }
  }

  #emptyReply({ accept }: CallBase): GrainReply {
    return { contentType: accept, messageType: EMPTY_TYPE, body: this.#transcoder.fromProtobuf(EMPTY_TYPE, accept, NO_BYTES) };
  }

  /** Finds a membership by its name. The name can be undefined if there is only one membership. */
  #membership(name: string | undefined): Membership {
    const membership = this.#memberships.find((known) => name === undefined || known.name === name);
    if (membership !== undefined) return membership;
    const known = this.#memberships.map((each) => each.name).join(', ');
    throw new ProtogateError('BAD_REQUEST', `unknown membership ${name}; known memberships: ${known}`);
  }

  /** Does the whole call in one async function. Each additional async function would add a delay to every call. */
  async #callGrain(call: GrainCall, expectsReply: boolean): Promise<GrainReply> {
    this.#begin(call);
    try {
      checkNameLengths(call);
      let located: { membership: Membership; kind: string };
      try {
        located = this.#locate(call.kind, call.membership);
      } catch (error) {
        if (!(error instanceof NotJoined)) throw error;
        const startedMs = performance.now();
        located = await this.#whenLocated(call.kind, call.membership, this.#timeoutOf(call), call.signal);
        call = this.#withRemainingTime(call, startedMs);
      }
      const { membership, kind } = located;
      const { grain } = membership.dialect;
      const method = call.method === BARE_METHOD ? undefined : this.#method(kind, call.method);
      const message = method === undefined ? this.#bareMessage(call.messageType, call) : this.#grainMessage(grain, method, call);
      if (method === undefined && !membership.canReceive(message.typeName, kind))
        throw new ProtogateError(
          'BAD_REQUEST',
          `${kind} cannot receive ${message.typeName}, because the .proto file of the kind does not contain it: correct the type, or add it to memberships[].wire.types`,
        );
      // Release the body, which can be large: an async function keeps its parameters in memory while it waits.
      call = { ...call, body: NO_BYTES };
      const isProgram = membership.kinds.isProgram(kind);
      let received: unknown;
      const sentMs = performance.now();
      try {
        received = await membership.cluster.request(call.identity, kind, message, this.#requestOptions(call, isProgram));
      } catch (error) {
        if (!isEviction(error)) throw expectsReply ? this.#checkKind(error, membership, kind, call) : error;
        received = await this.#requestAfterRejoin(call, message, sentMs);
      }
      if (isProgram) this.#checkProgram(received, membership, kind, call);
      this.#unresponsiveKinds.onReply(membership.name, kind);
      if (!(received instanceof EncodedMessage))
        throw new ProtogateError('GRAIN_FAILED', `${kind}/${call.identity} replied with a system message`);
      const reply = grain.readReply(received.typeName, received.data);
      if ('error' in reply) throw grainFailure(reply.error, `${kind}/${call.identity}`);
      if (call.ignoresReply || !expectsReply) return this.#emptyReply(call);
      const messageType = 'empty' in reply ? (method?.output ?? EMPTY_TYPE) : reply.typeName;
      this.#checkReplyType(method, messageType, call);
      const data = 'empty' in reply ? NO_BYTES : reply.data;
      if (isSlowToConvert(data, call.accept)) await this.#turnFor(data, kind);
      const body = this.#transcoder.fromProtobuf(messageType, call.accept, data, received.serializerId);
      return { contentType: call.accept, messageType, body };
    } catch (error) {
      throw failureOf(error, call, this.#limits.maxTimeout);
    } finally {
      this.#end();
    }
  }

  /** Members call methods by their number. So if the schemas lack a method, another one has replied. @throws ProtogateError GRAIN_FAILED */
  #checkReplyType(method: KindMethod | undefined, messageType: string, call: GrainCall): void {
    if (method === undefined || method.output === messageType || this.#schemas.current.message(messageType) === undefined) return;
    const text = `${call.method} of ${call.kind} replied with ${messageType} instead of ${method.output}: schemas must contain the .proto file of the members, with all methods in the same order`;
    throw new ProtogateError('GRAIN_FAILED', text);
  }

  /** Sends a message again when this process has joined the cluster again. @param sentMs when it was sent first. The deadline stays the same */
  async #requestAfterRejoin(call: GrainCall, message: EncodedMessage, sentMs: number): Promise<unknown> {
    const { timeoutMs } = this.#withRemainingTime(call, sentMs);
    const { membership, kind } = await this.#whenLocated(call.kind, call.membership, timeoutMs, call.signal);
    const options = this.#requestOptions(this.#withRemainingTime(call, sentMs), membership.kinds.isProgram(kind));
    return membership.cluster.request(call.identity, kind, message, options);
  }

  #grainMessage(grain: Dialect['grain'], { index, input }: KindMethod, { contentType, body, isFromTemplate }: GrainCall): EncodedMessage {
    return grain.encodeCall(index, input, this.#transcoder.toProtobuf(input, contentType, body, isFromTemplate));
  }

  /** If a program does not reply, its actor replies with an error code such as TIMEOUT. @throws ProtogateError with this code */
  #checkProgram(received: unknown, membership: Membership, kind: string, call: GrainCall): void {
    const reply = received instanceof EncodedMessage && membership.dialect.grain.readReply(received.typeName, received.data);
    const error = reply && 'error' in reply && errorForApis(reply.error);
    if (error) throw this.#checkKind(error, membership, kind, call);
  }

  /** Replaces the error of a request by KindUnresponsive if no actor of the kind replies. */
  #checkKind(error: unknown, membership: Membership, kind: string, call: GrainCall): unknown {
    if (!(error instanceof ProtogateError) || error instanceof KindUnresponsive) return error;
    // Ignore the timeout if the deadline was shorter than the default: such a deadline can be too short for any actor.
    const hadTime = this.#timeoutOf(call) >= this.#limits.requestTimeout;
    if (error.code !== 'UNREACHABLE' && !(error.code === 'TIMEOUT' && hadTime)) return error;
    if (error.code === 'TIMEOUT' && !membership.kinds.isProgram(kind) && membership.repliesFor(call.identity, kind))
      error.append('; its member replies, so the actor is busy or hung');
    if (!this.#unresponsiveKinds.onNoReply(membership.name, kind, call.identity)) return error;
    return new KindUnresponsive(error.code, `${error.message}; no actor of ${kind} replies`, { cause: error });
  }

  #requestOptions(call: CallBase & { readonly method?: string }, isProgram = false) {
    const { signal, headers, method } = call;
    const timeoutHeader = isProgram ? TIMEOUT_HEADER : undefined;
    return { timeoutMs: this.#timeoutOf(call), signal, headers: hasAny(headers) ? headers : undefined, method, timeoutHeader };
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

  #method(kind: string, name: string): KindMethod {
    const service = this.#schemas.current.serviceFor(kind);
    if (service === undefined) {
      throw new KindNotDescribed(
        `no schema defines the kind ${kind}: add its .proto file to schemas, or call ${BARE_METHOD} with a message type`,
      );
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

  /**
   * Like `#locate`, but waits while this process is not a member of a cluster that may host the kind.
   * @throws NotJoined after `timeoutMs`; the signal's reason; the other errors of `#locate`
   */
  async #whenLocated(kind: string, only: string | undefined, timeoutMs: number, signal: AbortSignal | undefined) {
    const deadline = performance.now() + timeoutMs;
    for (;;) {
      try {
        return this.#locate(kind, only);
      } catch (error) {
        const remainingMs = deadline - performance.now();
        const missing = this.#memberships.filter(({ name, cluster }) => !cluster.joined && (only === undefined || name === only));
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

  /** Finds the membership that hosts a kind, and the full name of the kind. @throws NotJoined, AmbiguousKind, NO_SUCH_KIND */
  #locate(name: string, only: string | undefined): HostedKind<Membership> {
    const candidates = only === undefined ? this.#memberships : [this.#membership(only)];
    const found = onlyKind(name, kindsNamed(name, candidates, this.#schemas));
    if (found?.membership.cluster.joined === true) return found;
    const missing = (found === undefined ? candidates : [found.membership]).filter(({ cluster }) => !cluster.joined);
    if (missing.length > 0) throw notJoined(...missing);
    const offer = this.#offers.find((each) => each.name === name && each.home.fullName !== undefined);
    if (offer !== undefined) {
      const { fullName, membership } = offer.home;
      const remedy = `call ${fullName} with the header Grain-Membership: ${membership.name}`;
      throw new ProtogateError('NO_SUCH_KIND', `${name} is the name of ${fullName} only for members of ${offer.membership}: ${remedy}`);
    }
    const forwarding = candidates.find(({ kinds }) => kinds.isForwarded(name));
    const detail =
      forwarding === undefined ? this.#hint(name, candidates) : ` (gateways forward it from ${forwarding.name} to another cluster)`;
    throw new ProtogateError('NO_SUCH_KIND', `no member hosts the kind ${name}${detail}`);
  }

  /** Callers can send any number of wrong names, and comparing them with many kinds takes milliseconds. So most of these calls get no hint. */
  #hint(name: string, memberships: readonly Membership[]): string {
    const now = performance.now();
    if (now < this.#nextHintMs) return '';
    this.#nextHintMs = now + HINT_INTERVAL_MS;
    return unhostedHint(name, memberships).message;
  }

  /** @throws ProtogateError UNREACHABLE, TOO_LARGE */
  #begin({ body }: CallBase): void {
    if (this.#draining) throw new ProtogateError('UNREACHABLE', 'the gateway is draining');
    const { maxPayload } = this.#limits;
    if (body.length > maxPayload)
      throw new ProtogateError('TOO_LARGE', `the body has ${body.length} bytes, limits.maxPayload is ${maxPayload}`);
    this.#inFlight++;
  }

  #end(): void {
    this.#inFlight--;
    if (this.#inFlight === 0) this.#idle?.();
  }
}

/** Whether a member, which is a gateway, forwards calls of the kind to another cluster. */
function isForwarded(kind: string, { kinds }: Member): boolean {
  return homeClusterOf(kind, kinds) !== undefined;
}

/** Whether converting a reply could block the event loop. */
function isSlowToConvert(data: Uint8Array, accept: ContentType): boolean {
  return data.length > LARGE_BODY_BYTES && accept !== 'application/protobuf';
}

function notJoined(...memberships: readonly Membership[]): NotJoined {
  return new NotJoined('UNREACHABLE', memberships.map(({ name, status }) => `${name}: ${status.detail}`).join('; '));
}

/** The message contains the reason too, because not every caller reads the field `reason`. */
function grainFailure({ reason, message, metadata }: GrainErrorInfo, name: string): GrainError {
  const text =
    [...new Set([reason, withoutReason(message, reason)])].filter((part) => part !== '').join(': ') || `${name} failed without a message`;
  return new GrainError(reason, text, { metadata });
}

function ignoreReply(): void {}

/** Actors do not have to reply to a bare message. So it counts as delivered without a reply, and with an error as the reply. */
function ignoreNoReply(error: unknown): void {
  if (!(error instanceof ProtogateError) || (error.code !== 'TIMEOUT' && error.code !== 'GRAIN_FAILED')) throw error;
}

function hasAny(headers: Headers): boolean {
  for (const _ in headers) return true;
  return false;
}

/** Converts an error to one with an API error code. The reason of the caller's signal stays as it is. */
function failureOf(error: unknown, { signal, timeoutMs = 0 }: CallBase, maxTimeoutMs: number): unknown {
  if (signal?.aborted === true && error === signal.reason) return error;
  const isShortened = error instanceof ProtogateError && error.code === 'TIMEOUT' && timeoutMs > maxTimeoutMs;
  if (isShortened) error.append(' (the maximum deadline, limits.maxTimeout)');
  return toApiError(error);
}
