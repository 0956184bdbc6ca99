import { ProtogateError } from '../../../common/errors.ts';
import { type Deferred, deferred, orAborted } from '../../../common/waiting.ts';
import type { ActorSystem } from '../../actor/actor-system.ts';
import type { Member } from './member.ts';
import type { MemberList } from './member-list.ts';
import type { ClientStart, ClusterProvider, ProviderStart } from './provider.ts';
import { ClusterTopology } from './topology.ts';

export interface RegistrationDeps {
  readonly provider: ClusterProvider;
  readonly system: ActorSystem;
  readonly members: MemberList;
  /** Called each time the provider has to try again. */
  readonly onDelayed: (reason: string) => void;
}

type Events = 'onMembers' | 'onRetry';

/** The registration of this member with its cluster provider, which also reports the members. A client only gets the members. */
export class Registration {
  readonly #deps: RegistrationDeps;
  #delay: string | undefined;
  #obstacle: string | undefined;
  #completed: Deferred | undefined;

  constructor(deps: RegistrationDeps) {
    this.#deps = deps;
  }

  /** Why the provider has to try again. */
  get delay(): string | undefined {
    return this.#delay;
  }

  /** See `ClientStart.onMembers`. */
  get obstacle(): string | undefined {
    return this.#obstacle;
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
  async register(start: Omit<ProviderStart, Events>, signal: AbortSignal | undefined): Promise<void> {
    this.#completed = deferred();
    const registered = orAborted(this.#completed.promise, signal);
    // `registered` may reject while `startMember` is still pending.
    registered.catch(() => {});
    await this.#deps.provider.startMember(this.#withEvents(start), signal);
    await registered;
  }

  /** Gets the members without a registration. @throws CONFIG_INVALID if the provider has no clients; the error of the provider */
  async watch(start: Omit<ClientStart, Events>, signal: AbortSignal | undefined): Promise<void> {
    const { provider } = this.#deps;
    if (provider.startClient === undefined)
      throw new ProtogateError('CONFIG_INVALID', 'this cluster provider has no startClient: implement it, or remove role: client');
    await provider.startClient(this.#withEvents(start), signal);
  }

  /** Ends `register` if it still waits. */
  abort(reason: unknown): void {
    this.#completed?.reject(reason);
  }

  /** See `ClusterProvider.isReliable`. Reads the list first, because a watch does not show that its server is frozen. */
  async isReliable(): Promise<boolean> {
    await this.check().catch(() => {});
    return this.#deps.provider.isReliable ?? true;
  }

  /** See `ClusterProvider.checkRegistration`. */
  async check(): Promise<void> {
    await this.#deps.provider.checkRegistration?.();
  }

  deregister(): Promise<void> {
    return this.#deps.provider.deregister();
  }

  close(): Promise<void> {
    return this.#deps.provider.close();
  }

  #withEvents<T extends object>(start: T): T & Required<Pick<ClientStart, Events>> {
    return {
      ...start,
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
