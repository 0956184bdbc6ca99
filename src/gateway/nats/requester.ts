import { randomUUID } from 'node:crypto';
import { notApplied, ProtogateError } from '../../common/errors.ts';
import { SlotTable } from '../../member/actor/slot-table.ts';
import type { NatsConnection } from './client/connection.ts';
import { type Headers, isNoResponders, type Message } from './client/message.ts';

/** If a PING takes longer than this, in ms, the server has probably delayed the messages before it too. */
const FROZEN_MS = 500;

/** The server has found no subscriber for a request. */
export class NoSubscriber extends ProtogateError {}

interface PendingRequest {
  readonly subject: string;
  /** The random end of the reply subject. Without it, the receiver of one request could reply to other requests. */
  readonly token: string;
  readonly timer: NodeJS.Timeout;
  readonly timeoutMs: number;
  readonly resolve: (reply: Message) => void;
  readonly reject: (error: ProtogateError) => void;
}

/**
 * Sends NATS requests. A request stays pending during a reconnect, because its receiver may still be working on it, and its reply can arrive on
 * the new connection. The client library would end the request with the connection.
 */
export class Requester {
  readonly #connection: NatsConnection;
  readonly #inbox = `_INBOX.${randomUUID().replaceAll('-', '')}.`;
  readonly #pending = new SlotTable<PendingRequest>();
  #isClosed = false;

  /** The subscription for the replies ends with the connection. */
  constructor(connection: NatsConnection) {
    this.#connection = connection;
    connection.subscribe(`${this.#inbox}*.*`, (reply) => this.#onReply(reply));
    connection.onPublishRefused((subject) => this.#onRefused(subject));
  }

  /** `max_payload` of the server. Infinity without a connection. */
  get maxPayloadBytes(): number {
    return this.#connection.client?.info?.max_payload ?? Number.POSITIVE_INFINITY;
  }

  /**
   * Resolves with the first reply. The caller limits the number of pending requests.
   * @throws ProtogateError TIMEOUT; UNREACHABLE (no connection, no subscriber, no permission); STOPPED; the errors of `NatsConnection.send`
   */
  request(subject: string, data: Uint8Array, headers: Headers, timeoutMs: number): Promise<Message> {
    return new Promise((resolve, reject) => {
      if (this.#isClosed) throw notApplied(new ProtogateError('STOPPED', 'the gateway is stopping'));
      const timer = setTimeout(() => void this.#onTimeout(id), timeoutMs);
      const token = randomUUID();
      const id = this.#pending.add({ subject, token, timer, timeoutMs, resolve, reject });
      try {
        if (this.#connection.send(subject, data, headers, `${this.#inbox}${id}.${token}`)) return;
        throw new ProtogateError('UNREACHABLE', `the request to ${subject} was not sent: NATS is not connected, or reads too slowly`);
      } catch (error) {
        this.#take(id);
        throw notApplied(error);
      }
    });
  }

  /** Rejects all pending and later requests with STOPPED. */
  close(): void {
    this.#isClosed = true;
    for (const [id, { subject }] of this.#pending.entries())
      this.#take(id)?.reject(new ProtogateError('STOPPED', `the gateway is stopping; the request to ${subject} may have been handled`));
  }

  #onReply(reply: Message): void {
    const [id, token] = reply.subject.slice(this.#inbox.length).split('.');
    const request = this.#pending.get(Number(id));
    if (request === undefined || request.token !== token) return;
    this.#take(Number(id));
    if (isNoResponders(reply)) request.reject(notApplied(new NoSubscriber('UNREACHABLE', `${request.subject} has no subscriber`)));
    else request.resolve(reply);
  }

  /** A frozen server delivers the request when it resumes. The timeout then starts again. Never rejects. */
  async #onTimeout(id: number): Promise<void> {
    const startedMs = performance.now();
    await this.#connection.flush();
    const request = this.#pending.get(id);
    if (request === undefined) return;
    if (performance.now() - startedMs > FROZEN_MS) request.timer.refresh();
    else this.#take(id)?.reject(noReply(request.subject, request.timeoutMs));
  }

  /** The server does not say which request it has refused. Others can have arrived before the permission changed, so the outcome is unknown. */
  #onRefused(subject: string): void {
    const text = `the NATS server does not permit the gateway to publish to ${subject}: add the permission to its NATS user`;
    for (const [id, request] of this.#pending.entries())
      if (request.subject === subject) this.#take(id)?.reject(new ProtogateError('UNREACHABLE', text));
  }

  #take(id: number): PendingRequest | undefined {
    const request = this.#pending.take(id);
    clearTimeout(request?.timer);
    return request;
  }
}

/** The error of a request that was sent. */
export function noReply(subject: string, timeoutMs: number): ProtogateError {
  return new ProtogateError('TIMEOUT', `no reply from ${subject} within ${Math.round(timeoutMs)} ms; the request may have been handled`);
}
