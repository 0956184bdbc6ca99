import type { Check } from '../../../src/gateway/doctor/check.ts';
import type { ConsulServer, Peer, PeerKind } from '../../../src/kit/testkit/index.ts';
import type { Cluster, ClusterOptions } from '../../../src/member/cluster/index.ts';
import { DEMO_SCHEMAS } from '../in-process.ts';
import { Rig } from '../rig.ts';

export const MANAGEMENT_TOKEN = '6f1c9b46-0000-4000-8000-000000000003';

export interface Healthy {
  readonly name: string;
  /** Why this system cannot be built here. */
  readonly skip?: string | false;
  /** Returns the configuration of the gateway. */
  build(system: TestSystem): Promise<object> | object;
}

/** A system with one fault. */
export interface Fault extends Healthy {
  /** Code of the check that finds the cause. */
  readonly code: string;
  /** What the first line of `protogate doctor` must contain. */
  readonly words: RegExp;
  /** What the remedy must contain. */
  readonly remedy?: RegExp;
  /** Replaces the check of the same code, if the real machine cannot have the fault. @param folder for files */
  readonly check?: (folder: string) => Check;
}

let clusters = 0;

/** Builds the clusters of one case. All cases use the same servers, and each has cluster names of its own. */
export class TestSystem extends Rig {
  /** A Consul server that requires tokens. */
  readonly withTokens: ConsulServer;

  constructor(servers: Rig, withTokens: ConsulServer) {
    super(servers);
    this.withTokens = withTokens;
  }

  /** A new name for a cluster. */
  name(): string {
    return `cluster-${++clusters}`;
  }

  /** A configuration without faults. */
  config(memberships: readonly object[], part: object = {}): object {
    return { memberships, schemas: [DEMO_SCHEMAS], ...part };
  }

  /** Starts a member in this process, with kinds that do nothing. */
  member(cluster: string, kinds: readonly string[], options: Partial<ClusterOptions> = {}): Promise<Cluster> {
    return this.join(cluster, { kinds: kinds.map((names) => ({ names, create: () => ({ receive() {} }) })), ...options });
  }

  /** Starts a member in another language, with the kind Hello and only these flags. */
  helloPeer(kind: PeerKind, cluster: string, ...flags: readonly string[]): Promise<Peer> {
    return this.peer(kind, cluster, { kinds: ['Hello'], flags });
  }

  /** Registers a Go member in Consul. Nobody needs to listen at its address. */
  async register(
    cluster: string,
    port: number,
    { id = `${cluster}-${port}`, Meta = { id }, ...record }: Record<string, unknown> = {},
  ): Promise<void> {
    const body = { ID: id, Name: cluster, Address: '127.0.0.1', Port: port, Tags: ['Hello', 'prototopic'], Meta, ...record };
    await this.put('agent/service/register', body);
    this.after(() => this.put(`agent/service/deregister/${body.ID}`));
  }

  async put(path: string, body?: object, url = this.consul.url, token?: string): Promise<unknown> {
    const headers = token === undefined ? {} : { 'x-consul-token': token };
    const response = await fetch(`${url}/v1/${path}`, { method: 'PUT', headers, ...(body && { body: JSON.stringify(body) }) });
    const text = await response.text();
    if (!response.ok) throw new Error(`${path}: ${text}`);
    return text && JSON.parse(text);
  }
}
