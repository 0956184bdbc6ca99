import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { create, type DescMessage, type MessageInitShape, toBinary, toJson } from '@bufbuild/protobuf';
import type { Msg, NatsConnection } from 'nats';
import { PublishRequestSchema, PublishToStreamRequestSchema, RequestRequestSchema } from '../../src/gateway/gen/nats_pb.ts';
import type { RunningGateway } from '../../src/index.ts';
import { eventually, type Peer } from '../../src/kit/testkit/index.ts';
import { Rig } from '../gateway/rig.ts';
import { absent, membershipsOf, noPeer, type PeerGroup, startGroups } from './peer-groups.ts';
import { unexpectedErrorsOf } from './peer-log.ts';

const TIMEOUT = { timeoutMs: 60_000 };
const data = Buffer.from('data');

/** The reply that a Go actor gets from the client generated from proto/gateway/nats.proto. */
interface GoReply {
  readonly type?: string;
  readonly json?: Record<string, unknown>;
  readonly reason?: string;
  readonly message?: string;
  readonly metadata?: Record<string, string>;
  readonly noResponders?: boolean;
}

const methods: readonly DescMessage[] = [PublishRequestSchema, RequestRequestSchema, PublishToStreamRequestSchema];

describe('actors in C# and Go nodes that use gateway.Nats', { skip: noPeer }, () => {
  let rig: Rig;
  let groups: readonly PeerGroup[];
  let gateway: RunningGateway;
  let client: NatsConnection;

  before(async () => {
    rig = await Rig.start({ jetStream: true });
    client = rig.nats;
    groups = await startGroups(rig, 2);
    const nats = { publish: { allow: ['events.>', 'ask.>', 'store.>'] } };
    gateway = await rig.gateway({ memberships: membershipsOf(rig, groups), nats, http: {} });
    await (await client.jetstreamManager()).streams.add({ name: 'STORE', subjects: ['store.>'] });
    // Peers must list the gateway before the first call. Otherwise the kind is unknown to them.
    for (const { kind, peers } of groups) {
      const name = kind === 'csharp' ? 'gateway.Nats' : 'Nats';
      const listsGateway = async (peer: Peer) =>
        (await peer.call<{ members: { kinds: string[] }[] }>('members')).members.some(({ kinds }) => kinds.includes(name));
      for (const peer of peers) await eventually(() => listsGateway(peer), TIMEOUT);
    }
  });
  after(() => rig.close());

  for (const { kind, absent: reason } of absent) it(`without ${kind}`, { skip: reason ?? false }, () => {});

  const forEachGroup = (title: string, filter: (group: PeerGroup) => boolean, test: (group: PeerGroup, peer: Peer) => Promise<void>) =>
    it(title, async (context) => {
      for (const group of groups.filter(filter)) await context.test(group.kind, () => test(group, group.peers[0] as Peer));
    });
  const all = () => true;
  const isGo = ({ kind }: PeerGroup) => kind !== 'csharp';

  const callFromGo = <Input extends DescMessage>(peer: Peer, input: Input, request: MessageInitShape<Input>, identity = 'x') =>
    peer.call<GoReply>('nats', { identity, type: input.typeName, json: toJson(input, create(input, request)), timeoutMs: 60_000 }, 120_000);

  /** Sends the same bytes as a C# client generated from nats.proto. The C# test node has only the type of the envelope. */
  const callFromCsharp = <Input extends DescMessage>(peer: Peer, input: Input, request: MessageInitShape<Input>) => {
    const json = {
      method_index: methods.indexOf(input),
      message_data: Buffer.from(toBinary(input, create(input, request))).toString('base64'),
      message_type_name: input.typeName,
    };
    const call = { kind: 'gateway.Nats', identity: 'x', type: 'cluster.GrainRequest', json, raw: true, timeoutMs: 60_000 };
    return peer.call<{ type: string; json: Record<string, string> }>('request', call, 120_000);
  };

  /** Returns the type of the reply, or the reason and text of the error, in the same form for all languages. */
  async function call<Input extends DescMessage>({ kind }: PeerGroup, peer: Peer, input: Input, request: MessageInitShape<Input>) {
    if (kind === 'csharp') {
      const { type, json } = await callFromCsharp(peer, input, request);
      return type === 'cluster.GrainErrorResponse' ? { reason: json['code'], text: json['err'] } : { type };
    }
    const answer = await callFromGo(peer, input, request);
    return answer.reason === undefined ? { type: answer.type } : { reason: answer.reason, text: answer.message };
  }

  forEachGroup('publish messages', all, async (group) => {
    const seen: string[] = [];
    client.subscribe(`events.${group.kind}`, {
      callback: (_, message) => void seen.push(`${message.string()} ${message.headers?.get('X-From')}`),
    });
    await client.flush();
    for (const [i, peer] of group.peers.entries()) {
      const request = { subject: `events.${group.kind}`, data, headers: [{ name: 'X-From', value: `peer ${i}` }] };
      assert.deepEqual(await call(group, peer, PublishRequestSchema, request), { type: 'google.protobuf.Empty' });
    }
    await eventually(() => assert.deepEqual(seen, ['data peer 0', 'data peer 1']), TIMEOUT);
  });

  forEachGroup('get a typed error in the format of their language', all, async (group, peer) => {
    const refused = await call(group, peer, PublishRequestSchema, { subject: 'grain.Hello.x.SayHello', data });
    assert.equal(refused.reason, 'DENIED');
    assert.match(refused.text ?? '', /^DENIED: actors may not publish to grain\.Hello\.x\.SayHello: .*nats\.publish\.allow/);
    const noResponders = await call(group, peer, RequestRequestSchema, { subject: 'ask.nobody', data });
    assert.equal(noResponders.reason, 'NO_RESPONDERS');
    const wrongStream = await call(group, peer, PublishToStreamRequestSchema, { subject: 'store.x', data, stream: 'OTHER' });
    assert.equal(wrongStream.reason, 'STREAM_REFUSED');
    const large = await call(group, peer, PublishRequestSchema, { subject: 'events.large', data: new Uint8Array(1024 * 1024 + 1) });
    assert.equal(large.reason, 'TOO_LARGE');
  });

  forEachGroup('send requests and store messages in a stream with generated Go clients', isGo, async (group, peer) => {
    client.subscribe(`ask.${group.kind}`, {
      callback: (_, message) => void message.respond(`${message.string()} for ${group.kind}`, { headers: message.headers! }),
    });
    await client.flush();
    const headers = [
      { name: 'X-Many', value: '1' },
      { name: 'X-Many', value: '2' },
    ];
    const asked = await callFromGo(peer, RequestRequestSchema, { subject: `ask.${group.kind}`, data, headers });
    assert.equal(asked.type, 'gateway.RequestResponse');
    assert.deepEqual(asked.json, { data: Buffer.from(`data for ${group.kind}`).toString('base64'), headers });

    const event = { subject: `store.${group.kind}`, data, messageId: `one of ${group.kind}` };
    const [first, again] = [
      await callFromGo(peer, PublishToStreamRequestSchema, event),
      await callFromGo(peer, PublishToStreamRequestSchema, event, 'another'),
    ];
    assert.equal(first.type, 'gateway.PublishToStreamResponse');
    assert.equal(first.json?.['stream'], 'STORE');
    assert.deepEqual(again.json, { ...first.json, duplicate: true });

    const { noResponders, metadata } = await callFromGo(peer, RequestRequestSchema, { subject: 'ask.nobody' });
    assert.deepEqual([noResponders, metadata], [true, { retryable: 'true' }]);
  });

  forEachGroup('are not blocked by a slow request to the same identity', isGo, async (_, peer) => {
    const waiting: Msg[] = [];
    const subscription = client.subscribe('ask.slow', { callback: (__, message) => void waiting.push(message) });
    await client.flush();
    const slow = callFromGo(peer, RequestRequestSchema, { subject: 'ask.slow', timeoutMs: 60_000 }, 'one');
    await eventually(() => assert.equal(waiting.length, 1), TIMEOUT);
    assert.equal((await callFromGo(peer, PublishRequestSchema, { subject: 'events.x' }, 'one')).type, 'google.protobuf.Empty');
    waiting[0]?.respond('at last');
    assert.equal((await slow).json?.['data'], Buffer.from('at last').toString('base64'));
    subscription.unsubscribe();
  });

  forEachGroup('NATS clients cannot call gateway.Nats', all, async ({ name }) => {
    for (const kind of ['Nats', 'gateway%2ENats']) {
      const answer = await client.request(`grain.${kind}.x.Publish`, '{"subject":"events.a"}', { timeout: 60_000 });
      assert.equal(answer.headers?.get('Grain-Error'), 'NO_SUCH_KIND', name);
    }
  });

  forEachGroup('get NOT_CONNECTED while NATS is down, and can publish again after it restarts', all, async (group, peer) => {
    await rig.server.kill();
    await eventually(() => assert.equal(gateway.status().nats?.ready, false), TIMEOUT);
    for (const [schema, request] of [
      [PublishRequestSchema, { subject: 'events.x' }],
      [RequestRequestSchema, { subject: 'ask.x' }],
      [PublishToStreamRequestSchema, { subject: 'store.x' }],
    ] as const) {
      assert.equal((await call(group, peer, schema, request)).reason, 'NOT_CONNECTED');
    }
    await rig.server.restart();
    await eventually(() => assert.equal(gateway.status().nats?.ready, true), TIMEOUT);
    assert.deepEqual(await call(group, peer, PublishRequestSchema, { subject: 'events.x' }), { type: 'google.protobuf.Empty' });
  });

  it('cause no error in any node', () => {
    for (const { kind, peers } of groups) {
      for (const peer of peers) {
        assert.ok(peer.process.running, kind);
        assert.deepEqual(unexpectedErrorsOf(peer), [], kind);
      }
    }
  });
});
