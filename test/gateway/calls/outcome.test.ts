// Calls actors in every way during many faults, and compares the errors with what the actors have applied.
import assert from 'node:assert/strict';
import { before, describe, it } from 'node:test';
import type { Msg } from 'nats';
import { CounterClient, HelloClient } from '../../../demo/gen/hello_grain.ts';
import { type CallOutcome, type Cluster, type ClusterKind, PID, ProtogateError, type RunningGateway } from '../../../src/index.ts';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { EncodedMessage } from '../../../src/member/actor/index.ts';
import { natsHeaders, Rig } from '../rig.ts';

const rig = await Rig.forFile({ jetStream: true });

/** `Hello` runs on members. `Counter` is a program with state. */
const METHODS = { Hello: 'SayHello', Counter: 'Current' } as const;
type Kind = keyof typeof METHODS;
const KINDS = Object.keys(METHODS) as Kind[];
const TYPES = ['hello.HelloRequest', 'hello.HelloResponse'];

interface Call {
  readonly kind: Kind;
  readonly identity: string;
  readonly resend: boolean;
  readonly timeoutMs: number;
}
/** Undefined for a reply. */
type Failure = { readonly code: string; readonly message: string; readonly outcome: unknown } | undefined;

let gateway: RunningGateway;
const clients = new Map<string, Cluster>();
/** How often each identity has got its call. */
const applied = new Map<string, number>();

function apply(identity: string): number {
  applied.set(identity, (applied.get(identity) ?? 0) + 1);
  return applied.get(identity)!;
}

const headersOf = ({ resend, timeoutMs }: Call) => ({ 'Grain-Timeout': `${timeoutMs}ms`, ...(!resend && { 'Grain-Resend': 'false' }) });

async function overHttp(call: Call): Promise<Failure> {
  const headers = { 'content-type': 'application/json', ...headersOf(call) };
  const url = `http://${gateway.addresses.http}/v1/grains/${call.kind}/${call.identity}/${METHODS[call.kind]}`;
  const response = await fetch(url, { method: 'POST', headers });
  const body = (await response.json()) as NonNullable<Failure>;
  if (response.ok) return undefined;
  assert.equal(response.headers.get('grain-outcome'), body.outcome);
  return body;
}

async function overNats(prefix: string, call: Call): Promise<Failure> {
  const subject = `${prefix}.${call.kind}.${call.identity}.${METHODS[call.kind]}`;
  const reply = await rig.nats.request(subject, '{}', { timeout: 60_000, headers: natsHeaders(headersOf(call)) });
  if (!reply.headers?.has('Grain-Error')) return undefined;
  const body = reply.json<NonNullable<Failure>>();
  assert.equal(reply.headers.get('Grain-Outcome'), body.outcome);
  return body;
}

async function asClient(cluster: string, { kind, identity, resend, timeoutMs }: Call): Promise<Failure> {
  const client = clients.get(cluster)!;
  const options = { resend, timeoutMs };
  try {
    await (kind === 'Hello'
      ? HelloClient.of(client, identity).sayHello({}, options)
      : CounterClient.of(client, identity).current({}, options));
    return undefined;
  } catch (error) {
    assert.ok(error instanceof ProtogateError, String(error));
    return error;
  }
}

/** The configuration chooses at-most-once for the routes `once.…` and the cluster `once`. */
const WAYS: Readonly<Record<string, (call: Call) => Promise<Failure>>> = {
  http: overHttp,
  nats: (call) => overNats('grain', call),
  route: (call) => overNats('routed', call),
  routeKey: (call) => overNats(call.resend ? 'routed' : 'once', { ...call, resend: true }),
  library: (call) => asClient('home', call),
  federation: (call) => asClient('far', call),
  federationKey: (call) => asClient(call.resend ? 'far' : 'once', { ...call, resend: true }),
  twoGateways: (call) => overNats('east', call),
};

/**
 * Calls a new identity in each way, with and without `resend`, and checks the rules that hold for each call.
 * @param fault the beginning of the identities, which tells the actors what to do
 * @param meanwhile runs when each actor has got its call
 */
async function callAll(
  fault: string,
  kind: Kind,
  { timeoutMs = 30_000, ways = Object.keys(WAYS), meanwhile = undefined as (() => unknown) | undefined } = {},
) {
  const calls = ways.flatMap((way) =>
    [true, false].map((resend) => ({ way, kind, resend, timeoutMs, identity: `${fault}-${way}-${resend}` })),
  );
  const pending = Promise.all(calls.map(async (call) => ({ failure: await WAYS[call.way]!(call), ...call })));
  if (meanwhile !== undefined) {
    await eventually(() =>
      assert.deepEqual(
        calls.filter(({ identity }) => !applied.has(identity)),
        [],
      ),
    );
    await meanwhile();
  }
  return (await pending).map(({ identity, resend, failure }) => {
    const times = applied.get(identity) ?? 0;
    const text = `${identity} was applied ${times} times: ${failure?.code} (${failure?.outcome}) ${failure?.message}`;
    if (failure !== undefined) assert.match(String(failure.outcome), /^(?:not-applied|unknown)$/, text);
    if (failure?.outcome === 'not-applied') assert.equal(times, 0, text);
    if (!resend) assert.ok(times <= 1, text);
    return { resend, failure, times, text };
  });
}

