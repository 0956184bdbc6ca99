import assert from 'node:assert/strict';
import { it } from 'node:test';
import { kindName } from '../../../../src/member/cluster/activations/kind.ts';

it('a kind has its Go name on Kotlin nodes, unless it has another one for them', () => {
  const names = { csharp: 'hello.Hello', go: 'Hello' };
  assert.equal(kindName({ names }, 'classic'), 'Hello');
  assert.equal(kindName({ names: { ...names, classic: 'Hallo' } }, 'classic'), 'Hallo');
  assert.equal(kindName({ names: 'Hello' }, 'csharp'), 'Hello');
  assert.throws(() => kindName({ names: { go: 'Hello' } }, 'csharp'), { code: 'CONFIG_INVALID' });
});
