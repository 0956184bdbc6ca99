import assert from 'node:assert/strict';
import { after, it } from 'node:test';
import { ProtogateError } from '../../src/common/errors.ts';
import type { LiveSchemas } from '../../src/gateway/schemas/live-schemas.ts';
import { exampleOf } from '../../src/gateway/transcode/example.ts';
import { startHttpApi } from '../gateway/http-api/start-http-api.ts';
import { catalogOf, hosting } from '../gateway/kinds.ts';
import { schemas } from '../gateway/transcode/orders.ts';
import { run } from './run.ts';

const methods = [{ name: 'Say', index: 0, input: 'shop.Line', output: 'shop.Order' }];
const [go, old] = [hosting('go', ['Echo', 'shop.Cart']), hosting('old', ['shop.Cart', 'Plain'])];
go.sources.all.push({
  offersIn: () => [{ membership: 'dotnet', name: 'Echo', home: { membership: go, fullName: 'Echo' }, isAvailable: () => true }],
});
const current = {
  findService: () => undefined,
  serviceOf: (kind: string) => (['Echo', 'shop.Cart'].includes(kind) ? { name: 'shop.Echo', methods } : undefined),
  message: schemas.message.bind(schemas),
};
const catalog = catalogOf([go, old], { current } as unknown as LiveSchemas);
const { http, url } = await startHttpApi({ describeKind: (kind) => catalog.describe(kind, 'grain') });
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
    '  members: h:1',
    '  offered in: dotnet',
    '',
    'Say: shop.Line → shop.Order',
    `  protogate call Echo ID Say '${body}'`,
    `  nats request grain.Echo.ID.Say '${body}'`,
    `  curl ${url}/v1/grains/Echo/ID/Say -H 'Content-Type: application/json' -d '${body}'`,
    '',
  ]);
});

it('protogate describe prints the outage, and DENIED without a token says how to pass one', async (t) => {
  const closed = await startHttpApi({
    describeKind: (kind) => {
      if (kind !== 'Echo') throw new ProtogateError('DENIED', 'no rule allows this');
      return catalog.describe(kind, 'grain').map((info) => ({ ...info, outage: 'no member replies' }));
    },
  });
  t.after(() => closed.http.close());
  assert.match((await run(['describe', 'Echo', '--url', closed.url])).stdout, /^ {2}outage: no member replies$/m);
  assert.match((await run(['describe', 'Cart', '--url', closed.url])).stderr, /DENIED: .*set PROTOGATE_TOKEN$/m);
});

it('protogate describe names the membership if several host the kind, and hides the token', async () => {
  const { stdout } = await run(['describe', 'Cart', '--url', url], { env: { PROTOGATE_TOKEN: 'secret' }, command: 'npx protogate' });
  assert.match(stdout, /^ {2}npx protogate call shop\.Cart ID Say '.*' --url http:\S+ --membership go$/m);
  assert.match(stdout, /^ {2}nats request grain\.shop%2ECart\.ID\.Say '.*' -H 'Grain-Membership: go'$/m);
  assert.match(stdout, /-H "Authorization: Bearer \$PROTOGATE_TOKEN"$/m);
  assert.match((await run(['describe', 'Plain', '--url', url])).stdout, /^No service describes this kind/m);
  const unknown = await run(['describe', 'Ecko'], { env: { PROTOGATE_URL: url } });
  assert.deepEqual([unknown.code, unknown.stderr], [1, 'protogate: NO_SUCH_KIND: no member hosts the kind Ecko; did you mean Echo?\n']);
});
