// Regressions: failed, late or duplicate activations while members joined and left.

import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { ConsulServer, eventually, MemoryDirectory, MemoryNetwork } from '../../../../src/kit/testkit/index.ts';
import {
  ActorSystem,
  type Context,
  EncodedMessage,
  messageOf,
  PID,
  type Process,
  Started,
  Stopped,
} from '../../../../src/member/actor/index.ts';
import { Cluster, type ClusterInit, type ClusterKind } from '../../../../src/member/cluster/index.ts';
import { ActivationQuestions } from '../../../../src/member/dialects/activation.ts';
import { dialects, type PlacementReply } from '../../../../src/member/dialects/index.ts';
import { consul } from '../../../../src/member/providers/consul/index.ts';
import { elapse } from '../../../elapse.ts';

const { placement, names } = dialects.go;
const types = ['hello.HelloRequest', 'hello.HelloResponse'];
const empty = (name: string) => new EncodedMessage(`hello.${name}`, new Uint8Array());

describe('a member of a Go cluster', () => {
  let server: ConsulServer;
  const clusters: Cluster[] = [];
  const events: string[] = [];
  let release: (() => void) | undefined;

  /** Stops slowly, like an actor that saves its state. */
  const slowStop: ClusterKind = {
    names: 'SlowStop',
    types,
    create: ({ identity, cluster }: ClusterInit) => ({
      async receive({ message }: Context) {
        if (message instanceof Started) events.push(`${identity} started at ${cluster.address}`);
        if (!(message instanceof Stopped)) return;
        await elapse(identity.startsWith('slow') ? 2500 : 300, 'an actor that stops slowly');
        events.push(`${identity} stopped at ${cluster.address}`);
      },
    }),
  };
  /** Calls another actor before it replies. */
  const relay: ClusterKind = {
    names: 'Relay',
    types,
    create: ({ cluster }: ClusterInit) => ({
      async receive(ctx: Context) {
        if (!(ctx.message instanceof EncodedMessage)) return;
        await new Promise<void>((resolve) => {
          release = resolve;
        });
        ctx.respond(await cluster.request('x', 'Echo', ctx.message));
      },
    }),
  };
  const echo: ClusterKind = {
    names: 'Echo',
    types,
    create: () => ({ receive: (ctx) => ctx.sender && ctx.respond(empty('HelloResponse')) }),
  };

  const join = async (...kinds: ClusterKind[]) => {
    const cluster = new Cluster({ dialect: 'go', cluster: 'leaving', provider: consul({ url: server.url }), kinds, types });
    clusters.push(cluster);
    await cluster.join();
    return cluster;
  };
  /** Returns an identity of the kind that is active on `host`. */
  const identityAt = async (host: Cluster, kind: string, caller: Cluster, prefix = 'n') => {
    for (let i = 0; ; i++) if ((await caller.get(`${prefix}${i}`, kind)).pid?.address === host.address) return `${prefix}${i}`;
  };
  const requestActivation = async (caller: Cluster, address: string, identity: string, forwardedBy?: readonly string[]) => {
    const question = placement.request(identity, 'SlowStop', forwardedBy);
    return placement.readReply(await caller.system.root.requestAsync(new PID(address, names.placement), question));
  };

  before(async () => {
    server = await ConsulServer.start();
  });
  after(async () => {
    await Promise.all(clusters.map((cluster) => cluster.leave()));
    await server.stop();
  });

  it('forwards activation requests to the next owner while it leaves, after its own activation has stopped', async () => {
    const [leavingMember, nextOwner, caller] = [await join(slowStop), await join(slowStop), await join()];
    await eventually(() => clusters.every(({ members }) => members.length === 3));
    const identity = await identityAt(leavingMember, 'SlowStop', caller);
    const leaving = leavingMember.leave();
    const answer = await requestActivation(caller, leavingMember.address, identity);
    assert.equal((answer as { pid: PID }).pid.address, nextOwner.address);
    const oldActivation = ['started', 'stopped'].map((what) => `${identity} ${what} at ${leavingMember.address}`);
    const own = () => events.filter((event) => event.startsWith(`${identity} `));
    await eventually(() => assert.deepEqual(own(), [...oldActivation, `${identity} started at ${nextOwner.address}`]));
    // The number of times that a request is forwarded is limited.
    const many = Array.from({ length: 16 }, (_, i) => `10.0.0.${i}:1`);
    assert.deepEqual(await requestActivation(caller, leavingMember.address, identity, many), { failed: true } satisfies PlacementReply);
    await leaving;
  });

  it('forwards an activation request to the owner that its newer member list defines, unless this owner has forwarded the request', async () => {
    const [one, other] = [clusters[1] as Cluster, await join(slowStop)];
    const caller = clusters[2] as Cluster;
    await eventually(() => [one, other, caller].every(({ members }) => members.length === 3));
    const identity = await identityAt(other, 'SlowStop', caller);
    const [first, second] = [
      await requestActivation(caller, one.address, identity),
      await requestActivation(caller, one.address, identity, [other.address]),
    ];
    assert.deepEqual([(first as { pid: PID }).pid.address, (second as { pid: PID }).pid.address], [other.address, one.address]);
    clusters.splice(clusters.indexOf(other), 1);
    await other.leave();
  });

  it('does not forward activation requests to another leaving member', async () => {
    const [stays, caller] = [clusters[1] as Cluster, clusters[2] as Cluster];
    const leavingMembers = [await join(slowStop), await join(slowStop)];
    await eventually(() => [stays, caller, ...leavingMembers].every(({ members }) => members.length === 4));
    const nextOwners = dialects.go.ownership.selector(stays.members.filter(({ id }) => id !== leavingMembers[0]?.memberId));
    const movesToLeavingMember = (name: string) =>
      dialects.go.ownership.selector(stays.members).ownerOf(name, 'SlowStop') === leavingMembers[0]?.address &&
      nextOwners.ownerOf(name, 'SlowStop') === leavingMembers[1]?.address;
    const identity = Array.from({ length: 1000 }, (_, i) => `both-${i}`).find(movesToLeavingMember) as string;
    clusters.splice(clusters.indexOf(leavingMembers[0] as Cluster), 2);
    const leaving = Promise.all(leavingMembers.map((leavingMember) => leavingMember.leave()));
    for (const { address } of leavingMembers) {
      const answer = await requestActivation(caller, address, identity);
      assert.equal((answer as { pid?: PID }).pid?.address, stays.address);
    }
    await leaving;
  });

  it('replies to activation requests within three attempts while the old activation stops slowly', async () => {
    const [stays, caller, leavingMember] = [clusters[1] as Cluster, clusters[2] as Cluster, await join(slowStop)];
    await eventually(() => [stays, caller, leavingMember].every(({ members }) => members.length === 3));
    const identity = await identityAt(leavingMember, 'SlowStop', caller, 'slow');
    clusters.splice(clusters.indexOf(leavingMember), 1);
    const leaving = leavingMember.leave();
    const answers: (PlacementReply | undefined)[] = [];
    while (answers.length < 3 && !answers.some((answer) => answer && 'pid' in answer))
      answers.push(await requestActivation(caller, leavingMember.address, identity));
    assert.equal((answers.at(-1) as { pid?: PID }).pid?.address, stays.address, JSON.stringify(answers));
    await leaving;
  });

  it('lets its actors finish their calls while it leaves, and sends their replies before it disconnects', async () => {
    const [leavingMember, caller] = [await join(relay), await join(echo)];
    await eventually(() => caller.members.some(({ id }) => id === leavingMember.memberId));
    await eventually(() => leavingMember.members.some(({ id }) => id === caller.memberId));
    const answer = caller.request('r', 'Relay', empty('HelloRequest'));
    await eventually(() => release !== undefined);
    const leaving = leavingMember.leave();
    release?.();
    assert.equal(((await answer) as EncodedMessage).typeName, 'hello.HelloResponse');
    await leaving;
  });

  it('starts a new activation only after the previous one of the same identity has stopped', async () => {
    const host = clusters[1] as Cluster;
    const { pid } = await host.get('again', 'SlowStop');
    assert.ok(pid);
    host.system.root.poison(pid);
    await eventually(async () => {
      assert.equal(((await requestActivation(host, host.address, 'again')) as { pid: PID }).pid.equals(pid), false);
    });
    const expected = ['started', 'stopped', 'started'].map((what) => `again ${what} at ${host.address}`);
    await eventually(() =>
      assert.deepEqual(
        events.filter((event) => event.startsWith('again ')),
        expected,
      ),
    );
  });
});

