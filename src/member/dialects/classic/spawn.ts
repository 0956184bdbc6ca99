import { create } from '@bufbuild/protobuf';
import { heldBytes } from '../../../common/byte-budget.ts';
import { excerpt } from '../../../common/excerpt.ts';
import { limited } from '../../../common/limited.ts';
import { within } from '../../../common/waiting.ts';
import { PID, type Process, type Terminated, TerminatedReason, type Timer, Watch } from '../../actor/index.ts';
import { ActorPidRequest, ActorPidResponse } from '../../remote/spawn-messages.ts';
import { ActivationQuestions, activateHere, maxNameBytes } from '../activation.ts';
import type { DialectMember, PlacementReply } from '../dialect.ts';
import { ClusterIdentitySchema } from '../gen/cluster_pb.ts';
import type { IdentityLookup, IdentityLookupContext, IdentityLookupFactory, LookupResult, PeekResult } from '../identity-lookup.ts';
import { envelope } from './envelope.ts';
import { NamedActors } from './named-actors.ts';
import { ownership } from './ownership.ts';

/** How long a caller waits for a new actor, in ms. If the creation fails, the node does not reply. */
const CALLER_TIMEOUT_MS = 4000;
/** How long a slow node may take to create an actor, in ms. If its reply were ignored, nobody would stop the actor. */
const SPAWN_TIMEOUT_MS = 30_000;
/** After a lost connection, new actors go to other nodes for this long, in ms. */
const AVOID_MS = 5000;

/**
 * Kotlin nodes do not place virtual actors. So this process selects a node for each name, asks its activator for a new actor, and remembers the
 * actor. Other gateways do not know this actor (docs/kotlin.md).
 */
export const spawn = {
  messages: [ClusterIdentitySchema],
  urgentTypes: [],
  create: (context: IdentityLookupContext) => new SpawnLookup(context),
} satisfies IdentityLookupFactory;

interface SpawnedActor {
  readonly pid: PID;
  /** Whether the actor was located since the last check for idle actors. */
  isUsed: boolean;
}

class SpawnLookup implements IdentityLookup {
  readonly processes = new Map<string, Process>();
  readonly #context: IdentityLookupContext;
  readonly #questions: ActivationQuestions;
  readonly #named: NamedActors;
  /** The actors on Kotlin nodes, by `<kind>/<identity>`. */
  readonly #spawned = new Map<string, SpawnedActor>();
  /** Memory of the names and PIDs of these actors. */
  #spawnedBytes = 0;
  /** The actors that are being created. */
  readonly #pending = new Map<string, Promise<LookupResult>>();
  /** Number of actors that were lost since the last log line, by the address of their node. */
  readonly #lost = new Map<string, number>();
  /** When the connection to a node was lost, by its address. In ms of `nodeClock`. */
  readonly #lostAt = new Map<string, number>();
  #idleTimer: Timer | undefined;
  #refusesActivations = false;
  #isClosed = false;

