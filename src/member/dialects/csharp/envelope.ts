import type { PeerTraits } from '../../remote/guard.ts';
import { COMMON_TYPES, inPackage } from '../common-types.ts';
import { names } from './names.ts';
import { pubSub } from './pubsub.ts';

/** The children of these actors are user actors: proxies of remote clients, and activations of the storage lookup (cluster.md §0.2). */
const USER_PARENTS = ['$client/', '$placement-activator/'];

const knownTypes = [
  ...COMMON_TYPES,
  ...inPackage('cluster.gossip', ['GossipKeyValue', 'GossipMemberState', 'GossipRequest', 'GossipResponse', 'GossipState']),
  ...[...pubSub.codecs.values()].map(({ typeName }) => typeName),
];

export const envelope: PeerTraits = {
  // C# logs and skips an unknown type, and reads the rest of the batch (remote.md §2.7).
  failsOnUnknownTypes: false,
  ignoresWatchOfMissing: false,
  // Registered by Proto.Remote and Proto.Cluster. The application registers all other types (remote.md §4.2).
  knownTypes: new Set(knownTypes),
  activator: names.activator,
  isSystemId,
  eventStream: names.eventStream,
  touchable: names.pubSubDelivery,
  // The default of `SharedFutureSize` (cluster.md §5.7).
  requestSlots: 5000,
  memberTypes: new Set([
    'cluster.gossip.GossipRequest',
    'cluster.ActivationTerminated',
    'cluster.IdentityHandover',
    'cluster.RemoteIdentityHandover',
  ]),
  topicRequests: new Set([
    'cluster.pubsub.PubSubBatchTransport',
    'cluster.pubsub.SubscribeRequest',
    'cluster.pubsub.UnsubscribeRequest',
    'cluster.pubsub.NotifyAboutFailingSubscribersRequest',
  ]),
  memberRequests: new Set([
    'cluster.IdentityHandoverRequest',
    'cluster.pubsub.DeliverBatchRequestTransport',
    'cluster.pubsub.PubSubAutoRespondBatchTransport',
  ]),
};

/** Ids of system actors begin with `$` and a letter. Generated ids of actors and futures are `$` and digits (remote.md §7.1). */
function isSystemId(id: string): boolean {
  if (id.charCodeAt(0) !== 0x24) return false;
  const second = id.charCodeAt(1) | 0x20;
  if (second < 0x61 || second > 0x7a) return false;
  return !USER_PARENTS.some((parent) => id.startsWith(parent));
}
