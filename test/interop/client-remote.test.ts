import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { ConsulServer, eventually, Peer, skipWithout, TestProbe } from '../../src/kit/testkit/index.ts';
import { EncodedMessage, PID, Props, Terminated } from '../../src/member/actor/index.ts';
import { Cluster, type ClusterKind } from '../../src/member/cluster/index.ts';
import { consul } from '../../src/member/providers/consul/index.ts';
import { HELLO_TYPES, hello } from '../member/remote/nodes.ts';

const greeter: ClusterKind = {
  names: 'TsGreeter',
  create: ({ identity }) => ({
    receive: (ctx) => {
      if (!(ctx.message instanceof EncodedMessage)) return;
      const text = Buffer.from(`Hello from ${identity}`);
      ctx.respond(new EncodedMessage('hello.HelloResponse', Buffer.concat([Buffer.from([0x0a, text.length]), text])));
    },
  }),
};

describe('a C# client without a listener', { skip: skipWithout('csharp') }, () => {
  let server: ConsulServer;
  let clusters: Cluster[];
  let client: Peer;

  before(async () => {
    server = await ConsulServer.start();
    const join = async () => {
      const provider = consul({ url: server.url });
      const lookup = 'partition-activator';
      const cluster = new Cluster({ dialect: 'csharp', cluster: 'clients', provider, lookup, kinds: [greeter], types: HELLO_TYPES });
      await cluster.join();
      cluster.system.root.spawnNamed(
        Props.fromFunction((ctx) => {
          if (ctx.message instanceof EncodedMessage) ctx.respond(ctx.message);
        }),
        'echo',
      );
      return cluster;
    };
    clusters = [await join(), await join()];
    await eventually(() => clusters.every(({ members }) => members.length === 2));
    const flags = ['--lookup', 'activator', '--client', '--client-remote'];
    client = await Peer.start({ kind: 'csharp', cluster: 'clients', consulUrl: server.url, flags });
    await client.ready;
    await eventually(async () => (await client.call<{ members: unknown[] } | null>('members'))?.members.length === 2, {
      timeoutMs: 60_000,
    });
  });
  after(async () => {
    await client.stop();
    await Promise.all(clusters.map((cluster) => cluster.leave()));
    await server.stop();
  });
  const ask = async (address: string, name: string) => {
    const fields = { type: 'hello.HelloRequest', json: { name }, timeoutMs: 20_000 };
    return (await client.call<{ json: { name: string } }>('ask', { address, id: 'echo', ...fields })).json.name;
  };

  it('calls virtual actors on both members', async () => {
    for (let i = 0; i < 20; i++) {
      const answer = await client.call<{ json: { message: string } }>('request', {
        ...{ kind: 'TsGreeter', identity: `user-${i}`, type: 'hello.HelloRequest', json: { name: 'x' } },
        ...{ raw: true, timeoutMs: 20_000 },
      });
      assert.equal(answer.json.message, `Hello from user-${i}`);
    }
    const connected = clusters.filter(({ remote }) => remote.endpoints.some(({ address }) => address.startsWith('$client/')));
    assert.equal(connected.length, 2);
  });

  it('calls and watches actors by PID, and is notified if an actor does not exist', async () => {
    const [first] = clusters as [Cluster];
    assert.equal(await ask(first.address, 'one'), 'one');
    const answers = await Promise.all(Array.from({ length: 200 }, (_, i) => ask(first.address, `n${i}`)));
    assert.deepEqual(
      answers,
      answers.map((_, i) => `n${i}`),
    );
    const victim = first.system.root.spawnNamed(
      Props.fromFunction(() => {}),
      'victim',
    );
    await client.call('watch', { address: victim.address, id: 'victim' });
    await client.call('watch', { address: victim.address, id: 'never-was' });
    const whyEnded = async (id: string) => (await client.waitFor('terminated', (seen) => (seen['who'] as { id: string }).id === id))['why'];
    // The peer replies before its probe has sent a Watch message. The reply to the second one proves that the first one has arrived.
    assert.equal(await whyEnded('never-was'), 'NotFound');
    first.system.root.stop(victim);
    assert.equal(await whyEnded('victim'), 'Stopped');
    const nobody = { address: first.address, id: 'nobody', type: 'hello.HelloRequest', json: { name: 'x' }, timeoutMs: 20_000 };
    await assert.rejects(client.call('ask', nobody), /dead ?letter/i);
  });

  it('gets an error when it spawns an unknown kind', async () => {
    const { address } = clusters[0] as Cluster;
    const answer = await client.call<{ status: number }>('spawn', { address, kind: 'Nope', name: 'x', timeoutMs: 20_000 });
    assert.equal(answer.status, 2);
  });

  it('can be called and watched by members, directly and through its proxy, until it stops', async () => {
    const [first, second] = clusters as [Cluster, Cluster];
    await ask(first.address, 'connected');
    const { memberId } = await client.ready;
    const own = `$client/${memberId}`;
    for (const [asker, target] of [
      [first, new PID(own, 'echo')],
      [first, new PID(first.address, `${own}/echo`)],
      [second, new PID(first.address, `${own}/echo`)],
    ] as const) {
      const answer = await asker.system.root.requestAsync<EncodedMessage>(target, hello('ts'), { timeoutMs: 20_000 });
      assert.equal(answer.typeName, 'hello.HelloRequest');
    }
    const probe = new TestProbe(first.system);
    probe.watch(new PID(own, 'echo'));
    assert.deepEqual(client.errorLines, []);
    await client.kill9();
    assert.ok((await probe.expectMessage(Terminated)).who.equals(new PID(own, 'echo')));
    await eventually(() => clusters.every(({ remote }) => !remote.endpoints.some(({ address }) => address === own)));
  });
});
