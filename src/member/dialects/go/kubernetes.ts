import type { KubernetesDialect } from '../dialect.ts';

/** The Kubernetes provider of Go since 2022-09 (kubernetes.md §1, §5). */
export const kubernetes: KubernetesDialect = {
  hasKindLabels: true,
  hasHostLabels: false,
  hasSecondId: true,
  stopsAtIncompletePod: false,
};
