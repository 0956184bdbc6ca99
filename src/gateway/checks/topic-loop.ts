import { type ConfigProblem, inEach } from '../config/problem.ts';
import type { RouteConfig, StreamConfig } from '../config/schema.ts';
import { SubjectPattern } from '../nats/subject-pattern.ts';
import { Template } from '../routes/template.ts';
import { filterOf } from './streams.ts';

/**
 * Finds routes from a topic to a subject whose messages return to the topic, through other routes or through streams.
 * @param stores whether a stream stores the messages that are published on a subject. The configuration does not say it
 */
export function findTopicLoops(
  { routes, streams }: { readonly routes: readonly RouteConfig[]; readonly streams: readonly StreamConfig[] },
  stores: (stream: StreamConfig, subject: string) => boolean = () => false,
): ConfigProblem[] {
  // A message may never name the topic.
  const certain = streams.filter(({ route: { topic = '' } }) => !/\$\(?(?:json|header)/.test(topic));
  const inbound = (subject: string) => [
    ...routes.filter(({ from }) => from === 'subject'),
    ...certain.filter((stream) => stores(stream, subject)).map((stream) => ({ ...stream.route, subject: filterOf(stream) })),
  ];
  const outbound = routes.filter(({ from }) => from === 'topic');
  // A route to a topic can leave out the membership only if there is just one.
  const isSame = (one: string | undefined, other: string | undefined) => (one ?? other) === (other ?? one);
  const next = ({ subject = '' }: RouteConfig) =>
    outbound.filter((other) =>
      inbound(subject).some((route) => isSame(route.membership, other.membership) && leadsTo(route, subject, other.topic)),
    );
  return inEach('routes', routes, function* (route) {
    const reached = new Set(route.from === 'topic' ? next(route) : []);
    for (const each of reached) for (const other of next(each)) reached.add(other);
    if (reached.has(route))
      yield { key: 'subject', message: `${route.subject} leads back to the topic ${route.topic}: messages would loop endlessly` };
  });
}

/** Whether a route can send a message on this subject to the topic. False if it is invalid, which the check of its own section reports. */
function leadsTo(route: RouteConfig, subject: string, topic: string | undefined): boolean {
  let dependsOnMessage = false;
  const unknown = () => {
    dependsOnMessage = true;
    return undefined;
  };
  try {
    const pattern = SubjectPattern.parse(route.subject ?? '');
    if (route.topic === undefined || !pattern.matches(subject)) return false;
    return Template.parse(route.topic).fill({ capture: (n) => pattern.capture(subject, n), header: unknown, json: unknown }) === topic;
  } catch {
    // The message can name any topic.
    return dependsOnMessage;
  }
}
