import { Consul as ConsulClient } from 'consul/lib/consul.js';
import { ProtogateError } from '../../../common/errors.ts';
import { type HealthCheck, type HealthEntry, isUsable, withoutLongNames } from './entries.ts';
import { ConsulHttp, type ConsulTarget } from './http.ts';
import type { ServiceRecord } from './record.ts';

export interface AgentOptions extends ConsulTarget {
  /** Time limit of a call, in ms. For a blocking query, this time is added to its wait. */
  readonly requestTimeoutMs: number;
}

/**
 * Without this parameter, a server that has just restarted may respond before it has read its log, and members are missing in the response. If
 * this member is missing, it looks like an eviction (hashicorp/consul#2644).
 */
const CONSISTENT = '?consistent';

/**
 * Number of calls that ask for the name of the agent behind the URL. If a load balancer selects one of two agents at random, 8 calls reach
 * both agents in 127 of 128 cases.
 */
const MAX_NAME_CALLS = 8;

/**
 * The calls of the `consul` package that are used here. The types of the package lack some options that it accepts (`headers`, `timeout`,
 * `baseUrl`).
 */
interface ConsulPackage {
  readonly agent: {
    readonly service: {
      register(record: object): Promise<void>;
      deregister(options: { id: string }): Promise<void>;
      list(): Promise<Record<string, unknown> | undefined>;
    };
    readonly check: { pass(options: { id: string }): Promise<void> };
  };
}

/**
 * The calls to a Consul agent. Each method rejects with a ConsulFailure that contains the URL of the agent.
 *
 * Most calls use the `consul` package. But the package cannot abort a blocking query and does not support `check/update`. Its watch loop
 * has no jitter and no rate limit, and stops permanently after a response without an index (cluster.md §1.4).
 */
export class ConsulAgent {
  /** URL for logs and errors, without user and password. */
  readonly url: string;
  readonly #options: AgentOptions;
  readonly #http: ConsulHttp;
  readonly #client: ConsulPackage;

