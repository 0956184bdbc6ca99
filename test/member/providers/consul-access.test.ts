import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { request } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import type { TLSSocket } from 'node:tls';
import { inspect } from 'node:util';
import { type LogFields, type Logger, silentLogger } from '../../../src/common/logger.ts';
import { ConsulServer } from '../../../src/kit/testkit/consul.ts';
import { eventually } from '../../../src/kit/testkit/eventually.ts';
import { Cluster } from '../../../src/member/cluster/index.ts';
import { ConsulHttp } from '../../../src/member/providers/consul/http.ts';
import { consul as consulAt } from '../../../src/member/providers/consul/index.ts';
import { makeCertificate, noOpenssl, pemOf } from '../../certificate.ts';
import { consulNode, joinedNodes } from './consul-nodes.ts';
import { ConsulProxy } from './consul-proxy.ts';
import { LinesLogger } from './lines-logger.ts';

const managementToken = '6f1c9b46-0000-4000-8000-000000000002';
let consul: ConsulServer;
before(async () => {
  consul = await ConsulServer.start({ managementToken });
});
after(() => consul.stop());

async function api(path: string, body: object): Promise<{ SecretID: string }> {
  const headers = { 'x-consul-token': managementToken };
  const answer = await fetch(`${consul.url}/v1/${path}`, { method: 'PUT', headers, body: JSON.stringify(body) });
  assert.equal(answer.status, 200);
  return (await answer.json()) as { SecretID: string };
}

test('without a valid token, the start fails immediately and the error contains the URL of the agent', async (t) => {
  for (const token of [undefined, '6f1c9b46-0000-4000-8000-00000000ffff']) {
    const node = await consulNode(t, consul.url, token === undefined ? {} : { token });
    await assert.rejects(node.join(), (error: Error & { code?: string; retryable?: boolean }) => {
      assert.deepEqual([error.code, error.retryable], ['PROVIDER_FAILED', false]);
      assert.ok(error.message.includes(consul.url));
      return true;
    });
  }
});

test('a URL without http:// is rejected, and the error describes the right form', async () => {
  for (const url of ['127.0.0.1:8500', 'localhost:8500', '']) {
    await assert.rejects(new Cluster({ dialect: 'go', cluster: 'orders', provider: consulAt({ url }) }).join(), {
      code: 'CONFIG_INVALID',
      message: /begins with http:\/\/ or https:\/\//,
    });
  }
});

test('a token that can write the service and read the nodes is sufficient, and every call contains the token', async (t) => {
  const rules = 'service "orders" { policy = "write" } node_prefix "" { policy = "read" } agent_prefix "" { policy = "read" }';
  await api('acl/policy', { Name: 'member', Rules: rules });
  const { SecretID: token } = await api('acl/token', { Policies: [{ Name: 'member' }] });
  const proxy = await ConsulProxy.start(consul.url);
  t.after(() => proxy.stop());
  const [node] = await joinedNodes(t, proxy.url, 1, { token });
  await node?.leave();
  assert.ok(proxy.calls.some((call) => call.path.includes('deregister')));
  for (const call of proxy.calls) assert.equal(call.headers['x-consul-token'], token);
});

test('a token without read access to nodes is rejected before this member registers', async (t) => {
  await api('acl/policy', { Name: 'blind', Rules: 'service "orders" { policy = "write" }' });
  const { SecretID: token } = await api('acl/token', { Policies: [{ Name: 'blind' }] });
  const node = await consulNode(t, consul.url, { token });
  await assert.rejects(node.join(), { code: 'PROVIDER_FAILED', retryable: false, message: /needs node_prefix "" \{ policy = "read" \}/ });
  const headers = { 'x-consul-token': managementToken };
  assert.deepEqual(await (await fetch(`${consul.url}/v1/agent/services`, { headers })).json(), {});
});

test('a client without a token says so, instead of "no members"', async (t) => {
  const client = new Cluster({
    dialect: 'go',
    cluster: 'orders',
    role: 'client',
    provider: consulAt({ url: consul.url }),
    logger: silentLogger,
  });
  t.after(() => client.leave());
  const message = /set memberships\[\]\.provider\.consul\.token\. It needs service "orders" \{ policy = "read" \} and node_prefix/;
  await assert.rejects(client.join(), { code: 'PROVIDER_FAILED', message });
});

