import { ByteBudget, heldBytes } from '../../../common/byte-budget.ts';
import { excerpt } from '../../../common/excerpt.ts';
import { limited } from '../../../common/limited.ts';
import { type Clock, type Context, type PID, Restarting, Stopping, type Timer } from '../../actor/index.ts';
import { isProven, isSameCaller } from '../../remote/unproven-sender.ts';
import { attemptIdOf } from '../calls/call-id.ts';
import type { ClusterKind, VirtualActor } from './kind.ts';

/** Maximum number of requests in one of the two sets. With more requests, they are remembered for a shorter time. */
const MAX_REMEMBERED = 10_000;
/** Maximum memory for the requests of all actors of a kind. Further requests are handled but not remembered. */
const MAX_BYTES = 64 * 1024 * 1024;

/** Returns the kind with actors that drop duplicate requests, if it has a `deduplicationWindowMs`. */
export function deduplicating(kind: ClusterKind, isMember: (address: string) => boolean): ClusterKind {
  const { deduplicationWindowMs: windowMs, passivatesInWindow = false } = kind;
  if (windowMs === undefined) return kind;
  const shared: Shared = {
    kind: JSON.stringify(kind.names),
    windowMs,
    passivatesInWindow,
    isMember,
    budget: new ByteBudget(MAX_BYTES),
  };
  return { ...kind, create: (init) => new DeduplicatingActor(kind.create(init), shared) };
}

/** The parts that all actors of a kind share. */
interface Shared {
  readonly kind: string;
  readonly windowMs: number;
  readonly passivatesInWindow: boolean;
  readonly isMember: (address: string) => boolean;
  readonly budget: ByteBudget;
}

/** The requests that an actor received in one window. */
class Remembered {
  /** The senders, by a key for each request. */
  readonly senders = new Map<string, PID>();
  bytes = 0;
}

/**
 * Drops duplicate requests (`WithClusterRequestDeduplication` in C#, cluster.md §5.4). A C# caller sends a request again after 5 s without
 * a reply, and a broken stream may deliver a message twice. The caller needs only the reply to the first request.
 */
class DeduplicatingActor implements VirtualActor {
  readonly #actor: VirtualActor;
  readonly #shared: Shared;
  /**
   * The requests are stored in two sets, without a timestamp for each request. The older set is dropped as a whole, so a request is
   * remembered for one to two windows.
   */
  #recent = new Remembered();
  #older = new Remembered();
  /** Ends the window. Undefined if no request is remembered. */
  #timer: Timer | undefined;
  /** Requests that the actor has received. If the actor stashes a request, the same object arrives again and is not a duplicate. */
  readonly #accepted = new WeakSet<object>();

  constructor(actor: VirtualActor, shared: Shared) {
    this.#actor = actor;
    this.#shared = shared;
  }

  /** The actor must not stop while it remembers requests, because its next activation would not recognize duplicates. */
  mayPassivate(): boolean {
    if (this.#timer !== undefined && !this.#shared.passivatesInWindow) return false;
    return this.#actor.mayPassivate?.() ?? true;
  }

  onWatched(ctx: Context): void | Promise<void> {
    return this.#actor.onWatched?.(ctx);
  }

  receive(ctx: Context): void | Promise<void> {
    const { message, sender, self, system } = ctx;
    if (message instanceof Stopping || message instanceof Restarting) this.#forgetAll();
    const envelope = ctx.messageOrEnvelope as object;
    // Not the id of the call: an attempt with another sender waits for a reply of its own. Go has no request ids, and a new sender each time.
    const key = sender?.requestId ? attemptIdOf(ctx, sender) : undefined;
    if (sender !== undefined && key !== undefined && !this.#accepted.has(envelope)) {
      if (!this.#isNew(key, sender, ctx)) {
        const { requestId } = sender;
        limited(system.logger, 'duplicate request', this.#shared.kind)?.info(
          { pid: excerpt(`${self}`), sender: excerpt(`${sender}`), requestId },
          'dropped a duplicate request',
        );
        return;
      }
      this.#accepted.add(envelope);
    }
    return this.#actor.receive(ctx);
  }

  #isNew(key: string, sender: PID, { self, system }: Context): boolean {
    const { budget, kind, isMember } = this.#shared;
    const { clock, logger } = system;
    const earlier = this.#recent.senders.get(key) ?? this.#older.senders.get(key);
    // Any client can send a request in the name of a member before the member does.
    if (earlier !== undefined && (isProven(earlier) || isSameCaller(earlier, sender))) return false;
    if (this.#recent.senders.size >= MAX_REMEMBERED) this.#endWindow(clock);
    const bytes = heldBytes(key);
    if (!budget.reserveFor(isMember(sender.address) && isProven(sender), bytes)) {
      limited(logger, 'deduplication full', kind)?.warn(
        { pid: excerpt(`${self}`), sender: excerpt(`${sender}`) },
        'duplicate requests may be handled twice, because too many requests arrive: reduce deduplicationWindowMs',
      );
      return true;
    }
    this.#recent.senders.set(key, sender);
    this.#recent.bytes += bytes;
    this.#timer ??= this.#startWindow(clock);
    return true;
  }

  #startWindow(clock: Clock): Timer {
    const timer = clock.setTimer(() => this.#endWindow(clock), this.#shared.windowMs);
    timer.unref();
    return timer;
  }

  #endWindow(clock: Clock): void {
    this.#timer?.cancel();
    this.#shared.budget.release(this.#older.bytes);
    this.#older = this.#recent;
    this.#recent = new Remembered();
    this.#timer = this.#older.senders.size > 0 ? this.#startWindow(clock) : undefined;
  }

  #forgetAll(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#shared.budget.release(this.#older.bytes + this.#recent.bytes);
    this.#older = new Remembered();
    this.#recent = new Remembered();
  }
}
