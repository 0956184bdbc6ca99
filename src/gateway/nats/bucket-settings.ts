import { type Problem, withRemedy } from '../../common/problem.ts';
import { formatDuration } from '../../common/units.ts';
import { nanos, type StreamConfig, type StreamInfo } from './client/jetstream.ts';

export interface BucketSettings {
  /** Name of the KV bucket: letters, digits, `-`, `_`. Created if missing. Clusters that share a server need different buckets. */
  readonly bucket: string;
  /** With `memory`, the state is lost when the servers stop. An existing bucket in memory is refused without it. @default file */
  readonly storage?: 'file' | 'memory';
  /**
   * Used when the bucket is created: number of servers that store it, 1 to 5.
   * @default 3, or as many as the servers and the account allow
   */
  readonly replicas?: number | undefined;
  /** Used when the bucket is created: its maximum size. A full bucket refuses changes. Some accounts require it. @default no limit */
  readonly maxBucketBytes?: number | undefined;
  /**
   * The server deletes a state this long after its last change, in ms. An existing bucket must have the same TTL. An `EventLog` refuses
   * such a store.
   * @default 0 = never
   */
  readonly ttlMs?: number | undefined;
}

export function streamOfBucket(bucket: string): string {
  return `KV_${bucket}`;
}

/** The version of the leader of a stream: 0 before 2.11, 1 for 2.11, 2 for 2.12, and so on. */
export function apiLevelOf({ metadata }: StreamConfig): number {
  return Number(metadata?.['_nats.level'] ?? 0);
}

/** The stream of a new bucket. It keeps one revision of each key. */
export function bucketConfig({
  bucket,
  storage = 'file',
  replicas,
  maxBucketBytes = -1,
  ttlMs = 0,
}: BucketSettings): Partial<StreamConfig> {
  return {
    name: streamOfBucket(bucket),
    subjects: [`$KV.${bucket}.>`],
    retention: 'limits',
    discard: 'new',
    storage,
    max_msgs_per_subject: 1,
    max_bytes: maxBucketBytes,
    max_age: nanos(ttlMs),
    allow_rollup_hdrs: true,
    ...(replicas !== undefined && { num_replicas: replicas }),
  };
}

/** Why an existing bucket cannot keep state. Undefined if it can. The rules cover all settings of nats-server 2.15. */
export function bucketProblem({ config, state }: StreamInfo, { bucket, storage = 'file', ttlMs = 0 }: BucketSettings): Problem | undefined {
  const actualTtlMs = Math.round(config.max_age / 1e6);
  if (actualTtlMs !== ttlMs) {
    const problem = actualTtlMs === 0 ? 'has no TTL' : `deletes state after ${formatDuration(actualTtlMs)}`;
    const remedy =
      ttlMs === 0 ? 'create it without a TTL' : `change its TTL to ${formatDuration(ttlMs)} (nats kv edit), or use another bucket`;
    return withRemedy(`NATS bucket ${bucket} ${problem}`, remedy);
  }
  // A full bucket of these servers accepts a slightly larger value for an existing key, and then deletes its oldest keys.
  if (apiLevelOf(config) === 0 && config.discard === 'new' && config.max_bytes > 0 && state.bytes > 0.9 * config.max_bytes)
    return withRemedy(
      `NATS bucket ${bucket} is almost full, and servers before 2.11 can delete state then`,
      `increase its maximum size (nats stream edit ${config.name} --max-bytes)`,
    );
  const isLimited = config.max_msgs > 0 || config.max_bytes > 0;
  const rules: readonly (readonly [isBroken: unknown, problem: string])[] = [
    [config.retention !== 'limits', `deletes state that its consumers do not need (retention: ${config.retention})`],
    [isLimited && config.discard !== 'new', 'deletes the oldest state when it is full (discard: old)'],
    [config.storage === 'memory' && storage !== 'memory', 'loses all state when its servers stop (storage: memory)'],
    [config.persist_mode === 'async', 'confirms state before it has written it (persist_mode: async)'],
    [config.allow_msg_ttl && ttlMs === 0, 'lets single keys expire (allow_msg_ttl)'],
    [config.allow_msg_schedules, 'lets scheduled messages replace state (allow_msg_schedules)'],
    [config.mirror, 'is a copy of another stream (mirror)'],
    [config.sources?.length, 'lets other streams replace state (sources)'],
    [config.subject_transform, 'stores state under other keys (subject_transform)'],
    [!config.subjects?.includes(`$KV.${bucket}.>`), `does not store $KV.${bucket}.> (subjects)`],
    [config.max_msgs_per_subject < 1, 'keeps all versions until it is full (max_msgs_per_subject)'],
    [config.discard_new_per_subject, 'refuses new versions of a state (discard_new_per_subject)'],
    [config.no_ack, 'confirms no change (no_ack)'],
    [config.sealed, 'accepts no change (sealed)'],
    [config.allow_msg_counter, 'accepts only counters (allow_msg_counter)'],
  ];
  const problems = rules.flatMap(([isBroken, problem]) => (isBroken ? problem : []));
  if (problems.length === 0) return undefined;
  return withRemedy(
    `NATS bucket ${bucket} ${problems.join(', and ')}`,
    // The server cannot change the storage of a stream.
    config.storage === 'memory' && storage !== 'memory'
      ? 'use a bucket with storage in files, and copy the keys to it'
      : `change this (nats stream edit ${config.name}), or use another bucket`,
  );
}
