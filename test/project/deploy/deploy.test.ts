import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { promisify } from 'node:util';
import { parse } from 'yaml';
import { silentLogger } from '../../../src/common/logger.ts';
import { PACKAGE_FOLDER } from '../../../src/common/package.ts';
import { Cluster, kubernetes } from '../../../src/index.ts';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { run } from '../../cli/run.ts';
import { diagnose } from '../../gateway/doctor/diagnose.ts';
import { setPodVariables } from '../../kubernetes/api-server.ts';
import { TestNamespace } from '../../kubernetes/namespace.ts';
import { missingProgram, RealApiServer } from '../../kubernetes/real-api-server.ts';

interface Manifest {
  readonly apiVersion: string;
  readonly kind: string;
  readonly data: Readonly<Record<string, string>>;
}

const deploy = join(PACKAGE_FOLDER, 'deploy');
const read = (file: string) => readFileSync(join(deploy, file), 'utf8');
const manifest = (file: string): Manifest => parse(read(`kubernetes/${file}`));
const manifests = readdirSync(join(deploy, 'kubernetes')).filter((file) => file !== 'kustomization.yaml');

function temporaryFolder(t: TestContext): string {
  const folder = mkdtempSync(join(tmpdir(), 'protogate-deploy-'));
  t.after(() => rmSync(folder, { recursive: true }));
  return folder;
}

it('systemd accepts deploy/systemd/protogate.service', async (t) => {
  const file = join(temporaryFolder(t), 'protogate.service');
  writeFileSync(file, read('systemd/protogate.service').replace('/usr/local/bin/protogate', process.execPath));
  try {
    const { stderr } = await promisify(execFile)('systemd-analyze', ['verify', '--recursive-errors=no', file]);
    assert.equal(stderr, '');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    t.skip('systemd-analyze is missing: install systemd');
  }
});

it('the guide loads the secrets of the unit in a shell', async (t) => {
  const file = join(temporaryFolder(t), 'secrets.env');
  writeFileSync(file, "# Consul\nCONSUL_TOKEN='a$b c'\n");
  const guide = readFileSync(join(PACKAGE_FOLDER, 'docs/deploying.md'), 'utf8');
  const command = /`(set -a; .*?)`/.exec(guide)?.[1]?.replace('/etc/protogate/secrets.env', file);
  const { stdout } = await promisify(execFile)('sh', ['-c', `${command}; printenv CONSUL_TOKEN`]);
  assert.equal(stdout, 'a$b c\n');
});

it('the Grafana dashboard shows no other Node.js programs', () => {
  const { panels } = JSON.parse(read('grafana/dashboard.json')) as { panels: readonly { targets?: readonly { expr: string }[] }[] };
  const ofProcesses = panels.flatMap(({ targets = [] }) => targets.map(({ expr }) => expr)).filter((expr) => /nodejs_|process_/.test(expr));
  assert.ok(ofProcesses.length > 3);
  for (const expr of ofProcesses) assert.match(expr, / and on \(instance\) protogate_part_ready/);
});

describe('deploy/kubernetes', () => {
  it('has a valid gateway.yaml', async (t) => {
    const folder = temporaryFolder(t);
    for (const [name, content] of Object.entries(manifest('configmap.yaml').data)) writeFileSync(join(folder, name), content);
    const env = { POD_IP: '10.0.0.7', HOST_IP: '10.0.0.1' };
    const { code, stderr } = await run(['config', 'check', '-c', join(folder, 'gateway.yaml')], { env });
    assert.equal(code, 0, stderr);
  });

  it('lists all manifests in kustomization.yaml', () => {
    assert.deepEqual(parse(read('kubernetes/kustomization.yaml')).resources.toSorted(), manifests);
  });

  it('lets Prometheus find and read the pods from another namespace', () => {
    const { selector, podMetricsEndpoints } = parse(read('prometheus/podmonitor.yaml')).spec;
    const { metadata, spec } = parse(read('kubernetes/deployment.yaml')).spec.template;
    assert.deepEqual(selector.matchLabels, metadata.labels);
    const [{ port }] = podMetricsEndpoints;
    assert.ok(spec.containers[0].ports.some(({ name }: { name: string }) => name === port));
    const { ingress } = parse(read('kubernetes/networkpolicy.yaml')).spec;
    const fromOutside = ingress.filter(({ from }: { from: readonly object[] }) => from.some((peer) => 'namespaceSelector' in peer));
    assert.deepEqual(
      fromOutside.map(({ ports }: { ports: unknown }) => ports),
      [[{ port }]],
    );
  });

  it('is accepted by a real API server, and its roles and probes suit a client and a member', async (t) => {
    const missing = await missingProgram();
    if (missing !== undefined) return t.skip(missing);
    const server = await RealApiServer.start();
    setPodVariables(server);
    const namespace = await TestNamespace.create(server);
    const clusters: Cluster[] = [];
    t.after(async () => {
      await Promise.all(clusters.map((cluster) => cluster.leave()));
      namespace.close();
      await server.stop();
    });
    const apply = (body: Manifest) =>
      namespace.post(`${body.kind.toLowerCase().replace(/y$/, 'ie')}s?fieldValidation=Strict`, body, body.apiVersion);
    for (const file of manifests) await apply(manifest(file));
    await apply(parse(read('kubernetes/serviceaccount.yaml').replace('protogate', 'caller')));
    await apply(
      parse(
        read('kubernetes/rolebinding.yaml')
          .replaceAll('protogate-member', 'protogate-client')
          .replace(/protogate(?!-)/g, 'caller'),
      ),
    );

    const [container] = parse(read('kubernetes/deployment.yaml')).spec.template.spec.containers;
    const pod = await namespace.pod({ container: { ...container, name: 'main', volumeMounts: [] } });
    const optionsOf = async (account: string) => ({ ...namespace.configOf(pod), serviceAccount: await namespace.folderOf(account) });
    const membership = { name: 'go', dialect: 'go', cluster: 'shop', listen: '127.0.0.1:0', role: 'member' };
    const provider = { kubernetes: await optionsOf('protogate') };
    const config = { memberships: [{ ...membership, provider }], http: { listen: '0.0.0.0:8080' } };
    await eventually(async () => assert.deepEqual(await diagnose(config, 'PG211', 'PG213'), []));
    for (const [role, account] of [
      ['member', 'protogate'],
      ['client', 'caller'],
    ] as const) {
      const cluster = new Cluster({
        dialect: 'go',
        cluster: 'shop',
        role,
        provider: kubernetes(await optionsOf(account)),
        logger: silentLogger,
      });
      clusters.unshift(cluster);
      await cluster.join();
      assert.equal(cluster.members.length, 1);
    }
    assert.deepEqual(await diagnose(config, 'PG215'), []);
  });
});
