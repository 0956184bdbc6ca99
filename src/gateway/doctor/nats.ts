import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDue } from '../../common/certificate.ts';
import { toError } from '../../common/errors.ts';
import { silentLogger } from '../../common/logger.ts';
import { formatSize } from '../../common/units.ts';
import { within } from '../../common/waiting.ts';
import { deadLetterStreamOf, filterOf } from '../checks/streams.ts';
import type { NatsConfig, StreamConfig } from '../config/index.ts';
import { natsErrorCode, toNatsError } from '../nats/client/errors.ts';
import type { JetStreamManager } from '../nats/client/jetstream.ts';
import { jwtValidity, type NatsConnection } from '../nats/index.ts';
import { SubjectPattern } from '../nats/subject-pattern.ts';
import { commonOptions } from '../nats-api/nats-options.ts';
import { QueueGroup } from '../nats-api/queue-group.ts';
import { DeadLetterQueue } from '../streams/dead-letter-queue.ts';
import { durabilityOf } from '../streams/durability.ts';
import { checkDurable, findStream } from '../streams/durable-consumer.ts';
import { NOTICE_MS } from './certificate.ts';
import { type Check, type Finding, NotChecked, type Subject } from './check.ts';
import { remedyFor } from './connection.ts';
import { problemIn } from './finding.ts';

/** Time limit of a reply, in ms. */
const TIMEOUT_MS = 2000;
const ROUND_TRIPS = 3;
/** A consumer without progress is observed for this time, in ms. */
const PROGRESS_MS = 1000;

export const natsChecks: readonly Check[] = [
  { code: 'PG501', group: 'nats', title: 'NATS replies', run: examineConnection },
  { code: 'PG502', group: 'nats', title: 'the JetStream streams exist', run: forEachStream(examineStream) },
  { code: 'PG503', group: 'nats', title: 'the consumers of the streams make progress', run: forEachStream(examineConsumer) },
  {
    code: 'PG504',
    group: 'nats',
    title: 'the NATS credentials are valid',
    run: ({ config }) => {
      if (config.nats?.credentials === undefined) throw new NotChecked('nats.credentials is not set');
      return examineCredentials(config.nats);
    },
  },
  { code: 'PG505', group: 'nats', title: 'no dead letters are waiting', run: findDeadLetters },
  { code: 'PG506', group: 'nats', title: 'gateways with the same nats.queue have the same configuration', run: compareGateways },
];

async function examineConnection({ nats, config, isRunning }: Subject): Promise<readonly Finding[]> {
  if (nats === undefined) throw new NotChecked('the gateway is still starting');
  const { prefix, queue } = config.nats!;
  if (nats.client === undefined) {
    const { addresses, lastError } = nats.attempts;
    const detail = `cannot connect to NATS at ${addresses.join(', ')}${lastError === undefined ? '' : `: ${lastError.message}`}`;
    // PG504 reports expired credentials, and an expired JWT is the reason of this error.
    if (examineCredentials(config.nats).some(({ status }) => status === 'error')) throw new NotChecked(detail);
    return [{ status: 'error', title: detail, remedy: natsRemedy(lastError) }];
  }
  // This subject has the same permissions as the subjects of calls, but no calls.
  const unsubscribe = isRunning ? undefined : nats.subscribe(`${prefix}.protogate-doctor.>`, () => {}, { queue });
  const roundTrip = await within(roundTripMs(nats.client), TIMEOUT_MS).catch(() => undefined);
  const { ready, detail } = nats.status();
  void unsubscribe?.();
  const { max_payload } = nats.client?.info ?? {};
  const { maxPayload } = config.limits;
  const findings: Finding[] = [];
  if (roundTrip === undefined)
    findings.push({
      status: 'error',
      title: `the NATS server does not reply within ${TIMEOUT_MS} ms`,
      detail,
      remedy: 'restart the NATS server',
    });
  else if (!ready) findings.push({ status: 'error', title: detail, remedy: 'see the permissions in docs/nats-operating.md' });
  else if (roundTrip > 500)
    findings.push({
      status: roundTrip > 1000 ? 'error' : 'warning',
      title: `a round trip to NATS takes ${Math.round(roundTrip)} ms`,
      remedy: 'use a NATS server in the same network (nats.url), or give it more CPU time',
    });
  if (max_payload !== undefined && max_payload < maxPayload)
    findings.push({
      status: 'warning',
      title: `NATS refuses messages above ${formatSize(max_payload)}, but limits.maxPayload is ${formatSize(maxPayload)}`,
      remedy: 'increase max_payload of the NATS server, or decrease limits.maxPayload',
    });
  return findings;
}

