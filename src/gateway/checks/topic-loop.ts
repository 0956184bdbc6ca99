import type { RouteConfig } from '../config/schema.ts';
import { SubjectPattern } from '../nats/subject-pattern.ts';

/** Whether messages of a route from a topic to a subject can return to the topic through other routes. */
export function isLoop(route: RouteConfig, routes: readonly RouteConfig[]): boolean {
  const seen = new Set<RouteConfig>();
  const pending = [route];
  for (const { subject = '' } of pending) {
    for (const inbound of routes) {
      if (inbound.from !== 'subject' || inbound.topic === undefined || !overlaps(inbound.subject, subject)) continue;
      for (const outbound of routes) {
        if (outbound.from !== 'topic' || outbound.membership !== inbound.membership || !mayEqual(inbound.topic, outbound.topic)) continue;
        if (outbound === route) return true;
        if (!seen.has(outbound)) pending.push(outbound);
        seen.add(outbound);
      }
    }
  }
  return false;
}

/** A template can result in any topic. */
function mayEqual(template: string, topic: string | undefined): boolean {
  return template === topic || template.includes('$');
}

function overlaps(one: string | undefined, other: string): boolean {
  try {
    return SubjectPattern.parse(one ?? '').overlaps(SubjectPattern.parse(other));
  } catch {
    return false;
  }
}
