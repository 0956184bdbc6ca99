import assert from 'node:assert/strict';
import { it } from 'node:test';
import { MicroService } from '../../../src/gateway/nats-api/service.ts';
import { eventually } from '../../../src/kit/testkit/eventually.ts';
import { StreamRig } from '../streams/stream-rig.ts';
import { EchoClient, grainBridge } from './echo-client.ts';

// The caller chooses the reply subject, but the gateway publishes the reply with its own permissions.
it('the gateway sends no reply to a subject of the JetStream API or of an actor', async (context) => {
  const rig = await StreamRig.start();
  context.after(() => rig.stop());
  const connection = rig.connection();
  await connection.ready();
  const clusters = new EchoClient();
  const bridge = grainBridge({ connection, clusters, logger: rig.logger });
  bridge.start();
  const service = new MicroService({ connection, id: 'one', version: '1.0.0', endpoints: () => [] });
  await connection.flush();
  await rig.publish('a', 'stored');

  const purge = '$JS.API.STREAM.PURGE.ORDERS';
  rig.client.publish('$SRV.PING', '', { reply: purge });
  rig.client.publish('grain.K.i.Echo', 'x', { reply: purge });
  rig.client.publish('grain.K.i.Fail', 'BAD_REQUEST', { reply: purge });
  rig.client.publish('grain.K.i.Echo', 'x', { reply: 'grain.K.victim.Echo' });
  rig.client.publish('grain.K.last.Echo', 'x');
  await eventually(() => assert.equal(clusters.tells.length, 1));
  assert.equal((await rig.client.request('grain.K.i.Echo', 'x')).headers, undefined);
  // Only the message without a reply subject and the request with a valid one reached an actor.
  assert.deepEqual(
    [...clusters.tells, ...clusters.calls].map((call) => 'identity' in call && call.identity),
    ['last', 'i'],
  );
  assert.equal((await rig.manager.streams.info('ORDERS')).state.messages, 1);
  assert.equal(rig.logger.lines.filter(({ message }) => message.includes('is not allowed (nats.inboxPrefixes)')).length, 1);
  await bridge.drain();
  await service.stop();
});
