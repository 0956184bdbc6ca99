import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { describe, it } from 'node:test';
import fc from 'fast-check';
import { headers as createHeaders } from 'nats';
import { SubjectPattern } from '../../../src/gateway/nats/subject-pattern.ts';
import { RoutedMessage } from '../../../src/gateway/routes/routed-message.ts';
import { Template } from '../../../src/gateway/routes/template.ts';
import { keptBytes } from '../../kept-bytes.ts';

interface Given {
  readonly pattern?: string;
  readonly subject?: string;
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
}

function fill(template: string, { pattern = 'a.*.>', subject = 'a.b.c.d', body = '', headers }: Given = {}): string {
  const given = createHeaders();
  for (const [name, value] of Object.entries(headers ?? {})) given.append(name, value);
  const data = body instanceof Uint8Array ? body : Buffer.from(typeof body === 'string' ? body : JSON.stringify(body));
  const message = { subject, data, ...(headers && { headers: given }) };
  return Template.parse(template).fill(new RoutedMessage(message, SubjectPattern.parse(pattern)));
}

const rejects = (template: string, given: Given, message: RegExp) =>
  assert.throws(() => fill(template, given), { code: 'BAD_REQUEST', message }, template);

describe('a template', () => {
  it('inserts the text of wildcards', () => {
    for (const [template, filled] of [
      ['fixed', 'fixed'],
      ['$1', 'b'],
      ['$2', 'c.d'],
      ['$1-$2', 'b-c.d'],
      ['order-$(1)0', 'order-b0'],
      ['$$1', '$1'],
      ['100$$', '100$'],
      ['$1$1', 'bb'],
      ['a $1 b', 'a b b'],
    ] as const) {
      assert.equal(fill(template), filled, template);
    }
  });

  it('reads fields of a JSON body', () => {
    const body = { customer: { id: 'c7', 'odd key)': 1, ключ: 'k' }, lines: [{ sku: 's' }, [true, 12]], n: 9007199254740991, 0: 'zero' };
    for (const [template, filled] of [
      ['$json.customer.id', 'c7'],
      ['$json.customer.id.', 'c7.'],
      ['$json.customer["odd key)"]', '1'],
      ['$(json.customer["odd key)"])x', '1x'],
      ['$json.customer.ключ', 'k'],
      ['$json.lines[0].sku', 's'],
      ['$json.lines.0.sku', 's'],
      ['$json.lines[1][0]/$json.lines[1][1]', 'true/12'],
      ['$json.n', '9007199254740991'],
      ['$json.0', 'zero'],
      ['$1/$json["customer"]["id"]', 'b/c7'],
    ] as const) {
      assert.equal(fill(template, { body }), filled, template);
    }
  });

  it('reads headers and ignores their case', () => {
    assert.equal(fill('$header.x-ID/$(header.X-Id)-1', { headers: { 'X-Id': '7' } }), '7/7-1');
    rejects('$header.X-Id', {}, /no header X-Id/);
    rejects('$header.X-Id', { headers: { 'X-Id': '7', 'x-id': '8' } }, /the header X-Id has two values, "7" and "8"/);
  });

  it('applies filters', () => {
    const body = { email: ' Ann@Example.ORG ' };
    assert.equal(fill('$(json.email|trim|lower)', { body }), 'ann@example.org');
    assert.equal(fill('$(1 | upper)'), 'B');
    assert.equal(fill('$(json["email"]|sha256)', { body }), createHash('sha256').update(' Ann@Example.ORG ').digest('hex'));
  });

  it('rejects a message without a referenced value', () => {
    rejects('$json.a', { body: {} }, /the body has no \$json\.a/);
    rejects('$json.a.b', { body: { a: null } }, /no \$json\.a\.b/);
    rejects('$json.a', { body: { a: {} } }, /\$json\.a is an object/);
    rejects('$json.a', { body: { a: [1] } }, /\$json\.a is a list/);
    rejects('$json.a[3]', { body: { a: [1] } }, /no \$json\.a\[3\]/);
    rejects('$json.a', { body: '{"a":' }, /not valid JSON/);
    rejects('$json.a', { body: Buffer.from([0x22, 0xff, 0x22]) }, /not valid JSON/);
    rejects('$json.a', { body: { a: '' } }, /results in an empty text/);
    rejects('$json.a', { body: { a: 'x'.repeat(1025) } }, /1025 characters; the maximum is 1024/);
    rejects('$json.a', { body: '{"a":"\\ud800"}' }, /not valid UTF-8/);
    rejects('$1', { subject: 'a.\u{FFFD}.c' }, /not valid UTF-8/);
  });

  it('keeps all digits of a number, so two different numbers never select the same actor', () => {
    for (const number of [
      '9007199254740992',
      '9007199254740993',
      '12345678901234567890',
      '12.50',
      '0.1234567890123456789',
      '1e400',
      '1e-400',
      '1.0000000000000001',
      '4503599627370496.1',
    ]) {
      assert.equal(fill('$json.a/$json.b[0]', { body: `{"a":${number},"b":[${number}]}` }), `${number}/${number}`);
    }
    // A whole number selects the same actor in every form.
    for (const number of ['500', '500.0', '5e2']) assert.equal(fill('$json.a', { body: `{"a":${number}}` }), '500');
  });

  it('ignores inherited properties', () => {
    for (const path of [
      'constructor',
      '__proto__',
      'constructor.name',
      'toString',
      'a.length',
      'a.constructor.name',
      't.length',
      'n.text',
      'n.toString',
    ]) {
      rejects(`$json.${path}`, { body: '{"a":[1],"t":"text","n":1}' }, /the body has no/);
    }
    assert.equal(fill('$json.__proto__.x', { body: '{"__proto__":{"x":"own"}}' }), 'own');
    assert.equal(({} as { x?: string }).x, undefined);
  });

  it('does not keep the body in memory', () => {
    const id = '12345678901234567890';
    const body = Buffer.from(`{"text":"${id}","number":${id},"rest":"${'x'.repeat(1_000_000)}"}`);
    let filled: string[] = [];
    const kept = keptBytes(() => {
      filled = Array.from({ length: 15 }, () => [fill('$json.text', { body }), fill('$json.number', { body })]).flat();
      return filled;
    });
    assert.deepEqual([...new Set(filled)], [id]);
    assert.ok(kept < 5_000_000, `${kept} bytes`);
  });

  it('handles very deeply nested bodies', () => {
    rejects('$json.a', { body: '['.repeat(500_000) }, /not valid JSON/);
    const deep = `${'{"a":'.repeat(100_000)}1${'}'.repeat(100_000)}`;
    rejects('$json.a', { body: deep }, /is an object/);
  });

  it('is rejected if its syntax is wrong', () => {
    for (const [text, message] of [
      ['', /is empty/],
      ['$', /is not a reference/],
      ['a$b', /"\$b" is not a reference/],
      ['$x1', /is not a reference/],
      ['$json', /is not a reference/],
      ['$header', /is not a reference/],
      ['$json[x]', /is not a reference/],
      ['$(1', /is not a reference/],
      ['$()', /is not \$1/],
      ['$(nope)', /is not \$1/],
      ['$0', /the first wildcard is \$1/],
      ['$(1|nope)', /unknown filter nope; known filters: lower, upper, trim, sha256/],
      ['$(1|constructor)', /filter constructor/],
      ['$json["\\x"]', /not a JSON string/],
      [`$json${'.a'.repeat(33)}`, /33 steps; the maximum is 32/],
    ] as const) {
      assert.throws(() => Template.parse(text), { code: 'CONFIG_INVALID', message }, text);
    }
  });

  it('reports its references', () => {
    assert.deepEqual([Template.parse('$11-$2').highestCapture, Template.parse('$2').readsJson], [11, false]);
    assert.deepEqual([Template.parse('a$$').highestCapture, Template.parse('$json.a').readsJson], [0, true]);
  });

  it('can produce any text if each dollar sign is doubled', () => {
    fc.assert(
      fc.property(fc.string({ minLength: 1, maxLength: 200, unit: 'grapheme' }), (text) => {
        fc.pre(!/[\p{Surrogate}\u{FFFD}]/u.test(text) && text.length <= 1024);
        assert.equal(fill(text.replaceAll('$', '$$$$')), text);
      }),
    );
  });

  it('can read a field with any name', () => {
    fc.assert(
      fc.property(fc.array(fc.oneof(fc.string(), fc.nat({ max: 3 })), { minLength: 1, maxLength: 8 }), (path) => {
        const body = path.reduceRight<unknown>(
          (inner, step) =>
            typeof step === 'number' ? [...Array.from({ length: step }, () => null), inner] : Object.fromEntries([[step, inner]]),
          'found',
        );
        const written = path.map((step) => (typeof step === 'number' ? `[${step}]` : `[${JSON.stringify(step)}]`)).join('');
        assert.equal(fill(`$json${written}`, { body }), 'found');
      }),
    );
  });

  it('fails only with CONFIG_INVALID or BAD_REQUEST', () => {
    fc.assert(
      fc.property(
        fc.string({ unit: fc.constantFrom('$', '(', ')', '1', '0', '|', '.', 'json', 'header', '[', ']', '"', '\\', 'a', 'lower') }),
        fc.json(),
        (text, body) => {
          try {
            fill(text, { body });
          } catch (error) {
            assert.match(String((error as { code?: string }).code), /^(CONFIG_INVALID|BAD_REQUEST)$/, String(error));
          }
        },
      ),
      { numRuns: 2000 },
    );
  });
});
