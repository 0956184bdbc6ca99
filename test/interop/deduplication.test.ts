import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { ProtogateError } from '../../src/common/errors.ts';
import { deferred } from '../../src/common/waiting.ts';
import { ConsulServer, eventually, Peer, skipWithout } from '../../src/kit/testkit/index.ts';
import type { ActorProcess } from '../../src/member/actor/actor-process.ts';
import { type Context, EncodedMessage, type PID, Stopping } from '../../src/member/actor/index.ts';
import { Activations } from '../../src/member/cluster/activations/activations.ts';
import { Cluster, type ClusterKind } from '../../src/member/cluster/index.ts';
import { consul } from '../../src/member/providers/consul/index.ts';
import { MemoryStore, StoredState } from '../../src/member/state/index.ts';
import { MemoryLogger } from '../member/actor/support.ts';

const TIMEOUT = { timeoutMs: 60_000 };
const answer = new EncodedMessage('hello.HelloResponse', Buffer.from('\n\x04done'));

/** An actor that records the senders of its requests and never replies. */
class SilentActor {
  readonly senders: PID[] = [];
  readonly kind: ClusterKind;

  constructor(names: string, options: Pick<ClusterKind, 'deduplicationWindowMs'> = {}) {
    const receive = ({ message, sender }: Context) =>
      void (message instanceof EncodedMessage && sender !== undefined && this.senders.push(sender));
    this.kind = { names, create: () => ({ receive }), ...options };
  }
}

/** Stores two steps for each call, and replies with all steps. */
class Steps {
  readonly store = new MemoryStore();
  /** The identities whose method has begun, once for each time. */
  readonly runs: string[] = [];
  /** Runs between the two steps. */
  between: (identity: string, ctx: Context) => unknown = () => {};
  stopping: () => unknown = () => {};

  kind = (names = 'Steps'): ClusterKind => ({
    names,
    types: ['hello.HelloRequest', answer.typeName],
    create: (init) => {
      const state = new StoredState(init, { store: this.store, initial: '' });
      return {
        receive: async (ctx) => {
          if (ctx.message instanceof Stopping) await this.stopping();
          if (!(ctx.message instanceof EncodedMessage)) return;
          this.runs.push(init.identity);
          await state.save(`${state.value}1`);
          await this.between(init.identity, ctx);
          await state.save(`${state.value}2`);
          ctx.respond(new EncodedMessage(answer.typeName, Buffer.from(`\n${String.fromCharCode(state.value.length)}${state.value}`)));
        },
      };
    },
  });

  /** Makes the activation outdated, as the write of another activation does. Only the first time for each identity. */
  async overtake(identity: string): Promise<void> {
    if (this.runs.filter((each) => each === identity).length > 1) return;
    const key = { kind: 'Steps', identity };
    const { state, version } = (await this.store.load(key))!;
    await this.store.save(key, state, version);
  }
}

async function request(peer: Peer, kind: string, identity: string, more = {}): Promise<string> {
  const fields = { kind, identity, type: 'hello.HelloRequest', json: { name: 'x' }, raw: true, timeoutMs: 60_000, ...more };
  return (await peer.call<{ json: { message: string } }>('request', fields, 60_000)).json.message;
}

