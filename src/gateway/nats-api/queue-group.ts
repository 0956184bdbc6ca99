import { createHash } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { toError } from '../../common/errors.ts';
import { limited } from '../../common/limited.ts';
import type { Logger } from '../../common/logger.ts';
import { type Problem, withRemedy } from '../../common/problem.ts';
import type { NatsConnection } from '../nats/client/connection.ts';
import { natsErrorCode } from '../nats/client/errors.ts';
import type { Message } from '../nats/client/message.ts';
import type { Socket } from '../nats/client/socket.ts';
import { printable } from '../nats/printable.ts';

export interface QueueGroupOptions {
  readonly connection: NatsConnection;
  /** Id of this process. */
  readonly id: string;
  /** `nats.prefix`. */
  readonly prefix: string;
  /** `nats.queue`. */
  readonly queue: string;
  /** Names of the clusters that this gateway joins. */
  readonly clusters: readonly string[];
  /** Other parts of the configuration that all gateways should have in common, by their key. Read for each comparison. @default none */
  readonly common?: Readonly<Record<string, () => string>>;
  readonly logger: Logger;
}

/** The description of a gateway, sent in a PING and in the reply to a PING. */
interface Gateway {
  readonly id: string;
  readonly metadata: Readonly<Record<string, string>>;
}

/**
 * The only subject that all gateways may publish to (docs/nats-operating.md#permissions). `QueueGroup` and `GroupLeases` both use it, and each
 * ignores the messages of the other.
 */
export const PING = '$SRV.PING.protogate';
/** Any client can send a PING or reply to one. So the number of gateways and their descriptions are limited. */
export const MAX_GATEWAYS = 1000;
const MAX_ID_LENGTH = 64;
const MAX_DESCRIPTION_BYTES = 16 * 1024;
/** How long to wait for the first reply. */
const REPLY_TIMEOUT_MS = 1000;
/** Pause before other gateways are compared again. */
const RETRY_MS = 5000;
/** Pause after the connection was lost. */
const RECONNECT_MS = 200;
/** The interval is longer than usual, because any client can send a PING and fill the log. */
const LOG_LIMIT = { intervalMs: 60_000 };

/**
 * Compares the clusters of the gateways that share a prefix and a queue group. NATS delivers each request to any one of these gateways. If
 * that gateway has not joined the cluster of the called actor, it replies NO_SUCH_KIND.
 */
export class QueueGroup {
  /** Metadata for the micro service, so that other gateways can compare. */
  readonly metadata: Readonly<Record<string, string>>;
  readonly #options: QueueGroupOptions;
  readonly #clusters: ReadonlySet<string>;

