import { ProtogateError } from '../../common/errors.ts';
import { detached, excerpt } from '../../common/excerpt.ts';
import { ActorHeaders } from './actor-headers.ts';
import { parseCallTimeout } from './call-timeout.ts';
import type { ContentType } from './cluster-client.ts';
import { CONTENT_TYPES, parseAccept, parseContentType } from './media-type.ts';

/** The headers of a NATS message or an HTTP request that describe a call (docs/nats.md). */
export interface CallHeaders {
  readonly membership: string | undefined;
  readonly identity: string | undefined;
  readonly messageType: string | undefined;
  readonly timeoutMs: number | undefined;
  /** See `CallBase.resend`. */
  readonly resend: boolean | undefined;
  readonly contentType: ContentType;
  readonly accept: ContentType;
  readonly traceparent: string | undefined;
  /** Headers for the actor: `Idempotency-Key`, the trace headers, and those that `ActorHeaders` selects. */
  readonly passedOn: Readonly<Record<string, string>>;
  /** The call comes from `programs` of another gateway. `passedOn` then contains all headers of its caller. @default false */
  readonly isFromGateway?: boolean;
}

export interface HeaderOptions {
  /**
   * Format of all bodies. `Content-Type` and an unsupported `Accept` are ignored then, because legacy clients send arbitrary values.
   * @default the `Content-Type` header
   */
  readonly contentType?: ContentType | undefined;
  /** @default `X-…` */
  readonly actorHeaders?: ActorHeaders | undefined;
}

/** The header of an error with its `outcome`. */
export const OUTCOME_HEADER = 'Grain-Outcome';

/** Shared by all messages without headers. */
export const NO_HEADERS: CallHeaders = Object.freeze({
  membership: undefined,
  identity: undefined,
  messageType: undefined,
  timeoutMs: undefined,
  resend: undefined,
  contentType: 'application/json',
  accept: 'application/json',
  traceparent: undefined,
  passedOn: Object.freeze({}),
});

/** The caller accepts only formats that the gateway does not support. */
export class NotAcceptable extends ProtogateError {}

