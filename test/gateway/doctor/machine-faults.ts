import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import type { Check } from '../../../src/gateway/doctor/check.ts';
import { readCpuLimit } from '../../../src/gateway/doctor/cpu-limit.ts';
import { describeCpuLimit, machineChecks } from '../../../src/gateway/doctor/machine.ts';
import { freePort } from '../../../src/kit/testkit/index.ts';
import { makeCertificate, noOpenssl } from '../../certificate.ts';
import type { Fault, TestSystem } from './test-system.ts';

/** Reads the files that Linux shows in a container with `docker run --cpus 0.5`. */
function checkInContainer(folder: string): Check {
  const root = join(folder, 'container');
  for (const [file, text] of [
    ['proc/self/cgroup', '0::/\n'],
    ['sys/fs/cgroup/cpu.max', '50000 100000\n'],
    ['sys/fs/cgroup/cpu.stat', 'nr_periods 1200\nnr_throttled 300\n'],
  ] as const) {
    mkdirSync(join(root, file, '..'), { recursive: true });
    writeFileSync(join(root, file), text);
  }
  return { ...machineChecks.find(({ code }) => code === 'PG103')!, run: () => describeCpuLimit(readCpuLimit(root)) };
}

async function withMember(system: TestSystem, membership: object, part: object = {}): Promise<object> {
  const cluster = system.name();
  await system.member(cluster, ['Hello']);
  return system.config([system.membership(cluster, membership)], part);
}

export const MACHINE_FAULTS: readonly Fault[] = [
  {
    name: 'the container has a CPU limit',
    code: 'PG103',
    words: /a CPU limit has paused this process in 25 % of the time slices/,
    check: checkInContainer,
    build: (system) => withMember(system, {}),
  },
  {
    name: 'the advertised address leads nowhere',
    code: 'PG105',
    words: /the advertised address 127.0.0.1:1 does not lead to this gateway/,
    build: (system) => withMember(system, { advertise: '127.0.0.1:1' }),
  },
  {
    name: 'another process uses the port',
    code: 'PG106',
    words: /another process uses the port of 127.0.0.1:\d+/,
    build: async (system) => {
      const server = createServer().listen(0, '127.0.0.1');
      system.after(() => server.close());
      await once(server, 'listening');
      return withMember(system, { listen: `127.0.0.1:${(server.address() as AddressInfo).port}` });
    },
  },
  {
    name: 'a certificate has expired',
    code: 'PG107',
    words: /the certificate .* expired/,
    skip: noOpenssl,
    build: (system) => {
      const { cert, key } = makeCertificate(system.folder, 'expired', -1);
      return withMember(system, { tls: { cert, key, ca: cert } });
    },
  },
  {
    name: 'NATS is not running',
    code: 'PG501',
    words: /127.0.0.1:\d+: CONNECTION_REFUSED/,
    build: async (system) => withMember(system, {}, { nats: { url: `nats://127.0.0.1:${await freePort()}` } }),
  },
  {
    name: 'a stream of the configuration does not exist',
    code: 'PG502',
    words: /ORDERS/,
    build: (system) => {
      const route = { kind: 'Hello', identity: '$1', method: 'SayHello', subject: 'orders.*' };
      return withMember(system, {}, { nats: { url: system.server.url }, streams: [{ stream: 'ORDERS', durable: 'gateway', route }] });
    },
  },
];
