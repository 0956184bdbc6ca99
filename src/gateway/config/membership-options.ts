import type { ClusterOptions, ProviderFactory } from '../../member/cluster/index.ts';
import type { ConsulTarget } from '../../member/providers/consul/http.ts';
import { consul } from '../../member/providers/consul/index.ts';
import { kubernetes } from '../../member/providers/kubernetes/index.ts';
import { fixed } from '../../member/providers/static/index.ts';
import { DEFAULT_FRAME_LIMITS } from '../../member/wire/index.ts';
import type { Certificates } from './certificates.ts';
import { formatHostPort, type LimitsConfig, type MembershipConfig } from './index.ts';

type ConsulConfig = Extract<MembershipConfig['provider'], { consul: unknown }>['consul'];

/** The options of `Cluster` that depend only on the configuration. */
export function clusterOptions(
  { cluster, lookup, memberStrategy = 'round-robin', kinds = [], wire, tls, advertise, listen }: MembershipConfig,
  limits: LimitsConfig,
  certificates: Certificates,
) {
  const entries = new Map(kinds.map((entry) => [entry.kind, entry]));
  return {
    cluster,
    ...(lookup === undefined ? {} : { lookup }),
    memberStrategy: (kind: string) => entries.get(kind)?.memberStrategy ?? memberStrategy,
    types: wire.types,
    replies: (kind: string) => entries.get(kind)?.replies ?? wire.replies,
    idleTimeoutMs: limits.idleTimeout,
    maxActivations: limits.activations,
    remote: {
      host: listen.host,
      outboxBytes: limits.maxOutbox,
      maxReceiveBytes: limits.maxReceive,
      frame: { ...DEFAULT_FRAME_LIMITS, maxBytes: limits.maxFrame },
      ...(advertise === undefined ? {} : { advertise: formatHostPort(advertise) }),
      ...(wire.form === 'auto' ? {} : { form: wire.form }),
      ...(tls === undefined ? {} : { tls: certificates.of(tls) }),
    },
  } satisfies Partial<ClusterOptions>;
}

export function consulTarget({ url, token, tls }: ConsulConfig, certificates: Certificates): ConsulTarget {
  return { url, ...(token === undefined ? {} : { token }), ...(tls === undefined ? {} : { tls: certificates.of(tls) }) };
}

/** @param allowOtherDialect see `ConsulOptions` */
export function providerOf(
  { provider, memberTtl }: MembershipConfig,
  certificates: Certificates,
  allowOtherDialect: () => Promise<boolean>,
): ProviderFactory {
  if ('static' in provider) return fixed(provider.static);
  if ('kubernetes' in provider) return kubernetes(provider.kubernetes);
  return consul({
    ...consulTarget(provider.consul, certificates),
    ...(memberTtl === undefined ? {} : { ttlMs: memberTtl }),
    allowOtherDialect,
  });
}
