import assert from 'node:assert/strict';
import { after, before, type TestContext, test } from 'node:test';
import { ConsulServer } from '../../../src/kit/testkit/consul.ts';
import { eventually } from '../../../src/kit/testkit/eventually.ts';
import { availablePeers, Peer, type PeerOptions, skipWithout } from '../../../src/kit/testkit/peer.ts';

const languages = { csharp: 'csharp', 'go-old': 'go', 'go-p': 'go', 'go-p2': 'go', 'go-s': 'go' };
let consul: ConsulServer;

before(async () => {
  consul = await ConsulServer.start();
});
after(() => consul.stop());

async function start(t: TestContext, options: Partial<PeerOptions> & Pick<PeerOptions, 'kind'>): Promise<Peer> {
  const peer = await Peer.start({ consulUrl: consul.url, ...options });
  t.after(() => peer.kill9());
  return peer;
}

for (const kind of Object.keys(languages) as (keyof typeof languages)[]) {
  test(`${kind} peer joins, calls its own Hello grain, reports errors, and leaves`, { skip: skipWithout(kind) }, async (t) => {
    const peer = await start(t, { kind, cluster: `self-${kind}`, kinds: ['Hello'] });
    const { memberId, address } = await peer.ready;
    const topology = await peer.waitFor('topology', (event) => JSON.stringify(event['members']).includes(memberId));
    assert.equal((topology['members'] as unknown[]).length, 1, address);

    const hello = { kind: 'Hello', identity: 'roger', type: 'hello.HelloRequest', json: { name: 'Roger' }, timeoutMs: 5000 };
    // Go publishes the topology before its lookup knows it.
    const reply = await eventually(() => peer.call<{ type: string; json: { message: string } }>('request', hello));
    assert.equal(reply.type, 'hello.HelloResponse');
    assert.match(reply.json.message, new RegExp(`^Hello Roger from ${languages[kind]}`));

    await assert.rejects(peer.call('no-such-op'), /no-such-op/);
    assert.deepEqual(await peer.stop(), { code: 0, signal: null });
    await assert.rejects(peer.call('state'), /ended/);
  });
}

test('ready rejects if the peer cannot start', { skip: skipWithout('csharp') }, async (t) => {
  const peer = await start(t, { kind: 'csharp', flags: ['--advertise', 'nonsense'] });
  await assert.rejects(peer.ready, /csharp peer/);
});

test('waitFor returns past events, or only events after a mark, and rejects when the peer exits', {
  skip: skipWithout('csharp'),
}, async (t) => {
  const peer = await start(t, { kind: 'csharp', consulUrl: 'none' });
  await peer.ready;
  assert.equal((await peer.waitFor('ready')).event, 'ready');
  await assert.rejects(
    peer.waitFor('ready', () => true, { from: peer.mark, timeoutMs: 200 }),
    /within 200 ms/,
  );
  const next = peer.waitFor('ready', () => true, { from: peer.mark });
  await Promise.all([assert.rejects(next, /ended/), peer.crash()]);
});

test('availablePeers lists all kinds, with instructions for the missing ones', () => {
  assert.deepEqual(
    availablePeers()
      .map((peer) => peer.kind)
      .sort(),
    ['csharp', 'go-p', 'go-p2', 'go-s'],
  );
  for (const { absent } of availablePeers()) assert.ok(absent === undefined || /PROTOGATE_PEERS|build\.sh/.test(absent));
});
