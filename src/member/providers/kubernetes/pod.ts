/** The prefix of all labels and annotations of Proto.Actor (kubernetes.md §1). */
export const PREFIX = 'cluster.proto.actor/';

/** The facts of a pod that matter for a cluster. */
export interface Pod {
  readonly name: string;
  readonly namespace: string;
  /** `metadata.resourceVersion` */
  readonly version: string;
  /** Only the labels of Proto.Actor, without `PREFIX`. */
  readonly labels: ReadonlyMap<string, string>;
  /** Only the annotations of Proto.Actor, without `PREFIX`. Undefined if the pod has no annotation at all. */
  readonly annotations: ReadonlyMap<string, string> | undefined;
  readonly ip: string | undefined;
  readonly subdomain: string | undefined;
  /** False until the kubelet has reported the containers. C# reads the labels of all other pods (kubernetes.md §3). */
  readonly hasStatus: boolean;
  /** Whether the pod is in the phase `Running`, has an IP address, and has a status for its containers. */
  readonly isRunning: boolean;
  /** Names of the containers that are not ready. Init containers do not count (kubernetes.md §3). */
  readonly notReady: readonly string[];
  /** When the containers last became ready or not ready. */
  readonly readinessChangedAt: string | undefined;
  /** Number of restarts of all containers. */
  readonly restarts: number;
  /** The node of the pod, if Kubernetes has lost contact with it. The pod then keeps its last status. */
  readonly lostNode: string | undefined;
  readonly containers: readonly Container[];
}

export interface Container {
  readonly name: string;
  readonly cpuLimit: string | undefined;
  readonly readinessProbe: ReadinessProbe | undefined;
}

export interface ReadinessProbe {
  /** Whether it asks `/readyz`, directly or with `protogate ready`. */
  readonly usesReadyz: boolean;
  /** The port of an HTTP probe. */
  readonly port: number | undefined;
  /** How long the probe can fail before the container is not ready, at least, in ms. */
  readonly toleratedMs: number;
}

/** A pod as the API server sends it. */
export interface PodJson {
  readonly metadata: {
    readonly name: string;
    readonly namespace: string;
    readonly resourceVersion: string;
    readonly labels?: Readonly<Record<string, string>>;
    readonly annotations?: Readonly<Record<string, string>>;
  };
  readonly spec?: { readonly nodeName?: string; readonly subdomain?: string; readonly containers?: readonly ContainerJson[] };
  readonly status?: {
    readonly phase?: string;
    readonly podIP?: string;
    readonly conditions?: readonly Readonly<Record<string, string>>[];
    readonly containerStatuses?: readonly { readonly name: string; readonly ready: boolean; readonly restartCount: number }[];
  };
}

interface ContainerJson {
  readonly name: string;
  readonly ports?: readonly { readonly name?: string; readonly containerPort: number }[];
  readonly resources?: { readonly limits?: { readonly cpu?: string } };
  readonly readinessProbe?: {
    readonly httpGet?: { readonly path?: string; readonly port: number | string };
    readonly exec?: { readonly command?: readonly string[] };
    readonly periodSeconds?: number;
    readonly failureThreshold?: number;
  };
}

/** @throws TypeError if the value is not a pod */
export function readPod({ metadata, spec, status }: PodJson): Pod {
  const { name, namespace } = metadata;
  // These values become parts of addresses and messages.
  const texts = [name, namespace, status?.podIP ?? '', spec?.subdomain ?? '', spec?.nodeName ?? ''];
  if (texts.some((text) => typeof text !== 'string')) throw new TypeError('the response is not a pod');
  const statuses = status?.containerStatuses ?? [];
  const condition = (type: string) => status?.conditions?.find((each) => each['type'] === type);
  const [ready, containersReady] = [condition('Ready'), condition('ContainersReady')];
  // For a lost node, Kubernetes changes only the condition Ready (kubernetes.md §4). Readiness gates do the same, but give a reason.
  const isNodeLost =
    ready?.['status'] === 'False' && ready['reason'] !== 'ReadinessGatesNotReady' && containersReady?.['status'] === 'True';
  return {
    name,
    namespace,
    version: metadata.resourceVersion,
    labels: withPrefix(metadata.labels ?? {}),
    annotations: metadata.annotations && withPrefix(metadata.annotations),
    ip: status?.podIP,
    subdomain: spec?.subdomain,
    hasStatus: statuses.length > 0,
    isRunning: status?.phase === 'Running' && Boolean(status.podIP) && statuses.length > 0,
    notReady: statuses.filter(({ ready }) => !ready).map((container) => `${container.name}`),
    readinessChangedAt: containersReady?.['lastTransitionTime'],
    restarts: statuses.reduce((sum, { restartCount }) => sum + restartCount, 0),
    lostNode: isNodeLost ? spec?.nodeName : undefined,
    containers: (spec?.containers ?? []).map(readContainer),
  };
}

/** Whether the members list the member of this pod (kubernetes.md §3). */
export function isReady({ isRunning, notReady }: Pod): boolean {
  return isRunning && notReady.length === 0;
}

/** Names a pod that is not ready, and the containers that are the reason. */
export function describeNotReady({ name, notReady }: Pod): string {
  return `pod ${name} is not ready${notReady.length > 0 ? ` (container ${notReady.join(', ')})` : ''}`;
}

function withPrefix(values: Readonly<Record<string, string>>): ReadonlyMap<string, string> {
  return new Map(
    Object.entries(values).flatMap(([key, value]) => (key.startsWith(PREFIX) ? [[key.slice(PREFIX.length), `${value}`]] : [])),
  );
}

function readContainer({ name, ports, resources, readinessProbe }: ContainerJson): Container {
  const { httpGet, exec, periodSeconds = 10, failureThreshold = 3 } = readinessProbe ?? {};
  const port = httpGet?.port;
  return {
    name,
    cpuLimit: resources?.limits?.cpu,
    readinessProbe: readinessProbe && {
      usesReadyz: /^\/readyz\b/.test(httpGet?.path ?? '') || /\bprotogate ready\b/.test(exec?.command?.join(' ') ?? ''),
      port: typeof port === 'string' ? ports?.find((each) => each.name === port)?.containerPort : port,
      toleratedMs: (failureThreshold - 1) * periodSeconds * 1000,
    },
  };
}
