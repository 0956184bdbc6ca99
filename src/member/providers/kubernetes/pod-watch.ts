import { backoffMs } from '../../../common/backoff.ts';
import { toError } from '../../../common/errors.ts';
import type { Logger } from '../../../common/logger.ts';
import { type Deferred, deferred, pause } from '../../../common/waiting.ts';
import { Outage } from '../outage.ts';
import type { Pod } from './pod.ts';
import type { PodApi } from './pod-api.ts';

/** A watch that ends sooner than this, in ms, is followed by a pause, so that a faulty proxy cannot cause a busy loop. */
const MIN_WATCH_MS = 900;

export interface PodWatchOptions {
  readonly api: PodApi;
  readonly cluster: string;
  readonly logger: Logger;
  /** Called with all pods of the cluster, by name. @param isList true after a list: changes before it may have been missed */
  onPods(pods: ReadonlyMap<string, Pod>, isList: boolean): void;
  onError(error: Error): void;
}

/**
 * Lists the pods of a cluster, watches them for a while, and lists them again. The new list repairs every fault of a watch: silence, a lost
 * connection, an expired version, and a restart of the API server.
 */
export class PodWatch {
  readonly #options: PodWatchOptions;
  readonly #outage: Outage;
  readonly #ended: Promise<void>;
  /** Aborts the current list, watch or pause. */
  #round = new AbortController();
  #nextList: Deferred | undefined;
  #isCurrent = false;
  #isClosed = false;

  constructor(options: PodWatchOptions) {
    this.#options = options;
    this.#outage = new Outage(options.logger, 'watching the pods');
    this.#ended = this.#run();
  }

  /** False from a failure, or from a call of `refresh`, until the next list. */
  get isCurrent(): boolean {
    return this.#isCurrent;
  }

  /** Lists the pods now. Resolves after `onPods` was called with the result, or at `close`. Never rejects. */
  refresh(): Promise<void> {
    if (this.#isClosed) return Promise.resolve();
    this.#isCurrent = false;
    this.#round.abort();
    this.#nextList ??= deferred();
    return this.#nextList.promise;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#round.abort();
    this.#nextList?.resolve();
    await this.#ended;
  }

  async #run(): Promise<void> {
    for (let failures = 0; !this.#isClosed; ) {
      this.#round = new AbortController();
      const { signal } = this.#round;
      const startedMs = performance.now();
      let hasFailed = false;
      try {
        await this.#listAndWatch(signal);
        this.#outage.worked();
      } catch (error) {
        if (signal.aborted) continue;
        hasFailed = true;
        this.#isCurrent = false;
        this.#outage.failed(toError(error));
        this.#options.onError(toError(error));
      }
      const isShort = performance.now() - startedMs < MIN_WATCH_MS;
      // A slow failure has already taken its time. A longer pause would delay the list after an outage.
      if (!isShort) failures = 0;
      if (isShort || hasFailed) await pause(backoffMs(failures++, { random: Math.random }), signal);
    }
  }

  async #listAndWatch(signal: AbortSignal): Promise<void> {
    const { api, cluster, onPods } = this.#options;
    const list = await api.list(cluster, signal);
    signal.throwIfAborted();
    const pods = new Map(list.pods.map((pod) => [pod.name, pod]));
    this.#isCurrent = true;
    onPods(pods, true);
    this.#nextList?.resolve();
    this.#nextList = undefined;
    const onChange = (pod: Pod, isDeleted: boolean) => {
      if (isDeleted) pods.delete(pod.name);
      else pods.set(pod.name, pod);
      onPods(pods, false);
    };
    await api.watch(cluster, list.version, onChange, signal);
  }
}
