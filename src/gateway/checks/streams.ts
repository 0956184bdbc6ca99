import { toError } from '../../common/errors.ts';
import type { RouteConfig, StreamConfig } from '../config/schema.ts';
import { SubjectPattern } from '../nats/subject-pattern.ts';
import { findTargetProblems, type RouteContext } from './routes.ts';

/** An error in the configuration of a stream. */
export interface StreamProblem {
  /** Index of the stream, then keys. */
  readonly path: readonly (string | number)[];
  readonly message: string;
}

/** Keys of a route that a stream does not support, with the reason. */
const UNSUPPORTED: Readonly<Partial<Record<keyof RouteConfig, string>>> = {
  rate: 'use maxInFlight of the stream',
  inFlight: 'use maxInFlight of the stream',
  from: 'messages come from the stream',
  errorReplies: 'messages of a stream get no reply',
};

/** The subjects that a stream configuration consumes. */
export function filterOf({ filter, route }: StreamConfig): string {
  return filter ?? route.subject ?? '>';
}

/** Finds errors in each stream and conflicts between streams. */
export function findStreamProblems(streams: readonly StreamConfig[], context: RouteContext): StreamProblem[] {
  return streams.flatMap((stream, index) =>
    [...problemsOf(stream, context), ...conflictsOf(index, streams)].map(({ path, message }) => ({
      path: [index, ...path],
      message,
    })),
  );
}

function* problemsOf(stream: StreamConfig, context: RouteContext): Iterable<StreamProblem> {
  const { filter, route, deadLetter } = stream;
  if (filter !== undefined && route.subject !== undefined && filter !== route.subject) {
    yield { path: ['route', 'subject'], message: `differs from the filter of the stream, ${filter}: remove this key` };
  }
  for (const [key, why] of Object.entries(UNSUPPORTED)) {
    if (route[key as keyof RouteConfig] !== undefined) yield { path: ['route', key], message: `is not supported in a stream: ${why}` };
  }
  if (deadLetter?.stream === stream.stream) yield { path: ['deadLetter', 'stream'], message: 'must be another stream' };
  const { rate: _rate, inFlight: _inFlight, from: _from, errorReplies: _errorReplies, ...target } = route;
  try {
    const pattern = SubjectPattern.parse(filterOf(stream));
    for (const { key, message } of findTargetProblems({ ...target, subject: pattern.text }, pattern, context)) {
      yield { path: key === undefined ? ['route'] : ['route', key], message };
    }
  } catch (thrown) {
    yield { path: filter === undefined ? ['route', 'subject'] : ['filter'], message: toError(thrown).message };
  }
}

function* conflictsOf(index: number, streams: readonly StreamConfig[]): Iterable<StreamProblem> {
  const { stream, durable, deadLetter } = streams[index] as StreamConfig;
  const first = streams.findIndex((other) => other.stream === stream && other.durable === durable);
  if (first < index) {
    yield {
      path: ['durable'],
      message: `streams[${first}] has the same durable ${durable}: each of the two would get only some of the messages`,
    };
  }
  if (deadLetter !== undefined && deadLetter.stream !== stream && streams.some((other) => other.stream === deadLetter.stream)) {
    yield {
      path: ['deadLetter', 'stream'],
      message: `${deadLetter.stream} is also in streams: dead letters would be handled again immediately`,
    };
  }
}
