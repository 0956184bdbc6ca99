import type { Logger } from '../../common/logger.ts';
import { kindName } from '../../member/cluster/index.ts';
import { findFederationSchemaProblems, type HostedEntry, problemsOfEntry } from '../checks/federation.ts';
import { whyOnlyClient } from '../checks/memberships.ts';
import { canMean } from '../clusters/kind-catalog.ts';
import { isSystemKind } from '../clusters/kind-directory.ts';
import type { GatewayConfig } from '../config/index.ts';
import { FEDERATION_TIMEOUT_MS } from '../config/schema.ts';
import type { LiveSchemas } from '../schemas/live-schemas.ts';
import type { Hosted } from './host-module.ts';

/**
 * If the module in `host` has one membership, returns the `federation` entries that offer its kinds to the members of all others. A kind that
 * `federation` names gets no other entries. Entries that cannot work are logged and left out.
 */
export function offerHostedKinds(
  config: GatewayConfig,
  hosted: Pick<Hosted, 'kindsIn'>,
  schemas: Pick<LiveSchemas, 'current' | 'incomplete'>,
  logger: Logger,
): readonly HostedEntry[] {
  const { host, memberships, federation } = config;
  const home = typeof host === 'object' ? memberships.find(({ name }) => name === host.in) : undefined;
  if (home === undefined) return [];
  const entries: HostedEntry[] = [];
  for (const kind of hosted.kindsIn(home)) {
    const name = kindName(kind, home.dialect);
    const names = typeof kind.names === 'string' ? [kind.names] : Object.values(kind.names);
    const isWritten = federation.some((entry) => entry.from === home.name && names.some((own) => canMean(entry.kind, own, schemas)));
    // Kinds of the framework are for the members of their own cluster.
    if (isWritten || isSystemKind(name)) continue;
    for (const target of memberships) {
      if (target === home) continue;
      const as = kindName(kind, target.dialect);
      const entry = { kind: name, from: home.name, to: [target.name], as, timeout: FEDERATION_TIMEOUT_MS, host: true } as const;
      const all = [...federation, ...entries, entry];
      const [problem] = [
        ...problemsOfEntry(all.length - 1, { memberships, federation: all }),
        ...(schemas.incomplete ? [] : findFederationSchemaProblems({ memberships, federation: [entry] }, schemas.current)),
      ];
      const level = whyOnlyClient(target) === undefined ? 'warn' : 'info';
      if (problem === undefined) entries.push(entry);
      else logger[level]({}, `host: ${name} is not available in ${target.name}: ${problem.message}`);
    }
  }
  return entries;
}
