import type { Membership } from '../clusters/membership.ts';
import type { Certificates } from '../config/certificates.ts';
import type { GatewayConfig, NatsConfig } from '../config/index.ts';
import type { NatsConnectionOptions } from '../nats/index.ts';
import type { LiveSchemas } from '../schemas/live-schemas.ts';
import type { QueueGroupOptions } from './queue-group.ts';

/** The options of `NatsConnection` that depend only on the configuration. */
export function natsOptions(
  { url, jetstream, credentials, tls }: NatsConfig,
  certificates: Certificates,
): Omit<NatsConnectionOptions, 'name' | 'logger'> {
  return {
    url,
    ...(jetstream === undefined ? {} : { jetstream }),
    ...(credentials === undefined ? {} : { credentials: { file: credentials } }),
    ...(tls === undefined ? {} : { tls: certificates.of(tls) }),
  };
}

/** What the gateways of a queue group should have in common. */
export function commonOptions(
  { prefix, queue }: NatsConfig,
  { routes }: Pick<GatewayConfig, 'routes'>,
  memberships: readonly Membership[],
  schemas: Pick<LiveSchemas, 'current'>,
): Pick<QueueGroupOptions, 'prefix' | 'queue' | 'clusters' | 'common'> {
  return {
    prefix,
    queue,
    clusters: memberships.map(({ clusterName, dialect }) => `${clusterName} (${dialect.name})`),
    common: {
      routes: () => JSON.stringify(routes.map((route) => JSON.stringify(route)).sort()),
      // Without the module in `host`, the services of its kinds are not known.
      ...(schemas.current.hosted && {
        schemas: () => JSON.stringify(schemas.current.services.map((service) => JSON.stringify(service)).sort()),
      }),
    },
  };
}
