// @slow

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { request as httpRequest, type IncomingHttpHeaders } from 'node:http';
import { connect } from 'node:net';
import { after, describe, it } from 'node:test';
import fc from 'fast-check';
import { Registry } from 'prom-client';
import { silentLogger } from '../../../src/common/logger.ts';
import { readCallHeaders } from '../../../src/gateway/api/call-headers.ts';
import { LARGE_BODY_BYTES, Turns } from '../../../src/gateway/calls/turns.ts';
import { headersOf } from '../../../src/gateway/http-api/grain-request.ts';
import { HttpApi } from '../../../src/gateway/http-api/index.ts';
import { CallMetrics } from '../../../src/gateway/telemetry/call-metrics.ts';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { startHttpApi } from './start-http-api.ts';

const { http, clusters, registry, state, url } = await startHttpApi();
after(() => http.close());
const port = Number(new URL(url).port);
const json = { 'content-type': 'application/json' };

interface HttpResponse {
  status: number;
  headers: IncomingHttpHeaders;
  text: string;
}

/** Uses node:http because fetch normalizes `..` in paths and hides raw headers. */
async function send(method: string, path: string, headers: Record<string, string> = {}, body = ''): Promise<HttpResponse> {
  const request = httpRequest({ host: '127.0.0.1', port, method, path, headers });
  request.end(body);
  const [response] = await once(request, 'response');
  let text = '';
  for await (const chunk of response) text += chunk;
  return { status: response.statusCode, headers: response.headers, text };
}

