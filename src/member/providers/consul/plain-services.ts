import { ProtogateError } from '../../../common/errors.ts';
import type { Logger } from '../../../common/logger.ts';
import { orAborted } from '../../../common/waiting.ts';
import { addressOf, type Member } from '../../cluster/members/member.ts';
import type { ClusterProvider, ProviderStart } from '../../cluster/members/provider.ts';
import { Outage } from '../outage.ts';
import { ConsulAgent } from './agent.ts';
import { requireAccess } from './diagnosis.ts';
import { dialectOf, type HealthEntry } from './entries.ts';
import type { ConsulSettings } from './options.ts';
import { watchService } from './watch.ts';

interface ListedNode {
  readonly member: Member;
  /** Infinity while the checks of the node pass. In ms, monotonic. */
  readonly listedUntil: number;
}

/**
 * Finds nodes by a plain service definition: Kotlin nodes, which cannot register themselves. The tags of the service are the kinds of the node.
 * This process registers nothing, because others may look up the same service to find a Kotlin node.
 */
export class PlainServices implements ClusterProvider {
  readonly #settings: ConsulSettings;
  readonly #logger: Logger;
  readonly #agent: ConsulAgent;
  readonly #outage: Outage;
  readonly #closed = new AbortController();
  #nodes: ReadonlyMap<string, ListedNode> = new Map();
  /** True after a failed call, an empty response or a decreased index. The next response may be incomplete. */
  #isUnreliable = false;
  #hasForeign = false;
  #published = '';
  #timer: NodeJS.Timeout | undefined;
  #watch: Promise<void> | undefined;

  constructor(settings: ConsulSettings, logger: Logger) {
    this.#settings = settings;
    this.#agent = new ConsulAgent(settings);
    this.#logger = logger.child({ consul: this.#agent.url });
    this.#outage = new Outage(this.#logger, 'reading the list of nodes from Consul');
  }

  /**
   * Resolves after the first response of Consul, even if it contains no node.
   * @throws PROVIDER_FAILED if the agent refuses to list the nodes; the errors of `examine`
   */
  async startMember(start: ProviderStart, signal?: AbortSignal): Promise<void> {
    const { waitMs, random } = this.#settings;
    let isExamined = false;
    const responded = new Promise<void>((resolve, reject) => {
      this.#watch = watchService(
        this.#agent,
        { service: start.cluster, waitMs, signal: this.#closed.signal, random },
        {
          onResponse: (entries) => {
            this.#outage.worked();
            this.#update(start.cluster, entries, performance.now());
            if (isExamined) this.#publish(start);
            resolve();
          },
          onUnreliable: (error) => {
            this.#isUnreliable = true;
            if (error === undefined) return;
            this.#outage.failed(error);
            if (error instanceof ProtogateError && !error.retryable) reject(error);
            else if (!isExamined) start.onRetry?.(error.message);
          },
        },
      );
    });
    await orAborted(responded, AbortSignal.any([this.#closed.signal, ...(signal === undefined ? [] : [signal])]));
    if (this.#nodes.size === 0) await requireAccess(this.#agent, start.cluster, 'read', signal);
    await start.examine?.(this.#members, signal);
    this.#closed.signal.throwIfAborted();
    isExamined = true;
    this.#publish(start);
  }

  /** Does nothing, because this process is not registered. */
  async deregister(): Promise<void> {}

  async close(): Promise<void> {
    this.#closed.abort(new ProtogateError('STOPPED', 'the provider was closed'));
    clearTimeout(this.#timer);
    this.#agent.close();
    await this.#watch;
  }

  get #members(): readonly Member[] {
    return [...this.#nodes.values()].map(({ member }) => member);
  }

  #update(cluster: string, entries: readonly HealthEntry[], now: number): void {
    // Consul has lost its data, or the token may no longer read it. The nodes are probably still running.
    if (entries.length === 0 && this.#nodes.size > 0) {
      this.#isUnreliable = true;
      return;
    }
    const own = entries.filter((entry) => dialectOf(cluster, entry) === undefined);
    this.#logForeign(cluster, entries.length - own.length);
    const graceUntil = now + this.#settings.graceMs;
    const nodes = new Map<string, ListedNode>();
    // After a problem, the nodes register again one after the other.
    if (this.#isUnreliable)
      for (const [id, { member, listedUntil }] of this.#nodes) nodes.set(id, { member, listedUntil: Math.min(listedUntil, graceUntil) });
    this.#isUnreliable = false;
    for (const entry of own) {
      const member = memberOf(entry);
      const before = this.#nodes.get(member.id)?.listedUntil ?? 0;
      // When a Consul agent restarts, all its checks fail for some seconds. If a node has really stopped, its connection ends immediately.
      const listedUntil = isHealthy(entry) ? Number.POSITIVE_INFINITY : Math.min(before, graceUntil);
      // An old entry of the same address may still exist.
      const isBetter = listedUntil > (nodes.get(member.id)?.listedUntil ?? now);
      if (isInMaintenance(entry)) nodes.delete(member.id);
      else if (isBetter) nodes.set(member.id, { member, listedUntil });
    }
    this.#nodes = nodes;
  }

  #publish(start: ProviderStart): void {
    if (this.#closed.signal.aborted) return;
    const members = [...this.#members, start.self].sort((a, b) => (a.id < b.id ? -1 : 1));
    const summary = JSON.stringify(members);
    if (summary !== this.#published) {
      this.#published = summary;
      start.onMembers(members);
    }
    clearTimeout(this.#timer);
    const next = Math.min(...Array.from(this.#nodes.values(), ({ listedUntil }) => listedUntil));
    if (next === Number.POSITIVE_INFINITY) return;
    this.#timer = setTimeout(() => {
      const now = performance.now();
      this.#nodes = new Map([...this.#nodes].filter(([, { listedUntil }]) => listedUntil > now));
      this.#publish(start);
    }, next - performance.now());
  }

  #logForeign(cluster: string, count: number): void {
    const wasLogged = this.#hasForeign;
    this.#hasForeign = count > 0;
    if (this.#hasForeign && !wasLogged)
      this.#logger.error(
        { cluster, count },
        `the Consul service ${cluster} also contains C# or Go members: use another service for Kotlin nodes`,
      );
  }
}

/** Kotlin nodes have no member id, so the address is the id. */
export function memberOf({ Node, Service }: HealthEntry): Member {
  const host = Service.Address || Node.Address;
  return { id: addressOf({ host, port: Service.Port }), host, port: Service.Port, kinds: Service.Tags ?? [] };
}

/** Consul also regards an instance with a warning as healthy. */
function isHealthy({ Checks }: HealthEntry): boolean {
  return (Checks ?? []).every(({ Status }) => Status !== 'critical');
}

function isInMaintenance({ Checks }: HealthEntry): boolean {
  return (Checks ?? []).some(({ CheckID }) => CheckID === '_node_maintenance' || CheckID.startsWith('_service_maintenance'));
}
