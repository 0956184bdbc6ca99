import { ProtogateError, toError } from '../../common/errors.ts';
import { excerpt } from '../../common/excerpt.ts';
import { limited } from '../../common/limited.ts';
import type { ActorSystem } from '../actor/actor-system.ts';
import { messageOf, senderOf } from '../actor/envelope.ts';
import { Terminated, Touch, Touched, Watch } from '../actor/messages.ts';
import { PID } from '../actor/pid.ts';
import type { Process } from '../actor/process.ts';
import type { Props } from '../actor/props.ts';
import { ACTIVATORS, type ActivatorId, SPAWNED } from './activators.ts';
import type { KnownPeers } from './known-peers.ts';
import { ActorPidRequest, ActorPidResponse } from './spawn-messages.ts';

/** Maximum characters of an actor's name. C# and Go have no limit, but the name becomes part of every PID. */
const MAX_NAME_LENGTH = 1024;

export interface ActivatorDeps {
  readonly system: ActorSystem;
  /** The actors that peers may spawn here. */
  readonly kinds: Readonly<Record<string, Props>>;
  /** Maximum number of running actors that peers have spawned. */
  readonly maxSpawned: number;
  readonly protectedIds: ReadonlySet<string>;
  readonly peers: KnownPeers;
}

/**
 * Spawns actors of registered kinds for peers (remote.md §8). It follows the rules of C# or Go, depending on the id that the request was
 * sent to. It always replies immediately, even if the kind is unknown. If the kind is unknown, the C# activator does not reply, and the Go
 * activator panics.
 */
export class Activator implements Process {
  readonly #deps: ActivatorDeps;
  readonly #kinds: ReadonlyMap<string, Props>;
  readonly #spawned = new Set<string>();

  constructor(deps: ActivatorDeps) {
    this.#deps = deps;
    this.#kinds = new Map(Object.entries(deps.kinds));
  }

  sendUserMessage(pid: PID, messageOrEnvelope: unknown): void {
    const request = messageOf(messageOrEnvelope);
    const sender = senderOf(messageOrEnvelope);
    // Without a sender, no peer would learn the PID of the actor.
    if (sender === undefined) return;
    if (request instanceof ActorPidRequest) {
      this.#deps.system.root.send(sender, this.#spawn(pid.id as ActivatorId, request, sender.address));
    } else if (request instanceof Touch) this.#deps.system.root.send(sender, new Touched(pid));
  }

  /** Receives Terminated when a spawned actor has stopped, because the activator watches the actors that it has spawned. */
  sendSystemMessage(_pid: PID, message: object): void {
    if (message instanceof Terminated) this.#spawned.delete(message.who.id);
  }

  #spawn(activator: ActivatorId, { name, kind }: ActorPidRequest, peerAddress: string): ActorPidResponse {
    const { system } = this.#deps;
    const style = ACTIVATORS[activator];
    const id = style.actorId(name, () => system.registry.nextId());
    try {
      const pid = system.root.spawnNamed(this.#propsOf(kind, name, peerAddress), id);
      this.#spawned.add(id);
      system.registry.get(pid).sendSystemMessage(pid, new Watch(new PID(system.address, activator)));
      return new ActorPidResponse(pid, SPAWNED);
    } catch (error) {
      if (error instanceof ProtogateError && error.code === 'NAME_EXISTS') {
        return new ActorPidResponse(new PID(system.address, id), style.nameExists);
      }
      const err = toError(error);
      limited(this.#deps.system.logger, 'remote spawn', err.message)?.warn(
        { kind: excerpt(kind), err },
        'could not spawn an actor for a peer',
      );
      return new ActorPidResponse(undefined, style.failed);
    }
  }

  #propsOf(kind: string, name: string, peerAddress: string): Props {
    const { protectedIds, peers } = this.#deps;
    // Half of `maxSpawned` is reserved for members.
    const maxSpawned = peers.isMember(peerAddress) ? this.#deps.maxSpawned : this.#deps.maxSpawned / 2;
    const props = this.#kinds.get(kind);
    if (props === undefined) throw failed(`the kind is not registered here: add it to RemoteOptions.kinds`);
    if (this.#spawned.size >= maxSpawned) throw failed(`peers have already spawned ${maxSpawned} actors here`);
    // C# accepts any name. But `$7` could collide with a generated name, and `gossip/x` would look like a child of a system actor.
    if (name.startsWith('$') || protectedIds.has(name.split('/', 1)[0] as string)) throw failed('the name is reserved');
    if (name.length > MAX_NAME_LENGTH) throw failed(`the name has ${name.length} characters, more than ${MAX_NAME_LENGTH}`);
    return props;
  }
}

function failed(why: string): ProtogateError {
  return new ProtogateError('SPAWN_FAILED', why);
}
