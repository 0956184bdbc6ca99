import { ProtogateError } from '../../../common/errors.ts';
import { excerpt } from '../../../common/excerpt.ts';
import { type ActorSystem, Touch, Touched } from '../../actor/index.ts';
import type { ClusterDialect } from '../../dialects/index.ts';
import { ADDRESS } from '../../remote/endpoints.ts';
import type { Remote } from '../../remote/remote.ts';
import { handshake, type ProbeOptions, probeTarget } from './probe.ts';

// A host has many names, but a member knows only one. Its PIDs contain this address, and the hash that selects the owner of an identity uses
// it. So a member that is listed under another name replies to probes, but its actors cannot be called.

/** Time limit of one request, in ms. */
const ATTEMPT_MS = 1000;
/** Time limit of the handshake at the address that the member has named, in ms. */
const HANDSHAKE_MS = 2000;

/** A member calls itself by an address at which this process does not reach it. */
export class UnusableAddress extends ProtogateError {}

interface Asker {
  readonly system: ActorSystem;
  readonly remote: Remote;
  readonly dialect: ClusterDialect;
}

/**
 * Returns the address that the member at `listed` advertises. Undefined if it does not reply, or has not joined yet. The handshake of its
 * stream has this address too, but any client could send that. Only the member can reply to a request.
 * @throws UnusableAddress; the signal's reason
 */
export async function ownAddressOf(
  { system, remote, dialect }: Asker,
  listed: { readonly address: string; readonly id: string },
  { signal, attempts = 1 }: ProbeOptions,
): Promise<string | undefined> {
  const { address, id } = listed;
  let reply: unknown;
  for (let attempt = 0; attempt < attempts; attempt++) {
    const options = { timeoutMs: ATTEMPT_MS, signal, background: true };
    reply = await system.root.requestAsync(probeTarget(address, dialect), new Touch(), options).catch((error: unknown) => error);
    signal?.throwIfAborted();
    if (!(reply instanceof ProtogateError && reply.code === 'TIMEOUT')) break;
  }
  const own = reply instanceof Touched ? reply.who.address : undefined;
  if (own === undefined || !ADDRESS.test(own)) return undefined;
  const found = own === address ? listed : await handshake(remote, own, { signal, timeoutMs: HANDSHAKE_MS });
  signal?.throwIfAborted();
  if (found instanceof Error || found.id !== id) {
    const why = found instanceof Error ? `cannot be reached (${found.message})` : 'leads to another process';
    const remedy = 'let the member advertise an address that this process can reach (AdvertisedHost in C# and Go)';
    const text = `the member at ${address} calls itself ${excerpt(own)}, and this address ${why}`;
    throw remote.unusable.add(address, new UnusableAddress('UNREACHABLE', text, { remedy }));
  }
  remote.unusable.delete(address);
  return own;
}
