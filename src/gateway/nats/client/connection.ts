import type { JetStreamClient, JetStreamManager, Msg, NatsConnection as NatsSocket, QueuedIterator, Status, Subscription } from 'nats';
import { ProtogateError, toError } from '../../../common/errors.ts';
import { type LimitedLogger, limited } from '../../../common/limited.ts';
import { Listeners } from '../../../common/listeners.ts';
import type { Logger } from '../../../common/logger.ts';
import { deferred, pause, unlessAborted, within } from '../../../common/waiting.ts';
import type { PartStatus } from '../../api/readiness.ts';
import { tolerateCarriageReturns } from './carriage-returns.ts';
import { Dialer, type DialerOptions } from './dialer.ts';
import { installHeaderDecoder } from './header-decoder.ts';
import { LivenessProbe } from './liveness-probe.ts';
import type { Headers } from './message.ts';
import { checkSubscription } from './outgoing-check.ts';
import { limitReads } from './read-limit.ts';
import type { Socket } from './socket.ts';
import { unref } from './unref.ts';
import { unsentBytes } from './unsent-bytes.ts';

export interface NatsConnectionOptions extends DialerOptions {
  /** The JetStream domain of the streams and buckets. @default the domain of the server */
  readonly jetstream?: { readonly domain?: string };
  /** If false, the process can end while the connection is open, like `ref` of Node.js timers. @default true */
  readonly ref?: boolean;
}

/** Called for each message. Errors are caught and logged, because they would end the reader of the client library. */
export type NatsHandler = (message: Msg) => void;

export interface NatsSubscriptionOptions {
  /** Queue group: the server delivers each message to one member of the group. */
  readonly queue?: string;
}

/**
 * `dropped`: the gateway is not connected to NATS, or the server reads too slowly. `too-large`: the message exceeds the server's `max_payload`,
 * or its headers have 64 KiB or more. `invalid`: NATS cannot carry a subject or a header of the message; the log says why.
 */
export type PublishResult = 'sent' | 'dropped' | 'too-large' | 'invalid';

/** A subscription that is repeated on every new connection. */
interface ManagedSubscription {
  readonly subject: string;
  readonly queue: string | undefined;
  readonly handler: NatsHandler;
  /** The subscription on the current connection. */
  active: Subscription | undefined;
  isRefused: boolean;
}

/** When a connection has lasted this long, the backoff is reset. */
const STABLE_MS = 5000;
/** How long to wait before a refused subscription is tried again. The permissions of the user may have changed. */
const REFUSED_RETRY_MS = 5000;
/** A replaced connection stays open for this time, so that replies to earlier requests can still be sent. */
const RETIRE_DELAY_MS = 5000;
/** Messages are dropped while more bytes than this wait for the server. */
const MAX_UNSENT_BYTES = 128 * 1024 ** 2;

/**
 * A permanent connection to NATS. It waits until a server is available, and reconnects with jittered backoff until it is closed. Subscriptions
 * survive a reconnect. Messages published without a connection are dropped and counted. When a server announces its shutdown (lame duck mode) or
 * does not reply, a new connection replaces the old one.
 *
 * The reconnect feature of the client library is disabled. With it, the library would leak memory for every failed dial (nats.js issue 433) and
 * buffer messages without a limit while it reconnects. Instead, each reconnect creates a new connection of the library.
 *
 * Every subject and header is checked before it is sent, also by `client` and `jetstream`: their methods fail like `send`.
 *
 * `client`, `jetstream` and `jetstreamManager` return objects of the library `nats`, with its types. Only this folder imports the library. The rest
 * of the gateway uses the same objects through the types of this folder (`Message`, `Socket`, `JetStreamManager`).
 */
export class NatsConnection {
  readonly #options: NatsConnectionOptions;
  readonly #name: string;
  readonly #logger: Logger;
  readonly #dialer: Dialer;
  readonly #stop = new AbortController();
  readonly #subscriptions = new Set<ManagedSubscription>();
  readonly #listeners = new Listeners<[connected: boolean]>();
  readonly #refusalListeners = new Listeners<[subject: string]>();
  readonly #loop: Promise<void>;
  #socket: NatsSocket | undefined;
  /** Checks whether the server of `#socket` still replies. */
  #liveness: LivenessProbe | undefined;
  /** True when the server has processed the subscriptions. Until then the server replies to requests with "no responders". */
  #confirmed = false;
  /** Resolves when all replaced connections are closed. */
  #retired: Promise<unknown> = Promise.resolve();
  #dropped = 0;
  #reconnects = 0;
  readonly #failure = deferred();
  /** Resolves when an attempt to connect has failed. */
  readonly failure = this.#failure.promise;

