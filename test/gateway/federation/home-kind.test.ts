import assert from 'node:assert/strict';
import { it } from 'node:test';
import { KindDirectory } from '../../../src/gateway/clusters/kind-directory.ts';
import type { Membership } from '../../../src/gateway/clusters/membership.ts';
import { HomeKind } from '../../../src/gateway/federation/home-kind.ts';
import { PID } from '../../../src/member/actor/index.ts';
import { ClusterTopology } from '../../../src/member/cluster/index.ts';
import { csharp, type Dialect, go } from '../../../src/member/dialects/index.ts';
import { catalogOf, schemasWith } from '../kinds.ts';

interface Home {
  readonly dialect?: Dialect;
  /** Name of the service that describes the kind. */
  readonly service?: string;
  /** Kinds of the only member. Undefined if this process does not become a member. */
  readonly kinds?: readonly string[];
}

/** A kind whose home cluster this process joins only when `whenJoined` is called. */
function homeKind(name: string, { dialect = csharp, service, kinds }: Home): HomeKind {
  const directory = (hosted: readonly string[]) =>
    new KindDirectory(new ClusterTopology(0n, [{ id: 'a', host: 'h', port: 1, kinds: hosted }], [], []));
  const membership = {
    ...{ name: 'home', dialect, kinds: directory([]), whyNotJoined: 'not a member yet' },
    cluster: {
      joined: false,
      get: async (identity: string, kind: string) => ({ pid: new PID('h:1', `${kind}/${identity}`), status: 'OK' }),
    },
    whenJoined: async () => {
      if (kinds === undefined) return;
      membership.kinds = directory(kinds);
      membership.cluster.joined = true;
    },
  };
  const schemas = schemasWith(service === undefined ? [] : [service]);
  return new HomeKind(name, membership as unknown as Membership, catalogOf([membership], schemas), schemas);
}

it('a call waits until the gateway has joined the home cluster', async () => {
  assert.equal((await homeKind('Order', { kinds: ['shop.Order'] }).locate('4711', 1000)).id, 'shop.Order/4711');
});

it('a call fails if the gateway does not join in time', async () => {
  await assert.rejects(homeKind('Order', {}).locate('4711', 1000), { code: 'UNREACHABLE', message: 'home: not a member yet' });
});

it('a call fails if no member hosts the kind', async () => {
  await assert.rejects(homeKind('Order', { kinds: ['Stock'] }).locate('4711', 1000), {
    code: 'UNREACHABLE',
    message: /^no member of home/,
  });
});

it('a call fails if the home cluster itself gets the kind from another cluster', async () => {
  const kinds = ['Order', '$offer.Order@go'];
  await assert.rejects(homeKind('Order', { kinds }).locate('4711', 1000), { code: 'NO_SUCH_KIND', message: /only through gateways/ });
});

it('the full name of a service finds the kind in a Go cluster, with and without a schema', async () => {
  for (const service of ['shop.Order', undefined]) {
    const home = { dialect: go, kinds: ['Order'], ...(service && { service }) };
    assert.equal((await homeKind('shop.Order', home).locate('4711', 1000)).id, 'Order/4711');
  }
});

it('a short name stays valid when another package has a kind with the same name', async () => {
  const kinds = ['shop.Order', 'billing.Order'];
  assert.equal((await homeKind('Order', { kinds, service: 'shop.Order' }).locate('4711', 1000)).id, 'shop.Order/4711');
});

it('a call can be sent again if several kinds match, because members can change this', async () => {
  const kinds = ['shop.Order', 'billing.Order'];
  await assert.rejects(homeKind('Order', { kinds }).locate('4711', 1000), { code: 'UNREACHABLE', message: /use the full name/ });
});