/** The shortest of some round trips, because a single one can be slow by chance. */
async function roundTripMs(client: NonNullable<NatsConnection['client']>): Promise<number> {
  let shortest = Number.POSITIVE_INFINITY;
  for (let i = 0; i < ROUND_TRIPS; i++) shortest = Math.min(shortest, await client.rtt());
  return shortest;
}

function natsRemedy(cause: Error | undefined): string {
  if (/auth/i.test(cause?.message ?? '')) return 'correct nats.credentials, or the user and password in nats.url';
  return remedyFor(cause, {
    name: 'the NATS server',
    start: 'start the NATS server, or correct nats.url',
    tls: 'nats.tls',
    maxConnections: 'its max_connections',
  });
}

type StreamCheck = (manager: JetStreamManager, stream: StreamConfig, subject: Subject) => Promise<readonly Finding[]>;

function forEachStream(examine: StreamCheck): Check['run'] {
  return async (subject) => {
    const { nats, config } = subject;
    if (config.streams.length === 0) throw new NotChecked('the configuration contains no streams');
    if (nats?.client === undefined) throw new NotChecked('not connected to NATS');
    const manager = await nats.jetstreamManager(TIMEOUT_MS);
    return (await Promise.all(config.streams.map((stream) => examine(manager, stream, subject)))).flat();
  };
}

async function examineStream(manager: JetStreamManager, config: StreamConfig): Promise<readonly Finding[]> {
  const { stream } = config;
  try {
    const { storage, replicas, losses } = durabilityOf(await findStream(manager, stream, filterOf(config)));
    const title = `${stream}: storage ${storage}, ${replicas} ${replicas === 1 ? 'replica' : 'replicas'}`;
    if (storage === 'file' || replicas > 1) return [{ status: 'info', title, detail: losses.join('; ') }];
    return [
      { status: 'warning', title: `${stream} loses all messages when the NATS server stops`, detail: title, remedy: 'use file storage' },
    ];
  } catch (thrown) {
    if (natsErrorCode(thrown) === 'NO_RESPONDERS')
      return [
        { status: 'error', title: 'JetStream is not enabled', remedy: 'start nats-server with --jetstream, or set nats.jetstream.domain' },
      ];
    return [findingOf(thrown)];
  }
}

