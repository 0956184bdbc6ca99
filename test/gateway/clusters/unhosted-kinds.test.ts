import assert from 'node:assert/strict';
import { it } from 'node:test';
import type { Membership } from '../../../src/gateway/clusters/membership.ts';
import { UnhostedKinds } from '../../../src/gateway/clusters/unhosted-kinds.ts';
import type { GatewayConfig } from '../../../src/gateway/config/index.ts';
import { csharp, go } from '../../../src/member/dialects/index.ts';
import { catalogOf, hosting, schemasWith } from '../kinds.ts';

/** By default, the members of `dotnet` host shop.Order. Those of `go` host Stock. The schemas define shop.Bill. */
function unhosted(part: object, { joined = true, incomplete = false, dotnet = ['shop.Order'] } = {}): readonly string[] {
  const memberships = [
    { ...hosting('dotnet', dotnet), dialect: csharp },
    { ...hosting('go', ['Stock'], joined), dialect: go },
  ] as unknown as Membership[];
  const schemas = { current: schemasWith(['shop.Bill']).current, incomplete };
  const config = { access: [], routes: [], streams: [], federation: [], ...part } as unknown as GatewayConfig;
  const kinds = new UnhostedKinds(config, catalogOf(memberships, schemas), schemas);
  const problems = memberships.filter(({ cluster }) => cluster.joined).flatMap((membership) => kinds.in(membership));
  return [...new Set(problems.map(({ message }) => message))];
}

it('a kind that nobody knows is described with the most similar one', () => {
  const access = [{ door: 'nats', kinds: ['Order', 'Stok', 'Bill'] }];
  const routes = [{ kind: '$1' }, { kind: 'shop.Odrer', membership: 'dotnet' }, { kind: 'Order', membership: 'go' }];
  const streams = [{ route: { kind: 'Warehouse' } }];
  assert.deepEqual(unhosted({ access, routes, streams }), [
    'no member hosts Stok (access[0]); did you mean Stock?',
    'no member hosts shop.Odrer (routes[1]); did you mean shop.Order?',
    'no member hosts Warehouse (streams[0])',
    'no member hosts Order (routes[2])',
  ]);
});

it('the descriptions are computed only if the members have changed, because health checks read them often', () => {
  const membership = hosting('dotnet', ['Order']) as unknown as Membership;
  const schemas = { current: schemasWith([]).current, incomplete: false };
  const config = { access: [{ kinds: ['Odrer'] }], routes: [], streams: [], federation: [] } as unknown as GatewayConfig;
  const kinds = new UnhostedKinds(config, catalogOf([membership], schemas), schemas);
  const first = kinds.in(membership);
  assert.equal(kinds.in(membership), first);
  Object.assign(membership, { kinds: hosting('dotnet', ['Odrer']).kinds });
  assert.deepEqual([first.length, kinds.in(membership).length], [1, 0]);
});

it('a kind is not described while a member list or the schemas are missing', () => {
  const access = [{ door: 'nats', kinds: ['Stok'] }];
  assert.deepEqual([unhosted({ access }, { joined: false }), unhosted({ access }, { incomplete: true })], [[], []]);
});

it('an offered kind is described until a member hosts it, and the text tells if from and to are exchanged', () => {
  const federation = [
    { kind: 'Order', from: 'dotnet', to: ['go'] },
    { kind: 'Stock', from: 'dotnet', to: ['go'] },
    { kind: 'Bill', from: 'go', to: ['dotnet'] },
  ];
  assert.deepEqual(unhosted({ federation }), [
    'no member hosts Stock (federation[1]), but members of go do: exchange `from` and `to`',
    'no member hosts Bill (federation[2])',
  ]);
});

it('an offered kind is described with full names if its short name is not enough', () => {
  const federation = ['Order', 'Bill'].map((kind) => ({ kind, from: 'dotnet', to: ['go'] }));
  assert.deepEqual(unhosted({ federation }, { dotnet: ['shop.Order', 'old.Order', 'old.Bill'] }), [
    'Order (federation[0]) can mean shop.Order or old.Order: use the full name',
    'no member hosts Bill (federation[1]); did you mean old.Bill?',
  ]);
});
