/** Whether one part of the gateway is ready. */
export interface PartStatus {
  readonly ready: boolean;
  /** One readable line: why the part is not ready, or what it is connected to. */
  readonly detail: string;
  /** True if the part will be ready as soon as the pod of this gateway is ready. */
  readonly waitsForPod?: true;
}

/**
 * How long after its first failure the start waits for a part, in ms. Consul, NATS and the gateway are often started at the same time.
 */
export const RECOVERY_MS = 3000;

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
}

/** The condition of `/readyz?all`. A startup probe uses it, so a part that waits for this probe counts as ready. */
export function hasStarted(report: ReadinessReport): boolean {
  return report.ready && partsOf(report).every(([, { ready, waitsForPod }]) => ready || waitsForPod);
}

/** The name and status of each part. */
export function partsOf({ memberships, nats }: ReadinessReport): readonly (readonly [name: string, status: PartStatus])[] {
  return Object.entries({ ...memberships, ...(nats && { nats }) });
}
