// The package `protogate/nats`: a connection to NATS, and a store for the state of virtual actors in key-value buckets.
export {
  NatsConnection,
  type NatsConnectionOptions,
  type NatsHandler,
  type NatsSubscriptionOptions,
  type PublishResult,
} from './gateway/nats/client/connection.ts';
export type { NatsCredentials, NatsTarget, NatsTls } from './gateway/nats/client/dial-options.ts';
export type { Headers as NatsHeaders, Message as NatsMessage } from './gateway/nats/client/message.ts';
export { type Durability, NatsStore, type NatsStoreOptions } from './gateway/nats/nats-store.ts';
