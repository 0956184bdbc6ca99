import { connect, headers, type NatsConnection } from 'nats';
import { ConsulServer, NatsServer } from '../../../src/kit/testkit/index.ts';
import type { Caller, Target } from './calls.ts';
import { CLUSTERS, type ClusterName, Gateway, Member, NO_REPLY, type Part, TIMEOUT_MS } from './parts.ts';

/** A C# and a Go cluster, each with a member in TypeScript, and gateways: one only calls, two are members of both clusters. */
export class System implements Target {
  readonly consul: ConsulServer;
  readonly nats: NatsServer;
  readonly members: readonly Member[];
  readonly gateways: readonly Gateway[];
  readonly #client: NatsConnection;
  readonly #throughNats: Caller = { name: 'NATS', add: (home, identity) => this.#addThroughNats(home, identity) };
  /**
   * The process that a fault has hit, until it is a member again. It makes no calls, because C# and Go members that were evicted while they
   * were frozen still call their own old actors.
   */
  hit: Part | undefined;

  private constructor(consul: ConsulServer, nats: NatsServer, client: NatsConnection) {
    this.consul = consul;
    this.nats = nats;
    this.#client = client;
    const servers = { consulUrl: consul.url, natsUrl: nats.url };
    this.members = [
      ...['csharp-1', 'csharp-2'].map((name) => new Member(name, 'csharp', 'csharp', consul.url)),
      ...['go-1', 'go-2'].map((name) => new Member(name, 'go-s', 'go', consul.url)),
      ...CLUSTERS.map((cluster) => new Member(`typescript-in-${cluster}`, 'protogate', cluster, consul.url)),
    ];
    this.gateways = [
      new Gateway('gateway-client', false, servers),
      new Gateway('gateway-member-1', true, servers),
      new Gateway('gateway-member-2', true, servers),
    ];
  }

  static async start(): Promise<System> {
    const [consul, nats] = await Promise.all([ConsulServer.start({ persistent: true }), NatsServer.start()]);
    const client = await connect({ servers: nats.url, maxReconnectAttempts: -1, reconnectTimeWait: 250 });
    const system = new System(consul, nats, client);
    await Promise.all(system.members.map((member) => member.start()));
    for (const gateway of system.gateways) await gateway.start();
    return system;
  }

  get parts(): readonly Part[] {
    return [...this.members, ...this.gateways];
  }

  /** A third of the calls come over NATS. */
  get callers(): readonly Caller[] {
    const members = this.members.filter((member) => member !== this.hit);
    return [...members, ...Array.from({ length: 3 }, () => this.#throughNats)];
  }

  /** Address of the member that hosts a counter, asked at a member of its cluster. */
  async whereIs(home: ClusterName, identity: string): Promise<string | undefined> {
    // Members of ours do not block their other lookups while they wait, as Go-S does.
    return this.members.findLast((member) => member.cluster === home && member !== this.hit)?.whereIs(identity);
  }

  /** Returns one line for each member that does not list exactly the running members, and for each gateway that is not ready. */
  async problems(): Promise<readonly string[]> {
    const parts = await Promise.all(this.parts.map(async (part) => ({ name: part.name, ids: await part.ids() })));
    const lists = this.members.map(async (member) => {
      const running = parts.map(({ name, ids }) => ({ name, id: ids[member.cluster] })).filter(({ id }) => id !== undefined);
      const listed = await member.listed();
      return [
        ...running.filter(({ id }) => !listed.includes(id!)).map(({ name }) => `${member.name} does not list ${name}`),
        ...listed.filter((id) => running.every((part) => part.id !== id)).map((id) => `${member.name} still lists ${id}, which has ended`),
      ];
    });
    const readiness = this.gateways.map(async (gateway) => {
      const problem = await gateway.problem();
      return problem === undefined ? [] : [`${gateway.name} is not ready: ${problem}`];
    });
    // While the client of the test reconnects, its library drops what it publishes.
    const client = this.#client.rtt().then(() => []);
    const results = await Promise.allSettled([...lists, ...readiness, client]);
    return results.flatMap((result) => (result.status === 'fulfilled' ? result.value : [String(result.reason)]));
  }

  /** See `Period`. */
  duplicatesOfCsharp(): readonly string[] {
    const csharp = this.members.filter(({ name }) => name.startsWith('csharp-'));
    const text = csharp.flatMap(({ process }) => process.log).join('\n');
    const found = text.matchAll(/Got duplicate activations of Counter\/(\S+): ([\d.:]+)\/\S+, ([\d.:]+)\//g);
    const hosts = csharp.map(({ address }) => address);
    return [...found].flatMap(([, identity, ...places]) => (places.every((place) => hosts.includes(place)) ? identity! : []));
  }

  async stop(): Promise<void> {
    await this.#client.close();
    await Promise.all(this.gateways.map((gateway) => gateway.leave()));
    await Promise.all(this.members.map((member) => member.leave()));
    for (const member of this.members) member.link?.close();
    await Promise.all([this.consul.stop(), this.nats.stop()]);
  }

  async #addThroughNats(home: ClusterName, identity: string): Promise<number> {
    const head = headers();
    head.set('Grain-Membership', home);
    head.set('Grain-Timeout', `${TIMEOUT_MS}`);
    // The machine can stall for 2 s, and then the error of the gateway is late.
    const options = { headers: head, timeout: TIMEOUT_MS * 1.5 };
    const reply = await this.#client.request(`grain.Counter.${identity}.Increment`, '{"delta":"1"}', options).catch((error: Error) => {
      throw new Error(`${NO_REPLY}: ${error.message}`);
    });
    const code = reply.headers?.get('Grain-Error');
    if (code) throw new Error(`${code} ${reply.headers?.get('Nats-Service-Error')}`);
    return Number(reply.json<{ value: string }>().value);
  }
}
