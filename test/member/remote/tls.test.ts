import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { type AddressInfo, connect } from 'node:net';
import { networkInterfaces, tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { createServer, type TLSSocket } from 'node:tls';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { EncodedMessage, PID } from '../../../src/member/actor/index.ts';
import { unreachableAddress } from '../../../src/member/cluster/liveness/advertised-address.ts';
import { explainFailure, refusedHandshake } from '../../../src/member/remote/certificate-problems.ts';
import { GrpcTransport } from '../../../src/member/remote/grpc-transport.ts';
import { makeCertificate, noOpenssl, pemOf } from '../../certificate.ts';
import { MemoryLogger } from '../actor/support.ts';
import { hello, startNode } from './nodes.ts';

type Pem = ReturnType<typeof pemOf>;
const hasIpv6 = Object.values(networkInterfaces()).some((addresses) => addresses?.some(({ address }) => address === '::1'));
const noIpv6 = !hasIpv6 && 'this machine has no ::1';

describe('nodes with TLS', { skip: noOpenssl }, () => {
  let folder: string;
  let tls: { cert: Buffer; key: Buffer; ca: Buffer };

  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'protogate-tls-'));
    const [key, cert] = [join(folder, 'key.pem'), join(folder, 'cert.pem')];
    const made = spawnSync('openssl', [
      ...['req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes', '-days', '2', '-subj', '/CN=localhost'],
      ...['-addext', 'subjectAltName=DNS:localhost,IP:127.0.0.1,IP:::1', '-keyout', key, '-out', cert],
    ]);
    assert.equal(made.status, 0, made.stderr.toString());
    tls = { cert: readFileSync(cert), key: readFileSync(key), ca: readFileSync(cert) };
  });
  after(() => rmSync(folder, { recursive: true, force: true }));

  it('connect to each other, by IP address and by host name', async () => {
    const [here, there] = [await startNode({ tls }), await startNode({ tls, advertise: 'localhost:0' })];
    assert.match(there.system.address, /^localhost:\d+$/);
    const answer = await here.system.root.requestAsync(new PID(there.system.address, 'echo'), hello('secret'));
    assert.ok(answer instanceof EncodedMessage);
    await Promise.all([here.stop(), there.stop()]);
  });

  it('connect to each other over IPv6', { skip: noIpv6 }, async () => {
    const [here, there] = [await startNode({ tls }), await startNode({ tls, host: '::1' })];
    assert.ok(await here.system.root.requestAsync(new PID(there.system.address, 'echo'), hello('secret')));
    await Promise.all([here.stop(), there.stop()]);
  });

  it('send a host name as TLS server name, but not an IP address', async () => {
    const server = createServer({ ...tls, ALPNProtocols: ['h2'] }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const { port } = server.address() as AddressInfo;
    const transport = new GrpcTransport({ tls });
    for (const [host, name] of [
      ['127.0.0.1', false],
      ['localhost', 'localhost'],
    ] as const) {
      const connection = transport.connect(`${host}:${port}`);
      connection.open({ onFrame() {}, onEnd() {} });
      const [socket] = (await once(server, 'secureConnection', { signal: AbortSignal.timeout(20_000) })) as [TLSSocket];
      assert.equal((socket as { servername?: string | false }).servername, name);
      connection.close();
      socket.destroy();
    }
    server.close();
  });

  it('refuse a peer without a certificate if they require one', async () => {
    const strict = await startNode({ tls: { ...tls, requireClientCert: true } });
    const [known, anonymous] = [await startNode({ tls }), await startNode({ tls: { ca: tls.ca }, dialAttempts: 2 })];
    const target = new PID(strict.system.address, 'echo');
    assert.ok(await known.system.root.requestAsync(target, hello('known')));
    await assert.rejects(anonymous.system.root.requestAsync(target, hello('anonymous'), { timeoutMs: 20_000 }), { code: 'UNREACHABLE' });
    await Promise.all([strict.stop(), known.stop(), anonymous.stop()]);
  });

  it('name the TLS error in one line if the other node has no TLS', async () => {
    const [here, plain] = [await startNode({ tls }), await startNode()];
    const message = /^no node replies at 127\.0\.0\.1:\d+: [^\n]*wrong version number[^\n]*$/;
    await assert.rejects(here.remote.identify(plain.system.address), { code: 'UNREACHABLE', message });
    await Promise.all([here.stop(), plain.stop()]);
  });

  it('do not start if client certificates are required but `ca`, `cert` or `key` is missing', async () => {
    const { ca, cert, key } = tls;
    for (const incomplete of [{ ca }, { cert, key }])
      await assert.rejects(startNode({ tls: { ...incomplete, requireClientCert: true } }), { code: 'CONFIG_INVALID' });
  });

  it('use renewed certificates for new connections in both directions; open ones stay', async (t) => {
    const [old, renewed] = [makeCertificate(folder, 'old'), makeCertificate(folder, 'renewed')].map(pemOf) as [Pem, Pem];
    const ca = Buffer.concat([old.cert, renewed.cert]);
    let tls = { ...old, ca, requireClientCert: true };
    const node = await startNode({ tls: () => tls });
    const connected = await startNode({ tls: { ...old, ca } });
    // These nodes trust only one of the two certificates.
    const trusting = (own: Pem) => startNode({ tls: { ...own, ca: own.cert, requireClientCert: true } });
    const [before, after] = [await trusting(old), await trusting(renewed)];
    t.after(() => Promise.all([node, connected, before, after].map((each) => each.stop())));
    const reach = (from: typeof node, to: typeof node) => from.remote.identify(to.system.address);
    const refused = { message: /the certificate of the peer is refused: unable to verify|self-signed certificate/ };

    const call = () => connected.system.root.requestAsync(new PID(node.system.address, 'echo'), hello('x'), { timeoutMs: 20_000 });
    await call();
    await Promise.all([reach(before, node), reach(node, before), assert.rejects(reach(after, node), refused)]);
    tls = { ...renewed, ca, requireClientCert: true };
    await Promise.all([reach(after, node), reach(node, after), assert.rejects(reach(before, node), refused)]);
    const { dials } = connected.remote.stats;
    await call();
    assert.equal(connected.remote.stats.dials, dials);
  });

  it('name an expired certificate instead of the network', async (t) => {
    const [old, valid] = [makeCertificate(folder, 'expired', -1), makeCertificate(folder, 'valid')].map(pemOf) as [Pem, Pem];
    const ca = Buffer.concat([old.cert, valid.cert]);
    let tls = { ...valid, ca };
    const node = await startNode({ tls: () => tls });
    tls = { ...old, ca };
    const logger = new MemoryLogger();
    const peer = await startNode({ transport: new GrpcTransport({ tls: { ...valid, ca, requireClientCert: true } }, logger) });
    t.after(() => Promise.all([node.stop(), peer.stop()]));
    await assert.rejects(peer.remote.identify(node.system.address), {
      message: /certificate of the peer is refused: certificate has expired/,
    });
    await assert.rejects(node.remote.identify(peer.system.address), { message: /certificate of this node .* expired on/ });
    assert.match(
      unreachableAddress('h:1', node.remote, 'does not reply').message,
      /does not reply: the certificate of this node .* expired on/,
    );
    await eventually(() => {
      const { message, fields } = logger.lines[0] ?? {};
      assert.equal(message, 'a TLS handshake has failed: the certificate of the peer is refused: CERT_HAS_EXPIRED');
      assert.equal(fields?.peer, '127.0.0.1');
    });
  });

  it('say that a peer refuses their certificate if it sends an alert of TLS', () => {
    const alert = '80EC:error:0A000418:SSL routines:ssl3_read_bytes:tlsv1 alert unknown ca:rec_layer_s3.c:1601:SSL alert number 48';
    const details = `No connection established. Last error: ${alert}. Resolution note: `;
    assert.match(explainFailure(details, {}), /Last error: the peer refuses the certificate of this node: 80EC.*unknown ca/);
    assert.ok(explainFailure(`Last error: ${'alert '.repeat(100_000)}`, {}).length < 2000, 'a peer can send any text');
    assert.equal(refusedHandshake(new Error(alert), {} as TLSSocket), 'the peer refuses the certificate of this node: alert unknown ca');
    assert.equal(refusedHandshake(new Error('socket hang up'), {} as TLSSocket), undefined);
  });

  it('close a connection that does not complete the TLS handshake', async () => {
    const node = await startNode({ tls, silentConnectionMs: 500 });
    const [host, port] = node.system.address.split(':');
    await once(connect(Number(port), host).resume(), 'close', { signal: AbortSignal.timeout(30_000) });
    await node.stop();
  });

  it('cannot connect to nodes without TLS, and nodes without TLS cannot connect to them', async () => {
    const [secret, clear] = [await startNode({ tls, dialAttempts: 2 }), await startNode({ dialAttempts: 2 })];
    const ask = (from: typeof secret, to: typeof secret) =>
      from.system.root.requestAsync(new PID(to.system.address, 'echo'), hello('x'), { timeoutMs: 20_000 });
    await assert.rejects(ask(secret, clear), { code: 'UNREACHABLE' });
    await assert.rejects(ask(clear, secret), { code: 'UNREACHABLE' });
    await Promise.all([secret.stop(), clear.stop()]);
  });
});
