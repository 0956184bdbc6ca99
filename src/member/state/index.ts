export { ConsulStore, type ConsulStoreOptions } from './consul-store.ts';
export { EventLog, type EventLogOptions } from './event-log.ts';
export { jsonCodec } from './json-codec.ts';
export { Lease, type LeaseOptions } from './lease.ts';
export { MemoryStore } from './memory-store.ts';
export { NEW, type Persistence, type VersionedState } from './persistence.ts';
export type { StateCodec } from './state-codec.ts';
export { formatKey, parseKey, type StateKey } from './state-key.ts';
export { StoredState, type StoredStateOptions } from './stored-state.ts';
