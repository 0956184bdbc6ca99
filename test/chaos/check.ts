// Porcupine decides whether a history is linearizable. The other checks name common faults, and know what Porcupine does not.

import { isDeepStrictEqual } from 'node:util';
import { type Call, type History, promisedValues, repliesTo } from './history.ts';
import type { List } from './list.ts';
import { linearize, type Step } from './porcupine.ts';

export const PROBLEMS = [
  'not linearizable',
  'without a verdict',
  'applied twice',
  'lost',
  'falsely not-applied',
  'with another reply to a repeat',
] as const;

export interface Finding {
  readonly problem: (typeof PROBLEMS)[number];
  readonly detail: string;
}

/** Returns the findings of each history. A history has passed if it has none. */
export async function check(histories: readonly History[]): Promise<readonly (readonly Finding[])[]> {
  const verdicts = await linearize(histories.map(stepsOf));
  return histories.map((history, index) => {
    const findings = [...findingsOf(history)];
    if (verdicts[index] === 'Ok') return findings;
    return [{ problem: verdicts[index] === 'Illegal' ? 'not linearizable' : 'without a verdict', detail: 'Porcupine' }, ...findings];
  });
}

/** All lists that callers have seen. */
function listsOf({ calls }: History): readonly List[] {
  return calls.flatMap(repliesTo).map(({ reply }) => reply.before);
}

function stepsOf(history: History): readonly Step[] {
  const lists = listsOf(history);
  return history.calls.flatMap((call) => [...stepsOfCall(call, lists), ...stepsOfReminders(call, history, lists)]);
}

function stepsOfCall(call: Call, lists: readonly List[]): readonly Step[] {
  const { request, attempts } = call;
  const change = { adds: request.do === 'append' ? request.values : [], clears: request.do === 'clear' };
  const start = attempts.find(({ outcome }) => outcome !== 'not-applied')?.start;
  if (start === undefined) return [];
  const [replied] = repliesTo(call);
  if (replied !== undefined) return [{ start, end: replied.end, before: replied.reply.before, ...(replied.outcome === 'ok' && change) }];
  if (change.clears) return [{ start, end: Number.POSITIVE_INFINITY, clears: true }];
  return appendIfSeen(change.adds, lists, start, Number.POSITIVE_INFINITY);
}

/** A reminder fires after its call has started, and not after a confirmed `cancel`. */
function stepsOfReminders({ request, attempts }: Call, { calls }: History, lists: readonly List[]): readonly Step[] {
  if (request.do !== 'append' || request.remindAfterMs === undefined) return [];
  const fired = new Set(lists.flat().filter((value) => value.startsWith(`${request.values[0]}+`)));
  return [...fired].flatMap((reminder) => {
    const cancels = calls.filter((call) => call.request.do === 'cancel' && call.request.reminder === reminder);
    return appendIfSeen([reminder], lists, attempts[0]!.start, Math.min(...cancels.flatMap(repliesTo).map(({ end }) => end)));
  });
}

/**
 * The step of an append without a reply. If no list has its values, it can be left out, because no other step depends on it. Otherwise that
 * list shows the only possible position. This saves Porcupine from trying all orders of such steps.
 */
function appendIfSeen(adds: List, lists: readonly List[], start: number, end: number): readonly Step[] {
  const list = lists.find((each) => each.includes(adds[0]!));
  return list === undefined ? [] : [{ start, end, before: list.slice(0, list.indexOf(adds[0]!)), adds }];
}

function* findingsOf(history: History): Generator<Finding> {
  const { calls, last } = history;
  const lists = listsOf(history);
  const seen = new Set(lists.flat());
  for (const value of new Set(lists.flatMap((list) => list.filter((each, index) => list.indexOf(each) < index))))
    yield { problem: 'applied twice', detail: `the value ${value}` };

  if (last === undefined) yield { problem: 'without a verdict', detail: 'the actor has not replied at the end' };
  // Only Porcupine can tell a loss from a `clear`.
  else if (!calls.some(({ request }) => request.do === 'clear'))
    for (const value of promisedValues(calls)) if (!last.includes(value)) yield { problem: 'lost', detail: `the value ${value}` };

  for (const call of calls) {
    const { request, attempts, key } = call;
    if (request.do === 'append' && attempts.every(({ outcome }) => outcome === 'not-applied') && seen.has(request.values[0]!))
      yield { problem: 'falsely not-applied', detail: JSON.stringify(call) };
    const [first, ...repeats] = repliesTo(call).map(({ outcome, reply }) => ({ outcome, reply }));
    const isKeyRefused = attempts.some((attempt) => 'error' in attempt && attempt.error.startsWith('BAD_REQUEST'));
    if (isKeyRefused || !repeats.every((repeat) => isDeepStrictEqual(repeat, first)))
      yield { problem: 'with another reply to a repeat', detail: `the key ${key}` };
  }
}
