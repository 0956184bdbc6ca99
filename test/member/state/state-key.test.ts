import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { formatKey, parseKey } from '../../../src/member/state/index.ts';
import { codeIs } from '../actor/support.ts';

test('special characters in a key are escaped byte by byte', () => {
  assert.equal(formatKey({ kind: 'Person', identity: 'Roger' }, '.'), 'Person.Roger');
  assert.equal(formatKey({ kind: 'hello.Person', identity: 'orders/7 ä=' }, '/'), 'hello=2EPerson/orders=2F7=20=C3=A4=3D');
  assert.equal(formatKey({ kind: '_kv', identity: '' }, '.'), '=5Fkv.=');
});

test('every key is unique, can be parsed back, and is valid for NATS and in a URL', () => {
  const text = fc.oneof(
    fc.string({ unit: 'binary', maxLength: 40 }),
    fc.string({ unit: fc.constantFrom('.', '/', '=', '_', '%', '0', 'A', '') }),
  );
  fc.assert(
    fc.property(text, text, fc.constantFrom('.' as const, '/' as const), (kind, identity, separator) => {
      const key = formatKey({ kind, identity }, separator);
      assert.match(key, /^[A-Za-z0-9=-][\w=-]*[./][A-Za-z0-9=-][\w=-]*$/);
      assert.deepEqual(parseKey(key, separator), { kind, identity });
      assert.equal(new URL(`http://x/${key}`).pathname, `/${key}`);
    }),
    { numRuns: 500 },
  );
});

test('an invalid key is not parsed', () => {
  for (const odd of ['', 'a', 'a.', '.a', 'a.b.c', 'a.=4', 'a.=41', 'a.=2e', 'a.=FF', 'a.%20', 'a._b', 'a.ä', `a.${'b'.repeat(2000)}`])
    assert.equal(parseKey(odd, '.'), undefined, odd);
  assert.deepEqual(parseKey('a.=', '.'), { kind: 'a', identity: '' });
});

test('lone surrogates and long names are rejected', () => {
  assert.throws(() => formatKey({ kind: 'K', identity: 'a\ud800' }, '.'), codeIs('BAD_REQUEST'));
  assert.throws(() => formatKey({ kind: 'K', identity: 'ä'.repeat(200) }, '.'), codeIs('TOO_LARGE'));
  assert.equal(formatKey({ kind: 'K', identity: 'a'.repeat(1022) }, '.').length, 1024);
});
