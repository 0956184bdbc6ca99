import { createServer } from 'node:net';
import { freePort, skipWithout } from '../../../src/kit/testkit/index.ts';
import { fixed } from '../../../src/member/providers/static/index.ts';
import { GrpcTransport } from '../../../src/member/remote/grpc-transport.ts';
import { makeCertificate, noOpenssl, pemOf } from '../../certificate.ts';
import { freezeUntilBlocked } from '../../interop/freeze-go.ts';
import { startOldCsharpNode } from '../../member/remote/old-csharp-node.ts';
import type { Fault, TestSystem } from './test-system.ts';

const fixedList = (...members: readonly unknown[]) => ({ provider: { static: { members } } });

/** A node that cannot connect to others, like behind a firewall. */
class Isolated extends GrpcTransport {
  override connect(address: string, isSelf?: boolean) {
    return super.connect(isSelf ? address : '127.0.0.1:1', isSelf);
  }
}

async function withBlockedMember(system: TestSystem, kind: 'go-p' | 'go-s'): Promise<object> {
  const cluster = system.name();
  const [healthy, blocked] = await Promise.all([
    system.helloPeer(kind, cluster, '--ttl', '30s'),
    system.helloPeer(kind, cluster, '--ttl', '5s'),
  ]);
  await freezeUntilBlocked(healthy, blocked, system.consul.url, cluster);
  return system.config([system.membership(cluster)]);
}

export const MEMBER_FAULTS: readonly Fault[] = [
  {
    name: 'a member is listed, but nobody can reach it',
    code: 'PG301',
    words: /no node replies at 127.0.0.1:1: /,
    build: async (system) => {
      const cluster = system.name();
      await system.member(cluster, ['Hello']);
      await system.register(cluster, 1);
      return system.config([system.membership(cluster)]);
    },
  },
  {
    name: 'a member is frozen',
    code: 'PG301',
    words: /does not reply: its process is frozen/,
    build: async (system) => {
      const cluster = system.name();
      const server = createServer().listen(0, '127.0.0.1');
      system.after(() => server.close());
      await new Promise((resolve) => server.once('listening', resolve));
      await system.member(cluster, ['Hello']);
      await system.register(cluster, (server.address() as { port: number }).port);
      return system.config([system.membership(cluster)]);
    },
  },
  {
    name: 'another CA has signed the certificate of a member',
    code: 'PG301',
    words: /no node replies at 127.0.0.1:\d+: the certificate of the peer is refused/,
    remedy: /another CA has signed the certificate of this member/,
    skip: noOpenssl,
    build: async (system) => {
      const cluster = system.name();
      const [own, others] = [cluster, `${cluster}-others`].map((name) => makeCertificate(system.folder, name, 90));
      const pem = pemOf(others!);
      await system.member(cluster, ['Hello'], { remote: { tls: { ...pem, ca: pem.cert } } });
      return system.config([system.membership(cluster, { tls: { ...own, ca: own!.cert } })]);
    },
  },
  {
    name: 'a static member list has a wrong port',
    code: 'PG301',
    words: /no node replies at 127.0.0.1:\d+: .*ECONNREFUSED/,
    build: async (system) => {
      const members = [{ address: `127.0.0.1:${await freePort()}`, kinds: ['Hello'] }];
      return system.config([system.membership(system.name(), fixedList(...members))]);
    },
  },
  {
    name: 'a firewall refuses the connections of the members to the gateway',
    code: 'PG302',
    words: /members cannot connect to this gateway at 127.0.0.1:\d+/,
    build: async (system) => {
      const cluster = system.name();
      await system.member(cluster, ['Hello'], { remote: { transport: new Isolated() } });
      return system.config([system.membership(cluster)]);
    },
  },
  {
    name: 'a member is blocked permanently',
    code: 'PG305',
    words: /127.0.0.1:\d+ is blocked by 127.0.0.1:\d+/,
    skip: skipWithout('go-s'),
    build: (system) => withBlockedMember(system, 'go-s'),
  },
  {
    name: 'an older Go member is blocked permanently',
    code: 'PG305',
    words: /127.0.0.1:\d+ is blocked by 127.0.0.1:\d+/,
    skip: skipWithout('go-p'),
    build: (system) => withBlockedMember(system, 'go-p'),
  },
  {
    name: 'the identity lookup of the configuration is wrong',
    code: 'PG306',
    words: /the members use the identity lookup partition-identity, not partition-activator/,
    build: async (system) => {
      const cluster = system.name();
      await system.member(cluster, ['Hello'], { dialect: 'csharp' });
      return system.config([system.membership(cluster, { dialect: 'csharp', lookup: 'partition-activator' })]);
    },
  },
  {
    name: 'members use different identity lookups',
    code: 'PG306',
    words: /members use different identity lookups/,
    build: async (system) => {
      const cluster = system.name();
      const alone = { dialect: 'csharp', provider: fixed({ members: [] }) } as const;
      for (const lookup of ['partition-identity', 'partition-activator'] as const) {
        const { memberId: id, address } = await system.member(cluster, ['Hello'], { ...alone, lookup });
        await system.register(cluster, Number(address.split(':')[1]), { ID: `${cluster}-${id}@${address}`, Meta: { id } });
      }
      return system.config([system.membership(cluster, { dialect: 'csharp' })]);
    },
  },
  {
    name: 'only the members use TLS',
    code: 'PG308',
    words: /127.0.0.1:\d+ uses TLS, but this gateway does not/,
    skip: noOpenssl,
    build: async (system) => {
      const cluster = system.name();
      const pem = pemOf(makeCertificate(system.folder, cluster));
      await system.member(cluster, ['Hello'], { remote: { tls: { ...pem, ca: pem.cert } } });
      return system.config([system.membership(cluster)]);
    },
  },
  {
    name: 'only the gateway uses TLS',
    code: 'PG308',
    words: /127.0.0.1:\d+ does not use TLS, but this gateway does/,
    skip: noOpenssl,
    build: async (system) => {
      const cluster = system.name();
      const { cert, key } = makeCertificate(system.folder, cluster);
      await system.member(cluster, ['Hello']);
      return system.config([system.membership(cluster, { tls: { cert, key, ca: cert } })]);
    },
  },
  {
    name: 'a static member list has another name of a member',
    code: 'PG310',
    words: /the member at localhost:\d+ calls itself 127.0.0.1:\d+/,
    remedy: /^write 127.0.0.1:\d+ in memberships\[\].provider.static.members/,
    build: async (system) => {
      const cluster = system.name();
      const { remote } = await system.member(cluster, ['Hello']);
      return system.config([system.membership(cluster, fixedList({ address: `localhost:${remote.port}`, kinds: ['Hello'] }))]);
    },
  },
  {
    name: 'a member has C# 1.0.0-rc2',
    code: 'PG311',
    words: /127.0.0.1:\d+ uses a library that is too old \(C# before 1.0.0-rc3\)/,
    build: async (system) => {
      const cluster = system.name();
      const { id, port, address } = await startOldCsharpNode(system);
      await system.register(cluster, port, { ID: `${cluster}-${id}@${address}`, Meta: { id } });
      return system.config([system.membership(cluster, { dialect: 'csharp' })]);
    },
  },
];
