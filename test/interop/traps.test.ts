import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type ServerHttp2Session } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { after, before, describe, it } from 'node:test';
import { eventually, Peer, type PeerKind, skipWithout } from '../../src/kit/testkit/index.ts';
import {
  EncodedMessage,
  MessageEnvelope,
  PID,
  PoisonPill,
  Props,
  Started,
  Terminated,
  TerminatedReason,
  Watch,
} from '../../src/member/actor/index.ts';
import { csharp } from '../../src/member/dialects/csharp/index.ts';
import { go } from '../../src/member/dialects/go/index.ts';
import { EndpointTerminated, GrpcTransport, type Transport } from '../../src/member/remote/index.ts';
import { encodeConnectResponse, type WireForm } from '../../src/member/wire/index.ts';
import { HELLO_TYPES, hello, startNode } from '../member/remote/nodes.ts';
import { unexpectedErrorsOf } from './peer-log.ts';

// Titles of tests in this file.
const REFUSES = 'receives no message that would crash or disable it';
const SPLITS = 'receives large batches in several frames, and no message that is too large for a frame';
const FORM = 'receives the first message in its own wire form';
const SENDER = 'receives the full address of the sender';
const REPLIES = 'receives replies with its request ids on the stream that we opened';
const DISCONNECT = 'is notified when we disconnect, and reaches the next node at the same address';
const PEER_DISCONNECTS = 'is treated as terminated when it disconnects';
const CONNECTS_BACK = 'can open a connection to us';
const ALIAS = 'can be called with an alias of its address';
const UTF8 = 'receives only valid UTF-8';
const PINGS = 'receive no keepalive pings';
const UNBLOCKED = 'has blocked no member, logged no error, and stops on request';

/** The tests for each row of remote.md §12, or the reason why a row does not affect protogate. Includes rows removed from the page. */
const TRAPS: Readonly<Record<string, string | readonly string[]>> = {
  '1': REFUSES,
  '2': 'not ours: we call only Receive (remote/grpc-transport.ts)',
  '3': REFUSES,
  '3a': [
    REFUSES,
    'test/member/remote/spawn.test.ts: is refused for undeclared kinds: for an unknown one, Go stops all actors that it has spawned',
  ],
  '4': UNBLOCKED,
  '5': FORM,
  '6': FORM,
  '7': [SENDER, REFUSES],
  '8': REPLIES,
  '9': DISCONNECT,
  '10': 'not ours: C# loses messages that it writes',
  '11': 'not ours: C# does not notify some watchers. Our activations stop, and notify their watchers, before a member leaves',
  '12': 'not ours: C# does not reply to some requests. Our requests have deadlines',
  '13': REFUSES,
  '14': ALIAS,
  '15': 'test/interop/spawn.test.ts: we spawn an actor in the node, call it, watch it and stop it',
  '16': 'test/interop/spawn.test.ts: the node gets its own status codes',
  '17': CONNECTS_BACK,
  '18': REPLIES,
  '19': 'not ours: our nodes always have a listener',
  '20': REFUSES,
  '21': 'not ours: Go does not notify some watchers. Each of our futures watches with its own PID and request id',
  '22': 'not ours: our code does not depend on the reason of Terminated. See also test/member/replay/conversations.test.ts',
  '23': DISCONNECT,
  '23a': DISCONNECT,
  '24': SPLITS,
  '25': PINGS,
  '26': 'test/member/remote/endpoint.test.ts: fails requests with UNREACHABLE if the peer does not reply to the handshake',
  '27': PEER_DISCONNECTS,
  '28': UTF8,
  '29': 'test/member/replay/wire.test.ts: committed frames of real nodes are decoded correctly and encoded to the same bytes',
  '30': REFUSES,
  '31': [REFUSES, UNBLOCKED],
  '32': UNBLOCKED,
  '33': REFUSES,
  '34': REFUSES,
  '35': REFUSES,
  '36': REFUSES,
  '37': REFUSES,
  '38': REFUSES,
  '39': REFUSES,
};

const titles = new Set<string>();
function trapTest(title: string, fn: () => Promise<void>): void {
  titles.add(title);
  it(title, fn);
}

type Node = Awaited<ReturnType<typeof startNode>>;

const kinds: readonly { kind: PeerKind; form: WireForm; traits: typeof csharp.envelope }[] = [
  { kind: 'csharp', form: 'S', traits: csharp.envelope },
  { kind: 'go-p', form: 'P', traits: go.envelope },
  { kind: 'go-s', form: 'S', traits: go.envelope },
];