it('a call to an actor of a leaving member gets its reply, also after the other members have removed this member', async () => {
  const network = new MemoryNetwork();
  const { provider } = new MemoryDirectory(network);
  let [calls, finish] = [0, () => {}];
  const slow: ClusterKind = {
    names: 'Slow',
    create: () => ({
      async receive(ctx) {
        if (!(ctx.message instanceof EncodedMessage)) return;
        calls++;
        await new Promise<void>((resolve) => {
          finish = resolve;
        });
        ctx.respond(empty('HelloResponse'));
      },
    }),
  };
  const member = new Cluster({
    ...{ dialect: 'csharp', cluster: 'one', kinds: [slow], types, remote: { transport: network.transport() } },
    // The provider is closed after the time in which other members remove this one.
    provider: (context) => {
      const inner = provider(context);
      const close = inner.close.bind(inner);
      return Object.assign(inner, { close: () => close().then(finish) });
    },
  });
  await member.join();
  const answer = member.request('x', 'Slow', empty('HelloRequest'), { timeoutMs: 60_000 });
  answer.catch(() => {});
  await eventually(() => calls === 1);
  await member.leave();
  assert.equal(((await answer) as EncodedMessage).typeName, 'hello.HelloResponse');
  assert.equal(calls, 1);
});

describe('an activation request', () => {
  it('ends with UNAVAILABLE when the connection to the member is lost', async () => {
    const system = new ActorSystem();
    const silent: Process = { sendUserMessage() {}, sendSystemMessage() {} };
    system.registry.registerResolver(() => silent);
    const questions = new ActivationQuestions(
      system,
      (answer) => placement.readReply(messageOf(answer)),
      () => {},
    );
    const ask = (address: string) => questions.ask(new PID(address, 'p'), 'Roger', 'Person', placement.request('Roger', 'Person'), 600_000);
    const [lost, other] = [ask('10.0.0.1:1'), ask('10.0.0.2:1')];
    questions.addressLost('10.0.0.1:1');
    assert.deepEqual(await lost, { status: 'UNAVAILABLE', why: '10.0.0.1:1 was lost' });
    assert.equal(await Promise.race([other, nextTurn('still pending')]), 'still pending');
    questions.addressLost('10.0.0.2:1');
    await other;
    await system.shutdown();
  });
});
