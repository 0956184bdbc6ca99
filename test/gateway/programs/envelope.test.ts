import assert from 'node:assert/strict';
import { it } from 'node:test';
import fc from 'fast-check';
import { errorInReply } from '../../../src/gateway/clusters/reply-errors.ts';
import type { Message } from '../../../src/gateway/nats/index.ts';
import { readEnvelope, writeEnvelope } from '../../../src/gateway/programs/envelope.ts';

function read(text: string, ignoreCase = false) {
  const { state, message } = readEnvelope(Buffer.from(text), ignoreCase);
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

it('the keys of .NET need ignoreCase, and no state is lost', () => {
  assert.deepEqual(read('{"State":{"Value":2},"MESSAGE":{}}', true), { state: '{"Value":2}', message: '{}' });
  assert.throws(() => read('{"State":1,"message":{}}'), /the key "State": write "state", or set fieldNames: ignoreCase/);
  for (const body of ['{"state":1,"State":2}', '{"State":null,"state":2}', '{"Message":{},"MESSAGE":{}}'])
    assert.throws(() => read(body, true), /twice/, body);
});

it('the keys of an error need ignoreCase too, and a body with a key twice is the message', () => {
  const errorOf = (body: string, ignoreCase: boolean) => {
    const reply = { headers: new Map([['Grain-Error', ['NO']]]), data: Buffer.from(body), subject: 'inbox' } as unknown as Message;
    const { message, metadata } = errorInReply(reply, 'a', ignoreCase)!;
    return { message, ...metadata };
  };
  const body = '{"Message":"no tea","Retryable":true,"Metadata":{"Item":"tea"}}';
  for (const start of ['', '\ufeff']) assert.deepEqual(errorOf(start + body, true), { message: 'no tea', retryable: 'true', Item: 'tea' });
  assert.deepEqual(errorOf(body, false), { message: body, retryable: 'false' });
  for (const text of ['{"retryable":false,"Retryable":true}', '{"message":"a","message":"b"}', 'null', '"a"', '[1]'])
    assert.deepEqual(errorOf(text, true), { message: text, retryable: 'false' });
});
