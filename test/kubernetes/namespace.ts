import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { eventually } from '../../src/kit/testkit/index.ts';
import { PREFIX } from '../../src/member/providers/kubernetes/pod.ts';
import { type ApiServer, type Json, send } from './api-server.ts';

export const MEMBER_VERBS = ['get', 'list', 'watch', 'patch'];

export interface PodOptions {
  /** @default '127.0.0.1' */
  readonly ip?: string;
  /** @default true */
  readonly isReady?: boolean;
  /** Labels of Proto.Actor, without their prefix. */
  readonly labels?: Readonly<Record<string, string>>;
  /** The annotation `kinds`. */
  readonly kinds?: string;
  /** Fields of the container `main`. */
  readonly container?: object;
  readonly subdomain?: string;
}

let namespaces = 0;
/** The time of the last transition of any pod, in seconds. Kubernetes has no finer times, so the tests count instead. */
let lastTransition = 0;

/** A new namespace on an API server, with a service account that can be a member. */
export class TestNamespace {
  readonly server: ApiServer;
  readonly name = `test-${++namespaces}`;
  readonly #folder = mkdtempSync(join(tmpdir(), 'protogate-accounts-'));
  #memberAccount = '';
  #names = 0;

  private constructor(server: ApiServer) {
    this.server = server;
  }

  static async create(server: ApiServer): Promise<TestNamespace> {
    const namespace = new TestNamespace(server);
    await send(server, 'POST', '/api/v1/namespaces', { metadata: { name: namespace.name } });
    namespace.#memberAccount = await namespace.account(MEMBER_VERBS, 'default');
    return namespace;
  }

  /** The options of the provider for a member in this pod. */
  optionsOf(pod: TestPod): { readonly url: string; readonly serviceAccount: string; readonly pod: string } {
    return { url: this.server.url, ...this.configOf(pod) };
  }

  /** The same for the configuration of a gateway, which also needs `setPodVariables`. */
  configOf(pod: TestPod): { readonly serviceAccount: string; readonly pod: string } {
    return { serviceAccount: this.#memberAccount, pod: pod.name };
  }

  /** Creates a service account with these verbs for pods. Returns its folder. @param where the namespace of the pods */
  async account(verbs: readonly string[], name = `account-${++this.#names}`, where: TestNamespace = this): Promise<string> {
    const metadata = { name };
    const rbac = (resource: string, body: object) => where.post(resource, { metadata, ...body }, 'rbac.authorization.k8s.io/v1');
    await this.post('serviceaccounts', { metadata });
    await rbac('roles', { rules: [{ apiGroups: [''], resources: ['pods'], verbs }] });
    const subjects = [{ kind: 'ServiceAccount', name, namespace: this.name }];
    await rbac('rolebindings', { roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name }, subjects });
    return this.folderOf(name);
  }

  /** Writes the files that Kubernetes mounts for a service account. */
  async folderOf(account: string): Promise<string> {
    const { status } = await this.post(`serviceaccounts/${account}/token`, { spec: { expirationSeconds: 3600 } });
    const folder = mkdtempSync(join(this.#folder, account));
    for (const [file, content] of Object.entries({ token: status.token, 'ca.crt': this.server.ca, namespace: this.name }))
      writeFileSync(join(folder, file), content);
    return folder;
  }

  /** Creates a running pod with the container `main`. */
  async pod({ ip = '127.0.0.1', isReady = true, labels = {}, kinds, container, subdomain }: PodOptions = {}): Promise<TestPod> {
    const pod = new TestPod(this, `pod-${++this.#names}`, ip);
    const annotations = kinds === undefined ? undefined : prefixed({ kinds });
    const metadata = { name: pod.name, labels: { app: 'test', ...prefixed(labels) }, annotations };
    const spec = { nodeName: 'node-1', subdomain, containers: [{ name: 'main', image: 'test', ...container }] };
    // A real server refuses pods until it has noticed the service account.
    await eventually(() => this.post('pods', { apiVersion: 'v1', kind: 'Pod', metadata, spec }));
    await pod.setReady(isReady);
    return pod;
  }

  post(resource: string, body: object, apiVersion = 'v1'): Promise<Json> {
    return send(this.server, 'POST', `/${apiVersion === 'v1' ? 'api' : 'apis'}/${apiVersion}/namespaces/${this.name}/${resource}`, body);
  }

  close(): void {
    rmSync(this.#folder, { recursive: true });
  }
}

/** Does for one pod what the kubelet and the controllers do. */
export class TestPod {
  readonly name: string;
  readonly ip: string;
  readonly #server: ApiServer;
  readonly #path: string;
  #transition = 0;
  #restarts = 0;

  constructor({ server, name: namespace }: TestNamespace, name: string, ip: string) {
    this.name = name;
    this.ip = ip;
    this.#server = server;
    this.#path = `/api/v1/namespaces/${namespace}/pods/${name}`;
  }

  /** Its labels and annotations. */
  async metadata(): Promise<{ readonly labels: Record<string, string>; readonly annotations: Record<string, string> | undefined }> {
    const { labels, annotations } = (await send(this.#server, 'GET', this.#path)).metadata;
    return { labels, annotations };
  }

  /** @param labels of Proto.Actor, without their prefix. `null` removes one */
  async setLabels(labels: Readonly<Record<string, string | null>>): Promise<void> {
    await send(this.#server, 'PATCH', this.#path, { metadata: { labels: prefixed(labels) } });
  }

  /** Each call is a transition of the condition ContainersReady. */
  setReady(isReady: boolean): Promise<void> {
    this.#transition = ++lastTransition;
    return this.#setStatus(isReady, { status: isReady ? 'True' : 'False' });
  }

  /** The container has restarted so fast that it was never reported as not ready. */
  restartContainer(): Promise<void> {
    this.#restarts++;
    return this.#setStatus(true, { status: 'True' });
  }

  /** Sets only the condition Ready to false. Without a reason, this is what Kubernetes does when the node does not respond. */
  failConditionReady(reason?: string): Promise<void> {
    return this.#setStatus(true, { status: 'False', reason });
  }

  /** Like the pod of a job that has finished. */
  async end(): Promise<void> {
    await this.setReady(false);
    await send(this.#server, 'PATCH', `${this.#path}/status`, { status: { phase: 'Succeeded' } });
  }

  async delete(): Promise<void> {
    await send(this.#server, 'DELETE', `${this.#path}?gracePeriodSeconds=0`);
  }

  async #setStatus(ready: boolean, readyCondition: object): Promise<void> {
    const lastTransitionTime = new Date(this.#transition * 1000).toISOString().replace('.000', '');
    const status = {
      ...{ phase: 'Running', podIP: this.ip, podIPs: [{ ip: this.ip }] },
      containerStatuses: [{ name: 'main', image: 'test', imageID: '', restartCount: this.#restarts, ready, state: { running: {} } }],
      conditions: [
        { type: 'Ready', ...readyCondition },
        { type: 'ContainersReady', status: ready ? 'True' : 'False', lastTransitionTime },
      ],
    };
    await send(this.#server, 'PATCH', `${this.#path}/status`, { status });
  }
}

export function prefixed<T>(values: Readonly<Record<string, T>>): Record<string, T> {
  return Object.fromEntries(Object.entries(values).map(([name, value]) => [PREFIX + name, value]));
}
