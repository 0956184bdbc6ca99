import { headerBytes, heldBytes } from '../../common/byte-budget.ts';
import { isNotApplied, notApplied, ProtogateError, toError } from '../../common/errors.ts';
import { limited } from '../../common/limited.ts';
import type { Logger } from '../../common/logger.ts';
import { type Context, EncodedMessage, type Headers, type PID, type RootContext, Stopping, Touch } from '../../member/actor/index.ts';
import { asRefusal, type ClusterInit, callIdToPassOn, RESEND_HEADER, RefusalReply, type VirtualActor } from '../../member/cluster/index.ts';
import type { WireGuard } from '../../member/remote/index.ts';
import { toApiError } from '../api/api-error.ts';
import { parseResend } from '../api/call-headers.ts';
import { TIMEOUT_HEADER, timeoutIn } from '../api/call-timeout.ts';
import { type CallPath, OK } from '../calls/call-path.ts';
import type { Outcome } from '../telemetry/call-counts.ts';
import type { HomeKind } from './home-kind.ts';
import { ForwardingLoop, withPassedEntry } from './passed-entries.ts';
import type { TranslatedRequest, Translation } from './translation.ts';

/**
 * A watched proxy ends if it has been idle for this time, in ms. Not earlier, because its watchers would get a notice while the real actor
 * still runs. But a watcher that has ended without `Unwatch` must not keep the proxy active forever.
 */
const MAX_WATCHED_IDLE_MS = 15 * 60_000;

/** The parts that all activations of one offered kind share. */
export interface OfferedKind {
  readonly home: HomeKind;
  /** Describes the federation entry: the kind and both clusters. See `withPassedEntry`. */
  readonly entry: string;
  /** See `keyOf`. */
  readonly key: string;
  readonly translation: Translation;
  /** Time limit of a call, in ms. */
  readonly timeoutMs: number;
  /** See `CallBase.resend`. */
  readonly resend: boolean;
  readonly path: CallPath;
  readonly logger: Logger;
}

/**
 * The proxy of a virtual actor in another cluster. It forwards all messages to that actor in the order in which they arrive, and sends the
 * replies back. It has no state. So it can stop, move or be activated twice without harm, also while calls are in flight.
 */
export class FederatedActor implements VirtualActor {
  readonly #kind: OfferedKind;
  readonly #identity: string;
  readonly #self: PID;
  readonly #root: RootContext;
  readonly #guard: WireGuard;
  /** Set while the actor in the home cluster is being located. */
  #locating: Promise<PID> | undefined;
  /** Number of messages that wait for `#locating`. */
  #waiting = 0;
  /** Set if another process has watched this actor. */
  #watch: { readonly self: PID; readonly ended: AbortController } | undefined;
  /** Time of the first idle check since the last message. */
  #idleSinceMs: number | undefined;

  constructor(kind: OfferedKind, { identity, self, cluster }: ClusterInit) {
    this.#kind = kind;
    this.#identity = identity;
    this.#self = self;
    this.#root = cluster.system.root;
    this.#guard = cluster.remote.guard;
  }

  mayPassivate(): boolean {
    if (this.#watch === undefined || !this.#root.system.registry.isWatched(this.#watch.self)) return true;
    const now = performance.now();
    this.#idleSinceMs ??= now;
    return now - this.#idleSinceMs > MAX_WATCHED_IDLE_MS;
  }

  /** Watchers expect a notice when the actor in the home cluster ends. So this actor ends then too. */
  onWatched({ self }: Context): void {
    if (this.#watch !== undefined) return;
    const { home, timeoutMs } = this.#kind;
    const ended = new AbortController();
    this.#watch = { self, ended };
    const stop = () => {
      if (!ended.signal.aborted) this.#root.poison(self);
    };
    home.waitForEnd(this.#identity, timeoutMs, ended.signal).then(stop, stop);
  }

  receive({ message, sender, headers }: Context): void {
    // Forward the next message without waiting for this reply.
    if (message instanceof EncodedMessage) this.#forward(this.#translate(message), sender, headers);
    else if (message instanceof Stopping) this.#watch?.ended.abort();
    else if (sender !== undefined && !(message instanceof Touch))
      this.#sendError(sender, notApplied(new ProtogateError('BAD_REQUEST', 'framework messages are not forwarded')));
  }

  /** Returns false if the caller gets no reply. */
  #sendError(sender: PID | undefined, error: ProtogateError): boolean {
    const reply = sender && this.#kind.translation.error(error);
    if (sender !== undefined && reply !== undefined) this.#root.send(sender, isNotApplied(error) ? asRefusal(reply, this.#self) : reply);
    return reply !== undefined;
  }

  /**
   * Returns an error instead of throwing it. Called outside of the async functions, because these would keep the received message, and the frame
   * that contains it, in memory while they wait.
   */
  #translate(message: EncodedMessage): TranslatedRequest | Error {
    try {
      return this.#kind.translation.request(message);
    } catch (error) {
      return toError(error);
    }
  }

  #forward(translated: TranslatedRequest | Error, sender: PID | undefined, headers: Headers | undefined): void {
    const { path, home } = this.#kind;
    const identity = this.#identity;
    const valid = translated as TranslatedRequest;
    this.#idleSinceMs = undefined;
    void path.run({
      read: () => ({ kind: home.name, identity, method: valid.method?.name, headers }),
      admit: () => {
        if (translated instanceof Error) throw translated;
      },
      load: () => ({
        target: { identity },
        bytes: valid.request.data.length + heldBytes(identity, valid.request.typeName) + headerBytes(headers),
      }),
      send: () => this.#call(valid, sender, headers),
      reply: (received) => this.#reply(received, valid, sender),
      fail: (thrown) => this.#fail(thrown, sender),
    });
  }

