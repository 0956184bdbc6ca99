import { Registry } from 'prom-client';
import { silentLogger } from '../../../src/common/logger.ts';
import type { ReadinessReport } from '../../../src/gateway/api/readiness.ts';
import { Turns } from '../../../src/gateway/calls/turns.ts';
import { Access } from '../../../src/gateway/clusters/access.ts';
import type { AccessConfig } from '../../../src/gateway/config/index.ts';
import { HttpApi, type HttpApiOptions } from '../../../src/gateway/http-api/index.ts';
import { CallMetrics } from '../../../src/gateway/telemetry/call-metrics.ts';
import { MemoryClient } from './memory-client.ts';

/** Starts an HTTP API on a free loopback port. Its clusters are a `MemoryClient`. */
export async function startHttpApi({
  maxPayloadBytes = 1024,
  maxInFlight = 100,
  maxInFlightBytes = 1024 ** 2,
  access = [],
  ...options
}: Partial<Omit<HttpApiOptions, 'access'>> & { readonly access?: readonly AccessConfig[] } = {}) {
  const clusters = new MemoryClient();
  const registry = new Registry();
  const metrics = new CallMetrics(registry);
  const state: { report: ReadinessReport } = {
    report: { ready: true, draining: false, memberships: { dotnet: { ready: true, detail: '2 members' } } },
  };
  const http = new HttpApi({
    turns: new Turns(),
    ...options,
    listen: { host: '127.0.0.1', port: 0 },
    clusters,
    status: () => state.report,
    registry,
    metrics,
    maxPayloadBytes,
    maxInFlight,
    maxInFlightBytes,
    access: new Access(access, clusters),
    logger: silentLogger,
  });
  await http.open();
  return { http, clusters, registry, state, url: `${options.tls === undefined ? 'http' : 'https'}://${http.address}` };
}
