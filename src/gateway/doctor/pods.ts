import { type KubernetesOptions, settingsOf } from '../../member/providers/kubernetes/options.ts';
import { PodApi, type PodList } from '../../member/providers/kubernetes/pod-api.ts';
import type { MembershipConfig } from '../config/index.ts';

/** Time limit of a request to the API server, in ms. */
const REQUEST_TIMEOUT_MS = 2500;

export interface ClusterPods extends PodList {
  readonly api: PodApi;
}

/** Lists the pods of a membership. Undefined if it does not use Kubernetes. Rejects with the errors of `PodApi`. */
export type PodReader = (config: MembershipConfig) => Promise<ClusterPods> | undefined;

/** Returns a reader that lists the pods of each membership only once. */
export function newPodReader(): PodReader {
  const lists = new Map<string, Promise<ClusterPods>>();
  return ({ name, cluster, provider }) => {
    if ('kubernetes' in provider && !lists.has(name)) lists.set(name, listPods(cluster, provider.kubernetes));
    return lists.get(name);
  };
}

async function listPods(cluster: string, options: KubernetesOptions): Promise<ClusterPods> {
  const api = await PodApi.open(settingsOf({ requestTimeoutMs: REQUEST_TIMEOUT_MS, ...options }));
  return { api, ...(await api.list(cluster)) };
}
