import { readdir, readFile, readlink } from 'node:fs/promises';
import { connect, createServer, type Server, type Socket } from 'node:net';

/** A TCP proxy in front of one member. It can stop the traffic from one process, as a firewall does: no data, and no error. Linux only. */
export class Link {
  readonly port: number;
  readonly #server: Server;
  readonly #pairs = new Set<readonly [Socket, Socket]>();
  #cutPid: number | undefined;

  private constructor(server: Server, port: number) {
    this.#server = server;
    this.port = port;
  }

  static async to(target: number): Promise<Link> {
    const server = createServer({ pauseOnConnect: true });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const link = new Link(server, (server.address() as { port: number }).port);
    server.on('connection', (socket) => void link.#accept(socket, target));
    return link;
  }

  /** Stops all data between the member and the connections that this process has opened or will open. */
  async cut(pid: number): Promise<void> {
    this.#cutPid = pid;
    const ports = await portsOf(pid);
    for (const pair of this.#pairs) if (ports.has(pair[0].remotePort ?? 0)) for (const socket of pair) socket.pause();
  }

  /** Lets the data flow again. */
  heal(): void {
    this.#cutPid = undefined;
    for (const pair of this.#pairs) for (const socket of pair) socket.resume();
  }

  close(): void {
    this.#server.close();
    for (const pair of this.#pairs) for (const socket of pair) socket.destroy();
  }

  async #accept(client: Socket, port: number): Promise<void> {
    const member = connect(port, '127.0.0.1');
    const pair = [client, member] as const;
    this.#pairs.add(pair);
    for (const [from, to] of [pair, [member, client] as const]) {
      from.setNoDelay(true);
      from.on('data', (data) => void to.write(data));
      from.on('error', () => {});
      from.on('close', () => {
        this.#pairs.delete(pair);
        to.destroy();
      });
    }
    const isCut = this.#cutPid !== undefined && (await portsOf(this.#cutPid)).has(client.remotePort ?? 0);
    for (const socket of pair) isCut ? socket.pause() : socket.resume();
  }
}

/** Local TCP ports of a process. */
async function portsOf(pid: number): Promise<ReadonlySet<number>> {
  const files = await readdir(`/proc/${pid}/fd`).catch(() => []);
  const targets = await Promise.all(files.map((file) => readlink(`/proc/${pid}/fd/${file}`).catch(() => '')));
  const sockets = new Set(targets.map((target) => /^socket:\[(\d+)\]/.exec(target)?.[1]));
  const rows = (await readFile('/proc/net/tcp', 'utf8')).trim().split('\n').slice(1);
  const columns = rows.map((row) => row.trim().split(/\s+/));
  return new Set(columns.filter((row) => sockets.has(row[9])).map((row) => Number.parseInt(row[1]!.split(':')[1]!, 16)));
}
