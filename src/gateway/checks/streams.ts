import { toError } from '../../common/errors.ts';
import { withRemedy } from '../../common/problem.ts';
import { type ConfigProblem, inEach, inSection } from '../config/problem.ts';
import type { GatewayConfig, RouteConfig, StreamConfig } from '../config/schema.ts';
import { SubjectPattern } from '../nats/subject-pattern.ts';
import type { Schemas } from '../schemas/schemas.ts';
import { findSchemaProblems } from './route-schemas.ts';
import { findTargetProblems } from './routes.ts';

/** Keys of a route that a stream does not support, with the reason. */
export const UNSUPPORTED: Readonly<Partial<Record<keyof RouteConfig, string>>> = {
  rate: 'use maxInFlight of the stream',
  inFlight: 'use maxInFlight of the stream',
  from: 'messages come from the stream',
  errorReplies: 'messages of a stream get no reply',
  resend: 'a stream delivers each message at least once; remove this key, or use a route without a stream',
};

/** The longest name of a stream that JetStream accepts, in bytes. */
const MAX_NAME_BYTES = 255;

/** The subjects that a stream configuration consumes. */
export function filterOf({ filter, route }: StreamConfig): string {
  return filter ?? route.subject ?? '>';
}

/** The name of the dead-letter stream. Undefined if messages that cannot be handled are dropped. */
export function deadLetterStreamOf({ stream, deadLetter }: StreamConfig): string | undefined {
  return deadLetter?.drop ? undefined : (deadLetter?.stream ?? `${stream}_DLQ`);
}

/** Finds errors in each stream and conflicts between streams. */
export function findStreamProblems(config: GatewayConfig): ConfigProblem[] {
  return inEach('streams', config.streams, (stream, index) => [...problemsOf(stream, config), ...conflictsOf(index, config.streams)]);
}

/** Compares the routes of the streams with the schemas. */
export function findStreamSchemaProblems(config: Pick<GatewayConfig, 'streams'>, schemas: Schemas, ignoreCase: boolean): ConfigProblem[] {
  return inEach('streams', config.streams, ({ route }) => inSection('route', findSchemaProblems(route, schemas, ignoreCase)));
}

function* problemsOf(stream: StreamConfig, config: GatewayConfig): Iterable<ConfigProblem> {
  const { filter, route, deadLetter } = stream;
  if (filter !== undefined && route.subject !== undefined && filter !== route.subject) {
    yield { key: 'route.subject', ...withRemedy(`differs from the filter of the stream, ${filter}`, 'remove this key') };
  }
  for (const [key, why] of Object.entries(UNSUPPORTED)) {
    if (route[key as keyof RouteConfig] !== undefined) yield { key: `route.${key}`, message: `is not supported in a stream: ${why}` };
  }
  if (deadLetter?.stream === stream.stream) yield { key: 'deadLetter.stream', message: 'must be another stream' };
  if (Buffer.byteLength(deadLetterStreamOf(stream) ?? '') > MAX_NAME_BYTES) {
    const summary = `the name of the dead-letter stream has more than ${MAX_NAME_BYTES} bytes, which JetStream refuses`;
    yield { key: 'deadLetter.stream', ...withRemedy(summary, 'set deadLetter.stream to a shorter name') };
  }
  if (deadLetter?.drop && deadLetter.stream !== undefined)
    yield { key: 'deadLetter.drop', ...withRemedy('contradicts deadLetter.stream', 'remove one of the two keys') };
  const { rate: _rate, inFlight: _inFlight, from: _from, errorReplies: _errorReplies, ...target } = route;
  try {
    const pattern = SubjectPattern.parse(filterOf(stream));
    yield* inSection('route', findTargetProblems({ ...target, subject: pattern.text }, pattern, config));
  } catch (thrown) {
    yield { key: filter === undefined ? 'route.subject' : 'filter', message: toError(thrown).message };
  }
}

function* conflictsOf(index: number, streams: readonly StreamConfig[]): Iterable<ConfigProblem> {
  const { stream, durable } = streams[index]!;
  const letters = deadLetterStreamOf(streams[index]!);
  const first = streams.findIndex((other) => other.stream === stream && other.durable === durable);
  if (first < index) {
    yield {
      key: 'durable',
      message: `streams[${first}] has the same durable ${durable}: each of the two would get only some of the messages`,
    };
  }
  if (letters !== stream && streams.some((other) => other.stream === letters)) {
    yield {
      key: 'deadLetter.stream',
      message: `${letters} is also in streams: dead letters would be handled again immediately`,
    };
  }
}
