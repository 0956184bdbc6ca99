// @slow
import assert from 'node:assert/strict';
import { networkInterfaces } from 'node:os';
import { after, afterEach, before, describe, it } from 'node:test';
import { eventually, freePort } from '../../../src/kit/testkit/index.ts';
import {
  EncodedMessage,
  LOCAL_ADDRESS,
  MessageEnvelope,
  PID,
  Props,
  Started,
  Terminated,
  TerminatedReason,
} from '../../../src/member/actor/index.ts';
import { BlockedByPeer, EndpointTerminated } from '../../../src/member/remote/index.ts';
import { DISCONNECT_REQUEST, encodeConnectResponse, readFrame } from '../../../src/member/wire/index.ts';
import { hex } from '../wire/vectors.ts';
import { hello, startNode } from './nodes.ts';
import { type Accepted, RawPeer } from './raw-peer.ts';

type Node = Awaited<ReturnType<typeof startNode>>;
const CSHARP_ID = '0123456789abcdef0123456789abcdef';
const GO_ID = 'CxAjoFiLPXHXCXp5yoUPJW';
const hasIpv6 = Object.values(networkInterfaces()).some((addresses) => addresses?.some(({ address }) => address === '::1'));
const noIpv6 = !hasIpv6 && 'this machine has no ::1';

const welcoming = (memberId: string) => (frame: Buffer, stream: Accepted) => {
  if (readFrame(frame).kind === 'connect-request') stream.write(encodeConnectResponse(memberId));
};

function batches(peer: RawPeer): number {
  return peer.streams.reduce((sum, stream) => sum + stream.kinds().filter((kind) => kind === 'batch').length, 0);
}

it('a node listens on an IPv6 address, written with or without brackets', { skip: noIpv6 }, async () => {
  const [here, there] = [await startNode({ host: '::1' }), await startNode({ host: '[::1]' })];
  assert.match(here.system.address, /^\[::1\]:\d+$/);
  assert.ok(await here.system.root.requestAsync(new PID(there.system.address, 'echo'), hello('x')));
  await Promise.all([here.stop(), there.stop()]);
});

