import { ProtogateError } from '../../common/errors.ts';
import { type CallHeaders, readCallHeaders } from '../api/call-headers.ts';
import type { ContentType } from '../api/cluster-client.ts';
import { checkHeaderValue, headerProblem } from './client/header-decoder.ts';
import type { Headers } from './client/message.ts';

/** Every request to a program has this header. If a gateway receives it, another gateway uses this one as a program (docs/programs.md). */
export const KIND_HEADER = 'Grain-Kind';

/** These headers describe the actor in the sending gateway. They say nothing about the target in this one. */
const OF_SENDER = /^grain-(?:kind|method|membership|attempt)$/i;
/** Gateways and NATS set these headers themselves. `Nats-Msg-Id` is the idempotency key of a message from a stream. */
const RESERVED = /^(?:grain-|nats-(?!msg-id$)|content-type$|accept$)/i;

/** Whether a header of an actor message can be sent over NATS under the same name. */
export function isCallerHeader(name: string): boolean {
  return !RESERVED.test(name);
}

/** Like `readCallHeaders`, for a NATS message. @throws ProtogateError BAD_REQUEST, also if the headers could not be decoded */
export function readMessageHeaders(headers: Headers, fixed?: ContentType, isStream?: boolean): CallHeaders {
  const problem = headerProblem(headers);
  if (problem !== undefined) throw new ProtogateError('BAD_REQUEST', problem);
  const read = (headers.has(KIND_HEADER) ? readGatewayHeaders : readCallHeaders)(headers, fixed, isStream);
  for (const name in read.passedOn) checkHeaderValue(headers, name, read.passedOn[name]);
  return read;
}

function readGatewayHeaders(headers: Headers, fixed?: ContentType, isStream?: boolean): CallHeaders {
  const all = [...headers];
  const ofCall = all.filter(([name]) => !OF_SENDER.test(name));
  // The caller is a member of another cluster. Its headers have any names, and they must not change.
  const passedOn = Object.fromEntries(all.filter(([name]) => isCallerHeader(name)).map(([name, values]) => [name, values.join(', ')]));
  return { ...readCallHeaders(ofCall, fixed, isStream), passedOn, isFromGateway: true };
}
