import { fileURLToPath } from 'node:url';
import { formatSubject } from '../../src/gateway/nats/index.ts';
import { availablePeers, eventually, type GatewayProcess, Peer, skipWithout } from '../../src/kit/testkit/index.ts';
import { natsHeaders, Rig } from '../gateway/rig.ts';
import { addressesIn, PATIENCE } from './hybrid-system.ts';
import { KotlinNode, type Producer } from './kotlin/kotlin-node.ts';

/** Kinds of Kotlin nodes. The method and the type of its argument must match proto/hello.proto of interop/kotlin. */
const KINDS = {
  Hello: { method: 'SayHello', type: 'hello.HelloRequest' },
  Counter: { method: 'Increment', type: 'hello.Add' },
  Recorder: { method: 'Record', type: 'hello.Add' },
} as const;
type Kind = keyof typeof KINDS;
type Json = Readonly<Record<string, unknown>>;

/** A process with protoactor-kotlin, or its simulation. */
export interface KotlinProcess {
  readonly address: string;
  /** @throws if the actor does not reply */
  ask(address: string, id: string, type: string, json: Json): Promise<Json>;
  /** One actor sends the messages `Add` with 1, 2, 3, … Returns the values of the replies in the order of arrival. */
  addAll(address: string, id: string, count: number): Promise<readonly number[]>;
  /** The values that each actor of kind `Recorder` received, in order. */
  recorded(): Promise<readonly (readonly number[])[]>;
  /** Ends the process like `kill -9`. */
  kill(): Promise<unknown>;
}

/** Starts a node. Port 0 is any free port. */
export type StartKotlin = (port: number) => Promise<KotlinProcess>;

const adding =
  (next: (total: number, delta: number) => number): Producer =>
  () => {
    let value = 0;
    return ({ data }) => {
      value = next(value, data['delta'] as number);
      return { typeName: 'hello.Total', data: { value } };
    };
  };
const kinds: Readonly<Record<Kind, Producer>> = {
  Hello:
    () =>
    ({ data }) => ({ typeName: 'hello.HelloResponse', data: { message: `Hello ${data['name']} from kotlin` } }),
  Counter: adding((total, delta) => total + delta),
  Recorder: adding((count) => count + 1),
};

const startSimulated: StartKotlin = async (port) => {
  const node = await KotlinNode.start({ port, kinds });
  let callers = 0;
  return {
    address: node.address,
    ask: async (address, id, type, json) => (await node.ask(address, id, type, json)).data,
    addAll: async (address, id, count) => {
      const caller = `caller-${++callers}`;
      node.spawn(caller, () => () => undefined);
      for (let delta = 1; delta <= count; delta++) node.tell(address, id, 'hello.Add', { delta }, caller);
      await eventually(() => node.receivedBy(caller).length === count);
      return node.receivedBy(caller).map(({ data }) => data['value'] as number);
    },
    recorded: async () => {
      const recorders = node.spawned.filter(({ kind }) => kind === 'Recorder');
      const added = recorders.map(({ id }) => node.receivedBy(id).filter(({ typeName }) => typeName === 'hello.Add'));
      return added.map((messages) => messages.map(({ data }) => data['delta'] as number));
    },
    kill: () => node.kill(),
  };
};

const startReal: StartKotlin = async (port) => {
  const peer = await Peer.start({ kind: 'kotlin', consulUrl: 'none', kinds: Object.keys(kinds), flags: ['--port', String(port)] });
  const { address } = await peer.ready;
  return {
    address,
    ask: async (to, id, type, json) => (await peer.call<{ json: Json }>('ask', { address: to, id, type, json })).json,
    addAll: async (to, id, count) => {
      const fields = { address: to, id, type: 'hello.Add', field: 'delta', count, timeoutMs: 15_000 };
      return (await peer.call<{ json: Json }[]>('ask-many', fields)).map(({ json }) => Number(json['value']));
    },
    recorded: async () => Object.values(await peer.call<Record<string, number[]>>('recorded')),
    kill: () => peer.kill9(),
  };
};

