import assert from 'node:assert/strict';
import { after, before, describe, it, type TestContext } from 'node:test';
import { silentLogger } from '../../../src/common/logger.ts';
import { CHECKS, examine } from '../../../src/gateway/doctor/doctor.ts';
import { Cluster, kubernetes } from '../../../src/index.ts';
import { eventually, freePort } from '../../../src/kit/testkit/index.ts';
import { type ApiServer, setPodVariables } from '../../kubernetes/api-server.ts';
import { type PodOptions, TestNamespace, type TestPod } from '../../kubernetes/namespace.ts';
import { SmallApiServer } from '../../kubernetes/small-api-server.ts';
import { startApiServer } from '../../kubernetes/start-api-server.ts';
import { diagnose, openFrom } from './diagnose.ts';

const CODES = CHECKS.filter(({ group }) => group === 'kubernetes' || group === 'members').map(({ code }) => code);

/** A cluster with one member, and what a case needs to add its fault. */
interface System {
  readonly namespace: TestNamespace;
  readonly memberPod: TestPod;
  addMember(options?: PodOptions): Promise<TestPod>;
  /** Calls the function at the end of the case. */
  later(undo: () => void): void;
  /** The configuration of a gateway that is a member. */
  config(changes?: { pod?: PodOptions; provider?: object; membership?: object; http?: string }): Promise<object>;
}

const probe = (path: string, rest: object = {}) => ({
  container: { ports: [{ name: 'http', containerPort: 8080 }], readinessProbe: { httpGet: { path, port: 'http' }, ...rest } },
});
const withVerbs = (verbs: readonly string[]) => async (system: System) =>
  system.config({ provider: { serviceAccount: await system.namespace.account(verbs) } });
const withChange = (change: (system: System) => Promise<unknown>) => (system: System) => change(system).then(() => system.config());
const labels = { cluster: 'shop', port: '1', 'member-id': 'x' };

/** For each fault: the code of the first finding, what this finding says, and a function that returns the configuration. */
const FAULTS: Readonly<Record<string, readonly [string, RegExp, (system: System) => Promise<object>]>> = {
  'no token': ['PG211', /automountServiceAccountToken/, (system) => system.config({ provider: { serviceAccount: '/' } })],
  'no list': ['PG211', /cannot list pods.*Role/, withVerbs(['get', 'watch', 'patch'])],
  'no watch': ['PG211', /cannot watch pods.*Role/, withVerbs(['get', 'list', 'patch'])],
  'no patch': ['PG211', /cannot patch pods.*Role/, withVerbs(['get', 'list', 'watch'])],
  'a wrong pod name': ['PG211', /pod absent does not exist.*POD_NAME/, (system) => system.config({ provider: { pod: 'absent' } })],
  'a member outside of its namespace': [
    'PG211',
    /must run in the namespace of its cluster/,
    async (system) => {
      const elsewhere = await TestNamespace.create(system.namespace.server);
      system.later(() => elsewhere.close());
      const serviceAccount = await elsewhere.account(['list', 'watch'], 'reader', system.namespace);
      return system.config({ provider: { serviceAccount, namespace: system.namespace.name } });
    },
  ],
  'incomplete labels': [
    'PG212',
    /pod pod-\d has incomplete labels.*delete the pod/,
    withChange(({ namespace }) => namespace.pod({ labels: { cluster: 'shop' } })),
  ],
  'Go and C# with one name': [
    'PG212',
    /with the dialect go.*one cluster name per language/,
    withChange(({ namespace }) => namespace.pod({ labels: { ...labels, 'kind-Hello': 'true' } })),
  ],
  'a wrong dialect': ['PG212', /use the dialect csharp/, (system) => system.config({ membership: { dialect: 'go' } })],
  'a sidecar of a member': ['PG213', /only one member/, (system) => system.config({ provider: { pod: system.memberPod.name } })],
  'a wrong address': ['PG213', /advertises 127.0.0.1.*127.0.0.9/, (system) => system.config({ pod: { ip: '127.0.0.9' } })],
  'a probe of /readyz': ['PG213', /uses \/readyz.*\/livez/, (system) => system.config({ pod: probe('/readyz') })],
  'a probe that cannot connect': [
    'PG213',
    /cannot connect to port 8080.*127.0.0.1:8080.*0.0.0.0:8080/,
    (system) => system.config({ pod: probe('/livez'), http: '127.0.0.1:8080' }),
  ],
  'a client with a probe of a different port': [
    'PG213',
    /cannot connect to port 8080.*0.0.0.0:8081/,
    (system) => system.config({ pod: probe('/livez'), http: '0.0.0.0:8081', membership: { role: 'client' } }),
  ],
  'a probe that fails during the drain': [
    'PG213',
    /can fail after 2s.*while it drains/,
    (system) => system.config({ pod: probe('/livez', { periodSeconds: 1 }) }),
  ],
  'a lost node': ['PG214', /node node-1 .*--force/, withChange(({ memberPod }) => memberPod.failConditionReady())],
  'labels of a former process': ['PG214', /former process/, withChange(({ memberPod }) => memberPod.setLabels({ 'member-id': 'old' }))],
  'a member that is not ready': ['PG214', /is not ready \(container main\)/, withChange(({ addMember }) => addMember({ isReady: false }))],
  'a CPU limit': ['PG215', /CPU limit/, withChange(({ addMember }) => addMember({ container: { resources: { limits: { cpu: '1' } } } }))],
  'a probe without tolerance': [
    'PG215',
    /one failed readiness probe/,
    withChange(({ addMember }) => addMember(probe('/health', { failureThreshold: 1 }))),
  ],
  'a wrong cluster name': [
    'PG216',
    /has no members.*other clusters in this namespace: shop/,
    (system) => system.config({ membership: { cluster: 'shpo', role: 'client' } }),
  ],
  'a member that has ended': ['PG301', /127.0.0.1:1.*delete the pod/, withChange(({ namespace }) => namespace.pod({ labels, kinds: '' }))],
};

