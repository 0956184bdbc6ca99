import { keyOf } from '../checks/federation.ts';
import { constantOf } from '../checks/route-schemas.ts';
import type { GatewayConfig } from '../config/index.ts';

/** A kind that the configuration names. */
export interface NamedKind {
  /** Such as `access[0]`. */
  readonly key: string;
  readonly kind: string;
  /** The membership whose members should host the kind. Undefined if each can. */
  readonly membership?: string | undefined;
  /** Set if the kind is offered to the members of these memberships. */
  readonly to?: readonly string[];
  /** True if the name can be that of a service whose kind has no package, as in Go clusters. */
  readonly isService?: boolean;
  /** True for an access rule. Its name can mean several kinds, because the callers choose one. */
  readonly isRule?: boolean;
}

export type KindUsers = Pick<GatewayConfig, 'access' | 'federation' | 'routes' | 'streams'> & Partial<Pick<GatewayConfig, 'programs'>>;

/** Returns the kinds that the configuration names. Names that come from a message are left out. */
export function* namedKinds({ access, federation, routes, streams, programs = [] }: KindUsers): Iterable<NamedKind> {
  for (const [index, entry] of federation.entries())
    yield { key: keyOf(entry, index), kind: entry.kind, membership: entry.from, to: entry.to, isService: true };
  for (const [index, entry] of programs.entries())
    yield { key: `programs[${index}]`, kind: entry.kind, membership: entry.in, isService: true };
  for (const [index, { kinds = [] }] of access.entries()) for (const kind of kinds) yield { key: `access[${index}]`, kind, isRule: true };
  const targets = [
    ...routes.map((route, index) => ({ key: `routes[${index}]`, route })),
    ...streams.map(({ route }, index) => ({ key: `streams[${index}]`, route })),
  ];
  for (const { key, route } of targets) {
    const kind = constantOf(route.kind);
    if (kind !== undefined) yield { key, kind, membership: route.membership };
  }
}
