import assert from 'node:assert/strict';
import { it } from 'node:test';
import { Registry } from 'prom-client';
import { silentLogger } from '../../../src/common/logger.ts';
import { KindDirectory } from '../../../src/gateway/clusters/kind-directory.ts';
import type { SourceContext } from '../../../src/gateway/clusters/kind-source.ts';
import type { Membership } from '../../../src/gateway/clusters/membership.ts';
import { Federation } from '../../../src/gateway/federation/federation.ts';
import { CallMetrics } from '../../../src/gateway/telemetry/call-metrics.ts';
import { ClusterTopology, type Member } from '../../../src/member/cluster/index.ts';
import { dialects } from '../../../src/member/dialects/index.ts';
import { catalogOf, schemasWith } from '../kinds.ts';

/** Offers the kind Stock of the cluster `new` in the cluster `dotnet`. */
function offersOf(given: readonly { readonly name: string; readonly [field: string]: unknown }[] = []): Federation {
  const memberships = Object.entries({ new: dialects.go, dotnet: dialects.csharp }).map(([name, dialect]) =>
    Object.assign(given.find((each) => each.name === name) ?? { name }, { dialect, clusterName: name }),
  );
  const config = { federation: [{ kind: 'Stock', from: 'new', to: ['dotnet'], timeout: 4500 }], limits: { inFlight: 1, inFlightBytes: 1 } };
  const parts = { catalog: catalogOf(memberships), schemas: schemasWith([]), metrics: new CallMetrics(), registry: new Registry() };
  return new Federation({ config, logger: silentLogger, ...parts } as unknown as SourceContext);
}

const DOTNET = { name: 'dotnet' } as Membership;
const WITHHELD = ['does not offer Stock because other members host it'];

function member(...kinds: string[]): Member {
  return { id: 'a', host: '10.0.0.5', port: 8090, kinds };
}

it('a gateway can change the home cluster of a kind while another gateway still forwards to the old one', async () => {
  const offers = offersOf();
  await offers.checkMembers(DOTNET, [member('Stock', '$offer.Stock@old')]);
  assert.deepEqual(offers.problemsIn(DOTNET), []);
});

it('a gateway joins a cluster without an offered kind that members host themselves', async () => {
  const offers = offersOf([{ name: 'new', cluster: { joined: false } }]);
  const names = () => offers.kindsIn(DOTNET).map((kind) => kind.names);
  assert.deepEqual(names(), ['Stock', '$offer.Stock@new']);
  const members = [member('Stock')];
  const message = /10\.0\.0\.5:8090.* if these members are its home, exchange `from` and `to`; otherwise offer/;
  await assert.rejects(offers.checkMembers(DOTNET, members), { code: 'CONFIG_INVALID', message });
  assert.deepEqual([names(), offers.problemsIn(DOTNET)], [[], WITHHELD]);
  await offers.checkMembers(DOTNET, members);
});

it('a gateway does not wait for the home cluster of a kind that members host themselves', async () => {
  const offers = offersOf([{ name: 'new', isReachable: false, cluster: { joined: false } }]);
  const members = [member('Stock'), member('Stock', '$offer.Stock@new')];
  await assert.rejects(offers.checkMembers(DOTNET, members));
  await offers.checkMembers(DOTNET, members);
  assert.deepEqual(offers.problemsIn(DOTNET), WITHHELD);
});

it('a gateway offers the kind when no member has hosted it for a minute', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  let hosts: readonly Member[] = [member('Stock')];
  let onChange = (): void => {};
  let updates = 0;
  const dotnet = {
    name: 'dotnet',
    cluster: {
      joined: true,
      remote: { hostedKinds: new Set() },
      get members() {
        return hosts;
      },
    },
    watch: (listener: () => void) => {
      onChange = listener;
    },
    updateKinds: () => updates++,
  };
  const home = {
    name: 'new',
    cluster: { joined: true },
    kinds: new KindDirectory(new ClusterTopology(0n, [], [], [])),
    dialect: dialects.go,
  };
  const memberships = [dotnet, home];
  const offers = offersOf(memberships);
  await assert.rejects(offers.checkMembers(DOTNET, hosts));
  offers.start();
  const change = (members: readonly Member[], waitMs: number) => {
    hosts = members;
    onChange();
    t.mock.timers.tick(waitMs);
  };
  change([], 50_000);
  change([member('Stock')], 60_000);
  assert.equal(updates, 0, 'the member has only restarted');
  change([], 60_000);
  assert.deepEqual([updates, offers.problemsIn(DOTNET)], [1, []]);
});

it('gateways that lose the home cluster leave the kind to each other, but one of them always offers it', (t) => {
  t.mock.timers.enable({ apis: ['setInterval'] });
  const gateways = ['a', 'b', 'c'].map((id) => {
    const cluster = {
      joined: true,
      memberId: id,
      remote: { hostedKinds: new Set() },
      get members() {
        return gateways.filter(({ offers }) => offers.kindsIn(DOTNET).length > 0).map((each) => each.member);
      },
    };
    const home = { name: 'new', cluster: { joined: true } };
    const memberships = [{ name: 'dotnet', cluster, watch() {}, updateKinds() {} }, home] as never;
    const offers = offersOf(memberships);
    return { offers, home: home.cluster, member: { ...member('Stock', '$offer.Stock@new'), id } };
  });
  for (const { offers } of gateways) offers.start();
  const change = (joined: readonly boolean[], seconds: number) => {
    for (const [index, { home }] of gateways.entries()) home.joined = joined[index]!;
    t.mock.timers.tick(seconds * 1000);
    return gateways.flatMap(({ offers, member }) => (offers.kindsIn(DOTNET).length > 0 ? member.id : [])).join('');
  };
  assert.equal(change([true, false, false], 50), 'abc', 'the loss may be short');
  assert.equal(change([true, true, true], 1), 'abc');
  assert.equal(change([true, false, true], 200), 'ac');
  assert.equal(change([false, false, false], 600), 'c');
  assert.equal(change([true, false, false], 200), 'a');
  assert.equal(change([true, true, true], 1), 'abc');
});

it('a kind is available while a gateway that the members know offers it', () => {
  const cluster = { joined: true, members: [member('Stock')], remote: { hostedKinds: new Set<string>() } };
  const [offer] = offersOf([{ name: 'dotnet', cluster }]).offersIn(DOTNET);
  assert.equal(offer?.isAvailable(), false, 'only a member hosts the kind');
  cluster.members = [member('Stock', '$offer.Stock@new')];
  assert.equal(offer?.isAvailable(), true, 'another gateway offers it');
  cluster.joined = false;
  assert.equal(offer?.isAvailable(), false);
  Object.assign(cluster, { joined: true, members: [], remote: { hostedKinds: new Set(['Stock']) } });
  assert.equal(offer?.isAvailable(), true, 'this gateway offers it');
});
