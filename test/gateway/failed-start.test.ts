import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { partsOf, type ReadinessReport } from '../../src/gateway/api/readiness.ts';
import type { RunningGateway } from '../../src/index.ts';
import { ConsulServer, eventually, NatsServer } from '../../src/kit/testkit/index.ts';
import type { TestConfig } from './in-process.ts';
import { Rig } from './rig.ts';

const PATIENT = { timeoutMs: 60_000 };

const rig = await Rig.forFile({ jetStream: true });
const witness = await rig.join('orders', { dialect: 'csharp' });

describe('a starting gateway', () => {
  const membership = (name: string, settings: object = {}) => rig.membership(name, { dialect: 'csharp', cluster: 'orders', ...settings });
  const start = (t: TestContext, config: TestConfig) =>
    rig.sharedWith(t).gateway({ memberships: [membership('m')], host: 'demo/host.ts', ...config });

  const greeting = (gateway: RunningGateway, options: object = {}) => {
    const json = 'application/json' as const;
    const call = { kind: 'Hello', identity: 'x', method: 'SayHello', contentType: json, accept: json, body: Buffer.from('{"name":"x"}') };
    return gateway.clusters.call({ ...call, headers: {}, timeoutMs: 20_000, ...options }).then(({ body }) => String(body));
  };
  const isComplete = (gateway: RunningGateway) => partsOf(gateway.status()).every(([, { ready }]) => ready);

  it('uses one cluster while other clusters and NATS are not available, and joins them later', async (t) => {
    const [second, server] = await Promise.all([ConsulServer.start(), NatsServer.start()]);
    await Promise.all([second.kill(), server.kill()]);
    // With a member of another language, C# members would activate nothing more.
    const foreign = await rig.join('mixed');
    const gateway = await start(t, {
      memberships: [
        membership('good'),
        membership('down', { cluster: 'down', provider: { consul: { url: second.url } } }),
        membership('foreign', { cluster: 'mixed' }),
        membership('unreachable', { cluster: 'unreachable', advertise: 'gateway.invalid:1' }),
      ],
      nats: { url: server.url, publish: { allow: ['events.>'] } },
      http: { listen: '127.0.0.1:0' },
    });
    rig.after(() => Promise.all([second.stop(), server.stop()]));
    assert.match(await greeting(gateway, { membership: 'good' }), /Hello x/);
    const response = await fetch(`http://${gateway.addresses.http}/readyz`);
    assert.equal(response.status, 200);
    const { memberships, nats } = (await response.json()) as ReadinessReport;
    assert.match(memberships['good']?.detail ?? '', /^member .*, does not host gateway\.Nats yet$/);
    assert.match(memberships['down']?.detail ?? '', /^not a member of down: .*ECONNREFUSED/);
    assert.match(memberships['foreign']?.detail ?? '', /^not a member of mixed: the members of mixed use the dialect go/);
    assert.match(memberships['unreachable']?.detail ?? '', /^not a member of unreachable: .*gateway\.invalid:1/);
    assert.match(nats?.detail ?? '', /^not connected/);

    // Other gateways may have a connection to NATS. So this gateway offers to publish events only when it has one too.
    const publishes = () => witness.members.filter(({ kinds }) => kinds.includes('gateway.Nats')).length;
    assert.equal(publishes(), 0);
    await Promise.all([second.restart(), server.restart(), foreign.leave()]);
    const recovered = () => ['good', 'down', 'foreign'].every((name) => gateway.status().memberships[name]?.ready);
    await eventually(() => recovered() && gateway.status().nats?.ready, PATIENT);
    await eventually(() => assert.equal(publishes(), 1), PATIENT);
  });

  it('answers calls while it joins', async (t) => {
    const consulOfOrders = await ConsulServer.start();
    rig.after(() => consulOfOrders.stop());
    await consulOfOrders.kill();
    const gateway = await start(t, { memberships: [membership('m', { provider: { consul: { url: consulOfOrders.url } } })] });
    const call = greeting(gateway);
    await assert.rejects(greeting(gateway, { timeoutMs: 200 }), { code: 'UNREACHABLE', message: /ECONNREFUSED/ });
    await consulOfOrders.restart();
    assert.match(await call, /Hello x/);
  });

  it('consumes a stream as soon as it exists', async (t) => {
    const route = { kind: 'Hello', identity: '$1', method: 'SayHello' };
    const streams = ['ORDERS', 'PAYMENTS'].map((stream) => ({ stream, durable: 'd', filter: `${stream.toLowerCase()}.*`, route }));
    const client = rig.nats;
    const manager = await client.jetstreamManager();
    await manager.streams.add({ name: 'PAYMENTS', subjects: ['payments.*'] });
    const gateway = await start(t, { nats: {}, streams });
    assert.match(gateway.status().nats?.detail ?? '', /^stream ORDERS: there is no JetStream stream ORDERS/);
    const isConsumed = async (stream: string) => (await manager.consumers.info(stream, 'd')).ack_floor.stream_seq === 1;
    await client.jetstream().publish('payments.x', '{}');
    await eventually(() => isConsumed('PAYMENTS'), PATIENT);
    await manager.streams.add({ name: 'ORDERS', subjects: ['orders.*'] });
    await client.jetstream().publish('orders.x', '{}');
    await eventually(() => isConsumed('ORDERS'), PATIENT);
    await eventually(() => isComplete(gateway), PATIENT);
  });

  it('takes requests as soon as NATS permits its subscriptions', async (t) => {
    const file = join(rig.folder, 'strict.conf');
    const permit = (subscribe: string) =>
      writeFile(
        file,
        `authorization { users: [{ user: gateway, password: secret, permissions: { publish: ">", subscribe: [${subscribe}] } }] }`,
      );
    await permit('"_INBOX.>", "$SRV.>"');
    const strict = await NatsServer.start({ flags: ['--config', file] });
    rig.after(() => strict.stop());
    const url = strict.url.replace('//', '//gateway:secret@');
    const gateway = await start(t, { nats: { url } });
    assert.match(gateway.status().nats?.detail ?? '', /refuses the subscription to grain\.>/);
    assert.match(await greeting(gateway), /Hello x/);
    // The permission for the queue group is enough.
    await permit('"_INBOX.>", "$SRV.>", "grain.> protogate"');
    strict.reload();
    await eventually(() => isComplete(gateway), PATIENT);
    const client = await rig.connect({ servers: strict.url, user: 'gateway', pass: 'secret' });
    assert.match((await client.request('grain.Hello.x.SayHello', '{"name":"x"}', { timeout: 20_000 })).string(), /Hello x/);
  });

  it('loses no request', async (t) => {
    const client = rig.nats;
    const outcomes = new Map<string, number>();
    let isStarted = false;
    const ask = async () => {
      while (!isStarted || !outcomes.has('OK')) {
        const outcome = await client.request('asked.x', '{"name":"x"}', { timeout: 10_000 }).then(
          ({ headers }) => headers?.get('Grain-Error') || 'OK',
          ({ code }) => code,
        );
        outcomes.set(outcome, (outcomes.get(outcome) ?? 0) + 1);
      }
    };
    const asking = ask();
    const routes = [{ subject: 'asked.x', kind: 'Hello', identity: 'x', method: 'SayHello' }];
    await start(t, { nats: { prefix: 'lossless' }, routes });
    isStarted = true;
    await asking;
    // 503: no gateway has subscribed yet.
    assert.deepEqual([...outcomes.keys()], ['503', 'OK']);
  });

  it('ends with an error if a port is in use', async (t) => {
    const other = createServer().listen(0, '127.0.0.1');
    await once(other, 'listening');
    const taken = `127.0.0.1:${(other.address() as AddressInfo).port}`;
    const { topology } = witness;
    const memberships = [membership('m'), membership('n', { cluster: 'invoices', listen: taken })];
    await assert.rejects(start(t, { memberships }), { code: 'UNREACHABLE', message: /cannot listen/ });
    assert.equal(witness.topology, topology, 'it has joined no cluster');
    other.close();
  });
});