async function examineConsumer(
  manager: JetStreamManager,
  config: StreamConfig,
  { isRunning, signal }: Subject,
): Promise<readonly Finding[]> {
  const { stream, durable } = config;
  const read = async () => {
    try {
      return { stream: await manager.streams.info(stream), consumer: await manager.consumers.info(stream, durable) };
    } catch {
      // The gateway creates the consumer. PG502 reports the stream.
      return undefined;
    }
  };
  const found = await read();
  if (found === undefined) return [];
  const { consumer } = found;
  const findings: Finding[] = [];
  try {
    const options = { ...config, filter: SubjectPattern.parse(filterOf(config)).text };
    for (const title of checkDurable(found.stream, consumer, options).warnings)
      findings.push({ status: 'warning', title, remedy: `change it (nats consumer edit ${stream} ${durable}), or set another durable` });
  } catch (thrown) {
    return [findingOf(thrown)];
  }
  const { num_ack_pending: unacknowledged, num_redelivered: redelivered, num_pending: pending } = consumer;
  const limit = consumer.config.max_ack_pending ?? 0;
  const warn = (title: string, remedy: string) => findings.push({ status: 'warning', title, remedy });
  const look = 'see the log of the gateway, or the metric protogate_request_duration_seconds with door="stream"';
  if (redelivered > 0)
    warn(
      `${redelivered} ${redelivered === 1 ? `message of ${stream} has failed and is` : `messages of ${stream} have failed and are`} delivered again`,
      look,
    );
  if (limit > 0 && unacknowledged >= 0.9 * limit && pending > 0)
    warn(
      `${durable} waits for ${unacknowledged} of at most ${limit} messages of ${stream}`,
      'make the actors faster, or increase streams[].maxInFlight',
    );
  else if (isRunning && pending > 0) {
    await sleep(PROGRESS_MS, undefined, { signal });
    const later = (await read())?.consumer;
    if (later !== undefined && later.num_pending >= pending && later.delivered.consumer_seq === consumer.delivered.consumer_seq)
      warn(`nobody reads the messages of ${stream} that wait for ${durable} (${later.num_pending})`, 'see `protogate ready`');
  }
  return findings;
}

function examineCredentials(nats: NatsConfig | undefined): readonly Finding[] {
  if (nats?.credentials === undefined) return [];
  let validity: ReturnType<typeof jwtValidity>;
  try {
    validity = jwtValidity(readFileSync(nats.credentials));
  } catch (thrown) {
    return [{ status: 'error', title: `nats.credentials cannot be read: ${toError(thrown).message}`, remedy: 'create the file again' }];
  }
  if (validity === undefined || !isDue(validity.fromMs, validity.toMs, NOTICE_MS)) return [];
  const hasExpired = validity.toMs < Date.now();
  const title = `nats.credentials ${hasExpired ? 'expired' : 'expire'} on ${new Date(validity.toMs).toISOString()}`;
  return [{ status: hasExpired ? 'error' : 'warning', title, remedy: 'create a new .creds file, for example with nsc generate creds' }];
}

async function findDeadLetters({ nats, config }: Subject): Promise<readonly Finding[]> {
  const names = config.streams.flatMap((stream) => deadLetterStreamOf(stream) ?? []);
  if (names.length === 0) throw new NotChecked('the configuration contains no dead-letter stream');
  if (nats?.client === undefined) throw new NotChecked('not connected to NATS');
  const queue = new DeadLetterQueue({ connection: nats, streams: new Map(names.map((name) => [name, []])), logger: silentLogger });
  const streams = await queue.streams().catch(() => undefined);
  if (streams === undefined) throw new NotChecked('JetStream does not reply');
  return streams
    .filter(({ messages }) => messages > 0)
    .map(({ stream, messages }) => ({
      status: 'warning',
      title: `${messages} ${messages === 1 ? 'message' : 'messages'} could not be handled and ${messages === 1 ? 'waits' : 'wait'} in ${stream}`,
      remedy: `protogate dlq ls ${stream}`,
    }));
}

async function compareGateways({ nats, config, memberships, schemas }: Subject): Promise<readonly Finding[]> {
  if (nats?.client === undefined) throw new NotChecked('not connected to NATS');
  const common = commonOptions(config.nats!, config, memberships, schemas);
  const group = new QueueGroup({ ...common, connection: nats, id: memberships[0]!.cluster.memberId, logger: silentLogger });
  const differences = (await group.findDifferences()).map((problem) => ({ ...problemIn(problem), status: 'warning' }) as const);
  if (schemas.current.hosted !== undefined) return differences;
  const title = 'gateways with the same nats.queue have the same schemas';
  return [...differences, { status: 'skipped', title, detail: 'the doctor does not run the module in `host`' }];
}

function findingOf(thrown: unknown): Finding {
  return problemIn(toNatsError(thrown), 'see docs/streams.md');
}
