import { type ConfigProblem, inEach } from '../config/problem.ts';
import type { GatewayConfig, RouteConfig } from '../config/schema.ts';
import { SubjectPattern } from '../nats/subject-pattern.ts';
import { Template } from '../routes/template.ts';
import { filterOf } from './streams.ts';

/** Finds routes from a topic to a subject whose messages return to the topic, through other routes or through streams. */
export function findTopicLoops({ routes, streams, memberships }: GatewayConfig): ConfigProblem[] {
  const inbound = [
    ...routes.filter(({ from }) => from === 'subject'),
    // Only streams that certainly loop: without a filter their subjects are not known, and a message may never name the topic.
    ...streams
      .map((stream) => ({ ...stream.route, subject: filterOf(stream) }))
      .filter(({ subject, topic = '' }) => subject !== '>' && !/\$\(?(?:json|header)/.test(topic)),
  ];
  const outbound = routes.filter(({ from }) => from === 'topic');
  const membershipOf = ({ membership = memberships[0]?.name }: RouteConfig) => membership;
  const next = ({ subject = '' }: RouteConfig) =>
    outbound.filter((other) =>
      inbound.some((route) => membershipOf(route) === membershipOf(other) && leadsTo(route, subject, other.topic)),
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
