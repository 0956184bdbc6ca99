import { elapse } from '../elapse.ts';
import { CONSUL_HOST } from '../network.ts';
import type { Node, System } from './system.ts';

/** A gateway is evicted after 10 s without Consul. An outage lasts for some calls after that. */
const OUTAGE_MS = 14_000;

/** Breaks something, and repairs it again. `gateway` is a random one. */
type Fault = (system: System, gateway: Node) => Promise<void>;

/** Faults that need no network namespaces. */
export const PROCESS_FAULTS = {
  async kill(system, gateway) {
    await system.processOf(gateway).kill();
    await system.startGateway(gateway);
  },
  /** The others take the actors over. */
  pause: (system, gateway) => freeze(system, gateway, OUTAGE_MS),
  /** The gateway stays a member, but C# sends its requests again. */
  'short-pause': (system, gateway) => freeze(system, gateway, 6000),
  async join(system) {
    await system.startGateway(system.spare);
    await elapse(3000, 'the new gateway hosts actors');
    await system.processOf(system.spare).stop();
  },
  /** The worst case: a gateway has the same store and the same callers as the others, but another Consul. So it activates each actor again. */
  async 'split-brain'(system) {
    await system.startGateway(system.spare, true);
    await elapse(6000, 'each actor is active twice');
    await system.processOf(system.spare).stop();
  },
  async 'rolling-restart'(system) {
    for (const gateway of system.gateways) {
      await system.processOf(gateway).stop();
      await system.startGateway(gateway);
    }
  },
  async 'kill-leader'(system) {
    const { server } = await system.leader();
    await server.kill();
    await elapse(OUTAGE_MS, 'the other servers elect a leader');
    await server.restart();
  },
} satisfies Record<string, Fault>;

export const PARTITIONS = {
  'cut-consul': (system, gateway) => cut(system, gateway, [{ host: CONSUL_HOST }]),
  'cut-members': (system, gateway) => cut(system, gateway, [...system.gateways, ...system.peers]),
  'cut-nats': (system, gateway) => cut(system, gateway, system.servers),
  /** The gateway still has its callers and its store. */
  isolate: (system, gateway) => cut(system, gateway, [{ host: CONSUL_HOST }, ...system.gateways, ...system.peers]),
  /** One gateway does not learn of a new member, so both host the same actors. */
  async 'unseen-join'(system, gateway) {
    await Promise.all([PROCESS_FAULTS.join(system), cut(system, gateway, [{ host: CONSUL_HOST }, system.spare])]);
  },
  /** The old leader still has its clients. */
  'split-nats': async (system) => cut(system, await system.leader(), system.servers),
} satisfies Record<string, Fault>;

export const FAULTS: Readonly<Record<FaultName, Fault>> = { ...PROCESS_FAULTS, ...PARTITIONS };
export type FaultName = keyof typeof PROCESS_FAULTS | keyof typeof PARTITIONS;

async function freeze(system: System, gateway: Node, ms: number): Promise<void> {
  system.processOf(gateway).signal('SIGSTOP');
  await elapse(ms, 'the gateway is frozen');
  system.processOf(gateway).signal('SIGCONT');
}

async function cut(system: System, { host }: Node, others: readonly { readonly host: string }[]): Promise<void> {
  const hosts = others.map((other) => other.host).filter((other) => other !== host);
  await system.network!.cut(host, hosts);
  await elapse(OUTAGE_MS, 'the network is cut');
  await system.network!.heal();
}