test('the namespace is sent to Consul (which rejects it if it is not Consul Enterprise)', async (t) => {
  const node = await consulNode(t, consul.url, { token: managementToken, namespace: 'ns1' });
  await assert.rejects(node.join(), { code: 'PROVIDER_FAILED', message: /Namespaces are a Consul Enterprise feature/ });
});

type Pem = ReturnType<typeof pemOf>;

test('a member can connect to the agent with TLS, with a custom CA and a client certificate', { skip: noOpenssl }, async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'protogate-tls-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const subject = ['-subj', '/CN=localhost', '-addext', 'subjectAltName=IP:127.0.0.1', '-days', '2', '-nodes'];
  execFileSync(
    'openssl',
    ['req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-keyout', 'key', '-out', 'cert', ...subject],
    {
      cwd: folder,
      stdio: 'ignore',
    },
  );
  const [key, cert] = ['key', 'cert'].map((file) => readFileSync(join(folder, file))) as [Buffer, Buffer];
  const front = createServer({ key, cert, ca: cert, requestCert: true, rejectUnauthorized: true }, (incoming, outgoing) => {
    const { method, headers, url } = incoming;
    const forwarded = request(consul.url + url, { method, headers }, (answer) => {
      outgoing.writeHead(answer.statusCode ?? 502, answer.headers);
      answer.pipe(outgoing);
    });
    forwarded.on('error', () => outgoing.destroy());
    incoming.pipe(forwarded);
  });
  await new Promise<void>((resolve) => front.listen(0, '127.0.0.1', resolve));
  t.after(() => {
    front.close();
    front.closeAllConnections();
  });
  const url = `https://127.0.0.1:${(front.address() as AddressInfo).port}`;
  const [node] = await joinedNodes(t, url, 1, { token: managementToken, tls: { ca: cert, cert, key } });
  await node?.leave();

  const logger = new LinesLogger();
  const untrusting = await consulNode(t, url, { token: managementToken, logger });
  const stop = new AbortController();
  const joining = untrusting.join(stop.signal);
  joining.catch(() => {});
  await eventually(() => logger.lines.includes('warn: registering with Consul fails; retrying'));
  stop.abort();
  await assert.rejects(joining, { code: 'PROVIDER_FAILED', message: /self-signed certificate/ });
});

test('each new connection to the agent uses the current certificate', { skip: noOpenssl }, async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'protogate-tls-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const [old, renewed] = [makeCertificate(folder, 'old'), makeCertificate(folder, 'renewed')].map(pemOf) as [Pem, Pem];
  const agent = createServer({ ...old, requestCert: true, rejectUnauthorized: false }, (call, response) => {
    response.setHeader('connection', 'close').end((call.socket as TLSSocket).getPeerCertificate().subject.CN);
  });
  await new Promise<void>((resolve) => agent.listen(0, '127.0.0.1', resolve));
  t.after(() => agent.close());
  let tls = { ...old, ca: old.cert };
  const http = new ConsulHttp({ url: `https://127.0.0.1:${(agent.address() as AddressInfo).port}`, tls: () => tls });
  const seen = async () => (await http.call('GET', '/', { limitMs: 20_000 })).text;
  assert.equal(await seen(), 'old');
  tls = { ...renewed, ca: old.cert };
  assert.equal(await seen(), 'renewed');
  http.close();
});

test('a password in the URL appears in no log line and no error', async (t) => {
  const shown: unknown[] = [];
  const note = (fields: LogFields) => void shown.push(fields);
  const logger: Logger = {
    ...silentLogger,
    warn: note,
    child(fields) {
      note(fields);
      return logger;
    },
  };
  const node = await consulNode(t, 'http://me:passw0rd@127.0.0.1:1', { logger });
  await assert.rejects(node.join(AbortSignal.timeout(300)), (error) => shown.push(error) > 0);
  const text = inspect(shown, { depth: 9 });
  assert.match(text, /Consul at http:\/\/127\.0\.0\.1:1: /);
  assert.doesNotMatch(text, /passw0rd/);
});
