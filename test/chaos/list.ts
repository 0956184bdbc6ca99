// Each actor of the chaos test is a list of unique values. Each reply shows the whole list, so it tells in which order calls were applied.

export type List = readonly string[];

export type Request =
  | { readonly do: 'read' }
  | { readonly do: 'clear' }
  | Append
  /** Removes the reminder that would append `reminder`. */
  | { readonly do: 'cancel'; readonly reminder: string };

export interface Append {
  readonly do: 'append';
  readonly values: List;
  /** The actor refuses the call if the list is longer. The error has the reason FULL, and a `Reply` as its message. */
  readonly maxLength?: number;
  /** The actor also sets a reminder, which appends one more value after this time. */
  readonly remindAfterMs?: number;
}

export interface Reply {
  /** The list before the call. */
  readonly before: List;
  /** The value that the reminder will append. It begins with the first value of the call and `+`. */
  readonly reminder?: string;
}

export function isRefused(request: Request, list: List): boolean {
  return request.do === 'append' && list.length > (request.maxLength ?? Number.POSITIVE_INFINITY);
}

export const HOMES = ['csharp', 'go'] as const;
/** The name and the dialect of a cluster. */
export type Home = (typeof HOMES)[number];

export const KINDS = ['List', 'Reentrant', 'Program'] as const;
export type Kind = (typeof KINDS)[number];

/** The name of a service in lists.proto. */
export function serviceOf(kind: Kind, home: Home): string {
  return `${home === 'csharp' ? 'Csharp' : 'Go'}${kind}`;
}

/** The name of a service for the members of a cluster. */
export function nameIn(cluster: Home, service: string): string {
  return cluster === 'csharp' ? `chaos.${service}` : service;
}

export const BUCKET = 'LISTS';
export const STREAM = 'APPENDS';
