import { randomUUID } from 'node:crypto';

/** A member of a Proto.Actor cluster, as its provider lists it. */
export interface Member {
  /** The id in its handshakes and its gossip. */
  readonly id: string;
  /** The id in the member lists of the others, if it differs from `id`: Go members on Kubernetes have two ids (kubernetes.md §5). */
  readonly listedId?: string;
  readonly host: string;
  readonly port: number;
  readonly kinds: readonly string[];
}

/** The id by which the others list a member, and block it when it has left. */
export function listedIdOf({ id, listedId }: Member): string {
  return listedId ?? id;
}

/** The member as the others list it. */
export function asListed(member: Member): Member {
  return member.listedId === undefined ? member : { ...member, id: member.listedId };
}

/** The ids of clients begin with this text, because a static member list may also lead to clients. */
const CLIENT_ID = 'client-';

export function newClientId(): string {
  return CLIENT_ID + randomUUID().replaceAll('-', '');
}

export function isClientId(id: string): boolean {
  return id.startsWith(CLIENT_ID);
}

/** A random UUID has the version 4 at this place, also in C#. */
const FALLBACK_ID = /^[0-9a-f]{12}8[0-9a-f]{19}$/;

/** The id of a member that does not host the topic kind: a UUID of version 8. A static member list learns only the id of a node. */
export function newFallbackId(): string {
  const id = randomUUID().replaceAll('-', '');
  return `${id.slice(0, 12)}8${id.slice(13)}`;
}

export function isFallbackId(id: string): boolean {
  return FALLBACK_ID.test(id);
}

/** The routing key of a member: `host:port`, exactly as it advertises itself, without brackets or name resolution. */
export function addressOf(member: Pick<Member, 'host' | 'port'>): string {
  return `${member.host}:${member.port}`;
}

/** The inverse of `addressOf`. */
export function hostAndPortOf(address: string): { host: string; port: number } {
  const colon = address.lastIndexOf(':');
  return { host: address.slice(0, colon), port: Number(address.slice(colon + 1)) };
}
