import { addressOf, ClusterTopology } from '../../member/cluster/index.ts';
import { FALLBACK_TOPIC_KIND, TOPIC_KIND } from '../../member/dialects/index.ts';
import { REMINDERS_KIND } from '../../member/state/reminders/reminders.ts';
import { shortNameOf } from '../schemas/schema-source.ts';
import { homeClusterOf, markedProgram } from './markers.ts';

/** Kinds of the framework: topics, reminders, and names that begin with `$`. */
export function isSystemKind(kind: string): boolean {
  return kind === TOPIC_KIND || kind === FALLBACK_TOPIC_KIND || kind === REMINDERS_KIND || kind.startsWith('$');
}

/** The kinds of one cluster and their hosts. Kinds that a gateway only forwards to another cluster are not included (docs/federation.md). */
export class KindDirectory {
  /** The kinds of a cluster whose member list was never read. */
  static readonly unknown = new KindDirectory(new ClusterTopology(0n, [], [], []));

  readonly #members = new Map<string, string[]>();
  readonly #forwarded = new Set<string>();
  readonly #programs = new Set<string>();
  /** The results of `kindsBeside`. */
  readonly #beside = new Map<string, readonly string[]>();
  /** Short name → full names. */
  readonly #fullNames = new Map<string, string[]>();

  /**
   * @param hidden kinds that NATS and HTTP clients cannot call
   * @param handedOver see `Handover`. They count as hosted, because this gateway takes them back if they have no other host
   */
  constructor(topology: ClusterTopology, hidden: readonly string[] = [], handedOver: readonly string[] = []) {
    for (const kind of handedOver) if (!isSystemKind(kind) && !hidden.includes(kind)) this.#members.set(kind, []);
    for (const member of topology.members) {
      for (const kind of member.kinds) {
        const program = markedProgram(kind);
        if (program !== undefined) this.#programs.add(program);
        if (isSystemKind(kind) || hidden.includes(kind)) continue;
        if (homeClusterOf(kind, member.kinds) !== undefined) {
          this.#forwarded.add(kind);
          continue;
        }
        const hosts = this.#members.get(kind);
        if (hosts === undefined) this.#members.set(kind, [addressOf(member)]);
        else hosts.push(addressOf(member));
      }
    }
    for (const kind of this.#members.keys()) {
      const short = shortNameOf(kind);
      this.#fullNames.set(short, [...(this.#fullNames.get(short) ?? []), kind]);
    }
  }

  get kinds(): readonly string[] {
    return [...this.#members.keys()];
  }

  /** Whether a member hosts the kind. @param kind full name */
  hosts(kind: string): boolean {
    return this.#members.has(kind);
  }

  /** Whether gateways host the kind for a program (docs/programs.md). @param kind full name */
  isProgram(kind: string): boolean {
    return this.#programs.size > 0 && this.#programs.has(kind);
  }

  /** Full names of the hosted kinds with this short name. To find the kind that a name means, use `KindCatalog`. */
  withShortName(name: string): readonly string[] {
    return this.#fullNames.get(name) ?? [];
  }

  /** Whether a gateway forwards calls of this kind to another cluster. @param name full or short name */
  isForwarded(name: string): boolean {
    return [...this.#forwarded].some((kind) => kind === name || shortNameOf(kind) === name);
  }

  /** The kinds that each host of this kind hosts. */
  kindsBeside(kind: string): readonly string[] {
    const hosts = this.hostsOf(kind);
    if (hosts.length === 0) return [];
    if (!this.#beside.has(kind))
      this.#beside.set(
        kind,
        this.kinds.filter((other) => hosts.every((host) => this.hostsOf(other).includes(host))),
      );
    return this.#beside.get(kind)!;
  }

  /** Addresses of the members that host a kind. */
  hostsOf(kind: string): readonly string[] {
    return this.#members.get(kind) ?? [];
  }
}
