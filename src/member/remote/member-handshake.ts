import { encodeConnectRequest, type Frame, readFrame } from '../wire/index.ts';
import type { Handshake, HandshakeEvents } from './handshake.ts';
import type { PeerForms } from './peer-form.ts';
import type { RemoteStats } from './stats.ts';
import { type Connection, Status } from './transport.ts';

/** The handshake since 1.0: the first frame of the stream is a ConnectRequest, and the peer replies with its member id (remote.md §3.2). */
export class MemberHandshake implements Handshake {
  readonly identifiesPeer = true;
  readonly #self: { readonly memberId: string; readonly address: string };
  readonly #forms: PeerForms;
  readonly #stats: RemoteStats;

  constructor(self: { readonly memberId: string; readonly address: string }, forms: PeerForms, stats: RemoteStats) {
    this.#self = self;
    this.#forms = forms;
    this.#stats = stats;
  }

  start(_address: string, connection: Connection, events: HandshakeEvents): void {
    let memberId: string | undefined;
    const stream = connection.open({
      onFrame: (bytes) => {
        let frame: Frame;
        try {
          frame = readFrame(bytes);
        } catch (error) {
          this.#stats.malformed++;
          events.onLost({ code: Status.INTERNAL, details: (error as Error).message });
          return;
        }
        // A normal shutdown, although C# ends the stream with an error right after the DisconnectRequest (remote.md §3.4).
        if (frame.kind === 'disconnect') events.onLeaving();
        // A peer must send its messages on the stream that the peer has opened (remote.md §3.1).
        else if (memberId !== undefined) this.#stats.malformed++;
        else if (frame.kind !== 'connect-response')
          events.onLost({ code: Status.INTERNAL, details: `expected a ConnectResponse, got ${frame.kind}` });
        else {
          memberId = frame.response.memberId;
          events.onReply(frame.response);
          if (!frame.response.blocked) void this.#detectForm(memberId, connection, events);
        }
      },
      onEnd: (status) => {
        // The peer could not parse a frame. Perhaps it uses the other wire form, so probe again.
        if (status.code === Status.INTERNAL && memberId !== undefined) this.#forms.forget(memberId);
        if (status.code === Status.UNKNOWN && memberId !== undefined) this.#forms.doubt(memberId);
        events.onLost(status);
      },
    });
    events.onOpened(stream);
    stream.write(encodeConnectRequest(this.#self.memberId, this.#self.address), () => {});
  }

  async #detectForm(memberId: string, connection: Connection, events: HandshakeEvents): Promise<void> {
    const form = this.#forms.known(memberId) ?? (await this.#forms.probe(memberId, connection));
    if (form !== undefined) events.onReady(form);
    else events.onLost({ code: Status.UNAVAILABLE, details: 'the probe for its wire form was inconclusive' });
  }
}
