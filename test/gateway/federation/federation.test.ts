// The C# and Go members are protogate members that use the same protocols. The same with real members: test/interop/federation.test.ts.

import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { CounterClient, FailingClient, HelloClient, SlowClient } from '../../../demo/gen/hello_grain.ts';
import type { GatewayState } from '../../../src/gateway/dashboard/gateway-state.ts';
import {
  type Cluster,
  type ClusterKind,
  type Context,
  type DialectName,
  EncodedMessage,
  PID,
  Props,
  type RunningGateway,
  Started,
  Terminated,
} from '../../../src/index.ts';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { moduleInCheckout } from '../../../src/kit/testkit/programs.ts';
import { MessageEnvelope } from '../../../src/member/actor/index.ts';
import { callIdOf } from '../../../src/member/cluster/index.ts';
import { ConsulProxy } from '../../member/providers/consul-proxy.ts';
import { counter, failing, hello, slow } from '../demo-kinds.ts';
import { TestProgram } from '../programs/test-program.ts';
import { natsHeaders, Rig } from '../rig.ts';

const DIALECTS = ['csharp', 'go'] as const;

/** Joins the cluster that has the name of the dialect. */
function join(rig: Rig, dialect: DialectName, kinds: readonly ClusterKind[]): Promise<Cluster> {
  return rig.join(dialect, { dialect, kinds, types: ['hello.HelloRequest', 'hello.HelloResponse'] });
}

/** Starts a gateway in both clusters, and waits until their members list it. */
async function startGateway(rig: Rig, federation: readonly object[], more: object = {}): Promise<RunningGateway> {
  const memberships = DIALECTS.map((dialect) => rig.membership(dialect, { dialect }));
  const gateway = await rig.gateway({ memberships, http: {}, federation, ...more });
  for (const { id, membership } of gateway.clusters.members().filter(({ self }) => self))
    await eventually(() => rig.members.every(({ name, members }) => name !== membership || members.some((member) => member.id === id)));
  return gateway;
}

it('null of a C# method differs from default values, for all callers that have null', async (t) => {
  const rig = await Rig.forTest(t);
  // Generated C# code sends these two replies.
  const create = ({ identity }: { identity: string }) => ({
    receive: (ctx: Context) => {
      const typeName = identity === 'null' ? 'cluster.GrainResponse' : 'hello.HelloResponse';
      if (ctx.message instanceof EncodedMessage) ctx.respond(new EncodedMessage(typeName, new Uint8Array()));
    },
  });
  const [caller, go] = await Promise.all([
    rig.join('other', { dialect: 'csharp' }),
    join(rig, 'go', []),
    join(rig, 'csharp', [{ names: 'hello.Hello', create }]),
  ]);
  const memberships = [...DIALECTS.map((dialect) => rig.membership(dialect, { dialect })), rig.membership('other', { dialect: 'csharp' })];
  await startGateway(rig, [{ kind: 'Hello', from: 'csharp', to: ['other', 'go'] }], {
    memberships,
    nats: {},
    programs: [{ kind: 'Counter', in: 'other' }],
  });
  const overNats = async (identity: string, accept: string) => {
    const options = { timeout: 30_000, headers: natsHeaders({ Accept: accept }) };
    const { data, headers } = await rig.nats.request(`grain.Hello.${identity}.SayHello`, '{}', options);
    return [Buffer.from(data).toString('latin1'), headers?.get('Grain-Type')];
  };
  assert.deepEqual(await overNats('default', 'application/protobuf'), ['', 'hello.HelloResponse']);
  assert.deepEqual(await overNats('null', 'application/protobuf'), ['', 'google.protobuf.Empty']);
  assert.deepEqual(await overNats('null', 'application/json'), ['null', 'google.protobuf.Empty']);
  assert.deepEqual(await overNats('null', 'application/msgpack'), ['\xc0', 'google.protobuf.Empty']);
  assert.equal(await HelloClient.of(caller, 'null').sayHello({}), null);
  assert.equal((await HelloClient.of(caller, 'default').sayHello({})).message, '');
  assert.equal((await HelloClient.of(go, 'null').sayHello({})).message, '');
  const program = await TestProgram.start(rig, 'actor.Counter.>');
  assert.equal((await Promise.all([CounterClient.of(caller, 'a').current({}), program.reply('null')]))[0], null);
});

