import { once } from 'node:events';
import { type Agent, request as httpRequest, type IncomingMessage, type OutgoingHttpHeaders } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { text as readAll } from 'node:stream/consumers';
import { isApiErrorCode, notApplied, ProtogateError, toError } from '../common/errors.ts';
import type { Secret } from '../common/secret.ts';
import { formatDuration } from '../common/units.ts';
import { ReturnedError } from './exit.ts';

/** Errors of Node.js that occur only before the request is written. */
const NOT_CONNECTED = /^(?:ECONNREFUSED|ENOTFOUND|EAI_AGAIN)$|CERT|SIGNATURE/;

/** The address of a gateway's HTTP API, with credentials. */
export interface GatewayAddress {
  readonly url: URL;
  /** Why this URL is used, for errors: `the value of --url`. */
  readonly source: string;
  /** Bearer token for its access rules. */
  readonly token?: Secret;
  /** CA certificate in PEM. @default the CAs that Node.js trusts */
  readonly ca?: Buffer;
  /** Keeps connections open for further requests. @default one connection per request */
  readonly agent?: Agent;
}

/** One request to the gateway. */
export interface GatewayRequest {
  readonly method?: 'GET' | 'POST' | 'DELETE';
  /** Path segments, not encoded. */
  readonly path: readonly string[];
  readonly query?: Readonly<Record<string, number>>;
  readonly headers?: OutgoingHttpHeaders;
  readonly body?: string;
  /** Maximum wait for the complete response, in ms. @default unlimited */
  readonly timeoutMs?: number;
  /** A status that is a normal response, in addition to 2xx. */
  readonly expectedStatus?: number;
}

/**
 * Sends a request to a gateway, and returns the text of the response.
 * @throws the error that the gateway returned; UNREACHABLE when no gateway listens at `url`; TIMEOUT; INTERNAL when another server responds
 */
export async function askGateway(address: GatewayAddress, ask: GatewayRequest): Promise<string> {
  const { timeoutMs } = ask;
  const timeout = timeoutMs === undefined ? undefined : AbortSignal.timeout(timeoutMs);
  try {
    return await readAll(await openResponse(address, ask, timeout));
  } catch (error) {
    if (error instanceof ProtogateError) throw error;
    throw timeout?.aborted ? timedOut(address.url, timeoutMs!) : unreachable(address, toError(error));
  }
}

/**
 * Reads server-sent events until the signal is aborted.
 * @throws like `askGateway`, also when the gateway ends the response
 */
export async function* readEvents(
  address: GatewayAddress,
  ask: GatewayRequest,
  signal: AbortSignal,
): AsyncIterable<{ readonly event: string; readonly data: string }> {
  try {
    let text = '';
    for await (const part of (await openResponse(address, ask, signal)).setEncoding('utf8')) {
      const events = (text + part).split('\n\n');
      text = events.pop()!;
      for (const lines of events) {
        // node:readline and `.` also end a line at U+2028, which JSON can contain.
        const [, event = '', data] = /^(?:event: (\w+)\n)?data: (.*)$/s.exec(lines) ?? [];
        if (data !== undefined) yield { event, data };
      }
    }
  } catch (error) {
    if (signal.aborted) return;
    throw error instanceof ProtogateError ? error : unreachable(address, toError(error));
  }
  if (!signal.aborted) throw new ProtogateError('UNREACHABLE', `${address.url.origin} has ended the response; is the gateway stopping?`);
}

/** Uses node:http, because fetch removes the path segments `.` and `..`, which are valid identities. */
async function openResponse(
  address: GatewayAddress,
  { method = 'GET', path, query = {}, headers, body, expectedStatus }: GatewayRequest,
  signal: AbortSignal | undefined,
): Promise<IncomingMessage> {
  const { url, token, ca, agent } = address;
  const search = Object.entries(query)
    .map(([name, value]) => `${name}=${value}`)
    .join('&');
  const target = `${url.pathname.replace(/\/$/, '')}/${path.map(encodeURIComponent).join('/')}${search && `?${search}`}`;
  const request = (url.protocol === 'https:' ? httpsRequest : httpRequest)({
    ...{
      protocol: url.protocol,
      hostname: url.hostname.replace(/^\[(.*)\]$/, '$1'),
      port: url.port,
      path: target,
      agent: agent ?? false,
      ca,
    },
    method,
    headers: {
      ...headers,
      // The gateway requires this header for every POST, even without a body.
      'content-type': 'application/json',
      ...(token !== undefined && { authorization: `Bearer ${token.reveal()}` }),
    },
    ...(signal && { signal }),
  });
  // The response reports errors that happen later.
  request.on('error', () => {});
  request.end(body);
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  const { statusCode: status = 0 } = response;
  if ((status >= 200 && status < 300) || status === expectedStatus) return response;
  throw toProtogateError(address, status, await readAll(response));
}

/** In a path, `_` means that a header contains the identity. So the actor `_` needs this header, unless the user has set the identity. */
export function identityHeader(identity: string, others: Readonly<Record<string, string>> = {}): Readonly<Record<string, string>> {
  const isSet = Object.keys(others).some((name) => /^grain-identity/i.test(name));
  return identity === '_' && !isSet ? { 'grain-identity': '_' } : {};
}

function toProtogateError({ url, source, token }: GatewayAddress, status: number, body: string): ProtogateError {
  try {
    const { code, message, retryable, outcome } = JSON.parse(body);
    // The message is for users of the HTTP API. Here, an option sets the header.
    const text = String(message).replace(/the header Grain-Membership:?/, '--membership');
    if (isApiErrorCode(code)) {
      const hint = code === 'DENIED' && token === undefined ? '; if the gateway needs a token, set PROTOGATE_TOKEN' : '';
      const error = new ReturnedError(code, text + hint, { retryable: retryable === true });
      return outcome === 'not-applied' ? notApplied(error) : error;
    }
  } catch {
    // Not JSON: another server.
  }
  return new ProtogateError(
    'INTERNAL',
    `${url.origin} responded with ${status}, but is not a protogate gateway; check the address, which is ${source}`,
  );
}

function unreachable({ url, source }: GatewayAddress, cause: Error): ProtogateError {
  const reason = (cause as NodeJS.ErrnoException).code ?? toError(cause).message;
  const isUnsent = NOT_CONNECTED.test(reason) || (cause as NodeJS.ErrnoException).syscall === 'connect';
  const problem = isUnsent ? 'no gateway at' : 'no response from';
  const text = `${problem} ${url.origin} (${reason}). This address is ${source}: ${remedyFor(reason)}`;
  const error = new ProtogateError('UNREACHABLE', text, { cause });
  return isUnsent ? notApplied(error) : error;
}

function remedyFor(reason: string): string {
  if (reason === 'CERT_HAS_EXPIRED') return 'renew the certificate of the gateway';
  if (reason === 'ERR_TLS_CERT_ALTNAME_INVALID') return 'set --url or PROTOGATE_URL to a host name of its certificate';
  if (/CERT|SIGNATURE/.test(reason)) return 'set the CA certificate with --ca or PROTOGATE_CA';
  return 'start one with "protogate up" and an http section, or set its address with --url or PROTOGATE_URL';
}

function timedOut(url: URL, timeoutMs: number): ProtogateError {
  return new ProtogateError('TIMEOUT', `${url.origin} did not respond within ${formatDuration(timeoutMs)}`);
}
