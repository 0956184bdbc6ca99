import type { Problem } from '../../common/problem.ts';
import { deadLetterStreamOf } from '../checks/streams.ts';
import { streamOfBucket } from '../nats/bucket-settings.ts';
import { jetstreamErrorCode, STREAM_NOT_FOUND, toNatsError } from '../nats/client/errors.ts';
import { NatsStore } from '../nats/nats-store.ts';
import { replicasProblem } from '../nats/replicas.ts';
import { LEASE_BUCKET } from '../streams/streams.ts';
import { type Check, type Finding, NotChecked, type Subject } from './check.ts';
import { problemIn } from './finding.ts';

/** Time limit of a reply, in ms. */
const TIMEOUT_MS = 2000;

export const replicasCheck: Check = {
  code: 'PG508',
  group: 'nats',
  title: 'streams and buckets have three replicas, or NATS is a single server',
  run: examineReplicas,
};

async function examineReplicas({ nats, config, stores = [], signal }: Subject): Promise<readonly Finding[]> {
  const buckets = [
    ...config.programs.flatMap(({ state }) => state?.bucket ?? []),
    ...(config.streams.some(({ ordered }) => ordered) ? [LEASE_BUCKET] : []),
    ...(config.nats?.schemaBucket === undefined ? [] : [config.nats.schemaBucket]),
  ];
  const streams = config.streams.flatMap((each) => [each.stream, deadLetterStreamOf(each) ?? []].flat());
  const names = new Set([...streams, ...buckets.map(streamOfBucket)]);
  // The stores of `host` have their own connections.
  const natsStores = stores.filter((store) => store instanceof NatsStore);
  if (names.size + natsStores.length === 0) throw new NotChecked('the gateway uses no streams and no buckets');
  if (nats?.client === undefined) throw new NotChecked('not connected to NATS');
  const manager = await nats.jetstreamManager(TIMEOUT_MS);
  const results = await Promise.allSettled<Problem | undefined>([
    ...Array.from(names, (name) => manager.streams.info(name).then(replicasProblem)),
    ...natsStores.map((store) => store.replicasProblem(signal)),
  ]);
  const problems = results.flatMap((result) => (result.status === 'fulfilled' ? (result.value ?? []) : []));
  const byText = new Map(problems.map((problem) => [problem.message, problem]));
  if (byText.size > 0) return Array.from(byText.values(), (problem) => ({ ...problemIn(problem), status: 'warning' }));
  // The gateway creates a missing stream, or another check reports it.
  const failure = results.find((result) => result.status === 'rejected' && jetstreamErrorCode(result.reason) !== STREAM_NOT_FOUND);
  if (failure?.status === 'rejected') throw new NotChecked(toNatsError(failure.reason).message);
  return [];
}
