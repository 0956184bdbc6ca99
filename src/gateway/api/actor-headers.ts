/** Gateways and NATS set these headers themselves, or they describe the body. `Nats-Msg-Id` is the idempotency key of a message from a stream. */
const RESERVED = /^(?:grain-|nats-(?!msg-id$)|content-type$|accept$|protogate-call$)/i;
/** `headers` cannot name these. Their spelling is fixed, or only a gateway may set them. */
const FIXED = /^(?:protogate-|(?:traceparent|tracestate|baggage|b3|idempotency-key|nats-msg-id)$)/i;
/** A prefix does not match these, so that no actor gets a secret by accident. */
const CREDENTIALS = /^(?:(?:proxy-)?authorization|cookie)$/;
/** A token of RFC 9110 §5.6.2, with `*` only at its end. */
const ENTRY = /^[\w!#$%&'+.^`|~-]+\*?$/;
const WORD_START = /(?:^|-)[a-z]/g;

/** Whether a header of an actor message can be sent over NATS under the same name. */
export function isCallerHeader(name: string): boolean {
  return !RESERVED.test(name);
}

/** Why a text cannot be an entry of the key `headers`. Undefined if it can. */
export function headerEntryProblem(entry: string): string | undefined {
  if (!ENTRY.test(entry) || entry === '__proto__') return 'must be the name of a header, or its beginning and *, such as TenantId or ce-*';
  return RESERVED.test(entry) || FIXED.test(entry) ? 'is a header that the gateway handles itself: remove it' : undefined;
}

/**
 * Decides which headers of a caller the actor gets, and how their names are written. Actors distinguish upper and lower case, but HTTP proxies
 * and some clients change it.
 */
export class ActorHeaders {
  /** Without the key `headers`. */
  static readonly default = new ActorHeaders([]);

  /** By their names in lower case. */
  readonly #names: ReadonlyMap<string, string>;
  /** The longest first. */
  readonly #prefixes: readonly { readonly lowerCase: string; readonly written: string }[];

  /** @param entries the key `headers`: names, and prefixes with `*` */
  constructor(entries: readonly string[]) {
    this.#names = new Map(entries.filter((entry) => !entry.endsWith('*')).map((name) => [name.toLowerCase(), name]));
    this.#prefixes = entries
      .filter((entry) => entry.endsWith('*'))
      .map((entry) => ({ lowerCase: entry.slice(0, -1).toLowerCase(), written: entry.slice(0, -1) }))
      .sort((a, b) => b.written.length - a.written.length);
  }

  /** Returns the name that the actor gets, or undefined if it does not get the header. @param name in lower case */
  nameOf(name: string): string | undefined {
    const listed = this.#names.get(name);
    if (listed !== undefined) return listed;
    for (const { lowerCase, written } of this.#prefixes) {
      if (name.startsWith(lowerCase) && !CREDENTIALS.test(name) && headerEntryProblem(name) === undefined)
        return written + name.slice(lowerCase.length);
    }
    return name.startsWith('x-') ? name.replace(WORD_START, (start) => start.toUpperCase()) : undefined;
  }
}
