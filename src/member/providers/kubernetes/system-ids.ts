import { setTimeout as sleep } from 'node:timers/promises';
import { withTimeLimit } from '../../../common/time-limit.ts';
import { addressOf, type Member } from '../../cluster/member.ts';
import type { Identify } from '../../cluster/provider.ts';
import type { PodMember } from './listing.ts';

/** Time limit of a handshake, in ms. A new member is listed after this time even if it has not replied. */
const HANDSHAKE_MS = 2000;
/** Pause before a member that has not replied is asked again, in ms. */
const RETRY_MS = 2000;

interface Entry {
  /** The process can be a different one if a container has restarted. */
  readonly restarts: number;
  readonly stopped: AbortController;
  /** Undefined until the first handshake has ended. The id in the label while no handshake has succeeded. */
  id: string | undefined;
  /** Resolves when the first handshake has ended. */
  asked: Promise<void>;
}

/**
 * Finds the ids of the actor systems of Go members. Go writes a random id into its label. Handshakes and gossip have the id of the actor
 * system (kubernetes.md §5).
 */
export class SystemIds {
  readonly #identify: Identify;
  readonly #onChange: () => void;
  /** By the id in the label. */
  readonly #entries = new Map<string, Entry>();

  constructor(identify: Identify, onChange: () => void) {
    this.#identify = identify;
    this.#onChange = onChange;
  }

  /** Asks the members that are new, and forgets those that are gone. */
  update(members: readonly PodMember[]): void {
    const listed = new Set(members.map(({ member }) => member.id));
    for (const [id, { stopped }] of this.#entries) {
      if (listed.has(id)) continue;
      stopped.abort();
      this.#entries.delete(id);
    }
    for (const { pod, member } of members) {
      const former = this.#entries.get(member.id);
      if (former?.restarts === pod.restarts) continue;
      former?.stopped.abort();
      const entry: Entry = { restarts: pod.restarts, stopped: new AbortController(), id: former?.id, asked: Promise.resolve() };
      entry.asked = this.#ask(member, entry);
      this.#entries.set(member.id, entry);
    }
  }

  /** Resolves when each member has replied once, or has failed to reply. */
  async asked(): Promise<void> {
    await Promise.all(Array.from(this.#entries.values(), ({ asked }) => asked));
  }

  /**
   * The member with both ids. Undefined during its first handshake. A member that does not reply keeps the id in its label: the others list
   * it, so a list without it would give its identities to the wrong owners.
   */
  withSystemId(member: Member): Member | undefined {
    const { id } = this.#entries.get(member.id) ?? member;
    if (id === undefined) return undefined;
    return id === member.id ? member : { ...member, id, listedId: member.id };
  }

  close(): void {
    this.update([]);
  }

  /** Resolves after the first attempt. Retries until the member replies or is gone. */
  async #ask(member: Member, entry: Entry): Promise<void> {
    const { signal } = entry.stopped;
    const reply = await withTimeLimit(HANDSHAKE_MS, signal, (limited) => this.#identify(addressOf(member), limited)).catch(() => undefined);
    if (signal.aborted) return;
    entry.id = reply?.id || entry.id || member.id;
    this.#onChange();
    if (reply !== undefined) return;
    void sleep(RETRY_MS, undefined, { signal }).then(
      () => this.#ask(member, entry),
      () => {},
    );
  }
}
