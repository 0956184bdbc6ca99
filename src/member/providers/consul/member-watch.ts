import type { Logger } from '../../../common/logger.ts';
import type { ClientStart } from '../../cluster/members/provider.ts';
import { Outage } from '../outage.ts';
import type { ConsulAgent } from './agent.ts';
import type { HealthEntry } from './entries.ts';
import type { MemberView } from './member-view.ts';
import type { ConsulSettings } from './options.ts';
import { watchService } from './watch.ts';

export interface MemberWatchOptions {
  readonly agent: ConsulAgent;
  readonly settings: ConsulSettings;
  readonly view: MemberView;
  readonly start: ClientStart;
  readonly logger: Logger;
  /** Ends the watch. */
  readonly signal: AbortSignal;
  /** Passes each response to `view`. */
  readonly observe: (entries: readonly HealthEntry[]) => void;
  /** Called after each change of `view`. */
  readonly onUpdate: () => void;
  /** Called when a query failed. */
  readonly onError?: (error: Error) => void;
}

/** Reads the member list of a service continuously, and publishes each change. */
export class MemberWatch {
  /** Resolves when the watch has ended. */
  readonly ended: Promise<void>;
  readonly #options: MemberWatchOptions;
  #published = '[]';
  #updateTimer: NodeJS.Timeout | undefined;

  constructor(options: MemberWatchOptions) {
    const { agent, settings, start, signal, view, logger } = options;
    const { waitMs, random } = settings;
    const outage = new Outage(logger, 'reading the member list from Consul');
    this.#options = options;
    this.ended = watchService(
      agent,
      { service: start.cluster, waitMs, signal, random },
      {
        onResponse: (entries) => {
          outage.worked();
          options.observe(entries);
          this.publish();
        },
        onUnreliable: (error) => {
          view.markUnreliable();
          if (error === undefined) return;
          outage.failed(error);
          options.onError?.(error);
        },
      },
    ).finally(() => clearTimeout(this.#updateTimer));
  }

  /** Reads the list once, without waiting for a change. @throws the error of the query */
  async readNow(): Promise<void> {
    const { agent, start, signal, observe } = this.#options;
    observe((await agent.health(start.cluster, { signal })).entries);
    this.publish();
  }

  /** Reports the members if they have changed. */
  publish(): void {
    const { start, view, signal, onUpdate } = this.#options;
    if (signal.aborted) return;
    const { members } = view;
    const summary = JSON.stringify(members);
    if (summary !== this.#published) {
      this.#published = summary;
      start.onMembers(members);
    }
    onUpdate();
    clearTimeout(this.#updateTimer);
    const updateAt = view.nextUpdateAt;
    if (updateAt === undefined) return;
    this.#updateTimer = setTimeout(() => {
      view.update(performance.now());
      this.publish();
    }, updateAt - performance.now());
  }
}
