import { subjectProblem } from './client/outgoing-check.ts';
import { SubjectPattern } from './subject-pattern.ts';

export interface ReplySubjectsOptions {
  /** First part of the subjects of virtual actors. @default grain */
  readonly prefix?: string;
  /** Allowed prefixes of reply subjects (`nats.inboxPrefixes`). @default any */
  readonly inboxPrefixes?: readonly string[] | undefined;
}

/** Reply subjects of callers in other accounts. The server creates them, and clients cannot use them. */
const OTHER_ACCOUNT = '_R_.';
/** Subjects of the dead-letter streams, including those of other gateways. */
const DEAD_LETTERS = 'dlq.';

/**
 * Decides which reply subjects are allowed. The caller chooses the subject, but the gateway publishes with its own permissions. A reply to
 * `$JS.API.STREAM.PURGE.ORDERS` would empty that stream, and a reply to `grain.…` or to a route would call an actor that the caller may not call.
 */
export class ReplySubjects {
  readonly #inboxPrefixes: readonly string[] | undefined;
  readonly #reserved: readonly string[];
  /** Patterns by text. Patterns that begin with `_` have their own map, because almost every reply subject begins with `_`. */
  readonly #refusedInboxes = new Map<string, SubjectPattern>();
  readonly #refusedOthers = new Map<string, SubjectPattern>();

  constructor({ prefix = 'grain', inboxPrefixes }: ReplySubjectsOptions = {}) {
    this.#inboxPrefixes = inboxPrefixes;
    this.#reserved = ['$', `${prefix}.`, DEAD_LETTERS];
  }

  /**
   * Refuses subjects that match one of the patterns. A wildcard at the beginning of a pattern does not match inboxes (reply subjects that
   * begin with `_`). The pattern `>` has no effect, because a stream may store every subject, including replies.
   */
  refuse(patterns: readonly string[]): void {
    for (const text of patterns) {
      if (text !== '>') (isInbox(text) ? this.#refusedInboxes : this.#refusedOthers).set(text, SubjectPattern.parse(text));
    }
  }

  /** Also false if NATS cannot carry the subject. The actor must not get a request whose reply cannot be sent. */
  allows(subject: string): boolean {
    if (subjectProblem(subject) !== undefined) return false;
    if (subject.startsWith(OTHER_ACCOUNT)) return true;
    if (this.#inboxPrefixes?.some((prefix) => subject.startsWith(prefix)) === false) return false;
    if (this.#reserved.some((prefix) => subject.startsWith(prefix))) return false;
    const refused = isInbox(subject) ? this.#refusedInboxes : this.#refusedOthers;
    for (const pattern of refused.values()) if (pattern.matches(subject)) return false;
    return true;
  }
}

function isInbox(subject: string): boolean {
  return subject.startsWith('_');
}
