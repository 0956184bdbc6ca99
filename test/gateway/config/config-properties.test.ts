import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import fc from 'fast-check';
import { distance as levenshtein } from 'fastest-levenshtein';
import { nearest } from '../../../src/common/nearest.ts';
import { readDocument } from '../../../src/gateway/config/document.ts';
import { interpolate } from '../../../src/gateway/config/interpolation.ts';
import { formatPath } from '../../../src/gateway/config/path.ts';
import { formatHostPort, parseHostPort } from '../../../src/gateway/config/values.ts';

const name = fc.stringMatching(/^[A-Z_][A-Z0-9_]{0,8}$/);

describe('interpolation', () => {
  it('inserts any variable unchanged, in block and flow style', () => {
    fc.assert(
      fc.property(name, fc.string({ unit: 'grapheme', minLength: 1 }), (variable, value) => {
        const { tree, problems } = readDocument('f', `a: \${${variable}}\nb: { c: \${${variable}}, d: "x\${${variable}}" }\n`, {
          [variable]: value,
        });
        assert.deepEqual(problems, []);
        assert.equal(JSON.stringify(tree), JSON.stringify({ a: value, b: { c: value, d: `x${value}` } }));
      }),
    );
  });

  it('does not change text without references', () => {
    fc.assert(
      fc.property(fc.string({ unit: 'binary' }), (text) => {
        fc.pre(!text.includes('${'));
        const { text: taken, fill } = interpolate(text, {});
        assert.equal(fill(taken), text);
      }),
    );
  });

  it('restores the original text', () => {
    fc.assert(
      fc.property(fc.array(fc.oneof(fc.string(), fc.constantFrom(`\${A}`, `\${B:-x}`, `$\${C}`, '\uE000', '\uE0001\uE001'))), (parts) => {
        const source = parts.join('');
        const { text, restore } = interpolate(source, {});
        assert.equal(restore(text), source);
      }),
    );
  });

  it('uses the default for unset and empty variables, and treats $${ as text', () => {
    const { text, fill } = interpolate(`\${A:-a}\${B:-b}\${C:-}$\${D}`, { A: '', C: 'c' });
    assert.equal(fill(text), `abc\${D}`);
  });

  it('keeps line numbers', () => {
    const { origins } = readDocument('f', `# \${X}\na: \${X:-1}\nb:\n  - \${X:-2}\n  - c: \${X:-3}\n`, {});
    const lines = [...origins].map(([key, origin]) => [key, origin.source === 'file' ? origin.line : 0]);
    assert.deepEqual(lines, [
      ['', 2],
      ['a', 2],
      ['b', 3],
      ['b[0]', 4],
      ['b[1]', 5],
      ['b[1].c', 5],
    ]);
  });
});

describe('documents', () => {
  it('can be any JSON', () => {
    const json = fc.jsonValue({ maxDepth: 3 }).filter((value) => !/\$\{|-0|\uE000/.test(JSON.stringify(value)));
    fc.assert(
      fc.property(fc.record({ value: json }), (value) => {
        const text = JSON.stringify(value);
        const { tree, problems } = readDocument('f', text, {});
        assert.deepEqual(problems, []);
        assert.equal(JSON.stringify(tree), text);
      }),
    );
  });
});

describe('names', () => {
  it('are found despite a typo', () => {
    const known = ['memberships', 'nats', 'http', 'schemas', 'routes', 'streams', 'federation', 'programs', 'access', 'limits'];
    fc.assert(
      fc.property(fc.constantFrom(...known), fc.nat(), (word, at) => {
        const i = at % word.length;
        assert.equal(nearest(word.slice(0, i) + word.slice(i + 1), known), word);
        assert.equal(nearest(word.toUpperCase(), known), word);
      }),
    );
    assert.equal(nearest('zzzzzzzzzzzz', known), undefined);
  });

  it('have a symmetric distance, which is 0 only for equal names and at most the length of the longer name', () => {
    fc.assert(
      fc.property(fc.string(), fc.string(), (a, b) => {
        const distance = levenshtein(a, b);
        assert.equal(distance, levenshtein(b, a));
        assert.equal(distance === 0, a === b);
        assert.ok(distance <= Math.max(a.length, b.length));
      }),
    );
    assert.equal(levenshtein('kitten', 'sitting'), 3);
  });

  it('are formatted as paths with dots and brackets', () => {
    assert.equal(formatPath(['memberships', 0, 'provider', 'static', 'members', 12]), 'memberships[0].provider.static.members[12]');
  });
});

describe('addresses', () => {
  it('are parsed back to the same value', () => {
    const host = fc.oneof(fc.domain(), fc.ipV4(), fc.ipV6());
    fc.assert(
      fc.property(host, fc.integer({ min: 0, max: 65535 }), (host, port) => {
        assert.deepEqual(parseHostPort(formatHostPort({ host, port })), { host, port });
      }),
    );
    for (const text of ['h', ':1', 'h:', 'h:65536', 'h:-1', '::1:1', '[h]:1', 'a b:1', 'http://h:1', 'u@h:1']) {
      assert.equal(parseHostPort(text), undefined, text);
    }
  });
});
