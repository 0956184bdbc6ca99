export type { Actor, Producer, Receive } from './actor.ts';
export { ActorProcess } from './actor-process.ts';
export { ActorSystem, type ActorSystemOptions, type ShutdownOptions } from './actor-system.ts';
export { Behavior } from './behavior.ts';
export { type Clock, systemClock, type Timer } from './clock.ts';
export type { Context, ReceiverContext, SenderContext, StopOptions } from './context.ts';
export { ContextDecorator, type DecorateContext } from './context-decorator.ts';
export type { DeadLetterProcess } from './dead-letter.ts';
export { DeadLetterEvent } from './dead-letter.ts';
export { type DeadlineOptions, deadline } from './deadline.ts';
export { type Dispatcher, type Runnable, TurnDispatcher } from './dispatcher.ts';
export {
  EncodedMessage,
  type Headers,
  headersOf,
  MessageEnvelope,
  memoryOf,
  messageOf,
  SizedMessage,
  senderOf,
  withHeader,
} from './envelope.ts';
export { EventStream } from './event-stream.ts';
export { newThrottle, type ShouldThrottle, type ThrottleOptions, type ThrottleValve } from './event-throttle.ts';
export type { ReplyCallback, RequestOptions, SharedFutureProcess } from './future.ts';
export {
  influencesReceiveTimeout,
  type NotInfluenceReceiveTimeout,
  notInfluenceReceiveTimeout,
  ReceiveTimeout,
  Restarting,
  Started,
  Stopped,
  Stopping,
} from './lifecycle.ts';
export {
  type BoundedMailboxOptions,
  boundedMailbox,
  DEFAULT_MAILBOX_LIMIT,
  DefaultMailbox,
  type Mailbox,
  type MailboxOptions,
  type MailboxProducer,
  type MessageInvoker,
  type OverflowPolicy,
  unboundedMailbox,
} from './mailbox.ts';
export type { MailboxQueue } from './mailbox-queue.ts';
export { type MailboxStatistics, observedMailbox } from './mailbox-statistics.ts';
export { MessageMemory } from './message-memory.ts';
export {
  DeadLetterResponse,
  PoisonPill,
  Stop,
  Terminated,
  TerminatedReason,
  Touch,
  Touched,
  Unwatch,
  Watch,
} from './messages.ts';
export type { ActorMetrics } from './metrics.ts';
export type { ReceiveMiddleware, ReceiveNext, SendMiddleware, SendNext, SpawnMiddleware, SpawnNext } from './middleware.ts';
export type { OverflowReport } from './overflow.ts';
export { LOCAL_ADDRESS, PID } from './pid.ts';
export { pipeTo } from './pipe-to.ts';
export { type PriorityMailboxOptions, priorityMailbox } from './priority-mailbox.ts';
export { messagePriority, type Priority, type PriorityMessage, type PriorityOf, PriorityQueue } from './priority-queue.ts';
export type { AddressResolver, Process } from './process.ts';
export type { ProcessRegistry } from './process-registry.ts';
export { Props } from './props.ts';
export { RingQueue } from './ring-queue.ts';
export type { RootContext } from './root-context.ts';
export {
  broadcastGroup,
  broadcastPool,
  type ConsistentHashOptions,
  consistentHashGroup,
  consistentHashPool,
  type RandomOptions,
  randomGroup,
  randomPool,
  roundRobinGroup,
  roundRobinPool,
} from './router.ts';
export { Routees, RouterAddRoutee, RouterBroadcastMessage, RouterGetRoutees, RouterRemoveRoutee } from './router-messages.ts';
export type { HashBy, Hasher } from './routing.ts';
export type { Cancel, Scheduler } from './scheduler.ts';
export {
  allForOne,
  type BackoffOptions,
  type Decider,
  type Directive,
  exponentialBackoff,
  oneForOne,
  type RestartLimits,
  SupervisionEvent,
  type SupervisionStrategy,
  Supervisor,
} from './supervision.ts';
export { Failure } from './system-messages.ts';
export { type Telemetry, type TelemetryApi, type TelemetrySpan, type TelemetryTracer, type TracedRequest, telemetry } from './telemetry.ts';
