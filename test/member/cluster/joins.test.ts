// @background
import assert from 'node:assert/strict';
import { execPath } from 'node:process';
import { it } from 'node:test';
import { ManagedProcess } from '../../../src/kit/testkit/index.ts';
import { programInCheckout } from '../../../src/kit/testkit/programs.ts';
import type { Joins } from './simulate-joins.ts';

const seed = Number(process.env['TEST_SEED'] ?? Math.floor(Math.random() * 2 ** 31));

it(`100 members join one after the other, and the bytes that each one sends grow with their number (seed ${seed})`, async () => {
  const joins: Joins = { dialect: 'csharp', seed, measured: [25, 100] };
  const process = await ManagedProcess.start(execPath, [
    ...programInCheckout('test/member/cluster/simulate-joins.ts'),
    JSON.stringify(joins),
  ]);
  const lines: string[] = [];
  process.onLine((line) => void lines.push(line));
  const { code } = await process.exited;
  assert.equal(code, 0, process.log.join('\n'));
  const [few, many] = lines.map((line) => (JSON.parse(line) as { bytes: number }).bytes);
  assert.ok(many! < 1.25 * 4 * few!, `${few} bytes when member 25 joins, ${many} when member 100 joins`);
});
