import { SubjectPattern } from '../nats/subject-pattern.ts';
import type { AccessConfig, GatewayConfig } from './schema.ts';
import { formatHostPort } from './values.ts';

/** Undefined: not known. */
export type Answer = boolean | undefined;

/** The virtual actor that a call is for. */
export interface CalledKind {
  /** Undefined: any method. */
  readonly method: string | undefined;
  /** Whether a name in a rule means the called kind. */
  is(name: string): Answer;
}

/** One entry of `access`, without its token. Calls and the checks of the configuration both ask it, so they cannot disagree. */
export class AccessRule {
  readonly door: AccessConfig['door'];
  /** Undefined: all subjects. */
  readonly subject: SubjectPattern | undefined;
  readonly #kinds: readonly string[] | undefined;
  readonly #methods: readonly string[] | undefined;
  /** In lower case. */
  readonly #headers: readonly string[];

  /** @throws ProtogateError CONFIG_INVALID if the subject is invalid */
  constructor({ door, subject, kinds, allow, headers = [] }: AccessConfig) {
    this.door = door;
    this.subject = subject === undefined ? undefined : SubjectPattern.parse(subject);
    this.#kinds = kinds;
    this.#methods = allow;
    this.#headers = headers.map((name) => name.toLowerCase());
  }

  /** @param subject a pattern asks whether the rule allows any of its subjects */
  allowsNats(subject: string | SubjectPattern, headers: readonly string[], called: CalledKind | undefined): Answer {
    return (
      this.door === 'nats' &&
      ((typeof subject === 'string' ? this.subject?.matches(subject) : this.subject?.overlaps(subject)) ?? true) &&
      headers.every((name) => this.#headers.includes(name.toLowerCase()) || this.#headers.includes('*')) &&
      this.allows(called)
    );
  }

  /** @param called undefined for a target without a kind, such as a topic. A rule for certain kinds or methods does not allow it */
  allows(called: CalledKind | undefined): Answer {
    const [kinds, methods] = [this.#kinds, this.#methods];
    if (called === undefined) return kinds === undefined && methods === undefined;
    return (called.method === undefined || (methods?.includes(called.method) ?? true)) && (kinds === undefined || anyOf(kinds, called.is));
  }
}

export function anyOf<T>(items: readonly T[], answerOf: (item: T) => Answer): Answer {
  let result: Answer = false;
  for (const item of items) {
    const answer = answerOf(item);
    if (answer) return true;
    if (answer === undefined) result = undefined;
  }
  return result;
}

/** The only way to print advice that adds rules. A test applies its text (test/gateway/checks/advice.test.ts). */
export function addRules(...rules: readonly (Omit<AccessConfig, 'token'> & { readonly token?: string })[]): string {
  return `add ${rules.map((rule) => `\`${formatRule(rule)}\``).join(' and ')} to access`;
}

function formatRule({ door, ...keys }: Pick<AccessConfig, 'door'>): string {
  const values = Object.entries(keys).map(([key, value]) => `${key}: ${JSON.stringify(value)}`);
  return `{ ${[`door: ${door}`, ...values].join(', ')} }`;
}

/** How to protect the HTTP API of a configuration without rules. The first rule closes both APIs, so NATS needs a rule too. */
export function protectHttp({ http, nats, memberships }: GatewayConfig): string {
  const token = { door: 'http', token: `\${PROTOGATE_TOKEN}` } as const;
  const rules =
    nats === undefined
      ? addRules(token)
      : `${addRules(token, { door: 'nats', headers: ['*'] })} (the second rule keeps NATS callers, routes and streams working)`;
  // The probes of a pod cannot connect to 127.0.0.1.
  if (http === undefined || memberships.some(({ provider }) => 'kubernetes' in provider)) return rules;
  return `${rules}, or set http.listen to ${formatHostPort({ ...http.listen, host: '127.0.0.1' })}`;
}
