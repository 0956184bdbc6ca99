// C#, Go and NATS callers use a program with state, while gateways, the program and the NATS server are killed. `npm run soak` makes 100,000 calls.

import assert from 'node:assert/strict';
import { it } from 'node:test';
import { isRetryable, toError } from '../../src/common/errors.ts';
import { storedValues } from '../../src/index.ts';
import { eventually, type GatewayProcess, ManagedProcess, type Peer, skipWithout } from '../../src/kit/testkit/index.ts';
import { programInCheckout } from '../../src/kit/testkit/programs.ts';
import { elapse } from '../elapse.ts';
import { Rig } from '../gateway/rig.ts';
import { addressesIn } from '../interop/hybrid-system.ts';
import { leftOutSoak } from './short-runs.ts';

const IS_SOAK = process.env['SOAK_SECONDS'] !== undefined;
const [CALLS, IDENTITIES] = IS_SOAK ? [100_000, 1000] : [1000, 10];
/** Each round kills a gateway, the program and the NATS server. */
const ROUNDS = IS_SOAK ? 5 : 1;
const WORKERS = IS_SOAK ? 16 : 3;
const PATIENCE = { timeoutMs: 120_000 };
const TARGETS = ['gateway', 'program', 'server'] as const;
type Target = (typeof TARGETS)[number];

/** `retryable` is undefined if the library of the caller has reported the error, because no reply has arrived. */
type Result = { readonly value: number } | { readonly error: string; readonly retryable?: boolean };
type Call = Result & { readonly caller: string; readonly identity: number; readonly startedMs: number; readonly endedMs: number };
type Json = Readonly<Record<string, string>> & { readonly metadata?: Readonly<Record<string, string>> };

async function callFrom(peer: Peer, kind: string, identity: number): Promise<Result> {
  const call = { kind, identity: String(identity), type: 'hello.Add', json: { delta: 1 }, timeoutMs: 6000 };
  const { type, json } = await peer.call<{ type: string; json: Json }>('request', call, 120_000);
  if (type === 'hello.Total') return { value: Number(json['value']) };
  // C# errors have only a code.
  const retryable = peer.kind === 'csharp' ? isRetryable(json['code'] ?? '') : json.metadata?.['retryable'] === 'true';
  return { error: json['code'] ?? json['reason'] ?? type, retryable };
}

