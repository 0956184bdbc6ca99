import { type ApiErrorCode, ProtogateError, toError } from '../../common/errors.ts';
import { type LimitedLogger, limited } from '../../common/limited.ts';
import type { Logger } from '../../common/logger.ts';
import { EncodedMessage } from '../../member/actor/index.ts';
import type { Cluster, Subscription } from '../../member/cluster/index.ts';
import type { ContentType } from '../api/cluster-client.ts';
import type { Membership } from '../clusters/membership.ts';
import { createHeaders, type NatsConnection } from '../nats/index.ts';
import { CallCounts } from '../telemetry/call-counts.ts';
import type { Transcoder } from '../transcode/transcode.ts';
import type { GroupLease, GroupLeases } from './group-leases.ts';

export interface TopicFeedOptions {
  readonly topic: string;
  readonly subject: string;
  readonly contentType: ContentType;
  readonly membership: Pick<Membership, 'canCall' | 'cluster' | 'clusterName' | 'dialect' | 'watch'>;
  /** Only the gateway with the lease of the route subscribes. */
  readonly leases: Pick<GroupLeases, 'open'>;
  readonly connection: Pick<NatsConnection, 'send' | 'onPublishRefused'>;
  readonly transcoder: Pick<Transcoder, 'fromProtobuf'>;
  readonly logger: Logger;
}

/** Pause after a failed subscription or a refused message, unless the members change. Meanwhile, another gateway can subscribe. */
const RETRY_MS = 5000;
/** How long a refused message is reported by `problem`. */
const REPORTED_MS = 60_000;

/** A subscription to the topic, for one term of the lease. */
interface ActiveSubscription {
  readonly cluster: Cluster;
  readonly term: number;
  readonly subscription: Subscription;
}

/** Publishes the messages of a topic on a NATS subject, at most once. Messages are dropped while NATS is disconnected. */
export class TopicFeed {
  readonly #options: TopicFeedOptions;
  readonly #fields: { readonly topic: string; readonly subject: string };
  readonly #closed = new AbortController();
  readonly #removeListeners: () => void;
  readonly #lease: GroupLease;
  /** The published messages. They are not calls of actors, so no `CallPath` counts them. */
  readonly counts = new CallCounts();
  #active: ActiveSubscription | undefined;
  #updating: Promise<void> | undefined;
  #outdated = false;
  #retry: NodeJS.Timeout | undefined;
  /** When NATS has last refused a message, in ms, monotonic. */
  #refusedMs = Number.NEGATIVE_INFINITY;

  /** Subscribes when this gateway gets the lease. */
  constructor(options: TopicFeedOptions) {
    const { topic, subject, membership, leases, connection } = options;
    this.#options = options;
    this.#fields = { topic, subject };
    const removeListeners = [
      membership.watch(() => this.#retryNow()),
      connection.onPublishRefused((refused) => refused === subject && this.#onRefused()),
    ];
    this.#removeListeners = () => {
      for (const remove of removeListeners) remove();
    };
    this.#lease = leases.open({
      key: `${topic} of ${membership.clusterName} (${membership.dialect.name}) to ${subject}`,
      isReady: () => membership.canCall && this.#retry === undefined,
      onChange: () => this.#requestUpdate(),
    });
  }

  /** Why this gateway cannot publish the topic, and what to do. Undefined if no message was refused in the last minute. */
  get problem(): string | undefined {
    if (performance.now() - this.#refusedMs > REPORTED_MS) return undefined;
    return `NATS does not permit this gateway to publish to ${this.#fields.subject}: add the permission`;
  }

  /** Unsubscribes. Never rejects. @param signal ends the wait for the topic */
  async close(signal: AbortSignal): Promise<void> {
    this.#removeListeners();
    this.#lease.release();
    clearTimeout(this.#retry);
    this.#closed.abort();
    await this.#updating;
    await this.#unsubscribe(signal);
  }

  #retryNow(): void {
    clearTimeout(this.#retry);
    this.#retry = undefined;
    this.#requestUpdate();
  }

  #requestUpdate(): void {
    this.#outdated = true;
    this.#updating ??= this.#updateUntilCurrent();
  }

  async #updateUntilCurrent(): Promise<void> {
    const { signal } = this.#closed;
    while (this.#outdated && !signal.aborted) {
      this.#outdated = false;
      try {
        await this.#update(signal);
      } catch (error) {
        if (signal.aborted) return;
        this.#limited('subscribe')?.warn({ ...this.#fields, err: toError(error) }, 'cannot subscribe to the topic; retrying');
        this.#retryLater();
      }
    }
    this.#updating = undefined;
  }

  /** Lets another gateway have the lease, because its NATS user may have the permission. */
  #limited(event: string): LimitedLogger | undefined {
    const { logger, topic, subject } = this.#options;
    return limited(logger, `topic feed ${topic} ${subject}`, event);
  }

  #onRefused(): void {
    this.#refusedMs = performance.now();
    this.#limited('refused')?.error(this.#fields, `messages of a topic are lost unless another gateway can publish them: ${this.problem}`);
    this.#retryLater();
  }

  #retryLater(): void {
    clearTimeout(this.#retry);
    this.#retry = setTimeout(() => this.#retryNow(), RETRY_MS);
  }

  /** Subscribes or unsubscribes, depending on the lease. */
  async #update(signal: AbortSignal): Promise<void> {
    const { topic, membership } = this.#options;
    const { cluster } = membership;
    const { term } = this.#lease;
    if (this.#active !== undefined && (this.#active.term !== term || this.#active.cluster !== cluster)) await this.#unsubscribe(signal);
    if (term === undefined || this.#active !== undefined) return;
    const onMessage = (message: unknown) => {
      // After the term, another gateway may have received the message too. This gateway could receive it late, even in its next term.
      if (this.#lease.term === term) this.#forward(message);
    };
    const subscription = await cluster.pubSub.subscribe(topic, onMessage, { signal });
    this.#active = { cluster, term, subscription };
    this.#options.logger.info(this.#fields, 'this gateway publishes the messages of the topic');
  }

  async #unsubscribe(signal: AbortSignal): Promise<void> {
    const active = this.#active;
    this.#active = undefined;
    if (active === undefined) return;
    const unsubscribed = active.subscription.unsubscribe({ signal }).catch(() => {});
    // The request takes until its deadline if no member replies.
    if (active.cluster.joined) await unsubscribed;
  }

  #forward(message: unknown): void {
    const { subject, contentType, connection, transcoder } = this.#options;
    if (!(message instanceof EncodedMessage)) return;
    const { typeName, data, serializerId } = message;
    const startedMs = performance.now();
    const count = (code: 'OK' | ApiErrorCode, text?: string) =>
      this.counts.add({ code, ...(text && { problem: text }) }, performance.now() - startedMs);
    try {
      const body = transcoder.fromProtobuf(typeName, contentType, data, serializerId);
      const headers = createHeaders();
      headers.append('Content-Type', contentType);
      headers.append('Grain-Type', typeName);
      if (connection.send(subject, body, headers)) count('OK');
      else count('UNREACHABLE', 'not connected to NATS, or the server reads too slowly');
    } catch (error) {
      const isTooLarge = error instanceof ProtogateError && error.code === 'TOO_LARGE';
      const text = `a ${typeName} ${isTooLarge ? 'exceeds max_payload of the NATS server' : 'cannot be published'} and was dropped`;
      count(isTooLarge ? 'TOO_LARGE' : 'BAD_REQUEST', text);
      this.#limited(isTooLarge ? 'too large' : 'unreadable')?.warn({ ...this.#fields, err: toError(error) }, text);
    }
  }
}
