import { type ConnectionOptions, connect, type NatsConnection as NatsSocket } from 'nats';
// An internal module of the library. Its version is pinned.
import type { NatsConnectionImpl } from 'nats/lib/nats-base-client/nats.js';
import { backoffMs } from '../../../common/backoff.ts';
import { toError } from '../../../common/errors.ts';
import { excerpt } from '../../../common/excerpt.ts';
import { limited } from '../../../common/limited.ts';
import type { Logger } from '../../../common/logger.ts';
import { authentication, type NatsServers, type NatsTarget, parseServers, tlsOptions } from './dial-options.ts';
import { installOutgoingCheck } from './outgoing-check.ts';

export interface DialerOptions extends NatsTarget {
  /** Client name, shown by the monitoring of the server. */
  readonly name: string;
  readonly logger: Logger;
  /** Random numbers for the jitter of the backoff, 0 ≤ x < 1. @default Math.random */
  readonly random?: () => number;
  /** Maximum wait between two attempts. @default 5000 */
  readonly maxBackoffMs?: number;
}

const DIAL_TIMEOUT_MS = 5000;
const MIN_BACKOFF_MS = 100;

/** Connects to one of the configured servers, or to another server of their NATS cluster. */
export class Dialer {
  readonly #options: DialerOptions;
  readonly #servers: NatsServers;
  /** Other servers of the NATS cluster, reported by the last server. */
  discovered: readonly string[] = [];
  /** Why the last attempt failed. */
  lastError: Error | undefined;

  /** @throws ProtogateError CONFIG_INVALID for an invalid url */
  constructor(options: DialerOptions) {
    this.#options = options;
    this.#servers = parseServers(options.url);
  }

  /** The configured servers. */
  get addresses(): readonly string[] {
    return this.#servers.addresses;
  }

  /** Tries each server once, and the server `last` after all others. Returns undefined if all attempts failed or the signal was aborted. */
  async dial(signal: AbortSignal, last?: string): Promise<NatsSocket | undefined> {
    const servers = new Set([...this.#servers.addresses, ...this.discovered]);
    if (last !== undefined && servers.delete(last)) servers.add(last);
    for (const server of servers) {
      if (signal.aborted) return undefined;
      try {
        const socket = await connect(await this.#dialOptions(server));
        installOutgoingCheck(socket);
        // Without reconnects, the library never settles a flush or a drain that was pending when the connection ended.
        void socket.closed().then(() => (socket as NatsConnectionImpl).protocol.resetOutbound());
        return socket;
      } catch (thrown) {
        // Log only the message, because TLS errors contain the whole certificate.
        this.lastError = toError(thrown);
        limited(this.#options.logger, `nats dial ${this.#options.name}`, server)?.warn(
          { server },
          `cannot connect to NATS: ${this.lastError.message}; retrying`,
        );
      }
    }
    return undefined;
  }

  /** Returns the pause after a number of consecutive failures. */
  backoffMs(failures: number): number {
    const { maxBackoffMs = 5000, random = Math.random } = this.#options;
    return backoffMs(failures, { firstMs: MIN_BACKOFF_MS, maxMs: maxBackoffMs, random });
  }

  async #dialOptions(server: string): Promise<ConnectionOptions> {
    const { name, tls, credentials = this.#servers.credentials } = this.#options;
    return {
      servers: server,
      // The name is part of a line, which has a limit.
      name: excerpt(name),
      reconnect: false,
      timeout: DIAL_TIMEOUT_MS,
      pingInterval: 10_000,
      maxPingOut: 2,
      noAsyncTraces: true,
      ...(credentials ? await authentication(credentials) : {}),
      ...(tls || this.#servers.tls ? { tls: tlsOptions(server, tls ?? {}) } : {}),
    };
  }
}
