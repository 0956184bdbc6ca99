import { randomUUID } from 'node:crypto';
import { GrpcTransport } from '../../../src/member/remote/grpc-transport.ts';
import { Status } from '../../../src/member/remote/transport.ts';
import { encodeConnectResponse, readFrame } from '../../../src/member/wire/index.ts';

/**
 * Imitates what a node of C# 1.0.0-rc2 does with our frames (remote.md §10.5).
 * @param readsFormP false for a node that has an exception after every batch
 */
export async function startOldCsharpNode(owner: { after(close: () => unknown): void }, readsFormP = true) {
  const id = randomUUID().replaceAll('-', '');
  const transport = new GrpcTransport();
  const port = await transport.listen('127.0.0.1', 0, (stream) => ({
    onFrame: (bytes) => {
      const frame = readFrame(bytes);
      if (frame.kind !== 'batch') stream.write(encodeConnectResponse(id));
      else if (frame.batch.form !== 'P' || !readsFormP) stream.end({ code: Status.UNKNOWN, details: 'Exception was thrown by handler.' });
    },
    onHalfClose: () => stream.end(),
    onClose() {},
  }));
  owner.after(() => transport.close());
  return { id, port, address: `127.0.0.1:${port}` };
}
