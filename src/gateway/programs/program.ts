import { ByteBudget, headerBytes, heldBytes } from '../../common/byte-budget.ts';
import { isNotApplied, ProtogateError, toError } from '../../common/errors.ts';
import { withRemedy } from '../../common/problem.ts';
import { EncodedMessage, type Headers } from '../../member/actor/index.ts';
import { GrainError, RESEND_HEADER, readMethodCall } from '../../member/cluster/index.ts';
import type { Dialect } from '../../member/dialects/index.ts';
import type { Call } from '../../member/state/transactions/receipts.ts';
import { parseResend } from '../api/call-headers.ts';
import { timeoutIn } from '../api/call-timeout.ts';
import type { KindMethod } from '../api/cluster-client.ts';
import { CallCapacity } from '../calls/call-capacity.ts';
import type { Turns } from '../calls/turns.ts';
import { errorInReply } from '../clusters/reply-errors.ts';
import type { LimitsConfig, ProgramConfig } from '../config/index.ts';
import { ProgramSubject } from '../config/program-subject.ts';
import { FEDERATION_TIMEOUT_MS } from '../config/schema.ts';
import { withPassedEntry } from '../federation/passed-entries.ts';
import { headerProblem, type Message, NoSubscriber, noReply, type Requester } from '../nats/index.ts';
import type { LiveSchemas } from '../schemas/live-schemas.ts';
import { KindNotDescribed } from '../schemas/schemas.ts';
import { isNullBody } from '../transcode/null-body.ts';
import type { Transcoder } from '../transcode/transcode.ts';
import { Conversions } from './conversions.ts';
import { readEnvelope, writeEnvelope } from './envelope.ts';
import type { Exchange, ProgramState } from './program-state.ts';
import { callHeaders, type HeaderList, requestHeaders } from './request-headers.ts';

/** Maximum total size of the replies that wait for their conversion, or until their state is stored. */
const MAX_REPLY_BYTES = 256 * 1024 ** 2;
/** A call ends this long before the deadline of its caller, in ms. So the caller gets the error that says whether the request was sent. */
const ERROR_LEAD_MS = 20;
/** How long a request without a subscriber counts as an outage, in ms. The program can return, and this gateway may get no further call. */
const NO_SUBSCRIBER_MS = 60_000;
/** The beginning of the confirmation that a JetStream stream sends to a publisher. */
const STREAM_ACK = /^\{"stream":"[^"]+",.*"seq":/;

export interface ProgramOptions {
  readonly config: ProgramConfig;
  /** Name and dialect of the cluster in `config.in`. */
  readonly cluster: string;
  readonly dialect: Dialect;
  readonly limits: LimitsConfig;
  readonly schemas: Pick<LiveSchemas, 'current'>;
  readonly transcoder: Transcoder;
  readonly turns: Turns;
  /** A function, because the gateway connects to NATS after it has created its kinds. */
  readonly requester: () => Requester;
}

/** A call that is ready to be sent. It has no reference to the received message, which would keep a whole frame in memory. */
export interface ProgramCall {
  readonly identity: string;
  readonly method: KindMethod;
  readonly methodIndex: number;
  readonly subject: string;
  readonly headers: HeaderList;
  /** Protobuf. It is converted when the request is sent. */
  readonly argument: Uint8Array;
  /** Memory of the call. */
  readonly bytes: number;
  readonly timeoutMs: number;
  /** In ms of `performance.now`. */
  deadlineMs: number;
  /** Number of requests that were sent for this call. */
  attempts: number;
  /** Number of requests that the program may have received. A stored receipt counts as one. */
  copies: number;
  /** See `CallBase.resend`. */
  readonly resend: boolean;
  /** Undefined without state, or if a repetition cannot be recognized. */
  id?: Call | undefined;
  /** Whether another activation may have received this call too. */
  mayBeRepetition?: boolean;
}

/** Converts the calls of one entry of `programs` to NATS requests, and the replies back. All activations of the kind share it. */
export class Program {
  /** Time limit of a call whose caller has sent no deadline, in ms. */
  readonly timeoutMs: number;
  /** Limits the bodies of the requests in flight. As JSON, and with their states, they are larger than their calls. */
  readonly #requests: CallCapacity;
  readonly #replies = new ByteBudget(MAX_REPLY_BYTES);
  readonly #conversions: Conversions;
  readonly #options: ProgramOptions;
  readonly #subject: ProgramSubject;
  /** See `withPassedEntry`. */
  readonly #entry: string;
  /** In ms of `performance.now`. */
  #noSubscriberUntilMs = 0;
  /** A method, not a subject: `/readyz` needs no token, so it must not show an identity. */
  #unsubscribed = '';

