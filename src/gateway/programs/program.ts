import { headerBytes, heldBytes } from '../../common/byte-budget.ts';
import { ProtogateError, toError } from '../../common/errors.ts';
import { ownBytes } from '../../common/own-bytes.ts';
import { EncodedMessage, type Headers } from '../../member/actor/index.ts';
import { GrainError } from '../../member/cluster/index.ts';
import type { Dialect, GrainRequestInfo } from '../../member/dialects/index.ts';
import { CallCapacity } from '../api/call-capacity.ts';
import { timeoutIn } from '../api/call-timeout.ts';
import type { KindMethod } from '../api/cluster-client.ts';
import { LARGE_BODY_BYTES, type Turns } from '../api/turns.ts';
import type { LimitsConfig, ProgramConfig } from '../config/index.ts';
import { FEDERATION_TIMEOUT_MS } from '../config/schema.ts';
import { withPassedEntry } from '../federation/passed-entries.ts';
import type { LiveSchemas } from '../live-schemas.ts';
import { headerProblem, type Message, noReply, type Requester } from '../nats/index.ts';
import { KindNotDescribed } from '../schemas/schemas.ts';
import type { Transcoder } from '../transcode/transcode.ts';
import { readEnvelope, writeEnvelope } from './envelope.ts';
import { errorInReply } from './program-error.ts';
import type { ProgramState } from './program-state.ts';
import { callHeaders, type HeaderList, requestHeaders } from './request-headers.ts';
import { ProgramSubject } from './subject.ts';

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
  readonly subject: string;
  readonly headers: HeaderList;
  readonly body: Uint8Array;
  /** Memory of the call. */
  readonly bytes: number;
  readonly timeoutMs: number;
  /** In ms of `performance.now`. */
  readonly deadlineMs: number;
  /** Number of requests that were sent for this call. */
  attempts: number;
}

/** Converts the calls of one entry of `programs` to NATS requests, and the replies back. All activations of the kind share it. */
export class Program {
  /** Time limit of a call whose caller has sent no deadline, in ms. */
  readonly timeoutMs: number;
  /** Limits the calls that wait or are in flight. Each program has its own, so that one without replies does not block others. */
  readonly capacity: CallCapacity;
  /** Limits the states that are sent to the program or to the store, and the replies that wait for their conversion. */
  readonly #transfers: CallCapacity;
  readonly #options: ProgramOptions;
  readonly #subject: ProgramSubject;
  /** See `withPassedEntry`. */
  readonly #entry: string;

  constructor(options: ProgramOptions) {
    const { config, cluster, limits } = options;
    this.#options = options;
    this.timeoutMs = config.timeout ?? Math.min(FEDERATION_TIMEOUT_MS, limits.maxTimeout);
    this.capacity = new CallCapacity({ maxCalls: limits.inFlight, maxBytes: limits.inFlightBytes });
    this.#transfers = new CallCapacity({ maxCalls: Number.POSITIVE_INFINITY, maxBytes: limits.inFlightBytes });
    this.#subject = new ProgramSubject(config);
    this.#entry = `${config.kind} in ${cluster} to ${this.#subject.text}`;
  }

  /** @throws GrainError (not a valid call); ProtogateError BAD_REQUEST, TOO_LARGE; ForwardingLoop */
  read(message: EncodedMessage, identity: string, ofCaller: Headers | undefined): ProgramCall {
    const { config, limits } = this.#options;
    const { kind, in: membership, contentType, timeout: maxTimeoutMs = limits.maxTimeout } = config;
    const timeoutMs = Math.min(timeoutIn(ofCaller) ?? this.timeoutMs, maxTimeoutMs);
    const deadlineMs = performance.now() + timeoutMs;
    const { method, data } = this.#readCall(message);
    this.#checkSize('the request', data.length + headerBytes(ofCaller));
    const subject = this.#subject.of(identity, method.name);
    const headers = callHeaders({ kind, identity, method: method.name, membership, contentType }, withPassedEntry(ofCaller, this.#entry));
    const body = this.#bodyOf(method, data);
    const bytes = body.length + heldBytes(identity, subject) + headerBytes(ofCaller);
    return { identity, method, subject, headers, body, bytes, timeoutMs, deadlineMs, attempts: 0 };
  }

  /** Returns the output of the method. @throws GrainError (the error of the program); the errors of `Requester.request` */
  async call(call: ProgramCall): Promise<EncodedMessage> {
    const reply = await this.#request(call, call.body);
    return this.#convert(call, reply, (body) => this.#outputOf(call, body));
  }

  /** Like `call`, and stores the new state before it resolves. @throws also SHED and the errors of `ProgramState` */
  async callWithState(call: ProgramCall, state: ProgramState): Promise<EncodedMessage> {
    const snapshot = await state.read();
    const body = writeEnvelope(snapshot.json, call.body);
    const reply = await this.#transfer(call, body.length, () => this.#request(call, body));
    const { state: next, message } = this.#convert(call, reply, readEnvelope);
    // Before the state is stored, so that an invalid reply changes nothing.
    const output = this.#convert(call, message, (body) => this.#outputOf(call, body));
    if (next !== undefined) await this.#transfer(call, next?.length ?? 0, () => state.replace(snapshot, next));
    return output;
  }

  /** Returns the body of the reply. */
  async #request(call: ProgramCall, body: Uint8Array): Promise<Uint8Array> {
    const { config, requester, turns } = this.#options;
    const leftMs = call.deadlineMs - performance.now();
    if (leftMs <= 0) throw timedOut(call);
    const headers = requestHeaders(call.headers, leftMs, ++call.attempts);
    // The program can still be working after a short deadline. It must not get the next request of this identity then.
    const reply = await requester().request(call.subject, body, headers, Math.max(leftMs, this.timeoutMs));
    const data = this.#dataOf(call, reply);
    if (data.length > LARGE_BODY_BYTES) await this.#transfer(call, data.length, () => turns.next(`program ${config.kind}`));
    return data;
  }

  #dataOf({ subject }: ProgramCall, reply: Message): Uint8Array {
    const problem = headerProblem(reply.headers);
    if (problem !== undefined) throw new ProtogateError('GRAIN_FAILED', `the reply from ${subject} is invalid: ${problem}`);
    const error = errorInReply(reply, subject);
    if (error !== undefined) throw error;
    this.#checkSize(`the reply from ${subject}`, reply.data.length);
    return reply.data;
  }

