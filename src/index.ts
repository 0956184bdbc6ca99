// The package `protogate`: actors, clusters and the gateway. See also `protogate/nats` and `protogate/testkit`.

export { type ApiErrorCode, type ErrorCode, ProtogateError } from './common/errors.ts';
export { type LogFields, type Logger, silentLogger } from './common/logger.ts';
export type { Secret } from './common/secret.ts';
export type {
  ActivationInfo,
  ActorCall,
  AnyCall,
  ClusterClient,
  ContentType,
  GrainCall,
  GrainReply,
  KindInfo,
  MemberInfo,
  TopicCall,
} from './gateway/api/cluster-client.ts';
export type { PartStatus, ReadinessReport } from './gateway/api/readiness.ts';
export * from './gateway/index.ts';
export * from './member/actor/index.ts';
export {
  addressOf,
  type BatchingProducer,
  type BatchingProducerOptions,
  Cluster,
  type ClusterInit,
  type ClusterKind,
  type ClusterOptions,
  type ClusterProvider,
  type ClusterRequestOptions,
  ClusterTopology,
  defineGrain,
  type GetResult,
  Grain,
  type GrainAnswer,
  GrainClient,
  type GrainClientOptions,
  type GrainCluster,
  type GrainDefinition,
  GrainError,
  type GrainHooks,
  type GrainMethod,
  type GrainMethods,
  grainMethod,
  type KindNames,
  type Member,
  type PartOwner,
  ProtobufCodec,
  type ProviderContext,
  type ProviderFactory,
  type ProviderStart,
  type PublishingErrorDecision,
  type PubSub,
  type SubscriberHandler,
  type SubscriberStore,
  type Subscription,
  type TimerCallback,
  Timers,
  TopologyConsensus,
  type VirtualActor,
} from './member/cluster/index.ts';
export {
  csharp,
  type Dialect,
  type DialectName,
  go,
  type LookupName,
  type LookupResult,
  type MemberStrategy,
  MultipleActivations,
  type PeekResult,
  type Subscriber,
} from './member/dialects/index.ts';
export { type ConsulOptions, consul } from './member/providers/consul/index.ts';
export { type KubernetesOptions, kubernetes } from './member/providers/kubernetes/index.ts';
export { type FixedMember, type FixedOptions, fixed } from './member/providers/static/index.ts';
export {
  BlockedByPeer,
  EndpointConnected,
  EndpointTerminated,
  GrpcTransport,
  type GrpcTransportOptions,
  type MessageClass,
  type MessageCodec,
  MessageRefused,
  type PeerTraits,
  Remote,
  type RemoteOptions,
  type RemoteStats,
  type Serialization,
  type Serialized,
  type Spawned,
  type SpawnOptions,
  type TlsOptions,
  type Transport,
} from './member/remote/index.ts';
export * from './member/state/index.ts';
export { type Reminder, Reminders, type ReminderTime } from './member/state/reminders.ts';
export { remindersKind } from './member/state/reminders-kind.ts';
export { wire } from './member/wire/index.ts';
