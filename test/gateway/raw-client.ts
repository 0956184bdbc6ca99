import { once } from 'node:events';
import { connect as dial, type Socket } from 'node:net';

/** A client that sends any header bytes. NATS libraries do not allow this. */
export class RawClient {
  readonly #socket: Socket;

  private constructor(socket: Socket) {
    this.#socket = socket;
  }

  static async connect(url: string): Promise<RawClient> {
    const { hostname, port } = new URL(url);
    const socket = dial(Number(port), hostname);
    await once(socket, 'data');
    socket.on('data', (bytes) => bytes.includes('PING') && socket.write('PONG\r\n'));
    socket.on('error', () => {});
    socket.write('CONNECT {"verbose":false,"pedantic":false,"headers":true,"protocol":1}\r\n');
    return new RawClient(socket);
  }

  publish(subject: string, reply: string, block: string | Uint8Array, body = ''): void {
    const headers = Buffer.from(block);
    const size = headers.length + Buffer.byteLength(body);
    const op = `HPUB ${subject} ${reply === '' ? '' : `${reply} `}${headers.length} ${size}\r\n`;
    this.#socket.write(Buffer.concat([Buffer.from(op), headers, Buffer.from(`${body}\r\n`)]));
  }

  close(): void {
    this.#socket.destroy();
  }
}