describe('federation', () => {
  let rig: Rig;
  let csharp: Cluster;
  let go: Cluster;
  let gateway: RunningGateway;
  const received: string[] = [];
  const callIds: unknown[] = [];

  before(async () => {
    rig = await Rig.start();
    const recorder = {
      names: 'Recorder',
      create: ({ identity }: { identity: string }) => ({
        receive: (ctx: Context) => {
          const { message, headers, sender } = ctx;
          if (!(message instanceof EncodedMessage)) return;
          if (identity !== 'ids') return void received.push(Buffer.from(message.data).toString('latin1', 2));
          callIds.push(callIdOf(ctx, headers, sender)?.text);
          ctx.respond(message);
        },
      }),
    };
    csharp = await join(rig, 'csharp', [hello, failing, slow]);
    go = await join(rig, 'go', [counter, recorder]);
    gateway = await startGateway(rig, [
      { kind: 'Hello', from: 'csharp', to: ['go'] },
      { kind: 'Failing', from: 'csharp', to: ['go'] },
      { kind: 'hello.Slow', from: 'csharp', to: ['go'], timeout: '500ms' },
      { kind: 'Counter', from: 'go', to: ['csharp'] },
      { kind: 'Recorder', from: 'go', to: ['csharp'] },
    ]);
  });
  after(() => rig.close());

  it('lets a Go member call a C# actor', async () => {
    assert.equal((await HelloClient.of(go, 'Roger').sayHello({ name: 'Go' })).message, 'Hello Go from csharp');
  });

  it('lets a C# member call a Go actor', async () => {
    const client = CounterClient.of(csharp, 'books');
    assert.equal((await client.increment({ delta: 3n })).value, 3n);
    assert.equal((await client.increment({ delta: 4n })).value, 7n);
    await client.reset({});
    assert.equal((await client.current({})).value, 0n);
  });

  it('translates errors', async () => {
    await assert.rejects(FailingClient.of(go, 'x').fail({ name: 'x' }), { reason: 'OUT_OF_STOCK', message: 'no more books' });
  });

  it('replies with TIMEOUT if the actor does not reply in time', async () => {
    // The activation must not count towards the short time limit. If it takes too long, the error is UNREACHABLE.
    assert.equal((await gateway.clusters.where('hello.Slow', 'x', { activate: true })).status, 'OK');
    await assert.rejects(SlowClient.of(go, 'x').sleep({ millis: 20_000 }), { reason: 'TIMEOUT' });
  });

  it('forwards calls and messages without a sender in the order in which they arrive', async () => {
    const { pid } = await csharp.get('log', 'Recorder');
    const texts = Array.from({ length: 1000 }, (_, index) => `message ${index}`);
    for (const [index, text] of texts.entries()) {
      const message = new EncodedMessage('hello.HelloRequest', Buffer.from(`\n${String.fromCharCode(text.length)}${text}`));
      const sender = index % 2 === 0 ? undefined : csharp.system.registry.requests.open(() => {});
      csharp.system.root.send(pid!, new MessageEnvelope(message, sender));
    }
    await eventually(() => received.length === texts.length);
    assert.deepEqual(received, texts);
  });

  it('shows who calls whom, in the state of the gateway and in its metrics', async () => {
    await HelloClient.of(go, 'Roger').sayHello({ name: 'Go' });
    const url = `http://${gateway.addresses.http}`;
    const read = async () => (await (await fetch(`${url}/v1/state`)).json()) as GatewayState;
    const state = await read();
    const hello = state.calls.find(({ kind }) => kind === 'hello.Hello');
    assert.deepEqual([hello?.from, hello?.to, hello?.method], ['go', 'csharp', 'SayHello']);
    assert.deepEqual(state.kinds.find(({ kind }) => kind === 'hello.Hello')?.offeredAs, { go: 'Hello' });
    const count = hello?.codes['OK'] ?? 0;
    assert.ok(count > 0);
    assert.equal(
      hello?.durations.reduce((sum, one) => sum + one),
      count,
    );
    const metrics = await (await fetch(`${url}/metrics`)).text();
    assert.ok(
      metrics.includes(`_duration_seconds_count{door="federation",kind="Hello",code="OK",from="go",to="csharp"} ${count}\n`),
      metrics.match(/.*federation.*_count.*/g)?.join('\n'),
    );
    // Gossip needs a moment.
    const isComplete = ({ memberships, kinds }: GatewayState) =>
      memberships.every(({ members }) => members.length === 2 && members.every((member) => member.sameTopology && !member.silent)) &&
      kinds.find(({ kind }) => kind === 'hello.Hello')?.activations?.[csharp.address] === 1;
    await eventually(async () => isComplete(await read()));
    const [membership] = (await read()).memberships;
    const member = membership?.members.find(({ self }) => !self);
    assert.deepEqual([membership?.cluster, membership?.role, member?.address, member?.wireForm], ['csharp', 'member', csharp.address, 'S']);
    assert.ok((member?.gossipAgeMs ?? Number.NaN) < 10_000);
  });

  it('ends the proxy when the actor ends, so that a watcher is notified', async () => {
    const { pid } = await go.get('watched', 'Hello');
    const ended = go.system.root.requestAsync(pid!, new EncodedMessage('hello.HelloRequest', new Uint8Array(0)));
    await ended.catch(() => {});
    const terminated = new Promise((resolve) => {
      go.system.root.spawn(
        Props.fromFunction((ctx) => {
          if (ctx.message instanceof Started) ctx.watch(pid!);
          if (ctx.message instanceof Terminated) resolve(ctx.message.who.id);
        }),
      );
    });
    const home = () => csharp.known('watched', 'hello.Hello');
    await eventually(() => home() !== undefined && csharp.system.registry.isWatched(home()!));
    csharp.system.root.stop(home()!);
    assert.equal(await terminated, pid?.id);
  });

  it('stops to watch the actor when the proxy ends', async () => {
    const { pid } = await go.get('unwatched', 'Hello');
    const watcher = go.system.root.spawn(Props.fromFunction((ctx) => void (ctx.message instanceof Started && ctx.watch(pid!))));
    const isWatched = () => csharp.system.registry.isWatched(csharp.known('unwatched', 'hello.Hello')!);
    await eventually(() => csharp.known('unwatched', 'hello.Hello') !== undefined && isWatched());
    go.system.root.stop(pid!);
    await eventually(() => !isWatched());
    go.system.root.stop(watcher);
  });

  it('does not forward a message twice', async () => {
    const message = new EncodedMessage('hello.HelloRequest', new Uint8Array(0));
    const reply = await go.request('x', 'Hello', message, {
      headers: { 'protogate-passed': 'Stock from a to b, Hello from csharp to go' },
    });
    assert.match(
      Buffer.from((reply as EncodedMessage).data).toString(),
      /NO_SUCH_KIND: gateways forward messages in a loop.*: Stock from a to b, Hello from csharp to go\./,
    );
  });

  it('forwards a call only once if C# sends it again', async () => {
    const { grain } = csharp.dialect;
    const add = grain.encodeCall(0, 'hello.Add', Buffer.from([8, 1]));
    const call = new MessageEnvelope(add, new PID(csharp.address, '$1', 1));
    const { pid } = await csharp.get('repeated', 'hello.Counter');
    for (let i = 0; i < 2; i++) csharp.system.root.send(pid!, call);
    assert.equal((await CounterClient.of(csharp, 'repeated').increment({ delta: 1n })).value, 2n);
  });

  it('forwards the id of a call', async () => {
    const message = new EncodedMessage('hello.HelloRequest', new Uint8Array(0));
    for (const options of [{}, { callId: 'first attempt' }, { headers: { 'idempotency-key': 'k' } }])
      await csharp.request('ids', 'Recorder', message, options);
    assert.match(callIds.join(), new RegExp(`^${csharp.address}/${csharp.memberId}/\\d+,first attempt,k$`));
  });

  it('refuses an argument of another type', async () => {
    const { grain } = csharp.dialect;
    const call = grain.encodeCall(0, 'hello.HelloRequest', Buffer.from([0x0a, 1, 0x61]));
    const reply = await csharp.request('x', 'hello.Counter', call);
    assert.match(
      Buffer.from((reply as EncodedMessage).data).toString(),
      /BAD_REQUEST: Counter.Increment takes hello.Add, not hello.HelloRequest/,
    );
  });

  it('replies with an error if C# needs a type that no schema describes', async () => {
    const { grain } = go.dialect;
    const reply = await go.request('x', 'Hello', grain.encodeCall(7, '', new Uint8Array(0)));
    assert.match(Buffer.from((reply as EncodedMessage).data).toString(), /no schema describes method 7 of Hello/);
  });

  it('a gateway that leaves replies to the calls in flight first', async () => {
    const leaving = await startGateway(rig, [{ kind: 'Slow', from: 'csharp', to: ['go'], as: 'Leaving' }]);
    await eventually(() => go.members.some(({ kinds }) => kinds.includes('Leaving')));
    const call = SlowClient.of(go, 'y', { kind: 'Leaving' }).sleep({ millis: 2500 });
    await eventually(() => csharp.known('y', 'hello.Slow') !== undefined);
    await leaving.drain();
    await call;
  });

  it('logs the offers', () => {
    const messages = rig.logger.lines.map(({ message }) => message);
    assert.ok(messages.includes('federation: Hello (csharp) is available in go as Hello'), messages.join('\n'));
    assert.ok(messages.includes('federation: Counter (go) is available in csharp as hello.Counter'), messages.join('\n'));
  });

  it('lists each kind once, in the cluster that hosts it', async () => {
    const kinds = gateway.clusters.kinds().map(({ kind, membership, offeredIn }) => `${kind} in ${membership} -> ${offeredIn}`);
    assert.deepEqual(kinds.sort(), [
      'Counter in go -> csharp',
      'Recorder in go -> csharp',
      'hello.Failing in csharp -> go',
      'hello.Hello in csharp -> go',
      'hello.Slow in csharp -> go',
    ]);
  });
});

