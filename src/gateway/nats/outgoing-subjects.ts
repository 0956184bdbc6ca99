import { SubjectPattern } from './subject-pattern.ts';

/** Maximum size of a subject that actors publish to, and of the subject of a request to a program (docs/LIMITS.md). */
export const MAX_ACTOR_SUBJECT_BYTES = 1024;

/**
 * The subjects that actors may publish to. Wildcards never match the first part of reserved subjects: those of NATS (`$JS.…`, `_INBOX.…`)
 * and of virtual actors (`grain.…`), and those of programs. So `>` allows no reserved subjects. To allow a reserved subject, write its first
 * part: `grain.Order.>` or `$JS.API.INFO`.
 */
export class OutgoingSubjects {
  readonly #allowed: readonly SubjectPattern[];
  readonly #grainPrefix: string;
  readonly #ofPrograms: readonly SubjectPattern[];

  /** @param prefix `nats.prefix` */
  constructor(allowed: readonly string[], prefix: string, ofPrograms: readonly SubjectPattern[] = []) {
    this.#ofPrograms = ofPrograms;
    this.#allowed = allowed.map((text) => SubjectPattern.parse(text));
    this.#grainPrefix = `${prefix}.`;
  }

  allows(subject: string): boolean {
    const reserved = this.#reservedPrefix(subject);
    return this.#allowed.some((pattern) => pattern.text.startsWith(reserved) && pattern.matches(subject));
  }

  #reservedPrefix(subject: string): string {
    if (subject.startsWith(this.#grainPrefix)) return this.#grainPrefix;
    const isReserved = /^[$_]/.test(subject) || this.#ofPrograms.some((pattern) => pattern.matches(subject));
    return isReserved ? (/^[^.]*\.?/.exec(subject)?.[0] ?? '') : '';
  }
}
