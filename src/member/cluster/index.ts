export {
  ABORT,
  type ActorPart,
  addPart,
  COMMITTED,
  isCommitted,
  type PartOwner,
  partsOf,
  REENTRANT,
  replyError,
} from './activations/actor-parts.ts';
export { type ClusterInit, type ClusterKind, type KindNames, kindName, type VirtualActor } from './activations/kind.ts';
export type { Persistence, StateKey, VersionedState } from './activations/persistence.ts';
export { failInsteadOfResend, sendAgain } from './activations/send-again.ts';
export type { GetResult } from './calls/actor-calls.ts';
export {
  CALL_HEADER,
  type CallId,
  callIdOf,
  callIdToPassOn,
  mayBeRepetition,
  STREAM_HEADER,
  scopedCallId,
  storedCallId,
} from './calls/call-id.ts';
export { codedError, GrainError, toGrainError } from './calls/grain-error.ts';
export { type GrainMethod, grainMethod } from './calls/grain-message.ts';
export { type GrainAnswer, type GrainMethods, memberName } from './calls/grain-service.ts';
export { argumentProblem, readMethodCall } from './calls/method-call.ts';
export { asRefusal, errorAfterLoss, RESEND_HEADER, RefusalReply, replyAfterLoss, withOutcomeOf } from './calls/outcome.ts';
export { ProtobufCodec } from './calls/protobuf-codec.ts';
export { CallInterrupted, type ClusterRequestOptions } from './calls/request.ts';
export { Cluster } from './cluster.ts';
export type { ClusterOptions } from './cluster-options.ts';
export { TopologyConsensus } from './gossip/consensus.ts';
export { CallContext } from './grains/call-context.ts';
export { defineGrain, Grain, type GrainDefinition, type GrainHooks } from './grains/grain.ts';
export { GrainClient, type GrainClientOptions, type GrainCluster } from './grains/grain-client.ts';
export { type TimerCallback, Timers } from './grains/timers.ts';
export { askQuestion, replyToQuestions } from './liveness/questions.ts';
export { addressOf, type Member } from './members/member.ts';
export type { ClientStart, ClusterProvider, ProviderContext, ProviderFactory, ProviderStart } from './members/provider.ts';
export { ClusterTopology } from './members/topology.ts';
export { ClientsOnly } from './placement/lookup-choice.ts';
export { BatchingProducer, type BatchingProducerOptions, type PublishingErrorDecision } from './pub-sub/batching-producer.ts';
export { PubSub, type SubscriberHandler, type Subscription } from './pub-sub/pub-sub.ts';
export type { SubscriberStore } from './pub-sub/subscriber-store.ts';
export { END_OF_BATCH } from './pub-sub/subscribing-actor.ts';
export { NO_TOPIC_HOSTS } from './pub-sub/topic-hosts.ts';
export { ReadinessChanged } from './role.ts';
