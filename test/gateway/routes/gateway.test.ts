import assert from 'node:assert/strict';
import { before, describe, it } from 'node:test';
import { headers, type Msg, type ServiceInfo, type ServiceStats } from 'nats';
import { ActorSystem, EncodedMessage, Props, Remote, type RunningGateway } from '../../../src/index.ts';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { Rig } from '../rig.ts';

const PATIENT = { timeoutMs: 60_000 };

const rig = await Rig.forFile();
const { nats: client, logger } = rig;
const memberships = [rig.membership('dotnet', { dialect: 'csharp', cluster: 'routes' })];

describe('a gateway with routes, access rules and service discovery', () => {
  let host: RunningGateway;
  let gateway: RunningGateway;
  // A node outside the cluster, with an actor that is not virtual.
  const node = new ActorSystem();
  const remote = new Remote(node);
  const received: string[] = [];

  before(async () => {
    await remote.start();
    rig.after(() => remote.shutdown());
    node.root.spawnNamed(
      Props.fromFunction((ctx) => {
        if (!(ctx.message instanceof EncodedMessage)) return;
        received.push(`${ctx.message.typeName} ${JSON.stringify(ctx.headers)}`);
        if (ctx.sender) ctx.respond(ctx.message);
      }),
      'echo',
    );
    host = await rig.gateway({ memberships, host: 'test/gateway/routes/legacy-module.ts' });
    gateway = await rig.gateway({
      memberships,
      nats: {},
      http: {},
      limits: { requestTimeout: '1s' },
      fieldNames: 'ignoreCase',
      routes: [
        {
          subject: 'legacy.greet.*',
          kind: 'Greeter',
          identity: '$1/$json.name',
          type: 'hello.HelloRequest',
          contentType: 'application/json',
          timeout: '30s',
        },
        {
          subject: 'legacy.order.*',
          kind: 'Greeter',
          identity: '$1',
          type: 'hello.HelloRequest',
          contentType: 'application/json',
          body: { name: '$json.customer.first $json.customer.last' },
          timeout: '30s',
          errorReplies: false,
        },
        { subject: 'legacy.mood.*', kind: 'hello.Moody', identity: '$1', type: 'hello.HelloRequest' },
        {
          subject: 'legacy.echo',
          actor: { membership: 'dotnet', address: node.address, id: 'echo' },
          type: 'hello.HelloRequest',
          timeout: '30s',
        },
      ],
      access: [
        { door: 'nats', subject: 'legacy.>' },
        { door: 'nats', subject: 'grain.Greeter.>', allow: ['-'] },
        { door: 'http', token: 'hush', kinds: ['Greeter'] },
      ],
    });
    await eventually(() => assert.equal(gateway.clusters.kinds().filter(({ members }) => members.length > 0).length, 2), PATIENT);
    await client.flush();
  });

  async function ask(
    subject: string,
    body: string,
    given: Readonly<Record<string, string>> = {},
  ): Promise<{ code: string; text: string; answer: Msg }> {
    const made = headers();
    for (const [name, value] of Object.entries(given)) made.append(name, value);
    const answer = await client.request(subject, body, { timeout: 60_000, headers: made });
    return { code: answer.headers?.get('Grain-Error') || 'OK', text: answer.string(), answer };
  }
  const bare = { 'Grain-Type': 'hello.HelloRequest', 'Grain-Timeout': '30s' };

  it('routes a message to the virtual actor named by subject and body', async () => {
    const { code, text } = await ask('legacy.greet.north', '{"name":"Ann"}', {
      Authorization: 'Bearer hush',
      'Grain-Identity': 'forged',
      'Nats-Msg-Id': '1',
      'X-Tenant': 't',
    });
    assert.deepEqual([code, JSON.parse(text)], ['OK', { message: 'north/Ann: Ann [X-Tenant]' }]);
    assert.match((await ask('legacy.greet.north', '{}')).text, /the body has no \$json\.name/);
  });

  it('builds the message of a virtual actor from another payload', async () => {
    const { code, text } = await ask('legacy.order.north', '{"Customer":{"First":"Ann","last":"Lee"},"items":[]}');
    assert.deepEqual([code, JSON.parse(text)], ['OK', { message: 'north: Ann Lee []' }]);
  });

  it('replies only to successful calls if a route has errorReplies: false', async () => {
    const answers: string[] = [];
    client.subscribe('answers', { callback: (_, message) => answers.push(message.string()) });
    for (const body of ['not JSON', '{"customer":{"first":"Ann","last":"Lee"}}'])
      client.publish('legacy.order.north', body, { reply: 'answers' });
    await eventually(() => assert.notEqual(answers.length, 0), PATIENT);
    assert.deepEqual(answers, ['{"message":"north: Ann Lee []"}']);
  });

  it('routes a message to an actor that is not virtual, with and without a reply', async () => {
    const { code, text } = await ask('legacy.echo', '{"name":"Ann"}', { 'X-Tenant': 't' });
    assert.deepEqual([code, JSON.parse(text)], ['OK', { name: 'Ann' }]);
    assert.deepEqual(received, ['hello.HelloRequest {"X-Tenant":"t"}']);
    client.publish('legacy.echo', '{"name":"Bob"}');
    await eventually(() => assert.equal(received.length, 2), PATIENT);
  });

  it('denies calls that no rule allows, over NATS and HTTP', async () => {
    assert.equal((await ask('grain.Greeter.a.-', '{"name":"Ann"}', bare)).code, 'OK');
    assert.equal((await ask('grain.Greeter._.-', '{"name":"Ann"}', { ...bare, 'Grain-Identity': 'a' })).code, 'OK');
    for (const subject of ['grain.Greeter.a.SayHello', 'grain.Moody.a.-', 'grain.hello%2EMoody.a.-', 'grain.prototopic.a.-']) {
      assert.equal((await ask(subject, '{"name":"Ann"}', bare)).code, 'DENIED', subject);
    }
    const call = (token: string) =>
      fetch(`http://${gateway.addresses.http}/v1/grains/hello.Greeter/a/-`, {
        method: 'POST',
        headers: {
          'content-type': 'application/json',
          'grain-type': 'hello.HelloRequest',
          'grain-timeout': '30s',
          authorization: `Bearer ${token}`,
        },
        body: '{"name":"Ann"}',
      });
    assert.equal((await call('wrong')).status, 403);
    const right = await call('hush');
    assert.deepEqual([right.status, await right.json()], [200, { message: 'a: Ann []' }]);
    assert.ok(!JSON.stringify(logger.lines).includes('hush'), 'the log has no tokens');
  });

  it('reports each kind and route as an endpoint of the NATS service, with counts and times', async () => {
    const micro = client.services.client();
    const first = async <T>(found: Promise<AsyncIterable<T>>): Promise<T> => {
      for await (const item of await found) return item;
      throw new Error('no gateway replied');
    };
    const stats = async () => {
      const { endpoints } = await first<ServiceStats>(micro.stats('protogate'));
      return Object.fromEntries((endpoints ?? []).map((endpoint) => [endpoint.name, endpoint]));
    };
    await Promise.all(['a', 'b'].map((identity) => ask(`legacy.mood.${identity}`, '{}')));
    const before = await stats();
    assert.deepEqual(Object.keys(before).sort(), [
      'grains',
      'hello_Greeter',
      'hello_Moody',
      'route_legacy_echo',
      'route_legacy_greet_any',
      'route_legacy_mood_any',
      'route_legacy_order_any',
    ]);
    assert.ok((before['route_legacy_mood_any']?.processing_time ?? 0) >= 1.9e9, 'includes the two calls that waited a second each');
    await ask('grain.Greeter.a.-', '{"name":"Ann"}', bare);
    await ask('grain.hello%2EGreeter.a.-', '{"name":"Ann"}', bare);
    await ask('grain.nonsense', '');
    // The gateway renews its statistics after a second.
    const now = await eventually(async () => {
      const renewed = await stats();
      return renewed['grains']?.num_requests !== before['grains']?.num_requests && renewed;
    });
    const grown = (name: string) => [
      (now[name]?.num_requests ?? 0) - (before[name]?.num_requests ?? 0),
      (now[name]?.num_errors ?? 0) - (before[name]?.num_errors ?? 0),
    ];
    // No rule allows the full name.
    assert.deepEqual(
      [grown('hello_Greeter'), grown('grains'), grown('hello_Moody')],
      [
        [2, 1],
        [1, 1],
        [0, 0],
      ],
    );
    assert.match(String(now['hello_Greeter']?.last_error), /^DENIED/);
    const info = await first<ServiceInfo>(micro.info('protogate'));
    const greeter = info.endpoints.find(({ name }) => name === 'hello_Greeter');
    assert.deepEqual(greeter, {
      name: 'hello_Greeter',
      subject: 'grain.hello%2EGreeter.*.*',
      queue_group: 'protogate',
      metadata: { kind: 'hello.Greeter', memberships: 'dotnet', methods: '' },
    });
    await host.drain();
    await eventually(async () => {
      const { endpoints } = await first<ServiceInfo>(micro.info('protogate'));
      return !endpoints.some(({ name }) => name.startsWith('hello_'));
    }, PATIENT);
  });
});
