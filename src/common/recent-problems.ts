import { ProtogateError, toError } from './errors.ts';
import { excerpt } from './excerpt.ts';
import type { LogFields, Logger } from './logger.ts';

const MAX_AGE_MS = 10 * 60_000;
/** Maximum number of different messages of each level. */
const MAX_MESSAGES = 50;
const MAX_TEXT = 500;
/** Fields that name a place. Other fields can contain values of messages. */
const PLACES = ['membership', 'peer', 'kind', 'operation', 'subject', 'reason'];
/** The texts of these errors quote a body, or come from an actor. */
const PRIVATE_ERRORS = ['BAD_REQUEST', 'GRAIN_FAILED'];

export interface RecentProblem {
  readonly level: 'warn' | 'error';
  readonly text: string;
  /** The field `code` of the line, or the code of its error. */
  readonly code: string | undefined;
  /** Number of log lines, with those that were left out. */
  readonly count: number;
  /** In ms since 1970. */
  readonly firstAt: number;
  readonly lastAt: number;
}

/** Remembers warnings and errors of the log, without values of messages. */
export class RecentProblems {
  readonly #now: () => number;
  /** By cause, oldest first. */
  readonly #problems = { warn: new Map<string, RecentProblem>(), error: new Map<string, RecentProblem>() };

  constructor(now: () => number = Date.now) {
    this.#now = now;
  }

  /** Errors first, then the most frequent ones. */
  get all(): readonly RecentProblem[] {
    const { warn, error } = this.#problems;
    const recent = (problems: Map<string, RecentProblem>) =>
      [...problems.values()].filter(({ lastAt }) => lastAt > this.#now() - MAX_AGE_MS).sort((a, b) => b.count - a.count);
    return [...recent(error), ...recent(warn)];
  }

  /** Returns a logger that also remembers. */
  watch(logger: Logger, context: LogFields = {}): Logger {
    const remembering = (level: 'warn' | 'error') => (fields: LogFields, message: string) => {
      logger[level](fields, message);
      try {
        this.#add(level, { ...context, ...fields }, message);
      } catch {
        // For example, a getter throws. Logging must not fail.
      }
    };
    return {
      debug: (fields, message) => logger.debug(fields, message),
      info: (fields, message) => logger.info(fields, message),
      warn: remembering('warn'),
      error: remembering('error'),
      child: (fields) => this.watch(logger.child(fields), { ...context, ...fields }),
    };
  }

  #add(level: 'warn' | 'error', fields: LogFields, message: string): void {
    // The doctor checks the pods itself. An old line could tell the operator to delete a pod that works again.
    if (fields['pod'] !== undefined) return;
    const problems = this.#problems[level];
    // Messages that differ only in a number have the same cause, but the numbers of an address matter.
    const cause = excerpt(message, MAX_TEXT).replace(/(?<![\d.:])\d+(?![\d.:])/g, '');
    const lastAt = this.#now();
    const known = problems.get(cause);
    const { count, firstAt } = known && known.lastAt > lastAt - MAX_AGE_MS ? known : { count: 0, firstAt: lastAt };
    const suppressed = Number(fields['suppressed'] ?? 0);
    problems.delete(cause);
    if (problems.size === MAX_MESSAGES) problems.delete(problems.keys().next().value!);
    problems.set(cause, { level, ...describe(fields, message), count: count + 1 + suppressed, firstAt, lastAt });
  }
}

function describe({ err, code, ...fields }: LogFields, message: string): Pick<RecentProblem, 'text' | 'code'> {
  const error = err === undefined ? undefined : (toError(err) as Error & { readonly code?: unknown });
  const reason = code ?? error?.code;
  const isPrivate = PRIVATE_ERRORS.includes(String(reason));
  // Errors of actors can contain any text.
  const isKnown = error instanceof ProtogateError || (error !== undefined && 'syscall' in error);
  const places = PLACES.filter((name) => fields[name] && !message.includes(String(fields[name]))).map((name) => `${name} ${fields[name]}`);
  const cause = isPrivate ? reason : isKnown ? error.message : error?.name;
  const details = [...places, ...(cause && !message.includes(String(cause)) ? [cause] : [])];
  const text = isPrivate ? message.split(/[:(]/)[0]!.trim() : message;
  return {
    text: excerpt(details.length > 0 ? `${text} (${details.join(', ')})` : text, MAX_TEXT),
    code: typeof reason === 'string' ? excerpt(reason) : undefined,
  };
}
