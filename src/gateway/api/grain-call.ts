import { ProtogateError } from '../../common/errors.ts';
import type { CallHeaders } from './call-headers.ts';
import { BARE_METHOD, type GrainCall } from './cluster-client.ts';

/**
 * Returns the call of a virtual actor.
 *
 * @param target from the subject of a NATS message, or from the path of an HTTP request
 * @throws ProtogateError BAD_REQUEST if the headers do not fit the target
 */
export function grainCall(
  { kind, identity, method }: Pick<GrainCall, 'kind' | 'identity' | 'method'>,
  headers: CallHeaders,
  body: Uint8Array,
): GrainCall {
  const { membership, messageType, timeoutMs, resend, contentType, accept, passedOn } = headers;
  if (method === BARE_METHOD && messageType === undefined) {
    throw new ProtogateError('BAD_REQUEST', 'method - needs the header Grain-Type with the full name of the message type');
  }
  // Always the same fields in the same order, so that the compiled code that reads a call stays monomorphic.
  return {
    membership,
    kind,
    identity: calledIdentity(identity, headers),
    method,
    messageType: method === BARE_METHOD ? messageType : undefined,
    contentType,
    accept,
    body,
    headers: passedOn,
    timeoutMs,
    resend,
  };
}

/**
 * Returns the identity from the headers if the subject or path contains `_`, or else from the subject or path. Headers never replace another
 * identity, because a caller could then bypass NATS permissions for it. `_` without an identity in the headers is an error: if a client or
 * proxy drops the header, the calls of all actors would reach one actor.
 *
 * @throws ProtogateError BAD_REQUEST
 */
export function calledIdentity(written: string, { identity, isFromGateway }: CallHeaders): string {
  if (identity === undefined) {
    if (written !== '_') return written;
    throw new ProtogateError('BAD_REQUEST', 'the subject or path contains _: send the identity in the header Grain-Identity-Escaped');
  }
  if (written === '_') return identity;
  // Gateways always send this header. It names the actor in their own cluster.
  if (isFromGateway) return written;
  throw new ProtogateError('BAD_REQUEST', `with the header Grain-Identity, the identity in the subject or path must be _, not ${written}`);
}
