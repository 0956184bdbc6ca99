import type { IncomingMessage } from 'node:http';
import { ProtogateError } from '../../common/errors.ts';
import { formatSize } from '../../common/units.ts';

/**
 * Reads the body. The rest of a body that is too large is read and discarded, so that the client receives the error instead of a
 * connection reset.
 * @param onChunk receives the number of bytes added to memory
 * @throws TOO_LARGE above `maxBytes`; BAD_REQUEST when the client disconnects
 */
export function readBody(request: IncomingMessage, maxBytes: number, onChunk: (bytes: number) => void): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let size = 0;
    const refuse = () => {
      request.removeListener('data', collect).resume();
      reject(new ProtogateError('TOO_LARGE', `the body is larger than ${formatSize(maxBytes)} (limits.maxPayload)`));
    };
    const collect = (chunk: Buffer) => {
      size += chunk.length;
      if (size > maxBytes) refuse();
      else {
        chunks.push(chunk);
        onChunk(chunk.length);
      }
    };
    request.once('end', () => resolve(chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks)));
    request.once('error', (cause) => reject(new ProtogateError('BAD_REQUEST', 'the body is incomplete', { cause })));
    if (Number(request.headers['content-length']) > maxBytes) refuse();
    else request.on('data', collect);
  });
}
