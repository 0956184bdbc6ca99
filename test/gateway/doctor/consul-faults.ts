import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { ConsulServer, eventually, freePort, skipWithout } from '../../../src/kit/testkit/index.ts';
import { fixed } from '../../../src/member/providers/static/index.ts';
import { ConsulProxy, type Fault as ConsulReply } from '../../member/providers/consul-proxy.ts';
import { type Fault, MANAGEMENT_TOKEN, type TestSystem } from './test-system.ts';

const consulAt = (url: string, token?: string) => ({ provider: { consul: { url, ...(token && { token }) } } });
/** A gateway that hosts actors, so it registers itself. */
const member = { role: 'member' };

async function proxied(system: TestSystem, reply: ConsulReply, part: object = {}): Promise<object> {
  const proxy = await ConsulProxy.start(system.consul.url);
  system.after(() => proxy.stop());
  proxy.fault = reply;
  return system.config([system.membership(system.name(), { ...consulAt(proxy.url), ...part })]);
}

/** Uses the Consul server that requires tokens. The token has these rules. */
export async function restricted(system: TestSystem, rules: (cluster: string) => string | undefined, part: object = {}): Promise<object> {
  const consul = system.withTokens;
  const cluster = system.name();
  const text = rules(cluster);
  let token: string | undefined;
  if (text !== undefined) {
    await system.put('acl/policy', { Name: cluster, Rules: text }, consul.url, MANAGEMENT_TOKEN);
    token = ((await system.put('acl/token', { Policies: [{ Name: cluster }] }, consul.url, MANAGEMENT_TOKEN)) as { SecretID: string })
      .SecretID;
  }
  return system.config([system.membership(cluster, { ...consulAt(consul.url, token), ...part })]);
}

