import type { MessageInitShape } from '@bufbuild/protobuf';
import type { Counter } from 'prom-client';
import { type ErrorCode, ProtogateError } from '../../common/errors.ts';
import { within } from '../../common/waiting.ts';
import type { Context } from '../../member/actor/index.ts';
import { type ClusterKind, codedError, defineGrain, GrainError, type GrainMethods } from '../../member/cluster/index.ts';
import { CallLimit } from '../calls/call-limit.ts';
import type { LimitsConfig } from '../config/index.ts';
import {
  type ErrorReason,
  type Header,
  Nats,
  type PublishRequest,
  type PublishToStreamRequest,
  type PublishToStreamResponseSchema,
  type RequestRequest,
  type RequestResponseSchema,
} from '../gen/nats_pb.ts';
import { ID_IN_PROCESS, jetstreamErrorCode } from '../nats/client/errors.ts';
import { isStored } from '../nats/client/jetstream.ts';
import { checkSubject } from '../nats/client/outgoing-check.ts';
import {
  createHeaders,
  type Headers,
  headerProblem,
  type JetStreamClient,
  MAX_HEADER_LINES,
  type Message,
  type NatsConnection,
  natsErrorCode,
  type Socket,
  toNatsError,
} from '../nats/index.ts';
import { MAX_ACTOR_SUBJECT_BYTES, OutgoingSubjects } from '../nats/outgoing-subjects.ts';
import type { SubjectPattern } from '../nats/subject-pattern.ts';
import { PublishWindow } from './publish-window.ts';

export interface NatsKindOptions {
  /** Subjects that actors may publish to (`nats.publish.allow`). */
  readonly allow: readonly string[];
  /** `nats.prefix`. */
  readonly prefix: string;
  /** The subjects of `programs`. @default none */
  readonly programSubjects?: readonly SubjectPattern[];
  readonly limits: Pick<LimitsConfig, 'inFlight' | 'maxPayload' | 'maxOutbox' | 'requestTimeout' | 'maxTimeout'>;
  /** Undefined until the NATS API has started. */
  readonly connection: () => Pick<NatsConnection, 'client' | 'jetstream'> | undefined;
  readonly calls: Counter<'method' | 'code'>;
}

/** The kind `gateway.Nats`: lets actors in any language publish to NATS (docs/events-out.md). All activations share the same limits. */
export function natsKind(options: NatsKindOptions): ClusterKind {
  const methods = new NatsMethods(options);
  return defineGrain({ service: Nats, reentrant: true, create: () => methods });
}

type Reason = Exclude<keyof typeof ErrorReason, 'UNSPECIFIED'>;
type Outgoing = Pick<PublishRequest, 'subject' | 'data' | 'headers'>;

const REASON_OF: Partial<Record<ErrorCode, Reason>> = { SHED: 'SHED', TOO_LARGE: 'TOO_LARGE', BAD_REQUEST: 'INVALID_ARGUMENT' };
const TRACE = 'traceparent';
/** Accepts only the reasons that nats.proto lists. */
const failure: (reason: Reason, text: string, cause?: unknown) => GrainError = codedError;

class NatsMethods implements GrainMethods<typeof Nats> {
  readonly #options: NatsKindOptions;
  readonly #subjects: OutgoingSubjects;
  readonly #limit: CallLimit;
  readonly #window: PublishWindow;

  constructor(options: NatsKindOptions) {
    const { allow, prefix, programSubjects, limits } = options;
    this.#options = options;
    this.#subjects = new OutgoingSubjects(allow, prefix, programSubjects);
    this.#limit = new CallLimit({ maxInFlight: limits.inFlight, setting: 'limits.inFlight' });
    this.#window = new PublishWindow({ maxBytes: limits.maxOutbox, setting: 'limits.maxOutbox' });
  }