  #reply(received: unknown, { request, method }: TranslatedRequest, sender: PID | undefined): Outcome {
    if (sender === undefined) return OK;
    const { home, translation } = this.#kind;
    if (!(received instanceof EncodedMessage)) throw new ProtogateError('GRAIN_FAILED', `${home.name} replied with a framework message`);
    const reply = translation.reply(received, method, request.typeName);
    this.#guard.declareTypeAt(sender.address, reply.typeName);
    this.#root.send(sender, received instanceof RefusalReply ? asRefusal(reply, this.#self) : reply);
    return translation.isError(reply) ? { code: 'GRAIN_FAILED' } : OK;
  }

  #fail(thrown: unknown, sender: PID | undefined): Outcome {
    const { home, logger } = this.#kind;
    const error = toApiError(thrown);
    const { code, message } = error;
    const isReported = this.#sendError(sender, error);
    if (thrown instanceof ForwardingLoop)
      limited(logger, 'federation loop', home.name)?.error({ kind: home.name }, `federation: ${thrown.message}`);
    else if (!isReported || code === 'INTERNAL') {
      const fields = { kind: home.name, identity: this.#identity, err: thrown };
      limited(logger, 'federation call', `${home.name} ${code}`)?.warn(fields, 'cannot forward a message');
    }
    return { code, problem: message };
  }

  /**
   * Returns undefined if no reply is expected. Messages that wait for the location, and all others, take the same steps after the reply. So the
   * replies keep their order too.
   */
  async #call({ request, method }: TranslatedRequest, sender: PID | undefined, headers: Headers | undefined): Promise<unknown> {
    let isSent = false;
    try {
      const { home, entry, timeoutMs: maxMs } = this.#kind;
      const timeoutMs = Math.min(timeoutIn(headers) ?? maxMs, maxMs);
      const forwarded = withPassedEntry(headers, entry);
      let leftMs = timeoutMs;
      // All messages wait for the same promise, until the last of them continues. Otherwise a message could overtake an earlier one.
      if (this.#locating !== undefined || home.known(this.#identity) === undefined) {
        const startedMs = performance.now();
        this.#locating ??= home.locate(this.#identity, timeoutMs);
        this.#waiting++;
        try {
          await this.#locating;
        } finally {
          if (--this.#waiting === 0) this.#locating = undefined;
        }
        leftMs -= performance.now() - startedMs;
        if (leftMs <= 0)
          throw new ProtogateError(
            'UNREACHABLE',
            `the members needed more than ${timeoutMs} ms to activate ${home.name}/${this.#identity}`,
          );
      }
      if (sender === undefined) return home.tell(this.#identity, request, forwarded);
      const kind = home.requireFullName();
      const resend = this.#kind.resend && parseResend(headers?.[RESEND_HEADER]);
      isSent = true;
      return await home.membership.request(this.#identity, kind, request, {
        timeoutMs: leftMs,
        headers: forwarded,
        method: method?.name,
        resend,
        callId: callIdToPassOn(this.#root, headers, sender),
      });
    } catch (error) {
      if (error instanceof ProtogateError && error.code === 'TIMEOUT' && headers?.[TIMEOUT_HEADER] === undefined)
        error.append(
          `; to wait longer, set ${this.#kind.key === 'host' ? 'timeout in an entry of federation' : `${this.#kind.key}.timeout`}`,
        );
      throw isSent ? error : notApplied(error);
    }
  }
}
