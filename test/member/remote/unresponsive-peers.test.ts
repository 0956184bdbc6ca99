import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { createServer as createTlsServer } from 'node:tls';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { PID } from '../../../src/member/actor/index.ts';
import type { TlsOptions } from '../../../src/member/remote/grpc-transport.ts';
import { makeCertificate, noOpenssl, pemOf } from '../../certificate.ts';
import { hello, startNode } from './nodes.ts';

// Regression: each attempt to connect to a peer that accepted the connection but did not respond left an open socket. grpc-js does not close it.

/** An empty SETTINGS frame: valid HTTP/2, but no gRPC response. */
const SETTINGS = Buffer.from([0, 0, 0, 4, 0, 0, 0, 0, 0]);

/** Checks that a node closes all connections to a server that behaves like `respond`. */
async function assertNoOpenSockets(t: TestContext, respond: (socket: Socket) => void, tls?: TlsOptions, secure = false): Promise<void> {
  const open = new Set<Socket>();
  let dialled = 0;
  const take = (socket: Socket) => {
    dialled++;
    open.add(socket);
    socket.on('error', () => {});
    socket.on('close', () => open.delete(socket));
    socket.resume();
    respond(socket);
  };
  const server = secure ? createTlsServer({ cert: tls?.cert, key: tls?.key, ALPNProtocols: ['h2'] }, take) : createServer(take);
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const node = await startNode({ handshakeTimeoutMs: 300, dialAttempts: 3, dialBackoffMs: 1, holdMs: 0, ...(tls && { tls }) });
  t.after(() => Promise.all([node.stop(), new Promise((resolve) => server.close(resolve))]));
  const { port } = server.address() as AddressInfo;
  const target = new PID(`127.0.0.1:${port}`, 'echo');
  // If this process stalls, an attempt can time out before the server has seen it.
  for (let requests = 1; requests <= 3 && dialled < 3; requests++) {
    const request = node.system.root.requestAsync(target, hello('x'), { timeoutMs: 60_000 });
    await assert.rejects(request, { code: 'UNREACHABLE' });
    assert.equal(node.remote.stats.dials, 3 * requests);
  }
  assert.ok(dialled >= 3, `dialled ${dialled} times`);
  await eventually(() => open.size === 0);
}

describe('a connection to an unresponsive peer', () => {
  for (const [what, respond] of Object.entries<(socket: Socket) => void>({
    'sends nothing': () => {},
    'does not use HTTP/2': (socket) => socket.write('HTTP/1.1 400 Bad Request\r\n\r\n'),
    'uses HTTP/2, but answers no call': (socket) => socket.write(SETTINGS),
    'closes its side': (socket) => socket.end(),
    'resets the connection': (socket) => socket.resetAndDestroy(),
  }))
    it(`is closed if the peer ${what}`, (t) => assertNoOpenSockets(t, respond));
});

describe('a TLS connection to an unresponsive peer', { skip: noOpenssl }, () => {
  const folder = mkdtempSync(join(tmpdir(), 'protogate-hang-'));
  const files = () => {
    const { cert, key } = pemOf(makeCertificate(folder, 'peer'));
    return { cert, key, ca: cert };
  };

  it('is closed if the peer does not start the TLS handshake', (t) => assertNoOpenSockets(t, () => {}, files()));
  it('is closed if the peer does not use HTTP/2', async (t) => {
    await assertNoOpenSockets(t, () => {}, files(), true);
    rmSync(folder, { recursive: true });
  });
});
