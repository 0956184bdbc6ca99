import { readFileSync } from 'node:fs';
import { ActorSystem, Cluster, ClusterTopology, consul, csharp, type Dialect, go, type PID, Remote, type Transport } from 'protogate';
import { type Emit, namedActors } from './actors.ts';
import type { PeerOptions } from './flags.ts';
import { kindsNamed } from './grains.ts';
import { stderrLogger } from './logger.ts';
import { HELLO_TYPES, topologyJson } from './messages.ts';

export interface PeerDependencies {
  /** Receives the events. */
  readonly emit: Emit;
  /** Transports the frames between nodes. @default gRPC */
  readonly transport?: Transport | undefined;
  /** @default the one that the options name */
  readonly dialect?: Dialect | undefined;
}

/** A running node: a member of a cluster, or with `--consul none` only an actor system that other nodes can reach. */
export interface PeerNode {
  readonly dialect: Dialect;
  readonly system: ActorSystem;
  readonly remote: Remote;
  readonly cluster: Cluster | undefined;
  readonly probe: PID;
  /** Leaves the cluster and stops the node. */
  stop(): Promise<void>;
}

/** Starts a node and emits `ready`. */
export async function startPeer(options: PeerOptions, dependencies: PeerDependencies): Promise<PeerNode> {
  const { emit, transport, dialect = { csharp, go }[options.dialect] } = dependencies;
  const { host, port, advertise, lookup, diagnostics } = options;
  const actors = namedActors(emit, dialect);
  const logger = stderrLogger(options.log);
  const remoteOptions = { host, port, diagnostics, kinds: actors, ...(advertise && { advertise }), ...(transport && { transport }) };

  let cluster: Cluster | undefined;
  let system: ActorSystem;
  let remote: Remote;
  if (options.consul === undefined) {
    system = new ActorSystem({ logger });
    remote = new Remote(system, { ...remoteOptions, peers: dialect.envelope });
    remote.guard.declareTypes(HELLO_TYPES);
    await remote.start();
  } else {
    cluster = new Cluster({
      dialect,
      cluster: options.cluster,
      provider: consul({ url: options.consul }),
      kinds: kindsNamed(options.kinds),
      hostTopics: true,
      types: HELLO_TYPES,
      remote: remoteOptions,
      logger,
      ...(lookup && { lookup }),
      onEvicted: () => void cluster?.leave(),
    });
    ({ system, remote } = cluster);
    system.eventStream.subscribe(ClusterTopology, (topology) => emit({ event: 'topology', ...topologyJson(topology) }));
    await cluster.listen();
  }
  // The PID of an actor needs the address of the node.
  const [probe] = (['probe', 'echo', 'blackhole'] as const).map((name) => system.root.spawnNamed(actors[name], name)) as [PID];
  await cluster?.join();
  emit({ event: 'ready', address: system.address, memberId: system.id, language: 'protogate', version: version(), dialect: dialect.name });
  const stop = async () => {
    if (cluster !== undefined) return cluster.leave();
    await remote.shutdown();
    await system.shutdown();
  };
  return { dialect, system, remote, cluster, probe, stop };
}

/** Version of the package that this program uses, which can be an installed release. */
function version(): string {
  const file = new URL('../package.json', import.meta.resolve('protogate'));
  return (JSON.parse(readFileSync(file, 'utf8')) as { readonly version: string }).version;
}
