import assert from 'node:assert/strict';
import { it } from 'node:test';
import { EmptySchema } from '@bufbuild/protobuf/wkt';
import fc from 'fast-check';
import { canMean } from '../../../src/gateway/clusters/kind-catalog.ts';
import type { LiveSchemas } from '../../../src/gateway/schemas/live-schemas.ts';
import { catalogOf, hosting, schemasWith } from '../kinds.ts';

const NAMES = ['Order', 'shop.Order', 'legacy.Order', 'Cart', 'shop.Cart'];

function schemasOf(service: string | undefined) {
  const { current } = schemasWith(service === undefined ? [] : [service]);
  // `describe` asks for the type of an example.
  return { current: { ...current, message: () => EmptySchema } } as unknown as LiveSchemas;
}

function attempt<T>(work: () => T): T | undefined {
  try {
    return work();
  } catch {
    return undefined;
  }
}

// Regression: GET /v1/kinds/Order described this kind, but a call of Order failed.
it('does not describe a kind under a short name that belongs to another service', () => {
  const catalog = catalogOf([hosting('dotnet', ['legacy.Order'])], schemasOf('shop.Order'));
  assert.throws(() => catalog.describe('Order', undefined), { code: 'NO_SUCH_KIND' });
  assert.equal(catalog.describe('legacy.Order', undefined).length, 1);
});

it('a name has the same meaning for calls, limits, descriptions and the configuration', () => {
  const kinds = fc.subarray(NAMES);
  const services = fc.constantFrom(undefined, 'shop.Order', 'shop.Cart');
  fc.assert(
    fc.property(kinds, kinds, services, fc.constantFrom(...NAMES), (a, b, service, name) => {
      const schemas = schemasOf(service);
      const catalog = catalogOf([hosting('a', a), hosting('b', b)], schemas);
      const called = attempt(() => catalog.locate(name, undefined));
      const described = attempt(() => catalog.describe(name, undefined)) ?? [];
      const resolved = catalog.resolve({ kind: name });
      assert.equal(resolved.isKnown, described.length > 0);
      assert.equal(resolved.membership, called?.membership.name);
      assert.equal(described.length === 1, called !== undefined);
      if (called !== undefined) assert.deepEqual([resolved.kind, described[0]?.kind], [called.kind, called.kind]);
      assert.ok(described.every(({ kind }) => canMean(name, kind, schemas)));
    }),
  );
});
