import type { ActorSystem, PID } from '../actor/index.ts';

/** Published on the event stream when two activations of one identity were found. One of them is stopped. */
export class MultipleActivations {
  readonly identity: string;
  readonly kind: string;
  /** The activation that was not in the directory yet, or the one with the older state. */
  readonly stopped: PID;
  /** Undefined if only the saved state of the newer activation is known. */
  readonly kept: PID | undefined;

  constructor(identity: string, kind: string, stopped: PID, kept?: PID) {
    this.identity = identity;
    this.kind = kind;
    this.stopped = stopped;
    this.kept = kept;
  }
}

/** Publishes and logs the event. */
export function reportMultipleActivations(system: ActorSystem, event: MultipleActivations): void {
  const { identity, kind, stopped, kept } = event;
  const fields = { kind, identity, stopped: String(stopped), ...(kept === undefined ? {} : { kept: String(kept) }) };
  system.limited('multiple activations', fields.stopped)?.warn(fields, 'multiple activations of one identity: stopping one of them');
  system.eventStream.publish(event);
}
