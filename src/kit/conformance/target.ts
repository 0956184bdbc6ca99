import { randomBytes } from 'node:crypto';
import { createConnection } from 'node:net';
import { ProtogateError, toError } from '../../common/errors.ts';
import { dialectOf, type HealthEntry } from '../../member/providers/consul/entries.ts';
import { ConsulServer, eventually, Peer } from '../testkit/index.ts';
import { socketAddressOf } from './socket-address.ts';

/** What the kit needs of a `Peer`. */
export type Program = Pick<Peer, 'ready' | 'mark' | 'call' | 'waitFor' | 'kill9'> & {
  readonly process: Pick<Peer['process'], 'running' | 'exited'>;
};

/** A running node that is tested. */
export interface TestedNode {
  readonly address: string;
  /** Undefined if others have started the node. */
  readonly program?: Program;
  /** The kinds that it hosts, if they are known. */
  readonly kinds?: readonly string[];
  /** The flags of the program. */
  readonly flags?: string;
}

export interface ClusterName {
  readonly cluster: string;
  readonly consulUrl: string;
}

/** A tested node that is a member of a cluster. */
export interface TestedMember extends TestedNode, ClusterName {
  readonly dialect: 'csharp' | 'go';
}

/** What the kit tests. */
export interface Target {
  /** Returns the node for cases without a cluster. Starts it again if it has crashed. */
  node(): Promise<TestedNode>;
  /** Returns the node for cases with a cluster, or the reason why there is none. */
  member(): Promise<TestedMember | string>;
  /** Returns a target that starts more nodes of the same kind. `end` ends them too. Undefined for a node that is already running. */
  copy?(): Target;
  /** Ends all nodes that were started. Undefined for a node that is already running. */
  end?(): Promise<void>;
  /** Ends what was started. */
  close(): Promise<void>;
}

export interface RunningTargetOptions {
  readonly address?: string | undefined;
  readonly cluster?: string | undefined;
  readonly consulUrl?: string | undefined;
}

/**
 * A node that is already running.
 * @throws UNREACHABLE if Consul does not reply, or lists no such member
 */
export async function runningTarget({ address, cluster, consulUrl }: RunningTargetOptions): Promise<Target> {
  if (cluster === undefined || consulUrl === undefined) {
    return {
      node: async () => ({ address: address! }),
      member: async () => 'needs a cluster: pass --consul and --cluster',
      close: async () => {},
    };
  }
  const find = async (wanted: string | undefined) => {
    const members = await membersIn({ cluster, consulUrl });
    const found = members.find((member) => member.address === (wanted ?? member.address));
    if (found !== undefined) return found;
    const listed = members.map((member) => member.address).join(', ') || 'no member';
    const missing = wanted === undefined ? '' : `, not ${wanted}`;
    throw new ProtogateError('UNREACHABLE', `Consul at ${consulUrl} lists ${listed} for the service ${cluster}${missing}`);
  };
  const tested = await find(address);
  return { node: async () => tested, member: () => find(tested.address), close: async () => {} };
}

/** The members whose checks pass, sorted by address. @throws UNREACHABLE */
async function membersIn({ cluster, consulUrl }: ClusterName): Promise<readonly TestedMember[]> {
  const members = (await entriesIn({ cluster, consulUrl })).map((entry) => ({
    address: `${entry.Service.Address}:${entry.Service.Port}`,
    cluster,
    consulUrl,
    dialect: dialectOf(cluster, entry)?.name ?? 'go',
    kinds: entry.Service.Tags ?? [],
  }));
  return members.sort((a, b) => (a.address < b.address ? -1 : 1));
}

/** The entries of a service whose checks pass. @throws UNREACHABLE if Consul does not reply */
export async function entriesIn({ cluster, consulUrl }: ClusterName): Promise<readonly HealthEntry[]> {
  return (await callConsul(consulUrl, 'GET', `/v1/health/service/${encodeURIComponent(cluster)}?passing`)) as HealthEntry[];
}

/** Calls the HTTP API of Consul. @throws UNREACHABLE if Consul does not reply, or refuses the call */
export async function callConsul(consulUrl: string, method: 'GET' | 'PUT', path: string, body?: object): Promise<unknown> {
  try {
    const response = await fetch(`${consulUrl}${path}`, { method, ...(body && { body: JSON.stringify(body) }) });
    const text = await response.text();
    if (!response.ok) throw new Error(`status ${response.status}: ${text}`);
    return text === '' ? undefined : JSON.parse(text);
  } catch (error) {
    throw new ProtogateError('UNREACHABLE', `Consul at ${consulUrl}: ${toError(error).message}`, { cause: error });
  }
}

