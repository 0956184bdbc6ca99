import { monitorEventLoopDelay } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { ConsulHttp } from '../../member/providers/consul/http.ts';
import { consulTarget } from '../config/membership-options.ts';
import { type Check, type Finding, NotChecked, type Subject } from './check.ts';
import { type CpuLimit, readCpuLimit } from './cpu-limit.ts';
import { endOfLife, fixedRelease } from './node-version.ts';

/** How long the event loop is observed, in ms. */
const OBSERVED_MS = 1000;
/** A gateway that starts reads its schemas and compiles its code, in seconds. */
const STARTING_S = 30;
/** Shorter pauses are normal on busy machines, in ms. */
const MAX_PAUSE_MS = 1000;
/** Members begin to remove a gateway after such a pause, in ms. */
const HARMFUL_PAUSE_MS = 3000;
const MAX_CLOCK_DIFFERENCE_MS = 2000;
const CONSUL_TIMEOUT_MS = 2000;

/** Checks of the machine and the process: PG101 to PG104. */
export const machineChecks: readonly Check[] = [
  { code: 'PG101', group: 'machine', title: 'the Node.js release has no known defects', run: () => examineRelease(process.versions.node) },
  { code: 'PG102', group: 'machine', title: 'the event loop is not blocked', run: examineEventLoop },
  { code: 'PG103', group: 'machine', title: 'this process can use all its CPU time', run: () => describeCpuLimit(readCpuLimit()) },
  { code: 'PG104', group: 'machine', title: 'the clock agrees with other machines', run: examineClock },
];

export function examineRelease(version: string): readonly Finding[] {
  const detail = `Node.js ${version}`;
  const fixed = fixedRelease(version);
  if (fixed !== undefined)
    return [
      {
        status: 'warning',
        title: 'a JSON body of 1 MB can block this gateway for half a minute (CVE-2026-21717)',
        detail,
        remedy: `install Node.js ${fixed} or later`,
      },
    ];
  const end = endOfLife(version);
  if (end === undefined || Date.now() < Date.parse(end)) return [];
  return [
    { status: 'info', title: `this release of Node.js gets no security fixes since ${end}`, detail, remedy: 'install a newer release' },
  ];
}

async function examineEventLoop({ isRunning, signal }: Subject): Promise<readonly Finding[]> {
  if (!isRunning) throw new NotChecked('this needs a running gateway');
  if (process.uptime() < STARTING_S) throw new NotChecked('the gateway has just started');
  const delays = monitorEventLoopDelay({ resolution: 10 });
  delays.enable();
  await sleep(OBSERVED_MS, undefined, { signal });
  delays.disable();
  return describePause(Math.round(delays.max / 1e6));
}

export function describePause(ms: number): readonly Finding[] {
  if (ms < MAX_PAUSE_MS) return [];
  return [
    {
      status: ms < HARMFUL_PAUSE_MS ? 'warning' : 'error',
      title: `the gateway handled nothing for ${ms} ms, because its event loop was blocked`,
      detail: 'members remove a gateway that does not reply for some seconds',
      remedy: 'give the process more CPU time, or find the slow code of the module in `host` with node --cpu-prof',
    },
  ];
}

export function describeCpuLimit({ cores, paused }: CpuLimit): readonly Finding[] {
  if (cores === Number.POSITIVE_INFINITY && paused === 0) return [];
  const share = `${Math.ceil(paused * 100)} % of the time slices`;
  return [
    {
      status: 'warning',
      title: paused > 0 ? `a CPU limit has paused this process in ${share}` : `this process has a CPU limit of ${cores} cores`,
      detail: 'while a process is paused, it does not reply, and members can remove it from the cluster',
      remedy: 'remove the CPU limit and keep a CPU request (Kubernetes: resources.limits.cpu, Docker: --cpus)',
    },
  ];
}

async function examineClock({ config, certificates, signal }: Subject): Promise<readonly Finding[]> {
  const agents = config.memberships.flatMap(({ provider }) => ('consul' in provider ? [provider.consul] : []));
  if (agents.length === 0) throw new NotChecked('this needs a Consul agent');
  const differences = await Promise.all(
    agents.map(async (agent) => {
      const http = new ConsulHttp(consulTarget(agent, certificates));
      const sentMs = Date.now();
      try {
        const { headers } = await http.call('GET', '/status/leader', { limitMs: CONSUL_TIMEOUT_MS, signal });
        return { server: `Consul at ${http.address}`, ms: clockDifference(Date.parse(headers.date ?? ''), sentMs, Date.now()) };
      } catch {
        // PG201 reports it.
        return undefined;
      } finally {
        http.close();
      }
    }),
  );
  const known = differences.filter((difference) => difference !== undefined);
  if (known.length === 0) throw new NotChecked('no Consul agent has replied');
  const wrong = known.find(({ ms }) => Math.abs(ms) > MAX_CLOCK_DIFFERENCE_MS);
  if (wrong === undefined) return [];
  const title = `the clock of this machine is ${Math.round(Math.abs(wrong.ms) / 1000)} s ${wrong.ms > 0 ? 'ahead of' : 'behind'} ${wrong.server}`;
  return [{ status: 'warning', title, remedy: 'synchronize the clocks of both machines (timedatectl set-ntp true)' }];
}

/**
 * How far this clock is ahead, at least, in ms. 0 if both clocks can be equal.
 * @param date time of the server, rounded down to a second
 */
export function clockDifference(date: number, sentMs: number, receivedMs: number): number {
  return Math.max(0, sentMs - (date + 1000)) + Math.min(0, receivedMs - date);
}
