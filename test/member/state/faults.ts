// Faults of the servers, for the compliance tests.
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { silentLogger } from '../../../src/common/logger.ts';
import type { NatsConnection } from '../../../src/gateway/nats/index.ts';
import { NatsStore } from '../../../src/gateway/nats/nats-store.ts';
import { ConsulStore } from '../../../src/member/state/index.ts';
import { type Fault, freshKey } from './compliance.ts';

type Faults = Record<string, () => Promise<Fault>>;

export function natsFaults(connection: NatsConnection): Faults {
  const open = (bucket: string) => NatsStore.open({ connection, bucket, timeoutMs: 60_000, logger: silentLogger });
  const streams = async () => (await connection.jetstreamManager(60_000)).streams;
  const fault = (begin: (bucket: string) => Promise<unknown>) => async () => {
    const bucket = randomUUID();
    return { store: await open(bucket), begin: () => begin(bucket) };
  };
  const remove = async (bucket: string) => (await streams()).delete(`KV_${bucket}`);
  const impostor = (reply: string) =>
    fault(async (bucket) => {
      await remove(bucket);
      connection.client!.subscribe(`$KV.${bucket}.>`, { callback: (_, message) => void message.respond(reply) });
    });
  return {
    'the bucket is deleted': fault(remove),
    'the bucket is purged': fault(async (bucket) => (await streams()).purge(`KV_${bucket}`)),
    'another process recreates the bucket': fault(async (bucket) => {
      await remove(bucket);
      await open(bucket);
    }),
    'a service replies instead of the bucket': impostor('{}'),
    'another stream replies instead of the bucket': impostor('{"stream":"OTHER","seq":1000}'),
  };
}

export async function consulFaults(url: string): Promise<{ faults: Faults; closeFaults(): void }> {
  /** The responses of the proxy for the stores with a fault, by their token. */
  const responses = new Map<unknown, readonly [status: number, body: string, headers?: Record<string, string>]>();
  const proxy = createServer((incoming, response) => {
    const { 'x-consul-token': token, ...headers } = incoming.headers;
    const [status, body, more] = responses.get(token) ?? [];
    if (status !== undefined) return void response.writeHead(status, more).end(body);
    const forwarded = request(url + incoming.url, { method: incoming.method, headers });
    incoming.pipe(forwarded).on('response', (reply) => reply.pipe(response.writeHead(reply.statusCode!, reply.headers)));
  }).listen(0, '127.0.0.1');
  await once(proxy, 'listening');
  const open = (id: string) =>
    new ConsulStore({ url: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`, prefix: id, token: id, timeoutMs: 60_000 });
  const fault = (begin: (id: string) => unknown) => async () => {
    const id = randomUUID();
    return { store: open(id), begin: async () => begin(id) };
  };
  const remove = async (id: string) => (await fetch(`${url}/v1/kv/${id}?recurse`, { method: 'DELETE' })).text();
  const faults = {
    'Consul loses its data': fault(remove),
    'another process uses the empty folder': fault((id) => remove(id).then(() => open(id).load(freshKey()))),
    'a proxy has no route': fault((id) => responses.set(id, [404, '404 page not found'])),
    'a proxy responds with an empty list': fault((id) => responses.set(id, [200, '[]'])),
    'a proxy responds with an empty object': fault((id) => responses.set(id, [200, '{}'])),
    'the keys are hidden from the token': fault((id) => responses.set(id, [404, '', { 'x-consul-index': '1' }])),
  };
  const closeFaults = () => {
    proxy.close();
    proxy.closeAllConnections();
  };
  return { faults, closeFaults };
}
