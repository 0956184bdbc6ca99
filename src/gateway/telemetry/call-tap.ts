import { Listeners } from '../../common/listeners.ts';
import type { ActorTarget, ContentType } from '../api/cluster-client.ts';
import type { OutcomeCode } from './call-counts.ts';

/** The parts of a call that `tappedNames` reads. */
export interface ShownCall {
  readonly kind?: string;
  readonly identity?: string;
  readonly method?: string | undefined;
  readonly topic?: string;
  readonly actor?: ActorTarget;
  readonly body?: Uint8Array;
  readonly contentType?: ContentType;
}

/** The parts of a call that viewers see, besides its result. */
export interface TappedNames {
  /** The subject of the message. Absent if the call did not come over NATS. */
  readonly subject?: string;
  readonly kind?: string;
  readonly identity?: string;
  readonly method?: string;
  /** Instead of a kind: the topic, or the id of the actor. */
  readonly topic?: string;
  readonly actor?: string;
  /** The beginning of the body. In base64 if it is not JSON. */
  readonly body?: string;
}

/** A call that has ended. */
export interface TappedCall extends TappedNames {
  /** When the call began, in ms since 1970. */
  readonly at: number;
  /** `nats`, `http`, `stream`, or the name of the membership of the caller. */
  readonly from: string;
  readonly code: OutcomeCode;
  readonly ms: number;
}

/** Maximum size of a body that viewers see. */
const MAX_BODY_BYTES = 1024;

/** Shows the calls of a gateway to viewers, while there are any. */
export class CallTap {
  readonly #viewers = new Listeners<[call: TappedCall]>();

  /** Whether anybody wants to see the calls. */
  get isOpen(): boolean {
    return this.#viewers.size > 0;
  }

  /** Passes each call to the viewer, if the call began after this. The returned function ends it. */
  open(viewer: (call: TappedCall) => void): () => void {
    return this.#viewers.add(viewer);
  }

  show(call: TappedCall): void {
    this.#viewers.emit(call);
  }
}

/**
 * Returns no reference to the call, because its body can be large.
 * @param call undefined if it was not read
 */
export function tappedNames(call: ShownCall | undefined, subject: string | undefined): TappedNames {
  const { kind, identity, method, topic, actor, body, contentType } = call ?? {};
  const names = { subject, kind, identity, method, topic, actor: actor?.id, body: body && startOf(body, contentType) };
  return Object.fromEntries(Object.entries(names).filter(([, value]) => value !== undefined));
}

function startOf(body: Uint8Array, contentType: ContentType | undefined): string {
  const start = Buffer.from(body.buffer, body.byteOffset, Math.min(body.length, MAX_BODY_BYTES));
  return start.toString(contentType === 'application/json' ? 'utf8' : 'base64') + (body.length > MAX_BODY_BYTES ? '…' : '');
}
