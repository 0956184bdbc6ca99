// Real C# and Go members, and a simulated Kotlin node, call a program. They also call each other through two gateways that share only NATS.

import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { eventually, type Peer, skipWithout } from '../../src/kit/testkit/index.ts';
import { chooseSome } from '../chosen.ts';
import { TestProgram } from '../gateway/programs/test-program.ts';
import { Rig } from '../gateway/rig.ts';
import { untilConsensus } from './consensus.ts';
import { addressesIn, type Reply } from './hybrid-system.ts';
import { KotlinNode } from './kotlin/kotlin-node.ts';

const GO_PEERS = ['go-p2', 'go-s'] as const;
const leftOut = chooseSome(1, GO_PEERS);

for (const kind of GO_PEERS) {
  describe(`programs with C# and ${kind} members`, { skip: leftOut(kind) || skipWithout('csharp', kind) }, () => {
    let rig: Rig;
    let csharp: Peer;
    let go: Peer;
    let slow: TestProgram;

    before(async () => {
      rig = await Rig.start();
      [csharp, go, slow] = await Promise.all([
        rig.peer('csharp', 'dotnet', { kinds: ['Hello'], flags: ['--lookup', 'identity'] }),
        rig.peer(kind, 'go', { kinds: ['Counter', 'Failing'] }),
        TestProgram.start(rig, 'actor.Slow.>'),
      ]);
      const through = (prefix: string, name: string, kinds: readonly string[]) => [
        ...kinds.map((each) => ({ kind: each, in: name, subject: `${prefix}.{kind}.{identity}.{method}` })),
        { kind: 'Slow', in: name, timeout: '20s' },
      ];
      await Promise.all([
        rig.gateway({
          nats: { prefix: 'east' },
          memberships: [rig.membership('dotnet', { dialect: 'csharp' })],
          programs: through('grain', 'dotnet', ['Counter', 'Failing']),
        }),
        rig.gateway({ nats: { prefix: 'grain' }, memberships: [rig.membership('go')], programs: through('east', 'go', ['Hello']) }),
      ]);
      await eventually(async () => (await addressesIn(go)).length === 2, { timeoutMs: 60_000 });
      await untilConsensus([csharp], 2);
    });
    after(async () => {
      assert.deepEqual([csharp.errorLines, go.errorLines], [[], []]);
      await rig.close();
    });

    /** Uses the names that the code generator of the peer gives the kinds. */
    const call = async (peer: Peer, name: string, type: string, json = {}): Promise<Reply> => {
      const request = { kind: peer === csharp ? `hello.${name}` : name, identity: 'a', type: `hello.${type}`, json, timeoutMs: 30_000 };
      const reply = await peer.call<Reply>('request', request, 60_000);
      return { type: reply.type, json: reply.json };
    };
    const error = (json: object) => ({ type: 'cluster.GrainErrorResponse', json });

    it('call each other through two gateways', async () => {
      assert.deepEqual((await call(go, 'Hello', 'HelloRequest', { name: 'Go' })).json, { message: 'Hello Go from csharp' });
      assert.deepEqual((await call(csharp, 'Counter', 'Add', { delta: 2 })).json, { value: '2' });
      assert.deepEqual(await call(csharp, 'Failing', 'HelloRequest'), error({ code: 'FAILED_PRECONDITION', err: 'failing on purpose' }));
    });

    it('get the errors of a program as typed errors', async () => {
      const fail = async (peer: Peer) => {
        const body = '{"metadata":{"__proto__":"a","\\ud800":"\\udc00","number":1}}';
        const replied = slow.reply(body, { 'Nats-Service-Error': 'sold out', 'Nats-Service-Error-Code': '409' });
        return (await Promise.all([call(peer, 'Slow', 'SleepRequest'), replied]))[0];
      };
      assert.deepEqual(await fail(csharp), error({ code: '409', err: 'sold out' }));
      const { reason, message, metadata } = (await fail(go)).json as { reason: string; message: string; metadata: Record<string, string> };
      assert.deepEqual([reason, message, metadata['retryable'], metadata['\ufffd']], ['409', 'sold out', 'false', '\ufffd']);
    });

    it('a slow program gets the request once, although C# sends it again after 5 s', async () => {
      const called = call(csharp, 'Slow', 'SleepRequest');
      const request = await slow.next();
      await eventually(() => rig.logger.lines.some(({ message }) => message === 'dropped a duplicate request'), { timeoutMs: 15_000 });
      request.reply();
      assert.equal((await called).type, 'hello.Empty');
      const [, { text }] = await Promise.all([call(csharp, 'Slow', 'SleepRequest', { millis: 1 }), slow.reply()]);
      assert.equal(text, '{"millis":1}');
    });

    it('read an error reply that has the header of a call that was not applied', async () => {
      await slow.stop();
      for (const peer of [csharp, go])
        assert.match(JSON.stringify(await call(peer, 'Slow', 'SleepRequest')), /GrainErrorResponse.*UNREACHABLE: .* has no subscriber/);
    });
  });
}