describe('two clusters that host a kind with the same name', () => {
  let rig: Rig;

  before(async () => {
    rig = await Rig.start();
    await join(rig, 'csharp', [hello]);
  });
  after(() => rig.close());

  it('a conflict that appears later is logged and counted', async () => {
    const { addresses } = await startGateway(rig, [{ kind: 'Hello', from: 'csharp', to: ['go'] }]);
    const conflicts = async () => {
      const text = await (await fetch(`http://${addresses.http}/metrics`)).text();
      return /^protogate_federation_conflicts\{.*\} (\d)$/m.exec(text)?.[1];
    };
    assert.equal(await conflicts(), '0');
    const native = await join(rig, 'go', [hello]);
    await eventually(async () => (await conflicts()) === '1');
    const logged = rig.logger.lines.find(({ level, message }) => level === 'error' && message.startsWith('federation: '));
    assert.ok(logged?.message.includes(`members of go also host Hello (${native.address})`), logged?.message);
  });

  it('a gateway that starts joins the cluster without the kind, and names the members', async () => {
    const gateway = await startGateway(rig, [{ kind: 'Hello', from: 'csharp', to: ['go'] }]);
    const detail = () => gateway.status().memberships['go']?.detail ?? '';
    await eventually(() => assert.match(detail(), /^client .*does not offer Hello because other members host it/));
    // Without a kind to host, it is a client.
    assert.ok(!gateway.clusters.members().some(({ self, membership }) => self && membership === 'go'));
    const refused = /^cannot join go yet: federation\[0\]: members of go also host Hello/;
    assert.ok(rig.logger.lines.some(({ message }) => refused.test(message)));
  });

  it('a gateway does not host a kind where another gateway offers it from another cluster', async () => {
    await startGateway(rig, [{ kind: 'Greeter', from: 'go', to: ['csharp'], as: 'hello.Greeter' }]);
    const module = moduleInCheckout('test/gateway/greeter-module.ts');
    const gateway = await startGateway(rig, [], { host: { module, in: 'csharp' } });
    const refused = /cannot host hello\.Greeter in csharp, because another gateway .* offers it there from the cluster go:/;
    await eventually(() => assert.match(gateway.status().memberships['csharp']?.detail ?? '', refused));
  });
});

