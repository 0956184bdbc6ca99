import type { KubernetesDialect } from '../dialect.ts';

/** The Kubernetes provider of C# 1.2 to 1.8 (kubernetes.md §1, §3). */
export const kubernetes: KubernetesDialect = {
  hasKindLabels: false,
  // Since 1.7.
  hasHostLabels: true,
  hasSecondId: false,
  stopsAtIncompletePod: true,
};