  async publish(message: PublishRequest, ctx: Context): Promise<void> {
    const { subject, data } = message;
    const { requestTimeout } = this.#options.limits;
    await this.#send('Publish', message, ctx, (socket, headers, flushed) => {
      socket.publish(subject, data, headers && { headers });
      const accepted = flushed().then(() => true);
      return within(accepted, requestTimeout).then((inTime) => {
        if (!inTime) throw failure('TIMEOUT', `the NATS server did not accept the message within ${requestTimeout} ms`);
      });
    });
  }

  async request(message: RequestRequest, ctx: Context): Promise<MessageInitShape<typeof RequestResponseSchema>> {
    const { subject, data, timeoutMs } = message;
    const { requestTimeout, maxTimeout } = this.#options.limits;
    const timeout = Math.min(timeoutMs || requestTimeout, maxTimeout);
    const reply = await this.#send('Request', message, ctx, (socket, headers, flushed) => {
      const replied = socket.request(subject, data, { timeout, ...(headers && { headers }) });
      void flushed();
      return replied.then(checkHeaders);
    });
    return { data: reply.data, headers: listOf(reply.headers) };
  }

  async publishToStream(message: PublishToStreamRequest, ctx: Context): Promise<MessageInitShape<typeof PublishToStreamResponseSchema>> {
    const { subject, data, messageId, stream } = message;
    const { connection, limits } = this.#options;
    return this.#send('PublishToStream', message, ctx, async (_socket, headers, flushed) => {
      // There is a connection, because `#send` has checked it in the same turn.
      const jetstream: JetStreamClient = connection()!.jetstream(limits.requestTimeout);
      const stored = jetstream.publish(subject, data, {
        // The library adds the id and the stream. With headers of its own, it would throw errors of its own.
        headers: headers ?? createHeaders(),
        ...(messageId !== '' && { msgID: messageId }),
        ...(stream !== '' && { expect: { streamName: stream } }),
      });
      void flushed();
      const ack = await stored.catch((error: unknown) => {
        throw natsErrorCode(error) === undefined && !(error instanceof ProtogateError) ? notFromStream(subject, error) : error;
      });
      if (ack.duplicate && ack.seq === 0) throw idInProcess();
      if (!isStored(ack) || (stream !== '' && ack.stream !== stream)) throw notFromStream(subject);
      return { stream: ack.stream, sequence: BigInt(ack.seq), duplicate: ack.duplicate };
    });
  }

  /** Runs synchronously until the message is sent. So messages are sent in the order in which this kind received them. */
  async #send<Reply>(
    method: string,
    message: Outgoing,
    ctx: Context,
    send: (socket: Socket, headers: Headers | undefined, flushed: () => Promise<void>) => Promise<Reply>,
  ): Promise<Reply> {
    const { calls, connection } = this.#options;
    const socket = connection()?.client;
    try {
      const bytes = this.#check(message);
      const headers = headersOf(message, ctx);
      if (socket === undefined || socket.isClosed()) {
        throw failure('NOT_CONNECTED', 'the gateway has no connection to NATS; the message was not sent');
      }
      this.#window.makeRoom(bytes);
      this.#limit.acquire();
      try {
        const reply = await send(socket, headers, () => this.#window.confirm(socket, bytes));
        calls.inc({ method, code: 'OK' });
        return reply;
      } finally {
        this.#limit.release();
      }
    } catch (thrown) {
      const error = failureOf(thrown, message.subject, socket);
      calls.inc({ method, code: error instanceof GrainError ? error.reason : 'INTERNAL' });
      throw error;
    }
  }

  /** @returns the size of the message in bytes. @throws GrainError; ProtogateError BAD_REQUEST */
  #check({ subject, data, headers }: Outgoing): number {
    checkSubject(subject, MAX_ACTOR_SUBJECT_BYTES);
    if (!this.#subjects.allows(subject)) {
      throw failure('DENIED', `actors may not publish to ${subject}: nats.publish.allow of the gateway does not include it`);
    }
    const { maxPayload } = this.#options.limits;
    const bytes = headers.reduce((sum, { name, value }) => sum + name.length + value.length, data.length);
    if (bytes > maxPayload) throw failure('TOO_LARGE', `the message has ${bytes} bytes, the limit is ${maxPayload} (limits.maxPayload)`);
    return bytes;
  }
}

/** @throws GrainError if a header is reserved, or if there are too many */
function headersOf({ headers }: Outgoing, ctx: Context): Headers | undefined {
  const trace = ctx.headers?.[TRACE];
  if (headers.length === 0 && trace === undefined) return undefined;
  // Actors can send one header less than gateways accept, because this kind adds the trace header.
  if (headers.length >= MAX_HEADER_LINES)
    throw failure('INVALID_ARGUMENT', `${headers.length} headers are too many; the maximum is ${MAX_HEADER_LINES - 1}`);
  const made = createHeaders();
  for (const { name, value } of headers) {
    if (/^nats-/i.test(name)) throw failure('INVALID_ARGUMENT', `the header ${name} is reserved for NATS`);
    made.append(name, value);
  }
  if (trace !== undefined && !headers.some(({ name }) => name.toLowerCase() === TRACE)) made.append(TRACE, trace);
  return made;
}

/** @throws GrainError if some headers could not be parsed. Without this error, the actor could not notice that headers are missing */
function checkHeaders(reply: Message): Message {
  const problem = headerProblem(reply.headers);
  if (problem !== undefined) throw failure('ANSWER_UNREADABLE', `cannot read the headers of the reply: ${problem}`);
  return reply;
}

function listOf(headers: Headers | undefined): Pick<Header, 'name' | 'value'>[] {
  return [...(headers ?? [])].flatMap(([name, values]) => values.map((value) => ({ name, value })));
}

/** A replicated stream knows the id of a message before it has stored it, and still knows it after it has refused it (2.10 and 2.11). */
function idInProcess(cause?: unknown): GrainError {
  return failure('TIMEOUT', 'the stream knows the message id, but has not confirmed that the message is stored; retry later', cause);
}

function notFromStream(subject: string, cause?: unknown): GrainError {
  return failure('STREAM_REFUSED', `the reply from ${subject} is not from a stream`, cause);
}

/** Converts known errors to a GrainError. Other errors are bugs: they are logged, and the caller gets no reason. */
function failureOf(thrown: unknown, subject: string, socket: Socket | undefined): Error {
  if (thrown instanceof ProtogateError) {
    const reason = REASON_OF[thrown.code];
    return reason === undefined ? thrown : failure(reason, thrown.message);
  }
  const error = toNatsError(thrown);
  switch (natsErrorCode(error)) {
    case undefined:
      return error;
    case 'JETSTREAM':
      if (jetstreamErrorCode(error) === ID_IN_PROCESS) return idInProcess(error);
      return failure('STREAM_REFUSED', `the stream did not store the message: ${error.message}`, error);
    case 'NO_RESPONDERS':
      return failure('NO_RESPONDERS', `${subject} has no subscriber and no stream`, error);
    case 'NOT_PERMITTED':
      return failure('DENIED', `the NATS server does not permit the gateway to publish to ${subject} or to receive the reply`, error);
    case 'BAD_JSON':
      return notFromStream(subject, error);
    case 'TIMEOUT':
      if (!socket?.isClosed()) return failure('TIMEOUT', `no reply from ${subject} in time; the message may have been received`, error);
  }
  return socket?.isClosed()
    ? failure('CONNECTION_LOST', 'the connection to NATS was lost; the message may have been received', error)
    : error;
}
