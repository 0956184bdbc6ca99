import type { Member } from '../../cluster/members/member.ts';
import { addressOf } from '../../cluster/members/member.ts';
import type { ConsulDialect } from '../../dialects/dialect.ts';

/** Body of `PUT /v1/agent/service/register`, with the keys of the `consul` package. */
export interface ServiceRecord {
  readonly id: string;
  readonly name: string;
  readonly tags: readonly string[];
  readonly address: string;
  readonly port: number;
  readonly meta: { readonly id: string };
  readonly check: { readonly ttl: string; readonly deregistercriticalserviceafter: string };
}

/** Creates the registration in the same form as the Consul provider of C# or Go (cluster.md §1.1). */
export function recordOf(cluster: string, self: Member, dialect: ConsulDialect, ttlMs = dialect.ttlMs): ServiceRecord {
  return {
    id: dialect.serviceId(cluster, self.id, addressOf(self)),
    name: cluster,
    // Sorted, because the order must not change: C# members block a member at the next list change if its tags or their order changed
    // (cluster.md §2.5).
    tags: [...self.kinds].sort(),
    address: self.host,
    port: self.port,
    // Without `Meta.id`, all C# processes stop seeing member changes (cluster.md §1.2).
    meta: { id: self.id },
    check: { ttl: `${ttlMs}ms`, deregistercriticalserviceafter: `${dialect.deregisterCriticalAfterMs}ms` },
  };
}

/** The id that Consul gives to the only check of a registration. */
export function checkIdOf(record: ServiceRecord): string {
  return `service:${record.id}`;
}
