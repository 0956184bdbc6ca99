import type { Registry } from 'prom-client';
import type { RemoteStats } from '../member/remote/index.ts';
import { partsOf, type ReadinessReport } from './api/readiness.ts';
import type { Membership } from './clusters/membership.ts';
import type { Certificates } from './config/certificates.ts';
import type { LiveSchemas } from './schemas/live-schemas.ts';
import type { IngestionCounts, StreamIngestion } from './streams/stream-ingestion.ts';
import type { Streams } from './streams/streams.ts';
import { readCounter, readGauge } from './telemetry/metrics.ts';

/** Names without `protogate_remote_` and `_total`. */
const TRAFFIC: { readonly [K in keyof RemoteStats]: readonly [name: string, help: string] } = {
  framesSent: ['frames_sent', 'gRPC messages written to peers.'],
  framesReceived: ['frames_received', 'gRPC messages received from peers.'],
  envelopesSent: ['envelopes_sent', 'Actor messages written to peers.'],
  envelopesReceived: ['envelopes_received', 'Actor messages received from peers.'],
  bytesSent: ['sent_bytes', 'Bytes of batches written to peers.'],
  bytesReceived: ['received_bytes', 'Bytes received from peers.'],
  refused: ['refused', 'Messages not sent because they are too large or could crash a peer.'],
  undeliverable: ['undeliverable', 'Messages to unreachable peers.'],
  malformed: ['malformed', 'Malformed or forbidden frames and messages from peers.'],
  dials: ['dials', 'Streams opened to peers.'],
};

/** Registers the metrics of the memberships. */
export function watchMemberships(registry: Registry, memberships: readonly Membership[]): void {
  const watch = (metric: typeof readCounter, name: string, help: string, count: (membership: Membership) => number) =>
    metric(registry, {
      name,
      help,
      labelNames: ['membership'],
      read: () => memberships.map((membership) => [{ membership: membership.name }, count(membership)]),
    });
  const gauge = watch.bind(undefined, readGauge);
  const counter = watch.bind(undefined, readCounter);
  gauge('protogate_member_joined', '1 while this process is a member or a client.', ({ cluster }) => (cluster.joined ? 1 : 0));
  gauge('protogate_members', 'Members of the cluster, including this process if it is one.', ({ cluster }) => cluster.members.length);
  counter('protogate_evictions_total', 'Evictions of this member.', ({ evictions }) => evictions);
  readCounter(registry, {
    name: 'protogate_multiple_activations_total',
    help: 'Identities found with two activations.',
    labelNames: ['membership', 'kind'],
    read: () =>
      memberships.flatMap(({ name, multipleActivations }) =>
        Array.from(multipleActivations, ([kind, count]) => [{ membership: name, kind }, count] as const),
      ),
  });
  gauge('protogate_pid_cache_entries', 'Cached addresses of activations.', ({ cluster }) => cluster.pidCacheSize);
  counter('protogate_request_retries_total', 'Repeated attempts of requests.', ({ cluster }) => cluster.requestRetries);
  gauge('protogate_remote_endpoints', 'Peers with an endpoint.', ({ cluster }) => cluster.remote.endpoints.length);
  gauge('protogate_remote_waiting_bytes', 'Bytes queued for peers.', ({ cluster }) =>
    cluster.remote.endpoints.reduce((sum, endpoint) => sum + endpoint.waiting.bytes, 0),
  );
  counter('protogate_dead_letters_total', 'Messages without a receiver.', ({ cluster }) => cluster.system.deadLetters.count);
  for (const [field, [name, help]] of Object.entries(TRAFFIC)) {
    counter(`protogate_remote_${name}_total`, help, ({ cluster }) => cluster.remote.stats[field as keyof RemoteStats]);
  }
}

/** Registers the metric of the certificates. */
export function watchCertificates(registry: Registry, certificates: Certificates): void {
  readGauge(registry, {
    name: 'protogate_certificate_expiry_timestamp_seconds',
    help: 'When a certificate in use expires, in seconds since 1970.',
    labelNames: ['certificate'],
    read: () => Array.from(certificates.expiries, ([certificate, expiryMs]) => [{ certificate }, expiryMs / 1000] as const),
  });
}

