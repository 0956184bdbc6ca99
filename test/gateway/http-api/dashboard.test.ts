import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Writable } from 'node:stream';
import { describe, it, type TestContext } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Registry } from 'prom-client';
import { readToken } from '../../../src/common/secret.ts';
import { Access } from '../../../src/gateway/clusters/access.ts';
import type { Exchange } from '../../../src/gateway/http-api/connections.ts';
import { Dashboard } from '../../../src/gateway/http-api/dashboard.ts';
import { LiveState } from '../../../src/gateway/http-api/live-state.ts';
import { CallMetrics } from '../../../src/gateway/telemetry/call-metrics.ts';
import { MemoryClient } from './memory-client.ts';
import { startHttpApi } from './start-http-api.ts';

/** A response whose client reads only while `isReading`. */
class Viewer extends Writable {
  readonly chunks: string[] = [];
  isReading = true;
  readonly exchange = {
    request: { socket: { setTimeout() {} } },
    response: this,
    signal: new AbortController().signal,
  } as unknown as Exchange;

  constructor() {
    super({ highWaterMark: 1 });
  }

  writeHead(): this {
    return this;
  }

  override _write(chunk: Buffer, _encoding: unknown, done: () => void): void {
    this.chunks.push(String(chunk));
    if (this.isReading) done();
  }
}

async function start(context: TestContext, options: Parameters<typeof startHttpApi>[0] = {}) {
  const started = await startHttpApi({ state: async () => ({ at: 1 }), ...options });
  context.after(() => started.http.close());
  return started;
}

describe('the dashboard', () => {
  it('serves the page without a token, and only its own files', async (t) => {
    const { url } = await start(t, { access: [{ door: 'http' }] });
    const page = await fetch(url);
    const text = await page.text();
    assert.deepEqual([page.status, page.headers.get('content-type')], [200, 'text/html; charset=utf-8']);
    assert.equal(page.headers.get('x-content-type-options'), 'nosniff');
    assert.match(page.headers.get('content-security-policy') ?? '', /^default-src 'none'; script-src 'self';/);
    const files = [...text.matchAll(/(?:src|href)="(dashboard\/[^"]+)"/g)].map(([, path]) => path);
    assert.ok(files.length > 0);
    for (const path of [...files, 'dashboard/preact.js']) assert.equal((await fetch(`${url}/${path}`)).status, 200, path);
    for (const path of ['dashboard/..%2Fpackage.json', 'dashboard/%2E%2E/package.json', 'dashboard/none.js', 'dashboard', 'dashboard/'])
      assert.equal((await fetch(`${url}/${path}`)).status, 404, path);
  });

  it('sends the state once, or every second until the gateway drains', { timeout: 30_000 }, async (t) => {
    const { http, url } = await start(t);
    assert.deepEqual(await (await fetch(`${url}/v1/state`)).json(), { at: 1 });
    const live = await fetch(`${url}/v1/live`);
    assert.equal(live.headers.get('content-type'), 'text/event-stream');
    let text = '';
    for await (const chunk of live.body!) {
      text += Buffer.from(chunk);
      if (text.split('\n\n').length > 2) await http.drain();
    }
    assert.equal(text, 'event: state\ndata: {"at":1}\n\n'.repeat(2));
  });

  it('needs a token if there are access rules, and refuses pages of other origins', async (t) => {
    const { url } = await start(t, { access: [{ door: 'http', token: readToken('t') }], origins: ['https://shop.example'] });
    const status = async (path: string, headers: Record<string, string>) => {
      const response = await fetch(`${url}${path}`, { headers });
      await response.body?.cancel();
      return response.status;
    };
    const authorization = 'Bearer t';
    for (const path of ['/v1/state', '/v1/live']) {
      assert.equal(await status(path, {}), 403);
      assert.equal(await status(path, { authorization }), 200);
    }
    assert.equal(await status('/v1/live', { authorization, origin: url }), 200);
    assert.equal(await status('/v1/live', { authorization, origin: 'https://shop.example' }), 200);
    assert.equal(await status('/v1/live', { authorization, origin: 'https://evil.example' }), 403);
  });

  it('shows nothing to other machines without an access rule', async () => {
    const clusters = new MemoryClient();
    const read = async (address: string, rules: ConstructorParameters<typeof Access>[0]) => {
      const dashboard = new Dashboard(
        {
          access: new Access(rules, clusters),
          remedyIfOpen: 'add rules',
          metrics: new CallMetrics(new Registry()),
          state: () => Promise.reject(new Error('read')),
        },
        () => address,
      );
      return dashboard.findState('state')!.handler({ request: { headers: {} } } as Exchange);
    };
    await assert.rejects(read('0.0.0.0:8080', []), { code: 'DENIED', message: /0\.0\.0\.0:8080.*: add rules$/ });
    await assert.rejects(read('0.0.0.0:8080', [{ door: 'http' }]), /read/);
    await assert.rejects(read('127.0.0.1:8080', []), /read/);
    await assert.rejects(read('[::1]:8080', []), /read/);
  });

  it('reads one state for all viewers, and skips viewers that do not read', async (t) => {
    t.mock.timers.enable({ apis: ['setInterval'] });
    let reads = 0;
    const live = new LiveState(async () => ({ read: ++reads }));
    const viewers = [new Viewer(), new Viewer(), new Viewer()] as const;
    const [fast, , slow] = viewers;
    slow.isReading = false;
    const ended = viewers.map((viewer) => live.send(viewer.exchange));
    await nextTurn();
    for (let i = 0; i < 5; i++) {
      t.mock.timers.tick(1000);
      await nextTurn();
    }
    assert.equal(reads, viewers.length + 5);
    assert.deepEqual([fast.chunks.length, slow.chunks.length], [6, 1]);
    assert.equal(slow.writableLength, 'event: state\ndata: {"read":3}\n\n'.length);
    live.close();
    await Promise.all(ended);
    assert.deepEqual([fast.writableFinished, slow.writableFinished], [true, false]);
    t.mock.timers.tick(5000);
    await nextTurn();
    assert.equal(reads, viewers.length + 5);
  });

  it('sends a comment instead of the same state', async (t) => {
    t.mock.timers.enable({ apis: ['setInterval'] });
    let state = {};
    const live = new LiveState(async () => state);
    const viewer = new Viewer();
    const ended = live.send(viewer.exchange);
    await nextTurn();
    for (let i = 0; i < 4; i++) {
      if (i === 2) state = {};
      t.mock.timers.tick(1000);
      await nextTurn();
    }
    const event = 'event: state\ndata: {}\n\n';
    assert.deepEqual(viewer.chunks, [event, event, ':\n\n', event, ':\n\n']);
    live.close();
    await ended;
  });

  it('limits the number of viewers', async () => {
    const live = new LiveState(async () => ({}));
    const viewers = Array.from({ length: 51 }, () => new Viewer());
    const ended = viewers.map(({ exchange }) => live.send(exchange));
    await assert.rejects(ended.pop()!, { code: 'SHED' });
    const [first] = viewers;
    first?.destroy();
    await once(first!, 'close');
    ended.push(live.send(new Viewer().exchange));
    await nextTurn();
    live.close();
    await Promise.all(ended);
  });
});
