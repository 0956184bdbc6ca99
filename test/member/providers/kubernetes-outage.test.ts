import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import type { ServerResponse } from 'node:http';
import { join } from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { elapse } from '../../elapse.ts';
import { SmallApiServer } from '../../kubernetes/small-api-server.ts';
import { PodNodes } from './kubernetes-nodes.ts';

const FAST = { watchMs: 1000, requestTimeoutMs: 1000 };

async function setUp(t: TestContext): Promise<{ readonly server: SmallApiServer; readonly nodes: PodNodes }> {
  const server = await SmallApiServer.start();
  const nodes = await PodNodes.create(t, server);
  t.after(() => server.stop());
  return { server, nodes };
}

const event = (type: string, object: object) => `${JSON.stringify({ type, object })}\n`;

/** Responses of a faulty server or proxy. */
const RESPONSES: Readonly<Record<string, (response: ServerResponse, token: string) => void>> = {
  silence: () => {},
  'silence after the headers': (response) => response.flushHeaders(),
  'a closed connection': (response) => response.destroy(),
  'an empty body': (response) => response.end(),
  'status 429': (response) => response.writeHead(429).end(),
  'status 403': (response) => response.writeHead(403).end('{}'),
  'status 502 that quotes the token': (response, token) => response.writeHead(502).end(`Authorization: Bearer ${token}`),
  'text that quotes the token': (response, token) => response.end(`x${token}`),
  'JSON that is not a list': (response) => response.end('{"metadata":{}}\n'),
  'a pod with an invalid address': (response) => {
    const pod = { metadata: { name: 'x', namespace: 'x' }, status: { podIP: { toString: 1 } } };
    response.end(JSON.stringify({ type: 'ADDED', object: pod, metadata: {}, items: [pod] }));
  },
  null: (response) => response.end('null\n'),
  'an expired version': (response) => response.end(event('ERROR', { kind: 'Status', code: 410, message: 'too old resource version' })),
  'a bookmark': (response) => response.end(event('BOOKMARK', { metadata: { resourceVersion: '1' } })),
};

describe('a faulty API server', { concurrency: true }, () => {
  for (const [name, respond] of Object.entries(RESPONSES))
    it(`removes no member and causes no busy loop: ${name}`, async (t) => {
      const { server, nodes } = await setUp(t);
      const other = await nodes.csharpPod('a');
      const node = await nodes.member(FAST);
      const token = readFileSync(join(nodes.namespace.optionsOf(node.pod).serviceAccount, 'token'), 'utf8');
      for (const verb of ['watch', 'list']) {
        const times: number[] = [];
        server.fault = (request, response) => {
          if (request.verb !== verb) return false;
          times.push(performance.now());
          respond(response, token);
          return true;
        };
        await eventually(() => times.length >= 3, { timeoutMs: 60_000 });
        assert.ok(times[2]! - times[0]! > 200);
      }
      assert.deepEqual([node.lists.length, node.lost, node.provider.isReliable], [1, [], false]);
      assert.ok(!node.log.all.includes(token.slice(0, 8)));
      server.fault = undefined;
      await other.delete();
      await eventually(() => assert.deepEqual(node.ids, [node.self.id]));
      assert.deepEqual(node.lost, []);
    });

  it('cannot fill the memory with an endless response', async (t) => {
    const { server, nodes } = await setUp(t);
    const node = await nodes.client({ watchMs: 1000, requestTimeoutMs: 60_000 });
    const chunk = Buffer.alloc(1 << 20, ' ');
    server.fault = (_, response) => response.on('drain', () => response.write(chunk)).write(chunk) || true;
    await eventually(() => assert.match(node.log.all, /the response has more than \d+ bytes/), { timeoutMs: 60_000 });
  });

  it('must have a certificate of the CA of the service account', async (t) => {
    const [{ nodes }, { server: impostor }] = [await setUp(t), await setUp(t)];
    const node = await nodes.node({ url: impostor.url });
    node.joinAsClient().catch(() => {});
    await eventually(() => assert.match(node.retries.join(), /certificate/));
    assert.deepEqual(impostor.requests, []);
  });
});

describe('a member', { concurrency: true }, () => {
  it('writes and removes all names in one patch each', async (t) => {
    const { server, nodes } = await setUp(t);
    await (await nodes.member()).leave();
    const patches = server.requests.filter(({ verb, query }) => verb === 'patch' && !query.has('dryRun'));
    assert.deepEqual(
      patches.map(({ body: { metadata } }) => [metadata.labels, metadata.annotations].map((names) => Object.keys(names).length)),
      [
        [3, 1],
        [3, 1],
      ],
    );
  });

  it('finds out at its check that its pod was not ready while its watch was silent', async (t) => {
    const { server, nodes } = await setUp(t);
    const node = await nodes.node();
    server.fault = ({ verb, query }) => verb === 'watch' && query.get('timeoutSeconds') === '30';
    await node.join();
    await node.pod.setReady(false);
    await node.pod.setReady(true);
    assert.deepEqual(node.lost, []);
    await node.provider.checkRegistration!();
    assert.match(node.lost.join(), /was not ready for a moment/);
  });

  it('does not join again for a member that has removed its labels while the watch was silent', async (t) => {
    const { server, nodes } = await setUp(t);
    const pod = await nodes.csharpPod('a');
    const node = await nodes.node({ returnMs: 2000, identify: async () => ({ id: 'a' }) });
    server.fault = ({ verb, query }) => verb === 'watch' && query.get('timeoutSeconds') === '30';
    await node.join();
    for (const isReady of [false, true]) {
      await pod.setReady(isReady);
      await node.provider.checkRegistration!();
    }
    await pod.setLabels({ cluster: null });
    await eventually(() => assert.deepEqual(node.ids, [node.self.id]));
    assert.deepEqual(node.lost, []);
  });

  it('joins when a frozen server runs again', async (t) => {
    const { server, nodes } = await setUp(t);
    const node = await nodes.node(FAST);
    server.freeze();
    const joining = node.join();
    await eventually(() => assert.match(node.retries.join(), /cannot get pods at https:.*: no response within 1000 ms/));
    server.resume();
    await joining;
    assert.deepEqual(node.ids, [node.self.id]);
  });

  it('does not rely on its list while the server is frozen, and can leave', async (t) => {
    const { server, nodes } = await setUp(t);
    const node = await nodes.member();
    await eventually(() => node.provider.renewal?.state === 'confirmed');
    server.freeze();
    await node.provider.checkRegistration!();
    assert.equal(node.provider.isReliable, false);
    assert.equal(node.provider.renewal?.state, 'unconfirmed');
    await node.leave();
    assert.equal(node.log.count(/^warn: could not remove the labels/), 1);
  });

  it('shows why an admission rule refuses its labels', async (t) => {
    const { server, nodes } = await setUp(t);
    for (const [status, code] of [
      [403, 'PROVIDER_FAILED'],
      [422, 'CONFIG_INVALID'],
    ] as const) {
      server.fault = ({ verb }, response) => verb === 'patch' && Boolean(response.writeHead(status).end('{"message":"labels are fixed"}'));
      await assert.rejects(nodes.member(), { code, message: /^cannot patch pods at .*labels are fixed$/ });
    }
  });

  it('sends no request after it was closed', async (t) => {
    const { server, nodes } = await setUp(t);
    await (await nodes.member(FAST)).crash();
    // These requests arrive behind those that the member has sent before.
    await nodes.csharpPod('later');
    const { length } = server.requests;
    await elapse(1500, 'longer than watchMs and requestTimeoutMs');
    assert.equal(server.requests.length, length);
  });
});
