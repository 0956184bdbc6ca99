import { ProtogateError } from '../../common/errors.ts';
import { CALL_HEADER, scopedCallId } from '../../member/cluster/index.ts';
import { isCallerHeader } from '../api/actor-headers.ts';
import { type CallHeaders, type HeaderOptions, readCallHeaders } from '../api/call-headers.ts';
import { checkHeaderValue, headerProblem } from './client/header-decoder.ts';
import type { Headers, Message } from './client/message.ts';

/** Every request to a program has this header. If a gateway receives it, another gateway uses this one as a program (docs/programs.md). */
export const KIND_HEADER = 'Grain-Kind';

/** These headers describe the actor in the sending gateway. They say nothing about the target in this one. */
const OF_SENDER = /^grain-(?:kind|method|membership|attempt)$/i;

/**
 * Returns the header that names the call in a request to a program. It is valid only on this subject. So a program that passes its headers on does
 * not give the id to its own calls.
 */
export function callIdHeader(subject: string, callId: string): readonly [name: string, value: string] {
  return [CALL_HEADER, `${subject} ${callId}`];
}

/**
 * Returns the id in the request of another gateway. Any NATS client can claim to be a gateway. So the result never equals an id that a member
 * has chosen, and can only match other requests over NATS, like an `Idempotency-Key`.
 */
export function callIdIn({ headers, subject }: Message): string | undefined {
  const value = headers?.get(CALL_HEADER);
  return value?.startsWith(`${subject} `) ? scopedCallId('nats', value.slice(subject.length + 1)) : undefined;
}

/** Like `readCallHeaders`, for a NATS message. @throws ProtogateError BAD_REQUEST, also if the headers could not be decoded */
export function readMessageHeaders(headers: Headers, options?: HeaderOptions, isStream?: boolean): CallHeaders {
  const problem = headerProblem(headers);
  if (problem !== undefined) throw new ProtogateError('BAD_REQUEST', problem);
  const read = (headers.has(KIND_HEADER) ? readGatewayHeaders : readCallHeaders)(headers, options, isStream);
  for (const name in read.passedOn) checkHeaderValue(headers, name, read.passedOn[name]);
  return read;
}

function readGatewayHeaders(headers: Headers, options?: HeaderOptions, isStream?: boolean): CallHeaders {
  const all = [...headers];
  const ofCall = all.filter(([name]) => !OF_SENDER.test(name));
  // The caller is a member of another cluster. Its headers have any names, and they must not change.
  const passedOn = Object.fromEntries(all.filter(([name]) => isCallerHeader(name)).map(([name, values]) => [name, values.join(', ')]));
  return { ...readCallHeaders(ofCall, options, isStream), passedOn, isFromGateway: true };
}
