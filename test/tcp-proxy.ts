import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import type { Rig } from './gateway/rig.ts';

/** A TCP proxy in front of a local port. It can drop all traffic, as a firewall does: no data, and no error. */
export class TcpProxy {
  readonly #server = createServer((client) => this.#accept(client));
  readonly #sockets = new Set<Socket>();
  readonly #target: number;
  #isCut = false;
  #port = 0;

  private constructor(target: number) {
    this.#target = target;
  }

  /** @param target a port, or a URL with a port */
  static async start(rig: Pick<Rig, 'after'>, target: number | string): Promise<TcpProxy> {
    const proxy = new TcpProxy(typeof target === 'number' ? target : Number(new URL(target).port));
    await once(proxy.#server.listen(0, '127.0.0.1'), 'listening');
    proxy.#port = (proxy.#server.address() as AddressInfo).port;
    rig.after(() => proxy.close());
    return proxy;
  }

  get address(): string {
    return `127.0.0.1:${this.#port}`;
  }

  cut(): void {
    this.#isCut = true;
    for (const socket of this.#sockets) socket.pause();
  }

  /** Lets new connections pass. The old ones end, so that their outdated requests do not arrive. */
  heal(): void {
    this.#isCut = false;
    for (const socket of this.#sockets) socket.destroy();
  }

  /** The port refuses connections from now on. */
  close(): void {
    this.#server.close();
    this.heal();
  }

  #accept(client: Socket): void {
    const server = connect(this.#target, '127.0.0.1');
    for (const [from, to] of [[client, server] as const, [server, client] as const]) {
      this.#sockets.add(from.setNoDelay(true));
      from.on('data', (data) => void to.write(data));
      from.on('error', () => {});
      from.on('close', () => {
        this.#sockets.delete(from);
        to.end();
      });
      if (this.#isCut) from.pause();
    }
  }
}
