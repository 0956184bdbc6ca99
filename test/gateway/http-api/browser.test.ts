import assert from 'node:assert/strict';
import { after, describe, it } from 'node:test';
import { ask } from './raw.ts';
import { startHttpApi } from './start-http-api.ts';

const { http, clusters, url } = await startHttpApi({ hosts: ['GW.internal'], state: async () => ({}) });
after(() => http.close());

/** What Chrome 143 sends from a page of https://evil.example to http://127.0.0.1. */
const CROSS_SITE = [
  `Host: ${new URL(url).host}`,
  'Connection: keep-alive',
  'User-Agent: Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/143.0.0.0 Safari/537.36',
  'Accept: */*',
  'Origin: https://evil.example',
  'Sec-Fetch-Site: cross-site',
  'Sec-Fetch-Mode: no-cors',
  'Sec-Fetch-Dest: empty',
  'Referer: https://evil.example/',
  'Accept-Encoding: gzip, deflate, br, zstd',
];

describe('HTTP API: requests from pages of other sites', () => {
  it('cannot call an actor, with or without a body', async () => {
    const forms = [
      ['Content-Length: 0'],
      ['Content-Length: 2', 'Content-Type: text/plain;charset=UTF-8'],
      ['Content-Length: 2', 'Content-Type: application/x-www-form-urlencoded'],
      ['Content-Length: 2'],
    ];
    for (const path of ['/v1/grains/Echo/Roger/Say', '/v1/grains/Echo/Roger', '/v1/dlq/ORDERS_DLQ/1/replay'])
      for (const form of forms) {
        const body = form[0] === 'Content-Length: 0' ? '' : '{}';
        const { status, json } = await ask(url, `POST ${path} HTTP/1.1`, [...CROSS_SITE, ...form], body);
        assert.deepEqual([status, json.code], [415, 'BAD_REQUEST'], `${path} ${form}`);
        assert.match(json.message, /Content-Type: application\/json/);
      }
    assert.deepEqual([clusters.calls, clusters.activated], [[], []]);
  });

  it('cannot activate an actor with GET, or use up the readers of a stream', async () => {
    // Browsers send no Origin for an image.
    const image = CROSS_SITE.filter((header) => !header.startsWith('Origin'));
    for (const path of ['grains/Echo/Roger', 'live', 'tap', 'state'])
      for (const headers of [CROSS_SITE, image]) {
        const { status, json } = await ask(url, `GET /v1/${path} HTTP/1.1`, headers);
        assert.deepEqual([status, json.code], [403, 'DENIED'], path);
        assert.match(json.message, headers === image ? /enter the address/ : /http\.cors\.origins/);
      }
    assert.deepEqual(clusters.activated, []);
    for (const site of ['same-origin', 'none'])
      assert.equal((await ask(url, 'GET /v1/state HTTP/1.1', [CROSS_SITE[0]!, `Sec-Fetch-Site: ${site}`])).status, 200);
  });

  it('are rejected if the Host header contains the domain of the page', async () => {
    for (const host of ['evil.example:8080', 'evil.example', '127.0.0.1.evil.example', 'evil.example.'])
      for (const path of ['/v1/members', '/v1/kinds', '/metrics', '/v1/grains/Echo/Roger', '/v1/dlq', '/nothing']) {
        const { status, json } = await ask(url, `GET ${path} HTTP/1.1`, [`Host: ${host}`]);
        assert.deepEqual([status, json.code], [403, 'DENIED'], `${host} ${path}`);
        assert.match(json.message, /evil\.example.* http\.hosts/);
      }
    const call = ['Host: evil.example:8080', 'Content-Type: application/json', 'Content-Length: 2'];
    assert.equal((await ask(url, 'POST /v1/grains/Echo/Roger/Say HTTP/1.1', call, '{}')).status, 403);
    assert.equal(clusters.calls.length, 0);
  });
});

describe('HTTP API: Host header', () => {
  it('can be an IP address, a name without a dot, or a configured name', async () => {
    for (const host of [
      '10.1.2.3:8080',
      '127.0.0.1',
      '[::1]:8080',
      '[::ffff:10.1.2.3]',
      'localhost:8080',
      'protogate',
      'gw.internal:1',
      'Gw.Internal.',
    ])
      assert.equal((await ask(url, 'GET /v1/members HTTP/1.1', [`Host: ${host}`])).status, 200, host);
    // HTTP/1.0 without a Host header, which no browser sends.
    assert.equal((await ask(url, 'GET /v1/members HTTP/1.0', [])).status, 200);
  });

  it('is replaced by the host of an absolute request target', async () => {
    const status = async (target: string, host: string) => (await ask(url, `GET ${target} HTTP/1.1`, [`Host: ${host}`])).status;
    assert.equal(await status('http://gw.internal:8080/v1/members', 'evil.example'), 200);
    assert.equal(await status('HTTPS://127.0.0.1/v1/grains/Echo/a?x=http://y/z', 'gw.internal'), 200);
    assert.equal(await status('http://evil.example/v1/members', 'gw.internal'), 403);
    assert.equal(await status('http://evil.example:8080?x/v1/members', 'gw.internal'), 403);
    assert.equal(await status('http://gw.internal', 'gw.internal'), 404);
    const call = ['Host: gw.internal', 'Content-Type: application/json', 'Content-Length: 2'];
    const { json } = await ask(url, 'POST http://gw.internal:8080/v1/grains/Echo/a%2Fb/Say HTTP/1.1', call, '{}');
    assert.equal(json.identity, 'a/b');
    clusters.calls.length = 0;
  });

  it('is ignored for health checks', async () => {
    for (const path of ['/livez', '/readyz'])
      assert.equal((await ask(url, `GET ${path} HTTP/1.1`, ['Host: lb.example'])).status, 200, path);
  });

  it('can be any name if http.hosts contains *', async () => {
    const api = await startHttpApi({ hosts: ['*'] });
    assert.equal((await ask(api.url, 'GET /v1/members HTTP/1.1', ['Host: any.example'])).status, 200);
    await api.http.close();
  });
});
