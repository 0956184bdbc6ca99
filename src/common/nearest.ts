import { distance as levenshtein } from 'fastest-levenshtein';

/** Longer names are not compared, because this takes too long. */
const MAX_COMPARED = 100;

/** The most similar known name, or undefined if all are too different. */
export function nearest(name: string, known: readonly string[]): string | undefined {
  const wanted = name.toLowerCase();
  const compared = known.filter(({ length }) => Math.max(length, wanted.length) <= MAX_COMPARED);
  const ranked = compared.map((candidate) => ({ candidate, distance: levenshtein(wanted, candidate.toLowerCase()) }));
  const best = ranked.sort((a, b) => a.distance - b.distance)[0];
  return best !== undefined && best.distance <= Math.max(2, best.candidate.length / 2) ? best.candidate : undefined;
}

/**
 * The end of a message about an unknown name: `; did you mean Order?`.
 * @param similar see `nearest`
 * @param otherwise what to say without a similar name, for example a list of the known names
 */
export function didYouMean(similar: string | undefined, otherwise?: string): string {
  if (similar !== undefined) return `; did you mean ${similar}?`;
  return otherwise === undefined ? '' : `; ${otherwise}`;
}
