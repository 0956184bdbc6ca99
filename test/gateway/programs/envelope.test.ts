import assert from 'node:assert/strict';
import { it } from 'node:test';
import fc from 'fast-check';
import { readEnvelope, writeEnvelope } from '../../../src/gateway/programs/envelope.ts';

function read(text: string) {
  const { state, message } = readEnvelope(Buffer.from(text));
  return { state: state && Buffer.from(state).toString(), message: Buffer.from(message).toString() };
}

it('both parts of an envelope keep their text', () => {
  const part = fc
    .tuple(fc.jsonValue({ stringUnit: fc.constantFrom(...'"\\{}[]:,a ü') }), fc.nat(2))
    .filter(([value]) => value !== null)
    .map(([value, indent]) => JSON.stringify(value, null, indent));
  fc.assert(
    fc.property(part, part, (state, message) => {
      assert.deepEqual(read(Buffer.from(writeEnvelope(Buffer.from(state), Buffer.from(message))).toString()), { state, message });
      assert.deepEqual(read(` {\n"message" : ${message} ,\t"st\\u0061te":${state}\n} `), { state, message });
    }),
  );
});

it('a missing state differs from null, and a missing message is the default message', () => {
  for (const body of ['{}', '']) assert.deepEqual(read(body), { state: undefined, message: '' });
  assert.deepEqual(read('{"state": null, "message": null}'), { state: null, message: '' });
});

it('other bodies are refused', () => {
  for (const body of [' ', '[]', 'null', '"{"', '{"value":1}', '{"state":1,"state":2}', '{"state":NaN}', '{"state":1}}', '{"__proto__":1}'])
    assert.throws(() => read(body), { code: 'BAD_REQUEST' }, body);
});
