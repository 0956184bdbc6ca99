import { ProtogateError } from '../../common/errors.ts';
import { onceAborted, orAborted } from '../../common/waiting.ts';
import { type ConnectResponse, EMPTY, encodeConnectRequest, type Frame, readClassicConnectResponse, readFrame } from '../wire/index.ts';
import { findClassicLibrary } from './old-library.ts';
import type { OutgoingStream, StreamStatus, Transport } from './transport.ts';

/** How long the other node may take to end the stream, in ms. */
const END_TIMEOUT_MS = 1000;
/** Nodes of form L read the handshake as an empty batch, and never reply. After this time, in ms, the node is asked for its form. */
const SILENT_MS = 500;

/** Like `identify`, for peers of form L. The id is the address if the node has no member id (Kotlin). */
export async function identifyClassic(
  transport: Transport,
  address: string,
  self: { readonly address: string },
  signal?: AbortSignal,
): Promise<{ readonly id: string; readonly blocked: boolean }> {
  const connection = transport.connect(address, address === self.address);
  try {
    const response = await orAborted(connection.call('Connect', EMPTY), signal);
    if (!(response instanceof Uint8Array)) throw unreachable(address, response);
    const { memberId, blocked } = readClassicConnectResponse(response);
    return { id: memberId || address, blocked };
  } finally {
    connection.close();
  }
}

/**
 * Does a handshake and disconnects. Returns the member id of the node that listens at the address, and whether it has blocked this node.
 * @throws UNREACHABLE (an OldLibrary if the node uses form L), or the signal's reason
 */
export function identify(
  transport: Transport,
  address: string,
  self: { readonly memberId: string; readonly address: string },
  signal?: AbortSignal,
): Promise<{ readonly id: string; readonly blocked: boolean }> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const connection = transport.connect(address, address === self.address);
    let settled = false;
    let endTimer: NodeJS.Timeout | undefined;
    const settle = (how: () => void) => {
      if (settled) return;
      settled = true;
      clearTimeout(silentTimer);
      signal?.removeEventListener('abort', onAbort);
      how();
    };
    const disconnect = () => {
      clearTimeout(endTimer);
      connection.close();
    };
    const onAbort = () => {
      settle(() => reject(signal?.reason));
      disconnect();
    };
    const silentTimer = setTimeout(async () => {
      const old = await findClassicLibrary(connection, address);
      if (old === undefined) return;
      settle(() => reject(old));
      disconnect();
    }, SILENT_MS).unref();
    const stream: OutgoingStream = connection.open({
      onFrame: (bytes) => {
        if (settled) return;
        const response = responseIn(bytes);
        settle(() => {
          if (response === undefined)
            reject(new ProtogateError('UNREACHABLE', `no node replies at ${address}: it did not reply to the handshake`));
          else resolve({ id: response.memberId, blocked: response.blocked });
        });
        // Let the other node end the stream: C# logs an error when a stream is cancelled.
        stream.end();
        endTimer = setTimeout(disconnect, END_TIMEOUT_MS).unref();
      },
      onEnd: (status) => {
        settle(() => reject(unreachable(address, status)));
        disconnect();
      },
    });
    onceAborted(signal, onAbort);
    stream.write(encodeConnectRequest(self.memberId, self.address), () => {});
  });
}

function responseIn(bytes: Uint8Array): ConnectResponse | undefined {
  let frame: Frame;
  try {
    frame = readFrame(bytes);
  } catch {
    return undefined;
  }
  return frame.kind === 'connect-response' ? frame.response : undefined;
}

function unreachable(address: string, { code, details, original = details }: StreamStatus): ProtogateError {
  // grpc-js adds text to the error of the socket. Errors of OpenSSL end with a line break.
  const error = /Last error: (?:Error: )?(.*?)\s*\. Resolution note/s.exec(details)?.[1] ?? `${details} (status ${code})`;
  return new ProtogateError('UNREACHABLE', `no node replies at ${address}: ${error}`, { cause: new Error(original) });
}
