// The identity lookup `partition` of Go libraries until 2023 (cluster.md §4.6).

import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { CounterClient } from '../../demo/gen/hello_grain.ts';
import { eventually, type Peer, skipWithout } from '../../src/kit/testkit/index.ts';
import { counter, slow } from '../gateway/demo-kinds.ts';
import { Rig } from '../gateway/rig.ts';
import { addressesIn, PATIENCE, type Reply } from './hybrid-system.ts';

describe('Go members with the lookup partition', { skip: skipWithout('go-old') }, () => {
  let rig: Rig;
  let peers: readonly Peer[];

  before(async () => {
    rig = await Rig.start();
    peers = await Promise.all([start('old'), start('old')]);
    await haveMembers(2);
  });
  after(() => rig.close());

  const start = (cluster: string) => rig.peer('go-old', cluster, { kinds: ['Counter'], flags: ['--ttl', '15s', '--lookup', 'partition'] });
  const haveMembers = (count: number) =>
    eventually(async () => (await Promise.all(peers.map(addressesIn))).every(({ length }) => length === count), PATIENCE);
  const call = async (peer: Peer, kind: string, identity: string, type: string, json: object) =>
    (await peer.call<Reply>('request', { kind, identity, type: `hello.${type}`, json, timeoutMs: 30_000 }, 60_000)).json;

  /** Each caller adds 1 to the same actors, and each is the first for some. A second activation would count on its own. */
  async function assertOneActivation(prefix: string, ...members: Parameters<typeof CounterClient.of>[0][]) {
    const callers = [
      ...members.map((member) => async (id: string) => (await CounterClient.of(member, id).increment({ delta: 1n })).value),
      ...peers.map((peer) => async (id: string) => ((await call(peer, 'Counter', id, 'Add', { delta: 1 })) as { value: string }).value),
    ];
    for (let i = 0; i < 30; i++)
      for (let n = 0; n < callers.length; n++)
        assert.equal(Number(await callers[(i + n) % callers.length]!(`${i}-${prefix}`)), n + 1, `${i}-${prefix}`);
  }

  it('share their activations with a client', async () => {
    const client = await rig.join('old', { role: 'client', types: ['hello.Add'] });
    await assertOneActivation('client', client);
    assert.equal(client.lookup, 'partition');
  });

  it('call the kinds of a member, and share their activations with it', async () => {
    const member = await rig.join('old', { kinds: [slow], replies: 'envelope', types: ['hello.Add'] });
    await haveMembers(3);
    await eventually(() => member.members.length === 3, PATIENCE);
    for (const peer of peers) assert.deepEqual(await call(peer, 'Slow', 'a', 'SleepRequest', {}), {});
    await assertOneActivation('member', member);
  });

  it('make members leave that started first with another lookup, or with one of their kinds', async () => {
    const reasons: string[] = [];
    const join = (options = {}) => rig.join('late', { ...options, onEvicted: (reason) => void reasons.push(reason) });
    const first = await join();
    await join();
    await eventually(() => first.members.length === 2, PATIENCE);
    const sharing = { cluster: 'shared', lookup: 'partition', kinds: [counter] };
    await join(sharing);
    await Promise.all([start('late'), start('shared')]);
    await eventually(() => assert.match(String(reasons), /also host the kind Counter/), PATIENCE);
    await eventually(() => assert.equal(reasons.filter((reason) => /lookup partition, not disthash/.test(reason)).length, 2), PATIENCE);
  });

  it('refuse a member with disthash, or with one of their kinds', async () => {
    await assert.rejects(rig.join('old', { kinds: [counter] }), { code: 'CONFIG_INVALID', message: /also host the kind Counter/ });
    await assert.rejects(rig.join('old', { lookup: 'disthash' }), { code: 'CONFIG_INVALID', message: /lookup partition, not disthash/ });
  });
});
