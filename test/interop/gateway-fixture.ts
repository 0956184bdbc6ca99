import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type Logger, silentLogger } from '../../src/common/logger.ts';
import type { GatewayConfig } from '../../src/gateway/config/index.ts';
import type { RunningGateway } from '../../src/gateway/contract.ts';
import { startGateway } from '../../src/gateway/gateway.ts';
import { loadConfig } from '../../src/gateway/load-config.ts';
import { availablePeers, ConsulServer, type MemberKind, NatsServer, Peer, skipWithout } from '../../src/kit/testkit/index.ts';
import { chooseSome } from '../chosen.ts';

export interface PeerGroup {
  readonly kind: MemberKind;
  /** Name of the membership, of the cluster and of the Consul service. */
  readonly name: string;
  readonly peers: Peer[];
}

const flags: Record<MemberKind, readonly string[]> = {
  csharp: ['--lookup', 'activator'],
  // With the default of 3 s, a short stall of the machine evicts a Go member permanently (go-s.md §4.2).
  'go-p': ['--ttl', '15s'],
  'go-p2': ['--ttl', '15s'],
  'go-s': ['--ttl', '15s'],
};

const leftOut = chooseSome(
  1,
  (['go-p', 'go-p2', 'go-s'] as const).filter((kind) => !skipWithout(kind)),
);
const peers = availablePeers().map(({ kind, absent }) => ({ kind, absent: absent ?? (leftOut(kind) || undefined) }));
/** The peers without a group, and the reasons. */
export const absent = peers.filter((peer) => peer.absent !== undefined);
export const noPeer = absent.length === peers.length && absent.map((peer) => `${peer.kind}: ${peer.absent}`).join('; ');

export function startPeer(consul: ConsulServer, { kind, name }: Pick<PeerGroup, 'kind' | 'name'>): Promise<Peer> {
  return Peer.start({ kind, cluster: name, consulUrl: consul.url, kinds: ['Hello', 'Counter', 'Failing', 'Slow'], flags: flags[kind] });
}

export interface GatewayFixture {
  readonly consul: ConsulServer;
  readonly nats: NatsServer;
  readonly groups: readonly PeerGroup[];
  readonly gateway: RunningGateway;
  /** Log lines of the gateway at the levels warn and error. */
  readonly log: string[];
  close(): Promise<void>;
}

interface Sections {
  readonly nats?: object;
  readonly [section: string]: unknown;
}

/** Returns additional configuration for the gateway. Called when the peers are running. */
export type ExtraConfig = (groups: readonly PeerGroup[]) => Promise<Sections>;

/**
 * Starts Consul, nats-server, `each` members of every available peer type, with one Consul service per type, and a gateway that joins all
 * of them.
 */
export async function startFixture(
  each: number,
  limits: object = {},
  extraConfig: ExtraConfig = async () => ({}),
): Promise<GatewayFixture> {
  const folder = await mkdtemp(join(tmpdir(), 'protogate-interop-'));
  const [consul, nats] = await Promise.all([ConsulServer.start(), NatsServer.start({ jetStream: true })]);
  const groups: PeerGroup[] = [];
  for (const { kind } of peers.filter((peer) => !absent.includes(peer))) {
    const group: PeerGroup = { kind, name: `${kind}-peers`, peers: [] };
    for (let i = 0; i < each; i++) group.peers.push(await startPeer(consul, group));
    groups.push(group);
  }
  await Promise.all(groups.flatMap(({ peers }) => peers.map((peer) => peer.ready)));
  const log: string[] = [];
  const config = await writeConfig(folder, consul, nats, groups, { limits, ...(await extraConfig(groups)) });
  const gateway = await startGateway(config, { logger: collecting(log), signal: new AbortController().signal });
  return {
    consul,
    nats,
    groups,
    gateway,
    log,
    close: async () => {
      await gateway.drain();
      await gateway.close();
      await Promise.all(groups.flatMap(({ peers }) => peers.map((peer) => peer.stop())));
      await Promise.all([consul.stop(), nats.stop()]);
      await rm(folder, { recursive: true, force: true });
    },
  };
}

async function writeConfig(
  folder: string,
  consul: ConsulServer,
  nats: NatsServer,
  groups: readonly PeerGroup[],
  sections: Sections,
): Promise<GatewayConfig> {
  const file = join(folder, 'gateway.json');
  const config = {
    memberships: groups.map(({ kind, name }) => ({
      name,
      dialect: kind === 'csharp' ? 'csharp' : 'go',
      cluster: name,
      listen: '127.0.0.1:0',
      provider: { consul: { url: consul.url } },
    })),
    http: { listen: '127.0.0.1:0' },
    schemas: [fileURLToPath(new URL('../../proto/demo', import.meta.url))],
    ...sections,
    nats: { url: nats.url, ...sections.nats },
  };
  await writeFile(file, JSON.stringify(config));
  return (await loadConfig({ file, env: {} })).config;
}

function collecting(log: string[]): Logger {
  const keep = (fields: object, message: string) =>
    void log.push(`${message} ${JSON.stringify(fields, (_, value) => (value instanceof Error ? value.message : value))}`);
  const logger: Logger = { ...silentLogger, warn: keep, error: keep, child: () => logger };
  return logger;
}
