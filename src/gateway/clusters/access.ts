import { createHash, timingSafeEqual } from 'node:crypto';
import { ProtogateError } from '../../common/errors.ts';
import { excerpt } from '../../common/excerpt.ts';
import type { AnyCall } from '../api/cluster-client.ts';
import type { Resolved } from '../api/clusters.ts';
import type { AccessConfig } from '../config/index.ts';
import type { HttpAccess, HttpTarget } from '../http-api/index.ts';
import { SubjectPattern } from '../nats/subject-pattern.ts';
import { AmbiguousKind, type KindCatalog } from './kind-catalog.ts';

/** Undefined: not known at the moment. */
type Answer = boolean | undefined;

interface Rule {
  readonly door: AccessConfig['door'];
  readonly subject: SubjectPattern | undefined;
  /** SHA-256 of the token. */
  readonly token: Buffer | undefined;
  readonly kinds: readonly string[] | undefined;
  readonly methods: readonly string[] | undefined;
  /** In lower case. */
  readonly headers: readonly string[];
}

/** The headers that every caller can pass to an actor, and those that gateways add. Only calls from other gateways have further ones. */
const COMMON_HEADER = /^(?:x-|(?:traceparent|tracestate|baggage|b3|idempotency-key|nats-msg-id|protogate-passed)$)/i;

/**
 * Applies the access rules (docs/nats-operating.md). Without rules, every call is allowed. As soon as one rule exists, for NATS or HTTP, only calls
 * that match a rule are allowed.
 */
export class Access implements HttpAccess {
  readonly #rules: readonly Rule[];
  readonly #catalog: Pick<KindCatalog, 'ruleMeans'>;

  constructor(rules: readonly AccessConfig[], catalog: Pick<KindCatalog, 'ruleMeans'>) {
    this.#catalog = catalog;
    this.#rules = rules.map((rule) => ({
      door: rule.door,
      subject: rule.subject === undefined ? undefined : SubjectPattern.parse(rule.subject),
      token: rule.token === undefined ? undefined : digest(rule.token.reveal()),
      kinds: rule.kinds,
      methods: rule.allow,
      headers: rule.headers?.map((name) => name.toLowerCase()) ?? [],
    }));
  }

  /** Whether there are any rules. */
  get restricts(): boolean {
    return this.#rules.length > 0;
  }

  /** @throws ProtogateError DENIED if no rule allows the call on this subject; AmbiguousKind if this is not known at the moment */
  admitNats(subject: string, call: AnyCall, resolved: Resolved): void {
    if (!this.restricts) return;
    const headers = Object.keys(call.headers).filter((name) => !COMMON_HEADER.test(name));
    const allowed = this.#anyRule(
      (rule) =>
        rule.door === 'nats' &&
        (rule.subject?.matches(subject) ?? true) &&
        headers.every((name) => rule.headers.includes(name.toLowerCase())) &&
        this.#allowsCall(rule, call, resolved),
    );
    if (allowed) return;
    const detail = headers.length === 0 ? '' : ` with the headers ${excerpt(headers.join(', '))} (access[].headers)`;
    throw new ProtogateError('DENIED', `no access rule allows ${subject}${detail}`);
  }

  /** @throws ProtogateError DENIED if no rule allows the request with this token; AmbiguousKind if this is not known at the moment */
  admitHttp(token: string | undefined, target?: HttpTarget): void {
    if (!this.restricts) return;
    const tokenDigest = token === undefined ? undefined : digest(token);
    const allowed = this.#anyRule(
      (rule) =>
        rule.door === 'http' &&
        (rule.token === undefined || (tokenDigest !== undefined && timingSafeEqual(rule.token, tokenDigest))) &&
        this.#allowsHttp(rule, target),
    );
    if (allowed) return;
    const whose = token === undefined ? 'without a bearer token' : 'with this bearer token';
    if (typeof target === 'string') {
      const remedy = 'this needs a rule with `door: http` and a `token`, but without `kinds` and `allow`';
      throw new ProtogateError('DENIED', `no access rule allows access to ${target} ${whose}: ${remedy}`);
    }
    const what = target === undefined ? 'this request' : [target.kind, target.method].filter((part) => part !== undefined).join('.');
    throw new ProtogateError('DENIED', `no access rule allows ${what} ${whose}`);
  }

  #anyRule(allows: (rule: Rule) => Answer): boolean {
    const answer = anyOf(this.#rules, allows);
    if (answer !== undefined) return answer;
    throw new AmbiguousKind(
      'it is not known at the moment whether an access rule allows this kind, because of the kinds that members host',
      'use full names of kinds in the rules and in calls',
    );
  }

  #allowsHttp(rule: Rule, target: HttpTarget | undefined): Answer {
    if (target === undefined) return true;
    if (typeof target === 'string') return rule.kinds === undefined && rule.methods === undefined;
    return (
      (target.method === undefined || (rule.methods?.includes(target.method) ?? true)) &&
      this.#allowsKind(rule, target.kind, target.resolved)
    );
  }

  #allowsCall(rule: Rule, call: AnyCall, resolved: Resolved): Answer {
    // Actors that are not virtual, and topics, have no kind, so a rule for certain kinds or methods does not allow them.
    if (!('kind' in call)) return rule.kinds === undefined && rule.methods === undefined;
    return (rule.methods?.includes(call.method) ?? true) && this.#allowsKind(rule, call.kind, resolved);
  }

  #allowsKind({ kinds }: Rule, called: string, resolved: Resolved): Answer {
    return kinds === undefined || anyOf(kinds, (kind) => this.#catalog.ruleMeans(kind, called, resolved));
  }
}

function anyOf<T>(items: readonly T[], answerOf: (item: T) => Answer): Answer {
  let result: Answer = false;
  for (const item of items) {
    const answer = answerOf(item);
    if (answer) return true;
    if (answer === undefined) result = undefined;
  }
  return result;
}

/** `timingSafeEqual` needs values of equal length. */
function digest(token: string): Buffer {
  return createHash('sha256').update(token).digest();
}
