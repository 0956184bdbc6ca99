import { ProtogateError } from '../../../common/errors.ts';
import type { ProviderFactory } from '../../cluster/members/provider.ts';
import { isClusterDialect } from '../../dialects/index.ts';
import { type KubernetesOptions, settingsOf } from './options.ts';
import { KubernetesProvider } from './provider.ts';

export type { KubernetesOptions } from './options.ts';

/**
 * Finds members by the labels of their pods, as the Kubernetes providers of C# and Go do (docs/kubernetes.md). A client only reads pods. A
 * member also writes labels on its own pod, so one pod can be only one member. While the API server does not respond, all members stay.
 *
 * `Cluster.join` rejects with CONFIG_INVALID outside of a pod, for Kotlin nodes, and if a name does not fit into a label. It rejects with
 * PROVIDER_FAILED if the service account lacks a permission, or the pod of this process does not exist.
 */
export function kubernetes(options: KubernetesOptions = {}): ProviderFactory {
  return (context) => {
    const { dialect } = context;
    if (!isClusterDialect(dialect))
      throw new ProtogateError('CONFIG_INVALID', 'Kotlin nodes do not write labels on their pods: use Consul or a static member list');
    return new KubernetesProvider(settingsOf(options), { ...context, dialect });
  };
}
