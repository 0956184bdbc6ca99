import type { Logger } from '../../../common/logger.ts';
import { pause } from '../../../common/waiting.ts';
import { handshake } from '../../cluster/liveness/probe.ts';
import { addressOf, type Member } from '../../cluster/members/member.ts';
import type { Identify, NodeIdentity } from '../../cluster/members/provider.ts';
import type { PodMember } from './listing.ts';

/** Time limit of a handshake, in ms. A new member is listed after this time even if it has not replied. */
const LISTED_AFTER_MS = 2000;
/** Pause before a handshake without a reply is repeated, in ms. */
const RETRY_MS = 2000;
/** Number of other members that are asked whether they have blocked a member. Go members gossip their block lists. */
const WITNESSES = 2;
/** Each retry asks one more member, up to this number. */
const MAX_WITNESSES = 5;

export interface HandshakesDeps {
  readonly identify: Identify;
  readonly logger: Logger;
  /** Pause before the members are asked again about a blocked member, in ms. A block ends when all members that know of it have left. */
  readonly recheckMs: number;
  onChange(): void;
}

interface Entry extends PodMember {
  readonly stopped: AbortController;
  /** Undefined until the first handshake has ended. The id in the label while no handshake has succeeded. */
  id: string | undefined;
  isBlocked: boolean;
  /** Undefined when the first round of handshakes has ended. */
  asking: Promise<void> | undefined;
}

/**
 * Finds out what the pods of Go members do not show: the ids of their actor systems (kubernetes.md §5), and whether they are blocked. A
 * blocked Go member keeps its labels (kubernetes.md §4). If this process listed it, actors would run twice. So it asks again whenever a
 * pod shows that it has restarted or was not ready, even if no watch has reported this.
 */
export class Handshakes {
  readonly #deps: HandshakesDeps;
  /** By the id in the label. */
  #entries = new Map<string, Entry>();

  constructor(deps: HandshakesDeps) {
    this.#deps = deps;
  }

  /** Asks about the members that are new or have changed, and forgets those that are gone. */
  update(members: readonly PodMember[]): void {
    const before = this.#entries;
    const entryOf = ({ pod, member }: PodMember): Entry => {
      const former = before.get(member.id);
      const isSameProcess = former?.pod.restarts === pod.restarts && former.pod.readinessChangedAt === pod.readinessChangedAt;
      // The node of the pod may have been lost since.
      if (isSameProcess) return Object.assign(former, { pod });
      return { pod, member, stopped: new AbortController(), id: former?.id, isBlocked: former?.isBlocked ?? false, asking: undefined };
    };
    this.#entries = new Map(members.map((each) => [each.member.id, entryOf(each)]));
    for (const [id, entry] of before) if (this.#entries.get(id) !== entry) entry.stopped.abort();
    for (const [id, entry] of this.#entries) if (before.get(id) !== entry) entry.asking = this.#ask(entry);
  }

  /** Whether the first round of handshakes has ended for all members. */
  get isSettled(): boolean {
    return [...this.#entries.values()].every(({ asking }) => asking === undefined);
  }

  async settled(): Promise<void> {
    await Promise.all(Array.from(this.#entries.values(), ({ asking }) => asking));
  }

  /**
   * The member with both ids. Undefined during its first handshake, and if it is blocked. A member that does not reply keeps the id in its
   * label: the others list it, so a list without it would give its identities to the wrong owners.
   */
  resolve(member: Member): Member | undefined {
    const { id, isBlocked } = this.#entries.get(member.id) ?? { id: member.id, isBlocked: false };
    if (id === undefined || isBlocked) return undefined;
    return id === member.id ? member : { ...member, id, listedId: member.id };
  }

  close(): void {
    this.update([]);
  }

  /** Resolves after the first round. Repeats it while the member is blocked, or until the member and one witness have replied. */
  async #ask(entry: Entry, witnesses = WITNESSES): Promise<void> {
    const { logger, onChange, recheckMs } = this.#deps;
    const { pod, member, stopped } = entry;
    const { signal } = stopped;
    const own = await this.#askAbout(entry, entry);
    if (signal.aborted) return;
    entry.id = own?.id || entry.id || member.id;
    // A witness that leaves or is frozen must not delay a new member.
    if (!own?.blocked) onChange();
    const others = this.#witnessesOf(entry).slice(0, witnesses);
    const replies = await Promise.all(others.map((witness) => this.#askAbout(entry, witness)));
    if (signal.aborted) return;
    const wasBlocked = entry.isBlocked;
    // Without a reply, an earlier block stays.
    entry.isBlocked = [own, ...replies].some((reply) => reply?.blocked ?? (reply === undefined && wasBlocked));
    if (entry.isBlocked && !wasBlocked)
      logger.warn({ pod: pod.name }, `the members have blocked the member in pod ${pod.name}, so it hosts nothing: delete the pod`);
    entry.asking = undefined;
    onChange();
    const hasWitness = others.length === 0 || replies.some((reply) => reply !== undefined);
    if (!entry.isBlocked && own !== undefined && hasWitness) return;
    void pause(entry.isBlocked ? recheckMs : RETRY_MS, signal).then(async (isDue) => {
      if (isDue) await this.#ask(entry, hasWitness ? witnesses : Math.min(witnesses + 1, MAX_WITNESSES));
    });
  }

  /** The members that have been ready for the longest time come first. A member that has restarted knows of no earlier block. */
  #witnessesOf(entry: Entry): readonly Entry[] {
    const readySince = ({ pod }: Entry) => Date.parse(pod.readinessChangedAt ?? '') || 0;
    const others = [...this.#entries.values()].filter((other) => other !== entry && other.pod.lostNode === undefined);
    return others.sort((a, b) => readySince(a) - readySince(b) || a.pod.restarts - b.pod.restarts);
  }

  /** Undefined without a reply. */
  async #askAbout({ member, stopped }: Entry, asked: PodMember): Promise<NodeIdentity | undefined> {
    const reply = await handshake(this.#deps, addressOf(asked.member), { signal: stopped.signal, timeoutMs: LISTED_AFTER_MS, member });
    return reply instanceof Error ? undefined : reply;
  }
}