type Results = Awaited<ReturnType<typeof callAll>>;

function allFail(results: Results, outcome: CallOutcome): void {
  for (const { failure, text } of results) assert.equal(failure?.outcome, outcome, text);
}

/** The texts and codes of these errors would tell the caller that nothing has happened. */
function noneDenies(results: Results): void {
  for (const { text } of results) assert.doesNotMatch(text, /NO_SUCH_KIND|STATE_CONFLICT|no subscriber|not sent/);
}

/** Only calls that allow it are sent again. */
function onlyResentSucceed(results: Results): void {
  for (const { resend, failure, times, text } of results) {
    assert.equal(failure?.outcome, resend ? undefined : 'unknown', text);
    assert.equal(times > 1, resend, text);
  }
}

const hello: ClusterKind = {
  names: 'hello.Hello',
  types: TYPES,
  create: ({ identity, cluster }) => ({
    async receive(ctx) {
      if (!(ctx.message instanceof EncodedMessage)) return;
      const times = apply(identity);
      const { grain } = cluster.dialect;
      const fault = identity.split('-')[0];
      if (fault === 'throws')
        ctx.respond(
          grain.errorReply(
            await cluster.request('a', 'Nobody', ctx.message).then(
              () => assert.fail(),
              (error) => error,
            ),
          ),
        );
      else if (fault === 'passes')
        ctx.respond(await cluster.request('a', 'hello.Counter', grain.encodeCall(1, 'google.protobuf.Empty', new Uint8Array())));
      else if ((fault === 'forwards' || fault === 'breaks') && times === 1) ctx.forward(new PID(cluster.address, 'missing'));
      else if (fault === 'breaks') ctx.respond(grain.errorReply(new ProtogateError('INTERNAL', 'an event is missing')));
      else if (fault === 'conflicts' && times > 1) ctx.respond(grain.errorReply(new ProtogateError('STATE_CONFLICT', 'changed')));
      else if (fault !== 'silent' && times > 1) ctx.respond(new EncodedMessage('hello.HelloResponse', new Uint8Array()));
    },
  }),
};

async function startHost(): Promise<Cluster> {
  const host = await rig.join('home', { dialect: 'csharp', kinds: [hello], types: TYPES });
  const sees = (members: readonly { id: string }[]) => members.some(({ id }) => id === host.memberId);
  await eventually(() => sees(gateway.clusters.members()) && sees(clients.get('home')!.members));
  return host;
}

async function evict(id: string, address: string): Promise<void> {
  await fetch(`${rig.consul.url}/v1/agent/service/deregister/home-${id}@${address}`, { method: 'PUT' });
}

/** Runs the program of `Counter` during the work. */
async function withProgram<T>(
  handle: (request: Msg, identity: string, times: number) => unknown,
  work: (stop: () => Promise<void>) => Promise<T>,
): Promise<T> {
  const subscription = rig.nats.subscribe('actor.Counter.>', {
    callback(_error, request) {
      const identity = request.subject.split('.')[2]!;
      void handle(request, identity, apply(identity));
    },
  });
  await rig.nats.flush();
  const stop = () => {
    subscription.unsubscribe();
    return rig.nats.flush();
  };
  return work(stop).finally(stop);
}

async function changeState(identity: string): Promise<void> {
  await rig.nats.request(`$KV.STATES.hello=2ECounter.${identity}`, '1', { timeout: 30_000 });
}

