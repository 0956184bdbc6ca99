import { API_ERRORS, type ApiError, apiErrorOf, ProtogateError, toError } from '../../common/errors.ts';
import { excerpt } from '../../common/excerpt.ts';
import type { LimitedLogger } from '../../common/limited.ts';
import { type CallHeaders, OUTCOME_HEADER } from '../api/call-headers.ts';
import type { AnyCall, GrainReply } from '../api/cluster-client.ts';
import type { Resolved } from '../api/clusters.ts';
import { grainMetadata, grainReason } from '../api/grain-reason.ts';
import { type IncomingCall, OK } from '../calls/call-path.ts';
import { requestName } from '../clusters/reply-errors.ts';
import { callIdIn, readMessageHeaders } from '../nats/call-headers.ts';
import type { PublishResult } from '../nats/client/connection.ts';
import { createHeaders, type Headers, type Message, sizeOf } from '../nats/client/message.ts';
import { subjectProblem } from '../nats/client/outgoing-check.ts';
import { printable } from '../nats/printable.ts';
import type { Outcome } from '../telemetry/call-counts.ts';
import { type ReplyHeaders, replyHeaders } from './reply-headers.ts';
import type { RequestBridgeOptions } from './request-bridge.ts';

/** What all calls of one `RequestBridge` share. */
export interface NatsCallContext extends RequestBridgeOptions {
  readonly replies: NonNullable<RequestBridgeOptions['replies']>;
  readonly maxPayloadBytes: number;
  /** Used if a message has no headers. */
  readonly noHeaders: CallHeaders;
  readonly replyHeaders: ReplyHeaders;
  readonly log: (event: string, detail?: string) => LimitedLogger | undefined;
}

const UTF8 = new TextEncoder();
const CANCELLED: Outcome = { code: 'CANCELLED' };

/** The call of one NATS message. A request gets exactly one reply, a plain publish gets none. */
export class NatsCall implements IncomingCall<GrainReply | undefined> {
  readonly source: string;
  readonly refusal: ProtogateError | undefined;
  readonly #context: NatsCallContext;
  /** Undefined when no reply is expected or allowed. */
  readonly #replySubject: string | undefined;
  /** Both are undefined after the call was sent, so that the memory of the body can be freed before the reply arrives. */
  #message: Message | undefined;
  #call: AnyCall | undefined;
  #headers: CallHeaders;
  /** Full name of a hosted kind. Empty until it is known. */
  #kind = '';

  constructor(context: NatsCallContext, message: Message, refusal?: ProtogateError) {
    const { subject, reply } = message;
    this.source = subject;
    this.#context = context;
    this.#message = message;
    this.#headers = context.noHeaders;
    this.refusal = refusal;
    // Messages of a push consumer get no reply, because a message on their reply subject would acknowledge them.
    if (!reply || reply.startsWith('$JS.ACK.')) return;
    if (context.replies.allows(reply)) this.#replySubject = reply;
    else this.refusal = refusalOf(reply);
  }