export const kotlinNodes: readonly { readonly name: string; readonly absent: string | false; readonly start: StartKotlin }[] = [
  { name: 'simulated', absent: false, start: startSimulated },
  { name: 'real', absent: skipWithout('kotlin'), start: startReal },
];

/** The clusters of the other languages. */
export const clusters = availablePeers(['csharp', 'go-s']).map(({ kind, absent }) => ({
  name: kind === 'csharp' ? 'csharp' : 'go',
  kind,
  skip: absent ?? false,
}));

/** Calls an actor on a Kotlin node. @param timeoutMs ignored for HTTP. @default 5000 @throws if the call fails */
export type Caller = (kind: Kind, identity: string, json: Json, timeoutMs?: number) => Promise<Json>;

/** A gateway with Kotlin nodes, one C# member and one Go member. The Kotlin kinds and those of the members are offered to each other. */
export class KotlinSystem {
  /** By name: `nats`, `http`, `csharp` and `go`. The last two are missing if the peer is not available. */
  readonly callers: Readonly<Record<string, Caller>>;
  /** The C# and the Go member, by name. */
  readonly members: ReadonlyMap<string, Peer>;
  readonly #rig: Rig;
  readonly #start: StartKotlin;
  readonly #nodes = new Map<string, KotlinProcess>();
  #gateway: GatewayProcess;
  #connection = '';

  private constructor(rig: Rig, members: ReadonlyMap<string, Peer>, gateway: GatewayProcess, start: StartKotlin) {
    this.#rig = rig;
    this.members = members;
    this.#gateway = gateway;
    this.#start = start;
    const ofMembers = [...members].map(([name, member]): [string, Caller] => [name, (...call) => callFrom(member, ...call)]);
    this.callers = {
      nats: (...call) => this.#callOverNats(...call),
      http: (kind, identity, json) => this.#callOverHttp(kind, identity, json),
      ...Object.fromEntries(ofMembers),
    };
  }

  static async start(start: StartKotlin): Promise<KotlinSystem> {
    const rig = await Rig.start();
    const available = clusters.filter(({ skip }) => !skip);
    const startMember = async ({ name, kind }: (typeof clusters)[number]) =>
      [name, await rig.peer(kind, name, { kinds: ['Hello', 'Counter'] })] as const;
    const names = available.map(({ name }) => name);
    const [gateway, ...members] = await Promise.all([rig.gatewayProcess(configOf(rig, names)), ...available.map(startMember)]);
    const system = new KotlinSystem(rig, new Map(members), gateway, start);
    await system.startNode('first');
    return system;
  }

  node(name = 'first'): KotlinProcess {
    return this.#nodes.get(name)!;
  }

  /** Starts a Kotlin node, and registers it in Consul like its service definition. A node that has ended is replaced. */
  async startNode(name: string, port = 0): Promise<KotlinProcess> {
    const node = await this.#start(port);
    this.#nodes.set(name, node);
    const service = {
      ID: name,
      Name: 'kotlin',
      Address: '127.0.0.1',
      Port: Number(node.address.split(':')[1]),
      Tags: Object.keys(KINDS),
      Check: { TCP: node.address, Interval: '1s', Status: 'passing' },
    };
    const response = await fetch(`${this.#rig.consul.url}/v1/agent/service/register`, { method: 'PUT', body: JSON.stringify(service) });
    if (!response.ok) throw new Error(await response.text());
    return node;
  }

  /** The address that Kotlin nodes use. They never connect again to an address that they lost (kotlin.md §2). */
  get gatewayAddress(): string {
    return `${this.#gateway.addresses.memberships['kotlin']}${this.#connection}`;
  }

  /** Stops the gateway with SIGTERM, and starts it again on the same ports. Resolves when the members list it. */
  async restartGateway(): Promise<void> {
    const { memberships } = this.#gateway.addresses;
    await this.#gateway.stop();
    this.#gateway = await this.#rig.gatewayProcess(configOf(this.#rig, [...this.members.keys()], memberships));
    this.#connection = '#2';
    for (const [name, member] of this.members)
      await eventually(async () => (await addressesIn(member)).includes(memberships[name]!), PATIENCE);
  }

