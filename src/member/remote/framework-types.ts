// The message types of Proto.Actor itself, in all supported versions: C# since 1.0.0-rc3, Go since 2022-04, and Kotlin (remote.md §4.2).
// They are listed by name, because applications also use the packages `actor`, `remote` and `cluster`.

const ACTOR = 'DeadLetterResponse PID PoisonPill Stop Terminated Touch Touched Unwatch Watch';
const REMOTE = `ActorPidRequest ActorPidResponse ClientConnection ConnectRequest ConnectResponse DisconnectRequest GetProcessDiagnosticsRequest
  GetProcessDiagnosticsResponse ListProcessesRequest ListProcessesResponse MessageBatch MessageEnvelope MessageHeader RemoteMessage
  ServerConnection Unit`;
/** Without `GrainRequest` and `GrainErrorResponse`: callers send these, and every activation can read them. */
const CLUSTER = `Activation ActivationRequest ActivationResponse ActivationTerminated ActivationTerminating ActorStatistics ClusterIdentity
  ClusterTopology ClusterTopologyNotification GrainResponse IdentityHandover IdentityHandoverAck IdentityHandoverRequest
  IdentityHandoverRequest.Topology Member MemberHeartbeat PackedActivations PackedActivations.Activation PackedActivations.Kind
  ProxyActivationRequest ReadyForRebalance RebalanceCompleted RemoteIdentityHandover`;
const GOSSIP = `GossipDeltaValue GossipDeltaValue.GossipDeltaEntry GossipKeyValue GossipMap GossipMemberState GossipRequest GossipResponse
  GossipResponseAck GossipState GossipState.GossipMemberState`;
const PUB_SUB = `Acknowledge DeliverBatchRequestTransport Initialize NotifyAboutFailingSubscribersRequest
  NotifyAboutFailingSubscribersResponse PubSubAutoRespondBatchTransport PubSubBatchTransport PubSubEnvelope PublishResponse SubscribeRequest
  SubscribeResponse SubscriberDeliveryReport SubscriberIdentity Subscribers UnsubscribeRequest UnsubscribeResponse`;

const ACTOR_PROTOCOL = new Set(named('actor', ACTOR));
const FRAMEWORK_TYPES = new Set([
  ...ACTOR_PROTOCOL,
  ...named('remote', REMOTE),
  // Go has gossip and topics in the package `cluster`. C# has packages for them.
  ...named('cluster', CLUSTER, GOSSIP, PUB_SUB),
  ...named('cluster.gossip', GOSSIP),
  ...named('cluster.pubsub', PUB_SUB),
  ...named('cluster.seed', 'JoinAsClientRequest JoinRequest JoinResponse'),
]);

/** Whether only the framework itself may send this type. */
export function isFrameworkType(typeName: string): boolean {
  return FRAMEWORK_TYPES.has(typeName);
}

/** Whether it is a framework type of the package `actor`. Such messages stop, watch or probe an actor. */
export function isActorProtocol(typeName: string): boolean {
  return ACTOR_PROTOCOL.has(typeName);
}

function named(packageName: string, ...lists: readonly string[]): string[] {
  return lists.flatMap((list) => list.split(/\s+/)).map((name) => `${packageName}.${name}`);
}
