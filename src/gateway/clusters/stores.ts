import { ProtogateError, toError } from '../../common/errors.ts';
import { limited } from '../../common/limited.ts';
import type { Logger } from '../../common/logger.ts';
import { orAborted, withTimeLimit } from '../../common/waiting.ts';
import { NEW, type Persistence, type StateKey } from '../../member/state/index.ts';
import { AFTER_LOSS, DataLost, PROBE_KEY, SET_OWNER, type StoreOwner } from '../../member/state/persistence.ts';

/** Each size has fewer digits. So if one gateway cannot store a size, the probes of the others fail too. */
const MIN_PROBE_BYTES = 16;
/** A message chooses the size of a state. If a larger probe could fail, one message could stop its stream. */
const MAX_PROBE_BYTES = 4096;
/** Pause between two probes, in ms. */
const PROBE_INTERVAL_MS = 2000;
/** A store of the user may never reply. */
const PROBE_TIMEOUT_MS = 6000;
/** How long the report of a loss is valid, in ms. The other gateway repeats it every few seconds. */
const REPORT_MS = 10_000;

/** The stores of the kinds that this gateway hosts. */
export class Stores {
  readonly #logger: Logger;
  readonly #byName = new Map<string, StoreProbe>();
  /** By membership and kind. */
  readonly #byKind = new Map<string, StoreProbe>();
  readonly #closed = new AbortController();
  #isStarted = false;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  get all(): readonly StoreProbe[] {
    return [...this.#byName.values()];
  }

  /**
   * Records that a kind needs a store. Kinds that share a store pass the same name.
   * @param store a function, because some stores exist only after the start
   * @param kind full name
   */
  add(name: string, store: () => Persistence, membership: string, kind: string): void {
    const probe = this.#byName.get(name) ?? new StoreProbe(name, store, this.#logger, this.#closed.signal);
    probe.store = store;
    this.#byName.set(name, probe);
    this.#byKind.set(`${membership} ${kind}`, probe);
    if (this.#isStarted) void probe.run();
  }

  /** The store of a kind. Undefined if this gateway knows none. @param kind full name */
  of(membership: string, kind: string): StoreProbe | undefined {
    return this.#byKind.size === 0 ? undefined : this.#byKind.get(`${membership} ${kind}`);
  }

  /** Starts the probes, and resolves after the first probe of each store. Never rejects. */
  async start(): Promise<void> {
    this.#isStarted = true;
    await Promise.all(this.all.map((probe) => probe.run()));
  }

  close(): void {
    this.#closed.abort();
  }
}

/**
 * Finds out whether a store can be used. Only its own requests with a fixed key decide this, because the key or the state of an actor can be the
 * cause of an error. It usually only reads. After a failed call it also writes, until a write of the failed size has succeeded.
 */
export class StoreProbe {
  readonly name: string;
  store: () => Persistence;
  /** Whether the store itself has reported a loss. Only a successful probe ends this. */
  hasLostData = false;
  /** The name for texts. */
  readonly #title: string;
  /** The last report of a loss by another gateway. The time is in ms of `performance.now`. */
  #report: { readonly problem: string; readonly untilMs: number } | undefined;
  readonly #logger: Logger;
  readonly #closed: AbortSignal;
  #wasProbed = false;
  #failure: string | undefined;
  #mustWrite = false;
  /** Size of the largest failed save that is not yet noted in the store. */
  #failedBytes = 0;
  /** In ms of `performance.now`. */
  #nextWriteMs = 0;
  #running: Promise<void> | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(name: string, store: () => Persistence, logger: Logger, closed: AbortSignal) {
    this.name = name;
    this.#title = name === 'host' ? 'the store of the module in `host`' : `the store ${name}`;
    this.store = store;
    this.#logger = logger;
    this.#closed = closed;
    closed.addEventListener('abort', () => clearTimeout(this.#timer), { once: true });
  }

  /** Why the store cannot be used. Undefined if the last probe has succeeded. */
  get problem(): string | undefined {
    return this.#wasProbed ? (this.#failure ?? this.#reportedLoss) : `${this.#title} has not replied yet`;
  }

  /** What to do about `problem`, if the data is lost. */
  get remedy(): string | undefined {
    return this.hasLostData || this.#reportedLoss !== undefined ? AFTER_LOSS : undefined;
  }

  /** A store that was opened after the loss cannot see it. */
  onLossAt(address: string): void {
    const problem = `${this.#title} cannot be used: the gateway ${address} reports that its data is lost`;
    this.#report = { problem, untilMs: performance.now() + REPORT_MS };
    if (!this.hasLostData)
      limited(this.#logger, 'reported loss', this.name, { intervalMs: 60_000 })?.error({ remedy: AFTER_LOSS }, problem);
  }

  get #reportedLoss(): string | undefined {
    return this.#report !== undefined && performance.now() < this.#report.untilMs ? this.#report.problem : undefined;
  }

  /** Probes pass, so that this gateway can still see the loss itself. */
  readonly #check = (key: StateKey): void => {
    const problem = this.#reportedLoss;
    if (problem !== undefined && key !== PROBE_KEY && !this.hasLostData)
      throw new ProtogateError('UNREACHABLE', problem, { remedy: AFTER_LOSS });
  };

