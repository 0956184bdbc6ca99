import { Agent as HttpAgent, request as httpRequest, type IncomingMessage } from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest, type RequestOptions } from 'node:https';
import { currentOf, type Renewable } from '../../../common/certificate.ts';
import { toError } from '../../../common/errors.ts';
import { readToken, Secret } from '../../../common/secret.ts';
import { invalidUrl, parseServerUrl, type ServerUrl } from '../../../common/server-url.ts';

/** Address of a Consul agent and the credentials for it. */
export interface ConsulTarget {
  /** HTTP(S) address of the Consul agent, for example `http://127.0.0.1:8500`. It can contain `user:password@`. */
  readonly url: string | Secret;
  /** ACL token, sent as `X-Consul-Token`. */
  readonly token?: string | Secret;
  /** Namespace of Consul Enterprise, sent as `X-Consul-Namespace`. */
  readonly namespace?: string;
  /**
   * PEM files for an https URL.
   * @default the authorities that Node.js trusts, and no client certificate
   */
  readonly tls?: Renewable<{ readonly ca?: string | Buffer; readonly cert?: string | Buffer; readonly key?: string | Buffer }>;
}

export interface ConsulCall {
  readonly body?: string | Uint8Array | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Maximum time without data from the agent, in ms. */
  readonly limitMs: number;
  /** Also resolve with a response of status 404. @default false */
  readonly mayBeMissing?: boolean;
}

export interface ConsulResponse {
  readonly status: number;
  readonly text: string;
  readonly headers: IncomingMessage['headers'];
}

/** An error without the secrets of the connection. */
export interface ConsulError extends Error {
  readonly code?: string;
  /** HTTP status. Undefined without a response. */
  readonly statusCode?: number;
}

/** @throws ProtogateError CONFIG_INVALID. The text does not quote the URL */
export function readConsulUrl(text: string): Secret {
  return new Secret(text, parseConsulUrl(text).address);
}

function parseConsulUrl(text: string): ServerUrl {
  const url = parseServerUrl(text, ['http:', 'https:']);
  if (url === undefined)
    throw invalidUrl(text, 'the URL of a Consul agent begins with http:// or https://, and has no query: a token is set separately');
  return url;
}

/** How long a response that has arrived may take to be read, in ms. */
const UNREAD_MS = 50;

/** Uses the current certificates for each new connection. */
class RenewingAgent extends HttpsAgent {
  readonly #tls: NonNullable<ConsulTarget['tls']>;

  constructor(tls: ConsulTarget['tls'] = {}) {
    // A resumed session would keep the old certificate.
    super({ keepAlive: true, maxCachedSessions: 0 });
    this.#tls = tls;
  }

  override createConnection(options: RequestOptions) {
    return super.createConnection({ ...options, ...currentOf(this.#tls) });
  }
}

/** Calls Consul's HTTP API over persistent connections. Used for calls that the `consul` package does not support or cannot abort. */
export class ConsulHttp {
  /** URL for logs and errors, without user and password. */
  readonly address: string;
  /** Includes `/v1`, without a slash at the end. */
  readonly base: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly connections: HttpAgent;
  readonly #request: typeof httpRequest;
  /** The texts to remove from errors, longest first. */
  readonly #secrets: readonly string[];

  /** @throws CONFIG_INVALID for an invalid URL or token */
  constructor({ url, token, namespace, tls }: ConsulTarget) {
    const { address, protocol, user, password } = parseConsulUrl(typeof url === 'string' ? url : url.reveal());
    const secure = protocol === 'https:';
    this.address = address;
    this.base = `${address}/v1`;
    // The password is not part of the URL, because packages quote URLs in their errors.
    const tokenText = token ? (typeof token === 'string' ? readToken(token) : token).reveal() : '';
    const basic = user || password ? Buffer.from(`${user}:${password}`).toString('base64') : '';
    this.#secrets = [tokenText, basic, password].filter((secret) => secret !== '').sort((a, b) => b.length - a.length);
    this.headers = {
      ...(tokenText ? { 'x-consul-token': tokenText } : {}),
      ...(basic ? { authorization: `Basic ${basic}` } : {}),
      ...(namespace ? { 'x-consul-namespace': namespace } : {}),
    };
    this.connections = secure ? new RenewingAgent(tls) : new HttpAgent({ keepAlive: true });
    this.#request = secure ? httpsRequest : httpRequest;
  }

  /** Resolves with a response of status 200. Otherwise rejects with a ConsulError. */
  async call(method: string, path: string, options: ConsulCall): Promise<ConsulResponse> {
    try {
      return await this.#send(method, path, options);
    } catch (error) {
      throw this.withoutSecrets(error);
    }
  }

  /** Copies an error. Errors of the `consul` package contain the request with its headers, and a proxy can quote them in its response. */
  withoutSecrets(thrown: unknown): ConsulError {
    const error = toError(thrown) as ConsulError & { response?: { body?: unknown } };
    const { code, statusCode, response, stack = '' } = error;
    const body = response?.body;
    // If a host name has several addresses, the error of a refused connection has no message.
    const reason = typeof body === 'string' || Buffer.isBuffer(body) ? this.#excerpt(String(body)) : error.message || (code ?? error.name);
    return Object.assign(new Error(this.#hide(reason)), {
      stack: this.#hide(stack),
      ...(code === undefined ? {} : { code }),
      ...(statusCode === undefined ? {} : { statusCode }),
    });
  }

  /** The beginning of a response, for errors. */
  #excerpt(body: string): string {
    return this.#hide(body).trim().slice(0, 200);
  }

  #hide(text: string): string {
    return this.#secrets.reduce((rest, secret) => rest.replaceAll(secret, '***'), text);
  }

  #send(method: string, path: string, { body, signal, limitMs, mayBeMissing }: ConsulCall): Promise<ConsulResponse> {
    return new Promise((resolve, reject) => {
      const request = this.#request(
        this.base + path,
        { method, agent: this.connections, headers: this.headers, timeout: limitMs, ...(signal ? { signal } : {}) },
        (response) => {
          const chunks: Buffer[] = [];
          response.on('data', (chunk: Buffer) => chunks.push(chunk));
          response.on('error', reject);
          response.on('end', () => {
            const text = Buffer.concat(chunks).toString();
            const { statusCode = 0, headers } = response;
            if (statusCode === 200 || (statusCode === 404 && mayBeMissing)) resolve({ status: statusCode, text, headers });
            else reject(Object.assign(new Error(this.#excerpt(text) || `status ${statusCode}`), { statusCode }));
          });
        },
      );
      request.on('timeout', () => {
        const error = Object.assign(new Error(`no response within ${limitMs} ms`), { code: 'ETIMEDOUT' });
        // If this process was frozen, the response may have arrived, and is read after the timers.
        setTimeout(() => request.destroy(error), UNREAD_MS).unref();
      });
      request.on('error', reject);
      request.end(body);
    });
  }

  /** Aborts all pending calls. Their promises reject. */
  close(): void {
    this.connections.destroy();
  }
}
