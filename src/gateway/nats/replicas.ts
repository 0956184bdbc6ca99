import type { Logger } from '../../common/logger.ts';
import { type Problem, withRemedy } from '../../common/problem.ts';
import { jetstreamErrorCode, toNatsError } from './client/errors.ts';
import type { JetStreamManager, StreamConfig, StreamInfo } from './client/jetstream.ts';

/** Three replicas keep the data, and stay available, if one server is lost. */
export const SAFE_REPLICAS = 3;
/** "replicas > 1 not supported in non-clustered mode" */
const NOT_CLUSTERED = 10074;
/** The cluster has too few servers or too little space, or the limits of the account allow fewer replicas. */
const NO_ROOM = new Set([10002, 10005, 10023, 10028, 10047, 10120]);

/**
 * Creates a stream. Without `num_replicas`, it gets three replicas, or as many as the servers allow. Only the servers know this number: a
 * leaf node can use the JetStream of a cluster, and an account can have limits. The consumers of a stream have its replicas.
 */
export async function createStream(manager: JetStreamManager, config: Partial<StreamConfig>, logger: Logger): Promise<StreamInfo> {
  if (config.num_replicas !== undefined) return manager.streams.add(config);
  let refusal: string | undefined;
  for (let replicas = SAFE_REPLICAS; ; replicas--) {
    try {
      const created = await manager.streams.add({ ...config, num_replicas: replicas });
      const problem = refusal === undefined ? undefined : replicasProblem(created);
      if (problem !== undefined) logger.warn({ stream: config.name, replicas, refusal }, problem.message);
      return created;
    } catch (thrown) {
      const code = jetstreamErrorCode(thrown) ?? 0;
      if (code === NOT_CLUSTERED) return manager.streams.add({ ...config, num_replicas: 1 });
      if (replicas === 1 || !NO_ROOM.has(code)) throw thrown;
      refusal ??= toNatsError(thrown).message;
    }
  }
}

/** Describes a stream in a cluster that depends on one server. Undefined for all others, and on a single server. */
export function replicasProblem({ config, cluster }: StreamInfo): Problem | undefined {
  const { name, num_replicas: replicas } = config;
  // A single leaf node reports its own name as that of a cluster.
  if (replicas >= SAFE_REPLICAS || cluster?.name === undefined || cluster.name === cluster.leader) return undefined;
  const risk = replicas === 1 ? '1 replica, so its data is lost with one server' : '2 replicas, so it stops if one server fails';
  return withRemedy(`the stream ${name} has ${risk}`, `run \`nats stream edit ${name} --replicas ${SAFE_REPLICAS}\`, with three servers`);
}
