import assert from 'node:assert/strict';
import { after, it } from 'node:test';
import type { KindInfo } from '../../src/gateway/api/cluster-client.ts';
import { describeKind } from '../../src/gateway/clusters/kind-description.ts';
import { exampleOf } from '../../src/gateway/transcode/example.ts';
import { startHttpApi } from '../gateway/http-api/start-http-api.ts';
import { schemas } from '../gateway/transcode/orders.ts';
import { run } from './run.ts';

const methods = [{ name: 'Say', index: 0, input: 'shop.Line', output: 'shop.Order' }];
const echo: KindInfo = { kind: 'Echo', membership: 'go', members: ['10.0.0.1:8090'], offeredIn: ['dotnet'], service: 'shop.Echo', methods };
const kinds = [echo, { ...echo, kind: 'shop.Cart', offeredIn: [] }, { ...echo, kind: 'shop.Cart', membership: 'old', methods: [] }];
const { http, url } = await startHttpApi({
  describeKind: (kind) => describeKind(kind, { kinds: () => kinds }, schemas, 'grain'),
});
after(() => http.close());

it('protogate describe prints a kind, and commands to copy', async () => {
  const { code, stdout } = await run(['describe', 'Echo'], { env: { PROTOGATE_URL: url } });
  assert.equal(code, 0);
  const body = JSON.stringify(exampleOf(schemas.message('shop.Line')!));
  assert.match(body, /^\{"sku":"text","qty":1,.*"colors":\["RED"\]/);
  assert.deepEqual(stdout.split('\n'), [
    'Echo',
    '  membership: go',
    '  service: shop.Echo',
    '  members: 10.0.0.1:8090',
    '  offered in: dotnet',
    '',
    'Say: shop.Line → shop.Order',
    `  protogate call Echo ID Say '${body}'`,
    `  nats request grain.Echo.ID.Say '${body}'`,
    `  curl ${url}/v1/grains/Echo/ID/Say -H 'Content-Type: application/json' -d '${body}'`,
    '',
  ]);
});

it('protogate describe names the membership if several host the kind, and hides the token', async () => {
  const { stdout } = await run(['describe', 'Cart', '--url', url], { env: { PROTOGATE_TOKEN: 'secret' }, command: 'npx protogate' });
  assert.match(stdout, /^ {2}npx protogate call shop\.Cart ID Say '.*' --url http:\S+ --membership go$/m);
  assert.match(stdout, /^ {2}nats request grain\.shop%2ECart\.ID\.Say '.*' -H 'Grain-Membership: go'$/m);
  assert.match(stdout, /-H "Authorization: Bearer \$PROTOGATE_TOKEN"$/m);
  assert.match(stdout, /^No schema describes the methods/m);
  const unknown = await run(['describe', 'Ecko'], { env: { PROTOGATE_URL: url } });
  assert.deepEqual([unknown.code, unknown.stderr], [1, 'protogate: NO_SUCH_KIND: no member hosts the kind Ecko; did you mean Echo?\n']);
});