  constructor(options: QueueGroupOptions) {
    const { prefix, queue, clusters } = options;
    this.#options = options;
    this.#clusters = new Set(clusters);
    const metadata = { prefix, queue, clusters: [...this.#clusters].sort().join(', ') };
    for (const [key, text] of Object.entries(options.common ?? {}))
      Object.defineProperty(metadata, key, { enumerable: true, get: () => createHash('sha256').update(text()).digest('hex').slice(0, 12) });
    this.metadata = metadata;
  }

  /**
   * Call it before this gateway accepts requests. Waits while there are other gateways, but none of them has joined a cluster that this gateway
   * joins. One common cluster is enough, because clusters are added and removed in rolling updates.
   *
   * @param onConflict called with the reason of the wait
   * @throws the signal's reason
   */
  async whenCompatible(onConflict: (reason: string) => void, signal: AbortSignal): Promise<void> {
    let hadConflict = false;
    for (;;) {
      await this.#options.connection.ready(signal);
      const others = (await this.#pingOthers(''))?.filter((other) => this.#sharesRequestsWith(other));
      signal.throwIfAborted();
      if (others === undefined) {
        // The connection was lost.
        await delay(RECONNECT_MS, undefined, { signal });
        continue;
      }
      if (others.some((other) => clustersOf(other).some((cluster) => this.#clusters.has(cluster)))) return;
      // After a restart of NATS, the other gateways may connect later than this one.
      if (others.length === 0 && !hadConflict) return;
      hadConflict = others.length > 0;
      if (hadConflict) {
        const reason = this.#describeDifference(others[0] as Gateway).message;
        limited(this.#options.logger, 'queue group', 'difference', LOG_LIMIT)?.error({}, `not accepting requests: ${reason}`);
        onConflict(reason);
      }
      await delay(RETRY_MS, undefined, { signal });
    }
  }

  /**
   * Call it when this gateway accepts requests. Compares the clusters of this gateway with those of the other gateways. If they differ,
   * both gateways log it.
   */
  async announce(): Promise<void> {
    const self: Gateway = { id: this.#options.id, metadata: this.metadata };
    for (const other of (await this.#pingOthers(JSON.stringify(self))) ?? []) this.#compare(other);
  }

  /** Describes how other gateways that share requests with this one differ from it: one problem for each part of the configuration. */
  async findDifferences(): Promise<readonly Problem[]> {
    const others = (await this.#pingOthers('')) ?? [];
    return [...new Map(others.flatMap((other) => [...this.#differencesFrom(other)])).values()];
  }

  /** Handles a PING. A PING from another gateway contains the description of that gateway. */
  onPing({ data }: Message): void {
    const other = parseGateway(data);
    if (other !== undefined) this.#compare(other);
  }

  /** Undefined if the connection was lost. */
  async #pingOthers(body: string): Promise<readonly Gateway[] | undefined> {
    const { connection, id } = this.#options;
    const others: Gateway[] = [];
    const socket: Socket | undefined = connection.client;
    if (socket === undefined) return undefined;
    try {
      const replies = await socket.requestMany(PING, body, { strategy: 'jitterTimer', maxWait: REPLY_TIMEOUT_MS });
      for await (const { data } of replies) {
        const other = parseGateway(data);
        if (other !== undefined && other.id !== id) others.push(other);
        if (others.length === MAX_GATEWAYS) break;
      }
    } catch (error) {
      if (socket.isClosed()) return undefined;
      if (natsErrorCode(error) !== 'NO_RESPONDERS') {
        const text = `cannot look for other gateways: permit publishing to ${PING} and subscribing to _INBOX.>`;
        limited(this.#options.logger, 'queue group', 'ping', LOG_LIMIT)?.warn({ err: toError(error) }, text);
      }
    }
    return socket.isClosed() ? undefined : others;
  }

  #sharesRequestsWith({ metadata }: Gateway): boolean {
    return metadata['prefix'] === this.metadata['prefix'] && metadata['queue'] === this.metadata['queue'];
  }

  #compare(other: Gateway): void {
    for (const [part, { message: text }] of this.#differencesFrom(other))
      limited(this.#options.logger, 'queue group', part, LOG_LIMIT)?.error({}, text);
  }

  /** The parts that differ, each with a description. */
  #differencesFrom(other: Gateway): ReadonlyMap<string, Problem> {
    if (!this.#sharesRequestsWith(other)) return new Map();
    const { common = {}, queue } = this.#options;
    // Older gateways do not describe all parts.
    const differing = ['clusters', ...Object.keys(common)].filter(
      (part) => other.metadata[part] !== undefined && other.metadata[part] !== this.metadata[part],
    );
    const describe = (part: string) =>
      withRemedy(
        `the gateway ${printable(other.id)} shares requests with this one (nats.queue ${queue}), but has other ${part}`,
        `use the same ${part} in both`,
      );
    return new Map(differing.map((part) => [part, part === 'clusters' ? this.#describeDifference(other) : describe(part)]));
  }

  #describeDifference({ id, metadata }: Gateway): Problem {
    const { prefix, queue, clusters } = this.metadata;
    const summary =
      `the gateway ${printable(id)} also takes requests of nats.prefix ${prefix} in nats.queue ${queue}, but has joined other clusters: ` +
      `${printable(metadata['clusters'] ?? '')}; this gateway: ${clusters}. NATS sends each request to only one of the two, and a gateway without the cluster ` +
      'replies NO_SUCH_KIND';
    const advice = 'another nats.prefix, or let both join the same clusters';
    return { message: `${summary}. Set ${advice}`, summary, remedy: `set ${advice}` };
  }
}

function clustersOf({ metadata }: Gateway): readonly string[] {
  return (metadata['clusters'] ?? '').split(', ');
}

export function isGatewayId(id: unknown): id is string {
  return typeof id === 'string' && id.length <= MAX_ID_LENGTH;
}

/** Undefined when the sender is not a gateway or does not name its clusters. */
function parseGateway(data: Uint8Array): Gateway | undefined {
  if (data.length > MAX_DESCRIPTION_BYTES) return undefined;
  try {
    const { id, metadata } = JSON.parse(Buffer.from(data).toString()) as Partial<Gateway>;
    return isGatewayId(id) && typeof metadata?.['clusters'] === 'string' ? { id, metadata } : undefined;
  } catch {
    return undefined;
  }
}