it('a gateway that cannot reach the home cluster leaves the kind to another gateway until it can', async (t) => {
  const rig = await Rig.forTest(t);
  const [csharp] = await Promise.all([join(rig, 'csharp', []), join(rig, 'go', [hello])]);
  const entries = [{ kind: 'Hello', from: 'go', to: ['csharp'] }] as const;
  await startGateway(rig, entries);
  const proxy = await ConsulProxy.start(rig.consul.url);
  t.after(() => proxy.stop());
  proxy.fault = () => 'cut';
  const gateway = await startGateway(rig, entries, {
    memberships: [rig.membership('csharp', { dialect: 'csharp' }), rig.membership('go', { provider: { consul: { url: proxy.url } } })],
  });
  await eventually(() => assert.match(gateway.status().memberships['csharp']?.detail ?? '', /does not host hello\.Hello yet/));
  const greet = (identity: number) => HelloClient.of(csharp, `home ${identity}`).sayHello({ name: 'x' });
  await Promise.all(Array.from({ length: 20 }, (_, identity) => greet(identity)));
  proxy.fault = () => undefined;
  const isOffered = () => gateway.clusters.members().some(({ self, offeredKinds }) => self && offeredKinds.includes('hello.Hello'));
  await eventually(isOffered, { timeoutMs: 60_000 });
});

