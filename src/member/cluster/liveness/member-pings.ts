import type { ActorSystem } from '../../actor/actor-system.ts';
import { MessageEnvelope } from '../../actor/envelope.ts';
import { Touch } from '../../actor/messages.ts';
import type { ClusterDialect } from '../../dialects/index.ts';
import { EndpointConnected } from '../../remote/events.ts';
import type { Remote } from '../../remote/remote.ts';
import { addressOf, type Member } from '../members/member.ts';
import type { MemberList } from '../members/member-list.ts';
import { probeTarget } from './probe.ts';
import type { SilentMembers } from './silent-members.ts';

const REPLY_TIMEOUT_MS = 5000;

export interface MemberPingsDeps {
  readonly system: ActorSystem;
  readonly remote: Pick<Remote, 'isConnected'>;
  readonly members: MemberList;
  readonly silentMembers: SilentMembers;
  readonly dialect: ClusterDialect;
  readonly intervalMs: number;
}

/** Asks members for a reply, because a client sends no gossip. So `SilentMembers` detects dead connections for clients too. */
export class MemberPings {
  readonly #deps: MemberPingsDeps;
  #timer: NodeJS.Timeout | undefined;
  /** Addresses of members that were connected once. */
  readonly #contacted = new Set<string>();

  constructor(deps: MemberPingsDeps) {
    this.#deps = deps;
    deps.system.eventStream.subscribe(EndpointConnected, ({ address }) => this.#contacted.add(address));
  }

  start(): void {
    this.#timer = setInterval(() => this.#tick(), this.#deps.intervalMs).unref();
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#deps.silentMembers.close();
  }

  #tick(): void {
    const { members, remote, silentMembers } = this.#deps;
    silentMembers.tick();
    for (const address of this.#contacted) if (members.byAddress(address) === undefined) this.#contacted.delete(address);
    // A client does not connect to all members. If a connected member crashes, its connection ends, but it is still listed for a while.
    const isRelevant = (address: string) => remote.isConnected(address) || this.#contacted.has(address);
    for (const member of silentMembers.choose(members.members.filter((each) => isRelevant(addressOf(each))))) this.#ping(member);
  }

  #ping(member: Member): void {
    const { system, silentMembers, dialect } = this.#deps;
    const pid = probeTarget(addressOf(member), dialect);
    const sender = system.registry.requests.open(
      (error) => {
        if (error === undefined || error.code === 'DEAD_LETTER') silentMembers.onReply(pid.address);
      },
      REPLY_TIMEOUT_MS,
      pid,
      true,
    );
    silentMembers.onRequest(pid.address);
    system.registry.get(pid).sendUserMessage(pid, new MessageEnvelope(new Touch(), sender));
  }
}
