import { connect } from 'nats';
import { skipWithout } from '../../../src/kit/testkit/index.ts';
import { moduleInCheckout } from '../../../src/kit/testkit/programs.ts';
import { makeCertificate, noOpenssl, pemOf } from '../../certificate.ts';
import { restricted } from './consul-faults.ts';
import type { Healthy, TestSystem } from './test-system.ts';

const csharp = { dialect: 'csharp' } as const;

/** A gateway that hosts actors in one cluster, and offers them to another: the kind `Hello` with another name. */
export function hostingGateway(system: TestSystem, home: string, callers: string): object {
  return system.config([system.membership(home), system.membership(callers, csharp)], {
    host: { module: moduleInCheckout('test/gateway/doctor/hello-module.ts'), in: home },
    // Other cases run gateways for other clusters.
    nats: { url: system.server.url, prefix: `grain-${home}` },
    routes: [{ subject: `${home}.*`, kind: 'Hello', identity: '$1', method: 'SayHello' }],
    federation: [{ kind: 'Hello', from: home, to: [callers], as: 'shop.Greeter' }],
  });
}

export const HEALTHY_SYSTEMS: readonly Healthy[] = [
  {
    name: 'Go members',
    build: async (system) => {
      const cluster = system.name();
      await Promise.all([system.member(cluster, ['Hello']), system.member(cluster, ['Hello', 'Counter'])]);
      return system.config([system.membership(cluster)]);
    },
  },
  {
    name: 'older Go members and another gateway',
    skip: skipWithout('go-p'),
    build: async (system) => {
      const cluster = system.name();
      await Promise.all([system.helloPeer('go-p', cluster), system.member(cluster, ['Counter'])]);
      return system.config([system.membership(cluster)]);
    },
  },
  {
    name: 'this gateway already runs, without the HTTP API',
    build: async (system) => {
      const cluster = system.name();
      const { address } = await system.member(cluster, ['Hello'], csharp);
      return system.config([system.membership(cluster, { ...csharp, listen: address })]);
    },
  },
  {
    name: 'C# members with PartitionIdentity',
    build: async (system) => {
      const cluster = system.name();
      await system.member(cluster, ['Hello'], { ...csharp, lookup: 'partition-identity' });
      await system.member(cluster, ['Hello'], csharp);
      return system.config([system.membership(cluster, csharp)]);
    },
  },
  {
    name: 'a program with protoactor-go',
    skip: skipWithout('go-s'),
    build: async (system) => {
      const cluster = system.name();
      await system.helloPeer('go-s', cluster);
      return system.config([system.membership(cluster)]);
    },
  },
  {
    name: 'a program with Proto.Actor for .NET',
    skip: skipWithout('csharp'),
    build: async (system) => {
      const cluster = system.name();
      await system.helloPeer('csharp', cluster);
      return system.config([system.membership(cluster, csharp)]);
    },
  },
  {
    name: 'a gateway that is the first member of its cluster',
    build: (system) => system.config([system.membership(system.name(), { role: 'member' })]),
  },
  {
    name: 'a gateway that hosts all actors, in clusters without other members',
    build: (system) => hostingGateway(system, system.name(), system.name()),
  },
  {
    name: 'a gateway that hosts actors, in clusters with other members',
    build: async (system) => {
      const [home, callers] = [system.name(), system.name()];
      await Promise.all([system.member(home, ['Counter']), system.member(callers, ['hello.Counter'], csharp)]);
      return hostingGateway(system, home, callers);
    },
  },
  {
    name: 'kinds for another cluster',
    build: async (system) => {
      const [home, callers] = [system.name(), system.name()];
      await Promise.all([system.member(home, ['Hello']), system.member(callers, ['hello.Counter'], csharp)]);
      const federation = [
        { kind: 'Hello', from: home, to: [callers] },
        { kind: 'hello.Counter', from: callers, to: [home] },
      ];
      return system.config([system.membership(home), system.membership(callers, csharp)], { federation });
    },
  },
  {
    name: 'a program in a cluster without other members, for another cluster',
    build: async (system) => {
      const [home, callers] = [system.name(), system.name()];
      await system.member(callers, ['hello.Counter'], csharp);
      return system.config([system.membership(home), system.membership(callers, csharp)], {
        nats: { url: system.server.url, prefix: `grain-${home}` },
        programs: [{ kind: 'Hello', in: home }],
        federation: [{ kind: 'Hello', from: home, to: [callers] }],
      });
    },
  },
  {
    name: 'a static member list',
    build: async (system) => {
      const cluster = system.name();
      const { address } = await system.member(cluster, ['Hello']);
      return system.config([system.membership(cluster, { provider: { static: { members: [{ address, kinds: ['Hello'] }] } } })]);
    },
  },
  {
    name: 'members with TLS',
    skip: noOpenssl,
    build: async (system) => {
      const cluster = system.name();
      const { cert, key } = makeCertificate(system.folder, cluster, 90);
      const pem = pemOf({ cert, key });
      await system.member(cluster, ['Hello'], { remote: { tls: { ...pem, ca: pem.cert } } });
      return system.config([system.membership(cluster, { tls: { cert, key, ca: cert } })]);
    },
  },
  {
    name: 'a Consul token with the rules in docs/OPERATING.md',
    build: (system) => {
      const rules = (cluster: string) =>
        `service "${cluster}" { policy = "write" } node_prefix "" { policy = "read" } agent_prefix "" { policy = "read" }`;
      return restricted(system, rules, { role: 'member' });
    },
  },
  {
    name: 'a stream, routes and access rules',
    build: async (system) => {
      const cluster = system.name();
      await system.member(cluster, ['Hello']);
      const client = await connect({ servers: system.server.url });
      system.after(() => client.close());
      await (await client.jetstreamManager()).streams.add({ name: 'GREETINGS', subjects: ['greetings.*'] });
      const route = { subject: 'greetings.*', kind: 'Hello', identity: '$1', method: 'SayHello' };
      return system.config([system.membership(cluster)], {
        nats: { url: system.server.url },
        http: { listen: '127.0.0.1:0' },
        routes: [{ ...route, subject: 'hello.*' }],
        streams: [{ stream: 'GREETINGS', durable: 'gateway', route }],
        access: [{ door: 'http', kinds: ['Hello'] }, { door: 'nats' }],
      });
    },
  },
];