  constructor(context: IdentityLookupContext) {
    const { activations, canRead, system, trustAsActor } = context;
    this.#context = context;
    this.#questions = new ActivationQuestions(system, readReply, trustAsActor);
    const find = (identity: string, kind: string) => this.find(identity, kind);
    this.#named = new NamedActors({
      ...{ system, canRead, find },
      isHostedHere: (kind) => activations.hosts(kind),
      onEnded: (name, terminated) => this.#onEnded(name, terminated),
    });
    this.#scheduleIdleCheck();
  }

  resolve(pid: PID): Process | undefined {
    return this.#named.resolve(pid);
  }

  async find(identity: string, kind: string): Promise<LookupResult> {
    if (this.#context.activations.hosts(kind)) return this.#activateHere(identity, kind);
    const name = `${kind}/${identity}`;
    const actor = this.#spawned.get(name);
    if (actor !== undefined) {
      actor.isUsed = true;
      return { status: 'OK', pid: actor.pid };
    }
    const pending = this.#pending.get(name) ?? this.#spawn(identity, kind, name).finally(() => this.#pending.delete(name));
    this.#pending.set(name, pending);
    return (await within(pending, CALLER_TIMEOUT_MS)) ?? { status: 'TIMEOUT' };
  }

  async peek(identity: string, kind: string): Promise<PeekResult> {
    const pid = this.#context.activations.find(identity, kind) ?? this.#spawned.get(`${kind}/${identity}`)?.pid;
    return pid === undefined ? { status: 'NOT_ACTIVE' } : { status: 'OK', pid };
  }

  ownerOf(identity: string, kind: string): string | undefined {
    const { activations, system } = this.#context;
    if (activations.hosts(kind)) return system.address;
    return this.#spawned.get(`${kind}/${identity}`)?.pid.address ?? this.#nodeFor(identity, kind);
  }

  staysAt(address: string, identity: string, kind: string): boolean {
    return this.#context.activations.hosts(kind) || this.#spawned.get(`${kind}/${identity}`)?.pid.address === address;
  }

  /** A node that is no longer listed may still run. Its actors are stopped, because other nodes will get their names. */
  topologyChanged(): void {
    const { members } = this.#context;
    for (const address of this.#lostAt.keys()) if (members.byAddress(address) === undefined) this.#lostAt.delete(address);
    for (const [name, { pid }] of this.#spawned) {
      if (members.byAddress(pid.address) !== undefined) continue;
      this.#lose(name, pid);
      this.#poison(pid);
    }
  }

  addressLost(address: string): void {
    const { members, system } = this.#context;
    if (members.byAddress(address) !== undefined) this.#lostAt.set(address, system.nodeClock.now());
    this.#questions.addressLost(address);
    this.#named.addressLost(address);
    for (const [name, { pid }] of this.#spawned) if (pid.address === address) this.#lose(name, pid);
  }

  ended(): void {}

  refuseActivations(): void {
    this.#refusesActivations = true;
  }

  /** Stops the actors on Kotlin nodes. Nobody else knows them, and the next gateway will create new ones. */
  close(): void {
    this.#refusesActivations = true;
    this.#isClosed = true;
    this.#idleTimer?.cancel();
    this.#named.close();
    for (const [name, { pid }] of this.#spawned) {
      this.#forget(name);
      this.#poison(pid);
    }
  }

  #activateHere(identity: string, kind: string): Promise<LookupResult> {
    const { activations, system } = this.#context;
    return new Promise((resolve) => {
      const activate = () => {
        const reply = this.#refusesActivations
          ? { failed: true }
          : activateHere(this.#context, identity, kind, new PID(system.address, ''));
        if ('pid' in reply) resolve({ status: 'OK', pid: reply.pid });
        else if ('invalidIdentity' in reply) resolve({ status: 'INVALID_IDENTITY' });
        else resolve({ status: 'full' in reply ? 'FULL' : 'UNAVAILABLE' });
      };
      if (!activations.afterStop(identity, kind, activate)) activate();
    });
  }

  async #spawn(identity: string, kind: string, name: string): Promise<LookupResult> {
    const { canRead, maxActivations, members, system } = this.#context;
    if (this.#isClosed) return { status: 'UNAVAILABLE' };
    if (this.#spawned.size >= maxActivations || this.#spawnedBytes >= maxNameBytes(maxActivations)) return { status: 'FULL' };
    const node = this.#nodeFor(identity, kind);
    if (node === undefined) return { status: 'NO_SUCH_KIND' };
    // Kotlin ignores the name, but an empty name breaks its activator (kotlin.md §4).
    const request = new ActorPidRequest(name, kind);
    const found = await this.#questions.ask(new PID(node, envelope.activator), identity, kind, request, SPAWN_TIMEOUT_MS);
    if (found.status !== 'OK') return found;
    this.#checkAddress(node, found.pid.address);
    const pid = new PID(node, found.pid.id);
    // The list may have changed, or this process may have left in the meantime.
    if (this.#isClosed || members.byAddress(node) === undefined) {
      this.#poison(pid);
      return { status: 'UNAVAILABLE' };
    }
    this.#spawned.set(name, { pid, isUsed: true });
    this.#spawnedBytes += heldBytes(name, pid.id);
    system.registry.get(pid).sendSystemMessage(pid, new Watch(new PID(system.address, name)));
    // An actor cannot find out its identity. If all programs have this type, it is the first message of each actor.
    if (canRead(ClusterIdentitySchema.typeName)) system.root.send(pid, create(ClusterIdentitySchema, { identity, kind }));
    return { status: 'OK', pid };
  }

  #checkAddress(node: string, ownAddress: string): void {
    if (ownAddress === node) return;
    const text = `the Kotlin node at ${node} calls itself ${excerpt(ownAddress)}: use the same address in the member list and in Remote.start, otherwise its own calls may get no reply`;
    limited(this.#context.logger, 'kotlin spawn', node)?.warn({ peer: node }, text);
  }

  #nodeFor(identity: string, kind: string): string | undefined {
    const { members, system } = this.#context;
    const now = system.nodeClock.now();
    const isAvoided = ({ host, port }: DialectMember) => now - (this.#lostAt.get(`${host}:${port}`) ?? Number.NEGATIVE_INFINITY) < AVOID_MS;
    const all = members.topology.members;
    const reachable = all.filter((member) => !isAvoided(member));
    return ownership.selector(reachable).ownerOf(identity, kind) ?? ownership.selector(all).ownerOf(identity, kind);
  }

  #scheduleIdleCheck(): void {
    const { idleTimeoutMs, system } = this.#context;
    if (idleTimeoutMs === 0) return;
    this.#idleTimer = system.nodeClock.setTimer(() => {
      this.#stopIdle();
      this.#scheduleIdleCheck();
    }, idleTimeoutMs);
    this.#idleTimer.unref();
  }

  /**
   * Stops the actors that were not located since the last check. The others are removed from the cache of locations, so that their next request
   * locates them again.
   */
  #stopIdle(): void {
    for (const [name, actor] of this.#spawned) {
      if (actor.isUsed) this.#context.forget(actor.pid);
      else {
        this.#forget(name);
        this.#poison(actor.pid);
      }
      actor.isUsed = false;
    }
  }

  #poison(pid: PID): void {
    const { system, trustAsActor } = this.#context;
    trustAsActor(pid);
    system.root.poison(pid);
  }

  /** The name may already have a new actor on another node. */
  #onEnded(name: string, { who, why }: Terminated): void {
    if (!this.#spawned.get(name)?.pid.equals(who)) return;
    if (why === TerminatedReason.AddressTerminated) this.#lose(name, who);
    else this.#forget(name);
  }

  /** Forgets an actor because its node was lost. One log line reports all actors of the node. */
  #lose(name: string, { address }: PID): void {
    this.#forget(name);
    const lost = this.#lost.get(address) ?? 0;
    this.#lost.set(address, lost + 1);
    if (lost === 0) queueMicrotask(() => this.#reportLost(address));
  }

  #reportLost(address: string): void {
    const actors = this.#lost.get(address);
    this.#lost.delete(address);
    const text = `lost the virtual actors on the Kotlin node at ${address} (${actors}): the connection ended, or the node is not listed any more. The next calls create new actors`;
    limited(this.#context.logger, 'kotlin actors lost', address)?.warn({ node: address, actors }, text);
  }

  #forget(name: string): void {
    const actor = this.#spawned.get(name);
    if (actor === undefined) return;
    this.#spawned.delete(name);
    this.#spawnedBytes -= heldBytes(name, actor.pid.id);
    this.#context.forget(actor.pid);
  }
}

function readReply(message: unknown): PlacementReply | undefined {
  if (!(message instanceof ActorPidResponse) || message.pid === undefined || message.pid.id === '') return undefined;
  return { pid: message.pid };
}