it('two gateways with opposite entries do not forward a call in a loop', async (t) => {
  const rig = await Rig.forTest(t);
  const gateways = [
    await startGateway(rig, [{ kind: 'Hello', from: 'csharp', to: ['go'] }]),
    await startGateway(rig, [{ kind: 'hello.Hello', from: 'go', to: ['csharp'], as: 'hello.Hello' }]),
  ];
  // Members of both clusters host the kind too. So each gateway has a home for it, and each cluster sends a part of the calls to a gateway.
  const [csharp] = await Promise.all([join(rig, 'csharp', [hello]), join(rig, 'go', [hello])]);
  // Each gateway has its own watches, which can see the members later.
  for (const { memberId } of rig.members)
    await eventually(() => gateways.every(({ clusters }) => clusters.members().some(({ id }) => id === memberId)));
  const greet = (identity: number) => HelloClient.of(csharp, `loop ${identity}`).sayHello({ name: 'x' });
  const results = await Promise.allSettled(Array.from({ length: 40 }, (_, identity) => greet(identity)));
  const errors = results.flatMap((result) => (result.status === 'rejected' ? [String(result.reason.message)] : []));
  assert.ok(errors.length > 0 && errors.length < results.length, `${errors.length} errors`);
  const entries = 'hello.Hello from go to csharp, Hello from csharp to go';
  assert.deepEqual(new Set(errors.map((error) => error.includes(entries))), new Set([true]), errors.join('\n'));
  const logged = rig.logger.lines.filter(({ message }) => message.includes(entries));
  assert.deepEqual(
    logged.map(({ level }) => level),
    ['error'],
  );
});
