import { limited } from '../../common/limited.ts';
import type { Logger } from '../../common/logger.ts';
import { until } from '../../common/waiting.ts';
import { DISCONNECT_REQUEST, encodeConnectResponse, type Frame, readFrame, type WireForm } from '../wire/index.ts';
import { ClientEndpoint } from './client-endpoint.ts';
import type { Clients } from './clients.ts';
import type { Delivery } from './delivery.ts';
import type { Caller, KnownPeers } from './known-peers.ts';
import type { RemoteStats } from './stats.ts';
import { type IncomingHandlers, type IncomingStream, Status } from './transport.ts';

export interface InboundDeps {
  readonly memberId: string;
  readonly delivery: Delivery;
  readonly peers: KnownPeers;
  readonly clients: Clients;
  readonly stats: RemoteStats;
  readonly logger: Logger;
  /** How long a peer may take to send its ConnectRequest, in ms. */
  readonly handshakeTimeoutMs: number;
  /** Called when the block list of a peer contains this node. */
  onBlocked(caller: Caller): void;
  /** Called when the block list of a member contains the member itself. */
  onSelfBlocked(caller: Caller): void;
  /** Called when the peer with this address has connected. */
  onConnected(address: string): void;
  /** Reports the wire form of a peer. Called for every batch. */
  onForm(memberId: string, address: string, form: WireForm): void;
}

/** The streams that peers have opened to this node. */
export interface InboundStreams {
  /** Number of open streams. */
  readonly count: number;
  /** The member id of the peer at the other end of each open stream. Empty if it is unknown. */
  readonly callerIds: readonly string[];
  accept(stream: IncomingStream): IncomingHandlers;
  /** Number of bytes received from a member over the connections that are open now. */
  receivedFrom(address: string): number;
  /** Closes the connections of a peer. */
  closeConnections(address: string): void;
  /** Tells the peers that this node shuts down, and waits until they have ended their streams, at most for `limitMs`. */
  disconnect(limitMs: number): Promise<void>;
}

/**
 * Accepts streams of C# and Go nodes. A stream begins with the peer's ConnectRequest. This node replies immediately, because C# waits
 * without a time limit and cannot shut down while it waits (remote.md §0.3 rule 8). Then the peer sends batches. This node writes only a
 * DisconnectRequest when it shuts down. A client that does not listen also receives its messages on this stream.
 */
export class Inbound implements InboundStreams {
  readonly #deps: InboundDeps;
  /** Open streams with their callers. The caller is undefined before the handshake. */
  readonly #streams = new Map<IncomingStream, Caller | undefined>();
  #closing = false;

  constructor(deps: InboundDeps) {
    this.#deps = deps;
  }

  get count(): number {
    return this.#streams.size;
  }

  get callerIds(): readonly string[] {
    return Array.from(this.#streams.values(), (caller) => caller?.memberId ?? '');
  }

  readonly accept = (stream: IncomingStream): IncomingHandlers => {
    const { stats, delivery, clients, peers } = this.#deps;
    let caller: Caller | undefined;
    let client: ClientEndpoint | undefined;
    const handshakeTimer = setTimeout(
      () => stream.end({ code: Status.FAILED_PRECONDITION, details: 'no ConnectRequest' }),
      this.#deps.handshakeTimeoutMs,
    ).unref();
    const refuse = (code: number, details: string) => {
      stats.malformed++;
      const peer = caller?.address ?? stream.from;
      limited(this.#deps.logger, 'inbound stream', peer)?.warn({ peer, details }, 'ended the stream of a peer');
      stream.end({ code, details });
    };
    const resume = () => stream.resume();
    this.#streams.set(stream, undefined);
    return {
      isMember: () => caller?.isMember === true,
      onFrame: (bytes) => {
        stats.framesReceived++;
        stats.bytesReceived += bytes.length;
        let frame: Frame;
        try {
          frame = readFrame(bytes);
        } catch (error) {
          refuse(Status.INTERNAL, (error as Error).message);
          return;
        }
        if (caller !== undefined) {
          if (frame.kind === 'batch') {
            const { form } = frame.batch;
            if (form !== undefined && caller.isKnown) this.#deps.onForm(caller.memberId, caller.address, form);
            if (!delivery.deliver(frame.batch, caller, resume)) stream.pause();
          } else stats.malformed++;
        } else if (frame.kind === 'connect-request') {
          const { memberId, address, blockList } = frame.request;
          clearTimeout(handshakeTimer);
          if (address === undefined) client = this.#acceptClient(stream, memberId);
          caller = peers.createCaller(memberId, address ?? client?.address ?? '');
          caller.userAgent = stream.userAgent ?? '';
          if (this.#streams.has(stream)) this.#streams.set(stream, caller);
          else peers.disconnected(caller);
          if (address !== undefined) this.#acceptNode(stream, caller, blockList);
        } else if (frame.kind !== 'batch' || frame.batch.bounds.length > 0) {
          // An empty batch is allowed, because peers use it to find out the wire form of this node (remote.md §10.4).
          refuse(Status.FAILED_PRECONDITION, 'expected a ConnectRequest');
        }
      },
      onHalfClose: () => stream.end(),
      onClose: () => {
        clearTimeout(handshakeTimer);
        this.#streams.delete(stream);
        if (caller !== undefined) peers.disconnected(caller);
        if (client !== undefined) clients.disconnect(client);
      },
    };
  };

  #acceptNode(stream: IncomingStream, caller: Caller, blockList: readonly string[]): void {
    if (this.#closing) {
      stream.end({ code: Status.UNAVAILABLE, details: 'shutting down' });
      return;
    }
    const { memberId, peers, onForm, onBlocked, onSelfBlocked, onConnected } = this.#deps;
    if (blockList.length > 0 && caller.isKnown) onForm(caller.memberId, caller.address, 'S');
    stream.write(encodeConnectResponse(memberId));
    onConnected(caller.address);
    // All other ids in the block list are ignored, because newer Go blocks every member that ever left, and sometimes healthy members (go-s.md
    // §8.10).
    if (blockList.includes(memberId)) onBlocked(caller);
    if (blockList.includes(caller.memberId)) peers.whenKnown(caller, 0, () => onSelfBlocked(caller));
  }

  #acceptClient(stream: IncomingStream, memberId: string): ClientEndpoint | undefined {
    if (this.#closing) {
      stream.end({ code: Status.UNAVAILABLE, details: 'shutting down' });
      return undefined;
    }
    const client = this.#deps.clients.connect(memberId, stream);
    if (client instanceof ClientEndpoint) {
      stream.write(encodeConnectResponse(this.#deps.memberId));
      return client;
    }
    stream.end(client);
    return undefined;
  }

  receivedFrom(address: string): number {
    let bytes = 0;
    for (const [stream, caller] of this.#streams) if (caller?.isKnown && caller.address === address) bytes += stream.received();
    return bytes;
  }

  /** Ending the streams is not enough, because C# would open the next stream on the same dead connection. */
  closeConnections(address: string): void {
    for (const [stream, caller] of this.#streams) if (caller?.address === address) stream.closeConnection();
  }

  /** Without a DisconnectRequest, Go loses all later messages. */
  async disconnect(limitMs: number): Promise<void> {
    this.#closing = true;
    for (const stream of this.#streams.keys()) stream.write(DISCONNECT_REQUEST);
    await until(() => this.count === 0, limitMs);
  }
}
