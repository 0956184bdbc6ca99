import { limited } from '../../common/limited.ts';
import type { Logger } from '../../common/logger.ts';
import { type Clock, systemClock, type Timer } from '../../member/actor/index.ts';
import type { NatsConnection } from '../nats/client/connection.ts';
import type { Message } from '../nats/client/message.ts';
import { isGatewayId, MAX_GATEWAYS, PING } from './queue-group.ts';

export interface GroupLeasesOptions {
  readonly connection: Pick<NatsConnection, 'publish' | 'subscribe' | 'onChange' | 'flush' | 'connected'>;
  /** Id of this process. It must change with every start. */
  readonly id: string;
  /** `nats.queue`. Only gateways with the same queue group compete. */
  readonly queue: string;
  readonly logger: Logger;
  /** @default systemClock */
  readonly clock?: Clock;
}

export interface GroupLeaseOptions {
  /** Names the work. It must be the same in all gateways. */
  readonly key: string;
  /** Whether this gateway can do the work. Checked every 250 ms. While it returns false, another gateway can have the lease. */
  readonly isReady: () => boolean;
  /** Called when this gateway got or lost the lease. Must not throw. */
  readonly onChange: () => void;
}

/** A lease that at most one gateway of a queue group has. */
export interface GroupLease {
  /**
   * A number that changes each time this gateway gets the lease. Undefined while it does not have the lease. Read it again before each action,
   * because the lease expires while this process is paused.
   */
  readonly term: number | undefined;
  /** Frees the lease for another gateway, and does not compete again. */
  release(): void;
}

/** Interval between two announcements. */
const INTERVAL_MS = 250;
/** A lease expires if the server has confirmed no announcement that was sent within this time. */
const VALID_MS = 1500;
/** A lease that another gateway announced is free after this time. Longer than `VALID_MS`, because clocks differ in speed. */
const FREE_MS = 1750;
/**
 * Minimum time between the confirmation of the first announcement and the one that gets the lease. The servers of a NATS cluster need it to
 * exchange announcements.
 */
const SETTLE_MS = 100;
/** If the server confirms nothing within this time, a permission is missing. */
const REFUSED_MS = 5000;
/** Maximum size of an announcement, because any client can send one. It has room for the names of about 4000 topics. */
const MAX_BYTES = 256 * 1024;

/** The leases that a gateway has and wants. */
interface Announcement {
  readonly queue: string;
  readonly id: string;
  /** When it was sent, on the clock of the sender. */
  readonly sentMs: number;
  readonly held: readonly string[];
  readonly wanted: readonly string[];
}

interface OwnLease extends GroupLeaseOptions {
  phase: 'none' | 'wanted' | 'held';
  /** When the phase began. */
  sinceMs: number;
  /** `wanted`: when the server confirmed the first announcement. `held`: when the last confirmed announcement was sent. */
  confirmedMs: number | undefined;
  term: number;
}

/**
 * Leases among the gateways of a queue group, for work that only one of them may do. They need no storage and no additional permissions.
 *
 * A gateway that has or wants leases announces them to all gateways, including itself. The server delivers all announcements in the same order
 * to everybody. So when a gateway receives its own announcement, it has received all earlier ones too, even if it was paused for a long time.
 * This confirms that nobody else has the lease.
 *
 * If the servers of a NATS cluster lose contact with each other, each part has its own holder until they are connected again.
 */
export class GroupLeases {
  readonly #options: GroupLeasesOptions;
  readonly #clock: Clock;
  readonly #leases = new Set<OwnLease>();
  /** The leases that other gateways have or want, by the id of the gateway. Contains only keys of `#leases`. */
  readonly #others = new Map<string, { readonly keys: ReadonlySet<string>; readonly receivedMs: number }>();
  /** Since when this gateway has received all announcements. */
  #listeningSinceMs = Number.POSITIVE_INFINITY;
  #hasAnnounced = false;
  #problem: string | undefined;
  #timer: Timer | undefined;
  #unsubscribe = (): void => {};

  constructor(options: GroupLeasesOptions) {
    this.#options = options;
    this.#clock = options.clock ?? systemClock;
  }

  /** Why this gateway gets no lease, and what to do. Undefined if nothing is wrong. */
  get problem(): string | undefined {
    return this.#problem;
  }

