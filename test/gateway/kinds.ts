import { Turns } from '../../src/gateway/api/turns.ts';
import { GrainCaller } from '../../src/gateway/clusters/grain-caller.ts';
import { KindDirectory } from '../../src/gateway/clusters/kind-directory.ts';
import type { Membership } from '../../src/gateway/clusters/membership.ts';
import type { LimitsConfig } from '../../src/gateway/config/index.ts';
import type { Offer } from '../../src/gateway/federation/offers.ts';
import type { LiveSchemas } from '../../src/gateway/schemas/live-schemas.ts';
import type { Transcoder } from '../../src/gateway/transcode/transcode.ts';
import { ClusterTopology } from '../../src/member/cluster/index.ts';

export const noFederation = [];

/** A membership whose cluster has one member, which hosts these kinds. */
export function hosting(name: string, kinds: readonly string[], joined = true) {
  return {
    name,
    kinds: new KindDirectory(new ClusterTopology(0n, [{ id: name, host: 'h', port: 1, kinds }], [], [])),
    status: { ready: joined, detail: 'not a member yet' },
    cluster: { joined, known: () => undefined, ownerOf: () => undefined },
  };
}

/** @param services names of the services that the schemas define */
export function callerOf(
  memberships: readonly unknown[],
  services: readonly string[] = [],
  offers: readonly Offer[] = noFederation,
): GrainCaller {
  const findService = (name: string) => services.map((service) => ({ name: service })).find((service) => service.name.endsWith(`.${name}`));
  const schemas = { current: { findService } } as unknown as LiveSchemas;
  return new GrainCaller(memberships as Membership[], schemas, {} as Transcoder, {} as LimitsConfig, new Turns(), offers);
}
