import { toError } from '../../../src/common/errors.ts';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { maxResendsIn } from '../../interop/resends.ts';
import { CLUSTERS, type ClusterName } from './parts.ts';

/** Counters per cluster that are called at the same time. Each has one call in flight. */
const COUNTERS = 60;
/** Then a new counter replaces it, so that actors start all the time. */
const CALLS_PER_COUNTER = 100;
/** How often an actor may handle one call: the libraries send it again when a member or a gateway is lost. */
const MAX_RESENT = 4;

export interface Caller {
  readonly name: string;
  /** Undefined for a program outside of the clusters. */
  readonly cluster?: ClusterName;
  /** Adds 1 to a counter and returns its new value. */
  add(home: ClusterName, identity: string): Promise<number>;
}

export interface Target {
  /** Those who can call now. */
  readonly callers: readonly Caller[];
  /** Returns the address of the member that hosts a counter. */
  whereIs(home: ClusterName, identity: string): Promise<string | undefined>;
}

export interface LostCall {
  /** Wall clock at the start of the call, in ms. */
  readonly startedAt: number;
  readonly caller: Caller;
  readonly home: ClusterName;
  readonly identity: string;
  readonly reason: string;
}

/** A counter did not continue from its last value. */
export interface Jump {
  /** `lost`: it began again. `twice`: then an old activation has replied, so two exist. */
  readonly what: 'lost' | 'twice';
  readonly at: Date;
  readonly caller: string;
  readonly home: ClusterName;
  readonly identity: string;
  /** The last value, the value now, and the last value of an earlier activation. */
  readonly values: readonly [number, number, number | undefined];
  /** Addresses of the members that hosted it before and host it now. */
  readonly from: string | undefined;
  readonly to: string | undefined;
}

interface Counter {
  readonly home: ClusterName;
  readonly identity: string;
  /** Wall clock at the start of the call in flight, in ms. */
  busySince: number | undefined;
  calls: number;
  value: number;
  /** The last value of an earlier activation. */
  former: number | undefined;
  /** How many calls may have been counted, although their caller got an error, or more than once. */
  unsure: number;
  place: string | undefined;
}

/** Callers take turns to add 1 to counters, and the new values show whether an actor has lost its state or exists twice. */
export class Calls {
  readonly lost: LostCall[] = [];
  readonly jumps: Jump[] = [];
  count = 0;
  /** The longest time in ms for which this process did not run. The other processes had to wait as well. */
  stallMs = 0;
  readonly #counters: Counter[] = [];
  readonly #target: Target;
  readonly #timer: NodeJS.Timeout;
  #created = 0;
  #next = 0;

  constructor(perSecond: number, target: Target) {
    this.#target = target;
    for (let i = 0; i < COUNTERS * CLUSTERS.length; i++) this.#counters.push(this.#newCounter(CLUSTERS[i % CLUSTERS.length]!));
    let last = performance.now();
    let due = 0;
    this.#timer = setInterval(() => {
      const now = performance.now();
      this.stallMs = Math.max(this.stallMs, now - last);
      // After a stall, skip the missed calls.
      due = Math.min(due + (perSecond * (now - last)) / 1000, perSecond / 10);
      last = now;
      for (; due >= 1; due--) this.#callNext();
    }, 20);
  }

  /** Waits until all calls that started before `time` have ended. */
  async ended(time = Date.now()): Promise<void> {
    const isOpen = () => this.#counters.some(({ busySince }) => busySince !== undefined && busySince < time);
    await eventually(() => !isOpen(), { timeoutMs: Number.POSITIVE_INFINITY, everyMs: 100 });
  }

  /** Forgets what has happened so far. */
  reset(): void {
    this.lost.length = this.jumps.length = this.count = 0;
  }

  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await this.ended(Number.POSITIVE_INFINITY);
  }

  #newCounter(home: ClusterName): Counter {
    const identity = `${home}-${this.#created++}`;
    return { ...{ home, identity, calls: 0, value: 0, unsure: 0 }, busySince: undefined, former: undefined, place: undefined };
  }

  #callNext(): void {
    const { callers } = this.#target;
    for (let tried = 0; tried < this.#counters.length && callers.length > 0; tried++) {
      const index = this.#next++ % this.#counters.length;
      const counter = this.#counters[index]!;
      if (counter.busySince !== undefined) continue;
      if (counter.calls++ === CALLS_PER_COUNTER) this.#counters[index] = this.#newCounter(counter.home);
      else void this.#call(counter, callers[Math.floor(Math.random() * callers.length)]!);
      return;
    }
  }

  async #call(counter: Counter, caller: Caller): Promise<void> {
    const { home, identity } = counter;
    const startedAt = Date.now();
    counter.busySince = startedAt;
    const result = await caller.add(home, identity).catch(toError);
    this.count++;
    counter.unsure += maxResendsIn(Date.now() - startedAt);
    if (result instanceof Error) {
      counter.unsure++;
      this.lost.push({ startedAt, caller, home, identity, reason: result.message });
    } else await this.#check(counter, caller.name, result);
    counter.busySince = undefined;
  }

  async #check(counter: Counter, caller: string, now: number): Promise<void> {
    const { value: last, former, place: from, home, identity } = counter;
    const isBack = former !== undefined && now > former && now > last + MAX_RESENT + counter.unsure;
    if (now > last) counter.unsure -= Math.min(counter.unsure, now - last - 1);
    counter.value = now;
    const isJump = now <= last || isBack;
    if (!isJump && from !== undefined) return;
    const to = await this.#target.whereIs(home, identity).catch(() => undefined);
    counter.place = to;
    if (!isJump) return;
    counter.former = Math.max(last, former ?? 0);
    counter.unsure = 0;
    this.jumps.push({ what: isBack ? 'twice' : 'lost', at: new Date(), caller, home, identity, values: [last, now, former], from, to });
  }
}