describe('a request that a C# caller repeats after 5 s without a reply', { skip: skipWithout('csharp'), concurrency: true }, () => {
  const plain = new SilentActor('Plain');
  const once = new SilentActor('Once', { deduplicationWindowMs: 60_000 });
  const [steps, failing] = [new Steps(), new Steps()];
  const logger = new MemoryLogger();
  let server: ConsulServer;
  let peer: Peer;
  let cluster: Cluster;

  const ask = (kind: string) => request(peer, kind, 'Roger');

  before(async () => {
    server = await ConsulServer.start();
    const flags = ['--lookup', 'activator'];
    peer = await Peer.start({ kind: 'csharp', cluster: 'dedup', consulUrl: server.url, kinds: ['Hello'], flags });
    await peer.ready;
    const provider = consul({ url: server.url });
    cluster = new Cluster({
      dialect: 'csharp',
      cluster: 'dedup',
      provider,
      kinds: [plain.kind, once.kind, steps.kind(), failing.kind('Failing')],
      logger,
    });
    await cluster.join();
    await eventually(async () => (await peer.call<{ members: unknown[] }>('members')).members.length === 2, TIMEOUT);
  });
  after(async () => {
    await cluster.leave();
    await peer.stop();
    await server.stop();
  });

  it('is processed twice, unless the kind sets deduplicationWindowMs', async () => {
    const [toPlain, toOnce] = [ask('Plain'), ask('Once')];
    await eventually(() => plain.senders.length === 2, TIMEOUT);
    const [first, second] = plain.senders as [PID, PID];
    assert.deepEqual([second, second.requestId], [first, first.requestId], 'same sender and same request id');
    await eventually(() => logger.lines.some(({ message }) => message === 'dropped a duplicate request'), TIMEOUT);
    assert.equal(once.senders.length, 1);
    for (const sender of [first, once.senders[0] as PID]) cluster.system.root.send(sender, answer);
    assert.deepEqual(await Promise.all([toPlain, toOnce]), ['done', 'done']);
  });

  it('is applied once by an actor with stored state, also if the activation ends with a conflict', async () => {
    let sendLateCopy = () => {};
    steps.between = async (identity, { self, messageOrEnvelope }) => {
      const runs = steps.runs.filter((each) => each === identity).length;
      // A copy arrives for the activation that has ended, while the next one handles the call.
      if (identity === 'conflict' && runs === 1) sendLateCopy = () => cluster.system.root.send(self, messageOrEnvelope);
      if (identity === 'conflict' && runs === 2) sendLateCopy();
      if (runs > 1) return;
      const { cell } = cluster.system.registry.get(self) as ActorProcess;
      if (identity !== 'conflict') await eventually(() => cell!.mailbox.length > 0, TIMEOUT);
      if (identity !== 'slow') await steps.overtake(identity);
    };
    // The second call shows that the first one was applied once, and that an equal call is not taken for a repetition.
    const twice = async (identity: string) => [await request(peer, 'Steps', identity), await request(peer, 'Steps', identity)];
    for (const replies of await Promise.all(['slow', 'conflict', 'slow conflict'].map(twice))) assert.deepEqual(replies, ['12', '1212']);
  });

  it('is applied at most once if it waits in an activation that ends after a failed write', async (t) => {
    const lookup = deferred();
    const { afterStop } = Activations.prototype;
    t.mock.method(Activations.prototype, 'afterStop', function (this: Activations, identity: string, kind: string, then: () => void) {
      const waits = afterStop.call(this, identity, kind, then);
      if (waits && kind === 'Failing') lookup.resolve();
      return waits;
    });
    // The activation ends while C# looks up the actor for the repetition.
    failing.stopping = () => lookup.promise;
    failing.between = async (_, { self }) => {
      if (failing.runs.length > 1) return;
      const { cell } = cluster.system.registry.get(self) as ActorProcess;
      await eventually(() => cell!.mailbox.length > 0, TIMEOUT);
      t.mock.method(failing.store, 'save', () => Promise.reject(new ProtogateError('UNREACHABLE', 'no leader')), { times: 1 });
    };
    const fields = { kind: 'Failing', identity: 'a', type: 'hello.HelloRequest', json: { name: 'x' }, raw: true, timeoutMs: 60_000 };
    const call = () => peer.call<object>('request', fields, 60_000).then(JSON.stringify, String);
    // This call stores its first step, and its second write fails.
    const first = call();
    await eventually(() => failing.runs.length === 1, TIMEOUT);
    const replies = await Promise.all([first, call()]);
    assert.match(await request(peer, 'Failing', 'a'), /^1(12)?12$/);
    for (const reply of replies) assert.match(reply, /no leader/);
  });
});

describe('a call from Go to an actor with stored state', { skip: skipWithout('go-s') }, () => {
  const steps = new Steps();
  let server: ConsulServer;
  let peer: Peer;
  let cluster: Cluster;

  before(async () => {
    server = await ConsulServer.start();
    cluster = new Cluster({
      dialect: 'go',
      cluster: 'steps',
      provider: consul({ url: server.url }),
      kinds: [steps.kind()],
      logger: new MemoryLogger(),
    });
    await cluster.join();
    peer = await Peer.start({ kind: 'go-s', cluster: 'steps', consulUrl: server.url, flags: ['--ttl', '15s'] });
    await peer.ready;
    await eventually(async () => (await peer.call('where', { kind: 'Steps', identity: 'first' })) !== null, TIMEOUT);
  });
  after(async () => {
    await peer.kill9();
    await cluster.leave();
    await server.stop();
  });

  it('is applied once if the activation ends with a conflict', async () => {
    steps.between = (identity) => steps.overtake(identity);
    assert.deepEqual([await request(peer, 'Steps', 'a'), await request(peer, 'Steps', 'a')], ['12', '1212']);
  });

  it('can have an Idempotency-Key', async () => {
    steps.between = () => {};
    for (const _ of [1, 2]) assert.equal(await request(peer, 'Steps', 'b', { key: 'k' }), '12');
  });
});