export interface ProgramOptions {
  readonly program: string;
  readonly args: readonly string[];
  /** @default a temporary agent, if Consul is installed */
  readonly consulUrl?: string | undefined;
}

/** What a target and its copies share. */
interface Started {
  /** All programs so far, also those that never became ready. */
  readonly programs: Peer[];
  consul?: Promise<ConsulServer> | undefined;
}

interface StartedNode extends TestedNode {
  readonly program: Peer;
  /** New for each program, because the entry of an earlier one can still exist. */
  readonly cluster: string;
}

const KINDS = ['Hello', 'Counter', 'Failing', 'Slow'];
/** How long Consul may take to list a program that is ready. */
const LISTED_MS = 5000;

/**
 * A program that the kit starts, and starts again after a crash. Cases without a cluster use a node of their own, because members may treat
 * strangers differently.
 */
export class ProgramTarget implements Target {
  readonly #options: ProgramOptions;
  readonly #started: Started;
  #node: StartedNode | undefined;
  #member: StartedNode | undefined;

  constructor(options: ProgramOptions, started: Started = { programs: [] }) {
    this.#options = options;
    this.#started = started;
  }

  copy(): Target {
    return new ProgramTarget(this.#options, this.#started);
  }

  async node(): Promise<TestedNode> {
    this.#node = await this.#running(this.#node, 'none');
    return this.#node;
  }

  async member(): Promise<TestedMember | string> {
    let { consulUrl } = this.#options;
    if (consulUrl === undefined) {
      try {
        this.#started.consul ??= ConsulServer.start();
        consulUrl = (await this.#started.consul).url;
      } catch (error) {
        // The next case tries again.
        this.#started.consul = undefined;
        return `needs Consul: pass --consul, or install it (${toError(error).message})`;
      }
    }
    const earlier = this.#member;
    this.#member = await this.#running(earlier, consulUrl);
    const { address, program, cluster } = this.#member;
    const find = async () => (await membersIn({ cluster, consulUrl })).find((member) => member.address === address);
    // A Go node is ready a second after its start, even if its check does not pass yet.
    if (this.#member !== earlier)
      await eventually(async () => !program.process.running || (await find()) !== undefined, { timeoutMs: LISTED_MS }).catch(() => {});
    const listed = await find();
    return listed === undefined
      ? `the node does not register in Consul as ${cluster}`
      : { ...listed, program, flags: this.#options.args.join(' ') };
  }

  async end(): Promise<void> {
    await Promise.all(this.#started.programs.map((program) => program.stop(3000)));
  }

  async close(): Promise<void> {
    await this.end();
    const server = await this.#started.consul?.catch(() => undefined);
    await server?.stop();
  }

  async #running(node: StartedNode | undefined, consulUrl: string): Promise<StartedNode> {
    if (node?.program.process.running) return node;
    const { program, args } = this.#options;
    const cluster = `conformance-${randomBytes(4).toString('hex')}`;
    const flags = ['--port', '0', '--cluster', cluster, '--consul', consulUrl, '--kinds', KINDS.join(',')];
    const peer = await Peer.run(program, [...args, ...flags]).catch((error: unknown) => {
      throw new ProtogateError('UNREACHABLE', `cannot start ${program}: ${toError(error).message}`, { cause: error });
    });
    this.#started.programs.push(peer);
    const { address } = await peer.ready.catch((error: unknown) => {
      throw new ProtogateError('UNREACHABLE', `${program} did not become ready: ${toError(error).message}`, { cause: error });
    });
    return { address, program: peer, cluster, kinds: KINDS };
  }
}

/** The IP address of this machine that a node sees. The node connects back to it. @throws UNREACHABLE */
export function localHostFor(address: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = createConnection(socketAddressOf(address), () => {
      const { localAddress = '127.0.0.1' } = socket;
      socket.destroy();
      resolve(localAddress.includes(':') ? `[${localAddress}]` : localAddress);
    });
    socket.once('error', (error) => reject(new ProtogateError('UNREACHABLE', `no node listens at ${address}: ${error.message}`)));
  });
}
