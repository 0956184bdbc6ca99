import type { ProgramConfig } from '../config/index.ts';
import { ProgramSubject } from '../config/program-subject.ts';
import { bucketProblem } from '../nats/bucket-settings.ts';
import { jetstreamErrorCode, natsErrorCode, STREAM_NOT_FOUND, toNatsError } from '../nats/client/errors.ts';
import type { JetStreamManager } from '../nats/client/jetstream.ts';
import { type Check, type Finding, NotChecked, type Subject } from './check.ts';
import { problemIn } from './finding.ts';

/** Time limit of a reply, in ms. */
const TIMEOUT_MS = 2000;

export const programChecks: readonly Check[] = [
  { code: 'PG507', group: 'nats', title: 'programs can store their state', run: examinePrograms },
];

async function examinePrograms({ nats, config }: Subject): Promise<readonly Finding[]> {
  if (config.programs.length === 0) throw new NotChecked('the configuration contains no programs');
  if (nats?.client === undefined) throw new NotChecked('not connected to NATS');
  const manager = await nats.jetstreamManager(TIMEOUT_MS);
  const buckets = new Map(config.programs.flatMap(({ state }) => (state === undefined ? [] : [[state.bucket, state.ttl ?? 0] as const])));
  const problems = await Promise.all(Array.from(buckets, ([bucket, ttlMs]) => examineBucket(manager, bucket, ttlMs)));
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

async function examineBucket(manager: JetStreamManager, bucket: string, ttlMs: number): Promise<readonly Finding[]> {
  try {
    const { config } = await manager.streams.info(`KV_${bucket}`);
    const problem = bucketProblem(config, { bucket, ttlMs });
    return problem === undefined ? [] : [problemIn(problem)];
  } catch (thrown) {
    // The gateway creates the bucket.
    if (jetstreamErrorCode(thrown) === STREAM_NOT_FOUND) return [];
    const title = `the bucket ${bucket} cannot be opened`;
    if (natsErrorCode(thrown) === 'NO_RESPONDERS')
      return [{ status: 'error', title: `${title}, because JetStream is not enabled`, remedy: 'start nats-server with --jetstream' }];
    return [{ status: 'error', title: `${title}: ${toNatsError(thrown).message}`, remedy: 'see the permissions in docs/programs.md' }];
  }
}
