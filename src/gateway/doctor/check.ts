import type { RecentProblem } from '../../common/recent-problems.ts';
import type { Persistence } from '../../member/state/index.ts';
import type { DependencyStatus } from '../api/readiness.ts';
import type { KindCatalog } from '../clusters/kind-catalog.ts';
import type { Membership } from '../clusters/membership.ts';
import type { Certificates } from '../config/certificates.ts';
import type { ConfigEntry, GatewayConfig } from '../config/index.ts';
import type { NatsConnection } from '../nats/index.ts';
import type { LiveSchemas } from '../schemas/live-schemas.ts';
import type { Contact } from './contacts.ts';
import type { PodReader } from './pods.ts';

/** In the order of the output. */
export const GROUPS = ['config', 'machine', 'consul', 'kubernetes', 'members', 'kinds', 'nats', 'http', 'log'] as const;
export type Group = (typeof GROUPS)[number];

/** From harmless to harmful. `skipped`: the check could not run, and `detail` says why. */
export type CheckStatus = 'ok' | 'info' | 'skipped' | 'warning' | 'error';

/** What a check has found. */
export interface Finding {
  readonly status: CheckStatus;
  /** One line that names the cause, not the symptom. */
  readonly title: string;
  /** The observations behind the title, such as names and numbers. */
  readonly detail?: string;
  /** What to do: a command or a configuration key. Required for `warning` and `error`. */
  readonly remedy?: string;
  readonly membership?: string;
  /** `host:port` of the member that the finding is about. */
  readonly peer?: string;
}

/** A membership that a check could not examine. The title of the check is added. */
export interface Gap {
  readonly status: 'skipped';
  /** The reason. */
  readonly detail: string;
  readonly membership: string;
}

/** What the checks can read. Checks send no user messages, register nothing and activate nothing. */
export interface Subject {
  readonly config: GatewayConfig;
  /** Before joining, these are clients. So they are not in any member list. */
  readonly memberships: readonly Membership[];
  readonly catalog: KindCatalog;
  readonly schemas: Pick<LiveSchemas, 'current' | 'incomplete' | 'refusal'>;
  readonly certificates: Certificates;
  /** Undefined without a `nats` section. It is perhaps not connected. */
  readonly nats: NatsConnection | undefined;
  /** The virtual actor of `--probe KIND/ID`. The only thing that a check may activate. */
  readonly probe?: { readonly kind: string; readonly identity: string } | undefined;
  /** Warnings and errors of the running gateway: see `RecentProblems`. */
  readonly logged?: readonly RecentProblem[];
  /** What the running gateway knows about them. */
  readonly dependencies?: readonly DependencyStatus[];
  /** The stores of the kinds that the running gateway hosts. */
  readonly stores?: readonly Persistence[];
  /** False for `protogate doctor -c FILE`, which runs before the gateway joins. */
  readonly isRunning: boolean;
  /** Connects to all members of all memberships. The checks of a run share the result. */
  readonly contacts: () => Promise<readonly Contact[]>;
  /** The checks of a run share the result. */
  readonly pods: PodReader;
  readonly signal: AbortSignal;
}

/** One check of `protogate doctor`. docs/DOCTOR.md has a section for each code. */
export interface Check {
  /** Such as `PG101`. Never used again for another check. */
  readonly code: string;
  readonly group: Group;
  /** Says what is fine. Shown if the check finds nothing. */
  readonly title: string;
  /** Returns nothing if everything is fine. */
  run(subject: Subject): Promise<readonly (Finding | Gap)[]> | readonly (Finding | Gap)[];
}

/** A finding in the output of `protogate doctor --json` and of `GET /v1/doctor`. */
export interface CheckResult extends Finding {
  readonly code: string;
  readonly group: Group;
  /** Duration of the check, in ms. */
  readonly ms: number;
}

export interface DoctorReport {
  /** False if there is an error. */
  readonly ok: boolean;
  readonly version: string;
  /** In ms since 1970. */
  readonly at: number;
  readonly checks: readonly CheckResult[];
  /** Only in files of `--save`. */
  readonly config?: readonly ConfigEntry[];
}

/** A check throws this error if it cannot run, for example because NATS is not connected. */
export class NotChecked extends Error {}
