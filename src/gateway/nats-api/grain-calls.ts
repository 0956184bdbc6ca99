import type { Clusters } from '../api/clusters.ts';
import { grainCall } from '../api/grain-call.ts';
import { readMessageHeaders } from '../nats/call-headers.ts';
import type { Message } from '../nats/client/message.ts';
import { parseSubject } from '../nats/subject.ts';
import { shortNameOf } from '../schemas/schema-source.ts';
import type { CallOf } from './request-bridge.ts';

/** Converts messages on `<prefix>.<kind>.<identity>.<method>` to calls (docs/nats.md). */
export function grainCalls(prefix: string): CallOf {
  return ({ subject, data }, headers) => grainCall(parseSubject(subject, prefix.length), headers, data);
}

/**
 * Returns a key for the actor of a message. The key is the same whether the message contains the short or the full name of the kind. For an
 * invalid message, the key is empty.
 */
export function actorReader(prefix: string): (message: Message) => string {
  return ({ subject, headers }) => {
    try {
      const { kind, identity } = parseSubject(subject, prefix.length);
      return `${shortNameOf(kind)}/${(headers && readMessageHeaders(headers).identity) ?? identity}`;
    } catch {
      return '';
    }
  };
}

/** Returns the full name of the kind of a message. Empty for an unknown kind, so that callers cannot create new names. */
export function kindReader(prefix: string, clusters: Pick<Clusters, 'resolve'>): (message: Message) => string {
  return ({ subject }) => {
    try {
      return clusters.resolve(parseSubject(subject, prefix.length)).kind ?? '';
    } catch {
      return '';
    }
  };
}
