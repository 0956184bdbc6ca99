// @slow

import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { connect, type Socket } from 'node:net';
import { describe, it, type TestContext } from 'node:test';
import { Connections } from '../../../src/gateway/http-api/connections.ts';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { ask } from './raw.ts';
import { startHttpApi } from './start-http-api.ts';

/** More clients than the server keeps connected with this `maxInFlight`. */
const [CLIENTS, MAX_IN_FLIGHT] = [1100, 20];
const POST = 'POST /v1/grains/Echo/r/Say HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n';

/** Bytes sent by clients that keep their connection open and never complete a request. */
const IDLE_CLIENTS = {
  'send nothing': '',
  'send half of the headers': 'GET /livez HTTP/1.1\r\nHost:',
  'send half of a body': `${POST}Content-Length: 10\r\n\r\n{"a"`,
  'stay connected after a response': 'GET /livez HTTP/1.1\r\nHost: x\r\n\r\n',
};

async function open(test: TestContext, options: Parameters<typeof startHttpApi>[0] = {}) {
  const api = await startHttpApi({ maxInFlight: MAX_IN_FLIGHT, ...options });
  const port = Number(new URL(api.url).port);
  const clients: Socket[] = [];
  test.after(async () => {
    for (const client of clients) client.destroy();
    await api.http.close();
  });
  const dial = async (bytes: string) => {
    const client = connect(port, '127.0.0.1');
    client.on('error', () => {});
    clients.push(client);
    await once(client, 'connect');
    client.write(bytes);
    return client;
  };
  return { ...api, clients, dial };
}

describe('HTTP connections', { timeout: 60_000 }, () => {
  for (const [behaviour, bytes] of Object.entries(IDLE_CLIENTS))
    it(`are accepted while a thousand other clients ${behaviour}`, async (test) => {
      const { url, clusters, dial, clients } = await open(test);
      const call = dial(`${POST.replace('Say', 'Wait')}Content-Length: 0\r\n\r\n`);
      await eventually(() => clusters.calls.length === 1);
      for (let i = 0; i < CLIENTS; i++) (await dial(bytes)).resume();
      assert.equal((await ask(url, 'GET /livez HTTP/1.1', ['Host: x'])).status, 200);
      const headers = ['Host: x', 'Content-Type: application/json', 'Content-Length: 2'];
      assert.equal((await ask(url, 'POST /v1/grains/Echo/r/Say HTTP/1.1', headers, '{}')).status, 200);
      // The oldest connection stays open because its call is in flight.
      clusters.release();
      assert.match(String(await once(await call, 'data')), /^HTTP\/1\.1 200/);
      await eventually(() => clients.filter(({ closed }) => !closed).length <= MAX_IN_FLIGHT + 1024);
    });

  it('are accepted for health checks while the gateway is at its limit of calls', async (test) => {
    const { url, clusters, dial } = await open(test);
    for (let i = 0; i < MAX_IN_FLIGHT; i++) await dial(`${POST.replace('Say', 'Wait')}Content-Length: 0\r\n\r\n`);
    // A single actor gets at most two thirds of the capacity.
    await eventually(() => clusters.calls.length === 14);
    for (let i = 0; i < CLIENTS; i++) await dial('');
    for (const path of ['/livez', '/readyz']) assert.equal((await ask(url, `GET ${path} HTTP/1.1`, ['Host: x'])).status, 200);
    assert.equal((await ask(url, 'GET /v1/grains/Echo/r HTTP/1.1', ['Host: x'])).status, 429);
    assert.equal(clusters.aborted.length, 0);
  });

  it('are closed when clients leave too many response bytes unread', async (test) => {
    const { clusters, dial } = await open(test);
    const count = 25;
    const clients: Socket[] = [];
    for (let i = 0; i < count; i++) clients.push((await dial(`${POST.replace('Say', 'Large')}Content-Length: 0\r\n\r\n`)).pause());
    await eventually(() => clusters.calls.length === count);
    const bytesRead = await Promise.all(
      clients.map(async (client) => {
        client.resume().end();
        await once(client, 'close');
        return client.bytesRead;
      }),
    );
    const complete = bytesRead.filter((bytes) => bytes > 16 * 1024 ** 2).length;
    assert.ok(complete > 0 && complete < count, `${complete} responses were complete`);
  });

  it('are closed when incomplete requests take too much memory', async (test) => {
    const size = 1024 ** 2;
    const { dial, clients } = await open(test, { maxPayloadBytes: size });
    const [count, maxOpen] = [200, 128];
    for (let i = 0; i < count; i++) await dial(`${POST}Content-Length: ${size}\r\n\r\n${' '.repeat(size - 1)}`);
    await eventually(() => clients.filter(({ closed }) => closed).length >= count - maxOpen);
    assert.ok(process.memoryUsage().arrayBuffers < 2 * maxOpen * size);
  });

  it('abort their pipelined calls when the client disconnects', async (test) => {
    const { clusters, dial } = await open(test, { maxInFlight: 100 });
    const client = await dial(`${POST.replace('Say', 'Wait')}Content-Length: 0\r\n\r\n`.repeat(16));
    await eventually(() => clusters.calls.length === 16);
    client.destroy();
    await eventually(() => clusters.aborted.length === 16);
  });

  it('are closed when the headers of pipelined requests take too much memory', () => {
    let closed = 0;
    const connections = new Connections({ maxConnections: 10, maxBufferedBytes: 50_000, onFull: () => closed++ });
    const socket = Object.assign(new EventEmitter(), { destroy: () => {} }) as unknown as Socket;
    connections.add(socket);
    const request = { socket, url: '/', rawHeaders: ['X-A', 'x'.repeat(15_000)] } as unknown as IncomingMessage;
    const begin = () => connections.begin(request, new EventEmitter() as unknown as ServerResponse);
    const exchanges = Array.from({ length: 5 }, begin);
    assert.deepEqual([closed, begin(), exchanges.every((exchange) => exchange?.signal.aborted)], [1, undefined, true]);
  });

  it('are closed when a client pipelines too many requests', async (test) => {
    const { clusters, dial } = await open(test, { maxInFlight: 100 });
    const client = await dial(`${POST.replace('Say', 'Wait')}Content-Length: 0\r\n\r\n`.repeat(17));
    await once(client, 'close');
    assert.equal(clusters.calls.length, clusters.aborted.length);
  });
});
