// @slow

import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { HelloClient, HelloGrainBase } from '../../../../demo/gen/hello_grain.ts';
import type { HelloRequest } from '../../../../demo/gen/hello_pb.ts';
import type { ProtogateError } from '../../../../src/common/errors.ts';
import { silentLogger } from '../../../../src/common/logger.ts';
import { type Deferred, deferred } from '../../../../src/common/waiting.ts';
import { eventually } from '../../../../src/kit/testkit/index.ts';
import { type Context, EncodedMessage, PID, Props, Stopping } from '../../../../src/member/actor/index.ts';
import { Cluster, type ClusterKind, type Member, type ProviderFactory, type ProviderStart } from '../../../../src/member/cluster/index.ts';
import { dialects } from '../../../../src/member/dialects/index.ts';
import { hello } from '../../remote/nodes.ts';

const TOO_LARGE_BYTES = 5 * 1024 * 1024;

class LargeReplyGrain extends HelloGrainBase {
  sayHello({ name }: HelloRequest) {
    return { message: name === 'large' ? 'x'.repeat(TOO_LARGE_BYTES) : name };
  }
}

/** The next call of a ReentrantGrain resolves `started`, and then waits for `end`. */
let held: { readonly started: Deferred; readonly end: Deferred } | undefined;

class ReentrantGrain extends HelloGrainBase {
  static override readonly kindNames = 'Reentrant';
  static override readonly reentrant = true;
  async sayHello() {
    held?.started.resolve();
    await (held?.end.promise ?? nextTurn());
    return { message: 'x'.repeat(TOO_LARGE_BYTES) };
  }
}

const TOO_LARGE = new EncodedMessage('hello.HelloResponse', Buffer.alloc(TOO_LARGE_BYTES));

/** Actors without methods. The identity selects the reply. */
const REPLIES: Readonly<Record<string, (ctx: Context) => void>> = {
  large: (ctx) => ctx.respond(TOO_LARGE),
  /** A type that Go peers may not know. */
  unknown: (ctx) => ctx.respond(new EncodedMessage('secret.Type', new Uint8Array())),
  unregistered: (ctx) => ctx.respond({ some: 'object' }),
  late: ({ sender, system }) => void nextTurn().then(() => system.root.send(sender!, TOO_LARGE)),
  stopping: (ctx) => ctx.stop(ctx.self),
};

const plain: ClusterKind = {
  names: 'Plain',
  create: ({ identity }) => {
    let caller: PID | undefined;
    return {
      receive(ctx) {
        if (ctx.message instanceof Stopping && caller !== undefined) ctx.send(caller, TOO_LARGE);
        if (!(ctx.message instanceof EncodedMessage)) return;
        if (identity === 'stopping') caller = ctx.sender;
        REPLIES[identity]?.(ctx);
      },
    };
  },
};

