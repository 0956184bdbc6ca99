import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { ProtogateError, toError } from '../../../common/errors.ts';
import { excerpt } from '../../../common/excerpt.ts';
import { type Problem, withRemedy } from '../../../common/problem.ts';
import { withTimeLimit } from '../../../common/waiting.ts';
import type { KubernetesSettings } from './options.ts';
import { type Pod, type PodJson, PREFIX, readPod } from './pod.ts';
import { type PodEnvironment, readPodEnvironment } from './pod-environment.ts';

/** Limit of a response, and of one event of a watch. A pod usually has 5 to 20 KiB. */
const MAX_JSON_BYTES = 64 * 1024 * 1024;
const MAX_MESSAGE_CHARACTERS = 400;
const NEWLINE = 0x0a;

type Verb = 'get' | 'list' | 'watch' | 'patch';

export interface PodList {
  readonly pods: readonly Pod[];
  /** A watch from this version reports all later changes. */
  readonly version: string;
}

/** Labels and annotations to write, by their names without `PREFIX`. `null` removes one. */
export interface PodChange {
  readonly labels: Readonly<Record<string, string | null>>;
  readonly annotations: Readonly<Record<string, string | null>>;
}

interface Call {
  readonly verb: Verb;
  readonly pod?: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly body?: object;
  readonly limitMs?: number;
  readonly signal: AbortSignal | undefined;
}

/** A failed request to the API server. */
export class KubernetesFailure extends ProtogateError {
  /** HTTP status. 0 without a response. */
  readonly statusCode: number;

  constructor(statusCode: number, { message, summary = message, remedy }: Problem) {
    // 401: the next attempt reads the token again. 409: the pod has changed since it was read. 410: the version of a watch is too old.
    const retryable = statusCode < 400 || statusCode >= 500 || [401, 408, 409, 410, 429].includes(statusCode);
    super(statusCode === 422 ? 'CONFIG_INVALID' : 'PROVIDER_FAILED', summary, { retryable, remedy });
    this.statusCode = statusCode;
  }
}

/**
 * The four requests for the pods of one namespace. Each request has its own connection, so none waits on a connection that a load balancer
 * has dropped. A failed request rejects with KubernetesFailure. An unreadable token rejects with PROVIDER_FAILED.
 */
export class PodApi {
  readonly environment: PodEnvironment;
  readonly #settings: KubernetesSettings;

  private constructor(environment: PodEnvironment, settings: KubernetesSettings) {
    this.environment = environment;
    this.#settings = settings;
  }

  /** Sends no request. @throws the errors of `readPodEnvironment` */
  static async open(settings: KubernetesSettings): Promise<PodApi> {
    return new PodApi(await readPodEnvironment(settings), settings);
  }

  getOwnPod(signal?: AbortSignal): Promise<Pod> {
    return this.#call({ verb: 'get', pod: this.environment.pod, signal }, async (response) => readPod(await readJson(response)));
  }

