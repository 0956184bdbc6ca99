import { randomUUID } from 'node:crypto';
import { ProtogateError } from '../../common/errors.ts';
import { within } from '../../common/waiting.ts';
import { EMPTY, encodeClientConnectRequest, FORM_P_PROBE, FORM_PROBE } from '../wire/index.ts';
import { type Connection, Status, type Transport } from './transport.ts';

/** Time limit of all probes of one node, in ms. */
const PROBES_MS = 3000;

/** A node runs, but its version of Proto.Actor has another wire format (remote.md §10.5). */
export class OldLibrary extends ProtogateError {
  constructor(address: string, version: string, remedy: string) {
    super('UNREACHABLE', `${address} uses a library that is too old (${version})`, { remedy });
  }
}

/**
 * Returns the error only if the node proves that its library is too old. The probes contain no messages, and the node does not connect back.
 * Never rejects.
 * @param isCsharp also look for form P. Go nodes can use this form, and log an error for these probes
 */
export async function findOldLibrary(transport: Transport, address: string, isCsharp: boolean): Promise<OldLibrary | undefined> {
  let connection: Connection | undefined;
  try {
    connection = transport.connect(address);
    return await within(probe(connection, address, isCsharp), PROBES_MS);
  } catch {
    // gRPC refuses the address.
    return undefined;
  } finally {
    connection?.close();
  }
}

/** Only nodes of form L have the method `Connect`. Never rejects. */
export async function findClassicLibrary(connection: Connection, address: string): Promise<OldLibrary | undefined> {
  if (!((await connection.call('Connect', EMPTY)) instanceof Uint8Array)) return undefined;
  const remedy = 'update Proto.Actor (C#: 1.0.0 or later; Go: 2024 or later). If it is a Kotlin node, set memberships[].dialect to classic';
  return new OldLibrary(address, 'C# before 0.27, or Go before 2022-04-17', remedy);
}

async function probe(connection: Connection, address: string, isCsharp: boolean): Promise<OldLibrary | undefined> {
  const classic = await findClassicLibrary(connection, address);
  if (classic !== undefined || !isCsharp) return classic;
  // C# ends a stream with UNKNOWN after any exception. So the node must also accept the other form.
  if ((await statusAfter(connection, FORM_PROBE)) !== Status.UNKNOWN || (await statusAfter(connection, FORM_P_PROBE)) !== Status.OK)
    return undefined;
  return new OldLibrary(address, 'C# before 1.0.0-rc3', 'update its Proto.Actor packages to 1.0.0 or later');
}

function statusAfter(connection: Connection, batch: Uint8Array): Promise<number> {
  return new Promise((resolve) => {
    const stream = connection.open({ onFrame() {}, onEnd: ({ code }) => resolve(code) });
    stream.write(encodeClientConnectRequest(randomUUID().replaceAll('-', '')), () => stream.write(batch, () => stream.end()));
  });
}
