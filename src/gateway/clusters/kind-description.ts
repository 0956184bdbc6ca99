import { ProtogateError } from '../../common/errors.ts';
import { didYouMean } from '../../common/nearest.ts';
import type { ClusterClient, KindDescription } from '../api/cluster-client.ts';
import { escapeToken } from '../nats/subject.ts';
import { nearestKind } from '../schemas/kind-problem.ts';
import { shortNameOf } from '../schemas/schema-source.ts';
import type { Schemas } from '../schemas/schemas.ts';
import { exampleOf } from '../transcode/example.ts';

/** @param name full or short name @throws NO_SUCH_KIND */
export function describeKind(
  name: string,
  clusters: Pick<ClusterClient, 'kinds'>,
  schemas: Schemas,
  natsPrefix: string | undefined,
): readonly KindDescription[] {
  const kinds = clusters.kinds();
  const exact = kinds.filter(({ kind }) => kind === name);
  const found = exact.length > 0 ? exact : kinds.filter(({ kind }) => shortNameOf(kind) === name);
  if (found.length === 0) {
    const similar = didYouMean(
      nearestKind(
        name,
        kinds.map(({ kind }) => kind),
      ),
    );
    throw new ProtogateError('NO_SUCH_KIND', `no member hosts the kind ${name}${similar}`);
  }
  return found.map((info) => ({
    ...info,
    ...(natsPrefix !== undefined && { subject: `${natsPrefix}.${escapeToken(info.kind)}` }),
    methods: info.methods.map((method) => ({ ...method, example: exampleOf(schemas.message(method.input)!) })),
  }));
}