  /**
   * Starts to connect in the background.
   *
   * @throws ProtogateError CONFIG_INVALID for an invalid url
   */
  constructor(options: NatsConnectionOptions) {
    this.#options = options;
    this.#name = options.name;
    this.#logger = options.logger;
    this.#dialer = new Dialer(options);
    this.#loop = this.#connectLoop();
  }

  get connected(): boolean {
    return this.#confirmed && this.#socket?.isClosed() === false;
  }

  /** Whether the gateway is connected, and the server has replied lately. */
  get isAlive(): boolean {
    return this.connected && this.#liveness?.isAlive !== false;
  }

  /** The current connection of the client library. Do not store it, because it changes with every reconnect. */
  get client(): NatsSocket | undefined {
    return this.#socket;
  }

  /**
   * Returns a client for JetStream in the configured domain. Do not store it, because it changes with every reconnect.
   *
   * @throws ProtogateError UNREACHABLE without a connection
   */
  jetstream(timeoutMs: number): JetStreamClient {
    return this.#connectedSocket().jetstream({ ...this.#options.jetstream, timeout: timeoutMs });
  }

  /** Like `jetstream`, but returns a client that manages streams and consumers. Rejects with UNREACHABLE without a connection. */
  async jetstreamManager(timeoutMs: number): Promise<JetStreamManager> {
    return this.#connectedSocket().jetstreamManager({ ...this.#options.jetstream, timeout: timeoutMs, checkAPI: false });
  }

