export interface KubernetesOptions {
  /**
   * Name of the pod of this process. Only a member needs it.
   * @default the variable POD_NAME, else the host name
   */
  readonly pod?: string;
  /**
   * Namespace of the members. A member must run in this namespace, a client can run in any.
   * @default the namespace of the service account
   */
  readonly namespace?: string;
  /**
   * HTTPS address of the API server.
   * @default from the variables KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT
   */
  readonly url?: string;
  /**
   * Folder with the files `token`, `ca.crt` and `namespace`.
   * @default '/var/run/secrets/kubernetes.io/serviceaccount'
   */
  readonly serviceAccount?: string;
  /**
   * Duration of one watch, in ms, rounded up to seconds. After each watch, all pods are listed again.
   * @default 30000, as in C#
   */
  readonly watchMs?: number;
  /**
   * Time limit of a request to the API server, in ms.
   * @default 5000
   */
  readonly requestTimeoutMs?: number;
  /**
   * How long a removed member must be ready again before this process checks it, in ms. If nobody has blocked it, `onEvicted` is called,
   * because only a new Cluster can list it. A blocked C# member removes its labels within 6 s (kubernetes.md §4).
   * @default 15000
   */
  readonly returnMs?: number;
}

type Defaulted = 'serviceAccount' | 'watchMs' | 'requestTimeoutMs' | 'returnMs';

export type KubernetesSettings = KubernetesOptions & Required<Pick<KubernetesOptions, Defaulted>>;

export function settingsOf(options: KubernetesOptions): KubernetesSettings {
  return {
    serviceAccount: '/var/run/secrets/kubernetes.io/serviceaccount',
    watchMs: 30_000,
    requestTimeoutMs: 5000,
    returnMs: 15_000,
    ...options,
  };
}
