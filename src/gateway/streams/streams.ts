import { randomUUID } from 'node:crypto';
import type { Logger } from '../../common/logger.ts';
import { errorFor, withRemedy } from '../../common/problem.ts';
import { Lease, type Persistence } from '../../member/state/index.ts';
import type { Clusters } from '../api/clusters.ts';
import type { DeadLetters } from '../api/dead-letters.ts';
import type { PartStatus } from '../api/readiness.ts';
import type { Turns } from '../calls/turns.ts';
import { findDenial } from '../checks/access.ts';
import { deadLetterStreamOf, filterOf } from '../checks/streams.ts';
import { findTopicLoops } from '../checks/topic-loop.ts';
import type { Access } from '../clusters/access.ts';
import type { RouteConfig, StreamConfig } from '../config/index.ts';
import type { NatsConnection, ReplySubjects, StreamInfo } from '../nats/index.ts';
import { NatsStore } from '../nats/nats-store.ts';
import { SubjectPattern } from '../nats/subject-pattern.ts';
import { compileRoute } from '../routes/index.ts';
import type { LiveSchemas } from '../schemas/live-schemas.ts';
import type { CallMetrics } from '../telemetry/call-metrics.ts';
import { DeadLetterQueue } from './dead-letter-queue.ts';
import { StreamIngestion } from './stream-ingestion.ts';
import { outagesOf } from './stream-outages.ts';
import { originsOf, storedSubjects, subjectsOf, takesSubject } from './stream-subjects.ts';

export interface StreamsOptions {
  readonly streams: readonly StreamConfig[];
  /** Routes of the NATS API. They can receive the same messages as a stream. */
  readonly routes: readonly RouteConfig[];
  /** `nats.prefix` */
  readonly prefix: string;
  readonly connection: NatsConnection;
  /** Refuses replies to subjects that a stream stores. Otherwise such replies would be ingested as messages. */
  readonly replies: Pick<ReplySubjects, 'refuse'>;
  /** Identifies this process. */
  readonly id: string;
  readonly clusters: Clusters;
  readonly access: Access;
  readonly schemas: Pick<LiveSchemas, 'current'>;
  readonly turns: Turns;
  /** See `compileRoute`. */
  readonly ignoreCase: boolean;
  readonly metrics: CallMetrics;
  readonly logger: Logger;
}

/** The streams that this gateway consumes, as the server has last described them. */
type Opened = Map<StreamConfig, StreamInfo>;

/** KV bucket with the leases of ordered streams. Only the owner of the lease consumes. */
export const LEASE_BUCKET = 'protogate_leases';
const API_TIMEOUT_MS = 5000;

/** Ingests the streams of the configuration and manages their dead letters. */
export class Streams {
  readonly deadLetters: DeadLetters;
  readonly ingestions: readonly { readonly config: StreamConfig; readonly ingestion: StreamIngestion }[];

  constructor(options: StreamsOptions) {
    const { streams, connection, logger } = options;
    /** For each dead-letter stream: the streams that use it. */
    const sources = new Map<string, string[]>();
    for (const config of streams) {
      const letters = deadLetterStreamOf(config);
      if (letters !== undefined) sources.set(letters, [...new Set(sources.get(letters)).add(config.stream)]);
    }
    const queue = new DeadLetterQueue({ connection, streams: sources, logger });
    this.deadLetters = queue;
    const opened: Opened = new Map();
    this.ingestions = streams.map((config) => ({ config, ingestion: ingestionOf(config, queue, opened, options) }));
  }

  /** Starts to consume. Resolves after the first attempt to find each stream. A stream that cannot be used is retried. */
  async start(): Promise<void> {
    await Promise.all(this.ingestions.map(({ ingestion }) => ingestion.start()));
  }

  /** The status of all streams that are not ready. Undefined if there is none. */
  problem(): PartStatus | undefined {
    const details = this.ingestions.flatMap(({ config, ingestion }) => {
      const { ready, detail } = ingestion.status();
      return ready ? [] : `stream ${config.stream}: ${detail}`;
    });
    return details.length === 0 ? undefined : { ready: false, detail: details.join('; '), waitsForStreams: true };
  }

  /** Stops consuming and completes the messages in flight. All other messages go back to the server. @param signal ends the wait */
  async drain(signal: AbortSignal): Promise<void> {
    await Promise.all(this.ingestions.map(({ ingestion }) => ingestion.drain(signal)));
  }
}

