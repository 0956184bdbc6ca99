import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { eventually, Peer, type PeerKind, skipWithout, TestProbe } from '../../src/kit/testkit/index.ts';
import { EncodedMessage, PID, Props, Terminated, TerminatedReason } from '../../src/member/actor/index.ts';
import { csharp } from '../../src/member/dialects/csharp/index.ts';
import { go } from '../../src/member/dialects/go/index.ts';
import { HELLO_TYPES, hello, startNode } from '../member/remote/nodes.ts';

interface PeerSpawned {
  readonly status: number;
  readonly pid: { readonly address: string; readonly id: string } | null;
}

/** Status codes by generation (remote.md §8). */
const peers: readonly { kind: PeerKind; traits: typeof csharp.envelope; nameExists: number; failed: number; idOf(name: string): string }[] =
  [
    { kind: 'csharp', traits: csharp.envelope, nameExists: 1, failed: 2, idOf: (name) => name },
    { kind: 'go-p', traits: go.envelope, nameExists: 3, failed: 4, idOf: (name) => `activator/Remote$${name}` },
    { kind: 'go-s', traits: go.envelope, nameExists: 3, failed: 4, idOf: (name) => `activator/Remote$${name}` },
  ];
const TIMEOUT_MS = 20_000;

for (const { kind, traits, nameExists, failed, idOf } of peers) {
  describe(`remote spawning with a ${kind} node`, { skip: skipWithout(kind) }, () => {
    let peer: Peer;
    let address: string;
    let node: Awaited<ReturnType<typeof startNode>>;
    let spawnedHere = 0;

    before(async () => {
      peer = await Peer.start({ kind, consulUrl: 'none' });
      ({ address } = await peer.ready);
      node = await startNode({
        peers: traits,
        kinds: {
          TsEcho: Props.fromProducer(() => {
            spawnedHere++;
            return { receive: (ctx) => (ctx.message instanceof EncodedMessage ? ctx.respond(ctx.message) : undefined) };
          }),
          TsFailing: Props.fromProducer(() => {
            throw new Error('this producer always fails');
          }),
        },
      });
      node.remote.guard.declareTypes(HELLO_TYPES);
      node.remote.guard.declareKinds(address, ['echo']);
    });
    after(async () => {
      await node.stop();
      await peer.stop();
    });

    const spawnInNode = (name = '') => node.remote.spawn(address, 'echo', { name, timeoutMs: TIMEOUT_MS });
    const spawnHere = (spawned: string, name = '') =>
      peer.call<PeerSpawned>('spawn', { address: node.system.address, kind: spawned, name, timeoutMs: TIMEOUT_MS });
    const callEcho = async (pid: { address: string; id: string }) => {
      const fields = { type: 'hello.HelloRequest', json: { name: kind }, timeoutMs: TIMEOUT_MS };
      return (await peer.call<{ json: { name: string } }>('ask', { address: pid.address, id: pid.id, ...fields })).json.name;
    };

    it('we spawn an actor in the node, call it, watch it and stop it', async () => {
      const { pid, status } = await spawnInNode('bob');
      assert.deepEqual([pid, status], [new PID(address, idOf('bob')), 'OK']);
      const answer = (await node.system.root.requestAsync(pid, hello('x'), { timeoutMs: TIMEOUT_MS })) as EncodedMessage;
      assert.equal(answer.typeName, 'hello.HelloRequest');
      assert.deepEqual(await spawnInNode('bob'), { pid, status: 'NAME_EXISTS' });

      const probe = new TestProbe(node.system);
      const { pid: nameless } = await spawnInNode();
      probe.watch(nameless);
      await node.system.root.requestAsync(nameless, hello('x'), { timeoutMs: TIMEOUT_MS });
      node.system.root.stop(nameless);
      const terminated = await probe.expectMessage(Terminated);
      assert.ok(terminated.who.equals(nameless));
      assert.equal(terminated.why, TerminatedReason.Stopped);
    });

    it('we get an error for a kind that the node does not have', async () => {
      if (kind === 'csharp') {
        await assert.rejects(node.remote.spawn(address, 'Nope', { timeoutMs: 1000 }), { code: 'TIMEOUT', message: /registered/ });
      } else {
        await assert.rejects(node.remote.spawn(address, 'Nope', { timeoutMs: TIMEOUT_MS }), { code: 'WIRE_REFUSED' });
      }
      const answer = await node.system.root.requestAsync(new PID(address, idOf('bob')), hello('x'), { timeoutMs: TIMEOUT_MS });
      assert.ok(answer instanceof EncodedMessage, 'the actor from the previous test still runs');
    });

    it('the node spawns actors here, with and without a name', async () => {
      const { status, pid } = await spawnHere('TsEcho', 'carl');
      assert.deepEqual([status, pid], [0, { address: node.system.address, id: idOf('carl') }]);
      assert.equal(await callEcho(pid as { address: string; id: string }), kind);
      const nameless = await spawnHere('TsEcho');
      assert.equal(nameless.status, 0);
      assert.equal(await callEcho(nameless.pid as { address: string; id: string }), kind);
      assert.equal(spawnedHere, 2);
    });

    it('the node gets its own status codes for a used name, an unknown kind and a producer that throws', async () => {
      const { status, pid } = await spawnHere('TsEcho', 'carl');
      assert.deepEqual([status, pid?.id], [nameExists, idOf('carl')]);
      assert.equal((await spawnHere('Nope', 'x')).status, failed);
      assert.equal((await spawnHere('TsFailing', 'f')).status, failed);
      assert.equal((await spawnHere('TsFailing', 'f')).status, failed, 'the name is free again');
      assert.equal((await spawnHere('TsEcho', 'dora')).status, 0);
    });

    it('the node gets Terminated when an actor that it spawned here stops', async () => {
      const pid = { address: node.system.address, id: idOf('dora') };
      const { envelopesReceived } = node.remote.stats;
      await peer.call('watch', pid);
      // The peer replies before its probe has sent the Watch message.
      await eventually(() => node.remote.stats.envelopesReceived > envelopesReceived, { timeoutMs: TIMEOUT_MS });
      await callEcho(pid);
      await peer.call('kill', pid);
      const event = await peer.waitFor('terminated', (seen) => (seen['who'] as { id: string }).id === pid.id);
      assert.equal(event['why'], 'Stopped');
      assert.equal((await spawnHere('TsEcho', 'dora')).status, 0);
    });

    it('the node still runs and logged no unexpected error', () => {
      assert.ok(peer.process.running);
      // C# logs an error for a used name and for an unknown kind.
      const expected = kind === 'csharp' ? /the name 'bob' already exists|Nope/ : /^$/;
      assert.deepEqual(
        peer.errorLines.filter((line) => !expected.test(line)),
        [],
      );
    });
  });
}
