import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it, type TestContext } from 'node:test';
import { connect as connectTls } from 'node:tls';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { makeCertificate, noOpenssl, pemOf } from '../../certificate.ts';
import { run } from '../../cli/run.ts';
import { startHttpApi } from './start-http-api.ts';

/** Starts an HTTP API and closes it at the end of the test. */
async function open(test: TestContext, options: Parameters<typeof startHttpApi>[0] = {}) {
  const api = await startHttpApi(options);
  test.after(() => api.http.close());
  return api;
}

/** Sends bytes and returns everything that the server sends until it closes the connection. */
async function sendBytes(url: string, bytes: string): Promise<string> {
  const socket = connect(Number(new URL(url).port), '127.0.0.1');
  socket.on('error', () => {});
  let text = '';
  socket.on('data', (chunk) => {
    text += chunk;
  });
  socket.write(bytes);
  await once(socket, 'close');
  return text;
}

describe('HTTP server', () => {
  it('keeps idle connections for 75 s, longer than common proxies, or for keepAliveMs', async (test) => {
    for (const [keepAliveMs, announced] of [
      [undefined, 'timeout=75'],
      [620_000, 'timeout=620'],
    ] as const) {
      const { url } = await open(test, { keepAliveMs });
      assert.equal((await fetch(`${url}/livez`)).headers.get('keep-alive'), announced);
    }
  });

  it('responds to an invalid request with the common JSON error', async (test) => {
    const { url } = await open(test);
    for (const [bytes, status, code] of [
      [`GET /livez HTTP/1.1\r\nhost: x\r\nauthorization: Bearer ${'a'.repeat(17_000)}\r\n\r\n`, 431, 'TOO_LARGE'],
      [`GET /livez HTTP/1.1\r\nhost: x\r\ncookie: ${'a'.repeat(300_000)}\r\n\r\n`, 431, 'TOO_LARGE'],
      ['garbage\r\n\r\n', 400, 'BAD_REQUEST'],
    ] as const) {
      const [head = '', body = ''] = (await sendBytes(url, bytes)).split('\r\n\r\n');
      assert.match(head, new RegExp(`^HTTP/1\\.1 ${status} .*content-type: application/json`, 's'));
      assert.deepEqual(Object.keys(JSON.parse(body)), ['code', 'message', 'retryable', 'outcome']);
      assert.equal(JSON.parse(body).outcome, 'not-applied');
      assert.equal(JSON.parse(body).code, code);
    }
  });

  it('responds to all correct requests before it refuses the invalid bytes after them', async (test) => {
    const { clusters, url } = await open(test);
    const [first, second] = ['Wait', 'Large'].map(
      (method) => `POST /v1/grains/Echo/r/${method} HTTP/1.1\r\nhost: x\r\ncontent-type: application/json\r\ncontent-length: 2\r\n\r\n{}`,
    );
    const received = sendBytes(url, `${first}${second}\r\ngarbage\r\n\r\n`);
    await eventually(() => assert.equal(clusters.calls.length, 2));
    clusters.release();
    assert.deepEqual((await received).match(/HTTP\/1\.1 \d+/g), ['HTTP/1.1 200', 'HTTP/1.1 200', 'HTTP/1.1 400']);
  });
});

describe('CORS', () => {
  const PAGE = 'https://shop.example';
  const preflight = { method: 'OPTIONS', headers: { origin: PAGE, 'access-control-request-method': 'POST' } };
  const allowedOrigin = ({ headers }: Response) => headers.get('access-control-allow-origin');

  it('is off by default', async (test) => {
    const { url } = await open(test);
    assert.equal(allowedOrigin(await fetch(`${url}/v1/kinds`, { headers: { origin: PAGE } })), null);
    assert.equal(allowedOrigin(await fetch(`${url}/v1/grains/Echo/r/Say`, preflight)), null);
  });

  it('allows pages of the configured origins to call and to read errors', async (test) => {
    const { url } = await open(test, { origins: [PAGE] });
    const call = `${url}/v1/grains/Echo/r/Say`;
    const requestedHeaders = 'authorization, content-type, grain-timeout';
    const allowed = await fetch(call, {
      ...preflight,
      headers: { ...preflight.headers, 'access-control-request-headers': requestedHeaders },
    });
    assert.deepEqual(
      [allowed.status, allowedOrigin(allowed), allowed.headers.get('access-control-allow-headers')],
      [204, PAGE, requestedHeaders],
    );
    assert.match(allowed.headers.get('access-control-allow-methods') ?? '', /POST/);
    const responses = [
      await fetch(call, { method: 'POST', headers: { origin: PAGE, 'content-type': 'application/json' }, body: '{}' }),
      await fetch(call, { method: 'POST', headers: { origin: PAGE }, body: '{}' }),
    ];
    assert.deepEqual(
      responses.map((response) => [response.status, allowedOrigin(response), response.headers.get('vary')]),
      [
        [200, PAGE, 'Origin'],
        [415, PAGE, 'Origin'],
      ],
    );
    assert.equal(
      allowedOrigin(await fetch(call, { ...preflight, headers: { ...preflight.headers, origin: 'https://other.example' } })),
      null,
    );
  });

  it('allows every page if the origin is *', async (test) => {
    const { url } = await open(test, { origins: ['*'] });
    assert.equal(allowedOrigin(await fetch(`${url}/v1/kinds`, { headers: { origin: PAGE } })), '*');
  });
});

type Pem = ReturnType<typeof pemOf>;

describe('HTTPS', { skip: noOpenssl }, () => {
  const folder = mkdtempSync(join(tmpdir(), 'protogate-https-'));
  after(() => rmSync(folder, { recursive: true }));

  it('uses a renewed certificate for new connections', async (test) => {
    const [old, renewed] = [makeCertificate(folder, 'old'), makeCertificate(folder, 'renewed')].map(pemOf) as [Pem, Pem];
    let tls = old;
    const { url } = await open(test, { tls: () => tls });
    const served = async () => {
      const socket = connectTls({ port: Number(new URL(url).port), host: '127.0.0.1', rejectUnauthorized: false });
      await once(socket, 'secureConnect');
      const { subject } = socket.getPeerCertificate();
      socket.destroy();
      return subject.CN;
    };
    assert.equal(await served(), 'old');
    tls = renewed;
    assert.equal(await served(), 'renewed');
  });

  it('accepts CLI commands that trust its CA, and drains', async (test) => {
    const own = makeCertificate(folder, 'own');
    const { cert } = own;
    const { http, clusters, url } = await open(test, { tls: pemOf(own) });
    const env = { PROTOGATE_URL: url };
    assert.equal((await run(['members', '--ca', cert], { env })).code, 0);
    assert.equal((await run(['kinds'], { env: { ...env, PROTOGATE_CA: cert } })).code, 0);
    const untrusting = await run(['members'], { env });
    assert.equal(untrusting.code, 3);
    assert.match(untrusting.stderr, /set the CA certificate with --ca/);
    assert.match((await run(['members', '--ca', join(folder, 'none')], { env })).stderr, /cannot read the CA certificate: ENOENT/);
    const call = run(['call', 'Echo', 'r', 'Wait', '--ca', cert], { env });
    await eventually(() => clusters.calls.length > 0);
    const drained = http.drain();
    clusters.release();
    assert.equal((await call).code, 0);
    await drained;
  });
});
