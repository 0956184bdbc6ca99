import { ProtogateError } from '../../common/errors.ts';
import type { CallHeaders } from '../api/call-headers.ts';
import { type AnyCall, BARE_METHOD, type CallBase, type ContentType } from '../api/cluster-client.ts';
import type { RouteConfig } from '../config/schema.ts';
import type { Message } from '../nats/index.ts';
import { SubjectPattern } from '../nats/subject-pattern.ts';
import { BodyTemplate } from './body-template.ts';
import { RoutedMessage } from './routed-message.ts';
import { Template } from './template.ts';

/** Converts NATS messages to calls. Compiled from a route of the configuration (docs/nats-operating.md). */
export interface Route {
  readonly pattern: SubjectPattern;
  /** Format of all bodies. Undefined if the header Content-Type decides. */
  readonly contentType: ContentType | undefined;
  /**
   * Returns the call for a message. Ignores the headers `Grain-Identity` and `Grain-Membership`: only the configuration chooses the target.
   *
   * @throws ProtogateError BAD_REQUEST if the message does not have a value that the route refers to
   */
  callOf(message: Message, headers: CallHeaders): AnyCall;
}

type CallOf = (message: RoutedMessage, headers: CallHeaders, body: Uint8Array) => AnyCall;

/**
 * Compiles a route to a virtual actor, an actor or a topic. The route must be valid (`findRouteProblems`).
 *
 * @param subject the filter of the stream, if the messages come from a stream
 * @param ignoreCase references to the body find keys that differ in upper and lower case too
 */
export function compileRoute(config: RouteConfig, subject = config.subject, ignoreCase = false): Route {
  const pattern = SubjectPattern.parse(subject ?? '');
  const callOf = compileCall(config);
  const body = config.body === undefined ? undefined : BodyTemplate.parse(config.body);
  const read = (message: Message, headers: CallHeaders) => new RoutedMessage(message, pattern, headers.contentType, ignoreCase);
  return {
    pattern,
    contentType: config.contentType,
    callOf:
      body === undefined
        ? (message, headers) => callOf(read(message, headers), headers, message.data)
        : (message, headers) => {
            const routed = read(message, headers);
            return { isFromTemplate: true, ...callOf(routed, { ...headers, contentType: 'application/json' }, body.fill(routed)) };
          },
  };
}

/** All calls of a route have the same fields in the same order, so that V8 can optimize code that reads them. */
function compileCall(config: RouteConfig): CallOf {
  const { actor, topic, membership, type, timeout, resend: mayResend = true } = config;
  if (actor !== undefined) {
    const messageType = type ?? '';
    return (_, headers, body) => ({ actor, messageType, ...common(headers, body, config) });
  }
  if (topic !== undefined) {
    const topicText = Template.parse(topic);
    return (message, headers, body) => ({
      membership,
      topic: topicText.fill(message),
      messageType: type ?? typeOf(headers),
      ...common(headers, body, config),
    });
  }
  const [kind, identity, method] = [config.kind ?? '', config.identity ?? '', config.method ?? BARE_METHOD].map(Template.parse) as [
    Template,
    Template,
    Template,
  ];
  return (message, { contentType, accept, passedOn, timeoutMs, resend }, body) => ({
    membership,
    kind: kind.fill(message),
    identity: identity.fill(message),
    method: method.fill(message),
    messageType: type,
    contentType,
    accept,
    body,
    headers: passedOn,
    timeoutMs: timeout ?? timeoutMs,
    resend: mayResend && resend,
  });
}

function common({ contentType, accept, passedOn, timeoutMs, resend }: CallHeaders, body: Uint8Array, route: RouteConfig): CallBase {
  return {
    contentType,
    accept,
    body,
    headers: passedOn,
    timeoutMs: route.timeout ?? timeoutMs,
    resend: route.resend === false ? false : resend,
  };
}

function typeOf({ messageType }: CallHeaders): string {
  if (messageType !== undefined) return messageType;
  throw new ProtogateError('BAD_REQUEST', 'a message to a topic needs a type: set the header Grain-Type, or set `type` in the route');
}
