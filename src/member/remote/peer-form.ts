import { makeRoom } from '../../common/make-room.ts';
import { FORM_PROBE, type WireForm } from '../wire/index.ts';
import { type Connection, Status } from './transport.ts';

/** Format of Go's member ids. Only Go nodes can use either wire form, depending on their version. */
export const GO_MEMBER_ID = /^[2-9A-HJ-NP-Za-km-z]{22}$/;
const MAX_REMEMBERED = 4096;

/**
 * The wire form that each peer reads (remote.md §10.3, §10.4). Stored by member id, never by address: a process keeps its id, but another
 * process can take over its address.
 */
export class PeerForms {
  /** Ids of the peers that have ended a stream with an exception. Old C# nodes do so for each batch of form S (remote.md §10.5). */
  readonly doubted = new Set<string>();
  readonly #fixed: WireForm | undefined;
  readonly #learnt = new Map<string, WireForm>();

  /** @param fixed the form of all peers, or undefined to detect the form of each peer */
  constructor(fixed: WireForm | undefined) {
    this.#fixed = fixed;
  }

  /**
   * Stores the form that a peer used on a stream that it opened. Message targets show the form, and only peers of form S send a block list.
   * Returns true if the stored form has changed. In this case, earlier frames to the peer may have the wrong form.
   */
  learn(memberId: string, form: WireForm): boolean {
    if (memberId === '' || this.#fixed !== undefined || this.#learnt.get(memberId) === form) return false;
    makeRoom(this.#learnt, MAX_REMEMBERED);
    this.#learnt.set(memberId, form);
    return true;
  }

  doubt(memberId: string): void {
    if (GO_MEMBER_ID.test(memberId)) return;
    makeRoom(this.doubted, MAX_REMEMBERED);
    this.doubted.add(memberId);
  }

  /** Removes a form that turned out to be wrong. */
  forget(memberId: string): void {
    this.#learnt.delete(memberId);
  }

  /** Returns the form of a peer, or undefined if a probe is needed. */
  known(memberId: string): WireForm | undefined {
    if (this.#fixed !== undefined) return this.#fixed;
    return this.#learnt.get(memberId) ?? (GO_MEMBER_ID.test(memberId) ? undefined : 'S');
  }

  /**
   * Opens a second stream to a Go node and sends an S batch without messages. A node of form P cannot parse it and ends the stream with
   * status 13, a node of form S with status 0. Returns undefined after any other status. Try again later then.
   */
  async probe(memberId: string, connection: Connection): Promise<WireForm | undefined> {
    const form = await new Promise<WireForm | undefined>((resolve) => {
      const stream = connection.open({
        onFrame() {},
        onEnd: ({ code }) => resolve(formByStatus(code)),
      });
      stream.write(FORM_PROBE, () => stream.end());
    });
    if (form !== undefined) this.learn(memberId, form);
    return form;
  }
}

function formByStatus(code: number): WireForm | undefined {
  if (code === Status.INTERNAL) return 'P';
  return code === Status.OK ? 'S' : undefined;
}
