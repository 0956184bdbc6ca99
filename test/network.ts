// Machines behind a router that can drop packets. Each machine is a network namespace of Linux.

import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { relative } from 'node:path';
import { it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { PACKAGE_FOLDER } from '../src/common/package.ts';
import { ManagedProcess } from '../src/kit/testkit/index.ts';
import { programInCheckout } from '../src/kit/testkit/programs.ts';

const run = promisify(execFile);

/** Address of this process, and of the processes that it starts on no other machine. */
export const HERE = '10.77.0.1';
/** Another address of this process. So a machine can lose Consul, and still reach `HERE`, or the other way around. */
export const CONSUL_HOST = '10.77.0.2';

export interface Machine {
  readonly host: string;
  /** Prefix for a command line that runs on this machine. */
  readonly within: readonly string[];
}

/** Other users than root get the necessary permissions from a user namespace. */
const UNSHARE = process.getuid?.() === 0 ? ['--net'] : ['--map-root-user', '--net'];
/** For these users, the PATH may lack the folder of `ip`. */
const env = { ...process.env, PATH: `${process.env['PATH']}:/usr/sbin:/sbin` };

/** For the `skip` option of a test: false if this machine supports network namespaces, otherwise the reason. */
export function skipWithoutNamespaces(): string | false {
  const works = spawnSync('unshare', [...UNSHARE, 'sh', '-c', 'ip rule && ip link add one type veth peer name two'], { env }).status === 0;
  return !works && 'no network namespaces: use Linux with iproute2 and util-linux, and run as root or allow user namespaces';
}

/** Whether this process has its own network namespace, as `Network` requires. */
export const isInOwnNetwork = process.env['PROTOGATE_OWN_NETWORK'] !== undefined;
/** Prefix for a command line that runs in a new network namespace. */
export const IN_OWN_NETWORK = ['unshare', ...UNSHARE, 'env', '-u', 'NODE_TEST_CONTEXT', 'PROTOGATE_OWN_NETWORK=1'] as const;

/** Returns `isInOwnNetwork`. If it is false, adds one test that runs the test file again in a new namespace. */
export function hasOwnNetwork(file: string): boolean {
  if (isInOwnNetwork) return true;
  it('passes in its own network namespace', { skip: skipWithoutNamespaces() }, async () => {
    // Force the exit, because connection attempts to a machine that no longer exists keep a process alive for two minutes.
    const args = ['--test-force-exit', ...programInCheckout(relative(PACKAGE_FOLDER, fileURLToPath(file)))];
    const child = await ManagedProcess.start(process.execPath, args, { within: IN_OWN_NETWORK });
    const { code } = await child.exited;
    assert.equal(code, 0, child.log.join('\n'));
  });
  return false;
}

/** The router, with this process as its first machine. The namespaces disappear when the processes that hold them end. */
export class Network {
  readonly #router: ManagedProcess;
  readonly #machines: ManagedProcess[] = [];

  private constructor(router: ManagedProcess) {
    this.#router = router;
  }

  static async start(): Promise<Network> {
    assert.ok(isInOwnNetwork, 'this would change the network of the whole computer');
    const network = new Network(await holdNamespace());
    await shell(network.#router, ['echo 1 > /proc/sys/net/ipv4/ip_forward']);
    await network.#connect(process, 0, [HERE, CONSUL_HOST]);
    return network;
  }

  async addMachine(): Promise<Machine> {
    const holder = await holdNamespace();
    const subnet = this.#machines.push(holder);
    const host = `10.77.${subnet}.1`;
    await this.#connect(holder, subnet, [host]);
    return { host, within: within(holder) };
  }

  /** Silently drops all packets between one address and others, until `heal`. */
  async cut(host: string, others: readonly string[]): Promise<void> {
    const rules = others.flatMap((other) => [`from ${host} to ${other}`, `from ${other} to ${host}`]);
    await shell(
      this.#router,
      rules.map((rule) => `ip rule add pref 10 ${rule} blackhole`),
    );
  }

  async heal(): Promise<void> {
    await shell(this.#router, ['while ip rule del pref 10 2>/dev/null; do :; done']);
  }

  async stop(): Promise<void> {
    await Promise.all([this.#router, ...this.#machines].map((holder) => holder.kill()));
  }

  async #connect(machine: Holder, subnet: number, hosts: readonly string[]): Promise<void> {
    const [cable, router] = [`to${subnet}`, `10.77.${subnet}.254`];
    await shell(this.#router, [
      `ip link add name ${cable} type veth peer name eth0 netns ${machine.pid}`,
      `ip addr add ${router}/24 dev ${cable}`,
      `ip link set ${cable} up`,
    ]);
    await shell(machine, [
      ...hosts.map((host) => `ip addr add ${host}/24 dev eth0`),
      'ip link set lo up',
      'ip link set eth0 up',
      `ip route add default via ${router}`,
    ]);
  }
}

/** A process in a network namespace. */
interface Holder {
  readonly pid: number;
}

async function holdNamespace(): Promise<ManagedProcess> {
  const holder = await ManagedProcess.start('unshare', ['--net', 'sh', '-c', 'echo; exec sleep infinity']);
  await new Promise<void>((resolve) => holder.onLine(() => resolve()));
  return holder;
}

function within({ pid }: Holder): readonly [string, string] {
  return ['nsenter', `--net=/proc/${pid}/ns/net`];
}

async function shell(holder: Holder, lines: readonly string[]): Promise<void> {
  const [program, namespace] = within(holder);
  await run(program, [namespace, 'sh', '-ec', lines.join('\n')], { env });
}
