import assert from 'node:assert/strict';
import { after, before, describe, type TestContext, test } from 'node:test';
import { ConsulServer } from '../../../src/kit/testkit/consul.ts';
import { eventually } from '../../../src/kit/testkit/eventually.ts';
import { dialects } from '../../../src/member/dialects/index.ts';
import { elapse } from '../../elapse.ts';
import { consulNode } from './consul-nodes.ts';
import { LinesLogger } from './lines-logger.ts';

const GRACE_MS = 1500;

let consul: ConsulServer;
let clusters = 0;
before(async () => {
  consul = await ConsulServer.start();
});
after(() => consul.stop());

async function put(path: string, body: object = {}): Promise<void> {
  const answer = await fetch(`${consul.url}/v1/agent/${path}`, { method: 'PUT', body: JSON.stringify(body) });
  assert.equal(answer.status, 200, await answer.text());
}

/** A cluster name, its plain service definitions, and the list of a gateway as `address: kinds`. */
async function start(t: TestContext) {
  const cluster = `kotlin-${clusters++}`;
  const logger = new LinesLogger();
  const gateway = await consulNode(t, consul.url, { cluster, dialect: dialects.classic, graceMs: GRACE_MS, logger });
  const service = (port: number) => `${cluster}-${port}`;
  return {
    gateway,
    logger,
    cluster,
    register: (port: number, definition: object = {}) =>
      put('service/register', {
        ID: service(port),
        Name: cluster,
        Address: '10.0.0.9',
        Port: port,
        Tags: ['Order'],
        Check: { TTL: '1h', Status: 'passing' },
        ...definition,
      }),
    deregister: (port: number) => put(`service/deregister/${service(port)}`),
    setCheck: (port: number, status: 'pass' | 'warn' | 'fail') => put(`check/${status}/service:${service(port)}`),
    maintain: (port: number, enable: boolean) => put(`service/maintenance/${service(port)}?enable=${enable}`),
    isListed: (...expected: readonly string[]) =>
      eventually(() => {
        const others = (gateway.lists.at(-1) ?? []).filter(({ id }) => id !== gateway.self.id);
        assert.deepEqual(
          others.map(({ id, kinds }) => `${id}: ${kinds}`),
          expected,
        );
      }),
  };
}

describe('Kotlin nodes in a plain Consul service', { concurrency: true }, () => {
  test('are found with their tags as kinds, and removed when they are deregistered', async (t) => {
    const { gateway, register, deregister, isListed } = await start(t);
    await register(1);
    await gateway.join();
    await isListed('10.0.0.9:1: Order');
    await register(2, { Tags: ['Order', 'User'] });
    await isListed('10.0.0.9:1: Order', '10.0.0.9:2: Order,User');
    await register(1, { Tags: ['User'] });
    await isListed('10.0.0.9:1: User', '10.0.0.9:2: Order,User');
    await deregister(1);
    await isListed('10.0.0.9:2: Order,User');
    assert.deepEqual(gateway.lost, []);
  });

  test('are listed without names that nobody can use, because they are too long', async (t) => {
    const { gateway, register, isListed } = await start(t);
    const long = 'x'.repeat(1025);
    await register(1, { Address: long });
    await register(2, { Tags: [long, 'Order'] });
    await gateway.join();
    await isListed('10.0.0.9:2: Order');
  });

  test('have the address of their Consul node if the definition contains none', async (t) => {
    const { gateway, register, isListed } = await start(t);
    await register(1, { Address: '' });
    await gateway.join();
    await isListed('127.0.0.1:1: Order');
  });

  test('stay listed for some time while their check fails', async (t) => {
    const { gateway, register, setCheck, isListed } = await start(t);
    await register(1);
    await register(2);
    await gateway.join();
    await setCheck(1, 'fail');
    await elapse(GRACE_MS / 2, 'the check fails for half the grace period');
    await setCheck(1, 'pass');
    await setCheck(2, 'warn');
    await elapse(GRACE_MS, 'the grace period');
    assert.equal(gateway.lists.length, 1);
    const failedAt = performance.now();
    await setCheck(1, 'fail');
    await isListed('10.0.0.9:2: Order');
    assert.ok(performance.now() - failedAt >= GRACE_MS);
    await setCheck(1, 'pass');
    await isListed('10.0.0.9:1: Order', '10.0.0.9:2: Order');
  });

  test('are not listed if their check has never passed', async (t) => {
    const { gateway, register, isListed } = await start(t);
    await register(1, { Check: { TTL: '1h' } });
    await gateway.join();
    await isListed();
  });

  test('are removed immediately in maintenance mode', async (t) => {
    const { gateway, register, maintain, isListed } = await start(t);
    await register(1);
    await gateway.join();
    const startedAt = performance.now();
    await maintain(1, true);
    await isListed();
    assert.ok(performance.now() - startedAt < GRACE_MS);
    await maintain(1, false);
    await isListed('10.0.0.9:1: Order');
  });

  test('can be in one service with C# and Go members, which are ignored and logged', async (t) => {
    const { cluster, gateway, logger, register, isListed } = await start(t);
    await register(1);
    for (const dialect of [dialects.csharp, dialects.go])
      await register(2, { ID: dialect.consul.serviceId(cluster, dialect.name, '10.0.0.9:2'), Meta: { id: dialect.name } });
    await gateway.join();
    await isListed('10.0.0.9:1: Order');
    assert.equal(logger.count(/error: .* also contains C# or Go members/), 1);
  });
});

test('Kotlin nodes stay listed if Consul restarts without its data', async (t) => {
  const { gateway, logger, register, isListed } = await start(t);
  await register(1);
  await gateway.join();
  await consul.restart();
  await eventually(() => logger.count(/info: reading the list of nodes from Consul works again/) > 0);
  await isListed('10.0.0.9:1: Order');
  assert.equal(gateway.lists.length, 1);
  await register(2);
  await isListed('10.0.0.9:2: Order');
  const counts = gateway.lists.map((list) => list.length - 1);
  assert.deepEqual(counts, [1, 2, 1], 'the first node has some time to register again');
});
