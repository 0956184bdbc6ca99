// The endpoints of the micro service. Their statistics are sums of the tables of the bridges.
import type { KindInfo } from '../api/cluster-client.ts';
import { escapeToken } from '../nats/subject.ts';
import { CallCounts } from '../telemetry/call-counts.ts';
import { type CallTable, sumBy } from '../telemetry/call-table.ts';
import type { EndpointStats } from './service.ts';

const NONE = new CallCounts();

/** One endpoint for each kind that a member hosts, and the endpoint `grains` for all other calls on `<prefix>.>`. */
export function kindEndpoints(kinds: readonly KindInfo[], { rows }: CallTable, prefix: string, queue: string): readonly EndpointStats[] {
  const counts = new Map(sumBy(rows, ({ kind }) => kind ?? ''));
  const hosts = new Map<string, KindInfo[]>();
  for (const info of kinds) if (info.members.length > 0) hosts.set(info.kind, [...(hosts.get(info.kind) ?? []), info]);
  const endpoints = Array.from(hosts, ([kind, infos]) => ({
    ...endpoint(kind, `${prefix}.${escapeToken(kind)}.*.*`, queue, counts.get(kind) ?? NONE),
    // Metadata values must be strings.
    metadata: {
      kind,
      memberships: infos.map(({ membership }) => membership).join(', '),
      methods: infos[0]!.methods.map(({ name }) => name).join(', '),
    },
  }));
  return [...endpoints, endpoint('grains', `${prefix}.>`, queue, counts.get('') ?? NONE)];
}

export function routeEndpoint(subject: string, queue: string, counts: CallCounts): EndpointStats {
  return endpoint(`route_${subject.replaceAll('*', 'any').replace(/>$/, 'rest')}`, subject, queue, counts);
}

function endpoint(name: string, subject: string, queue: string, { totals }: CallCounts): EndpointStats {
  const { calls: requests, errors, totalMs: processingMs, lastError } = totals;
  return {
    // ADR-32 allows only these characters in a name.
    name: name.replaceAll(/[^\w-]/g, '_'),
    ...{ subject, queue, metadata: {}, requests, errors, processingMs },
    lastError: lastError === undefined ? '' : `${lastError.code}: ${lastError.message}`,
  };
}