describe('HTTP API: calls', () => {
  it('returns the reply of the grain', async () => {
    const response = await send(
      'POST',
      '/v1/grains/Echo/Roger/Say',
      { ...json, 'Grain-Timeout': '2s', 'Grain-Membership': 'dotnet' },
      '{"a":1}',
    );
    assert.equal(response.status, 200);
    assert.equal(response.headers['content-type'], 'application/json');
    assert.deepEqual(JSON.parse(response.text), {
      identity: 'Roger',
      method: 'Say',
      body: '{"a":1}',
      timeoutMs: 2000,
      headers: {},
      membership: 'dotnet',
    });
  });

  it('forwards each large body in a separate turn of the event loop', async (context) => {
    const { http, clusters, url } = await startHttpApi({ maxPayloadBytes: 1024 ** 2, maxInFlightBytes: 4 * 1024 ** 2 });
    let counting = true;
    context.after(async () => {
      counting = false;
      await http.close();
    });
    const turns: number[] = [];
    let turn = 0;
    const count = (): void => {
      turn++;
      if (counting) setImmediate(count);
    };
    count();
    context.mock.method(clusters, 'call', async () => {
      turns.push(turn);
      return { contentType: 'application/json', body: Buffer.from('{}'), messageType: 'test.Answer' };
    });
    const init = { method: 'POST', headers: json, body: ' '.repeat(LARGE_BODY_BYTES + 1) };
    await Promise.all(Array.from({ length: 50 }, () => fetch(`${url}/v1/grains/Echo/Roger/Say`, init)));
    assert.equal(new Set(turns).size, 50);
  });

  it('accepts any text as an identity', async () => {
    // `_` means that a header contains the identity.
    const identity = fc.string({ unit: 'grapheme', minLength: 1 }).filter((text) => text !== '_');
    const special = fc.constantFrom('.', '..', '/', 'a/b', '%', '%2F', '?x', '#', ' ', '\u0000', '日本', '🦊', 'a.b*c>d', "'", '+');
    await fc.assert(
      fc.asyncProperty(fc.oneof(identity, special), async (text) => {
        const { status, text: body } = await send('POST', `/v1/grains/Echo/${encodeURIComponent(text)}/Say`, json, '{}');
        assert.equal(status, 200);
        assert.equal(JSON.parse(body).identity, text);
      }),
      { numRuns: 200 },
    );
  });

  it('rejects a path segment that is not percent-encoded UTF-8', async () => {
    for (const segment of ['%', '%zz', '%FF']) {
      const { status, text } = await send('POST', `/v1/grains/Echo/${segment}/Say`, json, '{}');
      assert.equal(status, 400);
      assert.equal(JSON.parse(text).code, 'BAD_REQUEST');
      assert.ok(JSON.parse(text).message.includes(segment));
    }
  });

  it('forwards only X- headers and trace headers', async () => {
    const trace = { traceparent: '00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01', tracestate: 'v=1', baggage: 'tenant=north' };
    const headers = { ...json, ...trace, 'x-tenant': 'acme', Authorization: 'Bearer x', Cookie: 'a=b' };
    const response = await send('POST', '/v1/grains/Echo/r/Say', headers, '{}');
    assert.deepEqual(JSON.parse(response.text).headers, { 'X-Tenant': 'acme', ...trace });
    assert.equal(response.headers['traceparent'], trace.traceparent);
  });

  it('reads the identity from a header if the path contains _', async () => {
    const call = async (path: string, headers: Record<string, string>) => {
      const { status, text } = await send('POST', `/v1/grains/Echo/${path}`, { ...json, ...headers }, path.includes('/') ? '{}' : '');
      return [status, JSON.parse(text).identity ?? JSON.parse(text).pid?.id];
    };
    assert.deepEqual(await call('_/Say', { 'grain-identity': 'a/b' }), [200, 'a/b']);
    assert.deepEqual(await call('_/Say', { 'grain-identity-escaped': '%C5%81ukasz%2F1' }), [200, 'Łukasz/1']);
    assert.deepEqual(await call('_', { 'grain-identity': 'located/1' }), [200, 'echo/located/1']);
    assert.deepEqual(await call('r/Say', { 'grain-identity': 'a/b' }), [400, undefined]);
    assert.deepEqual(await call('r', { 'grain-identity': 'a/b' }), [400, undefined]);
    assert.deepEqual(await call('_', {}), [400, undefined]);
  });

  it('reads headers in UTF-8 and in Latin-1', () => {
    // Node.js decodes both as Latin-1.
    const rawHeaders = ['X-A', 'Zürich', '__proto__', Buffer.from('Łukasz').toString('latin1')];
    assert.deepEqual(
      [...headersOf({ rawHeaders })],
      [
        ['X-A', ['Zürich']],
        ['__proto__', ['Łukasz']],
      ],
    );
  });

  it('refuses an identity in another encoding than UTF-8', () => {
    // Łukasz in Windows-1250. In Latin-1, it would be £ukasz.
    const rawHeaders = ['Grain-Identity', '\xa3ukasz'];
    assert.throws(() => readCallHeaders(headersOf({ rawHeaders })), { code: 'BAD_REQUEST', message: 'Grain-Identity is not valid UTF-8' });
  });

  it('treats a missing body as an empty message', async () => {
    assert.equal(JSON.parse((await send('POST', '/v1/grains/Echo/r/Say', json)).text).body, '{}');
  });

  it('responds in an accepted content type', async () => {
    for (const [accept, type] of [
      ['application/msgpack', 'application/msgpack'],
      ['text/html, application/protobuf;q=0.5', 'application/protobuf'],
      ['*/*', 'application/json'],
    ] as const) {
      assert.equal((await send('POST', '/v1/grains/Echo/r/Say', { ...json, accept }, '{}')).headers['content-type'], type);
    }
    assert.equal((await send('POST', '/v1/grains/Echo/r/Say', { ...json, accept: 'text/html' }, '{}')).status, 406);
  });

  it('rejects content types that pages of other sites can send without a preflight', async () => {
    for (const type of ['application/x-www-form-urlencoded', 'text/plain', 'multipart/form-data', 'application/json; charset=utf-16']) {
      const { status, text } = await send('POST', '/v1/grains/Echo/r/Say', { 'content-type': type }, '{}');
      assert.equal(status, 415, type);
      assert.match(JSON.parse(text).message, /application\/json/);
    }
    assert.equal((await send('POST', '/v1/grains/Echo/r/Say', {}, '{}')).status, 415);
    const compressed = await send('POST', '/v1/grains/Echo/r/Say', { ...json, 'content-encoding': 'gzip' }, '{}');
    assert.equal(compressed.status, 415);
    assert.match(compressed.text, /Content-Encoding: gzip: compressed bodies are not supported; switch the compression off/);
    for (const type of ['Application/JSON; charset=UTF-8', 'application/json; charset=utf8', 'application/x-protobuf'])
      assert.equal((await send('POST', '/v1/grains/Echo/r/Say', { 'content-type': type }, '{}')).status, 200, type);
  });

  it('maps each error to its status and the common JSON body', async () => {
    for (const [path, status, code, retryable] of [
      ['/v1/grains/Nope/r/Say', 404, 'NO_SUCH_KIND', true],
      ['/v1/grains/Echo/r/Fail', 422, 'GRAIN_FAILED', false],
      ['/v1/grains/Echo/r/Slow', 408, 'TIMEOUT', true],
      ['/v1/grains/Echo/r/Lost', 503, 'UNREACHABLE', true],
      ['/v1/grains/Echo/r/Break', 500, 'INTERNAL', false],
    ] as const) {
      const response = await send('POST', path, json, '{}');
      const body = JSON.parse(response.text);
      assert.equal(response.status, status, path);
      assert.deepEqual(Object.keys(body), ['code', 'message', 'retryable', 'outcome']);
      assert.deepEqual([body.code, body.retryable], [code, retryable]);
      assert.ok(!response.text.includes('secret detail'));
    }
  });

  it('rejects a Grain-Timeout that is not a duration', async () => {
    for (const timeout of ['soon', '0', '-1s', '5x']) {
      const { status, text } = await send('POST', '/v1/grains/Echo/r/Say', { ...json, 'grain-timeout': timeout }, '{}');
      assert.equal(status, 400);
      assert.match(JSON.parse(text).message, /Grain-Timeout/);
    }
  });

  it('rejects a body over the limit, with or without Content-Length, and accepts the next call', async () => {
    const large = 'x'.repeat(1025);
    for (const headers of [
      { ...json, 'content-length': '1025' },
      { ...json, 'transfer-encoding': 'chunked' },
    ] as Record<string, string>[]) {
      const { status, text } = await send('POST', '/v1/grains/Echo/r/Say', headers, large);
      assert.equal(status, 413);
      assert.deepEqual([JSON.parse(text).code, JSON.parse(text).retryable], ['TOO_LARGE', false]);
    }
    assert.equal((await send('POST', '/v1/grains/Echo/r/Say', json, `"${'x'.repeat(1022)}"`)).status, 200);
  });

  it('rejects calls over the in-flight limit until other calls complete', async () => {
    const { http: small, clusters: slow, url: base } = await startHttpApi({ maxInFlight: 2 });
    const post = (method: string) => fetch(`${base}/v1/grains/Echo/r/${method}`, { method: 'POST', headers: json, body: '{}' });
    const waiting = [post('Wait'), post('Wait')];
    await eventually(() => slow.calls.length === 2);
    const rejected = await post('Say');
    assert.deepEqual(
      [rejected.status, await rejected.json()],
      [
        429,
        {
          code: 'SHED',
          message: '2 of 2 calls (limits.inFlight) are in flight, 2 of them for Echo, 2 for this actor; try again later',
          retryable: true,
          outcome: 'not-applied',
        },
      ],
    );
    slow.release();
    for (const response of await Promise.all(waiting)) assert.equal(response.status, 200);
    assert.equal((await post('Say')).status, 200);
    await small.close();
  });

  it('counts the headers of calls towards the limit for their total size', async () => {
    const { http: small, clusters: slow, url: base } = await startHttpApi({ maxInFlightBytes: 50_000 });
    const headers = { ...json, 'X-A': 'x'.repeat(10_000) };
    let rejected = 0;
    const waiting = Array.from({ length: 10 }, async (_, i) => {
      const { status } = await fetch(`${base}/v1/grains/Echo/${i}/Wait`, { method: 'POST', headers, body: '{}' });
      if (status === 429) rejected++;
    });
    await eventually(() => slow.calls.length + rejected === 10);
    assert.ok(rejected >= 5);
    slow.release();
    await Promise.all(waiting);
    await small.close();
  });

  it('aborts the call when the client disconnects', async () => {
    const request = httpRequest({ host: '127.0.0.1', port, method: 'POST', path: '/v1/grains/Echo/disconnecting/Wait', headers: json });
    request.on('error', () => {});
    request.end('{}');
    await eventually(() => clusters.calls.some((call) => call.identity === 'disconnecting'));
    request.destroy();
    await eventually(() => clusters.aborted.includes('disconnecting'));
    await eventually(async () => (await registry.metrics()).includes('code="CANCELLED"'));
  });
});