  /** Publishes a call to a Kotlin actor over NATS, without a reply. */
  publish(kind: Kind, identity: string, json: Json): void {
    this.#rig.nats.publish(...natsCall(kind, identity, json));
  }

  /** Returns the address of the node that runs an actor. */
  async locate(kind: Kind, identity: string): Promise<string | undefined> {
    const response = await fetch(this.#url(`grains/${kind}/${identity}`), { headers: MEMBERSHIP });
    return ((await response.json()) as { pid: { address: string } | null }).pid?.address;
  }

  /** Returns the addresses of all members that the gateway lists. */
  async addressesInGateway(): Promise<readonly string[]> {
    const response = await fetch(this.#url('members'));
    return ((await response.json()) as { address: string }[]).map(({ address }) => address);
  }

  async close(): Promise<void> {
    await Promise.all([this.#rig.close(), ...[...this.#nodes.values()].map((node) => node.kill())]);
  }

  async #callOverNats(kind: Kind, identity: string, json: Json, timeoutMs = 5000): Promise<Json> {
    const [subject, body, options] = natsCall(kind, identity, json);
    const reply = await this.#rig.nats.request(subject, body, { ...options, timeout: timeoutMs });
    const error = reply.headers?.get('Nats-Service-Error');
    if (error) throw new Error(error);
    return reply.json<Json>();
  }

  async #callOverHttp(kind: Kind, identity: string, json: Json): Promise<Json> {
    const response = await fetch(this.#url(`grains/${kind}/${identity}/${KINDS[kind].method}`), {
      method: 'POST',
      headers: { ...MEMBERSHIP, 'Content-Type': 'application/json' },
      body: JSON.stringify(json),
    });
    if (!response.ok) throw new Error(await response.text());
    return (await response.json()) as Json;
  }

  #url(path: string): string {
    return `http://${this.#gateway.addresses.http}/v1/${path}`;
  }
}

const MEMBERSHIP = { 'Grain-Membership': 'kotlin' };

function natsCall(kind: Kind, identity: string, json: Json) {
  return [
    formatSubject('grain', { kind, identity, method: KINDS[kind].method }),
    JSON.stringify(json),
    { headers: natsHeaders(MEMBERSHIP) },
  ] as const;
}

async function callFrom(peer: Peer, kind: Kind, identity: string, json: Json, timeoutMs = 5000): Promise<Json> {
  const call = { kind: `kotlin.${kind}`, identity, type: KINDS[kind].type, json, timeoutMs };
  const reply = await peer.call<{ type: string; json: Json }>('request', call);
  if (!/^hello\.(HelloResponse|Total)$/.test(reply?.type)) throw new Error(JSON.stringify(reply));
  return reply.json;
}

function configOf(rig: Rig, names: readonly string[], listen: Readonly<Record<string, string>> = {}) {
  const common = (name: string) => rig.membership(name, { listen: listen[name] ?? '127.0.0.1:0' });
  return {
    memberships: [
      { ...common('kotlin'), dialect: 'classic', lookup: 'spawn' },
      // The gateway can start before the C# member. It would then choose the default lookup, and later leave and join again.
      ...names.map((name) => ({ ...common(name), dialect: name, ...(name === 'csharp' && { lookup: 'partition-activator' }) })),
    ],
    nats: {},
    http: {},
    schemas: [fileURLToPath(new URL('../../interop/kotlin/src/main/proto', import.meta.url))],
    federation: names.flatMap((name) => [
      ...Object.keys(KINDS).map((kind) => ({ kind, from: 'kotlin', to: [name], as: `kotlin.${kind}` })),
      ...['Hello', 'Counter'].map((kind) => ({ kind, from: name, to: ['kotlin'], as: `${name}.${kind}` })),
    ]),
  };
}
