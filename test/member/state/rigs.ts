import { silentLogger } from '../../../src/common/logger.ts';
import { NatsConnection } from '../../../src/gateway/nats/index.ts';
import { NatsStore, type NatsStoreOptions } from '../../../src/gateway/nats/nats-store.ts';
import { ConsulServer, eventually, NatsServer } from '../../../src/kit/testkit/index.ts';
import { ConsulStore, MemoryStore } from '../../../src/member/state/index.ts';
import { startCluster } from '../../gateway/streams/nats-cluster.ts';
import { freshKey, type StoreRig } from './compliance.ts';
import { consulFaults, natsFaults } from './faults.ts';

const TIMEOUT_MS = 60_000;
/** Short, so that tests with a frozen server are fast. */
const SHORT_TIMEOUT_MS = 1000;

export async function memoryRig(): Promise<StoreRig> {
  const store = new MemoryStore();
  return { store, other: store, maxStateBytes: 1024 ** 2, async close() {} };
}

export async function natsRig(options: Partial<NatsStoreOptions> = {}): Promise<StoreRig> {
  const server = await NatsServer.start({ jetStream: true });
  const connections = [0, 1].map(
    (i) => new NatsConnection({ url: server.url, name: `store-${i}`, logger: silentLogger, maxBackoffMs: 200 }),
  );
  const close = async () => {
    await Promise.all(connections.map((connection) => connection.close()));
    await server.stop();
  };
  try {
    const open = (connection: NatsConnection, timeoutMs: number) => NatsStore.open({ connection, bucket: 'state', timeoutMs, ...options });
    const [store, other] = (await Promise.all(connections.map((connection) => open(connection, TIMEOUT_MS)))) as [NatsStore, NatsStore];
    const shortTimeout = await eventually(() => open(connections[0]!, SHORT_TIMEOUT_MS), { timeoutMs: TIMEOUT_MS });
    return { store, other, shortTimeout, server, faults: natsFaults(connections[0]!), maxStateBytes: 1024 ** 2 - 256, close };
  } catch (error) {
    await close();
    throw error;
  }
}

/** Three servers. Each store uses another one. */
export async function natsClusterRig(): Promise<StoreRig & { readonly servers: readonly NatsServer[] }> {
  const servers = await startCluster();
  const open = (timeoutMs: number) =>
    servers.map(({ url }) => new NatsStore({ url, bucket: 'state', replicas: 3, timeoutMs, logger: silentLogger }));
  // A server does not reply to a request that arrives before there is a leader.
  const [probes, stores] = [open(3000), open(TIMEOUT_MS)];
  const close = async () => {
    for (const store of [...probes, ...stores]) store.close();
    await Promise.all(servers.map((server) => server.stop()));
  };
  try {
    for (const store of probes) await eventually(() => store.load(freshKey()).then(() => true), { timeoutMs: TIMEOUT_MS });
    return { store: stores[0]!, other: stores[1]!, servers, maxStateBytes: 1024 ** 2 - 256, close };
  } catch (error) {
    await close();
    throw error;
  }
}

export async function consulRig(): Promise<StoreRig> {
  const server = await ConsulServer.start({ persistent: true });
  const stores = [TIMEOUT_MS, TIMEOUT_MS, SHORT_TIMEOUT_MS].map((timeoutMs) => new ConsulStore({ url: server.url, timeoutMs }));
  const [store, other, shortTimeout] = stores as [ConsulStore, ConsulStore, ConsulStore];
  const { faults, closeFaults } = await consulFaults(server.url);
  const close = async () => {
    for (const each of stores) each.close();
    closeFaults();
    await server.stop();
  };
  return { store, other, shortTimeout, server, faults, maxStateBytes: 380 * 1024, close };
}

export const rigs = { memory: memoryRig, 'NATS KV': natsRig, 'Consul KV': consulRig } as const;
