import type { Problem } from '../../common/problem.ts';
import type { Finding } from './check.ts';

/** Describes an error, or another problem. @param otherwise what to do if the problem has no remedy */
export function problemIn({ message, summary = message, remedy }: Problem, otherwise = ''): Finding {
  return { status: 'error', title: summary, remedy: remedy ?? otherwise };
}

/** The first names, and the number of the others. */
export function listed(names: readonly string[]): string {
  const MAX = 3;
  return names.length <= MAX ? names.join(', ') : `${names.slice(0, MAX).join(', ')} and ${names.length - MAX} more`;
}