  constructor(options: AgentOptions) {
    this.#options = options;
    this.#http = new ConsulHttp(options);
    this.url = this.#http.address;
    this.#client = new ConsulClient({
      baseUrl: this.#http.base,
      agent: this.#http.connections,
      headers: this.#http.headers,
      timeout: options.requestTimeoutMs,
    } as ConstructorParameters<typeof ConsulClient>[0]) as unknown as ConsulPackage;
  }

  get hasToken(): boolean {
    return 'x-consul-token' in this.#http.headers;
  }

  register(record: ServiceRecord): Promise<void> {
    return this.#call('register the service', () => this.#client.agent.service.register(record));
  }

  deregister(serviceId: string): Promise<void> {
    return this.#call('deregister the service', () => this.#client.agent.service.deregister({ id: serviceId }));
  }

  /** Ids of the services that are registered with this agent. */
  async serviceIds(): Promise<ReadonlySet<string>> {
    const services = await this.#call('list the services', () => this.#client.agent.service.list());
    return new Set(Object.keys(services ?? {}));
  }

  /** `PUT check/pass`, like C#. */
  pass(checkId: string): Promise<void> {
    return this.#call('pass the check', () => this.#client.agent.check.pass({ id: checkId }));
  }

  /** `PUT check/update` with a body, like Go. */
  async update(checkId: string): Promise<void> {
    const body = JSON.stringify({ Status: 'passing', Output: '' });
    await this.#call('update the check', () =>
      this.#http.call('PUT', `/agent/check/update/${encodeURIComponent(checkId)}`, { body, limitMs: this.#options.requestTimeoutMs }),
    );
  }

  /**
   * Returns all instances of the service with their checks. With an `index` above 0, the agent responds when the index changes, or after
   * `waitMs` plus up to 1/16 of `waitMs`.
   */
  async health(
    service: string,
    query: { readonly index?: bigint; readonly waitMs?: number; readonly signal?: AbortSignal } = {},
  ): Promise<{ readonly entries: readonly HealthEntry[]; readonly index: bigint }> {
    const { index = 0n, waitMs = 0, signal } = query;
    const blocking = index > 0n ? `&index=${index}&wait=${waitMs}ms` : '';
    const limitMs = this.#options.requestTimeoutMs + (index > 0n ? waitMs * (1 + 1 / 16) : 0);
    const path = `/health/service/${encodeURIComponent(service)}${CONSISTENT}${blocking}`;
    return this.#call('read the service', async () => {
      const { text, headers } = await this.#http.call('GET', path, { signal, limitMs });
      const entries = (JSON.parse(text) as HealthEntry[] | null) ?? [];
      return { entries: withoutLongNames(entries), index: parseIndex(headers['x-consul-index']) };
    });
  }

  /**
   * Returns the names of the agents that respond at the URL, without duplicates. Returns an empty list if the token may not read the names.
   */
  async nodeNames(signal?: AbortSignal): Promise<readonly string[]> {
    // Uses new connections, because a load balancer or DNS selects an agent for each connection.
    const http = new ConsulHttp(this.#options);
    const readName = async () => {
      const { text } = await http.call('GET', '/agent/self', { signal, limitMs: this.#options.requestTimeoutMs });
      return (JSON.parse(text) as { Config: { NodeName: string } }).Config.NodeName;
    };
    try {
      const nodeNames = await this.#call('read the name of the agent', () => Promise.all(Array.from({ length: MAX_NAME_CALLS }, readName)));
      return [...new Set(nodeNames)].sort();
    } catch (error) {
      if (error instanceof ConsulFailure && error.statusCode === 403) return [];
      throw error;
    } finally {
      http.close();
    }
  }

  /** Whether the token may read nodes. If it may not, Consul returns an empty member list instead of an error. */
  async showsNodes(signal?: AbortSignal): Promise<boolean> {
    return (await this.#read<unknown[]>('read the nodes', '/catalog/nodes', signal)).length > 0;
  }

  /** Whether the token may access the service. Undefined if the agent cannot tell, for example because it has no ACLs. */
  async allows(access: 'read' | 'write', service: string, signal?: AbortSignal): Promise<boolean | undefined> {
    const body = JSON.stringify([{ Resource: 'service', Access: access, Segment: service }]);
    try {
      // The web page of Consul makes this call too. The public API can only list the rules.
      const call = () => this.#http.call('POST', '/internal/acl/authorize', { body, signal, limitMs: this.#options.requestTimeoutMs });
      const { text } = await this.#call('read the permissions of the token', call);
      return (JSON.parse(text) as { Allow: boolean }[])[0]?.Allow;
    } catch (error) {
      if (error instanceof ConsulFailure && [401, 404, 405].includes(error.statusCode)) return undefined;
      throw error;
    }
  }

  /** Returns the checks of a Consul node, without those of its services. */
  async nodeChecks(node: string, signal?: AbortSignal): Promise<readonly HealthCheck[]> {
    const checks = await this.#read<HealthCheck[]>('read the checks of the node', `/health/node/${encodeURIComponent(node)}`, signal);
    return checks.filter(({ ServiceID }) => ServiceID === '');
  }

  /** Whether the Consul servers have a leader. Without one, no service can be registered or read. */
  async hasLeader(signal?: AbortSignal): Promise<boolean> {
    return (await this.#read<string>('read the leader', '/status/leader', signal)) !== '';
  }

  /** Returns the names of the services that have an instance with this tag. Services that the token may not read are missing. */
  async servicesTagged(...tags: readonly string[]): Promise<readonly string[]> {
    const services = await this.services();
    return Object.keys(services).filter((name) => tags.some((tag) => services[name]?.includes(tag)));
  }

  /** Returns the tags of each service by its name. Services that the token may not read are missing. */
  async services(): Promise<Readonly<Record<string, readonly string[]>>> {
    const services = await this.#read<Record<string, readonly string[]>>('read the names of services', '/catalog/services');
    return Object.fromEntries(Object.entries(services).filter(([name]) => isUsable(name)));
  }

  /** Aborts all pending calls. Their promises reject. */
  close(): void {
    this.#http.close();
  }

  #read<T>(operation: string, path: string, signal?: AbortSignal): Promise<T> {
    return this.#call(operation, async () => {
      const { text } = await this.#http.call('GET', path + CONSISTENT, { signal, limitMs: this.#options.requestTimeoutMs });
      return JSON.parse(text) as T;
    });
  }

  async #call<T>(operation: string, work: () => Promise<T>): Promise<T> {
    try {
      return await work();
    } catch (thrown) {
      const cause = this.#http.withoutSecrets(thrown);
      throw new ConsulFailure(`Consul at ${this.url}: cannot ${operation}: ${cause.message}`, cause.statusCode ?? 0, cause);
    }
  }
}

/** A failed call to the agent. The code is PROVIDER_FAILED. It is retryable unless the agent refused the call (4xx). */
export class ConsulFailure extends ProtogateError {
  /** HTTP status of the error. 0 if there was no response. */
  readonly statusCode: number;

  constructor(message: string, statusCode: number, cause: Error) {
    const refused = statusCode >= 400 && statusCode < 500 && statusCode !== 429;
    super('PROVIDER_FAILED', message, { cause, retryable: !refused });
    this.statusCode = statusCode;
  }
}

/** Returns 0 for an invalid index. The next query then does not block. */
function parseIndex(header: string | string[] | undefined): bigint {
  return typeof header === 'string' && /^\d{1,20}$/.test(header) ? BigInt(header) : 0n;
}
