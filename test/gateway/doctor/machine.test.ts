import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { type AddressInfo, createServer as createTcpServer } from 'node:net';
import { networkInterfaces, tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, describe, it } from 'node:test';
import { addressChecks } from '../../../src/gateway/doctor/address.ts';
import type { Subject } from '../../../src/gateway/doctor/check.ts';
import { readCpuLimit } from '../../../src/gateway/doctor/cpu-limit.ts';
import { examine } from '../../../src/gateway/doctor/doctor.ts';
import { clockDifference, describeCpuLimit, describePause, examineRelease, machineChecks } from '../../../src/gateway/doctor/machine.ts';
import { makeCertificate, noOpenssl } from '../../certificate.ts';
import { elapse } from '../../elapse.ts';
import { diagnose } from './diagnose.ts';

const folder = mkdtempSync(join(tmpdir(), 'protogate-machine-'));
after(() => rmSync(folder, { recursive: true }));

/** A membership without other members. */
const alone = { name: 'm', dialect: 'go', cluster: 'c', listen: '127.0.0.1:0', provider: { static: { members: ['127.0.0.1:1'] } } };

it('PG101 names releases with a known defect, and old ones', () => {
  assert.match(examineRelease('22.1.0')[0]!.title, /CVE-2026-21717/);
  assert.match(examineRelease('21.9.9')[0]!.title, /CVE/);
  assert.deepEqual(examineRelease('99.0.0'), []);
});

it('PG102 finds a blocked event loop, but accepts short pauses and those of the start', async (t) => {
  const check = machineChecks.filter(({ code }) => code === 'PG102');
  const running = { isRunning: true, memberships: [] as Subject['memberships'] } as Subject;
  const uptime = t.mock.method(process, 'uptime', () => 29);
  assert.match((await examine(running, check)).checks[0]!.detail!, /has just started/);
  uptime.mock.mockImplementation(() => 31);
  const examined = examine(running, check);
  await elapse(100, 'several samples of the event loop monitor, before the block');
  for (const end = performance.now() + 1100; performance.now() < end; );
  const [finding] = (await examined).checks;
  assert.match(finding!.title, /handled nothing for \d{4,} ms/);
  const statuses = [999, 1000, 2999, 3000].map((ms) => describePause(ms)[0]?.status);
  assert.deepEqual(statuses, [undefined, 'warning', 'warning', 'error']);
});

describe('PG103', () => {
  const read = (name: string, files: Readonly<Record<string, string>>) => {
    const root = join(folder, name);
    for (const [file, text] of Object.entries(files)) {
      mkdirSync(dirname(join(root, file)), { recursive: true });
      writeFileSync(join(root, file), text);
    }
    return readCpuLimit(root);
  };

  it('finds the limit of the group and of the groups above it (cgroup v2)', () => {
    const limit = read('v2', {
      'proc/self/cgroup': '0::/pod/container\n',
      'sys/fs/cgroup/pod/cpu.max': '50000 100000\n',
      'sys/fs/cgroup/pod/container/cpu.max': 'max 100000\n',
      'sys/fs/cgroup/pod/container/cpu.stat': 'usage_usec 5\nnr_periods 200\nnr_throttled 50\nthrottled_usec 100\n',
    });
    assert.deepEqual(limit, { cores: 0.5, paused: 0.25 });
    assert.match(describeCpuLimit(limit)[0]!.title, /paused this process in 25 %/);
    assert.match(describeCpuLimit({ cores: 0.5, paused: 0 })[0]!.title, /CPU limit of 0.5 cores/);
  });

  it('finds the limit in a container whose own path does not exist (cgroup v1)', () => {
    const limit = read('v1', {
      'proc/self/cgroup': '5:memory:/docker/1\n4:cpu,cpuacct:/docker/1\n',
      'sys/fs/cgroup/cpu/cpu.cfs_quota_us': '200000\n',
      'sys/fs/cgroup/cpu/cpu.cfs_period_us': '100000\n',
      'sys/fs/cgroup/cpu/cpu.stat': 'nr_periods 0\nnr_throttled 0\nthrottled_time 0\n',
    });
    assert.deepEqual(limit, { cores: 2, paused: 0 });
  });

  it('finds nothing without a limit', () => {
    const unlimited = { 'proc/self/cgroup': '1:cpu:/\n0::/\n', 'sys/fs/cgroup/cpu/cpu.cfs_quota_us': '-1\n' };
    assert.deepEqual(describeCpuLimit(read('none', { ...unlimited, 'sys/fs/cgroup/cpu.max': 'max 100000\n' })), []);
    assert.deepEqual(describeCpuLimit(readCpuLimit(join(folder, 'missing'))), []);
  });
});

