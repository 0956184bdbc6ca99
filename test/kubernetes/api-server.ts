import { Agent, request } from 'node:https';
import { text } from 'node:stream/consumers';

/** A Kubernetes API server. Nothing runs its pods: the tests create them and write their status. The token `admin` may do everything. */
export interface ApiServer {
  readonly url: string;
  /** The certificate of its CA, in PEM format. */
  readonly ca: string;
  /** It accepts connections, but sends nothing until `resume`. */
  freeze(): void;
  resume(): void;
  stop(): Promise<void>;
}

// biome-ignore lint/suspicious/noExplicitAny: an object of the Kubernetes API
export type Json = any;

/** Sets the variables of a pod in this process. Programs that it starts get them too. */
export function setPodVariables({ url }: Pick<ApiServer, 'url'>): void {
  const { hostname, port } = new URL(url);
  Object.assign(process.env, { KUBERNETES_SERVICE_HOST: hostname, KUBERNETES_SERVICE_PORT: port });
}

/** A TLS handshake costs more than many requests. The time limit is shorter than that of the servers, so they close no connection in use. */
const agent = new Agent({ keepAlive: true, timeout: 30_000 });

/** Sends a request with the token `admin`. A PATCH is a merge patch. @throws Error if the server refuses it */
export function send({ url, ca }: ApiServer, method: 'GET' | 'POST' | 'PATCH' | 'DELETE', path: string, body?: object): Promise<Json> {
  const headers = { authorization: 'Bearer admin', 'content-type': `application/${method === 'PATCH' ? 'merge-patch+' : ''}json` };
  return new Promise<{ status: number; body: string }>((resolve, reject) => {
    const sent = request(url + path, { method, headers, ca, agent }, (response) => {
      text(response).then((body) => resolve({ status: response.statusCode!, body }), reject);
    });
    sent.once('error', reject).end(body && JSON.stringify(body));
  }).then(({ status, body }) => {
    if (status >= 300) throw new Error(`${method} ${path}: ${status} ${body}`);
    return JSON.parse(body);
  });
}