  read(): AnyCall {
    const { callOf, maxPayloadBytes } = this.#context;
    const message = this.#message as Message;
    if (message.headers) this.#headers = readMessageHeaders(message.headers, this.#context);
    const { data, headerBytes = 0 } = message;
    const bytes = Math.max(data.length, headerBytes);
    if (bytes > maxPayloadBytes) {
      const part = data.length === bytes ? 'the body has' : 'the headers have';
      throw new ProtogateError('TOO_LARGE', `${part} ${bytes} bytes, the limit is ${maxPayloadBytes} (limits.maxPayload)`);
    }
    const call = callOf(message, this.#headers);
    this.#call = this.#headers.isFromGateway ? { callId: callIdIn(message), ...call } : call;
    return this.#call;
  }

  admit(resolved: Resolved): void {
    this.#kind = resolved.kind ?? '';
    this.#context.admit?.(this.source, this.#call as AnyCall, resolved);
  }

  load() {
    return { target: this.#call as AnyCall, bytes: sizeOf(this.#message as Message) };
  }

  send(resolved: Resolved): Promise<GrainReply | undefined> {
    const { clusters } = this.#context;
    const call = this.#call as AnyCall;
    this.#message = undefined;
    this.#call = undefined;
    return this.#replySubject === undefined ? (clusters.tell(call, resolved) as Promise<undefined>) : clusters.call(call, resolved);
  }

  reply(reply: GrainReply | undefined): Outcome {
    if (reply === undefined) return OK;
    const result = this.#publish(reply.body, this.#headersOf(reply));
    if (result === 'sent' || result === 'dropped') return result === 'sent' ? OK : CANCELLED;
    if (result === 'invalid') return this.fail(new ProtogateError('GRAIN_FAILED', 'NATS cannot carry the name of the type of the reply'));
    const problem = `the reply has ${reply.body.length} bytes, more than the NATS server accepts (max_payload)`;
    return this.fail(new ProtogateError('TOO_LARGE', problem));
  }

  /** Logs the error, and sends it if a reply is expected. */
  fail(thrown: unknown): Outcome {
    const { log, errorReplies = true } = this.#context;
    const error = apiErrorOf(thrown);
    const { code, message: problem } = error;
    const replySubject = this.#replySubject;
    const isLost = replySubject === undefined;
    const fields = { subject: this.source, code };
    // Nobody else knows about a lost message. So its line has a topic that errors of requests do not use.
    const line = isLost ? log('lost', `${this.#kind} ${code}`) : log('failed', code);
    if (code === 'INTERNAL') line?.error({ ...fields, err: toError(thrown) }, 'a call over NATS failed with an internal error');
    else line?.warn(fields, isLost ? `a message over NATS was lost: ${problem}` : `a call over NATS failed: ${problem}`);
    if (!isLost && errorReplies) {
      const { isFromGateway, traceparent } = this.#headers;
      const { headers, body } = errorReply(error, isFromGateway ? requestName(this.source, replySubject) : undefined);
      if (traceparent !== undefined) headers.append('traceparent', traceparent);
      this.#publish(body, headers);
    }
    return { code, problem, isLost };
  }

  /** A request without headers gets a reply without headers, in the default format. */
  #headersOf({ contentType, messageType }: GrainReply): Headers | undefined {
    if (this.#headers === this.#context.noHeaders) return undefined;
    const { traceparent } = this.#headers;
    if (traceparent === undefined) return this.#context.replyHeaders.of(contentType, messageType);
    const headers = replyHeaders(contentType, messageType);
    headers.append('traceparent', traceparent);
    return headers;
  }

  #publish(body: Uint8Array, headers: Headers | undefined): PublishResult {
    const { connection, log } = this.#context;
    const result = connection.publish(this.#replySubject as string, body, headers);
    if (result === 'dropped')
      log('dropped')?.warn({ subject: this.source }, 'dropped a reply: not connected to NATS, or the server reads too slowly');
    return result;
  }
}

function refusalOf(replySubject: string): ProtogateError {
  const problem = subjectProblem(replySubject);
  const reason = problem === undefined ? 'is not allowed (nats.inboxPrefixes)' : `is invalid: ${problem}`;
  const text = `the reply subject ${excerpt(replySubject)} ${reason}; the caller gets no reply`;
  return new ProtogateError(problem === undefined ? 'DENIED' : 'BAD_REQUEST', text);
}

/** @param ofGateway the `requestName` if the caller is another gateway. It logs the text, so the text must not quote the body */
export function errorReply(problem: ApiError, ofGateway?: string): { readonly headers: Headers; readonly body: Uint8Array } {
  const { code, retryable, outcome } = problem;
  const isForGateway = ofGateway !== undefined;
  const refused = outcome === 'not-applied' ? ofGateway : undefined;
  const text = printable(isForGateway ? problem.message : problem.textForCaller);
  const metadata = isForGateway ? grainMetadata(problem) : undefined;
  const reason = grainReason(problem);
  const { number } = API_ERRORS[code];
  const headers = createHeaders();
  headers.append('Nats-Service-Error', text);
  headers.append('Nats-Service-Error-Code', String(number));
  headers.append('Grain-Error', code);
  headers.append(OUTCOME_HEADER, outcome);
  headers.append('Content-Type', 'application/json');
  // JetStream publishers look only for this object. Without it, they would believe that a stream has stored their message.
  const error = { code: number, err_code: 0, description: text };
  return {
    headers,
    body: UTF8.encode(
      JSON.stringify({ code, message: text, retryable, outcome, reason: reason && printable(reason), metadata, refused, error }),
    ),
  };
}