  constructor(options: ProgramOptions) {
    const { config, cluster, limits } = options;
    this.#options = options;
    this.timeoutMs = config.timeout ?? Math.min(FEDERATION_TIMEOUT_MS, limits.maxTimeout);
    this.#conversions = new Conversions(options.turns, `program ${config.kind}`);
    this.#requests = new CallCapacity({ maxCalls: Number.POSITIVE_INFINITY, maxBytes: limits.inFlightBytes });
    this.#subject = new ProgramSubject(config);
    this.#entry = `${config.kind} in ${cluster} to ${this.#subject.text}`;
  }

  /** Set after a request without a subscriber, until the next reply. A probe is not possible, because it would call the program. */
  get problem(): string | undefined {
    if (performance.now() >= this.#noSubscriberUntilMs) return undefined;
    return `the last request to ${this.#subject.text} found no subscriber for the method ${this.#unsubscribed}`;
  }

  /** Must be fast, because it runs in the mailbox. @throws GrainError (not a valid call); ProtogateError BAD_REQUEST, TOO_LARGE; ForwardingLoop */
  read(message: EncodedMessage, identity: string, ofCaller: Headers | undefined, callId?: string): ProgramCall {
    const { kind, in: membership, contentType } = this.#options.config;
    const timeoutMs = this.#timeoutOf(ofCaller);
    const { method, methodIndex, data } = this.#readCall(message);
    const size = data.length + headerBytes(ofCaller);
    this.#checkSize('the request', size);
    const subject = this.#subject.of(identity, method.name);
    const resend = parseResend(ofCaller?.[RESEND_HEADER]);
    const headers = callHeaders(
      { kind, identity, method: method.name, membership, contentType, resend, subject, callId },
      withPassedEntry(ofCaller, this.#entry),
    );
    const bytes = size + heldBytes(identity, subject);
    const deadlineMs = performance.now() + timeoutMs;
    return {
      identity,
      method,
      methodIndex,
      subject,
      headers,
      argument: Buffer.from(data),
      bytes,
      timeoutMs,
      deadlineMs,
      attempts: 0,
      copies: 0,
      resend,
    };
  }

  /** Returns the output of the method. @throws GrainError (the error of the program); SHED; the errors of `Requester.request` */
  call(call: ProgramCall): Promise<EncodedMessage> {
    return this.#exchange(call, undefined, (reply) => this.#convert(call, reply, (body) => this.#outputOf(call, body)));
  }

  /** Like `call`, as a transaction. See `ProgramState.run`. */
  callWithState(call: ProgramCall, state: ProgramState, startNext: () => void): Promise<EncodedMessage> {
    const exchange: Exchange = (json, commit) =>
      this.#exchange(call, json, async (reply) => {
        const { state: next, message } = this.#convert(call, reply, (body) => readEnvelope(body, this.#options.transcoder.ignoreCase));
        // Before the state is stored, so that an invalid reply changes nothing.
        const output = this.#convert(call, message, (body) => this.#outputOf(call, body));
        this.#checkState(next?.length ?? 0);
        await commit(next, output);
        return output;
      });
    return state.run(call, exchange, startNext);
  }

  /** Sends one request, and passes the body of its reply to `handle`. */
  async #exchange<T>(call: ProgramCall, state: Uint8Array | null | undefined, handle: (reply: Uint8Array) => T | Promise<T>): Promise<T> {
    const reply = await this.#conversions.run(call.argument.length, () => this.#send(call, state));
    const data = this.#dataOf(call, reply);
    // Not SHED, which would mean that the program did not get the request.
    if (!this.#replies.reserve(data.length))
      throw new ProtogateError('UNREACHABLE', `${call.subject} has replied, but the gateway has no room for more of its replies`);
    try {
      return await this.#conversions.run(data.length, () => handle(data));
    } finally {
      this.#replies.release(data.length);
    }
  }

