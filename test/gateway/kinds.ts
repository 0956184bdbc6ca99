import { silentLogger } from '../../src/common/logger.ts';
import type { CallNames, Resolved } from '../../src/gateway/api/clusters.ts';
import { Turns } from '../../src/gateway/calls/turns.ts';
import { GrainCaller } from '../../src/gateway/clusters/grain-caller.ts';
import { KindCatalog } from '../../src/gateway/clusters/kind-catalog.ts';
import { KindDirectory } from '../../src/gateway/clusters/kind-directory.ts';
import type { Membership } from '../../src/gateway/clusters/membership.ts';
import { Outages } from '../../src/gateway/clusters/outages.ts';
import { Stores } from '../../src/gateway/clusters/stores.ts';
import type { LimitsConfig } from '../../src/gateway/config/index.ts';
import { KindServices } from '../../src/gateway/schemas/kind-services.ts';
import type { LiveSchemas } from '../../src/gateway/schemas/live-schemas.ts';
import { Schemas as AllSchemas } from '../../src/gateway/schemas/schemas.ts';
import type { Transcoder } from '../../src/gateway/transcode/transcode.ts';
import { ClusterTopology } from '../../src/member/cluster/index.ts';
import { dialects } from '../../src/member/dialects/index.ts';

type Schemas = Pick<LiveSchemas, 'current'>;

const PLACE = { name: 'Place', index: 0, input: 'shop.Item', output: 'shop.Item' };

/** A membership whose cluster has one member, which hosts these kinds. */
export function hosting(name: string, kinds: readonly string[], joined = true) {
  return {
    name,
    kinds: new KindDirectory(new ClusterTopology(0n, [{ id: name, host: 'h', port: 1, kinds }], [], [])),
    dialect: dialects.csharp,
    whyNotJoined: 'not a member yet',
    sources: { all: [] as object[] },
    cluster: { joined, silentMembers: [], known: () => undefined, ownerOf: () => undefined },
  };
}

/** Schemas that define these services. Each has the method `Place`. */
export function schemasWith(services: readonly string[]): LiveSchemas {
  const known = services.map((name) => ({ name, methods: [PLACE] }));
  const kinds = new KindServices(known, [], { memberships: [] });
  const { findService, serviceOf } = AllSchemas.prototype;
  return { current: { kinds, findService, serviceOf } } as unknown as LiveSchemas;
}

/** A membership without `handover` serves all its kinds itself. */
export function catalogOf(memberships: readonly unknown[], schemas: Schemas = schemasWith([])): KindCatalog {
  for (const each of memberships as { handover?: object }[]) each.handover ??= { has: () => false };
  return new KindCatalog(memberships as Membership[], schemas);
}

/** A membership without `request` passes it to its cluster. */
export function callerOf(
  memberships: readonly unknown[],
  schemas: Schemas = schemasWith([]),
  transcoder = {} as Transcoder,
  limits = {} as LimitsConfig,
) {
  for (const { cluster } of memberships as { cluster: { remote?: object } }[]) cluster.remote ??= { unusable: { reasons: [] } };
  for (const each of memberships as Membership[]) each.request ??= (...args) => each.cluster.request(args[0], args[1], args[2], args[3]);
  const catalog = catalogOf(memberships, schemas);
  return new GrainCaller({
    catalog,
    outages: new Outages(catalog, new Stores(silentLogger)),
    schemas,
    transcoder,
    limits,
    turns: new Turns(),
  });
}

/** `Clusters.resolve` for fakes: the members of `m` host these kinds. */
export function resolveIn(kinds: readonly string[], { kind: name }: CallNames): Resolved {
  const kind = kinds.find((each) => each === name || each.endsWith(`.${name}`));
  return { isKnown: kind !== undefined, kind, membership: kind && 'm', method: undefined };
}