it(`a program handles ${CALLS} calls of ${IDENTITIES} identities while processes are killed`, {
  skip: skipWithout('csharp', 'go-s') || leftOutSoak('programs'),
}, async (t) => {
  const rig = await Rig.forTest(t, { jetStream: true });
  const { server, nats } = rig;
  const peers = await Promise.all([rig.peer('csharp', 'csharp'), rig.peer('go-s', 'go')]);
  const [csharp, go] = peers;
  const gateways: GatewayProcess[] = [];
  const programs: ManagedProcess[] = [];
  let isRunning = true;
  rig.after(() => {
    isRunning = false;
    return Promise.all(programs.map((program) => program.kill()));
  });

  const startGateway = async () => {
    const gateway = await rig.gatewayProcess({
      memberships: ['csharp', 'go'].map((name) => rig.membership(name, { dialect: name })),
      nats: {},
      programs: [{ kind: 'Counter', in: 'csharp', state: { bucket: 'COUNTERS' } }],
      federation: [{ kind: 'Counter', from: 'csharp', to: ['go'] }],
    });
    gateways.push(gateway);
    // Each member lists itself and the running gateways.
    const running = gateways.filter(({ process }) => process.running).length;
    for (const peer of peers) await eventually(async () => (await addressesIn(peer)).length === 1 + running, PATIENCE);
  };
  const startProgram = async () => {
    const program = await ManagedProcess.start(process.execPath, [...programInCheckout('test/soak/counter-program.ts'), server.url]);
    programs.push(program);
    await eventually(() => program.log.includes('ready'), PATIENCE);
  };
  await Promise.all([startProgram(), startGateway().then(startGateway)]);

  const callers: Readonly<Record<string, (identity: number) => Promise<Result>>> = {
    csharp: (identity) => callFrom(csharp, 'hello.Counter', identity),
    go: (identity) => callFrom(go, 'Counter', identity),
    nats: async (identity) => {
      const reply = await nats.request(`grain.Counter.${identity}.Increment`, '{"delta":1}', { timeout: 7000 });
      const { value, code, reason = code, retryable } = reply.json<{ value?: string; code: string; reason?: string; retryable: boolean }>();
      return value === undefined ? { error: reason, retryable } : { value: Number(value) };
    },
  };
  const calls: Call[] = [];
  let replies = 0;
  const work = async (caller: string) => {
    while (isRunning) {
      const [identity, startedMs] = [Math.floor(Math.random() * IDENTITIES), performance.now()];
      const result = await callers[caller]!(identity).catch((thrown) => ({ error: toError(thrown).message }));
      calls.push({ caller, identity, startedMs, endedMs: performance.now(), ...result });
      if ('value' in result) replies++;
      // Slow enough that the calls last for all kills, and that errors are not repeated at once.
      if (!IS_SOAK || 'error' in result) await elapse(100, 'the pace of the load');
    }
  };
  const workers = Object.keys(callers).flatMap((caller) => Array.from({ length: WORKERS }, () => work(caller)));
  /** Waits for more replies, and until the latest call of each caller has one. */
  const recovery = async (count: number) => {
    const [end, sinceMs] = [replies + count, performance.now()];
    const latestCallOf = (name: string) => calls.findLast(({ caller }) => caller === name)!;
    await eventually(
      () =>
        replies >= end &&
        Object.keys(callers)
          .map(latestCallOf)
          .every((call) => 'value' in call && call.startedMs > sinceMs),
      PATIENCE,
    );
  };

  const kill: Readonly<Record<Target, () => Promise<unknown>>> = {
    gateway: () =>
      gateways
        .find(({ process }) => process.running)!
        .process.kill()
        .then(startGateway),
    program: () => programs.at(-1)!.kill().then(startProgram),
    server: () => server.restart(),
  };
  const faults: { readonly target: Target; readonly fromMs: number; readonly toMs: number }[] = [];
  const step = Math.ceil(CALLS / (ROUNDS * TARGETS.length + 1));
  await recovery(step);
  for (const target of Array.from({ length: ROUNDS }, () => TARGETS).flat()) {
    const fromMs = performance.now();
    await kill[target]();
    await recovery(100);
    faults.push({ target, fromMs, toMs: performance.now() });
    await recovery(step - 100);
  }
  isRunning = false;
  await Promise.all(workers);

  const failed = calls.filter((call) => 'error' in call);
  const counts: Record<string, number> = {};
  for (const { caller, error, retryable } of failed) {
    const key = `${caller} ${retryable === undefined ? 'no reply' : error}`;
    counts[key] = (counts[key] ?? 0) + 1;
  }
  t.diagnostic(`${replies} replies, ${faults.length} kills, errors: ${JSON.stringify(counts)}`);
  assert.ok(replies >= CALLS);

  assert.deepEqual(
    programs.flatMap(({ log }) => log.filter((line) => line !== 'ready')),
    [],
    'one request of an identity at a time',
  );

  const bucket = await nats.jetstream().views.kv('COUNTERS', { bindOnly: true });
  const values = Array.from({ length: IDENTITIES }, (): number[] => []);
  for (const call of calls) if ('value' in call) values[call.identity]!.push(call.value);
  for (const [identity, replied] of values.entries()) {
    // After a lost state, the counter would reach the same value again.
    assert.equal(new Set(replied).size, replied.length, `no value of ${identity} twice`);
    assert.ok(
      Number(Buffer.from(storedValues((await bucket.get(`hello=2ECounter.${identity}`))!.value)[0]!).toString()) >= Math.max(...replied),
      `the state of ${identity}`,
    );
  }

  assert.deepEqual(
    failed.filter(({ retryable }) => retryable === false),
    [],
    'all errors say that the caller can retry',
  );
  // A killed gateway cannot reply, and NATS loses the messages in a killed server. All other calls must get a reply or an error.
  const overlapsKill = ({ caller, startedMs, endedMs }: Call) =>
    faults.some(
      ({ target, fromMs, toMs }) =>
        (target === 'gateway' || (target === 'server' && caller === 'nats')) && endedMs > fromMs && startedMs < toMs,
    );
  assert.deepEqual(
    failed.filter((call) => call.retryable === undefined && !overlapsKill(call)),
    [],
    'a reply or an error for each call',
  );
  assert.ok(peers.every(({ process }) => process.running));
});
