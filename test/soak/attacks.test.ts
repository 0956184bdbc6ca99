// Normal clients call C# and Go members while another process runs the attacks in attacks.ts. SOAK_ATTACKS selects attacks, separated by commas.

import assert from 'node:assert/strict';
import { it } from 'node:test';
import { headers, type MsgHdrs } from 'nats';
import { PACKAGE_FOLDER } from '../../src/common/package.ts';
import { ManagedProcess, skipWithout } from '../../src/kit/testkit/index.ts';
import { programInCheckout } from '../../src/kit/testkit/programs.ts';
import { elapse } from '../elapse.ts';
import { Rig } from '../gateway/rig.ts';
import { attacks, type MemberRow } from './attacks.ts';
import { leftOutSoak } from './short-runs.ts';

const SECONDS = Math.min(Number(process.env['SOAK_SECONDS'] ?? 8), 60);
const NAMES = process.env['SOAK_ATTACKS']?.split(',') ?? Object.keys(attacks);
/** Maximum growth of resident memory in bytes. */
const MAX_GROWTH = 300 * 1024 ** 2;
/** Maximum delay of the event loop in seconds. On a busy machine, a few tenths of a second are normal. */
const MAX_STOP_SECONDS = 5;
const KINDS = ['csharp', 'go-s'] as const;

it(`all normal calls succeed during ${SECONDS} s of attacks`, {
  skip: skipWithout(...KINDS) || leftOutSoak('attacks'),
}, async (context) => {
  const rig = await Rig.forTest(context);
  const { server, nats } = rig;
  await Promise.all(KINDS.map((kind) => rig.peer(kind, kind, { kinds: kind === 'csharp' ? ['Hello', 'Counter', 'Failing'] : ['Hello'] })));
  const gateway = await rig.gatewayProcess({
    memberships: KINDS.map((kind) => rig.membership(kind, { dialect: kind === 'csharp' ? 'csharp' : 'go', role: 'member' })),
    nats: {},
    http: {},
    routes: [{ subject: 'orders.*.add', kind: 'Counter', identity: '$1', method: 'Increment' }],
  });
  const http = gateway.addresses.http ?? '';
  const members = async () => (await (await fetch(`http://${http}/v1/members`)).json()) as MemberRow[];
  const before = await members();
  const call = async (kind: string, subject: string) => {
    const answer = await nats.request(`grain.${subject}`, '', { headers: headersFor(kind), timeout: 40_000 });
    assert.equal(answer.headers?.get('Grain-Error') ?? '', '', `${kind} ${subject}: ${answer.string()}`);
    return answer.json<{ value?: string }>();
  };
  for (const kind of KINDS) await call(kind, 'Hello.first.SayHello');
  const start = await processOf(http);

  const target = JSON.stringify({ http, members: before });
  const attacker = await ManagedProcess.start(
    process.execPath,
    [...programInCheckout('test/soak/attacker.ts'), server.url, target, ...NAMES],
    {
      cwd: PACKAGE_FOLDER,
    },
  );
  context.after(() => attacker.kill());
  const failures: string[] = [];
  let answered = 0;
  let memory = 0;
  let stopped = 0;
  let slowest = 0;
  const deadline = performance.now() + SECONDS * 1000;
  for (let tick = 0; performance.now() < deadline || attacker.log.length < NAMES.length; tick++) {
    const asked = performance.now();
    const calls = KINDS.flatMap((kind) => Array.from({ length: 5 }, (_, i) => call(kind, `Hello.user-${(tick + i) % 100}.SayHello`)));
    for (const outcome of await Promise.allSettled(calls)) {
      if (outcome.status === 'fulfilled') answered++;
      else failures.push(String(outcome.reason));
    }
    slowest = Math.max(slowest, performance.now() - asked);
    const now = await processOf(http);
    memory = Math.max(memory, now.memory);
    stopped = Math.max(stopped, now.stopped);
    if (!attacker.running || !gateway.process.running) break;
    await elapse(50, 'the pace of the load');
  }
  const growth = memory - start.memory;
  context.diagnostic(
    `${attacker.log.length} attacks; ${answered} calls answered, ${failures.length} failed, the slowest after ${Math.round(slowest)} ms; ` +
      `memory grew by ${Math.round(growth / 1024 ** 2)} MiB; the event loop stopped for ${stopped.toFixed(2)} s`,
  );
  const logs = [attacker.log, gateway.process.log, server.log].map((log) => log.slice(-20).join('\n')).join('\n\n');
  assert.ok(gateway.process.running, `the gateway ended:\n${logs}`);
  assert.ok(attacker.running, `the attacker ended:\n${logs}`);
  assert.deepEqual(failures.slice(0, 5), []);
  assert.deepEqual(await members(), before, 'the member list has changed');
  assert.equal((await call('csharp', 'Counter.victim.Current')).value ?? '0', '0', 'an attack called an actor');
  assert.ok(growth < MAX_GROWTH, `memory grew by ${growth} bytes`);
  assert.ok(stopped < MAX_STOP_SECONDS, `the event loop stopped for ${stopped} s`);
});

function headersFor(name: string): MsgHdrs {
  const result = headers();
  result.set('Grain-Membership', name);
  // The machine may be busy.
  result.set('Grain-Timeout', '30s');
  return result;
}

/** Returns the resident memory in bytes, and the maximum delay of the event loop since the last call in seconds. */
async function processOf(http: string): Promise<{ readonly memory: number; readonly stopped: number }> {
  const text = await (await fetch(`http://${http}/metrics`)).text();
  const read = (name: string) => Number(new RegExp(`^${name} (\\S+)$`, 'm').exec(text)?.[1]);
  return { memory: read('process_resident_memory_bytes'), stopped: read('nodejs_eventloop_lag_max_seconds') };
}
