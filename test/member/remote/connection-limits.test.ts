import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { type ClientHttp2Session, type ClientHttp2Stream, connect as connectHttp2, createServer } from 'node:http2';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { afterEach, describe, it } from 'node:test';
import { deflateSync, gzipSync } from 'node:zlib';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { programInCheckout } from '../../../src/kit/testkit/programs.ts';
import { GrpcTransport, type GrpcTransportOptions } from '../../../src/member/remote/grpc-transport.ts';
import type { IncomingStream } from '../../../src/member/remote/transport.ts';
import { encodeConnectRequest, encodeConnectResponse } from '../../../src/member/wire/index.ts';
import { elapse } from '../../elapse.ts';

const MIB = 1024 * 1024;
const RECEIVE = '/remote.Remoting/Receive';
const CONNECT = Buffer.from(encodeConnectRequest('outsider', '127.0.0.1:9'));
const RESOURCE_EXHAUSTED = 8;

/** A gRPC message. `length`: the length in its header. */
function message(body: Uint8Array, { compressed = false, length = body.length } = {}): Buffer {
  const head = Buffer.alloc(5);
  head.writeUInt8(compressed ? 1 : 0);
  head.writeUInt32BE(length, 1);
  return Buffer.concat([head, body]);
}

/** An HTTP/2 connection without a gRPC library, so that it can send invalid data. */
class RawClient {
  readonly session: ClientHttp2Session;

  constructor(port: number, localAddress = '127.0.0.1') {
    this.session = connectHttp2(`http://127.0.0.1:${port}`, {
      createConnection: () => connect({ port, host: '127.0.0.1', localAddress }),
    });
    this.session.on('error', () => {});
  }

  /** `status`: the gRPC status, or RESOURCE_EXHAUSTED for a reset with this meaning. Undefined if the call ends in another way or not within 30 s. */
  call(path = RECEIVE, headers = {}): { stream: ClientHttp2Stream; status: Promise<number | undefined> } {
    const stream = this.session.request({ ':method': 'POST', ':path': path, 'content-type': 'application/grpc', ...headers });
    let status: number | undefined;
    const take = (fields: Record<string, unknown>) => {
      if (fields['grpc-status'] !== undefined) status = Number(fields['grpc-status']);
    };
    stream
      .on('response', take)
      .on('trailers', take)
      .on('error', () => {})
      .resume();
    return {
      stream,
      status: new Promise((resolve) => {
        void elapse(30_000, 'the time limit for the status', { ref: false }).then(() => resolve(undefined));
        stream.on('end', () => stream.close());
        // If a test destroys the session while Node.js 20 reads from it, Node.js never returns.
        stream.on('close', () => setImmediate(resolve, status ?? (stream.rstCode === 0xb ? RESOURCE_EXHAUSTED : undefined)));
      }),
    };
  }
}

