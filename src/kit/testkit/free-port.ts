import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';

/**
 * Returns a free TCP port of 127.0.0.1, for programs that cannot choose one themselves. The port is reserved for a minute: programs can
 * listen on it, but the operating system does not assign it to programs that ask for any port.
 */
export async function freePort(): Promise<number> {
  // The side that ends a connection first keeps it in the state TIME_WAIT. This state reserves the port.
  const server = createServer((socket) => socket.end()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  await once(connect(port, '127.0.0.1').resume(), 'close');
  server.close();
  await once(server, 'close');
  return port;
}
