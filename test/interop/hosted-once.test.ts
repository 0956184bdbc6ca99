// C# members, Go members, NATS and HTTP programs share the actors that a gateway hosts in one cluster. The gateway has no schemas.

import assert from 'node:assert/strict';
import { it } from 'node:test';
import type { KindDescription } from '../../src/gateway/api/cluster-client.ts';
import { eventually, type Peer, skipWithout } from '../../src/kit/testkit/index.ts';
import { moduleInCheckout } from '../../src/kit/testkit/programs.ts';
import { Rig } from '../gateway/rig.ts';

const skip = skipWithout('csharp', 'go-s');

it('an actor exists once for all callers', { skip }, async (t) => {
  const rig = await Rig.forTest(t);
  const [csharp, go] = await Promise.all([rig.peer('csharp', 'dotnet'), rig.peer('go-s', 'go')]);
  const gateway = await rig.gateway({
    memberships: [rig.membership('dotnet', { dialect: 'csharp' }), rig.membership('go')],
    nats: {},
    http: {},
    schemas: [],
    host: { module: moduleInCheckout('demo/host.ts'), in: 'go' },
  });
  const call = (peer: Peer, kind: string, type: string, fields: object) => {
    const request = { kind, identity: 'books', type: `hello.${type}`, timeoutMs: 20_000, ...fields };
    return peer.call<{ type: string; json: object }>('request', request);
  };
  const callers = [[csharp, 'hello.Counter'] as const, [go, 'Counter'] as const];
  // The members notice the gateway a moment after it has joined.
  for (const [peer, kind] of callers)
    await eventually(async () => (await call(peer, kind, 'Empty', { method: 1 })).type === 'hello.Total', { timeoutMs: 60_000 });
  const values: object[] = [];
  for (const [peer, kind] of callers) values.push((await call(peer, kind, 'Add', { json: { delta: 1 } })).json);
  const reply = await rig.nats.request('grain.Counter.books.Increment', '{"delta":1}', { timeout: 20_000 });
  const url = `http://${gateway.addresses.http}/v1`;
  const init = { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: '{"delta":1}' };
  const response = await fetch(`${url}/grains/Counter/books/Increment`, init);
  values.push(reply.json<object>(), (await response.json()) as object);
  assert.deepEqual(values, [{ value: '1' }, { value: '2' }, { value: '3' }, { value: '4' }]);
  const [described] = (await (await fetch(`${url}/kinds/Counter`)).json()) as [KindDescription];
  assert.deepEqual(
    [described.membership, described.offeredAs, described.methods[0]?.name],
    ['go', { dotnet: 'hello.Counter' }, 'Increment'],
  );
});
