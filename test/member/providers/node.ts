import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { freePort } from '../../../src/kit/testkit/free-port.ts';
import { addressOf, type Member } from '../../../src/member/cluster/members/member.ts';
import type { ClusterProvider, ProviderStart } from '../../../src/member/cluster/members/provider.ts';

/** Answers connections at a member's address with its id, like the handshake of a node. */
class HandshakeServer {
  readonly port: number;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();

  private constructor(server: Server) {
    this.#server = server;
    this.port = (server.address() as AddressInfo).port;
    server.on('connection', (socket) => {
      this.#sockets.add(socket.on('error', () => {}).once('close', () => this.#sockets.delete(socket)));
    });
  }

  static async start(port: number, answer: () => string): Promise<HandshakeServer> {
    const server = createServer((socket) => socket.end(answer())).listen(port, '127.0.0.1');
    await once(server, 'listening');
    return new HandshakeServer(server);
  }

  async stop(): Promise<void> {
    if (!this.#server.listening) return;
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
    await once(this.#server, 'close');
  }
}

/** A member as a provider sees it. Records the calls of the provider, and listens at the member's address. */
export class TestNode {
  readonly self: Member;
  readonly provider: ClusterProvider;
  /** All member lists from the provider. */
  readonly lists: (readonly Member[])[] = [];
  /** All reasons passed to `onSelfLost`. */
  readonly lost: string[] = [];
  /** All reasons passed to `onRetry`. */
  readonly retries: string[] = [];
  /** The obstacle that came with the last list. */
  obstacle: string | undefined;
  /** What the platform does when the process has ended. */
  onCrash = async (): Promise<void> => {};
  readonly #cluster: string;
  readonly #handshakeServer: HandshakeServer;
  #joined = false;

  private constructor(cluster: string, self: Member, provider: ClusterProvider, server: HandshakeServer) {
    this.#cluster = cluster;
    this.self = self;
    this.provider = provider;
    this.#handshakeServer = server;
  }

  static async start(
    cluster: string,
    provider: (self: Member) => ClusterProvider,
    options: { readonly kinds?: readonly string[]; readonly port?: number } = {},
  ): Promise<TestNode> {
    const id = randomUUID().replaceAll('-', '');
    const { kinds = [] } = options;
    // A reserved port, so that no other process gets it after a crash of this node.
    const port = options.port || (await freePort());
    const server: HandshakeServer = await HandshakeServer.start(port, () => (node.#joined ? JSON.stringify({ id, kinds }) : ''));
    const self = { id, host: '127.0.0.1', port: server.port, kinds };
    const node = new TestNode(cluster, self, provider(self), server);
    return node;
  }

  get address(): string {
    return addressOf(this.self);
  }

  get port(): number {
    return this.self.port;
  }

  /** Ids of the last list, sorted. */
  get ids(): readonly string[] {
    return (this.lists.at(-1) ?? []).map((member) => member.id).sort();
  }

  /** @param examine see `ProviderStart` */
  async join(signal?: AbortSignal, examine: ProviderStart['examine'] = async () => {}): Promise<void> {
    this.#joined = true;
    await this.provider.startMember({ examine, ...this.#start }, signal);
  }

  async joinAsClient(signal?: AbortSignal): Promise<void> {
    await this.provider.startClient?.(this.#start, signal);
  }

  get #start(): ProviderStart {
    return {
      cluster: this.#cluster,
      self: this.self,
      onMembers: (members, obstacle) => {
        this.lists.push(members);
        this.obstacle = obstacle;
      },
      onSelfLost: (reason) => void this.lost.push(reason),
      onRetry: (reason) => void this.retries.push(reason),
    };
  }

  async leave(): Promise<void> {
    await this.provider.deregister();
    await this.crash();
  }

  /** Stops without deregistering. */
  async crash(): Promise<void> {
    await this.#handshakeServer.stop();
    await this.provider.close();
    await this.onCrash();
  }
}

/** Ids of nodes, in the order of `TestNode.ids`. */
export function idsOf(...nodes: readonly TestNode[]): readonly string[] {
  return nodes.map((node) => node.self.id).sort();
}
