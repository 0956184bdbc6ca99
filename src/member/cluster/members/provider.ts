import type { Logger } from '../../../common/logger.ts';
import type { Dialect } from '../../dialects/dialect.ts';
import type { Member } from './member.ts';

/**
 * What gossip shows about a node:
 * - `mutual`: it lists this member.
 * - `other`: it replies to gossip, but sends none to this member. So it does not list this member.
 * - `silent`: it does not reply to gossip. It has not joined yet.
 * - `left`: it has announced its departure, or was blocked.
 */
export type Standing = 'mutual' | 'other' | 'silent' | 'left';

/** The parameters for `ClusterProvider.startClient`. */
export interface ClientStart {
  /** Name of the cluster. With Consul, also the name of the service. */
  readonly cluster: string;
  /** This process. */
  readonly self: Member;
  /**
   * The provider calls this method with the complete list of live members after each change. After the registration of a member, the list
   * also contains this member. If the provider cannot be sure of the list, for example after an error, it does not call this method.
   *
   * `obstacle` says why the list does not contain this member, and what to do. This member then calls the actors of the others, but hosts
   * none. Without `obstacle`, the join waits until the list contains this member.
   */
  onMembers(members: readonly Member[], obstacle?: string): void;
  /**
   * Called when this process cannot continue with its id, and must join again: this member was registered and is no longer listed, or it
   * has removed a member that replies again.
   */
  onSelfLost(reason: string): void;
  /**
   * The provider calls this method when it could not read the list or register this member yet. It continues to try. The reason applies until
   * the next call of `onMembers`.
   */
  onRetry?(reason: string): void;
}

/** The parameters for `ClusterProvider.startMember`. */
export interface ProviderStart extends ClientStart {
  /**
   * The provider calls this method with the other members before it registers this one. If the error is retryable, the provider reads the
   * list again and retries.
   * @throws CONFIG_INVALID if this member would harm the others; UNREACHABLE if they and this member cannot connect to each other
   */
  examine?(others: readonly Member[], signal?: AbortSignal): Promise<void>;
}

/** What a provider knows about the registration of this member. */
export interface Renewal {
  /**
   * - `confirmed`: the provider has just shown that it lists this member.
   * - `unconfirmed`: the provider does not reply, but the registration can last.
   * - `failed`: the registration is not renewed. It expires, unless the provider is down for all members.
   */
  readonly state: 'confirmed' | 'unconfirmed' | 'failed';
  /** From when other members may take over the actors of this one, in ms of `performance.now`. */
  readonly expiresAt: number;
}

/** Finds the other members and registers this one. All providers pass the tests in test/member/providers/compliance.ts. */
export interface ClusterProvider {
  /**
   * Registers this member and starts to watch the others. Resolves when it is registered.
   * @throws PROVIDER_FAILED; the errors of `examine`
   */
  startMember(start: ProviderStart, signal?: AbortSignal): Promise<void>;
  /**
   * Watches the members without registering this process. Resolves when the list was read for the first time, even if it is empty.
   * @default this provider has no clients
   */
  startClient?(start: ClientStart, signal?: AbortSignal): Promise<void>;
  /**
   * False while the list may contain members that have ended, for example because the provider cannot read it. It is read after
   * `checkRegistration`.
   * @default true
   */
  readonly isReliable?: boolean;
  /**
   * Set from the time when `startMember` resolves. The member stops its actors before the registration expires (docs/membership.md#fencing).
   * @default the actors run until `onSelfLost` is called
   */
  readonly renewal?: Renewal | undefined;
  /**
   * Reads the member list, and calls `onSelfLost` before it resolves if this member is no longer registered. Called after this process did not
   * run for a while, and before it leaves because it cannot reach a member. Never rejects.
   * @default messages are handled without a check
   */
  checkRegistration?(): Promise<void>;
  /** Removes this member from the list. Watching continues until `close`. Idempotent. */
  deregister(): Promise<void>;
  /** Stops all timers and requests. Idempotent, never rejects. */
  close(): Promise<void>;
}

/** The reply of a node to a handshake. */
export interface NodeIdentity {
  readonly id: string;
  /** Undefined if they are unknown. */
  readonly kinds?: readonly string[];
  /** Whether the node has blocked this member. */
  readonly blocked?: boolean;
}

/**
 * Performs a handshake with the node at an address. Rejects if the node does not reply or `signal` aborts.
 * @param member the handshake has its id instead of ours, so `blocked` is about this member
 */
export type Identify = (address: string, signal: AbortSignal, member?: Member) => Promise<NodeIdentity>;

/** The parts of a membership that its provider needs. */
export interface ProviderContext {
  readonly dialect: Dialect;
  readonly logger: Logger;
  /** For providers whose lists do not have the ids of the nodes (`fixed`, and `kubernetes` with Go members). */
  readonly identify?: Identify;
  /**
   * Asks the member at an address which address it advertises. Resolves with undefined after `attempts` seconds without a reply. Rejects if
   * this process cannot reach the member there. For providers whose addresses are written by hand (`fixed`).
   * @default every member advertises the address in the list
   */
  readonly ownAddressOf?:
    | ((
        listed: { readonly address: string; readonly id: string },
        options: { readonly signal: AbortSignal; readonly attempts: number },
      ) => Promise<string | undefined>)
    | undefined;
  /**
   * What gossip shows about a node. For providers that register nothing (`fixed`).
   * @default every node lists this member
   */
  readonly standingOf?: (member: Member) => Standing;
  /**
   * Whether this process ignores a member because it has left once.
   * @default no member is ignored
   */
  readonly hasDeparted?: (memberId: string) => boolean;
}

/** Creates the provider of one membership. `consul({…})`, `kubernetes()` and `fixed({…})` return such a factory. */
export type ProviderFactory = (context: ProviderContext) => ClusterProvider;
