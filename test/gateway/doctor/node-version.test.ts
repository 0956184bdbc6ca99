import assert from 'node:assert/strict';
import { it } from 'node:test';
import { fixedRelease } from '../../../src/gateway/doctor/node-version.ts';

it('returns the release to install if a Node.js version lacks the fix for hash collisions', () => {
  for (const [version, fixed] of [
    ['20.3.0', '20.20.2'],
    ['20.20.1', '20.20.2'],
    ['20.20.2', undefined],
    ['20.20.10', undefined],
    ['21.7.3', '22.22.2'],
    ['22.9.0', '22.22.2'],
    ['22.23.0', undefined],
    ['23.11.1', '24.14.1'],
    ['24.14.1', undefined],
    ['25.8.1', '25.8.2'],
    ['26.0.0', undefined],
  ] as const) {
    assert.equal(fixedRelease(version), fixed, version);
  }
});