  async #transfer<T>({ identity }: ProgramCall, bytes: number, work: () => Promise<T>): Promise<T> {
    const permit = this.#transfers.acquire(this.#options.config.kind, { identity }, bytes);
    try {
      return await work();
    } finally {
      this.#transfers.release(permit);
    }
  }

  /** The errors have the same reasons as those of grains in TypeScript. */
  #readCall(message: EncodedMessage): { readonly method: KindMethod; readonly data: Uint8Array } {
    const { config, dialect, schemas } = this.#options;
    const service = schemas.current.findService(config.kind);
    if (service === undefined) throw new KindNotDescribed(`no schema defines the kind ${config.kind}: add its .proto file to schemas`);
    let call: GrainRequestInfo | undefined;
    try {
      call = dialect.grain.readCall(message, service.methods);
    } catch (cause) {
      throw new GrainError('INVALID_ARGUMENT', toError(cause).message, { cause });
    }
    if (call === undefined) throw onlyCalls(config.kind);
    const { methodIndex, typeName, data } = call;
    const method = service.methods[methodIndex];
    if (method === undefined) throw new GrainError('UNIMPLEMENTED', `${service.name} has no method ${methodIndex}`);
    // Go sends no type name. An empty message may have the type name of another language.
    if (typeName !== '' && typeName !== method.input && data.length > 0)
      throw new GrainError('INVALID_ARGUMENT', `${method.name} takes ${method.input}, not ${typeName}`);
    return { method, data };
  }

  #bodyOf({ name, input }: KindMethod, data: Uint8Array): Uint8Array {
    const { config, transcoder } = this.#options;
    try {
      // The other formats are checked while they are converted.
      if (config.contentType === 'application/protobuf') transcoder.check({ typeName: input, data });
      const body = transcoder.fromProtobuf(input, config.contentType, data);
      return config.contentType === 'application/json' ? body : ownBytes(body);
    } catch (thrown) {
      // The cause is the error without advice for callers of the NATS API.
      const { message } = toError(toError(thrown).cause ?? thrown);
      throw new GrainError('INVALID_ARGUMENT', `the argument of ${name} is not a valid ${input}: ${message}`, { cause: thrown });
    }
  }

  #outputOf({ method: { output } }: ProgramCall, body: Uint8Array): EncodedMessage {
    const { config, transcoder } = this.#options;
    return new EncodedMessage(output, transcoder.toProtobuf(output, config.contentType, body));
  }

  /** An invalid reply is not an error of the caller. @throws ProtogateError GRAIN_FAILED */
  #convert<T>({ subject }: ProgramCall, body: Uint8Array, convert: (body: Uint8Array) => T): T {
    try {
      return convert(body);
    } catch (cause) {
      if (!(cause instanceof ProtogateError)) throw cause;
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
export function timedOut({ subject, timeoutMs, attempts }: ProgramCall): ProtogateError {
  if (attempts > 0) return noReply(subject, timeoutMs);
  const reason = 'it waited for earlier calls of the same actor, or for its state';
  return new ProtogateError('TIMEOUT', `the request to ${subject} was not sent within ${Math.round(timeoutMs)} ms: ${reason}`);
}