it('PG104 compares the clock with Consul', async () => {
  const consul = createServer((_, response) => {
    response.setHeader('date', new Date(Date.now() - 60_000).toUTCString());
    response.end('[]');
  }).listen(0, '127.0.0.1');
  await once(consul, 'listening');
  const url = `http://127.0.0.1:${(consul.address() as AddressInfo).port}`;
  const [finding, ...others] = await diagnose({ memberships: [{ ...alone, provider: { consul: { url } } }] }, 'PG104');
  consul.close();
  consul.closeAllConnections();
  assert.match(finding!.title, /is (59|60) s ahead of Consul at/);
  assert.deepEqual(others, []);
  assert.equal(clockDifference(5000, 5999, 6100), 0);
  assert.equal(clockDifference(5000, 1000, 2000), -3000);
});

describe('PG105', () => {
  it('finds an advertised address that leads nowhere', async () => {
    const [finding] = await diagnose({ memberships: [{ ...alone, advertise: '127.0.0.1:1' }] }, 'PG105');
    assert.match(finding!.title, /^the advertised address 127.0.0.1:1 does not lead to this gateway/);
    assert.match(finding!.remedy!, /memberships\[0\].advertise/);
  });

  it('finds members on other machines that cannot connect to a loopback address, but accepts members on this one', async () => {
    const own = Object.values(networkInterfaces()).flatMap((addresses) => addresses!.map(({ address }) => address));
    const examineWith = async (hosts: readonly string[]) => {
      const cluster = { listen: async () => {}, memberId: 'own', members: hosts.map((host) => ({ id: host, host })) };
      const config = { memberships: [{ name: 'm', provider: {}, listen: { host: '127.0.0.1', port: 8090 } }] };
      const subject = { config, memberships: [{ name: 'm', cluster }] } as unknown as Subject;
      return (await examine(subject, addressChecks.slice(0, 1))).checks.map(({ title }) => title);
    };
    assert.deepEqual(await examineWith(['127.0.0.1', '192.0.2.7']), [
      'members on other machines, such as 192.0.2.7, cannot connect to 127.0.0.1',
    ]);
    assert.deepEqual(await examineWith(own), ['members can use the advertised addresses']);
  });
});

it('PG106 finds ports of other processes', async () => {
  const other = createTcpServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  await once(other, 'listening');
  const listen = `127.0.0.1:${(other.address() as AddressInfo).port}`;
  const titles = (await diagnose({ memberships: [{ ...alone, listen }] }, 'PG105', 'PG106')).map(({ title }) => title);
  const http = await diagnose({ memberships: [alone], http: { listen } }, 'PG106');
  other.close();
  assert.deepEqual(titles, [`another process uses the port of ${listen}`]);
  assert.match(http[0]!.remedy!, /change http.listen/);
});

it('PG107 finds certificates that have expired or will expire soon', { skip: noOpenssl }, async () => {
  const examineDays = (days: number) =>
    diagnose({ memberships: [alone], http: { listen: '127.0.0.1:0', tls: makeCertificate(folder, `${days}`, days) } }, 'PG107');
  const [finding] = await examineDays(-1);
  assert.match(finding!.title, /^the certificate in http.tls.cert expired on/);
  assert.equal(finding!.status, 'error');
  assert.deepEqual(await examineDays(365), []);
  const renewedDaily = await examineDays(1);
  assert.deepEqual(renewedDaily, []);
});

it('PG107 finds a certificate for another name', { skip: noOpenssl }, async () => {
  const membership = { ...alone, advertise: 'localhost:0', tls: makeCertificate(folder, 'ip') };
  const findings = await diagnose({ memberships: [membership] }, 'PG105', 'PG107');
  assert.deepEqual(
    findings.map(({ code }) => code),
    ['PG107'],
  );
  assert.match(findings[0]!.title, /not valid for the advertised address localhost/);
});
