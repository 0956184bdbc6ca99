// The part of the rig that starts no program. Tests without servers import only this file, so that `npm run test:quick` runs them.
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { isAbsolute, join } from 'node:path';
import { type LoadedConfig, type Logger, loadConfig, type RunningGateway, silentLogger, startGateway } from '../../src/index.ts';
import { inCheckout, moduleInCheckout } from '../../src/kit/testkit/programs.ts';

/** The schemas of the kinds `Hello`, `Counter`, `Failing` and `Slow`. */
export const DEMO_SCHEMAS = inCheckout('proto/demo');

/** A configuration as in a file. `schemas` defaults to `DEMO_SCHEMAS`, and `http.listen` to a free port. */
export interface TestConfig {
  readonly http?: object;
  readonly nats?: object;
  /** A relative path is a module of the checkout. */
  readonly host?: string | object | undefined;
  readonly [section: string]: unknown;
}

/** Adds the defaults of `TestConfig`. */
export function withDefaults({ http, host, ...config }: TestConfig): object {
  return {
    schemas: [DEMO_SCHEMAS],
    ...config,
    http: http && { listen: '127.0.0.1:0', ...http },
    host: typeof host === 'string' && !isAbsolute(host) ? moduleInCheckout(host) : host,
  };
}

/** The membership `m` in a Go cluster without a directory. */
export function staticMembership(members: readonly unknown[], settings: object = {}): object {
  return { name: 'm', dialect: 'go', cluster: 'm', listen: '127.0.0.1:0', provider: { static: { members } }, ...settings };
}

/** Loads a configuration from a temporary file `gateway.json`. */
export async function loadFrom(config: object): Promise<LoadedConfig> {
  const folder = await mkdtemp(join(tmpdir(), 'protogate-config-'));
  const file = join(folder, 'gateway.json');
  await writeFile(file, JSON.stringify(config));
  return loadConfig({ file, env: {} }).finally(() => rm(folder, { recursive: true }));
}

/** Starts a gateway in this process. @param owner a test or a rig, which closes the gateway at its end */
export async function startInProcess(
  owner: { after(close: () => unknown): void },
  config: TestConfig,
  logger: Logger = silentLogger,
): Promise<RunningGateway> {
  const { config: loaded, originOf } = await loadFrom(withDefaults(config));
  const gateway = await startGateway(loaded, { logger, originOf, signal: AbortSignal.timeout(60_000) });
  owner.after(() => gateway.close());
  return gateway;
}

/** The text of `/metrics`. */
export async function metricsOf({ addresses }: Pick<RunningGateway, 'addresses'>): Promise<string> {
  return (await fetch(`http://${addresses.http}/metrics`)).text();
}

/** The value of the first series of a metric, or NaN. */
export async function metricOf(gateway: Pick<RunningGateway, 'addresses'>, name: string): Promise<number> {
  return Number(new RegExp(`^${name}(?:\\{.*\\})? (\\S+)$`, 'm').exec(await metricsOf(gateway))?.[1]);
}
