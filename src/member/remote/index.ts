export { BlockedByPeer, EndpointConnected, EndpointTerminated, MessageRefused } from './events.ts';
export { isFrameworkType } from './framework-types.ts';
export { GrpcTransport, type GrpcTransportOptions, type TlsOptions } from './grpc-transport.ts';
export { isPendingRequest, type PeerTraits, PLAIN_PEERS, WireGuard } from './guard.ts';
export { Remote, type RemoteOptions } from './remote.ts';
export { type MessageClass, type MessageCodec, Serialization, type Serialized } from './serialization.ts';
export type { Spawned, SpawnOptions } from './spawn.ts';
export type { RemoteStats } from './stats.ts';
export type {
  Connection,
  IncomingHandlers,
  IncomingStream,
  OutgoingStream,
  StreamHandlers,
  StreamStatus,
  Transport,
  UnaryHandler,
} from './transport.ts';
