import type { EventStream } from '../../actor/event-stream.ts';
import { EndpointConnected, EndpointTerminated } from '../../remote/events.ts';
import type { Remote } from '../../remote/remote.ts';
import type { PidCache } from '../calls/pid-cache.ts';
import { addressOf, type Member } from '../members/member.ts';
import type { MemberList } from '../members/member-list.ts';
import type { ClusterTopology } from '../members/topology.ts';

export interface MemberConnectionsDeps {
  readonly eventStream: EventStream;
  readonly remote: Pick<Remote, 'disconnect' | 'knownPeers'>;
  readonly members: MemberList;
  readonly cache: PidCache;
  /** How long a member may still reply after it left, in ms. */
  readonly lingerMs: number;
  /** Called when the process at an address is lost or unreachable. It will not reply to pending requests. */
  onAddressLost(address: string, reason: string): void;
}

/**
 * Tells the transport which peers are members, and reports members that are lost.
 *
 * A member that leaves gracefully still replies to earlier requests, so its connection stays open for `lingerMs`. If these requests were
 * retried immediately, they would be handled twice.
 */
export class MemberConnections {
  readonly #deps: MemberConnectionsDeps;
  /** Members that left within the last `lingerMs`, by address. */
  readonly #departed = new Map<string, { readonly id: string; readonly timer: NodeJS.Timeout }>();

  constructor(deps: MemberConnectionsDeps) {
    this.#deps = deps;
    this.#update([]);
    deps.eventStream.subscribe(EndpointTerminated, ({ address, reason }) => deps.onAddressLost(address, reason));
    deps.eventStream.subscribe(EndpointConnected, ({ address, memberId }) => {
      // A new process has taken the address, but the former member is still listed.
      const listed = deps.members.byAddress(address);
      if (listed !== undefined && listed.id !== memberId) this.#onReplaced(address, `another process replies there, ${memberId}`);
    });
  }

  /** Accepts these peers as members until the first topology arrives. */
  expect(members: readonly Member[]): void {
    this.#update(members);
  }

  topologyChanged({ left }: ClusterTopology): void {
    const { members, cache } = this.#deps;
    for (const member of left) {
      const address = addressOf(member);
      const reason = `member ${member.id} left`;
      if (members.byAddress(address) === undefined) {
        cache.removeAddress(address);
        this.#disconnectLater(member, reason);
      } else this.#onReplaced(address, reason);
    }
    this.#update([]);
  }

  close(): void {
    for (const { timer } of this.#departed.values()) clearTimeout(timer);
  }

  /** Another process has the address now. The connection stays, but the actors of the former process are lost. */
  #onReplaced(address: string, reason: string): void {
    this.#deps.cache.removeAddress(address);
    this.#deps.onAddressLost(address, reason);
  }

  #disconnectLater(member: Member, reason: string): void {
    const { remote, members, lingerMs, onAddressLost } = this.#deps;
    const address = addressOf(member);
    clearTimeout(this.#departed.get(address)?.timer);
    const timer = setTimeout(() => {
      this.#departed.delete(address);
      if (members.byAddress(address) !== undefined) return;
      this.#update([]);
      remote.disconnect(address, reason);
      onAddressLost(address, reason);
    }, lingerMs).unref();
    this.#departed.set(address, { id: member.id, timer });
  }

  #update(expected: readonly Member[]): void {
    const { remote, members } = this.#deps;
    const departed = Array.from(this.#departed, ([address, { id }]) => [address, id] as const);
    const present = [...expected, ...members.members].map((member) => [addressOf(member), member.id] as const);
    remote.knownPeers.setMembers([...departed, ...present]);
  }
}
