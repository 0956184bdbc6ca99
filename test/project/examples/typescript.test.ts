import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { create, type DescMethod, type Message, toBinary } from '@bufbuild/protobuf';
import { EmptySchema } from '@bufbuild/protobuf/wkt';
import { connect } from 'nats';
import { parse } from 'yaml';
import { CartKind } from '../../../examples/typescript/gen/shop_grain.ts';
import { Cart, ItemSchema } from '../../../examples/typescript/gen/shop_pb.ts';
import { PACKAGE_FOLDER } from '../../../src/common/package.ts';
import { eventually, type GatewayProcess, type Peer, skipWithout } from '../../../src/kit/testkit/index.ts';
import { moduleInCheckout } from '../../../src/kit/testkit/programs.ts';
import { Rig } from '../../gateway/rig.ts';
import '../../../examples/typescript/cart.test.ts';

const folder = join(PACKAGE_FOLDER, 'examples/typescript');

describe('the gateway of examples/typescript', { skip: skipWithout('csharp', 'go-s') }, () => {
  let rig: Rig;
  let gateway: GatewayProcess;
  let csharp: Peer;
  let go: Peer;

  before(async () => {
    rig = await Rig.start({ jetStream: true });
    const provider = { consul: { url: rig.consul.url } };
    const { memberships, ...config } = parse(readFileSync(join(folder, 'gateway.yaml'), 'utf8'));
    process.env['NATS_URL'] = rig.server.url;
    [csharp, go, gateway] = await Promise.all([
      rig.peer('csharp', 'shop-dotnet', { kinds: [], flags: [] }),
      rig.peer('go-s', 'shop-go', { kinds: [] }),
      rig.gatewayProcess({
        schemas: [],
        ...config,
        memberships: memberships.map((membership: object) => ({ ...membership, listen: '127.0.0.1:0', provider })),
        http: {},
        host: { ...config.host, module: moduleInCheckout('examples/typescript/host.ts') },
      }),
    ]);
    // The peers notice the gateway a moment after it has joined.
    for (const peer of [csharp, go]) await eventually(() => call(peer, Cart.method.checkout, create(EmptySchema)), { timeoutMs: 60_000 });
  });
  after(() => rig.close());

  /** Sends the same request as the generated client of the peer's language. The peers know only the reply types `Empty` and errors. */
  function call(peer: Peer, { name, input }: DescMethod, request: Message) {
    const messageData = Buffer.from(toBinary(input, request)).toString('base64');
    const methodIndex = Cart.methods.findIndex((method) => method.name === name);
    const json = { methodIndex, messageData, messageTypeName: input.typeName };
    const kind = peer === csharp ? CartKind.csharp : CartKind.go;
    return peer.call<{ type: string; json: object }>('request', { kind, identity: 'roger', type: 'cluster.GrainRequest', json, raw: true });
  }

  it('has one cart for C#, Go, NATS and HTTP', async () => {
    for (const [peer, product] of [
      [csharp, 'book'],
      [go, 'pen'],
    ] as const) {
      const { type } = await call(peer, Cart.method.put, create(ItemSchema, { product, amount: 1 }));
      assert.equal(type, 'google.protobuf.Empty');
    }

    const connection = await connect({ servers: rig.server.url });
    const reply = await connection.request('grain.Cart.roger.Get', '{}', { timeout: 10_000 });
    await connection.close();
    assert.deepEqual(reply.json(), { products: { book: 1, pen: 1 } });

    const url = `http://${gateway.addresses.http}/v1/grains/Cart/roger/Checkout`;
    const { status } = await fetch(url, { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{}' });
    assert.equal(status, 200);

    const message = 'the cart is empty';
    assert.deepEqual((await call(csharp, Cart.method.checkout, create(EmptySchema))).json, { err: message, code: 'EMPTY_CART' });
    assert.deepEqual((await call(go, Cart.method.checkout, create(EmptySchema))).json, { message, reason: 'EMPTY_CART' });
  });
});