describe('HTTP API: reads', () => {
  it('returns the location of an activation, and activates it only on POST', async () => {
    const place = { membership: 'dotnet', owner: '10.0.0.1:8090' };
    const found = { pid: { address: '10.0.0.1:8090', id: 'echo/a/b' }, status: 'OK', ...place };
    for (const [method, query, expected] of [
      ['GET', '', { pid: null, status: 'UNKNOWN', ...place }],
      ['GET', '?peek', { pid: null, status: 'NOT_ACTIVE', ...place }],
      ['POST', '?peek', { pid: null, status: 'NOT_ACTIVE', ...place }],
      ['POST', '', found],
      ['GET', '', found],
      ['GET', '?peek', found],
    ] as const) {
      const { status, text } = await send(method, `/v1/grains/Echo/a%2Fb${query}`, method === 'POST' ? json : {});
      assert.deepEqual([status, JSON.parse(text)], [200, expected]);
    }
    assert.equal((await send('GET', '/v1/grains/Nope/x')).status, 404);
  });

  it('refuses a body without a method', async () => {
    const { status, text } = await send('POST', '/v1/grains/Echo/no-method', json, '{}');
    assert.deepEqual([status, JSON.parse(text).code], [400, 'BAD_REQUEST']);
    assert.match(JSON.parse(text).message, /has a body but no method: add the method to the path/);
    assert.ok(!clusters.activated.includes('no-method'));
  });

  it('lists members and kinds', async () => {
    assert.deepEqual(JSON.parse((await send('GET', '/v1/members')).text), clusters.members());
    assert.deepEqual(JSON.parse((await send('GET', '/v1/kinds?x=1')).text), clusters.kinds());
  });

  it('responds to HEAD without a body, to OPTIONS with Allow, and to other methods with 405', async () => {
    const head = await send('HEAD', '/v1/members');
    assert.deepEqual([head.status, head.text], [200, '']);
    assert.ok(Number(head.headers['content-length']) > 2);
    const options = await send('OPTIONS', '/v1/grains/Echo/r/Say');
    assert.deepEqual([options.status, options.headers['allow']], [204, 'POST, OPTIONS']);
    for (const [method, path, allow] of [
      ['DELETE', '/v1/members', 'GET, HEAD, OPTIONS'],
      ['GET', '/v1/grains/Echo/r/Say', 'POST, OPTIONS'],
      ['PUT', '/v1/grains/Echo/r', 'GET, HEAD, POST, OPTIONS'],
    ] as const) {
      const response = await send(method, path);
      assert.deepEqual([response.status, response.headers['allow'], JSON.parse(response.text).code], [405, allow, 'BAD_REQUEST']);
    }
  });

  it('returns 404 for any other path', async () => {
    for (const path of ['/nope', '/v1', '/v1/', '/v1/grains', '/v1/grains/Echo', '/v1/grains/Echo/a/b/c', '/v1/grains//a', '/v2/members']) {
      assert.equal((await send('GET', path)).status, 404, path);
    }
  });

  it('reports ready only if all parts are ready, but always reports alive', async () => {
    assert.equal((await send('GET', '/livez')).status, 200);
    assert.equal((await send('GET', '/readyz')).status, 200);
    const before = state.report;
    state.report = { ...before, ready: false, nats: { ready: false, detail: 'reconnecting to nats://127.0.0.1:4222' } };
    const response = await send('GET', '/readyz');
    assert.equal(response.status, 503);
    assert.deepEqual(JSON.parse(response.text), state.report);
    assert.equal((await send('GET', '/livez')).status, 200);
    state.report = before;
  });

  it('requires every part for /readyz?started and ?all, except one that waits for the startup probe', async () => {
    const before = state.report;
    const statusWith = async (part: object, ready = true) => {
      state.report = { ...before, ready, memberships: { a: { ready: true, detail: '' }, b: { ready: false, detail: '', ...part } } };
      const [plain, started, all] = await Promise.all(['', '?started', '?all'].map((query) => send('GET', `/readyz${query}`)));
      assert.equal(started?.status, all?.status);
      return [plain?.status, all?.status];
    };
    assert.deepEqual(await statusWith({}), [200, 503]);
    assert.deepEqual(await statusWith({ waitsForPod: true }), [200, 200]);
    assert.deepEqual(await statusWith({ ready: true }, false), [503, 503]);
    state.report = before;
  });

  it('reports metrics by API, hosted kind and code', async () => {
    await send('POST', '/v1/grains/Made-Up-Kind/r/Say', json, '{}');
    const { headers, text } = await send('GET', '/metrics');
    assert.match(headers['content-type'] ?? '', /^text\/plain/);
    assert.match(text, /protogate_request_duration_seconds_count\{door="http",kind="Echo",code="OK"\} \d/);
    assert.match(text, /protogate_request_duration_seconds_count\{door="http",kind="unknown",code="NO_SUCH_KIND"\} \d/);
    assert.match(text, /protogate_requests_in_flight\{door="http"\} 0/);
    assert.ok(!text.includes('Made-Up-Kind'));
  });

  it('does not count requests that only locate an actor', async () => {
    const count = async () => /_count\{door="http",kind="Echo",code="OK"\} (\d+)/.exec((await send('GET', '/metrics')).text)?.[1];
    const before = await count();
    await send('GET', '/v1/grains/Echo/located');
    assert.equal(await count(), before);
  });
});

