import assert from 'node:assert/strict';
import { toError } from '../../src/common/errors.ts';
import { eventually } from '../../src/kit/testkit/index.ts';
import { elapse } from '../elapse.ts';
import { type ClusterPair, inParallel, PATIENCE } from './hybrid-system.ts';
import { maxResendsIn } from './resends.ts';

/** The load uses new identities all the time, and each of them several times. */
const CALLS_PER_IDENTITY = 10;
/** Calls for each pair of clusters that `next` waits for. */
const CALLS_PER_STEP = 35;
const PAUSE_MS = process.env['SOAK_SECONDS'] === undefined ? 250 : 20;

/** A call that adds 1 to a counter. */
interface LoadCall {
  readonly startedMs: number;
  readonly durationMs: number;
  /** The new value of the counter, or undefined if the call failed. */
  readonly value?: number;
  readonly error?: string;
}

interface Counter {
  readonly pair: ClusterPair;
  readonly identity: string;
  /** One after the other. */
  readonly calls: LoadCall[];
}

/** A steady load between all clusters. Its counters show whether a call was lost or processed twice. */
export class Load {
  static #loads = 0;
  readonly #name = `load-${Load.#loads++}`;
  readonly #counters: Counter[] = [];
  readonly #workers: readonly Promise<void>[];
  readonly #callsPerStep: number;
  #calls = 0;
  #running = true;

  constructor(pairs: readonly ClusterPair[]) {
    this.#callsPerStep = CALLS_PER_STEP * pairs.length;
    this.#workers = pairs.flatMap((pair) => [0, 1].map((worker) => this.#work(pair, `${this.#name}-${pair.caller.name}-${worker}`)));
  }

  get calls(): number {
    return this.#calls;
  }

  get failures(): readonly (LoadCall & { readonly caller: string; readonly home: string })[] {
    return this.#counters.flatMap(({ pair: { caller, home }, calls }) =>
      calls.filter(({ value }) => value === undefined).map((call) => ({ ...call, caller: caller.name, home: home.name })),
    );
  }

  /** Waits for some further calls. */
  async next(): Promise<void> {
    const end = this.#calls + this.#callsPerStep;
    await eventually(() => this.#calls >= end, PATIENCE);
  }

  /** Ends the load. Then it checks that each successful call was processed once, and each failed call once or not at all. */
  async stop(): Promise<void> {
    this.#running = false;
    await Promise.all(this.#workers);
    await inParallel(this.#counters.length, 20, async (index) => {
      const { pair, identity, calls } = this.#counters[index]!;
      const finalValue = await pair.home.valueOf(identity);
      // The report of a run shows only the beginning of a long line.
      const history = [`${pair.caller.name} -> ${pair.home.name}, ${identity}`, ...calls.map((call) => JSON.stringify(call))].join('\n');
      let [min, max] = [0, 0];
      for (const { value, durationMs } of calls) {
        max += 1 + maxResendsIn(durationMs);
        if (value === undefined) continue;
        assert.ok(value > min && value <= max, `${value} after ${durationMs} ms, expected ${min + 1} to ${max}: ${history}`);
        min = max = value;
      }
      assert.ok(finalValue >= min && finalValue <= max, `finally ${finalValue}, expected ${min} to ${max}: ${history}`);
    });
  }

  async #work(pair: ClusterPair, name: string): Promise<void> {
    while (this.#running) {
      const counter: Counter = { pair, identity: `${name}-${this.#calls}`, calls: [] };
      this.#counters.push(counter);
      for (let i = 0; i < CALLS_PER_IDENTITY && this.#running; i++) {
        const startedMs = performance.now();
        const result = await pair.caller.increment(pair.home, counter.identity).then(
          (value) => ({ value }),
          (thrown) => ({ error: toError(thrown).message }),
        );
        counter.calls.push({ startedMs, durationMs: performance.now() - startedMs, ...result });
        this.#calls++;
        await elapse(PAUSE_MS, 'the pace of the load');
      }
    }
  }
}
