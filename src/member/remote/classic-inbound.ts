import { limited } from '../../common/limited.ts';
import type { Logger } from '../../common/logger.ts';
import { type Frame, readBareBatch, readFrame, type WireBatch, type WireTarget } from '../wire/index.ts';
import type { Delivery } from './delivery.ts';
import type { InboundStreams } from './inbound.ts';
import type { KnownPeers } from './known-peers.ts';
import type { RemoteStats } from './stats.ts';
import { type IncomingHandlers, type IncomingStream, Status } from './transport.ts';

export interface ClassicInboundDeps {
  readonly delivery: Delivery;
  readonly peers: KnownPeers;
  readonly stats: RemoteStats;
  readonly logger: Logger;
  /** The address of this node that the peer uses for this reply. Undefined if the reply is not expected. */
  replyAddressOf(target: WireTarget): string | undefined;
  /** Called when the stream to such an address has ended. */
  onReplyAddressLost(address: string): void;
}

/**
 * Accepts streams of Kotlin nodes. Such a stream does not show who opened it. This node writes nothing to it and does not end it, not even after
 * a frame that it cannot read, because the Kotlin node would then lose all later messages to this address (kotlin.md §2). Only streams of C# and
 * Go members are ended.
 */
export class ClassicInbound implements InboundStreams {
  readonly #deps: ClassicInboundDeps;
  #count = 0;

  constructor(deps: ClassicInboundDeps) {
    this.#deps = deps;
  }

  get count(): number {
    return this.#count;
  }

  get callerIds(): readonly string[] {
    return new Array(this.#count).fill('');
  }

  readonly accept = (stream: IncomingStream): IncomingHandlers => {
    const { delivery, peers, stats } = this.#deps;
    const { from } = stream;
    // Each connection has another port.
    const host = from.slice(0, from.lastIndexOf(':'));
    const caller = peers.createAnonymousCaller(host);
    const resume = () => stream.resume();
    let replyAddress: string | undefined;
    this.#count++;
    stream.retain();
    return {
      onFrame: (bytes) => {
        stats.framesReceived++;
        stats.bytesReceived += bytes.length;
        const batch = readBatch(bytes);
        if (batch !== undefined && batch.typeNames.length > 0) {
          replyAddress ??= this.#replyAddressIn(batch);
          if (!delivery.deliver(batch, caller, resume)) stream.pause();
          return;
        }
        if (bytes.length === 0) return;
        stats.malformed++;
        if (isConnectRequest(bytes)) {
          const details = 'this port is for Kotlin nodes: C# and Go members need a membership of their own dialect';
          limited(this.#deps.logger, 'kotlin stream', host)?.warn({ from }, `ended the stream of a peer: ${details}`);
          stream.end({ code: Status.FAILED_PRECONDITION, details });
        } else
          limited(this.#deps.logger, 'kotlin stream', host)?.warn({ from, bytes: bytes.length }, 'skipped a frame that cannot be read');
      },
      onHalfClose: () => stream.end(),
      onClose: () => {
        this.#count--;
        peers.disconnected(caller);
        if (replyAddress !== undefined) this.#deps.onReplyAddressLost(replyAddress);
      },
    };
  };

  #replyAddressIn({ targets }: WireBatch): string | undefined {
    const reply = targets.find((target) => target !== undefined && target.requestId !== 0);
    return reply && this.#deps.replyAddressOf(reply);
  }

  /** Always 0, because the streams do not show who opened them. */
  receivedFrom(): number {
    return 0;
  }

  /** Does nothing: see above. */
  closeConnections(): void {}

  /** Does nothing, because a Kotlin node does not end its streams. */
  async disconnect(): Promise<void> {}
}

/** Returns undefined if the frame cannot be read. */
function readBatch(bytes: Uint8Array): WireBatch | undefined {
  try {
    return readBareBatch(bytes);
  } catch {
    return undefined;
  }
}

/** Whether a frame is the first frame of a C# or Go member. */
function isConnectRequest(bytes: Uint8Array): boolean {
  let frame: Frame;
  try {
    frame = readFrame(bytes);
  } catch {
    return false;
  }
  return frame.kind === 'connect-request';
}