const nobody = undefined as unknown as PID;
const bytes = (type: string, serializerId = 0) => new EncodedMessage(type, new Uint8Array(0), serializerId);

for (const { kind, form, traits } of kinds) {
  describe(`traps: a ${kind} node`, { skip: skipWithout(kind) }, () => {
    let peer: Peer;
    let there: string;
    let node: Node;
    let accepted = 0;

    before(async () => {
      peer = await Peer.start({ kind, consulUrl: 'none' });
      there = (await peer.ready).address;
      node = await startNode({ peers: traits, transport: countingTransport(() => accepted++) });
      node.remote.guard.declareTypes(HELLO_TYPES);
    });
    after(async () => {
      await Promise.all([node, ...others].map((mine) => mine.stop()));
      await peer.stop();
    });

    const at = (id: string, requestId = 0) => new PID(there, id, requestId);
    const ask = (target: PID, message: unknown) => node.system.root.requestAsync<EncodedMessage>(target, message, { timeoutMs: 30_000 });
    const callFromPeer = (address = node.system.address, timeoutMs = 10_000) =>
      peer.call('ask', { address, id: 'echo', type: 'hello.HelloRequest', json: { name: 'well' }, timeoutMs });
    const others: Node[] = [];
    /** Starts one more node. */
    const startAnother = async (port = 0) => {
      const other = await startNode({ peers: traits, port });
      other.remote.guard.declareTypes(HELLO_TYPES);
      others.push(other);
      return other;
    };
    /** Calls in both directions, to detect a broken stream, a broken future or a crashed process. */
    const assertHealthy = async () => {
      await ask(at('echo'), hello('well'));
      await callFromPeer();
      assert.ok(peer.process.running);
    };

    trapTest(FORM, async () => {
      const answers = await Promise.all(Array.from({ length: 50 }, (_, i) => ask(at('echo'), hello(`first ${i}`))));
      assert.equal(answers.length, 50);
      assert.deepEqual(
        node.remote.endpoints.map((endpoint) => endpoint.form),
        [form],
      );
      assert.equal(node.remote.stats.dials, 1);
    });

    trapTest(REFUSES, async () => {
      await assertHealthy();
      const future = await futureOf();
      const harmful: readonly (readonly [row: string, target: PID, message: unknown])[] = [
        ['1', at('echo'), bytes('hello.HelloRequest', 2)],
        ['1', at('echo'), bytes('hello.HelloRequest', 7)],
        ['1', at('echo'), bytes('hello.HelloRequest', -1)],
        // C# ignores a message of an unknown type. A Go node crashes or loses the connection.
        ...(kind === 'csharp' ? [] : [['1', at('echo'), bytes('no.SuchType')] as const]),
        ...(kind === 'csharp' ? [] : [['1', at('gossip'), bytes('cluster.gossip.GossipRequest')] as const]),
        ['1', at(''), hello('to nobody')],
        ['1', at('echo', 0xffffffff), hello('request id')],
        ['3', at('echo'), bytes('actor.Terminated')],
        ['3', at('echo'), new Terminated(nobody)],
        ['3', at('nobody-here'), bytes('actor.Watch')],
        ['3', at('nobody-here'), new Watch(nobody)],
        ['3', at('nobody-here'), new Watch(new PID('', ''))],
        ['3a', at('activator'), bytes('remote.ActorPidRequest')],
        ['7', at('echo'), new MessageEnvelope(hello('no address'), new PID('', 'me'))],
        ['13', at('$activator'), bytes('remote.ActorPidRequest')],
        ['20', at('$client_seed'), hello('no slash')],
        ['20', at('$client'), hello('no slash')],
        ['30', future, bytes('actor.Stop')],
        ['30', future, new PoisonPill()],
        ['31', at('echo'), bytes('remote.GetProcessDiagnosticsRequest')],
        ['33', at('$activator'), new PoisonPill()],
        ['33', at('$activator'), bytes('actor.PoisonPill')],
        ['34', at('echo'), bytes('actor.Watch')],
        ['35', at('$eventstream'), bytes('Proto.Remote.EndpointTerminatedEvent, Proto.Remote', 1)],
        ['35', at('echo'), bytes('Proto.Restart, Proto.Actor', 1)],
        ['36', at('echo'), bytes(`${'System.Collections.Generic.List`1[['.repeat(30_000)}`, 1)],
        ...(kind === 'csharp' ? [] : [['37', at('guardian$1'), hello('to a guardian')] as const]),
        ...(kind === 'csharp' ? [] : [['38', at('EndpointSupervisor'), hello('to the supervisor')] as const]),
        ['39', at(kind === 'csharp' ? '$eventstream' : 'eventstream'), bytes('cluster.ClusterTopology')],
        // The event stream has another name in Go.
        [kind === 'csharp' ? '35' : '1', at(kind === 'csharp' ? '$eventstream' : 'eventstream'), hello('to all')],
      ];
      for (const [row, target, message] of harmful) {
        const { refused } = node.remote.stats;
        // The sender of a MessageEnvelope is not our future, so requestAsync would not get the error.
        if (message instanceof MessageEnvelope) node.system.root.send(target, message);
        else await assert.rejects(ask(target, message), { code: 'WIRE_REFUSED' }, `row ${row}: ${describeMessage(message)} to ${target}`);
        assert.equal(node.remote.stats.refused, refused + 1, `row ${row}: ${describeMessage(message)} to ${target}`);
      }
      // `stop` has no sender, so it returns no error.
      for (const target of [future, at('$activator'), at('activator'), at('$eventstream'), at('eventstream')]) {
        if (target !== future && !traits.isSystemId(target.id)) continue;
        const { refused } = node.remote.stats;
        node.system.root.stop(target);
        assert.equal(node.remote.stats.refused, refused + 1, `actor.Stop to ${target}`);
      }
      await assertHealthy();
      assert.equal(node.remote.stats.dials, 1);
    });

    /** Returns the PID at which the peer waits for a reply. In C#, this is a shared future. */
    async function futureOf(): Promise<PID> {
      let sender: PID | undefined;
      const echo = node.system.root.spawn(
        Props.fromFunction((ctx) => {
          if (!(ctx.message instanceof EncodedMessage)) return;
          sender = ctx.sender;
          ctx.respond(ctx.message);
        }),
      );
      await peer.call('ask', { address: echo.address, id: echo.id, type: 'hello.HelloRequest', json: { name: 'who?' } });
      assert.ok(sender !== undefined);
      return sender;
    }

    it('logs no error when one of its system actors is watched', async () => {
      // A watch is followed by a Touch message, for which the Go activator would log an error. The last test checks the log.
      const activator = at(kind === 'csharp' ? '$activator' : 'activator');
      node.system.root.spawn(
        Props.fromFunction((ctx) => {
          if (ctx.message instanceof Started) ctx.watch(activator);
        }),
      );
      await assertHealthy();
    });

    trapTest(SPLITS, async () => {
      const large = () =>
        new EncodedMessage('hello.HelloRequest', Buffer.concat([Buffer.from('0aa08d06', 'hex'), Buffer.alloc(100_000, 'x')]));
      const answers = await Promise.all(Array.from({ length: 100 }, () => ask(at('echo'), large())));
      assert.ok(answers.every(({ data }) => data.length === 100_004));
      await assert.rejects(ask(at('echo'), new EncodedMessage('hello.HelloRequest', new Uint8Array(4 * 1024 * 1024))), {
        code: 'TOO_LARGE',
      });
      assert.equal(node.remote.stats.dials, 1);
      await assertHealthy();
    });

    trapTest(SENDER, async () => {
      node.system.root.send(at('probe'), new MessageEnvelope(hello('who asks?'), node.echo));
      const { sender } = await peer.waitFor('message', (event) => JSON.stringify(event).includes('who asks?'));
      assert.deepEqual(sender, { address: node.system.address, id: 'echo' });
    });

    trapTest(REPLIES, async () => {
      await Promise.all(Array.from({ length: 100 }, () => callFromPeer()));
      // Go would treat a batch on its own stream as a disconnect, and would connect again (remote.md §3.1).
      assert.equal(accepted, 1);
      assert.equal(node.remote.inboundStreams, 1);
    });

    trapTest(ALIAS, async () => {
      const alias = there.replace('127.0.0.1', 'localhost');
      assert.notEqual(alias, there);
      const answer = await ask(new PID(alias, 'echo'), hello('alias'));
      assert.equal(answer.typeName, 'hello.HelloRequest');
    });

    trapTest(UTF8, async () => {
      const message = hello('text');
      await node.system.root.requestAsync(at('echo'), message, { headers: { 'k\ud800': 'v\udfff', '\u{1f600}': 'ÿ' }, timeoutMs: 30_000 });
      await assert.rejects(ask(at('no\ud800body'), message), { code: 'DEAD_LETTER' });
      assert.equal(node.remote.stats.dials, 2, 'the alias and the address');
      await assertHealthy();
    });

    trapTest(CONNECTS_BACK, async () => {
      const other = await startAnother();
      other.system.root.send(at('blackhole'), hello('no answer'));
      // Only C# connects before it has a message to send.
      if (kind === 'csharp') await eventually(() => other.remote.inboundStreams === 1);
      await callFromPeer(other.system.address);
      assert.equal(other.remote.inboundStreams, 1);
      await other.stop();
      await assertHealthy();
    });

    trapTest(DISCONNECT, async () => {
      const first = await startAnother();
      const { address, id } = first.system;
      await callFromPeer(address);
      await first.stop();
      const second = await startAnother(Number(address.split(':')[1]));
      assert.equal(second.system.address, address);
      assert.notEqual(second.system.id, id);
      // The peer neither refuses the address for 3 s nor drops the next message (remote.md §3.4, §3.5). C# reports a dead letter for a
      // moment, while it removes the old endpoint.
      await eventually(() => callFromPeer(address), { timeoutMs: 2000 });
      await second.stop();
      await assertHealthy();
    });

    trapTest(PEER_DISCONNECTS, async () => {
      const leaving = await Peer.start({ kind, consulUrl: 'none' });
      const { address } = await leaving.ready;
      const terminatedEndpoints: EndpointTerminated[] = [];
      const unsubscribe = node.system.eventStream.subscribe(EndpointTerminated, (event) => terminatedEndpoints.push(event));
      const terminated: Terminated[] = [];
      node.system.root.spawn(
        Props.fromFunction((ctx) => {
          if (ctx.message instanceof Started) ctx.watch(new PID(address, 'probe'));
          else if (ctx.message instanceof Terminated) terminated.push(ctx.message);
        }),
      );
      await ask(new PID(address, 'echo'), hello('before'));
      const { dials } = node.remote.stats;
      await leaving.stop();
      await eventually(() => terminatedEndpoints.some((event) => event.address === address) && terminated.length === 1);
      assert.equal(terminatedEndpoints.find((event) => event.address === address)?.reason, 'the peer is shutting down');
      assert.ok(terminated[0]!.why === TerminatedReason.AddressTerminated || terminated[0]!.why === TerminatedReason.Stopped);
      assert.equal(node.remote.stats.dials, dials);
      unsubscribe();
    });

    trapTest(UNBLOCKED, async () => {
      await assertHealthy();
      assert.deepEqual((await peer.call<{ blocked: unknown[] }>('state')).blocked, []);
      // If a stream got no response, the C# node that opened it could never shut down (remote.md §12 row 32).
      assert.equal((await peer.stop()).code, 0);
      assert.deepEqual(unexpectedErrorsOf(peer), []);
    });
  });
}

describe('traps: peers', () => {
  trapTest(PINGS, async () => {
    // The HTTP/2 API reports pings. The gRPC API does not.
    let pings = 0;
    let frames = 0;
    const server = createServer();
    server.on('session', (session: ServerHttp2Session) => session.on('ping', () => pings++));
    server.on('stream', (stream) => {
      stream.respond({ ':status': 200, 'content-type': 'application/grpc' });
      stream.write(grpcMessage(encodeConnectResponse('0123456789abcdef0123456789abcdef')));
      stream.on('data', () => frames++);
      stream.on('error', () => {});
    });
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    const node = await startNode();
    for (let sent = 0; sent < 20; sent++) {
      const before = frames;
      node.system.root.send(new PID(address, 'ear'), hello(`${sent}`));
      await eventually(() => frames > before);
    }
    assert.equal(pings, 0);
    await node.stop();
    server.close();
  });

  const none = kinds.every(({ kind }) => skipWithout(kind)) && 'no peer is available: see above';
  it('each trap has a test, or a reason why no test is needed', { skip: none }, () => {
    const rows = ['3a', '23a', ...Array.from({ length: 39 }, (_, i) => String(i + 1))];
    assert.deepEqual(Object.keys(TRAPS).sort(), rows.sort());
    for (const entry of Object.values(TRAPS).flat()) assert.ok(titles.has(entry) || /^(not ours|test\/)/.test(entry), entry);
  });
});

/** Adds the gRPC prefix of five bytes. */
function grpcMessage(message: Uint8Array): Buffer {
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, message]);
}

/** A gRPC transport that counts incoming streams. */
function countingTransport(onAccept: () => void): Transport {
  const grpc = new GrpcTransport();
  return {
    connect: (address) => grpc.connect(address),
    listen: (host, port, accept) =>
      grpc.listen(host, port, (stream) => {
        onAccept();
        return accept(stream);
      }),
    close: () => grpc.close(),
  };
}

function describeMessage(message: unknown): string {
  return message instanceof EncodedMessage
    ? `${message.typeName.slice(0, 60)} (${message.serializerId})`
    : String((message as object).constructor.name);
}
