export { MemoryStore } from '../../member/state/index.ts';
export { ConsulServer, type ConsulServerOptions } from './consul.ts';
export { type EventuallyOptions, eventually } from './eventually.ts';
export { freePort } from './free-port.ts';
export { GatewayProcess } from './gateway-process.ts';
export { ManualClock } from './manual-clock.ts';
export { MemoryDirectory, type MemoryDirectoryOptions } from './memory-directory.ts';
export { MemoryNetwork, type MemoryNetworkOptions, type Scope } from './memory-network.ts';
export { NatsServer, type NatsServerOptions } from './nats-server.ts';
export {
  availablePeers,
  type MemberKind,
  Peer,
  type PeerEvent,
  type PeerKind,
  type PeerOptions,
  type PeerReady,
  peerProgram,
  skipWithout,
} from './peer.ts';
export { ManagedProcess, type ProcessExit, type ProcessOptions } from './process.ts';
export { seededRandom } from './seeded-random.ts';
export { TestCluster, type TestClusterOptions } from './test-cluster.ts';
export { TestMailboxStatistics } from './test-mailbox-statistics.ts';
export { type ExpectOptions, type Received, TestProbe, type Wanted } from './test-probe.ts';