/** What `encodeURIComponent` and `Uri.EscapeDataString` return. `+` is not allowed, because some functions write a space as `+`. */
const ESCAPED = /^(?:[\w.~!'()*-]|%[\da-f]{2})+$/i;
/** A `traceparent` that HTTP and NATS can return with the reply. A real one has 55 characters. */
const RETURNABLE = /^[ -~]{0,1024}$/;
/** A program that forwards a reply or a dead letter can also forward these headers. */
const OF_OTHERS: ReadonlySet<string> = new Set(['grain-error', 'grain-outcome', 'grain-message-id']);

/** Like `NO_HEADERS`, for a fixed format of the body. */
export function noHeaders(contentType: ContentType): CallHeaders {
  return Object.freeze({ ...NO_HEADERS, contentType, accept: contentType });
}

/**
 * Reads the headers of a call. Names are case-insensitive. A header that the gateway uses must not have two different values. Several values of
 * a header for the actor are joined.
 *
 * @param isStream ignores `Grain-Resend`, because a stream delivers at least once. An unsupported `Accept` is ignored too
 * @throws ProtogateError BAD_REQUEST naming the invalid header
 */
export function readCallHeaders(
  headers: Iterable<readonly [name: string, values: readonly string[]]>,
  { contentType: fixed, actorHeaders = ActorHeaders.default }: HeaderOptions = {},
  isStream = false,
): CallHeaders {
  let membership: string | undefined;
  let identity: string | undefined;
  let escapedIdentity: string | undefined;
  let messageType: string | undefined;
  let timeout: string | undefined;
  let resend: string | undefined;
  let type: string | undefined;
  let accept: string | undefined;
  const passedOn: Record<string, string> = {};
  for (const [name, values] of headers) {
    const lowerCase = name.toLowerCase();
    for (const value of values) {
      switch (lowerCase) {
        case 'grain-membership':
          membership = onlyValue(name, value, membership);
          break;
        case 'grain-identity':
          identity = onlyValue(name, value, identity);
          break;
        case 'grain-identity-escaped':
          escapedIdentity = onlyValue(name, value, escapedIdentity);
          break;
        case 'grain-type':
          messageType = onlyValue(name, value, messageType);
          break;
        case 'grain-timeout':
          timeout = onlyValue(name, value, timeout);
          break;
        case 'grain-resend':
          if (!isStream) resend = onlyValue(name, value, resend);
          break;
        case 'content-type':
          if (fixed === undefined) type = onlyValue(name, value, type);
          break;
        case 'accept':
          accept = joined(accept, value);
          break;
        case 'traceparent':
        case 'tracestate':
        case 'baggage':
        case 'b3':
          passedOn[lowerCase] = joined(passedOn[lowerCase], value);
          break;
        case 'idempotency-key':
          passedOn['Idempotency-Key'] = onlyValue(name, value, passedOn['Idempotency-Key']);
          break;
        default: {
          const key = actorHeaders.nameOf(lowerCase);
          if (key !== undefined) passedOn[key] = joined(Object.hasOwn(passedOn, key) ? passedOn[key] : undefined, value);
          else if (fixed === undefined && lowerCase.startsWith('grain-') && !OF_OTHERS.has(lowerCase)) {
            throw new ProtogateError('BAD_REQUEST', `the header ${name} does not exist; correct the name`);
          }
        }
      }
    }
  }
  // Invalid ones are ignored (W3C Trace Context). The reply could not carry this one.
  if (!RETURNABLE.test(passedOn['traceparent'] ?? '')) delete passedOn['traceparent'];
  const traceparent = passedOn['traceparent'];
  // W3C Trace Context: `tracestate` has no meaning without `traceparent`.
  if (traceparent === undefined) delete passedOn['tracestate'];
  const contentType = type === undefined ? (fixed ?? 'application/json') : contentTypeOf(type);
  return {
    membership,
    identity: identityOf(identity, escapedIdentity),
    messageType,
    timeoutMs: timeout === undefined ? undefined : parseCallTimeout(timeout),
    resend: resend === undefined ? undefined : parseResend(resend),
    contentType,
    accept: accept === undefined ? contentType : acceptOf(accept, contentType, isStream || fixed !== undefined),
    traceparent,
    passedOn,
  };
}

/** Parses the header `Grain-Resend`. A typing error must not allow a second attempt. @throws ProtogateError BAD_REQUEST */
export function parseResend(value = 'true'): boolean {
  // `ToString` of .NET and `str` of Python write `False`.
  const lowerCase = value.toLowerCase();
  if (lowerCase === 'true' || lowerCase === 'false') return lowerCase === 'true';
  throw new ProtogateError('BAD_REQUEST', `Grain-Resend: "${excerpt(value)}" is not valid; use true or false`);
}

/** Returns the value of a header that must not have two different ones. @throws ProtogateError BAD_REQUEST if `earlier` is different */
export function onlyValue(name: string, value: string, earlier: string | undefined): string {
  if (earlier === undefined || earlier === value) return value;
  throw new ProtogateError('BAD_REQUEST', `the header ${name} has two values, "${earlier}" and "${value}"; send only one`);
}

function joined(earlier: string | undefined, value: string): string {
  return earlier === undefined ? value : `${earlier}, ${value}`;
}

/**
 * Escapes have their own header, because `Grain-Identity` can contain any text, also `%41`. The result is a copy, because the tables of actors
 * keep it.
 */
function identityOf(identity: string | undefined, escaped: string | undefined): string | undefined {
  if (escaped !== undefined) {
    if (identity === undefined) return unescapeIdentity(escaped);
    throw new ProtogateError('BAD_REQUEST', 'send either Grain-Identity or Grain-Identity-Escaped, not both');
  }
  if (identity === '') throw new ProtogateError('BAD_REQUEST', 'Grain-Identity is empty');
  if (identity?.includes('\u{FFFD}')) throw new ProtogateError('BAD_REQUEST', 'Grain-Identity is not valid UTF-8');
  return identity && detached(identity);
}

function unescapeIdentity(escaped: string): string {
  try {
    if (ESCAPED.test(escaped)) return detached(decodeURIComponent(escaped));
  } catch {
    // The bytes are not UTF-8.
  }
  const rule = 'write all characters except letters, digits and -._~ as %XX in UTF-8';
  throw new ProtogateError('BAD_REQUEST', `Grain-Identity-Escaped: "${escaped}" is not escaped correctly; ${rule}`);
}

function contentTypeOf(value: string): ContentType {
  const contentType = parseContentType(value);
  if (contentType !== undefined) return contentType;
  throw new ProtogateError('BAD_REQUEST', `Content-Type: "${value}" is not supported; use ${CONTENT_TYPES.join(', ')} (in UTF-8)`);
}

/** @throws NotAcceptable for an unsupported format, unless `ignoreAccept` is set */
function acceptOf(value: string, contentType: ContentType, ignoreAccept: boolean): ContentType {
  const accept = parseAccept(value, contentType);
  if (accept !== undefined) return accept;
  if (ignoreAccept) return contentType;
  throw new NotAcceptable('BAD_REQUEST', `Accept: "${value}" is not supported; use ${CONTENT_TYPES.join(', ')}`);
}
