import { isIP } from 'node:net';
import { ProtogateError } from '../../../common/errors.ts';
import type { Member } from '../../cluster/members/member.ts';
import { type ClusterDialect, csharp, go } from '../../dialects/index.ts';
import { MAX_IDENTITY_LENGTH } from '../../wire/index.ts';
import type { Pod } from './pod.ts';
import type { PodChange } from './pod-api.ts';

// The labels and the annotation that announce a member (kubernetes.md §1).

const KIND_LABEL = 'kind-';
const KIND_SEPARATOR = ';';
const LABEL_RULE = 'letters, digits, -, _ and ., with a letter or digit at both ends';

/** Whether a text is allowed as the value of a label, and as its name after the prefix. */
function fitsLabel(text: string): boolean {
  return text.length <= 63 && /^[a-z0-9]([\w.-]*[a-z0-9])?$/i.test(text);
}

/** Why a cluster cannot have this name on Kubernetes. Undefined if it can. */
export function clusterNameProblem(cluster: string): string | undefined {
  return fitsLabel(cluster) ? undefined : `${JSON.stringify(cluster)} cannot be a Kubernetes label: use at most 63 ${LABEL_RULE}`;
}

/** @throws CONFIG_INVALID if the members cannot learn of a kind */
export function checkKinds(kinds: readonly string[], { kubernetes }: ClusterDialect): void {
  for (const kind of kinds) {
    if (kind.includes(KIND_SEPARATOR))
      throw invalid(`the kind ${kind} cannot be announced on Kubernetes`, 'use a name without a semicolon');
    if (kubernetes.hasKindLabels && needsLabel(kind) && !fitsLabel(KIND_LABEL + kind))
      throw invalid(`the kind ${kind} cannot be announced to Go members on Kubernetes`, `use a name of at most 58 ${LABEL_RULE}`);
  }
}

/** @throws CONFIG_INVALID if the members would list this pod with an address other than `host` */
export function checkHost(host: string, { name, ip }: Pod, { kubernetes }: ClusterDialect): void {
  if (host === ip || (kubernetes.hasHostLabels && fitsLabel(host) && isIP(host) === 0 && host !== 'localhost')) return;
  throw invalid(
    `this member advertises ${host}, but the members connect to ${ip}, the address of pod ${name}`,
    'set memberships[].advertise (library: remote.advertise) to the IP address of the pod, which the manifests pass as POD_IP',
  );
}

/** One change with all labels and the annotation, because an incomplete pod stops the member lists of C# (kubernetes.md §3). */
export function registration(cluster: string, self: Member, pod: Pod, { kubernetes }: ClusterDialect): PodChange {
  const kindLabels = kubernetes.hasKindLabels ? self.kinds.filter(needsLabel).map((kind) => [KIND_LABEL + kind, 'true']) : [];
  return {
    labels: {
      ...removal(pod).labels,
      ...Object.fromEntries(kindLabels),
      ...(self.host !== pod.ip && { host: self.host }),
      ...{ cluster, port: String(self.port), 'member-id': self.id },
    },
    // Go ignores the annotation. Other gateways read it, because it also has the kinds that do not fit into a label.
    annotations: { kinds: self.kinds.join(KIND_SEPARATOR) },
  };
}

/** Removes all labels and annotations of Proto.Actor. */
export function removal({ labels, annotations }: Pod): PodChange {
  const removed = (values: Pod['annotations']) => Object.fromEntries(Array.from(values?.keys() ?? [], (name) => [name, null]));
  return { labels: removed(labels), annotations: removed(annotations) };
}

export function memberIdIn({ labels }: Pod): string | undefined {
  return labels.get('member-id');
}

export function clusterIn({ labels }: Pod): string | undefined {
  return labels.get('cluster');
}

/** Undefined if the label is missing or is not a port. */
export function portIn({ labels }: Pod): number | undefined {
  const text = labels.get('port') ?? '';
  return /^\d+$/.test(text) && Number(text) <= 65_535 ? Number(text) : undefined;
}

/** Undefined if the pod has no IP address yet. */
export function hostIn({ labels, ip, subdomain, namespace }: Pod, { kubernetes }: ClusterDialect): string | undefined {
  if (!kubernetes.hasHostLabels) return ip;
  const prefix = labels.get('host-prefix');
  return labels.get('host') || (prefix && subdomain ? `${prefix}.${subdomain}.${namespace}.svc.cluster.local` : ip);
}

/** Leaves out kinds with a name that is too long for a call, because many tables keep these names. */
export function kindsIn(pod: Pod): readonly string[] {
  const annotated = pod.annotations?.get('kinds')?.split(KIND_SEPARATOR);
  return annotated?.filter((kind) => kind !== '' && kind.length <= MAX_IDENTITY_LENGTH) ?? kindLabelsOf(pod);
}

/** Undefined if the pod announces no kinds at all. */
export function dialectIn(pod: Pod): ClusterDialect | undefined {
  if (kindLabelsOf(pod).length > 0) return go;
  return pod.annotations?.has('kinds') ? csharp : undefined;
}

/** Whether the member has an id other than the one in its label (kubernetes.md §5). Gateways have only one id, and write the annotation. */
export function hasSecondId(pod: Pod, { kubernetes }: ClusterDialect): boolean {
  return kubernetes.hasSecondId && !pod.annotations?.has('kinds');
}

function kindLabelsOf({ labels }: Pod): readonly string[] {
  return [...labels].flatMap(([name, value]) => (name.startsWith(KIND_LABEL) && value === 'true' ? name.slice(KIND_LABEL.length) : []));
}

/** Kinds that begin with `$` are only for gateways. */
function needsLabel(kind: string): boolean {
  return !kind.startsWith('$');
}

function invalid(summary: string, remedy: string): ProtogateError {
  return new ProtogateError('CONFIG_INVALID', summary, { remedy });
}
