import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { TestCluster } from '../../../../src/kit/testkit/index.ts';
import { type Context, DeadLetterResponse, EncodedMessage, type Headers } from '../../../../src/member/actor/index.ts';
import { type CallId, type Cluster, type ClusterKind, callIdOf, storedCallId } from '../../../../src/member/cluster/index.ts';
import { PubSubAutoRespondBatch, PubSubBatch } from '../../../../src/member/dialects/index.ts';
import { RequestOrigins } from '../../../../src/member/remote/request-origins.ts';

const MESSAGE = new EncodedMessage('hello.HelloRequest', new Uint8Array(0));

for (const dialect of ['csharp', 'go'] as const)
  describe(`the id of a call in a ${dialect} cluster`, () => {
    let members: TestCluster;
    let cluster: Cluster;
    let seen: { readonly id: CallId; readonly headers: Headers | undefined }[] = [];
    /** What the actors do with their next messages. Then they reply. */
    const plan: ((ctx: Context) => void | Promise<void>)[] = [];
    /** The identities of an actor on the calling member, and of one on another member. */
    const identities = { here: '', there: '' };

    const recorder: ClusterKind = {
      names: 'Recorder',
      types: [MESSAGE.typeName],
      create: () => ({
        receive(ctx) {
          if (!(ctx.message instanceof EncodedMessage)) return;
          seen.push({ id: callIdOf(ctx, ctx.headers, ctx.sender)!, headers: ctx.headers });
          return (plan.shift() ?? reply)(ctx);
        },
      }),
    };
    const reply = (ctx: Context) => void (ctx.sender && ctx.respond(MESSAGE));
    const lose = (ctx: Context) => ctx.respond(new DeadLetterResponse(undefined));
    const texts = () => seen.map(({ id }) => id.text);
    const idsOf = async (identity: string, headers?: Headers) => {
      seen = [];
      await cluster.request(identity, 'Recorder', MESSAGE, { headers });
      return texts();
    };

    before(async () => {
      members = await TestCluster.start({ dialect, kinds: [recorder] });
      cluster = members.members[0]!;
      for (let i = 0; !identities.here || !identities.there; i++)
        identities[(await cluster.get(`${i}`, 'Recorder')).pid?.address === cluster.address ? 'here' : 'there'] = `${i}`;
    });
    after(() => members.close());

    for (const place of ['here', 'there'] as const) {
      it(`is the same in all attempts, and differs from other calls (actor ${place})`, async () => {
        plan.push(lose, lose);
        const [first, ...others] = await idsOf(identities[place]);
        assert.deepEqual(others, [first, first]);
        assert.equal(seen[0]!.headers, undefined, 'a first attempt needs no header');
        // Not the secret id that replies are sent to. It would also differ for each member that hosts the actor.
        assert.match(first!, new RegExp(`^${cluster.address}/${cluster.memberId}/\\d+$`));
        assert.notEqual((await idsOf(identities[place]))[0], first);
      });

      it(`does not go to the calls of an actor that passes its headers on (actor ${place})`, async () => {
        const other = identities[place === 'here' ? 'there' : 'here'];
        plan.push(lose, async (ctx) => {
          await cluster.request(other, 'Recorder', MESSAGE, { headers: ctx.headers });
          await ctx.requestAsync(cluster.known(other, 'Recorder')!, MESSAGE, { headers: ctx.headers });
          reply(ctx);
        });
        assert.equal(new Set(await idsOf(identities[place])).size, 3);
      });
    }

    it('is the key or the message id, in any spelling, unless it is empty', async () => {
      const idOf = (headers: Headers) => idsOf(identities.there, headers).then(() => seen[0]!.id);
      for (const name of ['Idempotency-Key', 'idempotency-key', 'IDEMPOTENCY-KEY'])
        assert.deepEqual(await idOf({ 'Nats-Msg-Id': 'm', [name]: 'k' }), { text: 'k', source: 'key' });
      assert.equal((await idOf({ 'Idempotency-Key': '', 'nats-msg-id': 'm' })).source, 'message');
      assert.equal((await idOf({ 'Idempotency-Key': '', 'Nats-Msg-Id': '' })).source, 'sender');
    });

    it('of a stream message is not given to the calls of an actor that passes its headers on', async () => {
      const callId = storedCallId('stream A d 1');
      seen = [];
      await cluster.request(identities.there, 'Recorder', MESSAGE, { callId, headers: { 'Nats-Msg-Id': '1', 'protogate-stream': 'A' } });
      const { id, headers } = seen[0]!;
      assert.deepEqual(id, { text: callId, source: 'message' });
      assert.equal(new Set([callId, ...(await idsOf(identities.here, headers)), ...(await idsOf(identities.here, headers))]).size, 3);
    });

    it('is given to each message of a topic, and is the same if its batch is sent again', async () => {
      const batch = new PubSubAutoRespondBatch(new PubSubBatch([MESSAGE, MESSAGE]));
      seen = [];
      for (const callId of ['a', 'a', 'b']) await cluster.request(identities.there, 'Recorder', batch, { callId });
      assert.deepEqual(texts(), ['a#0', 'a#1', 'a#0', 'a#1', 'b#0', 'b#1']);
    });
  });

