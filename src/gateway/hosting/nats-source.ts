import { Counter } from 'prom-client';
import type { ClusterKind } from '../../member/cluster/index.ts';
import type { KindSource, Need, SourceContext } from '../clusters/kind-source.ts';
import type { Membership } from '../clusters/membership.ts';
import { ProgramSubject } from '../config/program-subject.ts';
import { Nats } from '../gen/nats_pb.ts';
import type { NatsConnection } from '../nats/index.ts';
import { natsKind } from './nats-kind.ts';

/** Hosts the kind `gateway.Nats` in all clusters, if the configuration has `nats.publish` (docs/events-out.md). */
export class NatsSource implements KindSource {
  readonly needs: readonly Need[] = [];
  readonly internal: readonly ClusterKind[] = [];
  #connection: NatsConnection | undefined;

  constructor({ config: { nats, limits, programs }, registry }: SourceContext) {
    if (nats?.publish === undefined) return;
    const calls = new Counter({
      name: 'protogate_events_out_total',
      help: 'Completed calls from actors to the kind gateway.Nats.',
      labelNames: ['method', 'code'],
      registers: [registry],
    });
    const programSubjects = programs.map((program) => new ProgramSubject(program).pattern);
    const connection = () => this.#connection;
    this.needs = ['nats'];
    this.internal = [natsKind({ allow: nats.publish.allow, prefix: nats.prefix, programSubjects, limits, connection, calls })];
  }

  connect(nats: NatsConnection): void {
    this.#connection = nats;
  }

  kindsIn(): readonly ClusterKind[] {
    return this.internal;
  }

  missingIn({ cluster, wasRefusedAsMember }: Membership, hasNeeds: boolean): readonly string[] {
    const isMissing = wasRefusedAsMember || (!hasNeeds && cluster.role !== 'client');
    return isMissing && this.internal.length > 0 ? [Nats.typeName] : [];
  }
}
