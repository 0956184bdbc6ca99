import { randomUUID } from 'node:crypto';
import { EventEmitter, once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer, type Server } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { makeCertificate, pemOf } from '../certificate.ts';
import type { ApiServer, Json } from './api-server.ts';

const PATH = /^\/apis?\/.*?v1\/namespaces(?:\/([^/]+)\/([^/]+)(?:\/([^/]+)(?:\/([^/]+))?)?)?$/;
const LABEL = /^([a-z0-9]([\w.-]{0,61}[a-z0-9])?)?$/i;

export interface ApiRequest {
  readonly verb: string;
  readonly namespace: string;
  readonly query: URLSearchParams;
  readonly body: Json;
}

/** Returns true if it has taken over a request. */
export type Fault = (request: ApiRequest, response: ServerResponse) => boolean;

class Refusal extends Error {
  readonly code: number;
  constructor(code: number, message: string) {
    super(message);
    this.code = code;
  }
}

/** Imitates what members need of `kube-apiserver`: pods, and service accounts with roles. It starts within milliseconds. */
export class SmallApiServer implements ApiServer {
  readonly ca: string;
  /** All requests of service accounts. */
  readonly requests: ApiRequest[] = [];
  /** Gets each request of a service account first. */
  fault: Fault | undefined;
  readonly #server: Server;
  /** By `namespace/resource/name`. */
  readonly #objects = new Map<string, Json>();
  /** All changes of pods. The version of a change is its index plus one. */
  readonly #changes: { readonly before: Json; readonly after: Json }[] = [];
  readonly #accounts = new Map<string, { readonly namespace: string; readonly name: string }>();
  readonly #events = new EventEmitter().setMaxListeners(0);
  #isFrozen = false;