/** Registers the metrics of the schemas. */
export function watchSchemas(registry: Registry, schemas: LiveSchemas): void {
  readCounter(registry, {
    name: 'protogate_schema_changes_total',
    help: 'Schema changes while running: taken, or refused because they are invalid or not compatible.',
    labelNames: ['outcome'],
    read: () => Object.entries(schemas.counts).map(([outcome, count]) => [{ outcome }, count]),
  });
  readGauge(registry, {
    name: 'protogate_schemas_refused',
    help: '1 while the latest schema files are refused.',
    read: () => [[{}, schemas.refusal === undefined ? 0 : 1]],
  });
}

/** Registers the metric of the NATS API. */
export function watchNats(registry: Registry, isConnected: () => boolean): void {
  readGauge(registry, {
    name: 'protogate_nats_connected',
    help: '1 while the NATS API is connected.',
    read: () => [[{}, isConnected() ? 1 : 0]],
  });
}

/** Registers the metrics of the parts and dependencies of a gateway. */
export function watchParts(registry: Registry, status: () => ReadinessReport): void {
  readGauge(registry, {
    name: 'protogate_part_ready',
    help: '1 while a part of the gateway is ready: a membership or nats. /readyz has the reason.',
    labelNames: ['part'],
    read: () => partsOf(status()).map(([part, { ready }]) => [{ part }, ready ? 1 : 0]),
  });
  readGauge(registry, {
    name: 'protogate_dependency_ready',
    help: '1 while a kind, store, program or stream of the configuration is available. /readyz has the reason.',
    labelNames: ['type', 'name', 'membership'],
    read: () => (status().dependencies ?? []).map(({ type, name, membership = '', ready }) => [{ type, name, membership }, ready ? 1 : 0]),
  });
}

/** Names without `protogate_stream_` and `_total`. */
const INGESTION: { readonly [K in Exclude<keyof IngestionCounts, 'inFlight'>]: readonly [name: string, help: string] } = {
  acked: ['acked', 'Messages handled by an actor.'],
  redelivered: ['redelivered', 'Messages received again.'],
  retried: ['retried', 'Failed attempts that are retried.'],
  deadLettered: ['dead_lettered', 'Messages stored in the dead-letter stream.'],
  givenUp: ['given_up', 'Failed messages dropped because of deadLetter.drop.'],
};

/** Registers the metrics of the streams. */
export function watchStreams(registry: Registry, ingestions: () => Streams['ingestions']): void {
  const watch = (metric: typeof readCounter, name: string, help: string, count: (ingestion: StreamIngestion) => number | Promise<number>) =>
    metric(registry, {
      name: `protogate_stream_${name}`,
      help,
      labelNames: ['stream', 'durable'],
      read: () =>
        Promise.all(
          ingestions().map(async ({ config: { stream, durable }, ingestion }) => [{ stream, durable }, await count(ingestion)] as const),
        ),
    });
  for (const [field, [name, help]] of Object.entries(INGESTION)) {
    watch(readCounter, `${name}_total`, help, (ingestion) => ingestion.counts()[field as keyof IngestionCounts]);
  }
  watch(readGauge, 'in_flight', 'Messages in flight in this gateway.', (ingestion) => ingestion.counts().inFlight);
  const serverCount = (field: 'num_pending' | 'num_ack_pending') => (ingestion: StreamIngestion) =>
    ingestion.info().then(
      (info) => info[field],
      () => Number.NaN,
    );
  watch(readGauge, 'pending', 'Messages not delivered to any gateway yet; NaN if unknown.', serverCount('num_pending'));
  watch(
    readGauge,
    'unacknowledged',
    'Messages delivered to any gateway but not acknowledged; NaN if unknown.',
    serverCount('num_ack_pending'),
  );
}
