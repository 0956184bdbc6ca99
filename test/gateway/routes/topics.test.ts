import assert from 'node:assert/strict';
import { before, describe, it } from 'node:test';
import { headers } from 'nats';
import { type Cluster, EncodedMessage, type RunningGateway } from '../../../src/index.ts';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { Rig } from '../rig.ts';

const PATIENT = { timeoutMs: 60_000 };
const TYPE = 'hello.HelloRequest';
const hello = (name: string) => new EncodedMessage(TYPE, Buffer.concat([Buffer.from([0x0a, name.length]), Buffer.from(name)]));

const rig = await Rig.forFile();
const { nats: client, logger } = rig;

describe('routes between NATS and topics, with two gateways of one queue group', () => {
  let cluster: Cluster;
  const gateways: RunningGateway[] = [];
  const out: string[] = [];

  before(async () => {
    client.subscribe('prices.out', {
      callback: (_, { headers: given, data }) =>
        void out.push(`${given?.get('Grain-Type')} ${given?.get('Content-Type')} ${Buffer.from(data)}`),
    });
    await client.flush();
    const config = {
      memberships: [rig.membership('dotnet', { dialect: 'csharp' })],
      nats: {},
      limits: { requestTimeout: '30s' },
      routes: [
        { subject: 'news.*', topic: 'news-$1' },
        { subject: 'typed', topic: 'typed', type: TYPE },
        { topic: 'prices', subject: 'prices.out' },
      ],
    };
    for (let i = 0; i < 2; i++) gateways.push(await rig.gateway(config));
    cluster = await rig.join('dotnet', { dialect: 'csharp' });
    await eventually(() => gateways.every((gateway) => gateway.status().ready), PATIENT);
  });

  it('publish messages from a subject to the topic in order, with the message type of the route or of the header', async () => {
    const got: string[] = [];
    const listen = (topic: string) =>
      cluster.pubSub.subscribe(topic, (message) => {
        if (message instanceof EncodedMessage) got.push(`${topic} ${message.typeName} ${Buffer.from(message.data).toString('utf8', 2)}`);
      });
    await Promise.all(['news-sport', 'typed'].map(listen));
    const typed = headers();
    typed.set('Grain-Type', TYPE);
    const answer = await client.request('news.sport', '{"name":"goal"}', { headers: typed, timeout: 60_000 });
    assert.deepEqual(answer.json(), {});
    await client.request('typed', '{"name":"well"}', { timeout: 60_000 });
    await eventually(() => assert.deepEqual(got, [`news-sport ${TYPE} goal`, `typed ${TYPE} well`]), PATIENT);
    const untyped = await client.request('news.sport', '{}', { timeout: 60_000 });
    assert.equal(untyped.headers?.get('Grain-Error'), 'BAD_REQUEST');
    assert.match(untyped.string(), /needs a type: set the header Grain-Type, or set `type` in the route/);
  });

  it('publish each message from a topic to the subject exactly once', async () => {
    // Messages are lost until one gateway has the lease.
    await eventually(async () => {
      out.length = 0;
      await cluster.pubSub.publish('prices', hello('probe'), { timeoutMs: 30_000 });
      await eventually(() => assert.deepEqual(out, [`${TYPE} application/json {"name":"probe"}`]), { timeoutMs: 2000 });
    }, PATIENT);
    out.length = 0;
    const names = Array.from({ length: 50 }, (_, i) => `p${i}`);
    for (const name of names) await cluster.pubSub.publish('prices', hello(name), { timeoutMs: 30_000 });
    await cluster.pubSub.publish('prices', new EncodedMessage('no.Such', new Uint8Array()), { timeoutMs: 30_000 });
    await cluster.pubSub.publish('prices', hello('last'), { timeoutMs: 30_000 });
    const line = (name: string) => `${TYPE} application/json {"name":"${name}"}`;
    await eventually(() => assert.equal(out.at(-1), line('last')), PATIENT);
    assert.deepEqual(out, [...names, 'last'].map(line));
    assert.ok(logger.lines.some(({ message }) => message.includes('no.Such cannot be published')));
  });

  it('continue through the other gateway when the gateway that subscribed to the topic leaves', async () => {
    // A gateway that starts later does not take over.
    await gateways[0]?.drain();
    await eventually(async () => {
      out.length = 0;
      await cluster.pubSub.publish('prices', hello('after'), { timeoutMs: 30_000 });
      await eventually(() => assert.equal(out.length, 1), { timeoutMs: 2000 });
    }, PATIENT);
  });

  it('do not add a kind that clients can see', () => {
    for (const gateway of gateways) assert.deepEqual(gateway.clusters.kinds(), []);
  });
});
