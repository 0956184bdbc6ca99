/** Whether one part of the gateway is ready. */
export interface PartStatus {
  readonly ready: boolean;
  /** One readable line: why the part is not ready, or what it is connected to. */
  readonly detail: string;
  /** What to do, if the cause has a remedy of its own. */
  readonly remedy?: string;
  /** True if the part will be ready as soon as the pod of this gateway is ready. */
  readonly waitsForPod?: true;
  /** True if only streams are not ready. They are in `dependencies` too. */
  readonly waitsForStreams?: true;
}

/**
 * How long after its first failure the start waits for a part, in ms. Consul, NATS and the gateway are often started at the same time.
 */
export const RECOVERY_MS = 3000;

/** Whether something that the configuration relies on is available. It is not a part of the gateway, so a restart does not repair it. */
export interface DependencyStatus {
  readonly type: 'kind' | 'store' | 'program' | 'stream';
  /** The kind, as the configuration names it. For a stream: `<stream>/<durable>`. For a store: `bucket/<bucket>`, or `host`. */
  readonly name: string;
  /** Of a kind or a program. Absent if each of several memberships can host the kind. */
  readonly membership?: string | undefined;
  readonly ready: boolean;
  /** One readable line: why it is not available. Empty while it is. */
  readonly detail: string;
  /** What to do, if the cause has a remedy of its own. */
  readonly remedy?: string;
}

/** @param problem undefined if the dependency is available */
export function dependencyStatus(names: Omit<DependencyStatus, 'ready' | 'detail'>, problem: string | undefined): DependencyStatus {
  return { ...names, ready: problem === undefined, detail: problem ?? '' };
}

/** The body of `/readyz`. */
export interface ReadinessReport {
  /**
   * Whether the gateway can handle calls: each part has started or failed once, one membership and one API are ready, and the gateway is not
   * draining. One part that is not ready does not change it. Otherwise a load balancer would stop the calls of all clusters because of one.
   */
  readonly ready: boolean;
  readonly draining: boolean;
  /** Status of each membership, by name. */
  readonly memberships: Readonly<Record<string, PartStatus>>;
  /** Absent when the NATS API is not configured. */
  readonly nats?: PartStatus;
  /** The kinds, stores, programs and streams of the configuration. Absent if the list is empty. */
  readonly dependencies?: readonly DependencyStatus[];
}

/**
 * The condition of `/readyz?started`. A startup probe uses it, so a part that waits for this probe counts as ready. Dependencies do not count,
 * because the application can be down, or wait for the gateway.
 */
export function hasStarted(report: ReadinessReport): boolean {
  return report.ready && partsOf(report).every(([, part]) => part.ready || part.waitsForPod || part.waitsForStreams);
}

/** The condition of `/readyz?all`. */
export function isComplete(report: ReadinessReport): boolean {
  return hasStarted(report) && outagesOf(report).length === 0;
}

/** The dependencies that are not available. */
export function outagesOf({ dependencies = [] }: ReadinessReport): readonly DependencyStatus[] {
  return dependencies.filter(({ ready }) => !ready);
}

/** The name and status of each part. */
export function partsOf({ memberships, nats }: ReadinessReport): readonly (readonly [name: string, status: PartStatus])[] {
  return Object.entries({ ...memberships, ...(nats && { nats }) });
}