  /** @param cluster undefined for the pods of all clusters */
  list(cluster: string | undefined, signal?: AbortSignal): Promise<PodList> {
    return this.#call({ verb: 'list', query: selectorOf(cluster), signal }, async (response) => {
      const { items, metadata } = await readJson<{ items: PodJson[] | null; metadata: { resourceVersion: string } }>(response);
      return { pods: items === null ? [] : items.map(readPod), version: metadata.resourceVersion };
    });
  }

  /** Reports the changes after `version`. Resolves when the API server ends the watch. */
  watch(cluster: string, version: string, onChange: (pod: Pod, isDeleted: boolean) => void, signal: AbortSignal): Promise<void> {
    const { watchMs, requestTimeoutMs } = this.#settings;
    const seconds = Math.ceil(watchMs / 1000);
    const query = watchQuery(cluster, version, seconds);
    // A watch can stop without an error, for example behind a load balancer (kubernetes.md §7).
    return this.#call({ verb: 'watch', query, limitMs: seconds * 1000 + requestTimeoutMs, signal }, async (response) => {
      for await (const line of parts(response, NEWLINE)) {
        const { type, object } = JSON.parse(line);
        if (type === 'ERROR') throw new Error(object.message);
        if (type !== 'BOOKMARK') onChange(readPod(object), type === 'DELETED');
      }
    });
  }

  /** Checks only that this process may watch. */
  async tryWatch(cluster: string, version: string, signal?: AbortSignal): Promise<void> {
    await this.#call({ verb: 'watch', query: watchQuery(cluster, version, 1), signal }, async () => {});
  }

  /** Changes only the given names, all in one step. Fails with status 409 if the pod has changed since it was read. */
  patch({ name, version }: Pod, change: PodChange, signal?: AbortSignal): Promise<Pod> {
    const body = { metadata: { resourceVersion: version, labels: prefixed(change.labels), annotations: prefixed(change.annotations) } };
    return this.#call({ verb: 'patch', pod: name, body, signal }, async (response) => readPod(await readJson(response)));
  }

  /** Checks only that this process may patch its pod. */
  async tryPatch(signal?: AbortSignal): Promise<void> {
    await this.#call({ verb: 'patch', pod: this.environment.pod, query: { dryRun: 'All' }, body: {}, signal }, async () => {});
  }

  async #call<T>(call: Call, read: (response: IncomingMessage) => Promise<T>): Promise<T> {
    const { verb, limitMs = this.#settings.requestTimeoutMs } = call;
    const { token, ca } = await this.environment.credentials();
    // A proxy can quote the request in its response.
    const withoutToken = (text: string) => excerpt(text.replaceAll(token.reveal(), '***').trim(), MAX_MESSAGE_CHARACTERS);
    return withTimeLimit(limitMs, call.signal, async (signal) => {
      let response: IncomingMessage | undefined;
      try {
        response = await this.#send(call, `Bearer ${token.reveal()}`, ca, signal);
        const { statusCode = 0 } = response;
        if (statusCode === 200) return await read(response);
        throw new KubernetesFailure(statusCode, this.#explain(verb, statusCode, withoutToken(messageIn(await readText(response)))));
      } catch (thrown) {
        if (thrown instanceof KubernetesFailure) throw thrown;
        const { message, code } = toError(thrown) as NodeJS.ErrnoException;
        const isLate = signal.aborted && !call.signal?.aborted;
        // The message of a SyntaxError quotes the response.
        const problem = thrown instanceof SyntaxError ? 'the response is not JSON' : withoutToken(message || `${code}`);
        throw new KubernetesFailure(0, this.#explain(verb, 0, isLate ? `no response within ${limitMs} ms` : problem));
      } finally {
        response?.destroy();
      }
    });
  }

  #send({ verb, pod, query, body }: Call, authorization: string, ca: string, signal: AbortSignal): Promise<IncomingMessage> {
    const { url, namespace } = this.environment;
    const path = ['api/v1/namespaces', encodeURIComponent(namespace), 'pods', ...(pod === undefined ? [] : [encodeURIComponent(pod)])];
    const headers = { authorization, accept: 'application/json', ...(body && { 'content-type': 'application/merge-patch+json' }) };
    const options = { method: verb === 'patch' ? 'PATCH' : 'GET', headers, ca, signal, agent: false };
    return new Promise((resolve, reject) => {
      const sent = request(`${url}/${path.join('/')}?${new URLSearchParams(query)}`, options, resolve);
      sent.on('error', reject).end(body && JSON.stringify(body));
    });
  }

  #explain(verb: Verb, statusCode: number, message: string): Problem {
    const { url, namespace, pod } = this.environment;
    // An admission webhook also refuses with 403, but with its own text.
    const user = statusCode === 403 ? /User "(.*?)" cannot /.exec(message)?.[1] : undefined;
    if (user !== undefined) {
      const role = verb === 'patch' ? 'protogate-member' : 'protogate-client or protogate-member';
      const account = user.replace(/^system:serviceaccount:(.*):/, 'service account $1/');
      const remedy = `bind it to a Role that has the verb ${verb} for pods, such as ${role} (docs/kubernetes.md)`;
      return withRemedy(`${account} cannot ${verb} pods in namespace ${namespace}`, remedy);
    }
    if (statusCode === 401)
      return withRemedy(`the API server at ${url} does not accept the service account token`, 'check that this pod still exists');
    if (statusCode === 404 && (verb === 'get' || verb === 'patch'))
      return withRemedy(`pod ${pod} does not exist in namespace ${namespace}`, 'set the variable POD_NAME from metadata.name');
    return { message: `cannot ${verb} pods at ${url}: ${statusCode === 0 ? message : `status ${statusCode}, ${message}`}` };
  }
}

function selectorOf(cluster: string | undefined): Readonly<Record<string, string>> {
  return { labelSelector: `${PREFIX}cluster${cluster === undefined ? '' : `=${cluster}`}` };
}

function watchQuery(cluster: string, resourceVersion: string, seconds: number): Readonly<Record<string, string>> {
  return { watch: 'true', timeoutSeconds: String(seconds), resourceVersion, ...selectorOf(cluster) };
}

function prefixed(values: PodChange['labels']): PodChange['labels'] {
  return Object.fromEntries(Object.entries(values).map(([name, value]) => [PREFIX + name, value]));
}

/** The message of a `Status` object, or the whole text of another response. */
function messageIn(text: string): string {
  try {
    return String(JSON.parse(text).message ?? text);
  } catch {
    return text;
  }
}

async function readJson<T = PodJson>(response: IncomingMessage): Promise<T> {
  return JSON.parse(await readText(response));
}

async function readText(response: IncomingMessage): Promise<string> {
  for await (const text of parts(response)) return text;
  return '';
}

/** Splits a response at each `separator`. Without one, the whole response is one part. @throws Error if a part is too large */
async function* parts(response: IncomingMessage, separator?: number): AsyncGenerator<string> {
  let chunks: Buffer[] = [];
  let bytes = 0;
  for await (let chunk of response as AsyncIterable<Buffer>) {
    while (separator !== undefined && chunk.includes(separator)) {
      const end = chunk.indexOf(separator);
      yield Buffer.concat([...chunks, chunk.subarray(0, end)]).toString();
      [chunks, bytes, chunk] = [[], 0, chunk.subarray(end + 1)];
    }
    chunks.push(chunk);
    bytes += chunk.length;
    if (bytes > MAX_JSON_BYTES) throw new Error(`the response has more than ${MAX_JSON_BYTES} bytes`);
  }
  if (bytes > 0) yield Buffer.concat(chunks).toString();
}
