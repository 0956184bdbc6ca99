import { ProtogateError } from '../../../common/errors.ts';
import type { Logger } from '../../../common/logger.ts';
import { type Deferred, deferred, orAborted } from '../../../common/waiting.ts';
import type { ActorSystem } from '../../actor/actor-system.ts';
import type { Dialect } from '../../dialects/index.ts';
import type { Remote } from '../../remote/remote.ts';
import { addressOf, hostAndPortOf, type Member } from './member.ts';
import type { MemberList } from './member-list.ts';
import type { ClientStart, ClusterProvider, ProviderContext, ProviderFactory, ProviderStart, Renewal, Standing } from './provider.ts';
import { ClusterTopology } from './topology.ts';

export interface RegistrationDeps {
  /** Name of the cluster. */
  readonly cluster: string;
  readonly provider: ProviderFactory;
  readonly system: ActorSystem;
  readonly remote: Remote;
  readonly dialect: Dialect;
  readonly members: MemberList;
  readonly logger: Logger;
  /** See `ProviderContext`. */
  readonly standingOf: (member: Member) => Standing;
  /** See `ClientStart`. */
  readonly onSelfLost: (reason: string) => void;
  readonly ownAddressOf: ProviderContext['ownAddressOf'];
  /** Called each time the provider has to try again. */
  readonly onDelayed: (reason: string) => void;
}

/** The registration of this member with its cluster provider, which also reports the members. A client only gets the members. */
export class Registration {
  readonly #deps: RegistrationDeps;
  /** Undefined until `register` or `watch` is called. */
  #provider: ClusterProvider | undefined;
  #delay: string | undefined;
  #obstacle: string | undefined;
  #completed: Deferred | undefined;

  constructor(deps: RegistrationDeps) {
    this.#deps = deps;
  }

  get hasStarted(): boolean {
    return this.#provider !== undefined;
  }

  /** Why the provider has to try again. */
  get delay(): string | undefined {
    return this.#delay;
  }

  /** See `ClientStart.onMembers`. */
  get obstacle(): string | undefined {
    return this.#obstacle;
  }

  /** See `ClusterProvider.renewal`. */
  get renewal(): Renewal | undefined {
    return this.#provider?.renewal;
  }

  /** Whether this member can call others: it is listed, or there is an obstacle. */
  get isComplete(): boolean {
    const { members, system } = this.#deps;
    return members.byId(system.id) !== undefined || this.#obstacle !== undefined;
  }

  /**
   * Registers this member and waits until the registration is complete.
   * @throws the error of the provider, the reason given to `abort`, or the signal's reason
   */
  async register(kinds: readonly string[], examine: Required<ProviderStart>['examine'], signal: AbortSignal | undefined): Promise<void> {
    const provider = this.#createProvider();
    this.#completed = deferred();
    const registered = orAborted(this.#completed.promise, signal);
    // `registered` may reject while `startMember` is still pending.
    registered.catch(() => {});
    await provider.startMember({ examine, ...this.#startOf(kinds) }, signal);
    await registered;
  }

  /** Gets the members without a registration. @throws CONFIG_INVALID if the provider has no clients; the error of the provider */
  async watch(signal: AbortSignal | undefined): Promise<void> {
    const provider = this.#createProvider();
    if (provider.startClient === undefined)
      throw new ProtogateError('CONFIG_INVALID', 'this cluster provider has no startClient: implement it, or remove role: client');
    await provider.startClient(this.#startOf([]), signal);
  }

  /** Ends `register` if it still waits. */
  abort(reason: unknown): void {
    this.#completed?.reject(reason);
  }

  /** See `ClusterProvider.isReliable`. Reads the list first, because a watch does not show that its server is frozen. */
  async isReliable(): Promise<boolean> {
    await this.check().catch(() => {});
    return this.#provider?.isReliable ?? true;
  }

  /** See `ClusterProvider.checkRegistration`. */
  async check(): Promise<void> {
    await this.#provider?.checkRegistration?.();
  }

  async deregister(): Promise<void> {
    await this.#provider?.deregister();
  }

  async close(): Promise<void> {
    await this.#provider?.close();
  }

  #createProvider(): ClusterProvider {
    const { provider, dialect, logger, remote, members, standingOf, ownAddressOf } = this.#deps;
    this.#provider = provider({
      ...{ dialect, logger, standingOf, ownAddressOf },
      identify: (address, abort, member) =>
        member === undefined
          ? remote.identify(address, abort)
          : remote.identifyAs(address, { memberId: member.id, address: addressOf(member) }, abort),
      hasDeparted: (memberId) => members.hasDeparted(memberId),
    });
    return this.#provider;
  }

  #startOf(kinds: readonly string[]): ClientStart {
    const { cluster, system, onSelfLost } = this.#deps;
    return {
      cluster,
      self: { id: system.id, ...hostAndPortOf(system.address), kinds },
      onSelfLost,
      onMembers: (members, obstacle) => this.#onMembers(members, obstacle),
      onRetry: (reason) => {
        this.#delay = reason;
        this.#deps.onDelayed(reason);
      },
    };
  }

  #onMembers(listed: readonly Member[], obstacle: string | undefined): void {
    const { members, system } = this.#deps;
    const { topology } = members;
    this.#delay = undefined;
    this.#obstacle = obstacle;
    members.update(listed);
    if (this.isComplete) this.#completed?.resolve();
    // Those who wait until this member can call actors check it after each change of the topology.
    if (obstacle !== undefined && topology === members.topology)
      system.eventStream.publish(new ClusterTopology(topology.hash, topology.members, [], []));
  }
}
