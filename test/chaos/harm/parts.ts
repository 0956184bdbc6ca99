import { join } from 'node:path';
import { PACKAGE_FOLDER } from '../../../src/common/package.ts';
import { freePort, GatewayProcess, type ManagedProcess, Peer, type PeerKind } from '../../../src/kit/testkit/index.ts';
import type { Caller, LostCall } from './calls.ts';
import { Link } from './link.ts';

/** The callers wait longer than the libraries, which send a call again after 5 s. */
export const TIMEOUT_MS = 8000;
/** The error of a NATS call that no gateway has replied to. */
export const NO_REPLY = 'no reply from any gateway';

export const CLUSTERS = ['csharp', 'go'] as const;
export type ClusterName = (typeof CLUSTERS)[number];

/**
 * Members must be absent for this long until they are evicted. A stall of a busy machine is shorter. The heartbeat of Go members has a limit
 * of 20 s, so a freeze for 25 s evicts every member.
 */
const TTL_S = 15;

/** A process of the system. A fault can hit it. */
export interface Part {
  readonly name: string;
  readonly process: ManagedProcess;
  start(): Promise<void>;
  /** Leaves the clusters and ends. */
  leave(): Promise<unknown>;
  /** Whether a fault of this process can be the reason for the loss of a call. */
  explains(call: LostCall): boolean;
  /** Ids of its own entries in the member lists, by cluster. Empty for a client. */
  ids(): Promise<Partial<Record<ClusterName, string>>>;
}

interface MemberRow {
  readonly id: string;
  readonly address: string;
  readonly membership: ClusterName;
  readonly self: boolean;
}

/** A member in C#, Go or TypeScript that hosts counters. */
export class Member implements Part, Caller {
  readonly name: string;
  readonly cluster: ClusterName;
  readonly #kind: PeerKind;
  readonly #consulUrl: string;
  /** If set, other processes reach the member through this proxy. */
  link: Link | undefined;
  address = '';
  #id = '';
  #peer: Peer | undefined;

  constructor(name: string, kind: PeerKind, cluster: ClusterName, consulUrl: string) {
    this.name = name;
    this.#kind = kind;
    this.cluster = cluster;
    this.#consulUrl = consulUrl;
  }

  get process(): ManagedProcess {
    return this.#peer!.process;
  }

  async start(): Promise<void> {
    const flags: string[] = [];
    if (this.#kind === 'protogate') flags.push('--dialect', this.cluster);
    if (this.#kind === 'csharp') flags.push('--consul-ttl', `${TTL_S * 1000}`);
    if (this.#kind === 'go-s') flags.push('--ttl', `${TTL_S}s`);
    if (this.cluster === 'csharp') flags.push('--lookup', 'identity');
    if (this.name.endsWith('-1')) {
      this.link?.close();
      const port = await freePort();
      this.link = await Link.to(port);
      // The last value of a flag counts.
      flags.push('--port', `${port}`, '--advertise', `127.0.0.1:${this.link.port}`);
    }
    this.#peer = await Peer.start({
      ...{ kind: this.#kind, cluster: this.cluster, consulUrl: this.#consulUrl, kinds: ['Counter'], flags },
    });
    ({ address: this.address, memberId: this.#id } = await this.#peer.ready);
  }

  leave(): Promise<unknown> {
    return this.#peer!.stop();
  }

  /** Calls from its cluster and to its cluster. The gateways always reply to NATS callers. */
  explains({ caller, home, reason }: LostCall): boolean {
    return [caller.cluster, home].includes(this.cluster) && !reason.startsWith(NO_REPLY);
  }

  async ids() {
    return { [this.cluster]: this.#id };
  }

  /** Ids in the member list of this member. */
  async listed(): Promise<readonly string[]> {
    const { members } = await this.#peer!.call<{ members: readonly { id: string }[] }>('members');
    return members.map(({ id }) => id);
  }

  async add(home: ClusterName, identity: string): Promise<number> {
    const kind = home === this.cluster ? 'Counter' : `${home}.Counter`;
    const fields = { kind, identity, type: 'hello.Add', json: { delta: 1 }, timeoutMs: TIMEOUT_MS };
    const { type, json } = await this.#peer!.call<{ type: string; json: Record<string, string> }>('request', fields, TIMEOUT_MS * 2);
    // The text of an error is in `err` in C#, and in `message` in Go.
    if (type !== 'hello.Total') throw new Error(json['err'] ?? json['message']);
    return Number(json['value']);
  }

  /** Address of the member that hosts a counter of this cluster. */
  async whereIs(identity: string): Promise<string | undefined> {
    return (await this.#peer!.call<{ address: string } | null>('where', { kind: 'Counter', identity }))?.address;
  }
}

/** `protogate up` in both clusters, as a client, or as a member that makes the counters of each cluster available in the other one. */
export class Gateway implements Part {
  readonly name: string;
  readonly #isMember: boolean;
  readonly #servers: { readonly consulUrl: string; readonly natsUrl: string };
  #ports: readonly [number, number] | undefined;
  #gateway: GatewayProcess | undefined;

  constructor(name: string, isMember: boolean, servers: { readonly consulUrl: string; readonly natsUrl: string }) {
    this.name = name;
    this.#isMember = isMember;
    this.#servers = servers;
  }

  get process(): ManagedProcess {
    return this.#gateway!.process;
  }

  /** Always uses the same addresses, like a gateway that a service manager restarts. */
  async start(): Promise<void> {
    this.#ports ??= [await freePort(), await freePort()];
    this.#gateway = await GatewayProcess.start({
      memberships: CLUSTERS.map((name, i) => ({
        ...{
          name,
          dialect: name,
          cluster: name,
          listen: `127.0.0.1:${this.#ports![i]}`,
          provider: { consul: { url: this.#servers.consulUrl } },
        },
        ...(this.#isMember ? { memberTtl: `${TTL_S}s` } : {}),
      })),
      nats: { url: this.#servers.natsUrl },
      http: { listen: '127.0.0.1:0' },
      schemas: [join(PACKAGE_FOLDER, 'proto/demo')],
      federation: this.#isMember
        ? [
            { kind: 'Counter', from: 'csharp', to: ['go'], as: 'csharp.Counter' },
            { kind: 'Counter', from: 'go', to: ['csharp'], as: 'go.Counter' },
          ]
        : [],
    });
  }

  leave(): Promise<unknown> {
    return this.#gateway!.stop();
  }

  /** A client cannot disturb the calls of others. */
  explains({ caller }: LostCall): boolean {
    return this.#isMember || caller.cluster === undefined;
  }

  async ids() {
    if (!this.#isMember) return {};
    const rows = (await (await this.#get('v1/members')).json()) as MemberRow[];
    return Object.fromEntries(rows.filter(({ self }) => self).map(({ membership, id }) => [membership, id]));
  }

  /** Undefined if the gateway is ready. */
  async problem(): Promise<string | undefined> {
    const response = await this.#get('readyz');
    return response.ok ? undefined : response.text();
  }

  #get(path: string): Promise<Response> {
    return fetch(`http://${this.#gateway!.addresses.http}/${path}`, { signal: AbortSignal.timeout(5000) });
  }
}