  /** Adds a lease. This gateway competes for it after `start`. */
  open(options: GroupLeaseOptions): GroupLease {
    const lease: OwnLease = { ...options, phase: 'none', sinceMs: 0, confirmedMs: undefined, term: 0 };
    this.#leases.add(lease);
    const term = () => (this.#isValid(lease) ? lease.term : undefined);
    return {
      get term() {
        return term();
      },
      release: () => {
        this.#leases.delete(lease);
        lease.phase = 'none';
        this.#announce();
      },
    };
  }

  /** Has no effect without leases. @param signal ends the wait for the server */
  async start(signal: AbortSignal): Promise<void> {
    if (this.#leases.size === 0) return;
    const { connection } = this.#options;
    const onConnected = () => {
      this.#listeningSinceMs = this.#clock.now();
    };
    const removeListener = connection.onChange((connected) => connected && onConnected());
    const unsubscribe = connection.subscribe(PING, (message) => this.#onMessage(message));
    this.#unsubscribe = () => {
      removeListener();
      void unsubscribe();
    };
    this.#tick();
    await connection.flush(signal);
    onConnected();
  }

  /** Call it after all leases were released. */
  close(): void {
    this.#timer?.cancel();
    this.#unsubscribe();
  }

  #tick(): void {
    this.#timer = this.#clock.setTimer(() => this.#tick(), INTERVAL_MS);
    const nowMs = this.#clock.now();
    // `#isFree` is also called for times up to `VALID_MS` ago.
    for (const [id, { receivedMs }] of this.#others) if (nowMs > receivedMs + FREE_MS + VALID_MS) this.#others.delete(id);
    for (const lease of this.#leases) {
      if (!lease.isReady()) this.#enter(lease, 'none');
      else if (lease.phase === 'none' && this.#isFree(lease, nowMs)) this.#enter(lease, 'wanted');
    }
    this.#announce();
    this.#reportRefusal(nowMs);
  }

  #onMessage({ data }: Message): void {
    const announcement = parseAnnouncement(data);
    if (announcement?.queue !== this.#options.queue) return;
    if (announcement.id === this.#options.id) this.#onConfirmed(announcement);
    else this.#onOther(announcement);
  }

  /** Handles an announcement of this gateway. */
  #onConfirmed({ sentMs, held, wanted }: Announcement): void {
    const nowMs = this.#clock.now();
    this.#problem = undefined;
    if (nowMs >= sentMs + VALID_MS) return;
    for (const lease of this.#leases) {
      const { phase, key, sinceMs, confirmedMs } = lease;
      if (phase === 'held') {
        // An expired lease is not renewed, because another gateway may have it.
        if (this.#isValid(lease) && held.includes(key)) lease.confirmedMs = Math.max(sentMs, confirmedMs ?? 0);
      } else if (phase === 'wanted' && wanted.includes(key) && sentMs >= sinceMs) {
        if (confirmedMs === undefined) lease.confirmedMs = nowMs;
        else if (sentMs >= confirmedMs + SETTLE_MS && this.#isFree(lease, sentMs)) this.#enter(lease, 'held', sentMs);
      }
    }
  }

  /** If two gateways compete, the holder wins, otherwise the lower id. The other one announces that it gave up, because the winner waits for it. */
  #onOther({ id, ...others }: Announcement): void {
    const [held, wanted] = [new Set(others.held), new Set(others.wanted)];
    const keys = new Set<string>();
    let hasLost = false;
    for (const lease of this.#leases) {
      const { key, phase } = lease;
      const isHeldThere = held.has(key);
      if (!isHeldThere && !wanted.has(key)) continue;
      keys.add(key);
      const wins = isHeldThere === this.#isValid(lease) ? this.#options.id < id : !isHeldThere;
      if (phase === 'none' || wins) continue;
      this.#enter(lease, 'none');
      hasLost = true;
    }
    if (keys.size === 0) this.#others.delete(id);
    // A full table ignores new gateways. Otherwise invented ones could replace the holder of a lease, and two gateways would do its work.
    else if (this.#others.has(id) || this.#others.size < MAX_GATEWAYS) this.#others.set(id, { keys, receivedMs: this.#clock.now() });
    if (hasLost) this.#announce();
  }

  /** Whether no other gateway could have the lease at this time. */
  #isFree({ key }: OwnLease, atMs: number): boolean {
    if (atMs < this.#listeningSinceMs + FREE_MS) return false;
    for (const { keys, receivedMs } of this.#others.values()) if (keys.has(key) && atMs < receivedMs + FREE_MS) return false;
    return true;
  }

  #isValid({ phase, confirmedMs = 0 }: OwnLease): boolean {
    return phase === 'held' && this.#clock.now() < confirmedMs + VALID_MS;
  }

  #enter(lease: OwnLease, phase: OwnLease['phase'], confirmedMs?: number): void {
    const previous = lease.phase;
    if (previous === phase) return;
    Object.assign(lease, { phase, confirmedMs, sinceMs: this.#clock.now() });
    if (phase === 'held') lease.term++;
    if (phase === 'held' || previous === 'held') lease.onChange();
  }

  /** A gateway without leases announces this once, and is silent afterwards. */
  #announce(): void {
    const { connection, id, queue } = this.#options;
    const leases = [...this.#leases];
    for (const lease of leases) if (lease.phase === 'held' && !this.#isValid(lease)) this.#enter(lease, 'wanted');
    if (!connection.connected) return;
    const keysIn = (wanted: OwnLease['phase']) => leases.filter(({ phase }) => phase === wanted).map(({ key }) => key);
    const announcement: Announcement = { queue, id, sentMs: this.#clock.now(), held: keysIn('held'), wanted: keysIn('wanted') };
    const isEmpty = announcement.held.length + announcement.wanted.length === 0;
    if (!isEmpty || this.#hasAnnounced) connection.publish(PING, Buffer.from(JSON.stringify(announcement)));
    this.#hasAnnounced = !isEmpty;
  }

  #reportRefusal(nowMs: number): void {
    if (!this.#options.connection.connected) return;
    for (const { key, phase, confirmedMs, sinceMs } of this.#leases) {
      if (phase !== 'wanted' || confirmedMs !== undefined || nowMs < Math.max(sinceMs, this.#listeningSinceMs) + REFUSED_MS) continue;
      this.#problem = `this gateway does not publish the messages of topics: permit its NATS user to publish to ${PING}`;
      limited(this.#options.logger, 'lease refused', '', { intervalMs: 60_000 })?.error({ lease: key }, this.#problem);
    }
  }
}

/** Undefined for a PING with another content. */
function parseAnnouncement(data: Uint8Array): Announcement | undefined {
  if (data.length === 0 || data.length > MAX_BYTES) return undefined;
  try {
    const announcement = JSON.parse(Buffer.from(data).toString()) as Announcement;
    const { id, sentMs, held, wanted } = announcement;
    return isGatewayId(id) && typeof sentMs === 'number' && Array.isArray(held) && Array.isArray(wanted) ? announcement : undefined;
  } catch {
    return undefined;
  }
}
