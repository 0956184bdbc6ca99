import { formatDuration } from '../../common/units.ts';
import type { StreamConfig, StreamInfo } from '../nats/client/jetstream.ts';

/** How well a stream protects its messages, according to its configuration. */
export interface Durability {
  readonly storage: 'file' | 'memory';
  readonly replicas: number;
  /** How acknowledged messages can be lost, as sentences for the log. */
  readonly losses: readonly string[];
}

/** JetStream acknowledges a message before it is flushed to disk. The server flushes every `sync_interval`, by default two minutes. */
export function durabilityOf({ config }: Pick<StreamInfo, 'config'>): Durability {
  return { storage: config.storage, replicas: config.num_replicas, losses: [...lossesOf(config)] };
}

function* lossesOf(config: StreamConfig): Iterable<string> {
  const { storage, num_replicas: replicas } = config;
  if (replicas === 1) {
    yield storage === 'memory'
      ? 'all messages are lost when the server stops'
      : 'messages survive a crash of the server process; a power failure loses messages that were not flushed yet (sync_interval), a broken disk loses all';
  } else {
    yield `messages survive the loss of ${(replicas - 1) >> 1} of ${replicas} servers; ${
      storage === 'memory'
        ? 'all messages are lost when all servers stop at the same time'
        : 'when a majority loses power at the same time, messages that were not flushed yet are lost (sync_interval)'
    }`;
  }
  yield* limitLossesOf(config);
}

/** Messages that a stream drops because of its limits. */
export function* limitLossesOf(config: StreamConfig): Iterable<string> {
  const maxAgeMs = config.max_age / 1e6;
  if (maxAgeMs > 0)
    yield `messages older than ${formatDuration(Math.round(maxAgeMs))} are dropped, even if they were not handled (max_age)`;
  const isLimited = [config.max_msgs, config.max_bytes, config.max_msgs_per_subject].some((limit) => limit > 0);
  if (isLimited && config.discard === 'old') {
    yield 'a full stream drops its oldest messages, even if they were not handled (discard: old)';
  } else if (config.max_msgs_per_subject > 0 && !config.discard_new_per_subject) {
    yield 'a full subject drops its oldest messages, even if they were not handled (max_msgs_per_subject)';
  }
}
