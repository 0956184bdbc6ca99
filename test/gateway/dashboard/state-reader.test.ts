import assert from 'node:assert/strict';
import { it, type TestContext } from 'node:test';
import { StateReader, type StateReaderOptions } from '../../../src/gateway/dashboard/state-reader.ts';

const MEMBERS = 20;

/** A reader for a cluster in which each member hosts one kind. Creating a state takes 100 ms. */
function open(t: TestContext) {
  const clock = { now: 0, lookups: 0 };
  t.mock.method(performance, 'now', () => clock.now);
  const members = Array.from({ length: MEMBERS }, (_, i) => ({ id: `${i}`, host: 'h', port: i, kinds: [`K${i}`] }));
  const newsOf = (id: string) => {
    const getOwnPropertyDescriptor = (counts: object, kind: string) => {
      clock.lookups++;
      return Object.getOwnPropertyDescriptor(counts, kind);
    };
    return { blocked: [], actorCount: new Proxy({ [`K${id}`]: 7 }, { getOwnPropertyDescriptor }) };
  };
  const cluster = { members, newsOf, remote: { endpoints: [] }, silentMembers: [], topology: { hash: 1n } };
  const kinds = () => {
    clock.now += 100;
    return members.map(({ port }) => ({ kind: `K${port}`, membership: 'm', members: [`h:${port}`], offeredIn: [], methods: [] }));
  };
  const options = {
    ...{ config: {}, originOf: undefined, status: () => ({ memberships: {} }), doctor: async () => ({}), nats: () => undefined },
    ...{ metrics: { inFlight: 0, byMethod: [] } },
    memberships: [{ name: 'm', dialect: { name: 'csharp' }, cluster, watch: () => () => {} }],
    catalog: { kinds, members: () => [] },
  };
  return { clock, reader: new StateReader(options as unknown as StateReaderOptions) };
}

it('counts the actors of a kind only on its hosts, because there can be thousands of members and kinds', async (t) => {
  const { clock, reader } = open(t);
  const { kinds } = await reader.read();
  assert.deepEqual([kinds[3]?.activations, kinds.length, clock.lookups], [{ 'h:3': 7 }, MEMBERS, MEMBERS]);
});

it('creates states in at most a twentieth of the time', async (t) => {
  const { clock, reader } = open(t);
  const first = await reader.read();
  clock.now += 1900;
  assert.equal(await reader.read(), first);
  clock.now += 101;
  assert.notEqual(await reader.read(), first);
});