describe('HTTP API: connections', () => {
  it('times out a client that never completes its request', { timeout: 20_000 }, async () => {
    const socket = connect(port, '127.0.0.1');
    let text = '';
    socket.on('data', (chunk) => {
      text += chunk;
    });
    socket.write('POST /v1/grains/Echo/r/Say HTTP/1.1\r\nHost: x\r\n');
    await once(socket, 'close');
    assert.match(text, /^HTTP\/1\.1 408 /);
  });

  it('keeps running after a client sends garbage', async () => {
    const socket = connect(port, '127.0.0.1');
    socket.on('error', () => {});
    socket.end('\u0000\u0001 garbage\r\n\r\n');
    await once(socket.resume(), 'close');
    assert.equal((await send('GET', '/livez')).status, 200);
  });

  it('reports the address that it cannot listen on', async () => {
    const second = await startHttpApi();
    const metricsRegistry = new Registry();
    const conflicting = new HttpApi({
      listen: { host: '127.0.0.1', port: Number(new URL(second.url).port) },
      clusters,
      status: () => state.report,
      registry: metricsRegistry,
      metrics: new CallMetrics(metricsRegistry),
      maxPayloadBytes: 1,
      maxInFlight: 1,
      maxInFlightBytes: 1,
      access: { restricts: false, admitHttp() {} },
      turns: new Turns(),
      logger: silentLogger,
    });
    await assert.rejects(conflicting.open(), /cannot listen on 127\.0\.0\.1:\d+ .*EADDRINUSE/);
    await conflicting.close();
    await second.http.close();
  });

  it('completes calls in flight before it closes all connections on drain', async () => {
    const { http: draining, clusters: slow, url: base } = await startHttpApi();
    const idle = connect(Number(new URL(base).port), '127.0.0.1');
    await once(idle, 'connect');
    const keptAlive = await fetch(`${base}/livez`);
    await keptAlive.text();
    const inFlight = fetch(`${base}/v1/grains/Echo/r/Wait`, { method: 'POST', headers: json, body: '{}' });
    await eventually(() => slow.calls.length === 1);
    let drained = false;
    const drain = draining.drain().then(() => {
      drained = true;
    });
    await assert.rejects(fetch(`${base}/livez`, { headers: { connection: 'close' } }));
    assert.equal(drained, false);
    slow.release();
    const response = await inFlight;
    assert.equal(response.status, 200);
    assert.equal(response.headers.get('connection'), 'close');
    await response.text();
    await drain;
    idle.destroy();
  });

  it('does not forward a pipelined call that arrives while draining', async () => {
    const { http: draining, clusters: slow, url: base } = await startHttpApi();
    const call = 'POST /v1/grains/Echo/r/Wait HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n\r\n';
    const socket = connect(Number(new URL(base).port), '127.0.0.1');
    let text = '';
    socket.on('data', (chunk) => {
      text += chunk;
    });
    socket.write(call);
    await eventually(() => slow.calls.length === 1);
    const drain = draining.drain();
    socket.write(call);
    // The server runs in this process. After 50 turns of the event loop it has read the second call.
    for (let turn = 0; turn < 50; turn++) await new Promise((resolve) => setImmediate(resolve));
    slow.release();
    await Promise.all([once(socket, 'close'), drain]);
    assert.equal(slow.calls.length, 1);
    assert.equal(text.match(/HTTP\/1\.1 200/g)?.length, 1);
  });

  it('aborts calls in flight on close, and close can be repeated', async () => {
    const { http: closing, clusters: slow, url: base } = await startHttpApi();
    const inFlight = fetch(`${base}/v1/grains/Echo/r/Wait`, { method: 'POST', headers: json, body: '{}' });
    const failed = assert.rejects(inFlight);
    await eventually(() => slow.calls.length === 1);
    await closing.close();
    await closing.close();
    await failed;
    await eventually(() => slow.aborted.length === 1);
  });
});
