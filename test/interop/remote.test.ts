import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { eventually, Peer, type PeerKind, skipWithout } from '../../src/kit/testkit/index.ts';
import { type EncodedMessage, PID, Props, Terminated, TerminatedReason } from '../../src/member/actor/index.ts';
import { csharp } from '../../src/member/dialects/csharp/index.ts';
import { go } from '../../src/member/dialects/go/index.ts';
import { HELLO_TYPES, hello, startNode } from '../member/remote/nodes.ts';

const peers: readonly { kind: PeerKind; form: 'S' | 'P'; traits: typeof csharp.envelope }[] = [
  { kind: 'csharp', form: 'S', traits: csharp.envelope },
  { kind: 'go-p', form: 'P', traits: go.envelope },
  { kind: 'go-p2', form: 'P', traits: go.envelope },
  { kind: 'go-s', form: 'S', traits: go.envelope },
];

for (const { kind, form, traits } of peers) {
  describe(`remote messages between protogate and a ${kind} node`, { skip: skipWithout(kind) }, () => {
    let peer: Peer;
    let address: string;
    let node: Awaited<ReturnType<typeof startNode>>;

    before(async () => {
      peer = await Peer.start({ kind, consulUrl: 'none' });
      ({ address } = await peer.ready);
      node = await startNode({ peers: traits });
      node.remote.guard.declareTypes(HELLO_TYPES);
    });
    after(async () => {
      await node.stop();
      await peer.stop();
    });

    it(`we call its echo actor, and detect wire form ${form}`, async () => {
      const answer = (await node.system.root.requestAsync(new PID(address, 'echo'), hello('ts'), { timeoutMs: 30_000 })) as EncodedMessage;
      assert.equal(answer.typeName, 'hello.HelloRequest');
      assert.deepEqual(Buffer.from(answer.data), Buffer.from(hello('ts').data));
      assert.equal(node.remote.endpoints.find((endpoint) => endpoint.address === address)?.form, form);
    });

    it('the node calls our echo actor', async () => {
      const answer = await peer.call<{ json: { name: string } }>('ask', {
        address: node.system.address,
        id: 'echo',
        type: 'hello.HelloRequest',
        json: { name: kind },
      });
      assert.equal(answer.json.name, kind);
    });

    it('2,000 concurrent requests get the right replies', async () => {
      const target = new PID(address, 'echo');
      const answers = await Promise.all(
        Array.from({ length: 2000 }, (_, i) => node.system.root.requestAsync(target, hello(`n${i}`), { timeoutMs: 60_000 })),
      );
      for (const [i, answer] of answers.entries()) assert.equal(Buffer.from((answer as EncodedMessage).data).toString('utf8', 2), `n${i}`);
    });

    it('we get DEAD_LETTER for a missing actor', async () => {
      // Dead letters of Go with form P do not name their target.
      const error = { code: 'DEAD_LETTER', outcome: form === 'P' ? 'unknown' : 'not-applied' };
      await assert.rejects(node.system.root.requestAsync(new PID(address, 'nobody-here'), hello('x')), error);
    });

    it('the node gets a dead letter for a missing actor', async () => {
      await assert.rejects(
        peer.call('ask', {
          address: node.system.address,
          id: 'nobody-here',
          type: 'hello.HelloRequest',
          json: { name: 'x' },
          timeoutMs: 20_000,
        }),
        /dead ?letter/i,
      );
    });

    it('we get Terminated with NotFound when we watch a missing actor', async () => {
      const seen: Terminated[] = [];
      const missing = new PID(address, 'never-was');
      node.system.root.spawn(
        Props.fromFunction((ctx) => {
          if (ctx.message instanceof Terminated) seen.push(ctx.message);
          else if (seen.length === 0 && ctx.message !== undefined && (ctx.message as object).constructor.name === 'Started')
            ctx.watch(missing);
        }),
      );
      await eventually(() => seen.length > 0);
      assert.ok(seen[0]?.who.equals(missing));
      assert.equal(seen[0]?.why, TerminatedReason.NotFound);
    });

    it('the node gets Terminated when an actor that it watches here stops', async () => {
      const victim = node.system.root.spawnNamed(
        Props.fromFunction(() => {}),
        `victim-of-${kind}`,
      );
      const ended = (id: string) => peer.waitFor('terminated', (seen) => (seen['who'] as { id: string }).id === id);
      for (const id of [victim.id, 'never-was']) await peer.call('watch', { address: victim.address, id });
      // The peer replies before its probe has sent a Watch message. The reply to the second one proves that the first one has arrived.
      await ended('never-was');
      await node.system.root.stopAsync(victim);
      assert.equal((await ended(victim.id))['why'], 'Stopped');
    });

    it('we get Terminated with AddressTerminated when a node is killed, and calls to it fail', async () => {
      const killed = await Peer.start({ kind, consulUrl: 'none' });
      const { address: killedAddress } = await killed.ready;
      const seen: Terminated[] = [];
      node.system.root.spawn(
        Props.fromFunction((ctx) => {
          if (ctx.message instanceof Terminated) seen.push(ctx.message);
          else if ((ctx.message as object).constructor.name === 'Started') ctx.watch(new PID(killedAddress, 'probe'));
        }),
      );
      await node.system.root.requestAsync(new PID(killedAddress, 'echo'), hello('alive'));
      await killed.kill9();
      await eventually(() => seen.length > 0, { timeoutMs: 60_000 });
      assert.equal(seen[0]?.why, TerminatedReason.AddressTerminated);
      await assert.rejects(node.system.root.requestAsync(new PID(killedAddress, 'echo'), hello('x'), { timeoutMs: 20_000 }));
    });

    it('the node still runs and logged no error', async () => {
      assert.ok(peer.process.running);
      assert.deepEqual(peer.errorLines, []);
    });
  });
}
