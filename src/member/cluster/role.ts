import type { Logger } from '../../common/logger.ts';
import type { ActorSystem } from '../actor/actor-system.ts';
import type { Activation, ActivationFinder, HostedActivations, IdentityLookup, LookupName } from '../dialects/index.ts';
import type { Remote } from '../remote/remote.ts';
import type { Coordination } from './gossip/coordination.ts';
import type { MemberList } from './members/member-list.ts';
import type { Registration } from './members/registration.ts';
import type { ClusterTopology } from './members/topology.ts';

/** Published on the event stream when `Role.isReady` or `Role.problem` has changed without a change of the members. */
export class ReadinessChanged {}

/** The parts of a Cluster that both roles use. */
export interface RoleDeps {
  readonly system: ActorSystem;
  readonly remote: Remote;
  readonly members: MemberList;
  readonly registration: Registration;
  readonly logger: Logger;
  readonly random: () => number;
  /** A client pings the members at this interval instead. */
  readonly gossipIntervalMs: number;
}

/** The behavior of a member (`Hosting`) or a client (`Client`). A Cluster calls `start`, `register`, `leave` and `close` in this order. */
export interface Role {
  readonly name: 'member' | 'client';
  /** See `Cluster.lookup`. */
  readonly lookup: LookupName;
  /** Locates actors with this lookup. Do not store it, because the lookup can change. */
  readonly finder: ActivationFinder & Pick<IdentityLookup, 'findHere'>;
  /** Whether this process knows enough about the members to call actors. */
  readonly isReady: boolean;
  /** See `Fence.reason`. @default this process hosts no actors */
  readonly fenced?: string | undefined;
  /** Why this process is not ready after `register`. @default the provider tells the reason */
  readonly problem?: string | undefined;
  /** See `Cluster.silentMembers`. */
  readonly silentMembers: readonly string[];
  /** @default this process hosts no actors */
  readonly activations?: Pick<HostedActivations, 'find'>;
  /** @default this process does not gossip */
  readonly coordination?: Coordination | undefined;

  /** This process listens now. */
  start(): void;
  /** Starts the provider, and waits for the members. @throws see `Cluster.join` */
  register(signal: AbortSignal | undefined): Promise<void>;
  topologyChanged(topology: ClusterTopology): void;
  /** Ends the work that needs other members. Also called if `start` or `register` was not called. Never rejects. */
  leave(): Promise<void> | void;
  /** Stops all timers. */
  close(): void;

  // Only a role that hosts actors has these methods.

  /** `Cluster.join` has succeeded. */
  joined?(): void;
  /** This process was evicted. */
  evicted?(): void;
  /** A member has reported that an activation has stopped. */
  activationStopped?(activation: Activation): void;
  /** See `Cluster.stopActivations`. */
  stopActivations?(): Promise<void>;
}
