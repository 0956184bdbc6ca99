import { ProtogateError } from '../../common/errors.ts';
import type { Headers as ActorHeaders } from '../../member/actor/index.ts';
import { RESEND_HEADER } from '../../member/cluster/index.ts';
import { isCallerHeader } from '../api/actor-headers.ts';
import { TIMEOUT_HEADER } from '../api/call-timeout.ts';
import type { ContentType } from '../api/cluster-client.ts';
import { callIdHeader, KIND_HEADER } from '../nats/call-headers.ts';
import { createHeaders, type Headers } from '../nats/client/message.ts';
import { MAX_HEADER_LINES } from '../nats/index.ts';
import { escapeToken } from '../nats/subject.ts';

/** Leaves room for the headers of the gateway, so that another gateway accepts the request. */
const MAX_CALLER_HEADERS = MAX_HEADER_LINES - 10;
/** Clients remove spaces at the ends of a header, and some can read only ASCII. Two identities could then look the same. */
const PLAIN_IDENTITY = /^[!-~](?:[ -~]*[!-~])?$/;

export type HeaderList = readonly (readonly [name: string, value: string])[];

/** What the headers of a request say about the call. */
export interface RequestInfo {
  readonly kind: string;
  readonly identity: string;
  readonly method: string;
  readonly membership: string;
  readonly contentType: ContentType;
  readonly resend: boolean;
  readonly subject: string;
  /** See `callIdToPassOn`. */
  readonly callId: string | undefined;
}

/**
 * Returns the headers that are the same in all attempts of a call.
 * @throws ProtogateError BAD_REQUEST if the caller has sent too many headers
 */
export function callHeaders(request: RequestInfo, ofCaller: ActorHeaders): HeaderList {
  const { kind, identity, method, membership, contentType, resend, subject, callId } = request;
  const passedOn = Object.entries(ofCaller).filter(([name]) => isCallerHeader(name));
  if (passedOn.length > MAX_CALLER_HEADERS)
    throw new ProtogateError('BAD_REQUEST', `${passedOn.length} headers are too many for NATS; the maximum is ${MAX_CALLER_HEADERS}`);
  return [
    [KIND_HEADER, kind],
    PLAIN_IDENTITY.test(identity) ? ['Grain-Identity', identity] : ['Grain-Identity-Escaped', escapeIdentity(identity)],
    ['Grain-Method', method],
    ['Grain-Membership', membership],
    ['Content-Type', contentType],
    ...(resend ? [] : [[RESEND_HEADER, 'false'] as const]),
    ...(callId === undefined ? [] : [callIdHeader(subject, callId)]),
    ...passedOn,
  ];
}

/** @param leftMs the rest of the deadline */
export function requestHeaders(ofCall: HeaderList, leftMs: number, attempt: number): Headers {
  return createHeaders([[TIMEOUT_HEADER, `${Math.max(1, Math.floor(leftMs))}ms`], ['Grain-Attempt', String(attempt)], ...ofCall]);
}

/** @throws ProtogateError BAD_REQUEST if the identity is empty or contains a lone surrogate */
function escapeIdentity(identity: string): string {
  // Only for its errors: the subject does not always contain the identity.
  escapeToken(identity);
  return encodeURIComponent(identity);
}
