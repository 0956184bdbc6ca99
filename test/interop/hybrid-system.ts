import type { DialectName } from '../../src/index.ts';
import { availablePeers, eventually, type GatewayProcess, type Peer } from '../../src/kit/testkit/index.ts';
import { chooseSome } from '../chosen.ts';
import { Rig } from '../gateway/rig.ts';
import { ZOO_SCHEMAS, zooKindOf } from './zoo.ts';

/** Hosted by every cluster. The other clusters have them under the names `<cluster>.<kind>`. */
const KINDS = ['Hello', 'Counter', 'Failing', 'Slow'] as const;

export const CLUSTERS = [
  { name: 'csharp-activator', kind: 'csharp', flags: ['--lookup', 'activator'] },
  { name: 'csharp-identity', kind: 'csharp', flags: ['--lookup', 'identity'] },
  // With the default of 3 s, Go members can be evicted when a gateway is frozen (go-s.md §4.2).
  { name: 'go-s', kind: 'go-s', flags: ['--ttl', '15s'] },
  { name: 'go-p2', kind: 'go-p2', flags: ['--ttl', '15s'] },
] as const;

/** A cluster without members of its own, with the language of the last cluster. The gateways offer the kinds of the first one there. */
export const EMPTY_CLUSTER = 'empty';

export const PATIENCE = { timeoutMs: 60_000 };

export const absentPeers = availablePeers(['csharp', 'go-s', 'go-p2']).filter(({ absent }) => absent !== undefined);

const csharpLeftOut = chooseSome(1, ['csharp-activator', 'csharp-identity']);
const goLeftOut = chooseSome(1, absentPeers.length === 0 ? ['go-s', 'go-p2'] : []);

/** Tells why a cluster is left out. */
export const leftOut = (name: string) => csharpLeftOut(name) || goLeftOut(name);

const available = CLUSTERS.filter(({ name, kind }) => absentPeers.every((peer) => peer.kind !== kind) && !leftOut(name));

/** The first cluster of C# hosts Keeper, and the last cluster of Go hosts Feeder. */
const zooHomes = [available.find(({ kind }) => kind === 'csharp'), available.findLast(({ kind }) => kind !== 'csharp')];
export const ZOO = zooHomes.flatMap((home) => (home ? [{ home: home.name, ...zooKindOf(home.kind) }] : []));
const hostedZoo = ZOO.filter(({ skip }) => !skip);

export const tooFewClusters = available.length < 2 && absentPeers.map(({ kind, absent }) => `${kind}: ${absent}`).join('; ');

export interface Reply {
  readonly type: string;
  readonly json: Readonly<Record<string, unknown>>;
}

export interface Call {
  readonly kind: (typeof KINDS)[number];
  readonly identity: string;
  readonly type: string;
  readonly json?: object;
  readonly method?: number;
  /** Sends the message itself, without the envelope of generated clients. */
  readonly raw?: boolean;
  /** @default 5000, as in the libraries */
  readonly timeoutMs?: number;
}

/** Two members of one language. */
export class PeerCluster {
  readonly name: string;
  readonly dialect: DialectName;
  readonly peers: readonly [Peer, Peer];
  #calls = 0;

  constructor(name: string, peers: readonly [Peer, Peer]) {
    this.name = name;
    this.dialect = peers[0].kind === 'csharp' ? 'csharp' : 'go';
    this.peers = peers;
  }

  /** Name of a kind of `home` in this cluster. */
  nameOf(home: PeerCluster, kind: string): string {
    return home === this ? kind : `${home.name}.${kind}`;
  }

  /** Calls an actor of `home`. The members take turns. */
  request(home: PeerCluster, { kind, type, ...call }: Call): Promise<Reply> {
    const peer = this.peers[this.#calls++ % 2]!;
    return peer.call('request', { ...call, kind: this.nameOf(home, kind), type: `hello.${type}` });
  }

  /** Adds 1 to a counter of `home` and returns its new value. */
  async increment(home: PeerCluster, identity: string, timeoutMs?: number): Promise<number> {
    const { type, json } = await this.request(home, {
      ...{ kind: 'Counter', identity, type: 'Add', json: { delta: 1 } },
      ...(timeoutMs === undefined ? {} : { timeoutMs }),
    });
    if (type !== 'hello.Total') throw new Error(JSON.stringify(json));
    return Number(json['value']);
  }

  /** Returns the value of a counter of this cluster. */
  async valueOf(identity: string): Promise<number> {
    const { json } = await this.request(this, { kind: 'Counter', identity, type: 'Empty', method: 1 });
    return Number(json['value'] ?? 0);
  }
}

export interface ClusterPair {
  readonly caller: PeerCluster;
  readonly home: PeerCluster;
}

/** Clusters of all languages in one Consul, and gateways that offer the kinds of each cluster in all others. */
export class HybridSystem {
  readonly clusters: readonly PeerCluster[];
  readonly pairs: readonly ClusterPair[];
  readonly #rig: Rig;

