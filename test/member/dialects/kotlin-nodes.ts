import type { Message } from '@bufbuild/protobuf';
import { silentLogger } from '../../../src/common/logger.ts';
import { ManualClock } from '../../../src/kit/testkit/index.ts';
import {
  ActorSystem,
  EncodedMessage,
  MessageEnvelope,
  messageOf,
  PID,
  PoisonPill,
  type Process,
  senderOf,
  Terminated,
  Watch,
} from '../../../src/member/actor/index.ts';
import { addressOf, type Member } from '../../../src/member/cluster/members/member.ts';
import { MemberList } from '../../../src/member/cluster/members/member-list.ts';
import { dialects } from '../../../src/member/dialects/index.ts';
import { ActorPidRequest, ActorPidResponse } from '../../../src/member/remote/spawn-messages.ts';
import { LinesLogger } from '../providers/lines-logger.ts';

const { topology, ownership } = dialects.classic;

/** All other nodes, without a network. Their activators create actors, and the actors store their messages. */
export class KotlinNodes implements Process {
  readonly clock = new ManualClock();
  readonly logger = new LinesLogger();
  readonly system = new ActorSystem({ clock: this.clock, logger: this.logger });
  readonly members = new MemberList({
    hash: topology.hash,
    selector: ownership.selector,
    reusesIds: true,
    logger: silentLogger,
    onTopology: () => {},
  });
  /** Created actors, as `<address> <name>`. */
  readonly spawned: string[] = [];
  /** Messages to actors and watchers, as `<pid> <text>`. */
  readonly received: string[] = [];
  /** Addresses of nodes that do not reply yet. */
  readonly slow = new Set<string>();
  /** The last message to an actor or a watcher. */
  lastMessage: unknown;
  /** Whether actors send no replies. */
  isMute = false;
  /** Addresses in the senders of messages to actors. */
  readonly senders: string[] = [];
  /** The address in the PIDs of new actors. @default the address of their node */
  ownAddress: string | undefined;
  readonly #watchers = new Map<string, PID>();
  readonly #delayed: (() => void)[] = [];

  constructor() {
    this.system.setAddress('gateway:1');
    this.system.registry.registerResolver(() => this);
  }

  /** Sets the addresses of the nodes that are listed. Each has the kind Counter. */
  list(...hosts: readonly string[]): void {
    const members: Member[] = hosts.map((host) => ({ id: `${host}:1`, host, port: 1, kinds: ['Counter'] }));
    this.members.update([...members, { id: 'self', host: 'gateway', port: 1, kinds: [] }]);
  }

  get addresses(): readonly string[] {
    return this.members.members.map(addressOf);
  }

  /** Lets the slow nodes reply. */
  resume(): void {
    this.slow.clear();
    for (const reply of this.#delayed.splice(0)) reply();
  }

  /** Ends an actor and notifies its watcher. */
  end(pid: PID): void {
    const watcher = this.#watchers.get(`${pid}`);
    if (watcher !== undefined) this.system.registry.get(watcher).sendSystemMessage(watcher, new Terminated(pid));
  }

  sendUserMessage(pid: PID, messageOrEnvelope: unknown): void {
    const message = messageOf(messageOrEnvelope);
    const sender = senderOf(messageOrEnvelope);
    if (message instanceof ActorPidRequest && sender !== undefined) {
      this.spawned.push(`${pid.address} ${message.name}`);
      const reply = new ActorPidResponse(new PID(this.ownAddress ?? pid.address, `$${this.spawned.length}`), 0);
      const send = () => this.system.root.send(sender, reply);
      if (this.slow.has(pid.address)) this.#delayed.push(send);
      else send();
      return;
    }
    this.received.push(`${pid} ${textOf(message)}`);
    this.lastMessage = message;
    if (sender === undefined || this.isMute) return;
    this.senders.push(sender.address);
    this.system.root.send(sender, new MessageEnvelope(`re: ${message}`));
  }

  sendSystemMessage(pid: PID, message: object): void {
    if (message instanceof Watch) this.#watchers.set(`${pid}`, message.watcher);
    else this.received.push(`${pid} ${message instanceof Terminated ? `Terminated ${message.who}` : message.constructor.name}`);
  }
}

function textOf(message: unknown): string {
  if (message instanceof PoisonPill) return 'PoisonPill';
  if (message instanceof EncodedMessage) return message.typeName;
  return typeof message === 'string' ? message : `${(message as Message).$typeName} ${(message as { identity?: string }).identity}`;
}