  private constructor() {
    const folder = mkdtempSync(join(tmpdir(), 'protogate-kubernetes-'));
    const pem = pemOf(makeCertificate(folder, 'kubernetes'));
    rmSync(folder, { recursive: true });
    this.ca = String(pem.cert);
    this.#server = createServer({ ...pem, keepAliveTimeout: 0 }, (request, response) => {
      this.#serve(request, response).catch(({ code = 500, message }) => {
        const status = { kind: 'Status', apiVersion: 'v1', status: 'Failure', message, code };
        if (!response.headersSent) response.writeHead(Number(code) || 500, { 'content-type': 'application/json' });
        response.end(JSON.stringify(status));
      });
    });
  }

  static async start(): Promise<SmallApiServer> {
    const server = new SmallApiServer();
    await once(server.#server.listen(0, '127.0.0.1'), 'listening');
    return server;
  }

  get url(): string {
    return `https://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  freeze(): void {
    this.#isFrozen = true;
  }

  resume(): void {
    this.#isFrozen = false;
    this.#events.emit('resume');
  }

  async stop(): Promise<void> {
    this.#server.close();
    this.#server.closeAllConnections();
    await once(this.#server, 'close');
  }

  async #whileFrozen(): Promise<void> {
    if (this.#isFrozen) await once(this.#events, 'resume');
  }

  async #serve(incoming: IncomingMessage, response: ServerResponse): Promise<void> {
    const body = JSON.parse((await text(incoming)) || 'null');
    await this.#whileFrozen();
    const { pathname, searchParams: query } = new URL(incoming.url!, 'https://localhost');
    const [, namespace = '', resource = '', name = '', part] = PATH.exec(pathname) ?? [];
    const reading = name ? 'get' : query.get('watch') === 'true' ? 'watch' : 'list';
    const request = { verb: incoming.method === 'GET' ? reading : incoming.method!.toLowerCase(), namespace, query, body };
    const token = incoming.headers.authorization?.replace('Bearer ', '') ?? '';
    // The connections of the test stay open. They must not look like resources that a provider has not released.
    if (token === 'admin') incoming.socket.unref();
    else {
      this.requests.push(request);
      if (this.fault?.(request, response)) return;
      this.#authorize(token, request, name);
    }
    response.setHeader('content-type', 'application/json');
    if (request.verb === 'watch') return this.#watch(request, response);
    response.end(JSON.stringify(part === 'token' ? this.#newToken(namespace, name) : this.#handle(request, resource, name)));
  }

  #newToken(namespace: string, name: string): Json {
    const token = randomUUID();
    this.#accounts.set(token, { namespace, name });
    return { status: { token } };
  }

  #authorize(token: string, { verb, namespace }: ApiRequest, pod: string): void {
    const account = this.#accounts.get(token);
    if (account === undefined) throw new Refusal(401, 'Unauthorized');
    const isAccount = (subject: Json) => subject.name === account.name && (subject.namespace ?? namespace) === account.namespace;
    const bindings = this.#all(namespace, 'rolebindings').filter(({ subjects }) => subjects.some(isAccount));
    const rules = bindings.flatMap(({ roleRef }) => this.#objects.get(`${namespace}/roles/${roleRef.name}`).rules);
    if (rules.some(({ verbs }) => verbs.includes(verb))) return;
    const user = `system:serviceaccount:${account.namespace}:${account.name}`;
    const reason = `User "${user}" cannot ${verb} resource "pods" in API group "" in the namespace "${namespace}"`;
    throw new Refusal(403, `pods ${pod && `"${pod}" `}is forbidden: ${reason}`);
  }

  #all(namespace: string, resource: string): readonly Json[] {
    return [...this.#objects].filter(([key]) => key.startsWith(`${namespace}/${resource}/`)).map(([, object]) => object);
  }

  #handle(request: ApiRequest, resource: string, name: string): Json {
    const { verb, namespace, query, body } = request;
    if (verb === 'list') {
      const items = this.#all(namespace, resource).filter((pod) => isSelected(pod, request));
      const withoutKinds = items.map(({ metadata, spec, status }) => ({ metadata, spec, status }));
      return { kind: 'PodList', apiVersion: 'v1', metadata: { resourceVersion: String(this.#changes.length) }, items: withoutKinds };
    }
    const key = `${namespace}/${resource}/${name || body.metadata.name}`;
    if (verb === 'post') return this.#store(key, merge(body, { metadata: { namespace, uid: randomUUID() } }));
    const object = this.#objects.get(key);
    if (object === undefined) throw new Refusal(404, `${resource} "${name}" not found`);
    if (verb === 'get') return object;
    if (verb === 'delete') return this.#store(key, undefined) ?? object;
    const patched = Array.isArray(body) ? body.reduce(applyOperation, object) : merge(object, body);
    if (patched.metadata.resourceVersion !== object.metadata.resourceVersion) throw new Refusal(409, 'the object has been modified');
    for (const [label, value] of Object.entries<string>(patched.metadata.labels ?? {}))
      if (!LABEL.test(label.split('/').at(-1)!) || !LABEL.test(value)) throw new Refusal(422, `metadata.labels: Invalid value: "${label}"`);
    return query.has('dryRun') ? patched : this.#store(key, patched);
  }

  #store(key: string, object: Json): Json {
    const before = this.#objects.get(key);
    const isEmpty = (field: string) => Object.keys(object.metadata[field] ?? {}).length === 0;
    const empty = object && Object.fromEntries(['labels', 'annotations'].filter(isEmpty).map((field) => [field, null]));
    const after = object && merge(object, { metadata: { ...empty, resourceVersion: String(this.#changes.length + 1) } });
    if (after === undefined) this.#objects.delete(key);
    else this.#objects.set(key, after);
    if (key.includes('/pods/')) this.#events.emit('change', this.#changes[this.#changes.push({ before, after }) - 1]);
    return after;
  }

  #watch(request: ApiRequest, response: ServerResponse): void {
    const { namespace, query } = request;
    const write = (type: string, object: Json) => response.write(`${JSON.stringify({ type, object })}\n`);
    // A pod that loses the label is reported as deleted, with its old labels.
    const report = ({ before, after }: Json) => {
      const [was, is] = [isSelected(before, request), isSelected(after, request)];
      if (is) write(was ? 'MODIFIED' : 'ADDED', after);
      else if (was) write('DELETED', before);
    };
    response.flushHeaders();
    const version = query.get('resourceVersion');
    const past = version ? this.#changes.slice(Number(version)) : this.#all(namespace, 'pods').map((after) => ({ after }));
    past.forEach(report);
    this.#events.on('change', report);
    const stopReports = () => this.#events.off('change', report);
    const end = () => this.#whileFrozen().then(() => stopReports() && response.end());
    const timer = setTimeout(end, Number(query.get('timeoutSeconds') ?? 1800) * 1000);
    response.once('close', () => {
      clearTimeout(timer);
      stopReports();
    });
  }
}

function isSelected(pod: Json, { namespace, query }: ApiRequest): boolean {
  const [label = '', value] = query.get('labelSelector')?.split('=') ?? [];
  const actual = pod?.metadata.labels?.[label];
  return pod?.metadata.namespace === namespace && (label === '' || (value === undefined ? actual !== undefined : actual === value));
}

/** A merge patch (RFC 7386). */
function merge(target: Json, patch: Json): Json {
  if (typeof patch !== 'object' || Array.isArray(patch)) return patch;
  const merged = { ...target };
  for (const [key, value] of Object.entries(patch)) {
    if (value === null) delete merged[key];
    else merged[key] = merge(merged[key], value);
  }
  return merged;
}

/** An operation of a JSON patch (RFC 6902), as far as C# and Go use them. */
function applyOperation(target: Json, { op, path, value }: Json): Json {
  const keys: string[] = path.split('/').slice(1);
  const at = (leaf: Json) => keys.reduceRight((inner, key) => ({ [key.replaceAll('~1', '/')]: inner }), leaf);
  const removed = merge(target, at(null));
  return op === 'remove' ? removed : merge(removed, at(value));
}