describe('the origin of a request', () => {
  const ADDRESS = '10.0.0.1:1';
  const SLOTS = 5000;

  it('differs for a new process at the same address', () => {
    const [before, after] = ['old', 'new'].map((systemId) => new RequestOrigins(systemId, ADDRESS).of(ADDRESS, '$1', 7, SLOTS));
    assert.notEqual(before, after);
  });

  it('is unknown for a forwarded request, for an actor as the sender, and without a handshake', () => {
    assert.equal(new RequestOrigins('a', ADDRESS).of('10.0.0.2:1', '$1', 7, SLOTS), undefined);
    assert.equal(new RequestOrigins('a', ADDRESS).of(ADDRESS, '$1', 0, SLOTS), undefined);
    assert.equal(new RequestOrigins('', '').of('', '$1', 7, undefined), undefined);
  });

  it('is the same on all streams of a C# node, until a busy slot repeats its ids', () => {
    const [here, there] = [new RequestOrigins('a', ADDRESS), new RequestOrigins('a', ADDRESS)];
    const originAt = (uses: number, origins = here) => origins.of(ADDRESS, '$1', 7 + uses * SLOTS, SLOTS);
    const first = originAt(3);
    // A batch of futures has small request ids.
    here.of(ADDRESS, '$2', 7, SLOTS);
    assert.equal(originAt(400_000), originAt(400_000, there));
    const again = originAt(3);
    assert.notEqual(again, first);
    assert.equal(originAt(3), again, 'a repetition on the same stream is still recognized');
  });

  it('is the same for a repetition that follows later requests of its slot, unless the slot can have repeated its ids', (t) => {
    let nowMs = 0;
    t.mock.method(performance, 'now', () => nowMs);
    /** For each use of one slot: the position of the first request with its origin. A text is a pause in ms. */
    const originsOf = (...steps: (number | string)[]) => {
      const origins = new RequestOrigins('a', ADDRESS);
      const all = steps.flatMap((step) => {
        if (typeof step === 'number') return origins.of(ADDRESS, '$1', 7 + step * SLOTS, SLOTS);
        nowMs += Number(step);
        return [];
      });
      return all.map((origin) => all.indexOf(origin));
    };
    assert.deepEqual(originsOf(3, 4, 5, 3, 6), [0, 0, 0, 0, 0]);
    assert.deepEqual(originsOf(3, 4, '1000', 3), [0, 0, 2], 'too late');
    assert.deepEqual(originsOf(3, 1004, 3), [0, 0, 2], 'too far behind');
    assert.deepEqual(originsOf(3, 4, 5, 3, 4), [0, 0, 0, 0, 4], 'a second one');
    assert.deepEqual(originsOf(3, 400_000, 5, 4, 5), [0, 0, 2, 3, 4], 'a busy slot');
    assert.deepEqual(originsOf(3, 400_000, 5, '601000', 6), [0, 0, 2, 0], 'a slot that is no longer busy');
  });
});
