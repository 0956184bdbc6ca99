import { type Check, type Finding, NotChecked, type Subject } from './check.ts';

/** The most frequent ones are enough. */
const MAX_PROBLEMS = 10;

/** Advice for a log line that does not contain it. */
const PERMISSION =
  'allow this subject in the permissions of the NATS user. If only slow calls fail, raise the time in allow_responses: later replies are refused';

export const logChecks: readonly Check[] = [
  { code: 'PG701', group: 'log', title: 'the gateway has logged no problems in the last 10 minutes', run: readLog },
];

function readLog({ logged }: Subject): readonly Finding[] {
  if (logged === undefined) throw new NotChecked('this needs a running gateway');
  return logged.slice(0, MAX_PROBLEMS).map(({ level, text, code, count, firstAt, lastAt }) => ({
    status: level === 'error' ? 'error' : 'warning',
    title: text,
    detail: count === 1 ? `logged at ${timeOf(lastAt)}` : `logged ${count} times since ${timeOf(firstAt)}, last at ${timeOf(lastAt)}`,
    remedy: code === 'PERMISSIONS_VIOLATION' ? PERMISSION : 'see the lines of the log at this time',
  }));
}

function timeOf(ms: number): string {
  return new Date(ms).toISOString().slice(0, 19).concat('Z');
}
