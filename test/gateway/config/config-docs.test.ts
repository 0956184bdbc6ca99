import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { describe, it } from 'node:test';
import { API_ERRORS, ProtogateError } from '../../../src/common/errors.ts';
import { UNSUPPORTED } from '../../../src/gateway/checks/streams.ts';
import { configShape } from '../../../src/gateway/config/index.ts';
import type { Shape } from '../../../src/gateway/config/shape.ts';
import { GrainError, toGrainError } from '../../../src/member/cluster/index.ts';

const read = (name: string) => readFile(new URL(`../../../docs/${name}`, import.meta.url), 'utf8');

/** The rows that the table in docs/CONFIGURATION.md must have, created from the configuration schema. */
function rows(shape: Shape, prefix = ''): string[] {
  if (shape.items !== undefined) return rows(shape.items, `${prefix}[]`);
  return Object.entries(shape.properties ?? {}).flatMap(([name, child]) => {
    const key = prefix === '' ? name : `${prefix}.${name}`;
    if (prefix === 'streams[].route' && name in UNSUPPORTED) return [];
    const own =
      child.description === undefined ? [] : [`| \`${key}\` | ${defaultOf(child)} | ${child.description.replaceAll('|', '\\|')} |`];
    return [...own, ...rows(child, key)];
  });
}

function defaultOf({ default: value }: Shape): string {
  return value === undefined || (typeof value === 'object' && !Array.isArray(value))
    ? ''
    : `\`${typeof value === 'string' ? value : JSON.stringify(value)}\``;
}

describe('docs/CONFIGURATION.md', () => {
  it('has a row for each key of the schema', async () => {
    const text = await read('CONFIGURATION.md');
    assert.deepEqual(
      text.split('\n').filter((line) => line.startsWith('| `')),
      rows(configShape()),
    );
  });
});

describe('docs/ERRORS.md', () => {
  it('has a row for each error code', async () => {
    const text = await read('ERRORS.md');
    for (const [code, { number, retryable }] of Object.entries(API_ERRORS)) {
      assert.match(text, new RegExp(`^\\| \`${code}\` \\| ${number} \\| .* \\| ${retryable ? 'yes' : 'no'} \\|$`, 'm'));
    }
    const source = await readFile(new URL('../../../src/common/errors.ts', import.meta.url), 'utf8');
    const library = [.../LIBRARY_ERRORS = \{(.*?)\} as const/s.exec(source)![1]!.matchAll(/^ {2}([A-Z_]+):/gm)].map(([, code]) => code!);
    assert.ok(library.length > 3);
    for (const code of library) {
      const { retryable } = new ProtogateError(code as 'STOPPED', '');
      assert.match(text, new RegExp(`^\\| \`${code}\` \\| .* \\| ${retryable ? 'yes' : 'no'} \\|$`, 'm'), code);
    }
  });
});

it('all callers of an actor learn whether an error is retryable, as the docs say', async () => {
  const text = (await read('ERRORS.md')) + (await read('events-out.md'));
  const rows = [...text.matchAll(/^\| `([A-Z_]+)` \| .* \| (yes|no) \|$/gm)];
  assert.ok(rows.length > 25);
  for (const [, reason, retryable] of rows) {
    // C# members send only the reason. Go members also send the metadata.
    const errors = [new GrainError(reason!, ''), toGrainError(new ProtogateError(reason as 'SHED', ''))];
    for (const error of errors) assert.equal(error.retryable, retryable === 'yes', reason);
  }
});