describe('the outcome of a call', () => {
  before(async () => {
    await (await rig.nats.jetstreamManager()).streams.add({ name: 'CALLS', subjects: ['stored.*'] });
    const route = (prefix: string) => ({ subject: `${prefix}.*.*.*`, kind: '$1', identity: '$2', method: '$3', membership: 'home' });
    [gateway] = await Promise.all([
      rig.gateway({
        http: {},
        nats: {},
        memberships: [rig.membership('home', { dialect: 'csharp' }), rig.membership('far'), rig.membership('once')],
        routes: [route('routed'), { ...route('once'), resend: false }],
        streams: [{ stream: 'CALLS', durable: 'd', filter: 'stored.*', route: { kind: 'Counter', identity: '$1', method: 'Current' } }],
        programs: [{ kind: 'Counter', in: 'home', state: { bucket: 'STATES' } }],
        federation: KINDS.flatMap((kind) => [
          { kind, from: 'home', to: ['far'] },
          { kind, from: 'home', to: ['once'], resend: false },
        ]),
      }),
      rig.gateway({
        nats: { prefix: 'east' },
        memberships: [rig.membership('east')],
        programs: KINDS.map((kind) => ({ kind, in: 'east', subject: 'grain.{kind}.{identity}.{method}' })),
      }),
    ]);
    const join = async (name: string, dialect: 'csharp' | 'go') =>
      clients.set(name, await rig.join(name, { role: 'client', dialect, types: TYPES }));
    await Promise.all([join('home', 'csharp'), join('far', 'go'), join('once', 'go')]);
  });

  it('is not-applied if no member hosts the kind', async () => {
    allFail(await callAll('unhosted', 'Hello'), 'not-applied');
  });

  it('is not-applied if the program has no subscriber', async () => {
    allFail(await callAll('down', 'Counter'), 'not-applied');
  });

  it('is not-applied if the request is invalid', async () => {
    const invalid = [
      await rig.request('grain.Counter.a.Current', {}, { 'Grain-Resend': 'no' }),
      await rig.request('grain.Counter.a.Increment', { delta: 'x' }),
      await rig.request('grain.Counter.a.Nothing'),
      await (await fetch(`http://${gateway.addresses.http}/v1/grains/Counter/a/Current`, { method: 'POST' })).json(),
    ] as Failure[];
    for (const failure of invalid) assert.deepEqual([failure?.code, failure?.outcome], ['BAD_REQUEST', 'not-applied'], failure?.message);
  });

  it('is unknown if a program passes on the error of another call', async () => {
    const passOn = async (request: Msg) => {
      const { data, headers } = await rig.nats.request('grain.Nobody.a.Run', '{}', { timeout: 30_000, headers: request.headers! });
      request.respond(data, { headers: headers! });
    };
    allFail(await withProgram(passOn, () => callAll('nested', 'Counter')), 'unknown');
  });

  it('is unknown if the reply of a program is invalid', async () => {
    allFail(
      await withProgram(
        (request) => request.respond('['),
        () => callAll('invalid', 'Counter'),
      ),
      'unknown',
    );
  });

  it('is unknown after a conflict of a program, unless the call may be sent again', async () => {
    const conflictOnce = async (request: Msg, identity: string, times: number) => {
      if (times === 1) await changeState(identity);
      request.respond('{"state":2}');
    };
    onlyResentSucceed(await withProgram(conflictOnce, () => callAll('conflict', 'Counter')));
  });

  it('of a stream is not changed by the header Grain-Resend', async () => {
    const sent: unknown[] = [];
    const handle = (request: Msg) => {
      sent.push(request.headers?.has('Grain-Resend'));
      request.respond('{}');
    };
    await withProgram(handle, async () => {
      await rig.nats.jetstream().publish('stored.a', '{}', { headers: natsHeaders({ 'Grain-Resend': 'false' }) });
      await eventually(() => assert.deepEqual(sent, [false]));
    });
  });

  it('stays unknown if the program has no subscriber for the second attempt', async () => {
    const held = new Map<string, Msg>();
    const results = await withProgram(
      (request, identity) => held.set(identity, request),
      (stop) =>
        callAll('gone', 'Counter', {
          async meanwhile() {
            await Promise.all([stop(), ...[...held.keys()].map(changeState)]);
            for (const request of held.values()) request.respond('{"state":2}');
          },
        }),
    );
    allFail(results, 'unknown');
    for (const { text } of results) assert.doesNotMatch(text, /no subscriber/);
  });

  it('stays unknown if the only host is lost', async () => {
    const { memberId, address } = await startHost();
    const results = await callAll('last', 'Hello', { meanwhile: () => evict(memberId, address) });
    allFail(results, 'unknown');
    noneDenies(results);
  });

  it('is unknown if an actor passes on the error of another call, or does not reply', async () => {
    await startHost();
    for (const fault of ['throws', 'passes']) allFail(await callAll(fault, 'Hello'), 'unknown');
    for (const { failure, text } of await callAll('silent', 'Hello', { timeoutMs: 500 })) assert.ok(failure, text);
  });

  it('is unknown if an actor forwards the call to a missing actor, unless the call may be sent again', async () => {
    onlyResentSucceed(await callAll('forwards', 'Hello'));
  });

  it('comes with the error of the last attempt', async () => {
    const results = await callAll('breaks', 'Hello', { ways: ['http', 'nats'] });
    allFail(results, 'unknown');
    for (const { resend, text } of results) if (resend) assert.match(text, /an event is missing/);
  });

  it('stays unknown if the gateway is evicted before the reply', async () => {
    const { id, address } = gateway.clusters.members().find(({ self, membership }) => self && membership === 'home')!;
    const ways = ['http', 'nats', 'route', 'routeKey'];
    const hasAll = () => [...applied.keys()].filter((identity) => identity.startsWith('conflicts-')).length === 2 * ways.length;
    const [resent, conflicts] = await Promise.all([
      callAll('evicted', 'Hello', { ways, meanwhile: () => eventually(hasAll).then(() => evict(id, address)) }),
      callAll('conflicts', 'Hello', { ways }),
    ]);
    onlyResentSucceed(resent);
    allFail(conflicts, 'unknown');
    noneDenies(conflicts);
  });
});
