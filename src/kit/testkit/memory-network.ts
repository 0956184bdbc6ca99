import { ProtogateError } from '../../common/errors.ts';
import { type Clock, systemClock } from '../../member/actor/index.ts';
import type { Connection, IncomingHandlers, IncomingStream, Transport, UnaryHandler } from '../../member/remote/index.ts';
import { MemoryStream, type StreamEnds } from './memory-stream.ts';
import { seededRandom } from './seeded-random.ts';

export interface MemoryNetworkOptions {
  /** Seed for random delays and losses. If a test varies it, print it. @default 1 */
  readonly seed?: number;
  /** Clock for delays. @default systemClock */
  readonly clock?: Clock;
}

/**
 * The links that a rule applies to, in both directions. Two addresses: the link between them. One address: all its links. None: all links.
 */
export type Scope = readonly [a?: string, b?: string];

interface Rule {
  readonly scope: Scope;
  readonly isCut?: boolean;
  readonly delayMs?: readonly [min: number, max: number];
  readonly loss?: number;
}

interface Listener {
  readonly accept: (stream: IncomingStream) => IncomingHandlers;
  readonly calls: Readonly<Record<string, UnaryHandler>>;
}

// Status codes of gRPC.
const UNIMPLEMENTED = 12;
const UNAVAILABLE = 14;

/** Ports are never reused, so that two nodes never have the same address. */
const FIRST_PORT = 10_001;

/**
 * A network inside one process. Nodes that use its transports reach each other without sockets:
 * `new Remote(system, { transport: network.transport() })`. Tests can cut links, delay frames and drop frames while the nodes run. As with
 * TCP, the frames of a stream stay in order, and each node has its own copy of the bytes.
 *
 * In `cut`, `delay`, `drop` and `heal`, `scope` selects the links: two addresses for the link between them, one address for all its links,
 * no address for the whole network.
 */
export class MemoryNetwork {
  readonly #clock: Clock;
  readonly #random: () => number;
  readonly #listeners = new Map<string, Listener>();
  readonly #streams = new Set<MemoryStream>();
  #rules: readonly Rule[] = [];
  #nextPort = FIRST_PORT;
  #dialers = 0;

  constructor(options: MemoryNetworkOptions = {}) {
    this.#clock = options.clock ?? systemClock;
    this.#random = seededRandom(options.seed ?? 1);
  }

  /** Number of open streams. */
  get streams(): number {
    return this.#streams.size;
  }

  /** Returns a transport for one node. The address in the network is the address that the node listens on. */
  transport(): Transport {
    this.#dialers++;
    let address = `dialer-${this.#dialers}`;
    return {
      connect: (target) => this.#connect(address, target),
      listen: async (host, port, accept, calls = {}) => {
        const bound = port === 0 ? this.#nextPort++ : port;
        const wanted = `${host}:${bound}`;
        if (this.#listeners.has(wanted)) throw new ProtogateError('UNREACHABLE', `cannot listen on ${wanted}: the address is in use`);
        address = wanted;
        this.#listeners.set(wanted, { accept, calls });
        return bound;
      },
      close: async () => {
        this.#listeners.delete(address);
        for (const stream of this.#streams) if (stream.to === address) stream.break('the node has stopped');
      },
    };
  }

  /** Breaks the open streams and refuses new ones. Both sides are notified immediately. */
  cut(...scope: Scope): void {
    this.#add({ scope, isCut: true });
    for (const stream of this.#streams) if (isWithin(stream, scope)) stream.break('the link is cut');
  }

  /** Delays each frame by a random time between `minMs` and `maxMs`. */
  delay(minMs: number, maxMs: number, ...scope: Scope): void {
    this.#add({ scope, delayMs: [minMs, maxMs] });
  }

  /**
   * Drops frames at random. `share` is the probability for each frame, from 0 to 1. The streams stay open and neither side is notified.
   * With 1, the link behaves as behind a firewall that drops packets: only the timeouts of the nodes detect it.
   */
  drop(share: number, ...scope: Scope): void {
    this.#add({ scope, loss: share });
  }

  /** Removes all cuts, delays and drops whose scope contains these addresses. Without addresses, removes all. */
  heal(...scope: Scope): void {
    this.#rules = this.#rules.filter((rule) => !scope.every((address) => rule.scope.includes(address)));
  }

  /** Returns whether the link between two addresses is cut. */
  isCut(from: string, to: string): boolean {
    return this.#rules.some((rule) => rule.isCut === true && isWithin({ from, to }, rule.scope));
  }

  #add(rule: Rule): void {
    // The newest rule comes first, because the first matching rule applies.
    this.#rules = [rule, ...this.#rules];
  }

  #connect(from: string, to: string): Connection {
    const ends: StreamEnds = { from, to };
    const own = new Set<MemoryStream>();
    let isClosed = false;
    return {
      open: (handlers) => {
        const stream: MemoryStream = new MemoryStream(ends, handlers, {
          clock: this.#clock,
          accept: () => this.#listenerAt(ends)?.accept,
          delayMs: () => this.#delayMs(ends),
          isLost: () => this.#isLost(ends),
          onClosed: () => {
            own.delete(stream);
            this.#streams.delete(stream);
          },
        });
        own.add(stream);
        this.#streams.add(stream);
        if (isClosed) stream.outgoing.cancel();
        return stream.outgoing;
      },
      call: async (method, request) => {
        const listener = this.#listenerAt(ends);
        if (listener === undefined) return { code: UNAVAILABLE, details: `no node listens at ${to}` };
        return listener.calls[method]?.(request) ?? { code: UNIMPLEMENTED, details: `${to} does not have the method ${method}` };
      },
      close: () => {
        isClosed = true;
        for (const stream of own) stream.outgoing.cancel();
      },
    };
  }

  #listenerAt({ from, to }: StreamEnds): Listener | undefined {
    return this.isCut(from, to) ? undefined : this.#listeners.get(to);
  }

  #delayMs(ends: StreamEnds): number {
    const [min, max] = this.#rules.find((rule) => rule.delayMs !== undefined && isWithin(ends, rule.scope))?.delayMs ?? [0, 0];
    return max === 0 ? 0 : min + this.#random() * (max - min);
  }

  #isLost(ends: StreamEnds): boolean {
    const share = this.#rules.find((rule) => rule.loss !== undefined && isWithin(ends, rule.scope))?.loss ?? 0;
    return share > 0 && this.#random() < share;
  }
}

function isWithin({ from, to }: StreamEnds, scope: Scope): boolean {
  return scope.every((address) => address === from || address === to);
}
