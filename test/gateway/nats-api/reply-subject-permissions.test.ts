// The caller chooses the reply subject. The gateway must not publish to subjects to which the caller may not publish.
import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it, type TestContext } from 'node:test';
import { AckPolicy, connect, headers, type NatsConnection } from 'nats';
import { PACKAGE_FOLDER } from '../../../src/common/package.ts';
import { loadConfig, startGateway } from '../../../src/index.ts';
import { ConsulServer, eventually, NatsServer } from '../../../src/kit/testkit/index.ts';
import { moduleInCheckout } from '../../../src/kit/testkit/programs.ts';
import { recordingLogger } from './echo-client.ts';

const ADD = '{"delta":"1000"}';

describe('reply subjects', () => {
  let consul: ConsulServer;
  let folder: string;
  before(async () => {
    [consul, folder] = await Promise.all([ConsulServer.start(), mkdtemp(join(tmpdir(), 'protogate-reply-'))]);
  });
  after(async () => {
    await consul.stop();
    await rm(folder, { recursive: true });
  });

  /** Starts a gateway that hosts the kind Counter, and returns its log. */
  async function start(context: TestContext, cluster: string, config: { readonly nats: object; readonly schemas?: readonly string[] }) {
    const file = join(folder, `${cluster}.json`);
    const membership = { name: 'm', dialect: 'go', cluster, listen: '127.0.0.1:0', provider: { consul: { url: consul.url } } };
    const module = moduleInCheckout('test/gateway/persistent-module.ts');
    await writeFile(
      file,
      JSON.stringify({ memberships: [membership], schemas: [join(PACKAGE_FOLDER, 'proto/demo')], host: module, ...config }),
    );
    const logger = recordingLogger();
    const gateway = await startGateway((await loadConfig({ file, env: {} })).config, { logger, signal: AbortSignal.timeout(60_000) });
    context.after(async () => {
      await gateway.drain();
      await gateway.close();
    });
    return logger;
  }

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
    const server = await NatsServer.start({ jetStream: true });
    context.after(() => server.stop());
    const client = await connect({ servers: server.url });
    context.after(() => client.close());
    const manager = await client.jetstreamManager();
    for (const name of ['copied', 'shop', 'pushed', 'failures']) {
      const sources = name === 'shop' ? { sources: [{ name: 'copied' }] } : {};
      const subjects = name === 'failures' ? ['failures', 'dlq.failures.>'] : [`${name}.>`];
      await manager.streams.add({ name, subjects, ...sources });
    }
    const logger = await start(context, 'routes', {
      nats: { url: server.url, publish: { allow: ['events.>'] } },
      ...{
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
      },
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
    const server = await NatsServer.start();
    context.after(() => server.stop());
    const client = await connect({ servers: server.url });
    context.after(() => client.close());
    await start(context, 'events', { nats: { url: server.url, prefix: 'one', publish: { allow: ['events.>'] } } });
    const schemas = [join(PACKAGE_FOLDER, 'proto/gateway'), join(PACKAGE_FOLDER, 'proto/demo')];
    await start(context, 'events', { nats: { url: server.url, prefix: 'two' }, schemas });
    const arrived: string[] = [];
    client.subscribe('events.>', { callback: (_, message) => arrived.push(message.subject) });
    const answer = await client.request('two.Nats.x.Publish', '{"subject":"events.approved"}', { timeout: 10_000 });
    assert.equal(answer.headers?.get('Grain-Error'), 'NO_SUCH_KIND', answer.string());
    assert.deepEqual(arrived, []);
  });

  it('with the permissions in docs/nats-operating.md, the gateway replies only to inboxes', async (context) => {
    const page = await readFile(join(PACKAGE_FOLDER, 'docs/nats-operating.md'), 'utf8');
    const permissions = /^authorization \{.*?^\}/ms.exec(page)?.[0] ?? '';
    const file = join(folder, 'nats.conf');
    const listener = '{ user: listener, password: p }';
    await writeFile(file, permissions.replace('users: [', `users: [ ${listener}`));
    const server = await NatsServer.start({ flags: ['--config', file] });
    context.after(() => server.stop());
    const shop = await connect({ servers: server.url, user: 'shop', pass: 'shop-password', inboxPrefix: '_INBOX_shop' });
    const others = await connect({ servers: server.url, user: 'listener', pass: 'p' });
    context.after(() => Promise.all([shop.close(), others.close()]));
    const inboxPrefixes = JSON.parse(/inboxPrefixes: (\[.*?\])/.exec(page)?.[1]?.replace(/\w+/, '"$&"') ?? '');
    const url = server.url.replace('//', '//gateway:gateway-password@');
    const logger = await start(context, 'permissions', { nats: { url, inboxPrefixes } });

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
