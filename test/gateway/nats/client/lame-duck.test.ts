import assert from 'node:assert/strict';
import { it, type TestContext } from 'node:test';
import { connect } from 'nats';
import { NatsConnection } from '../../../../src/gateway/nats/client/connection.ts';
import { eventually, freePort, NatsServer } from '../../../../src/kit/testkit/index.ts';
import { type Echo, EchoClient, grainBridge, recordingLogger } from '../../nats-api/echo-client.ts';

async function startCluster(t: TestContext): Promise<readonly [NatsServer, NatsServer]> {
  const [one, two] = await Promise.all([freePort(), freePort()]);
  const start = (own: number, other: number) =>
    NatsServer.start({ flags: ['--cluster_name', 'c', '--cluster', `nats://127.0.0.1:${own}`, '--routes', `nats://127.0.0.1:${other}`] });
  const servers = await Promise.all([start(one, two), start(two, one)]);
  t.after(() => Promise.all(servers.map((server) => server.stop())));
  return servers;
}

it('moves to another server when the current one announces its shutdown, without losing requests', async (t) => {
  const [leaving, staying] = await startCluster(t);
  // The old server is slow during the move. So requests are still on their way to it when the new server has the subscription.
  let onTheirWay: Promise<unknown> | undefined;
  const info = (_: object, message: string) => {
    if (!message.includes('announced its shutdown')) return;
    leaving.pause();
    onTheirWay = Promise.all(Array.from({ length: 200 }, () => client.request('grain.K.i.Echo', 'late', { timeout: 10_000 })));
  };
  const connection = new NatsConnection({ url: leaving.url, name: 'test', logger: { ...recordingLogger(), info } });
  const changes: boolean[] = [];
  connection.onChange((connected) => {
    changes.push(connected);
    setImmediate(() => leaving.resume());
  });
  const bridge = grainBridge({ connection, clusters: new EchoClient(), logger: recordingLogger() });
  const client = await connect({ servers: staying.url });
  t.after(async () => {
    await client.close();
    await bridge.drain();
    await connection.close();
  });
  await connection.ready();
  bridge.start();
  // The request crosses the route between the servers.
  await eventually(() => client.request('grain.K.i.Echo', 'first', { timeout: 1000 }));

  // Requests are in flight all the time, some of them longer than the move takes.
  let isOver = false;
  const ask = async (worker: number) => {
    for (let count = 0; !isOver; count++) {
      const [method, text] = count % 2 ? ['Echo', `${worker}.${count}`] : ['Wait', '200'];
      const answer = await client.request(`grain.K.i.${method}`, text, { timeout: 10_000 });
      assert.equal(answer.json<Echo>().text, text);
    }
  };
  const asking = Promise.all(Array.from({ length: 20 }, (_, worker) => ask(worker)));
  leaving.lameDuck();
  await eventually(() => assert.equal(connection.status().detail, `connected to ${staying.url.slice('nats://'.length)}`));
  isOver = true;
  await Promise.all([asking, onTheirWay]);
  // The connection reports the move when the new server has processed its subscriptions, which can be after the last reply.
  await eventually(() => assert.deepEqual(changes, [true, true]));
  await leaving.kill();
  await client.request('grain.K.i.Echo', 'last');
  assert.deepEqual([changes, connection.reconnects, connection.dropped], [[true, true], 0, 0]);
});