  status(): PartStatus {
    const server = this.#socket?.getServer();
    const { addresses, lastError } = this.#dialer;
    if (server === undefined)
      return { ready: false, detail: `not connected to ${addresses.join(', ')}${lastError === undefined ? '' : `: ${lastError.message}`}` };
    if (!this.#confirmed) return { ready: false, detail: `subscribing at ${server}` };
    if (this.#liveness?.isAlive === false)
      return { ready: false, detail: `${server} does not reply: it is frozen, or the network drops packets` };
    const refused = [...this.#subscriptions].filter(({ isRefused }) => isRefused).map(({ subject }) => subject);
    if (refused.length > 0)
      return { ready: false, detail: `${server} refuses the subscription to ${refused.join(', ')}: add the permission to the NATS user` };
    return { ready: true, detail: `connected to ${server}` };
  }

  /** The configured servers, and why the last attempt to connect has failed. */
  get attempts(): { readonly addresses: readonly string[]; readonly lastError: Error | undefined } {
    return this.#dialer;
  }

  /** Number of messages that were dropped: see `PublishResult`. */
  get dropped(): number {
    return this.#dropped;
  }

  /** Number of reconnects. */
  get reconnects(): number {
    return this.#reconnects;
  }

  /** Calls the listener when `connected` or `client` changes. Returns a function that removes the listener. */
  onChange(listener: (connected: boolean) => void): () => void {
    return this.#listeners.add(listener);
  }

  /**
   * Calls the listener with the subject of each published message that the server did not accept, because the NATS user has no permission.
   * Returns a function that removes the listener.
   */
  onPublishRefused(listener: (subject: string) => void): () => void {
    return this.#refusalListeners.add(listener);
  }

  /** Resolves when connected. Rejects if the signal is aborted or `close` is called before. */
  async ready(signal?: AbortSignal): Promise<void> {
    const ended = signal ? AbortSignal.any([signal, this.#stop.signal]) : this.#stop.signal;
    const connected = deferred();
    const removeListener = this.onChange((isConnected) => isConnected && connected.resolve());
    if (this.connected) connected.resolve();
    await unlessAborted(connected.promise, ended);
    removeListener();
    if (!this.connected) ended.throwIfAborted();
  }

  /** Like `send`, but never throws. */
  publish(subject: string, data: Uint8Array, headers?: Headers, reply?: string): PublishResult {
    try {
      return this.send(subject, data, headers, reply) ? 'sent' : 'dropped';
    } catch (thrown) {
      if ((thrown as ProtogateError).code === 'TOO_LARGE') return 'too-large';
      this.#dropped++;
      this.#limited('invalid')?.error({}, `cannot publish: ${toError(thrown).message}`);
      return 'invalid';
    }
  }

  /**
   * Returns false if the message was dropped and counted: the client is not connected, or the server reads too slowly.
   *
   * @param reply the reply subject of a request
   * @throws ProtogateError BAD_REQUEST if NATS cannot carry a subject or a header; TOO_LARGE, see `PublishResult`. Nothing was sent
   */
  send(subject: string, data: Uint8Array, headers?: Headers, reply?: string): boolean {
    const socket = this.#socket;
    if (socket === undefined || socket.isClosed()) {
      this.#dropped++;
      return false;
    }
    if (unsentBytes(socket) > MAX_UNSENT_BYTES) {
      this.#dropped++;
      this.#limited('slow')?.warn({ server: socket.getServer() }, 'the NATS server reads too slowly: dropped a message');
      return false;
    }
    try {
      (socket as Socket).publish(subject, data, { headers, reply });
      return true;
    } catch (error) {
      if (error instanceof ProtogateError) throw error;
      this.#limited('publish')?.error({ subject, err: toError(error) }, `cannot publish: ${toError(error).message}`);
      this.#dropped++;
      return false;
    }
  }

  /**
   * Subscribes on this and all later connections. The returned function unsubscribes and resolves after the last message was handled.
   *
   * @throws ProtogateError BAD_REQUEST for an invalid subject or queue group
   */
  subscribe(subject: string, handler: NatsHandler, options: NatsSubscriptionOptions = {}): () => Promise<void> {
    // There may be no connection yet, and the error would end the loop that connects.
    checkSubscription(subject, options.queue);
    const subscription: ManagedSubscription = { subject, queue: options.queue, handler, active: undefined, isRefused: false };
    this.#subscriptions.add(subscription);
    if (this.#socket) this.#activate(subscription, this.#socket);
    return async () => {
      this.#subscriptions.delete(subscription);
      const { active } = subscription;
      subscription.active = undefined;
      // Drain instead of unsubscribe: messages that the server has already sent are still handled.
      if (active && !active.isClosed()) await active.drain().catch(() => {});
    };
  }

  /** Resolves when the server has received everything published so far, or when the connection is lost. */
  async flush(signal?: AbortSignal): Promise<void> {
    if (this.#socket !== undefined)
      await unlessAborted(
        this.#socket.flush().catch(() => {}),
        signal,
      );
  }

  /** Flushes, then closes the connection and stops reconnecting. The signal ends the flush early. */
  async close(signal?: AbortSignal): Promise<void> {
    await this.flush(signal);
    this.#stop.abort(new Error('the NATS connection is closed'));
    await this.#socket?.close();
    await this.#loop;
    await this.#retired;
  }

  #connectedSocket(): NatsSocket {
    if (this.#socket === undefined) throw new ProtogateError('UNREACHABLE', this.status().detail);
    return this.#socket;
  }

  async #connectLoop(): Promise<void> {
    const { signal } = this.#stop;
    let socket: NatsSocket | undefined;
    for (let failures = 0; !signal.aborted; failures++) {
      socket ??= await this.#dialer.dial(signal);
      if (socket !== undefined && !signal.aborted) {
        const sinceMs = performance.now();
        socket = await this.#run(socket);
        if (performance.now() - sinceMs >= STABLE_MS) failures = 0;
      }
      if (socket !== undefined) continue;
      this.#failure.resolve();
      await this.#backoff(failures);
    }
    await socket?.close();
  }

  /** Uses one connection until it ends or is replaced. Returns its replacement. */
  async #run(socket: NatsSocket): Promise<NatsSocket | undefined> {
    installHeaderDecoder(socket);
    tolerateCarriageReturns(socket);
    limitReads(socket);
    const leaving = new AbortController();
    const watching = this.#watchStatus(socket, () => leaving.abort());
    this.#dialer.discovered = socket.info?.connect_urls ?? [];
    const previous = this.#socket;
    const previousSubscriptions = [...this.#subscriptions].flatMap(({ active }) => active ?? []);
    for (const subscription of this.#subscriptions) this.#activate(subscription, socket);
    this.#socket = socket;
    this.#liveness = new LivenessProbe(socket, (isAlive) => {
      const change = isAlive ? 'replies again' : 'does not reply: requests wait';
      this.#limited('change', change)?.warn({ server: socket.getServer() }, `the NATS server ${change}`);
      // Perhaps only this connection is dead, for example because our IP address has changed.
      if (!isAlive) leaving.abort();
    });
    await socket.flush().catch(() => {});
    if (this.#options.ref === false) unref(socket);
    this.#confirmed = !socket.isClosed();
    if (previous !== undefined) this.#retired = Promise.all([this.#retired, this.#retire(previous, previousSubscriptions)]);
    if (this.#confirmed) {
      this.#logger.info({ server: socket.getServer() }, 'connected to NATS');
      this.#notify(true);
    }
    const replacement = await this.#dialReplacement(socket, leaving.signal);
    if (replacement !== undefined) return replacement;
    const reason = await socket.closed();
    this.#socket = undefined;
    this.#confirmed = false;
    for (const subscription of this.#subscriptions) subscription.active = undefined;
    if (!this.#stop.signal.aborted) {
      this.#reconnects++;
      const err = reason ? { err: reason } : {};
      this.#limited('lost')?.warn({ server: socket.getServer(), ...err }, 'lost the connection to NATS; reconnecting');
    }
    this.#notify(false);
    await watching;
    return undefined;
  }

  /**
   * Waits until the server announces its shutdown or does not reply, then connects again, if possible to another server. Returns undefined if
   * the connection ends before.
   */
  async #dialReplacement(socket: NatsSocket, leaving: AbortSignal): Promise<NatsSocket | undefined> {
    const { signal } = this.#stop;
    await unlessAborted(socket.closed(), leaving);
    for (let failures = 0; !socket.isClosed() && !signal.aborted; failures++) {
      const replacement = await this.#dialer.dial(signal, socket.getServer());
      if (replacement !== undefined) return replacement;
      await this.#backoff(failures);
    }
    return undefined;
  }

  async #backoff(failures: number): Promise<void> {
    const { ref = true } = this.#options;
    await pause(this.#dialer.backoffMs(failures), this.#stop.signal, { ref });
  }

  /** Closes a replaced connection. Messages that the server has already sent are handled first. */
  async #retire(socket: NatsSocket, subscriptions: readonly Subscription[]): Promise<void> {
    const { signal } = this.#stop;
    // A server that does not reply must not keep the connection open.
    const atMost = (work: Promise<unknown>) => within(work, RETIRE_DELAY_MS, signal).catch(() => {});
    await atMost(Promise.allSettled(subscriptions.map((subscription) => subscription.drain())));
    await pause(RETIRE_DELAY_MS, signal);
    await atMost(socket.drain());
    await socket.close();
  }

  #activate(subscription: ManagedSubscription, socket: NatsSocket): void {
    // The library would throw. The next connection gets the subscription.
    if (socket.isClosed()) return;
    const { subject, queue, handler } = subscription;
    subscription.isRefused = false;
    subscription.active = socket.subscribe(subject, {
      ...(queue === undefined ? {} : { queue }),
      callback: (error, message) => {
        if (error) {
          this.#limited('subscription')?.error({ subject, err: error }, `NATS refuses the subscription to ${subject}: ${error.message}`);
          subscription.isRefused = true;
          void this.#activateLater(subscription, socket);
          return;
        }
        try {
          handler(message);
        } catch (thrown) {
          this.#limited('handler')?.error({ subject, err: toError(thrown) }, `the handler of ${subject} failed`);
        }
      },
    });
  }

  /** Tries a refused subscription again. It stays refused until the server has accepted it. */
  async #activateLater(subscription: ManagedSubscription, socket: NatsSocket): Promise<void> {
    await pause(REFUSED_RETRY_MS, this.#stop.signal);
    if (!this.#subscriptions.has(subscription) || socket !== this.#socket || socket.isClosed()) return;
    this.#activate(subscription, socket);
    subscription.isRefused = true;
    await this.flush();
    subscription.isRefused = subscription.active?.isClosed() ?? false;
  }

  /** Handles reports that do not end the connection, such as a permission violation or a new server in the NATS cluster. */
  async #watchStatus(socket: NatsSocket, onShutdown: () => void): Promise<void> {
    const reports = socket.status() as QueuedIterator<Status>;
    // The library does not end this iterator with the connection (nats.js issue 134).
    void socket.closed().then(() => reports.stop());
    for await (const { type, data, permissionContext } of reports as AsyncIterable<Status>) {
      if (type === 'error') {
        this.#limited('error', String(data))?.error({ ...permissionContext, code: data }, `NATS reports ${data}`);
        if (permissionContext?.operation === 'publish') this.#refusalListeners.emit(permissionContext.subject);
      } else if (type === 'update') this.#dialer.discovered = socket.info?.connect_urls ?? [];
      else if (type === 'ldm') {
        this.#logger.info({ server: data }, 'the NATS server announced its shutdown; connecting to another one');
        onShutdown();
      }
    }
  }

  #notify(connected: boolean): void {
    this.#listeners.emit(connected);
  }

  /** Several connections can have the same logger. */
  #limited(event: string, detail?: string): LimitedLogger | undefined {
    return limited(this.#logger, `nats ${event} ${this.#name}`, detail);
  }
}