  private constructor(rig: Rig, clusters: readonly PeerCluster[]) {
    this.#rig = rig;
    this.clusters = clusters;
    this.pairs = clusters.flatMap((caller) => clusters.filter((other) => other !== caller).map((home) => ({ caller, home })));
  }

  static async start(): Promise<HybridSystem> {
    const rig = await Rig.start();
    const clusters = available.map(async ({ name, kind, flags }) => {
      const kinds = [...KINDS, ...hostedZoo.filter(({ home }) => home === name).map(({ hosted }) => hosted)];
      const start = () => rig.peer(kind, name, { kinds, flags });
      return new PeerCluster(name, await Promise.all([start(), start()]));
    });
    return new HybridSystem(rig, await Promise.all(clusters));
  }

  /** Starts a gateway and waits until all peers list it. */
  async startGateway(): Promise<GatewayProcess> {
    const gateway = await this.#rig.gatewayProcess(this.#config());
    await eventually(async () => (await this.countPeersThatList(gateway)) === this.clusters.length * 2, PATIENCE);
    return gateway;
  }

  /** Starts a gateway that cannot offer all its kinds. */
  startIncompleteGateway(): Promise<GatewayProcess> {
    return this.#rig.gatewayProcess(this.#config(), false);
  }

  async countPeersThatList({ addresses }: GatewayProcess): Promise<number> {
    const lists = this.clusters.flatMap(({ name, peers }) =>
      peers.map(async (peer) => (await addressesIn(peer)).includes(addresses.memberships[name]!)),
    );
    return (await Promise.all(lists)).filter(Boolean).length;
  }

  /** Starts a member in the empty cluster. */
  joinEmptyCluster(kinds: readonly string[]): Promise<Peer> {
    const { kind, flags } = available.at(-1)!;
    return this.#rig.peer(kind, EMPTY_CLUSTER, { kinds, flags });
  }

  close(): Promise<void> {
    return this.#rig.close();
  }

  #config() {
    const [first, last] = [this.clusters[0]!, this.clusters.at(-1)!];
    const names = this.clusters.map(({ name }) => name);
    const contentType = 'application/protobuf';
    return {
      memberships: [...this.clusters, { name: EMPTY_CLUSTER, dialect: last.dialect }].map(({ name, dialect }) =>
        this.#rig.membership(name, { dialect }),
      ),
      schemas: [ZOO_SCHEMAS],
      nats: {},
      http: {},
      federation: [
        ...names.flatMap((from) => KINDS.map((kind) => ({ kind, from, to: names.filter((name) => name !== from), as: `${from}.${kind}` }))),
        ...KINDS.map((kind) => ({ kind, from: first.name, to: [EMPTY_CLUSTER], as: kind })),
        ...hostedZoo.map(({ service, home }) => ({ kind: service, from: home, to: names.filter((name) => name !== home) })),
      ],
      // Each direction has its own topic. Otherwise the messages would loop.
      routes: [
        { topic: 'prices', subject: 'topics.prices', membership: first.name, contentType },
        { subject: 'topics.prices', topic: 'prices', membership: last.name },
        { topic: 'orders', subject: 'topics.orders', membership: last.name, contentType },
        { subject: 'topics.orders', topic: 'orders', membership: first.name },
      ],
      limits: { drainTimeout: '25s' },
    };
  }
}

/** Addresses of the members that a peer lists. */
export async function addressesIn(peer: Peer): Promise<readonly string[]> {
  const { members } = await peer.call<{ members: readonly { host: string; port: number }[] }>('members');
  return members.map(({ host, port }) => `${host}:${port}`);
}

/** Runs `task` for each number below `count`, `width` tasks at a time. */
export async function inParallel(count: number, width: number, task: (index: number) => Promise<void>): Promise<void> {
  let next = 0;
  const work = async () => {
    while (next < count) await task(next++);
  };
  await Promise.all(Array.from({ length: width }, work));
}
