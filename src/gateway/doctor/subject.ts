import { setMaxListeners } from 'node:events';
import { silentLogger } from '../../common/logger.ts';
import { isFree } from '../../common/port.ts';
import { within } from '../../common/waiting.ts';
import { checkedAgainst } from '../checks/schemas.ts';
import { KindCatalog } from '../clusters/kind-catalog.ts';
import { KindSources } from '../clusters/kind-sources.ts';
import { Membership } from '../clusters/membership.ts';
import { Certificates } from '../config/certificates.ts';
import type { GatewayConfig, MembershipConfig } from '../config/index.ts';
import { BucketFiles, NatsConnection } from '../nats/index.ts';
import { natsOptions } from '../nats-api/nats-options.ts';
import { LiveSchemas } from '../schemas/live-schemas.ts';
import { Transcoder } from '../transcode/transcode.ts';
import type { Subject } from './check.ts';

/** How long the checks wait until each part works or has failed, in ms. */
const MAX_START_MS = 5000;
/** Limit for the last bytes to NATS, in ms. */
const CLOSING_MS = 500;

/**
 * Creates what the checks read, without a running gateway. Joins each cluster as a client, so that no member sees this process. Close it after
 * the checks.
 * @throws ConfigError (CONFIG_INVALID) if the schemas or certificates are invalid
 */
export async function openSubject(
  config: GatewayConfig,
  options: Pick<Subject, 'probe'> & { readonly signal?: AbortSignal } = {},
): Promise<{ readonly subject: Omit<Subject, 'contacts' | 'pods'>; close(): Promise<void> }> {
  const logger = silentLogger;
  const { probe, signal = new AbortController().signal } = options;
  // Each check listens to it.
  setMaxListeners(0, signal);
  const certificates = new Certificates(config, logger);
  const schemas = new LiveSchemas({ ...checkedAgainst(config), logger });
  const deps = { schemas, certificates, logger, limits: config.limits, transcoder: new Transcoder(schemas, config) };
  const memberships = await Promise.all(config.memberships.map(async (each) => new Membership(await asClient(each), deps)));
  const catalog = new KindCatalog(memberships, schemas);
  // This process hosts nothing.
  for (const membership of memberships) membership.open(new KindSources([]), memberships);
  const nats = config.nats && new NatsConnection({ ...natsOptions(config.nats, certificates), name: 'protogate doctor', logger });
  const bucket = config.nats?.schemaBucket;
  const files =
    nats !== undefined && bucket !== undefined
      ? new BucketFiles({
          ...{ connection: nats, bucket, logger },
          onFiles: (content) => schemas.setBucket({ name: bucket, files: content }),
          onFailure: (reason) => schemas.bucketFailed(reason),
        })
      : undefined;
  const parts = [
    ...memberships.map((membership) => membership.start()),
    ...(nats === undefined ? [] : [Promise.race([nats.ready(), nats.failure])]),
    ...(files !== undefined ? [Promise.race([schemas.ready(), schemas.failure])] : []),
  ];
  await within(Promise.allSettled(parts), MAX_START_MS, signal).catch(() => {});
  return {
    subject: { config, memberships, catalog, schemas, certificates, nats, isRunning: false, probe, signal },
    async close() {
      await Promise.all([
        ...memberships.map((membership) => membership.leave()),
        files?.close(),
        nats?.close(AbortSignal.timeout(CLOSING_MS)),
      ]);
      schemas.close();
      certificates.close();
    },
  };
}

/** Uses another port if the configured one is taken, for example by the running gateway. PG106 compares the two. */
async function asClient(config: MembershipConfig): Promise<MembershipConfig> {
  const { listen, advertise = listen } = config;
  // Kotlin nodes have no member list, so the role has no effect.
  const client: MembershipConfig = config.dialect === 'classic' ? config : { ...config, role: 'client' };
  return (await isFree(listen)) ? client : { ...client, listen: { ...listen, port: 0 }, advertise: { ...advertise, port: 0 } };
}