  /** Converts and sends the request before it returns. */
  #send(call: ProgramCall, state: Uint8Array | null | undefined): Promise<Message> {
    const { config, requester } = this.#options;
    const leftMs = call.deadlineMs - performance.now();
    if (leftMs <= 0) throw timedOut(call);
    const message = this.#bodyOf(call);
    const body = state === undefined ? message : writeEnvelope(state, message);
    const permit = this.#requests.acquire(config.kind, call, body.length);
    const headers = requestHeaders(call.headers, leftMs, ++call.attempts);
    // The program can still be working after a short deadline. It must not get the next request of this identity then.
    const replied = requester().request(call.subject, body, headers, Math.max(leftMs, this.timeoutMs));
    call.copies++;
    const release = (result: unknown) => {
      if (isNotApplied(result)) call.copies--;
      if (result instanceof NoSubscriber) {
        this.#noSubscriberUntilMs = performance.now() + NO_SUBSCRIBER_MS;
        this.#unsubscribed = call.method.name;
      } else if (!(result instanceof Error)) this.#noSubscriberUntilMs = 0;
      this.#requests.release(permit);
    };
    replied.then(release, release);
    return replied;
  }

  #timeoutOf(headers: Headers | undefined): number {
    const { config, limits } = this.#options;
    const ofCaller = timeoutIn(headers);
    if (ofCaller === undefined) return this.timeoutMs;
    return Math.min(ofCaller - Math.min(ERROR_LEAD_MS, ofCaller / 10), config.timeout ?? limits.maxTimeout);
  }

  #dataOf(call: ProgramCall, reply: Message): Uint8Array {
    const { subject } = call;
    const problem = headerProblem(reply.headers);
    if (problem !== undefined) throw new ProtogateError('GRAIN_FAILED', `the reply from ${subject} is invalid: ${problem}`);
    const error = errorInReply(reply, subject, this.#options.transcoder.ignoreCase);
    if (isNotApplied(error)) call.copies--;
    if (error !== undefined) throw error;
    this.#checkSize(`the reply from ${subject}`, reply.data.length);
    return reply.data;
  }

  /** A request contains the state and the message. If they did not fit, the state could never be changed again. */
  #checkState(bytes: number): void {
    const { limits, requester } = this.#options;
    const maxBytes = Math.floor(Math.min(limits.maxPayload, requester().maxPayloadBytes) / 2);
    if (bytes <= maxBytes) return;
    const limit = `the limit is ${maxBytes}: half of limits.maxPayload and of max_payload of the NATS server`;
    throw new ProtogateError('TOO_LARGE', `the state has ${bytes} bytes, ${limit}`);
  }

  #readCall(message: EncodedMessage): { readonly method: KindMethod; readonly methodIndex: number; readonly data: Uint8Array } {
    const { config, dialect, schemas } = this.#options;
    const service = schemas.current.findService(config.kind);
    if (service === undefined)
      throw new KindNotDescribed(withRemedy(`no schema defines the service ${config.kind}`, 'add its .proto file to schemas'));
    const call = readMethodCall(dialect.grain, message, service);
    if (call === undefined) throw onlyCalls(config.kind);
    return { method: service.methods[call.methodIndex]!, methodIndex: call.methodIndex, data: call.data };
  }

  #bodyOf({ method: { name, input }, argument: data }: ProgramCall): Uint8Array {
    const { config, transcoder } = this.#options;
    try {
      // The other formats are checked while they are converted.
      if (config.contentType === 'application/protobuf') transcoder.check({ typeName: input, data });
      return transcoder.fromProtobuf(input, config.contentType, data);
    } catch (thrown) {
      // The cause is the error without advice for callers of the NATS API.
      const { message } = toError(toError(thrown).cause ?? thrown);
      throw new GrainError('INVALID_ARGUMENT', `the argument of ${name} is not a valid ${input}: ${message}`, { cause: thrown });
    }
  }

  #outputOf({ method: { output }, subject }: ProgramCall, body: Uint8Array): EncodedMessage {
    const { config, dialect, transcoder } = this.#options;
    // The program can be another gateway, which has called a C# method.
    if (isNullBody(output, config.contentType, body)) return dialect.grain.nullReply(output);
    const data = transcoder.toProtobuf(output, config.contentType, body);
    this.#checkSize(`as protobuf, the reply from ${subject}`, data.length);
    return new EncodedMessage(output, data);
  }

  /** An invalid reply is not an error of the caller. @throws ProtogateError GRAIN_FAILED */
  #convert<T>({ subject }: ProgramCall, body: Uint8Array, convert: (body: Uint8Array) => T): T {
    try {
      return convert(body);
    } catch (cause) {
      if (!(cause instanceof ProtogateError) || cause.code !== 'BAD_REQUEST') throw cause;
      const isFromStream = STREAM_ACK.test(Buffer.from(body.subarray(0, 400)).toString());
      const problem = isFromStream ? 'it comes from a JetStream stream that stores this subject; choose another subject' : cause.message;
      throw new ProtogateError('GRAIN_FAILED', `the reply from ${subject} is invalid: ${problem}`);
    }
  }

  #checkSize(what: string, bytes: number): void {
    const { maxPayload } = this.#options.limits;
    if (bytes > maxPayload) throw new ProtogateError('TOO_LARGE', `${what} has ${bytes} bytes, limits.maxPayload is ${maxPayload}`);
  }
}

/** The error for a message that is not a call of a method. */
export function onlyCalls(kind: string): GrainError {
  return new GrainError('UNIMPLEMENTED', `${kind} is a program, and accepts only calls of its methods`);
}

/** The error for a call whose deadline has passed. */
export function timedOut({ subject, timeoutMs, attempts, copies, mayBeRepetition }: ProgramCall): ProtogateError {
  if (attempts + copies > 0) return noReply(subject, timeoutMs);
  const reason = 'it waited for earlier calls or for its state';
  const within = `within ${Math.round(timeoutMs)} ms: ${reason}`;
  if (!mayBeRepetition) return new ProtogateError('TIMEOUT', `the request to ${subject} was not sent ${within}`);
  return new ProtogateError('TIMEOUT', `the call of ${subject} has no result ${within}; an earlier attempt may have been applied`);
}
