import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import type { NatsConnection } from 'nats';
import { availablePeers, eventually, type Peer, skipWithout } from '../../src/kit/testkit/index.ts';
import { Rig } from '../gateway/rig.ts';

const TIMEOUT = { timeoutMs: 120_000 };
const MESSAGES = 1000;
const IDENTITIES = 20;

describe('a JetStream stream', { concurrency: true }, () => {
  for (const { kind } of availablePeers(['csharp', 'go-p', 'go-s'])) {
    describe(`with a route to ${kind} actors`, { concurrency: 1, skip: skipWithout(kind) }, () => {
      let rig: Rig;
      let client: NatsConnection;
      let peers: Peer[];

      before(async () => {
        rig = await Rig.start({ jetStream: true });
        client = await rig.connect();
        await (await client.jetstreamManager()).streams.add({ name: 'VISITS', subjects: ['visits.*'] });
        const start = () => rig.peer(kind, 'visits', { kinds: ['Counter'] });
        peers = await Promise.all([start(), start()]);
        const gateway = await rig.gateway({
          memberships: [rig.membership('visits', { dialect: kind === 'csharp' ? 'csharp' : 'go' })],
          nats: {},
          streams: [
            {
              ...{ stream: 'VISITS', durable: 'counters', filter: 'visits.*', ordered: 'key', deadLetter: { stream: 'VISITS_DLQ' } },
              route: { kind: 'Counter', identity: '$1', method: 'Increment', contentType: 'application/json', timeout: '20s' },
            },
          ],
        });
        await eventually(() => gateway.clusters.members().length === 2, TIMEOUT);
      });
      after(() => rig.close());

      it(`delivers ${MESSAGES} messages to ${IDENTITIES} identities exactly once, with a restart of NATS in between`, async () => {
        const publish = (from: number, to: number) =>
          Promise.all(
            Array.from({ length: to - from }, (_, i) => client.jetstream().publish(`visits.${(from + i) % IDENTITIES}`, '{"delta":"1"}')),
          );
        const unprocessed = async () => {
          const { num_pending, num_ack_pending } = await (await client.jetstreamManager()).consumers.info('VISITS', 'counters');
          return num_pending + num_ack_pending;
        };
        await publish(0, MESSAGES / 2);
        await eventually(async () => (await unprocessed()) === 0, TIMEOUT);
        await client.close();
        await rig.server.restart();
        client = await rig.connect();
        await publish(MESSAGES / 2, MESSAGES);
        await eventually(async () => (await unprocessed()) === 0, TIMEOUT);
        const totals = Array.from({ length: IDENTITIES }, async (_, identity) => {
          const answer = await client.request(`grain.Counter.${identity}.Current`, '{}', { timeout: 30_000 });
          return answer.json<{ value: string }>().value;
        });
        assert.deepEqual(new Set(await Promise.all(totals)), new Set([String(MESSAGES / IDENTITIES)]));
        const deadLetters = await (await client.jetstreamManager()).streams.info('VISITS_DLQ');
        assert.equal(deadLetters.state.messages, 0);
        for (const peer of peers) assert.ok(peer.process.running);
      });
    });
  }
});
