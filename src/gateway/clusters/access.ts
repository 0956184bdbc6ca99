import { createHash, timingSafeEqual } from 'node:crypto';
import { ProtogateError } from '../../common/errors.ts';
import { excerpt } from '../../common/excerpt.ts';
import { ActorHeaders } from '../api/actor-headers.ts';
import type { AnyCall } from '../api/cluster-client.ts';
import type { Resolved } from '../api/clusters.ts';
import { AccessRule, type Answer, anyOf, type CalledKind } from '../config/access-rule.ts';
import type { AccessConfig } from '../config/index.ts';
import type { HttpAccess, HttpTarget } from '../http-api/index.ts';
import { AmbiguousKind, type KindCatalog } from './kind-catalog.ts';

interface Entry {
  readonly rule: AccessRule;
  /** SHA-256 of the token. */
  readonly token: Buffer | undefined;
}

/** The headers that callers pass to an actor besides `actorHeaders`, and those that gateways add. Only other gateways send further ones. */
const COMMON_HEADER = /^(?:traceparent|tracestate|baggage|b3|idempotency-key|nats-msg-id|protogate-(?:passed|stream))$/i;

/**
 * Applies the access rules (docs/nats-operating.md). Without rules, every call is allowed. As soon as one rule exists, for NATS or HTTP, only calls
 * that match a rule are allowed.
 */
export class Access implements HttpAccess {
  /** The headers that every caller can pass to an actor. */
  readonly actorHeaders: ActorHeaders;
  readonly #rules: readonly Entry[];
  readonly #catalog: Pick<KindCatalog, 'ruleMeans'>;

  constructor(rules: readonly AccessConfig[], catalog: Pick<KindCatalog, 'ruleMeans'>, actorHeaders = ActorHeaders.default) {
    this.actorHeaders = actorHeaders;
    this.#catalog = catalog;
    this.#rules = rules.map((rule) => ({ rule: new AccessRule(rule), token: rule.token && digest(rule.token.reveal()) }));
  }

  /** Whether there are any rules. */
  get restricts(): boolean {
    return this.#rules.length > 0;
  }

  get rules(): readonly AccessRule[] {
    return this.#rules.map(({ rule }) => rule);
  }

  /** @throws ProtogateError DENIED if no rule allows the call on this subject; AmbiguousKind if this is not known at the moment */
  admitNats(subject: string, call: AnyCall, resolved: Resolved): void {
    if (!this.restricts) return;
    const headers = Object.keys(call.headers).filter(
      (name) => !COMMON_HEADER.test(name) && this.actorHeaders.nameOf(name.toLowerCase()) === undefined,
    );
    const called = 'kind' in call ? this.#called(call.kind, call.method, resolved) : undefined;
    if (this.#anyRule(({ rule }) => rule.allowsNats(subject, headers, called))) return;
    const detail = headers.length === 0 ? '' : ` with the headers ${excerpt(headers.join(', '))} (access[].headers)`;
    throw new ProtogateError('DENIED', `no access rule allows ${subject}${detail}`);
  }

  /** @throws ProtogateError DENIED if no rule allows the request with this token; AmbiguousKind if this is not known at the moment */
  admitHttp(token: string | undefined, target?: HttpTarget): void {
    if (!this.restricts) return;
    const tokenDigest = token === undefined ? undefined : digest(token);
    const called = typeof target === 'object' ? this.#called(target.kind, target.method, target.resolved) : undefined;
    const allowed = this.#anyRule(
      ({ rule, token: wanted }) =>
        rule.door === 'http' &&
        (wanted === undefined || (tokenDigest !== undefined && timingSafeEqual(wanted, tokenDigest))) &&
        (target === undefined || rule.allows(called)),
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

  #anyRule(allows: (entry: Entry) => Answer): boolean {
    const answer = anyOf(this.#rules, allows);
    if (answer !== undefined) return answer;
    throw new AmbiguousKind(
      'it is not known at the moment whether an access rule allows this kind, because of the kinds that members host',
      'use full names of kinds in the rules and in calls',
    );
  }

  #called(kind: string, method: string | undefined, resolved: Resolved): CalledKind {
    return { method, is: (name) => this.#catalog.ruleMeans(name, kind, resolved) };
  }
}

/** `timingSafeEqual` needs values of equal length. */
function digest(token: string): Buffer {
  return createHash('sha256').update(token).digest();
}