function ingestionOf(config: StreamConfig, queue: DeadLetterQueue, opened: Opened, options: StreamsOptions): StreamIngestion {
  const { stream, durable, route, ordered, maxInFlight, maxDeliver, backoff } = config;
  const letters = deadLetterStreamOf(config);
  const { connection, id, clusters, access, schemas, turns, ignoreCase, metrics, logger } = options;
  const { pattern, contentType, callOf } = compileRoute(route, filterOf(config), ignoreCase);
  let isFirst = true;
  const ingestion: StreamIngestion = new StreamIngestion({
    ...{
      connection,
      clusters,
      stream,
      durable,
      filter: pattern.text,
      callOf,
      contentType,
      maxInFlight,
      maxDeliver,
      turns,
      metrics,
      logger,
    },
    actorHeaders: access.actorHeaders,
    backoffMs: backoff,
    deadLetter: letters === undefined ? 'drop' : { queue, stream: letters },
    onStream: async (found) => {
      options.replies.refuse(await writableSubjects(found, letters, connection));
      checkAccess(config, found, options);
      checkLoops(config, found, opened, options);
      if (isFirst) warnAboutRoutes(found, options);
      isFirst = false;
    },
    admit: access.restricts ? access.admitNats.bind(access) : undefined,
    outages: outagesOf(route, clusters, schemas, ignoreCase, {
      info: () => ingestion.info(),
      peek: (sequence) => ingestion.peek(sequence),
    }),
    lease:
      ordered &&
      new Lease({
        open: (signal) => openLeases(connection, logger, signal),
        key: { kind: stream, identity: durable },
        owner: `${id} ${randomUUID()}`,
        logger,
      }),
  });
  return ingestion;
}

/** @throws ProtogateError CONFIG_INVALID if every message of the stream would be denied */
function checkAccess(config: StreamConfig, found: StreamInfo, { access, prefix }: StreamsOptions): void {
  const filter = SubjectPattern.parse(filterOf(config));
  const stored = storedSubjects(found, filter)
    .map(SubjectPattern.parse)
    .filter((subjects) => subjects.overlaps(filter));
  // The subjects of copied messages are not known. Neither are those of older messages, if only they match the filter.
  if (!access.restricts || originsOf(found).length > 0 || stored.length === 0) return;
  const problem = findDenial({ subjects: filter, route: config.route }, access.rules, { prefix }, stored);
  if (problem !== undefined) throw errorFor('CONFIG_INVALID', problem);
}

/** Adds the stream to `opened`. @throws ProtogateError CONFIG_INVALID if it would return the messages of a topic to this topic */
function checkLoops(config: StreamConfig, found: StreamInfo, opened: Opened, options: StreamsOptions): void {
  opened.set(config, found);
  const [loop] = findTopicLoops(options, (stream, subject) => {
    const info = opened.get(stream);
    // A renamed message may not match the filter.
    return info !== undefined && info.config.subject_transform === undefined && takesSubject(info, subject);
  });
  if (loop === undefined) return;
  opened.delete(config);
  throw errorFor('CONFIG_INVALID', withRemedy(loop.message, `change ${loop.key}, or narrow the filter of the stream`));
}

/** Warns about routes for subjects that a stream also stores. This is not an error, because it works for messages without a reply. */
function warnAboutRoutes(found: StreamInfo, { routes, logger }: StreamsOptions): void {
  const stored = subjectsOf(found).map(SubjectPattern.parse);
  const stream = found.config.name;
  for (const { from, subject = '' } of routes) {
    if (from === 'topic') continue;
    const pattern = SubjectPattern.parse(subject);
    if (!stored.some((other) => other.overlaps(pattern))) continue;
    const text = `stream ${stream} also stores the messages of the route for ${subject}: requests get the reply of the stream, not of the actor, and ingested messages are handled twice`;
    logger.warn({ stream, subject }, text);
  }
}

/** The subjects of the stream, of its sources, and of its dead-letter stream. Streams in other accounts are ignored. */
async function writableSubjects(stream: StreamInfo, deadLetters: string | undefined, connection: NatsConnection): Promise<string[]> {
  const manager = await connection.jetstreamManager(API_TIMEOUT_MS);
  const others = [...originsOf(stream), ...(deadLetters === undefined ? [] : [deadLetters])];
  const found = await Promise.all(others.map((name) => manager.streams.info(name).catch(() => undefined)));
  return [stream, ...found].flatMap((info) => (info === undefined ? [] : subjectsOf(info)));
}

/** A lease is worthless after some seconds, so a lost bucket must not stop the streams. */
function openLeases(connection: NatsConnection, logger: Logger, signal: AbortSignal): Promise<Persistence> {
  return NatsStore.open({ connection, bucket: LEASE_BUCKET, afterLoss: 'continue', logger }, signal);
}