describe('protogate doctor on Kubernetes', { concurrency: 3 }, () => {
  let server: ApiServer;
  before(async () => {
    server = await startApiServer();
    setPodVariables(server);
  });
  after(() => server.stop());

  async function startSystem(t: TestContext): Promise<System> {
    const namespace = await TestNamespace.create(server);
    const members: Cluster[] = [];
    t.after(async () => {
      await Promise.all(members.map((member) => member.leave()));
      namespace.close();
    });
    const addMember = async (options?: PodOptions) => {
      const pod = await namespace.pod(options);
      const member = new Cluster({
        dialect: 'csharp',
        cluster: 'shop',
        provider: kubernetes(namespace.optionsOf(pod)),
        logger: silentLogger,
      });
      members.push(member);
      await member.join();
      return pod;
    };
    const memberPod = await addMember();
    const config: System['config'] = async ({ pod, provider, membership, http = '0.0.0.0:8080' } = {}) => {
      const kubernetes = { ...namespace.configOf(await namespace.pod(pod)), ...provider };
      const listen = `127.0.0.1:${await freePort()}`;
      const base = { name: 'shop', dialect: 'csharp', cluster: 'shop', role: 'member', listen, provider: { kubernetes } };
      return { memberships: [{ ...base, ...membership }], http: { listen: http } };
    };
    return { namespace, memberPod, addMember, config, later: (undo) => t.after(undo) };
  }

  for (const [name, [code, words, build]] of Object.entries(FAULTS))
    it(`${code}: ${name}`, async (t) => {
      const config = await build(await startSystem(t));
      // Repeated, because a check gives up on a busy machine.
      await eventually(async () => {
        const [first] = await diagnose(config, ...CODES);
        assert.match(`${first?.title} ${first?.detail} ${first?.remedy}`, words);
        assert.equal(first?.code, code);
        assert.ok(first?.remedy);
      });
    });

  it('has a fault for each check', () => {
    const tested = new Set(Object.values(FAULTS).map(([code]) => code));
    for (const { code } of CHECKS.filter(({ group }) => group === 'kubernetes')) assert.ok(tested.has(code), code);
  });

  it('finds nothing in a healthy system, writes nothing, and lists no checks of Consul', async (t) => {
    const system = await startSystem(t);
    const pod = await system.namespace.pod(probe('/livez'));
    const { subject, close } = await openFrom(await system.config({ provider: { pod: pod.name } }));
    t.after(close);
    await eventually(async () => {
      const { checks } = await examine(
        subject,
        CHECKS.filter(({ group }) => group === 'kubernetes' || group === 'consul'),
      );
      assert.deepEqual(
        checks.map(({ code, status }) => `${code} ${status}`),
        ['PG211', 'PG212', 'PG213', 'PG214', 'PG215', 'PG216'].map((code) => `${code} ok`),
      );
    });
    assert.deepEqual((await pod.metadata()).labels, { app: 'test' });
  });

  it('does not ask a client for the permissions and the probe of a member', async (t) => {
    const system = await startSystem(t);
    const provider = { serviceAccount: await system.namespace.account(['list', 'watch']) };
    const config = await system.config({ pod: probe('/readyz'), provider, membership: { role: undefined } });
    await eventually(async () => assert.deepEqual(await diagnose(config, ...CODES), []));
  });
});

it('PG211: not in a pod, and no API server', async (t) => {
  const server = await SmallApiServer.start();
  const namespace = await TestNamespace.create(server);
  t.after(() => namespace.close());
  const provider = { kubernetes: namespace.configOf(await namespace.pod()) };
  const config = { memberships: [{ name: 'shop', dialect: 'go', cluster: 'shop', listen: '127.0.0.1:0', provider }] };
  const finding = async () => JSON.stringify(await diagnose(config, 'PG211'));
  setPodVariables(server);
  await server.stop();
  assert.match(await finding(), /ECONNREFUSED.*NetworkPolicy/);
  delete process.env['KUBERNETES_SERVICE_HOST'];
  assert.match(await finding(), /works only in a Kubernetes pod/);
});
