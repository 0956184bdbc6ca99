import type { StreamInfo } from '../nats/client/jetstream.ts';
import { SubjectPattern } from '../nats/subject-pattern.ts';

type Stream = Pick<StreamInfo, 'config'>;

/** The subjects that clients can publish to. */
export function subjectsOf({ config }: Stream): readonly string[] {
  return config.subjects ?? [];
}

/** True when a message published to the subject is stored in the stream. */
export function takesSubject(stream: Stream, subject: string): boolean {
  return subjectsOf(stream).some((own) => SubjectPattern.parse(own).matches(subject));
}

/** Names of the streams that a stream copies. Their subjects do not appear in its configuration. */
export function originsOf({ config: { mirror, sources } }: Stream): readonly string[] {
  return [...(mirror ? [mirror] : []), ...(sources ?? [])].map(({ name }) => name);
}

/** Patterns of the stored subjects that can match the filter. A stream can rename subjects (subject_transform). */
export function storedSubjects(stream: Stream, filter: SubjectPattern): readonly string[] {
  const { subject_transform: transform } = stream.config;
  if (transform === undefined) return subjectsOf(stream);
  const source = SubjectPattern.parse(transform.src || '>');
  const unchanged = source.covers(filter) ? [] : subjectsOf(stream).filter((subject) => !source.covers(SubjectPattern.parse(subject)));
  return [...unchanged, destinationPattern(transform.dest)];
}

/** `shop.{{wildcard(1)}}` → `shop.*`. The pattern ends with `>` at the first function that can return several tokens. */
function destinationPattern(destination: string): string {
  const tokens = destination.split(/\.(?![^{]*\}\})/);
  const open = tokens.findIndex((token) => /split|slice/i.test(token));
  const known = (open < 0 ? tokens : tokens.slice(0, open)).map((token) => (/\{\{|\$\d/.test(token) ? '*' : token));
  return [...known, ...(open < 0 ? [] : ['>'])].join('.');
}
