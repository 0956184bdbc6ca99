import assert from 'node:assert/strict';
import { after, describe, it } from 'node:test';
import { formatReport } from '../../../src/cli/doctor-text.ts';
import type { CheckResult, DoctorReport, Subject } from '../../../src/gateway/doctor/check.ts';
import { CHECKS, examine } from '../../../src/gateway/doctor/doctor.ts';
import { ConsulServer, eventually } from '../../../src/kit/testkit/index.ts';
import { Rig } from '../rig.ts';
import { CONSUL_FAULTS } from './consul-faults.ts';
import { diagnose } from './diagnose.ts';
import { HEALTHY_SYSTEMS, hostingGateway } from './healthy-systems.ts';
import { KIND_FAULTS } from './kind-faults.ts';
import { MACHINE_FAULTS } from './machine-faults.ts';
import { MEMBER_FAULTS } from './member-faults.ts';
import { type Fault, type Healthy, MANAGEMENT_TOKEN, TestSystem } from './test-system.ts';

const FAULTS: readonly Fault[] = [...MACHINE_FAULTS, ...CONSUL_FAULTS, ...MEMBER_FAULTS, ...KIND_FAULTS];
/** These checks describe the machine that runs the tests: its Node.js release, its load and its CPU limit. */
const CODES = CHECKS.map(({ code }) => code).filter((code) => !['PG101', 'PG102', 'PG103'].includes(code));
const MAX_MS = 10_000;

function firstLineOf(checks: readonly CheckResult[]): string {
  const options = { short: true, unicode: true, style: (_: unknown, text: string) => text };
  return formatReport({ ok: false, version: '', at: 0, checks }, options).split('\n')[0]!;
}

const [servers, withTokens] = await Promise.all([
  Rig.forFile({ jetStream: true }),
  ConsulServer.start({ managementToken: MANAGEMENT_TOKEN }),
]);

describe('protogate doctor', { concurrency: 6 }, () => {
  const ended: Promise<void>[] = [];
  servers.after(() => withTokens.stop());
  after(() => Promise.all(ended));

  /** Repeats the checks, because other tests can keep the machine busy. */
  async function untilFound(
    { build, check }: Healthy & Partial<Fault>,
    isRight: (checks: readonly CheckResult[]) => boolean,
  ): Promise<readonly CheckResult[]> {
    const system = new TestSystem(servers, withTokens);
    try {
      const config = await build(system);
      for (let run = 1; ; run++) {
        const startedMs = performance.now();
        const simulated =
          check === undefined
            ? []
            : (await examine({ memberships: [] as Subject['memberships'] } as Subject, [check(servers.folder)])).checks;
        const checks = [...simulated, ...(await diagnose(config, ...CODES))];
        if (run === 3 || (performance.now() - startedMs < MAX_MS && isRight(checks))) return checks;
      }
    } finally {
      // Members need some seconds to leave. The next case does not wait for them.
      ended.push(system.close());
    }
  }

  for (const fault of FAULTS) {
    const { name, code, words, skip = false } = fault;
    it(`${code}: ${name}`, { skip }, async () => {
      const checks = await untilFound(fault, (found) => words.test(firstLineOf(found)));
      const firstLine = firstLineOf(checks);
      assert.match(firstLine, words);
      const cause = checks.find(({ title }) => title.startsWith(firstLine));
      assert.equal(cause?.code, code);
      assert.match(cause?.remedy ?? '', fault.remedy ?? /./);
      for (const { remedy, title } of checks) assert.ok(remedy, title);
    });
  }

  /** Starts a gateway, and returns a function that runs the checks in it. */
  async function startIn(system: TestSystem, config: object): Promise<() => Promise<DoctorReport['checks']>> {
    const gateway = await system.gateway({ schemas: [], ...config, http: {} });
    return async () => ((await (await fetch(`http://${gateway.addresses.http}/v1/doctor`)).json()) as DoctorReport).checks;
  }

  const problemsIn = (checks: DoctorReport['checks']) =>
    checks.filter(({ code, status }) => CODES.includes(code) && ['warning', 'error'].includes(status));

  it('finds nothing in a running gateway that hosts all actors, and names no cluster that it has joined', async () => {
    const system = new TestSystem(servers, withTokens);
    try {
      const [home, callers] = [system.name(), system.name()];
      const runChecks = await startIn(system, hostingGateway(system, home, callers));
      await eventually(async () => {
        const checks = await runChecks();
        assert.deepEqual(problemsIn(checks), []);
        const hints = checks.filter(({ code }) => code === 'PG206');
        assert.deepEqual(
          hints.map(({ title }) => title),
          [home, callers].map((cluster) => `the cluster ${cluster} has no other members`),
        );
        for (const { detail = '' } of hints) assert.doesNotMatch(detail, new RegExp(`: .*\\b(${home}|${callers})\\b`));
      });
    } finally {
      ended.push(system.close());
    }
  });

  it('finds nothing in a running gateway that is a member, and then what it logs', async () => {
    const system = new TestSystem(servers, withTokens);
    const cluster = system.name();
    await system.member(cluster, ['Hello']);
    const runChecks = await startIn(system, system.config([system.membership(cluster, { role: 'member' })]));
    try {
      await eventually(async () => {
        const checks = await runChecks();
        assert.deepEqual(problemsIn(checks), []);
        assert.equal(checks.find(({ code }) => code === 'PG304')?.status, 'ok');
      });
      const id = '0123456789abcdef0123456789abcdef';
      await system.register(cluster, 1, { ID: `${cluster}-${id}@127.0.0.1:1`, Meta: { id } });
      await eventually(async () => {
        const checks = await runChecks();
        const logged = checks.find(({ code, status }) => code === 'PG701' && status === 'error');
        assert.match(logged?.title ?? '', new RegExp(`the Consul service ${cluster} contains members of dialect go`));
        assert.match(firstLineOf(checks), /contains C# and Go members/, 'the checks are more precise than the log');
      });
    } finally {
      ended.push(system.close());
    }
  });

  for (const system of HEALTHY_SYSTEMS)
    it(`finds nothing: ${system.name}`, { skip: system.skip ?? false }, async () => {
      assert.deepEqual(await untilFound(system, ({ length }) => length === 0), []);
    });
});
