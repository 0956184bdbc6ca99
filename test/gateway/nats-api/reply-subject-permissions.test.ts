// The caller chooses the reply subject. The gateway must not publish to subjects to which the caller may not publish.

import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { AckPolicy, headers, type NatsConnection } from 'nats';
import { PACKAGE_FOLDER } from '../../../src/common/package.ts';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { DEMO_SCHEMAS } from '../in-process.ts';
import { Rig } from '../rig.ts';

const ADD = '{"delta":"1000"}';

describe('reply subjects', { concurrency: true }, () => {
  /** Hosts the kind Counter. */
  const host = 'test/gateway/persistent-module.ts';

  async function total(client: NatsConnection, identity: string): Promise<string> {
    return (await client.request(`grain.Counter.${identity}.Current`, '', { timeout: 10_000 })).json<{ value?: string }>().value ?? '0';
  }

  /** The reply, a Total, has the same bytes as an Add. So the reply to one call could be the body of another call. */
  function increment(client: NatsConnection, reply: string): void {
    const accept = headers();
    accept.set('Accept', 'application/protobuf');
    client.publish('grain.Counter.attacker.Increment', ADD, { reply, headers: accept });
  }

  it('the gateway sends no reply to subjects of routes, streams, actors and the NATS server', async (context) => {
    const rig = await Rig.forTest(context, { jetStream: true });
    const { nats: client, logger } = rig;
    const manager = await client.jetstreamManager();
    for (const name of ['copied', 'shop', 'pushed', 'failures']) {
      const sources = name === 'shop' ? { sources: [{ name: 'copied' }] } : {};
      const subjects = name === 'failures' ? ['failures', 'dlq.failures.>'] : [`${name}.>`];
      await manager.streams.add({ name, subjects, ...sources });
    }
    await rig.gateway({
      host,
      nats: { publish: { allow: ['events.>'] } },
      routes: [
        { subject: 'orders.*.add', kind: 'Counter', identity: '$1', method: 'Increment' },
        { subject: 'deliveries', kind: 'Counter', identity: 'pushed', method: 'Increment' },
        { topic: 'prices', subject: 'prices.out' },
      ],
      streams: [
        {
          ...{ stream: 'shop', durable: 'gateway', filter: 'shop.*.add', deadLetter: { stream: 'failures' } },
          route: { kind: 'Counter', identity: '$1', method: 'Increment' },
        },
      ],
    });

    const forbidden = ['orders.victim.add', 'grain.Counter.victim.Increment', 'prices.out', 'shop.victim.add', 'shop.other', 'copied.a'];
    forbidden.push('failures', 'dlq.other.S', 'events.approved', '$KV.bucket.key', '$JS.API.STREAM.PURGE.pushed', '$SRV.PING');
    const arrived: string[] = [];
    for (const subject of forbidden) client.subscribe(subject, { callback: (_, message) => arrived.push(message.subject) });
    for (const reply of forbidden) {
      increment(client, reply);
      client.publish('$SRV.STATS', '', { reply });
    }
    const heard = client.subscribe('legacy.answers', { max: 1 });
    client.publish('grain.Counter.legacy.Increment', ADD, { reply: 'legacy.answers' });
    for await (const answer of heard) assert.deepEqual(answer.json(), { value: '1000' });
    assert.deepEqual([await total(client, 'attacker'), await total(client, 'victim'), arrived], ['0', '0', []]);
    const warnings = logger.lines.filter(({ message }) => message.includes('is not allowed (nats.inboxPrefixes)'));
    assert.equal(warnings.length, 1, 'logged once in ten seconds');
    const { endpoints } = (await client.request('$SRV.STATS.protogate')).json<{ endpoints: { num_errors: number }[] }>();
    assert.equal(
      endpoints.reduce((sum, endpoint) => sum + endpoint.num_errors, 0),
      forbidden.length,
    );

    // A push consumer delivers messages to a route. These messages have a reply subject too, but must still reach the actor.
    await manager.consumers.add('pushed', {
      durable_name: 'push',
      deliver_subject: 'deliveries',
      ack_policy: AckPolicy.Explicit,
      deliver_group: 'protogate',
    });
    await client.jetstream().publish('pushed.a', ADD);
    await eventually(async () => assert.equal(await total(client, 'pushed'), '1000'));
  });

  it('the gateway sends no reply to subjects on which actors may publish through another gateway', async (context) => {
    const rig = await Rig.forTest(context);
    const client = rig.nats;
    await rig.gateway({ host, nats: { prefix: 'one', publish: { allow: ['events.>'] } } });
    const schemas = [join(PACKAGE_FOLDER, 'proto/gateway'), DEMO_SCHEMAS];
    await rig.gateway({ host, nats: { prefix: 'two' }, schemas });
    const arrived: string[] = [];
    client.subscribe('events.>', { callback: (_, message) => arrived.push(message.subject) });
    const answer = await client.request('two.Nats.x.Publish', '{"subject":"events.approved"}', { timeout: 10_000 });
    assert.equal(answer.headers?.get('Grain-Error'), 'NO_SUCH_KIND', answer.string());
    assert.deepEqual(arrived, []);
  });

  it('with the permissions in docs/nats-operating.md, the gateway replies only to inboxes', async (context) => {
    const page = await readFile(join(PACKAGE_FOLDER, 'docs/nats-operating.md'), 'utf8');
    const permissions = /^authorization \{.*?^\}/ms.exec(page)?.[0] ?? '';
    const natsConfig = permissions.replace('users: [', 'users: [ { user: listener, password: p }');
    const rig = await Rig.forTest(context, { natsConfig, client: { user: 'listener', pass: 'p' } });
    const { nats: others, logger } = rig;
    const shop = await rig.connect({ user: 'shop', pass: 'shop-password', inboxPrefix: '_INBOX_shop' });
    const inboxPrefixes = JSON.parse(/inboxPrefixes: (\[.*?\])/.exec(page)?.[1]?.replace(/\w+/, '"$&"') ?? '');
    await rig.gateway({ host, nats: { url: rig.natsUrl('gateway', 'gateway-password'), inboxPrefixes } });

    const arrived: string[] = [];
    others.subscribe('payments.>', { callback: (_, message) => arrived.push(message.subject) });
    await others.flush();
    increment(shop, 'payments.approved');
    assert.equal(await total(shop, 'attacker'), '0');
    assert.deepEqual(arrived, []);
    assert.deepEqual(
      logger.lines.filter(({ level }) => level === 'error'),
      [],
    );
  });
});
