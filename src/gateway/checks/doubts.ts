import { withRemedy } from '../../common/problem.ts';
import { type ConfigProblem, inEach } from '../config/problem.ts';
import type { GatewayConfig } from '../config/schema.ts';
import { ReplySubjects } from '../nats/reply-subjects.ts';
import { findAccessDoubts } from './access.ts';
import { filterOf } from './streams.ts';
import { findTopicLoops } from './topic-loop.ts';

/**
 * Finds parts of a valid configuration that probably do not do what their author wants. They can be intended, so they are only warnings: in
 * `config check`, in the log and in the doctor.
 */
export function findDoubts(config: GatewayConfig): ConfigProblem[] {
  const { nats, streams } = config;
  if (nats === undefined) return findAccessDoubts(config);
  const { prefix, inboxPrefixes = [] } = nats;
  const replies = new ReplySubjects({ prefix });
  return [
    ...findAccessDoubts(config),
    // The gateway decides when it opens the stream. Without a filter, nothing suggests a loop.
    ...findTopicLoops(config, (stream) => filterOf(stream) !== '>').map(({ key, message }) => ({
      key,
      ...withRemedy(`if a stream stores this subject, ${message}`, 'choose a subject that the filter of the stream does not match'),
    })),
    ...inEach('nats.inboxPrefixes', inboxPrefixes, function* (inbox) {
      if (!replies.allows(inbox)) yield { key: '', ...withRemedy(`${inbox} is reserved, so it gets no replies`, 'choose another prefix') };
    }),
    ...inEach('streams', streams.map(filterOf), function* (filter) {
      const summary = `the NATS API also receives ${filter} (nats.prefix), so messages can be handled twice`;
      if (filter.startsWith(`${prefix}.`)) yield { key: '', ...withRemedy(summary, 'store other subjects in the stream') };
    }),
  ];
}
