import { type Problem, withRemedy } from '../../common/problem.ts';
import type { ProgramConfig } from '../config/index.ts';
import { ProgramSubject } from '../config/program-subject.ts';
import { bucketProblem, streamOfBucket } from '../nats/bucket-settings.ts';
import { jetstreamErrorCode, natsErrorCode, STREAM_NOT_FOUND, toNatsError } from '../nats/client/errors.ts';
import type { JetStreamManager } from '../nats/client/jetstream.ts';
import { type Check, type Finding, NotChecked, type Subject } from './check.ts';
import { problemIn } from './finding.ts';

/** Time limit of a reply, in ms. */
const TIMEOUT_MS = 2000;

type State = NonNullable<ProgramConfig['state']>;

export const programChecks: readonly Check[] = [
  { code: 'PG507', group: 'nats', title: 'programs can store their state', run: examinePrograms },
];

async function examinePrograms({ nats, config }: Subject): Promise<readonly Finding[]> {
  if (config.programs.length === 0) throw new NotChecked('the configuration contains no programs');
  if (nats?.client === undefined) throw new NotChecked('not connected to NATS');
  const manager = await nats.jetstreamManager(TIMEOUT_MS);
  const buckets = new Map(config.programs.flatMap(({ state }) => (state === undefined ? [] : [[state.bucket, state] as const])));
  const { cluster, jetstream } = nats.client?.info ?? {};
  const isSingleServer = jetstream === true && cluster === undefined && config.nats?.jetstream?.domain === undefined;
  const problems = await Promise.all(Array.from(buckets.values(), (state) => examineBucket(manager, state, isSingleServer)));
  return [...problems.flat(), ...config.programs.map(describe)];
}

/** NATS does not tell whether a subject has a subscriber, and a request would call the program. */
function describe(program: ProgramConfig): Finding {
  const { kind, state } = program;
  return {
    status: 'info',
    title: `${kind} is a program on ${new ProgramSubject(program).text}${state === undefined ? '' : `, with state in ${state.bucket}`}`,
    detail: `only a call shows whether it runs: protogate call ${kind} IDENTITY METHOD`,
  };
}

async function examineBucket(manager: JetStreamManager, state: State, isSingleServer: boolean): Promise<readonly Finding[]> {
  const { bucket, ttl } = state;
  try {
    const problem = await manager.streams.info(streamOfBucket(bucket)).then(
      (info) => bucketProblem(info, { bucket, ttlMs: ttl }),
      (thrown) =>
        jetstreamErrorCode(thrown) === STREAM_NOT_FOUND ? creationProblem(manager, state, isSingleServer) : Promise.reject(thrown),
    );
    return problem === undefined ? [] : [problemIn(problem)];
  } catch (thrown) {
    const title = `the bucket ${bucket} cannot be opened`;
    if (natsErrorCode(thrown) === 'NO_RESPONDERS')
      return [{ status: 'error', title: `${title}, because JetStream is not enabled`, remedy: 'start nats-server with --jetstream' }];
    return [{ status: 'error', title: `${title}: ${toNatsError(thrown).message}`, remedy: 'see the permissions in docs/programs.md' }];
  }
}

/** Why the gateway could not create the bucket. The doctor changes nothing, so it finds only the usual causes. */
async function creationProblem(manager: JetStreamManager, state: State, isSingleServer: boolean): Promise<Problem | undefined> {
  const { bucket, replicas = 1, maxSize } = state;
  const because = (cause: string, remedy: string) => withRemedy(`the bucket ${bucket} cannot be created, because ${cause}`, remedy);
  if (isSingleServer && replicas > 1) return because(`${replicas} replicas need a NATS cluster`, 'remove programs[].state.replicas');
  const account = await manager.getAccountInfo();
  // An account can have limits for each number of replicas.
  const tiers = Object.values(account.tiers ?? { all: account });
  if (maxSize === undefined && tiers.every((tier) => tier?.limits.max_bytes_required))
    return because('the account requires a size limit', 'set programs[].state.maxSize');
  if (tiers.every((tier) => tier !== undefined && tier.limits.max_streams > 0 && tier.streams >= tier.limits.max_streams))
    return because('the account has its maximum number of streams', 'increase max_streams of the account');
  return undefined;
}
