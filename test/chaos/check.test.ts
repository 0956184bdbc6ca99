import assert from 'node:assert/strict';
import { before, describe, it } from 'node:test';
import { check, type Finding } from './check.ts';
import type { Attempt, Call, Result } from './history.ts';
import type { List, Request } from './list.ts';
import { buildPorcupine, skipWithoutGo } from './porcupine.ts';

const ok = (...before: List): Result => ({ outcome: 'ok', reply: { before } });
const refused = (...before: List): Result => ({ outcome: 'refused', reply: { before } });
const UNKNOWN: Result = { outcome: 'unknown', error: 'TIMEOUT' };
const NOT_APPLIED: Result = { outcome: 'not-applied', error: 'SHED' };

let clock = 0;
/** Each attempt starts after the end of the previous one. */
const attempt = (result: Result): Attempt => ({ caller: 'test', start: ++clock, end: ++clock, ...result });
const call = (request: Request, ...results: Result[]): Call => ({ request, attempts: results.map(attempt) });
const append = (values: string, ...results: Result[]) => call({ do: 'append', values: [...values] }, ...results);
const read = (...list: List) => call({ do: 'read' }, ok(...list));
const clear = (result: Result) => call({ do: 'clear' }, result);
const remind = () => call({ do: 'append', values: ['a'], remindAfterMs: 1 }, { outcome: 'ok', reply: { before: [], reminder: 'a+1' } });
const cancel = (...list: List) => call({ do: 'cancel', reminder: 'a+1' }, ok(...list));

const ILLEGAL = 'not linearizable';
const CASES: readonly (readonly [name: string, calls: readonly Call[], ...problems: Finding['problem'][]])[] = [
  ['appends and a clear', [append('a', ok()), append('bc', ok('a')), clear(ok('a', 'b', 'c')), read()]],
  ['unknown calls that are applied late or never', [append('a', UNKNOWN), append('b', UNKNOWN), clear(UNKNOWN), read(), read('b'), read()]],
  ['a repeat with the same reply', [append('a', UNKNOWN, ok(), ok()), read('a')]],
  ['a reminder that fires before its cancel', [remind(), cancel('a', 'a+1'), read('a', 'a+1')]],
  ['an outdated read', [append('a', ok()), read(), read('a')], ILLEGAL],
  ['an outdated refusal', [append('a', ok()), append('b', ok('a')), append('c', refused('a')), read('a', 'b')], ILLEGAL],
  ['a refused call that is applied', [append('a', refused()), read('a')], ILLEGAL],
  ['a read of a value that is never stored', [append('a', UNKNOWN), read('a'), read()], ILLEGAL],
  ['half a call', [append('ab', UNKNOWN), read('a')], ILLEGAL],
  ['a clear that does nothing', [append('a', ok()), clear(ok('a')), read('a')], ILLEGAL],
  ['a cancelled reminder that fires', [remind(), cancel('a'), read('a'), read('a', 'a+1')], ILLEGAL],
  ['a call that is applied twice', [append('a', UNKNOWN), read('a', 'a')], ILLEGAL, 'applied twice'],
  ['a lost call', [append('a', ok()), read()], ILLEGAL, 'lost'],
  ['a lost message of a stream', [append('a', { outcome: 'queued' }), read()], 'lost'],
  ['a false ALREADY_APPLIED', [append('a', { outcome: 'applied', error: '' }), read()], 'lost'],
  ['a reminder that never fires', [remind(), read('a')], 'lost'],
  ['a false outcome', [append('a', NOT_APPLIED), read('a')], ILLEGAL, 'falsely not-applied'],
  ['a repeat with another reply', [append('a', ok(), ok('a')), read('a')], 'with another reply to a repeat'],
  [
    'a repeat that is not recognized',
    [append('a', ok(), { outcome: 'unknown', error: 'BAD_REQUEST' }), read('a')],
    'with another reply to a repeat',
  ],
  ['an actor that does not reply at the end', [append('a', UNKNOWN)], 'without a verdict'],
];

describe('the checks of the chaos test', { skip: skipWithoutGo() }, () => {
  before(buildPorcupine);
  for (const [name, calls, ...problems] of CASES) {
    it(`${problems.length === 0 ? 'accept' : 'reject'} ${name}`, async () => {
      const end = calls.at(-1)!.attempts[0]!;
      const [findings] = await check([{ identity: name, calls, last: 'reply' in end ? end.reply.before : undefined }]);
      assert.deepEqual(
        findings!.map(({ problem }) => problem),
        problems,
      );
    });
  }
});
