import { ProtogateError } from '../../../common/errors.ts';
import type { ActorSystem } from '../../actor/actor-system.ts';
import type { Remote } from '../../remote/remote.ts';
import { handshake } from './probe.ts';

/** Time limit of the handshake with this process, in ms. It is long, so that a busy machine does not look like a wrong address. */
const OWN_HANDSHAKE_MS = 15_000;

/**
 * Checks that the advertised address leads to this process.
 * @throws UNREACHABLE
 */
export async function checkAdvertisedAddress({ address, id }: ActorSystem, remote: Remote): Promise<void> {
  // The check below does not notice this. Other members would, and some C# members then activate nothing.
  if (remote.certificateProblem !== undefined) throw unreachableAddress(address, remote, 'cannot be used');
  // It leads here from this machine, and to another process from others.
  if (/^(0\.0\.0\.0|\[::\]):/.test(address)) throw unreachableAddress(address, remote, 'is not the address of a machine');
  const found = await handshake(remote, address, { timeoutMs: OWN_HANDSHAKE_MS });
  if (found instanceof Error) throw unreachableAddress(address, remote, `does not lead to this process: ${found.message}`);
  if (found.id !== id) throw unreachableAddress(address, remote, `leads to another process, the member ${found.id}`);
}

export function unreachableAddress(address: string, remote: Remote, why: string, { retryable } = { retryable: false }): ProtogateError {
  const { certificateProblem = 'set memberships[].advertise (library: remote.advertise) to one that all members can reach' } = remote;
  return new ProtogateError('UNREACHABLE', `the advertised address ${address} ${why}: ${certificateProblem}`, { retryable });
}
