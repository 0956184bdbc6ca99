// Grains and clients of the Go generator before 2023-12-20, which use an envelope (cluster.md §10.5).

import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { create, toBinary } from '@bufbuild/protobuf';
import { CounterClient, FailingClient } from '../../demo/gen/hello_grain.ts';
import { PublishRequestSchema } from '../../src/gateway/gen/nats_pb.ts';
import type { Cluster, RunningGateway } from '../../src/index.ts';
import { eventually, type Peer, skipWithout } from '../../src/kit/testkit/index.ts';
import { slow } from '../gateway/demo-kinds.ts';
import { TestProgram } from '../gateway/programs/test-program.ts';
import { natsHeaders, Rig } from '../gateway/rig.ts';
import { addressesIn, PATIENCE, type Reply } from './hybrid-system.ts';

describe('Go code of the old generator', { skip: skipWithout('go-old', 'go-p2') }, () => {
  let rig: Rig;
  let old: Peer;
  let recent: Peer;
  let member: Cluster;
  let program: TestProgram;
  let gateway: RunningGateway;

  before(async () => {
    rig = await Rig.start({ jetStream: true });
    [old, recent, member, program, gateway] = await Promise.all([
      rig.peer('go-old', 'old', { kinds: ['Counter', 'Failing'] }),
      rig.peer('go-p2', 'new', { kinds: ['Slow'] }),
      rig.join('old', { kinds: [slow], replies: 'envelope', types: ['hello.Add'] }),
      TestProgram.start(rig, 'actor.Hello.>'),
      rig.gateway({
        nats: { publish: { allow: ['events.>'] } },
        http: {},
        memberships: [rig.membership('old', { kinds: [{ kind: 'NewSlow', replies: 'envelope' }] }), rig.membership('new')],
        programs: [{ kind: 'Hello', in: 'old', state: { bucket: 'STATE' } }],
        federation: [
          { kind: 'Counter', from: 'old', to: ['new'] },
          { kind: 'Slow', from: 'new', to: ['old'], as: 'NewSlow' },
        ],
      }),
    ]);
    await eventually(async () => (await addressesIn(old)).length === 3 && (await addressesIn(recent)).length === 2, PATIENCE);
    await eventually(() => member.members.length === 3 && gateway.clusters.members().length >= 5, PATIENCE);
  });
  after(() => rig.close());

  const call = async (peer: Peer, kind: string, type: string, more: object = {}): Promise<Reply> => {
    const reply = await peer.call<Reply>('request', { kind, identity: 'a', type: `hello.${type}`, timeoutMs: 30_000, ...more }, 60_000);
    return { type: reply.type, json: reply.json };
  };
  const hasLogged = (text: RegExp) => rig.logger.lines.some(({ message }) => text.test(message));

  it('gets an envelope from the first call if the option says so', async () => {
    assert.deepEqual(await call(old, 'Slow', 'SleepRequest'), { type: 'hello.Empty', json: {} });
  });

  it('gets an envelope through federation if the key of the kind says so, but only for a call of a method', async () => {
    assert.equal((await call(old, 'NewSlow', 'SleepRequest')).type, 'cluster.GrainResponse');
    assert.equal((await call(old, 'NewSlow', 'SleepRequest', { raw: true })).type, 'hello.Empty');
  });

  // This peer has a later gRPC than its library needs, so its header proves nothing.
  it('gets no envelope without a proof, and the log names the key', async () => {
    await eventually(async () => {
      await Promise.all([assert.rejects(call(old, 'Hello', 'HelloRequest'), /unknown response/), program.reply({ message: {} })]);
      return hasLogged(/"unknown response", set memberships\[\]\.wire\.replies to envelope/);
    }, PATIENCE);
  });

  it('replies over NATS and HTTP with the output type, also with default values', async () => {
    const headers = natsHeaders({ Accept: 'application/json' });
    const reply = await rig.nats.request('grain.Counter.nats.Increment', '{"delta":2}', { timeout: 30_000, headers });
    assert.deepEqual([reply.string(), reply.headers?.get('Grain-Type')], ['{"value":"2"}', 'hello.Total']);
    const post = { method: 'POST', headers: { 'Content-Type': 'application/json' } };
    const response = await fetch(`http://${gateway.addresses.http}/v1/grains/Counter/http/Current`, post);
    assert.deepEqual([response.status, await response.json()], [200, {}]);
    assert.equal((await rig.request('grain.Failing.nats.Fail'))['message'], 'failing on purpose');
  });

  it('replies to typed clients', async () => {
    assert.equal((await CounterClient.of(member, 'typed').current({})).value, 0n);
    assert.equal((await CounterClient.of(member, 'typed').increment({ delta: 3n })).value, 3n);
    await assert.rejects(FailingClient.of(member, 'typed').fail({}), { message: 'failing on purpose' });
  });

  it('replies to new Go clients through federation', async () => {
    assert.deepEqual(await call(recent, 'Counter', 'Empty', { method: 1 }), { type: 'hello.Total', json: {} });
    assert.deepEqual(await call(recent, 'Counter', 'Add', { json: { delta: 4 } }), { type: 'hello.Total', json: { value: '4' } });
  });

  describe('after one of its grains has replied', () => {
    before(() => rig.request('grain.Counter.proof.Current'));

    it('reads the reply of a program, also if it is repeated from the store', async () => {
      const hello = () => call(old, 'Hello', 'HelloRequest', { key: 'once' });
      const [first] = await Promise.all([hello(), program.reply({ message: { message: 'Hi' }, state: { count: 1 } })]);
      assert.deepEqual([first.json, (await hello()).json, program.waiting], [{ message: 'Hi' }, { message: 'Hi' }, []]);
      assert.ok(hasLogged(/now gets replies in an envelope.*wire\.replies/));
    });

    it('gets an envelope from gateway.Nats', async () => {
      const json = {
        messageData: Buffer.from(toBinary(PublishRequestSchema, create(PublishRequestSchema, { subject: 'events.a' }))).toString('base64'),
      };
      assert.equal((await call(old, 'Nats', '', { type: 'cluster.GrainRequest', json, raw: true })).type, 'cluster.GrainResponse');
    });

    it('reads the reason and the text of an error', async () => {
      const replied = program.reply('', { 'Nats-Service-Error': 'sold out', 'Nats-Service-Error-Code': '409' });
      await Promise.all([assert.rejects(call(old, 'Hello', 'HelloRequest'), /409: sold out/), replied]);
    });
  });
});