  /**
   * Call it after an error that the store may have caused. Resolves when the probe in progress has ended, if there is one. Never rejects.
   * @param bytes size of the failed save. A full store can still take a smaller value
   */
  async suspect(bytes = 0): Promise<void> {
    this.#mustWrite = true;
    this.#failedBytes = Math.min(Math.max(this.#failedBytes, bytes), MAX_PROBE_BYTES);
    if (bytes > 0 && this.#failure === undefined) {
      // Without a pause, because messages of streams use up their attempts until the outage is known.
      await this.#running;
      return this.run();
    }
    await (performance.now() < this.#nextWriteMs ? this.#running : this.run());
  }

  /** Whether a probe succeeds that begins after this call, and writes. Never rejects. */
  async works(): Promise<boolean> {
    await this.#running;
    this.#mustWrite = true;
    await this.run();
    return this.problem === undefined;
  }

  /** Probes now, and then periodically. Never rejects. */
  run(): Promise<void> {
    clearTimeout(this.#timer);
    this.#running ??= this.#probe().finally(() => {
      this.#running = undefined;
      if (!this.#closed.aborted) this.#timer = setTimeout(() => void this.run(), PROBE_INTERVAL_MS).unref();
    });
    return this.#running;
  }

  async #probe(): Promise<void> {
    if (this.#closed.aborted) return;
    try {
      const store: Persistence & { [SET_OWNER]?(owner: StoreOwner): void } = this.store();
      store[SET_OWNER]?.({ logger: this.#logger, check: this.#check });
      await withTimeLimit(PROBE_TIMEOUT_MS, this.#closed, (signal) => orAborted(this.#use(store, signal), signal));
      if (this.#failure !== undefined) this.#logger.info({}, `${this.#title} can be used again`);
      this.hasLostData = false;
      this.#failure = undefined;
    } catch (thrown) {
      if (this.#closed.aborted) return;
      const isLoss = thrown instanceof ProtogateError && thrown.cause instanceof DataLost;
      this.hasLostData ||= isLoss;
      this.#failure = `${this.#title} cannot be used: ${isLoss ? thrown.summary : toError(thrown).message}`;
      limited(this.#logger, 'store probe', this.name, { intervalMs: 60_000 })?.error({ remedy: this.remedy }, this.#failure);
    }
    this.#wasProbed = true;
  }

  /** The key contains the size that must fit, until it has fitted. So all gateways learn it, also those that do not run the actor. */
  async #use(store: Persistence, signal: AbortSignal, retries = 2): Promise<void> {
    if (this.#mustWrite) this.#nextWriteMs = performance.now() + PROBE_INTERVAL_MS;
    const stored = await store.load(PROBE_KEY, signal);
    const noted = Math.min(Number(new TextDecoder().decode(stored?.state)) || 0, MAX_PROBE_BYTES);
    if (!this.#mustWrite && noted <= 0) return;
    const bytes = Math.max(noted, this.#failedBytes);
    let version = stored?.version ?? NEW;
    const save = async (size: number) => {
      version = await store.save(PROBE_KEY, new TextEncoder().encode(String(bytes).padEnd(size)), version, signal);
    };
    try {
      if (bytes === 0 || bytes > noted) await save(MIN_PROBE_BYTES);
      if (this.#failedBytes <= bytes) this.#failedBytes = 0;
      // The limit for one value is not an outage.
      if (bytes > 0) await save(bytes).catch((error: unknown) => hasCode(error, 'TOO_LARGE') || Promise.reject(error));
      await store.delete(PROBE_KEY, version, signal);
    } catch (error) {
      if (!hasCode(error, 'STATE_CONFLICT')) throw error;
      // Another gateway has just written the key, perhaps with a size that does not fit.
      if (retries > 0) return this.#use(store, signal, retries - 1);
    }
    signal.throwIfAborted();
    this.#mustWrite = this.#failedBytes > 0;
  }
}

function hasCode(error: unknown, code: ProtogateError['code']): boolean {
  return error instanceof ProtogateError && error.code === code;
}