describe('an unknown client on the gRPC port', () => {
  const cleanups: (() => unknown)[] = [];
  afterEach(async () => {
    for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
  });

  async function listen(options: GrpcTransportOptions = {}) {
    const transport = new GrpcTransport(options);
    const frames: Uint8Array[] = [];
    const port = await transport.listen('127.0.0.1', 0, (stream: IncomingStream) => ({
      onFrame: (frame) => {
        frames.push(frame);
        if (CONNECT.equals(frame)) stream.write(encodeConnectResponse('node'));
      },
      onHalfClose: () => stream.end(),
      onClose() {},
    }));
    cleanups.push(() => transport.close());
    return { port, frames };
  }

  function connectClient(port: number, localAddress?: string): RawClient {
    const client = new RawClient(port, localAddress);
    cleanups.push(() => client.session.destroy());
    return client;
  }

  describe('that compresses its messages', () => {
    const packed = { gzip: gzipSync, deflate: deflateSync };

    for (const encoding of ['gzip', 'deflate'] as const) {
      it(`is accepted, because peers can be configured to compress: ${encoding}`, async () => {
        const { port, frames } = await listen();
        const { stream } = connectClient(port).call(RECEIVE, { 'grpc-encoding': encoding });
        stream.write(message(packed[encoding](CONNECT), { compressed: true }));
        stream.write(message(CONNECT));
        await eventually(() => assert.deepEqual(frames.map(Buffer.from), [CONNECT, CONNECT]));
      });

      it(`is refused if a frame has more than 4 MiB after decompression: ${encoding}`, async () => {
        const { port, frames } = await listen();
        const { stream, status } = connectClient(port).call(RECEIVE, { 'grpc-encoding': encoding });
        stream.write(message(packed[encoding](Buffer.alloc(64 * MIB)), { compressed: true }));
        assert.equal(await status, RESOURCE_EXHAUSTED);
        assert.equal(frames.length, 0);
      });
    }

    it('cannot send a large compressed response when this node connects to it', async () => {
      const bomb = message(gzipSync(Buffer.alloc(64 * MIB)), { compressed: true });
      const server = createServer().listen(0, '127.0.0.1');
      server.on('stream', (stream) => {
        stream.on('error', () => {});
        stream.respond({ ':status': 200, 'content-type': 'application/grpc', 'grpc-encoding': 'gzip' });
        stream.write(bomb);
      });
      await once(server, 'listening');
      const connection = new GrpcTransport().connect(`127.0.0.1:${(server.address() as AddressInfo).port}`);
      cleanups.push(
        () => server.close(),
        () => connection.close(),
      );
      const code = await new Promise((resolve) => {
        connection.open({ onFrame: (frame) => resolve(`a frame of ${frame.length} bytes`), onEnd: (status) => resolve(status.code) });
      });
      assert.equal(code, RESOURCE_EXHAUSTED);
    });

    it('cannot fill the memory with many messages at once', { timeout: 120_000 }, async () => {
      const child = spawn(process.execPath, ['--max-old-space-size=128', ...programInCheckout('test/member/remote/node-process.ts')], {
        stdio: ['pipe', 'pipe', 'inherit'],
      });
      cleanups.push(() => child.kill());
      const lines = child.stdout.setEncoding('utf8');
      const [address] = (await once(lines, 'data')) as [string];
      const bomb = message(gzipSync(Buffer.alloc(4 * MIB)), { compressed: true });
      const one = connectClient(Number(address.trim().split(':')[1]));
      const calls = Array.from({ length: 100 }, () => one.call(RECEIVE, { 'grpc-encoding': 'gzip' }));
      for (const { stream } of calls) stream.write(bomb);
      await Promise.all(calls.map(({ status }) => status));
      child.stdin.write('print the peak memory\n');
      const [peak] = (await once(lines, 'data')) as [string];
      assert.ok(Number(peak) < 350, `${peak.trim()} MB`);
    });
  });

  describe('that does not complete its frames', () => {
    it('loses the streams with the oldest incomplete frames when all incomplete frames together use too much memory', async () => {
      const { port, frames } = await listen({ maxReceiveBytes: 4 * MIB });
      const one = connectClient(port);
      const calls = Array.from({ length: 8 }, () => one.call());
      for (const { stream } of calls) stream.write(message(Buffer.alloc(MIB), { length: 3 * MIB }));
      assert.equal(await calls[0]?.status, RESOURCE_EXHAUSTED);
      const peer = connectClient(port).call();
      peer.stream.write(message(CONNECT));
      peer.stream.write(message(Buffer.alloc(3 * MIB)));
      await eventually(() => assert.equal(frames.at(-1)?.length, 3 * MIB));
    });

    it('cannot fill the memory with unary requests that it never ends', async () => {
      const { port } = await listen({ maxReceiveBytes: 4 * MIB });
      const one = connectClient(port);
      const calls = Array.from({ length: 8 }, () => one.call('/remote.Remoting/ListProcesses'));
      for (const { stream } of calls) stream.write(message(Buffer.alloc(MIB)));
      assert.equal(await calls[0]?.status, RESOURCE_EXHAUSTED);
    });
  });

  describe('whose frames must wait', () => {
    /** Listens and never reads a second frame of a stream. The frame `member` comes from a member. */
    async function listenAndPause() {
      const transport = new GrpcTransport({ maxReceiveBytes: 8 * MIB });
      const port = await transport.listen('127.0.0.1', 0, (stream) => {
        let isMember = false;
        return {
          isMember: () => isMember,
          onFrame: (frame) => {
            isMember = frame.length === 6;
            stream.pause();
          },
          onHalfClose() {},
          onClose() {},
        };
      });
      cleanups.push(() => transport.close());
      return port;
    }

    it('loses its stream when the frames of all streams together use too much memory, but a member does not', async () => {
      const one = connectClient(await listenAndPause());
      const member = one.call();
      member.stream.write(message(Buffer.from('member')));
      member.stream.write(message(Buffer.alloc(2 * MIB)));
      const calls = Array.from({ length: 8 }, () => one.call());
      for (const { stream } of calls) {
        stream.write(message(Buffer.from('hello')));
        stream.write(message(Buffer.alloc(2 * MIB)));
      }
      assert.equal(await Promise.race(calls.map(({ status }) => status)), RESOURCE_EXHAUSTED);
      assert.ok(!member.stream.closed);
    });

    it('cannot fill the memory with compressed frames: they count with their size after decompression', async () => {
      const one = connectClient(await listenAndPause());
      const calls = Array.from({ length: 8 }, () => one.call(RECEIVE, { 'grpc-encoding': 'gzip' }));
      for (const { stream } of calls) {
        stream.write(message(Buffer.from('hello')));
        stream.write(message(gzipSync(Buffer.alloc(2 * MIB)), { compressed: true }));
      }
      assert.equal(await Promise.race(calls.map(({ status }) => status)), RESOURCE_EXHAUSTED);
    });
  });

  describe('that is idle', () => {
    const closed = (socket: Socket) => once(socket.on('error', () => {}).resume(), 'close');

    it('is disconnected, but an idle peer is not', async () => {
      const { port, frames } = await listen({ silentConnectionMs: 500 });
      // The limit also applies to this handshake. If this process stalls, the peer must connect again.
      const { peer, quiet } = await eventually(() => {
        const peer = connectClient(port);
        const { stream: quiet, status } = peer.call();
        quiet.write(message(CONNECT));
        return Promise.race([once(quiet, 'data').then(() => ({ peer, quiet })), status.then(() => false as const)]);
      });
      const withoutHttp2 = connect(port, '127.0.0.1');
      const withoutCall = connectClient(port).session;
      const withoutConnect = connectClient(port);
      withoutConnect.call();
      await Promise.all([closed(withoutHttp2), once(withoutCall, 'close'), once(withoutConnect.session, 'close')]);
      // This peer was idle for longer than the others.
      quiet.write(message(CONNECT));
      await eventually(() => assert.equal(frames.length, 2));
      quiet.close();
      await once(peer.session, 'close');
    });

    it('cannot prevent connections from other hosts by opening many connections', {
      skip: process.platform !== 'linux' && 'needs 127.0.0.2',
    }, async () => {
      const { port, frames } = await listen({ maxConnections: 10 });
      const attackers = Array.from({ length: 20 }, () => connectClient(port, '127.0.0.2'));
      await eventually(() => assert.ok(attackers.filter(({ session }) => session.destroyed).length >= 10));
      const peers = Array.from({ length: 5 }, () => connectClient(port));
      for (const peer of peers) peer.call().stream.write(message(CONNECT));
      await eventually(() => assert.equal(frames.length, 5));
      assert.ok(peers.every(({ session }) => !session.destroyed));
    });
  });
});