describe('an endpoint', () => {
  let node: Node;
  const peers: RawPeer[] = [];
  const terminated: EndpointTerminated[] = [];

  const start = async (onFrame: (frame: Buffer, stream: Accepted) => void, port = 0) => {
    const peer = await RawPeer.start(onFrame, port);
    peers.push(peer);
    return peer;
  };
  const tell = (address: string, text: string) => node.system.root.send(new PID(address, 'ear'), hello(text));

  before(async () => {
    node = await startNode({ handshakeTimeoutMs: 2000, dialBackoffMs: 10, dialAttempts: 3, holdMs: 200 });
    node.system.eventStream.subscribe(EndpointTerminated, (event) => terminated.push(event));
  });
  afterEach(() => {
    for (const peer of peers.splice(0)) peer.kill();
    terminated.length = 0;
  });
  after(() => node.stop());

  it('sends only its ConnectRequest until the peer replies', async () => {
    let stream: Accepted | undefined;
    const peer = await start((_frame, opened) => {
      stream = opened;
    });
    tell(peer.address, 'one');
    tell(peer.address, 'two');
    await eventually(() => stream?.frames.length === 1);
    // A message that needs a new connection and a handshake arrives later than the two others would.
    let hasBatch = false;
    const barrier = await start((_frame, opened) => {
      if (opened.frames.length === 1) opened.write(encodeConnectResponse('barrier'));
      hasBatch = opened.kinds().includes('batch');
    });
    tell(barrier.address, 'three');
    await eventually(() => hasBatch);
    assert.deepEqual(stream?.kinds(), ['connect-request']);
    stream?.write(encodeConnectResponse(CSHARP_ID));
    await eventually(() => stream?.kinds().includes('batch') === true);
    assert.deepEqual(stream?.kinds(), ['connect-request', 'batch']);
  });

  it('sends an empty block list', async () => {
    const peer = await start(welcoming(CSHARP_ID));
    tell(peer.address, 'x');
    await eventually(() => batches(peer) === 1);
    assert.deepEqual(readFrame(peer.streams[0]?.frames[0] as Buffer), {
      kind: 'connect-request',
      request: { memberId: node.system.id, address: node.system.address, blockList: [] },
    });
  });

  it('fails requests with UNREACHABLE if the peer does not reply to the handshake', async () => {
    const peer = await start(() => {});
    await assert.rejects(node.system.root.requestAsync(new PID(peer.address, 'ear'), hello('x'), { timeoutMs: 20_000 }), {
      code: 'UNREACHABLE',
    });
    assert.equal(peer.streams.length, 3);
    assert.equal(terminated.filter((event) => event.address === peer.address).length, 1);
  });

  it('fails requests with UNREACHABLE if the peer replies with an invalid frame or ends the stream', async () => {
    for (const answer of [hex('0a 00'), hex('ff ff'), DISCONNECT_REQUEST, Buffer.alloc(0)]) {
      const peer = await start((_frame, stream) => stream.write(answer));
      await assert.rejects(node.system.root.requestAsync(new PID(peer.address, 'ear'), hello('x'), { timeoutMs: 20_000 }), {
        code: 'UNREACHABLE',
      });
    }
    for (const code of [0, 1, 2, 13, 14]) {
      const peer = await start((_frame, stream) => stream.end(code));
      await assert.rejects(node.system.root.requestAsync(new PID(peer.address, 'ear'), hello('x'), { timeoutMs: 20_000 }), {
        code: 'UNREACHABLE',
      });
    }
  });

  it('detects the wire form of a peer with a Go member id, and uses this form', async () => {
    for (const [code, form] of [
      [13, 'P'],
      [0, 'S'],
    ] as const) {
      const peer = await start((frame, stream) => {
        const read = readFrame(frame);
        if (read.kind === 'connect-request') stream.write(encodeConnectResponse(GO_ID.slice(0, 21) + (form === 'P' ? 'P' : 'S')));
        else if (stream.frames.length === 1) stream.end(code);
      });
      tell(peer.address, 'x');
      await eventually(() => peer.streams.some((stream) => stream.kinds()[0] === 'connect-request' && stream.kinds()[1] === 'batch'));
      const stream = peer.streams.find((candidate) => candidate.kinds()[0] === 'connect-request') as Accepted;
      const batch = readFrame(stream.frames[1] as Buffer);
      assert.ok(batch.kind === 'batch');
      assert.equal(batch.batch.form, form);
      assert.equal(batch.batch.targets[0]?.address, form === 'P' ? LOCAL_ADDRESS : undefined);
    }
  });

  it('sends no messages while the wire form of the peer is unknown', async () => {
    const peer = await start((frame, stream) => {
      if (readFrame(frame).kind === 'connect-request') stream.write(encodeConnectResponse(GO_ID));
      else stream.end(14);
    });
    await assert.rejects(node.system.root.requestAsync(new PID(peer.address, 'ear'), hello('x'), { timeoutMs: 20_000 }), {
      code: 'UNREACHABLE',
    });
    const messages = peer.streams
      .flatMap((stream) => stream.frames.map((frame) => readFrame(frame)))
      .filter((frame) => frame.kind === 'batch');
    assert.ok(messages.every((frame) => frame.kind === 'batch' && frame.batch.bounds.length === 0));
  });

  it('reconnects after the stream has failed, and delivers later messages', async () => {
    const peer = await start(welcoming(CSHARP_ID));
    tell(peer.address, 'first');
    await eventually(() => batches(peer) === 1);
    peer.streams[0]?.end(14);
    await eventually(() => terminated.some((event) => event.address === peer.address));
    tell(peer.address, 'second');
    await eventually(() => batches(peer) === 2);
    assert.equal(peer.streams.length, 2);
  });

  it('is not created for an invalid address, because peers choose the address of a reply and grpc-js throws for some addresses', async () => {
    const before = node.remote.endpoints.length;
    for (const address of ['a\nb:1', 'nowhere', 'unix:/tmp/x', 'http://a:1', 'a:b']) {
      for (let attempt = 0; attempt < 2; attempt++)
        await assert.rejects(node.system.root.requestAsync(new PID(address, 'ear'), hello('x'), { timeoutMs: 20_000 }), {
          code: 'UNREACHABLE',
        });
    }
    assert.equal(node.remote.endpoints.length, before);
  });

  it('connects to an unreachable address again after a while', async () => {
    const port = await freePort();
    const address = `127.0.0.1:${port}`;
    await assert.rejects(node.system.root.requestAsync(new PID(address, 'ear'), hello('x'), { timeoutMs: 20_000 }), {
      code: 'UNREACHABLE',
    });
    const peer = await start(welcoming(CSHARP_ID), port);
    await eventually(() => {
      tell(address, 'again');
      return batches(peer) > 0;
    });
  });

  it('ends on a DisconnectRequest: watchers get AddressTerminated, and the next message reconnects', async () => {
    const peer = await start(welcoming(CSHARP_ID));
    const seen: Terminated[] = [];
    node.system.root.spawn(
      Props.fromFunction((ctx) => {
        if (ctx.message instanceof Started) ctx.watch(new PID(peer.address, 'watched'));
        else if (ctx.message instanceof Terminated) seen.push(ctx.message);
      }),
    );
    await eventually(() => batches(peer) === 1);
    peer.streams[0]?.write(DISCONNECT_REQUEST);
    await eventually(() => seen.length === 1);
    assert.equal(seen[0]?.why, TerminatedReason.AddressTerminated);
    tell(peer.address, 'again');
    await eventually(() => peer.streams.length === 2 && batches(peer) === 2);
  });

  it('notifies watchers when another process replies at the address', async () => {
    let memberId = CSHARP_ID;
    const peer = await start((frame, stream) => welcoming(memberId)(frame, stream));
    const seen: Terminated[] = [];
    node.system.root.spawn(
      Props.fromFunction((ctx) => {
        if (ctx.message instanceof Started) ctx.watch(new PID(peer.address, 'watched'));
        else if (ctx.message instanceof Terminated) seen.push(ctx.message);
      }),
    );
    await eventually(() => batches(peer) === 1);
    memberId = CSHARP_ID.replace('0', 'f');
    peer.streams[0]?.end(14);
    await eventually(() => seen.length === 1);
    assert.equal(seen[0]?.why, TerminatedReason.AddressTerminated);
  });

  it('publishes BlockedByPeer if the peer has blocked this node', async () => {
    const events: BlockedByPeer[] = [];
    node.system.eventStream.subscribe(BlockedByPeer, (event) => events.push(event));
    const peer = await start((_frame, stream) => stream.write(hex('1a 06 12 02 6d31 18 01')));
    tell(peer.address, 'x');
    await eventually(() => events.length === 1);
    assert.equal(events[0]?.memberId, 'm1');
  });

  it('fails requests with SHED when its outbox is full, and counts the headers of the waiting messages too', async (t) => {
    const small = await startNode({ outboxBytes: 10_000, handshakeTimeoutMs: 30_000 });
    t.after(() => small.stop());
    const peer = await start(() => {});
    const big = new EncodedMessage('hello.Big', new Uint8Array(1000));
    for (const message of [big, new MessageEnvelope(hello('x'), undefined, { 'X-Big': 'x'.repeat(1000) })]) {
      const results = await Promise.allSettled(
        Array.from({ length: 20 }, () => small.system.root.requestAsync(new PID(peer.address, 'ear'), message, { timeoutMs: 2000 })),
      );
      const codes = results.map((result) => (result as PromiseRejectedResult).reason.code as string);
      assert.ok(codes.filter((code) => code === 'SHED').length >= 10, codes.join());
      small.remote.disconnect(peer.address, 'end of this part of the test');
    }
  });
});