for (const name of ['csharp', 'go'] as const) {
  describe(`a reply that cannot be sent, ${name}`, () => {
    const { grain } = dialects[name];
    const members: Member[] = [];
    const watchers: ProviderStart['onMembers'][] = [];
    const provider: ProviderFactory = () => ({
      startMember: async ({ self, onMembers }) => {
        members.push(self);
        watchers.push(onMembers);
        for (const tell of watchers) tell([...members]);
      },
      deregister: async () => {},
      close: async () => {},
    });
    const logged: { peer?: string; err?: ProtogateError }[] = [];
    const logger = { ...silentLogger, warn: (fields: object) => void logged.push(fields), child: () => logger };
    let host: Cluster;
    let caller: Cluster;

    before(async () => {
      const options = { dialect: name, cluster: 'test', provider, types: ['hello.HelloRequest'] };
      host = new Cluster({ ...options, logger, kinds: [LargeReplyGrain.kind, ReentrantGrain.kind, plain] });
      caller = new Cluster(options);
      await host.join();
      await caller.join();
    });
    after(() => Promise.all([caller.leave(), host.leave()]));

    it('fails the call of a typed client immediately with the reason, and is logged', async () => {
      const client = HelloClient.of(caller, 'Roger', { timeoutMs: 60_000 });
      await assert.rejects(client.sayHello({ name: 'large' }), {
        code: 'GRAIN_FAILED',
        reason: 'TOO_LARGE',
        message: /^TOO_LARGE: the reply cannot be sent: hello\.HelloResponse needs 5\d{6} bytes, but peers accept at most 4\d{6}/,
      });
      assert.deepEqual(
        logged.map(({ peer, err }) => [peer, err?.code]),
        [[caller.address, 'TOO_LARGE']],
      );
      assert.equal((await client.sayHello({ name: 'small' })).message, 'small', 'the grain keeps running');
    });

    const errorOf = async (identity: string, kind = 'Plain', message = hello('x')) => {
      const answer = (await caller.request(identity, kind, message, { timeoutMs: 60_000 })) as EncodedMessage;
      const reply = grain.readReply(answer.typeName, answer.data);
      assert.ok('error' in reply);
      return reply.error;
    };

    it('fails a request to an actor that is not a generated grain', async () => {
      assert.equal((await errorOf('large')).reason, 'TOO_LARGE');
      assert.equal((await errorOf('unregistered')).reason, 'WIRE_REFUSED');
    });

    it('fails a request if the type of the reply could harm the caller', {
      skip: name === 'csharp' && 'C# nodes accept all types',
    }, async () => {
      const { reason, message } = await errorOf('unknown');
      assert.deepEqual([reason, /secret\.Type/.test(message)], ['WIRE_REFUSED', true]);
    });

    it('fails a request even if the reply is sent later, by the root context, or while the actor stops', async () => {
      assert.equal((await errorOf('late')).reason, 'TOO_LARGE');
      assert.equal((await errorOf('stopping')).reason, 'TOO_LARGE');
    });

    it('fails the call of a reentrant grain, also if the grain stops before the method ends', async () => {
      const call = grain.encodeCall(0, '', new Uint8Array());
      assert.equal((await errorOf('Roger', 'Reentrant', call)).reason, 'TOO_LARGE');
      const [started, end] = [deferred(), deferred()];
      held = { started, end };
      const pending = errorOf('Roger', 'Reentrant', call);
      const { pid } = await host.get('Roger', 'Reentrant');
      await started.promise;
      held = undefined;
      host.system.root.poison(pid!);
      // The actor handles the poison pill in the next turn.
      await nextTurn();
      await nextTurn();
      end.resolve();
      assert.equal((await pending).reason, 'TOO_LARGE');
    });

    it('causes no error for an actor that did not ask, or if the refused message is not a reply', async () => {
      const received: unknown[] = [];
      const actor = caller.system.root.spawn(Props.fromFunction(({ message }) => void received.push(message)));
      host.system.root.send(actor, TOO_LARGE);
      const future = caller.system.registry.requests.open((_error, reply) => received.push(reply));
      host.system.root.stop(future);
      host.system.root.poison(future);
      host.system.root.send(actor, hello('the end'));
      await eventually(() => received.length > 1);
      assert.deepEqual(
        received.map((message) => (message as object).constructor.name),
        ['Started', 'EncodedMessage'],
      );
      assert.equal((received[1] as EncodedMessage).typeName, 'hello.HelloRequest');
      caller.system.registry.requests.cancel(future);
    });

    it('causes one error, even if this error is refused too', () => {
      const before = host.remote.stats.refused;
      host.system.root.send(new PID(caller.address, 'future$1', 2 ** 32), TOO_LARGE);
      assert.equal(host.remote.stats.refused - before, 2);
    });

    it('is delivered if the caller is in the same process', async () => {
      const { message } = await HelloClient.of(host, 'Roger').sayHello({ name: 'large' });
      assert.equal(message.length, TOO_LARGE_BYTES);
    });
  });
}
