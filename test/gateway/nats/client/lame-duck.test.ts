import assert from 'node:assert/strict';
import { it, type TestContext } from 'node:test';
import { connect, type NatsError } from 'nats';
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

it('moves to another server when the current one announces its shutdown, and replies to all requests that arrive', async (t) => {
  const [leaving, staying] = await startCluster(t);
  const connection = new NatsConnection({ url: leaving.url, name: 'test', logger: recordingLogger() });
  const changes: boolean[] = [];
  connection.onChange((connected) => changes.push(connected));
  const clusters = new EchoClient();
  const bridge = grainBridge({ connection, clusters, logger: recordingLogger() });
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
    for (let count = 0, lost = 0; !isOver; count++) {
      const identity = `${worker}-${count}`;
      const [method, text] = count % 2 ? ['Echo', identity] : ['Wait', '200'];
      const answer = await client.request(`grain.K.${identity}.${method}`, text, { timeout: 10_000 }).catch((error: NatsError) => {
        // NATS drops a request that is on the route when the old subscription ends. A gap between the subscriptions would give a 503.
        const hasArrived = clusters.calls.some((call) => 'identity' in call && call.identity === identity);
        if (error.code !== 'TIMEOUT' || hasArrived || lost++ > 0) throw error;
      });
      if (answer) assert.equal(answer.json<Echo>().text, text);
    }
  };
  const asking = Promise.all(Array.from({ length: 20 }, (_, worker) => ask(worker)));
  asking.catch(() => {});
  await eventually(() => clusters.calls.length > 20);
  leaving.lameDuck();
  await eventually(() => assert.equal(connection.status().detail, `connected to ${staying.url.slice('nats://'.length)}`));
  isOver = true;
  await asking;
  // The connection reports the move when the new server has processed its subscriptions, which can be after the last reply.
  await eventually(() => assert.deepEqual(changes, [true, true]));
  await leaving.kill();
  await client.request('grain.K.i.Echo', 'last');
  assert.deepEqual([changes, connection.reconnects, connection.dropped], [[true, true], 0, 0]);
});
