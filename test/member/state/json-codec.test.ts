import assert from 'node:assert/strict';
import { test } from 'node:test';
import { create } from '@bufbuild/protobuf';
import { FieldDescriptorProtoSchema } from '@bufbuild/protobuf/wkt';
import fc from 'fast-check';
import { jsonCodec } from '../../../src/member/state/json-codec.ts';

const storedAndLoaded = (state: unknown) => jsonCodec.decode(jsonCodec.encode(state));

test('a state is the same after it was stored and loaded', () => {
  const scalar = fc.oneof(
    fc.string(),
    fc.boolean(),
    fc.constant(null),
    fc.bigInt(),
    fc.uint8Array(),
    fc.date({ noInvalidDate: true }),
    fc.double({ noNaN: true, noDefaultInfinity: true }).filter((value) => !Object.is(value, -0)),
  );
  const { state } = fc.letrec((tie) => ({
    state: fc.oneof(scalar, fc.array(tie('state')), fc.dictionary(fc.string(), tie('state'), { noNullPrototype: true })),
  }));
  fc.assert(fc.property(state, (value) => assert.deepEqual(storedAndLoaded(value), value)));
  assert.deepEqual(storedAndLoaded({ name: 'Roger', left: undefined }), { name: 'Roger' });
});

test('a state that JSON would change is refused, and the error says where the value is', () => {
  class Item {}
  for (const [value, what] of [
    [new Map(), 'a Map'],
    [new Item(), 'a Item'],
    [Number.NaN, 'NaN'],
    [() => {}, 'a function'],
    [[undefined], 'undefined'],
    [new Array(1), 'undefined'],
    // A message that is not proto3 has its default values in its prototype. They would be missing after a restart.
    [create(FieldDescriptorProtoSchema), 'a google.protobuf.FieldDescriptorProto'],
  ])
    assert.throws(
      () => jsonCodec.encode({ carts: [{ items: value }] }),
      new RegExp(`state\\.carts\\[0\\]\\.items(\\[0\\])? is ${what}, which`),
    );
  assert.throws(() => jsonCodec.encode({ $date: 'today' }), /state has a field \$date/);
});

test('stored names of special properties stay plain data', () => {
  const state = JSON.parse('{"__proto__":{"isAdmin":true},"constructor":{"prototype":{"isAdmin":true}}}');
  const loaded = storedAndLoaded(state) as { isAdmin?: boolean };
  assert.deepEqual(Object.keys(loaded), ['__proto__', 'constructor']);
  assert.equal(loaded.isAdmin ?? ({} as { isAdmin?: boolean }).isAdmin, undefined);
});