it('a call from C# keeps its id if the activation of a program with state ends', { skip: skipWithout('csharp') }, async (t) => {
  const rig = await Rig.forTest(t, { jetStream: true });
  const [csharp, program] = await Promise.all([
    rig.peer('csharp', 'dotnet', { kinds: ['Hello'], flags: ['--lookup', 'identity'] }),
    TestProgram.start(rig, 'actor.Counter.>'),
    rig.gateway({
      nats: {},
      memberships: [rig.membership('dotnet', { dialect: 'csharp' })],
      programs: [{ kind: 'Counter', in: 'dotnet', timeout: '20s', state: { bucket: 'STATE' } }],
    }),
  ]);
  await eventually(async () => (await addressesIn(csharp)).length === 2, { timeoutMs: 60_000 });
  const member = await rig.join('dotnet', { dialect: 'csharp' });
  await untilConsensus([csharp], 3);
  const request = { kind: 'hello.Counter', identity: 'a', type: 'hello.Add', json: { delta: 1 }, timeoutMs: 30_000 };
  const called = csharp.call<Reply>('request', request, 60_000);
  const first = await program.next();
  const found = await member.get('a', 'hello.Counter');
  assert.equal(found.status, 'OK');
  member.system.root.stop(found.pid);
  await (await rig.nats.jetstream().views.kv('STATE', { bindOnly: true })).put('hello=2ECounter.a', '5');
  first.reply({ state: 1 });
  const second = await program.reply({ state: 6, message: { value: 6 } });
  assert.deepEqual([second.headers['protogate-call'], (await called).json], [first.headers['protogate-call']!, { value: '6' }]);
});

it('a Kotlin node calls a program in its own membership, and one in another cluster', async (t) => {
  const [rig, node] = await Promise.all([Rig.forTest(t), KotlinNode.start({ kinds: {} })]);
  t.after(() => node.kill());
  const program = await TestProgram.start(rig, 'actor.Hello.>');
  const { addresses } = await rig.gateway({
    nats: { prefix: 'grain' },
    memberships: [rig.membership('kotlin', { dialect: 'classic' }), rig.membership('go')],
    programs: ['kotlin', 'go'].map((name) => ({ kind: 'Hello', in: name })),
    federation: [{ kind: 'Hello', from: 'go', to: ['kotlin'], as: 'go.Hello' }],
  });
  for (const [kind, membership] of [
    ['Hello', 'kotlin'],
    ['go.Hello', 'go'],
  ]) {
    const asked = node.ask(addresses.memberships['kotlin']!, `${kind}/a`, 'hello.HelloRequest', { name: 'Ann' });
    const { text, headers } = await program.reply({ message: 'Hi' });
    assert.deepEqual([text, headers['Grain-Membership'], (await asked).data], ['{"name":"Ann"}', membership, { message: 'Hi' }]);
  }
});