export const CONSUL_FAULTS: readonly Fault[] = [
  {
    name: 'one URL leads to several Consul agents (load balancer)',
    code: 'PG201',
    words: /leads to several Consul agents/,
    build: (system) => {
      let agents = 0;
      const body = () => JSON.stringify({ Config: { NodeName: `agent-${++agents % 2}` } });
      return proxied(system, ({ path }) => (path.startsWith('/v1/agent/self') ? { body: body() } : undefined), member);
    },
  },
  {
    name: 'Consul is not running',
    code: 'PG201',
    words: /Consul at http:\/\/127.0.0.1:\d+: .*ECONNREFUSED/,
    build: async (system) => system.config([system.membership(system.name(), consulAt(`http://127.0.0.1:${await freePort()}`))]),
  },
  {
    name: 'Consul closes the connections, because this machine has too many',
    code: 'PG201',
    words: /Consul at http:\/\/127.0.0.1:\d+: (socket hang up|.*ECONNRESET)/,
    remedy: /http_max_conns_per_client/,
    build: async (system) => {
      const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
      system.after(() => server.close());
      await once(server, 'listening');
      return system.config([system.membership(system.name(), consulAt(`http://127.0.0.1:${(server.address() as AddressInfo).port}`))]);
    },
  },
  {
    name: 'the Consul servers have no leader',
    code: 'PG201',
    words: /Consul servers .* have no leader/,
    build: (system) =>
      proxied(system, ({ path }) => (path.startsWith('/v1/status/leader') ? { body: '""' } : { status: 500, body: 'No cluster leader' })),
  },
  {
    name: 'Consul needs a token, and none is configured',
    code: 'PG201',
    words: /Consul at .* hides members from this process/,
    build: (system) => restricted(system, () => undefined),
  },
  {
    name: 'the token may not read nodes',
    code: 'PG201',
    words: /Consul at .* hides members from this process/,
    build: (system) => restricted(system, (cluster) => `service "${cluster}" { policy = "read" }`),
  },
  {
    name: 'Consul does not know the token',
    code: 'PG201',
    words: /Consul at \S+: ACL not found/,
    build: async (system) => {
      const { url } = system.withTokens;
      return system.config([system.membership(system.name(), consulAt(url, '6f1c9b46-0000-4000-8000-00000000ffff'))]);
    },
  },
  {
    name: 'an entry has no member id',
    code: 'PG202',
    words: /a Consul entry without Meta.id/,
    build: async (system) => {
      const cluster = system.name();
      await system.member(cluster, ['Hello']);
      await system.register(cluster, 1, { ID: 'made-by-hand', Meta: {} });
      return system.config([system.membership(cluster)]);
    },
  },
  {
    name: 'two entries have the same member id',
    code: 'PG202',
    words: /second Consul entry with the same Meta.id/,
    build: async (system) => {
      const cluster = system.name();
      const { memberId: id } = await system.member(cluster, ['Hello']);
      await system.register(cluster, 1, { ID: 'copy', Meta: { id } });
      return system.config([system.membership(cluster)]);
    },
  },
  {
    name: 'members were restarted together, and Consul still lists the former processes',
    code: 'PG203',
    words: /former process/,
    build: async (system) => {
      const cluster = system.name();
      const members = await Promise.all([system.member(cluster, ['Hello']), system.member(cluster, ['Hello'])]);
      for (const { address } of members) await system.register(cluster, Number(address.split(':')[1]));
      return system.config([system.membership(cluster)]);
    },
  },
  {
    name: 'two running members advertise the same address',
    code: 'PG203',
    words: /two running members advertise 127.0.0.1:\d+/,
    remedy: /correct the advertised address/,
    build: async (system) => {
      const cluster = system.name();
      const { address } = await system.member(cluster, ['Hello']);
      await system.register(cluster, Number(address.split(':')[1]), { Check: { CheckID: cluster, TTL: '60s', Status: 'passing' } });
      return system.config([system.membership(cluster)]);
    },
  },
  {
    name: 'the TTL is shorter than the interval in which the member renews it',
    code: 'PG203',
    words: /health check .* fails now and then: its TTL is too short/,
    build: async (system) => {
      const cluster = system.name();
      const { memberId: id, address } = await system.member(cluster, ['Hello'], { provider: fixed({ members: [] }) });
      await system.register(cluster, Number(address.split(':')[1]), { id, Check: { CheckID: id, TTL: '200ms' } });
      const timer = setInterval(() => system.put(`agent/check/pass/${id}`).catch(() => {}), 500);
      system.after(() => clearInterval(timer));
      const changes = new Set<number>();
      await eventually(async () => {
        const [check] = (await (await fetch(`${system.consul.url}/v1/health/checks/${cluster}`)).json()) as [{ ModifyIndex: number }];
        return changes.add(check.ModifyIndex).size >= 8;
      });
      return system.config([system.membership(cluster)]);
    },
  },
  {
    name: 'a member has crashed',
    code: 'PG203',
    words: /the TTL of 127.0.0.1:1 has expired/,
    build: async (system) => {
      const cluster = system.name();
      await system.register(cluster, 1, { Check: { CheckID: 'crashed', TTL: '100ms' } });
      await system.put('agent/check/pass/crashed');
      const isExpired = async () =>
        (await (await fetch(`${system.consul.url}/v1/health/service/${cluster}`)).text()).includes('TTL expired');
      await eventually(isExpired);
      return system.config([system.membership(cluster)]);
    },
  },
  {
    name: 'the machine of the gateway is in maintenance',
    code: 'PG203',
    words: /the check "Node Maintenance Mode" of the node \S+ is critical/,
    build: async (system) => {
      const consul = await ConsulServer.start();
      system.after(() => consul.stop());
      await system.put('agent/maintenance?enable=true&reason=kernel+update', undefined, consul.url);
      await eventually(async () => (await (await fetch(`${consul.url}/v1/health/node/protogate`)).text()).includes('kernel update'));
      return system.config([system.membership(system.name(), { ...consulAt(consul.url), ...member })]);
    },
  },
  {
    name: 'C# and Go members share a cluster name',
    code: 'PG204',
    words: /contains C# and Go members/,
    build: async (system) => {
      const cluster = system.name();
      await system.member(cluster, ['Hello']);
      const id = '0123456789abcdef0123456789abcdef';
      await system.register(cluster, 1, { ID: `${cluster}-${id}@127.0.0.1:1`, Meta: { id } });
      return system.config([system.membership(cluster)]);
    },
  },
  {
    name: 'the dialect of the configuration is wrong',
    code: 'PG204',
    words: /the members of \S+ use the dialect go, not csharp/,
    build: async (system) => {
      const cluster = system.name();
      await system.member(cluster, ['Hello']);
      return system.config([system.membership(cluster, { dialect: 'csharp' })]);
    },
  },
  {
    name: 'Go members of two generations share a cluster name',
    code: 'PG204',
    words: /Go members from before and after 2025-08/,
    skip: skipWithout('go-p', 'go-s'),
    build: async (system) => {
      const cluster = system.name();
      await Promise.all([system.helloPeer('go-p', cluster), system.helloPeer('go-s', cluster)]);
      return system.config([system.membership(cluster)]);
    },
  },
  {
    name: 'the cluster name is misspelled',
    code: 'PG206',
    words: /the cluster ordres has no members/,
    build: async (system) => {
      const cluster = system.name();
      await system.member(cluster, ['Hello']);
      return system.config([system.membership('ordres')], {
        http: { listen: '127.0.0.1:0' },
        access: [{ door: 'http', kinds: ['Hello'] }],
      });
    },
  },
  {
    name: 'memberTtl is shorter than the usual pauses of a process',
    code: 'PG205',
    words: /memberTtl is too short/,
    build: async (system) => {
      const cluster = system.name();
      await system.member(cluster, ['Hello', 'Counter']);
      return system.config([system.membership(cluster, { ...member, memberTtl: '2s' })]);
    },
  },
];
