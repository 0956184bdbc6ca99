import { setTimeout as sleep } from 'node:timers/promises';
import { RECOVERY_MS } from '../api/readiness.ts';
import { ConfigError } from '../config/index.ts';
import type { NatsConnection } from '../nats/index.ts';
import type { Dependency } from './handover.ts';
import type { KindSource, Need } from './kind-source.ts';

/** Something that becomes available in the background. */
interface Part {
  ready(): Promise<unknown>;
  /** Resolves when an attempt has failed. */
  readonly failure: Promise<void>;
}

/** All sources of a gateway, and which of their needs are met. */
export class KindSources {
  readonly all: readonly KindSource[];
  /** Empty until `prepare`. So the first cluster object has all kinds, and is used if nothing fails. */
  readonly #missing = new Set<Need>();
  #nats: Dependency | undefined;

  constructor(all: readonly KindSource[]) {
    this.all = all;
  }

  /** Whether the needs of a source are met. */
  hasNeeds({ needs = [] }: KindSource): boolean {
    return !needs.some((need) => this.#missing.has(need));
  }

  /** The connection to NATS, if the actors of a source need it. */
  natsOf({ needs = [] }: KindSource): Dependency | undefined {
    return needs.includes('nats') ? this.#nats : undefined;
  }

  /** See `KindSource.connect`. */
  connect(nats: NatsConnection): void {
    for (const source of this.all) source.connect?.(nats);
    this.#nats = {
      get problem() {
        return nats.isAlive ? undefined : `NATS: ${nats.status().detail}`;
      },
      works: async () => nats.isAlive && (await nats.client?.flush().catch(() => false)) !== false,
    };
  }

  /**
   * Resolves when all needs are met, or RECOVERY_MS after a part has failed. Rejects if the gateway is closed before.
   * @param onChange called each time a need is met, also after this method has resolved
   * @throws ConfigError if a needed part is not configured
   */
  async prepare(parts: Readonly<Record<Need, Part | undefined>>, onChange: () => void): Promise<void> {
    const needs = [...new Set(this.all.flatMap(({ needs = [] }) => needs))];
    const absent = needs.filter((need) => parts[need] === undefined);
    if (absent.length > 0) throw new ConfigError(absent.map((key) => ({ key, message: 'is required by a kind that the gateway hosts' })));
    const met = needs.map(async (need) => {
      this.#missing.add(need);
      await parts[need]?.ready();
      this.#missing.delete(need);
      onChange();
    });
    // The schemas of a bucket need NATS, so the failure of any part ends the wait.
    const failed = Promise.race(Object.values(parts).flatMap((part) => part?.failure ?? []));
    await Promise.race([Promise.all(met), failed.then(() => sleep(RECOVERY_MS, undefined, { ref: false }))]);
  }
}
