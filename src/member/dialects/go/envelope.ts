import type { PeerTraits } from '../../remote/guard.ts';
import { COMMON_TYPES, inPackage } from '../common-types.ts';
import { names } from './names.ts';
import { pubSub } from './pubsub.ts';

/**
 * The children of these actors are user actors: remotely spawned actors (`activator/Remote$name`) and activations
 * (`partition-activator/identity$n`).
 */
const USER_PARENTS = new Set(['activator', 'partition-activator', 'placement-activator']);

const SYSTEM_ACTORS = new Set([
  ...USER_PARENTS,
  '$pubsub-delivery',
  'EndpointSupervisor',
  'consul-provider',
  'deadletter',
  'eventstream',
  'gossip',
  'partition',
]);

/** Message types in all Go programs that use the builds of 2024-03, 2024-08 and 2026-01 (cluster.md §0.4 rule 5). */
const knownTypes = [
  ...COMMON_TYPES,
  ...inPackage('remote', [
    'ClientConnection',
    'ConnectRequest',
    'ConnectResponse',
    'DisconnectRequest',
    'GetProcessDiagnosticsRequest',
    'GetProcessDiagnosticsResponse',
    'ListProcessesRequest',
    'ListProcessesResponse',
    'MessageBatch',
    'MessageEnvelope',
    'MessageHeader',
    'RemoteMessage',
    'ServerConnection',
  ]),
  // Omits types that only some builds have: GossipDeltaValue (until 2024-04), GossipMap and a top-level GossipMemberState (since then).
  ...inPackage('cluster', [
    'ActorStatistics',
    'ClusterTopologyNotification',
    'GossipKeyValue',
    'GossipRequest',
    'GossipResponse',
    'GossipState',
    'PubSubEnvelope',
    'SubscriberDeliveryReport',
    'SubscriberIdentity',
    'Subscribers',
  ]),
  ...[...pubSub.codecs.values()].map(({ typeName }) => typeName),
  // Omits Struct and the wrapper types: only applications that use them contain them.
  ...inPackage('google.protobuf', ['Any', 'Duration', 'Timestamp']),
];

export const envelope: PeerTraits = {
  // Until 2025-08 an unknown type crashes the process. Since then the stream ends and the rest of the batch is lost (go-s.md §1).
  failsOnUnknownTypes: true,
  // True for builds since 2025-08 (go-s.md §2.5).
  ignoresWatchOfMissing: true,
  passesTouchToActors: true,
  knownTypes: new Set(knownTypes),
  activator: names.activator,
  isSystemId,
  eventStream: names.eventStream,
  touchable: names.pubSubDelivery,
  memberTypes: new Set(['cluster.GossipRequest', 'cluster.ActivationTerminated']),
  topicRequests: new Set([
    'cluster.PubSubBatchTransport',
    'cluster.SubscribeRequest',
    'cluster.UnsubscribeRequest',
    'cluster.NotifyAboutFailingSubscribersRequest',
  ]),
  memberRequests: new Set(['cluster.DeliverBatchRequestTransport', 'cluster.PubSubAutoRespondBatchTransport']),
  sentOnce: 'cluster.GossipRequest',
};

/** Futures (`future$n`) do not count as system actors, because they receive replies, which are user messages. */
function isSystemId(id: string): boolean {
  // A user message to a guardian causes a panic in the goroutine that reads the stream.
  if (id.startsWith('guardian$')) return true;
  const slash = id.indexOf('/');
  if (slash === -1) return SYSTEM_ACTORS.has(id);
  const parent = id.slice(0, slash);
  return SYSTEM_ACTORS.has(parent) && !USER_PARENTS.has(parent);
}
