import { ProtogateError } from '../../common/errors.ts';
import { type ClusterInit, type GrainError, toGrainError } from '../cluster/index.ts';
import { MultipleActivations, reportMultipleActivations } from '../dialects/index.ts';
import { nameOf } from './state-key.ts';

/** After these errors the stored state is unchanged. After any other error it may have changed. */
const STATE_UNCHANGED = new Set(['TOO_LARGE', 'BAD_REQUEST']);

/** Published on the event stream if a store has not confirmed a change. */
export class SaveFailed {
  readonly kind: string;
  /** See `spaceOf`. 0 for a deletion. */
  readonly bytes: number;

  constructor(kind: string, bytes: number) {
    this.kind = kind;
    this.bytes = bytes;
  }
}

/**
 * Executes the changes that one activation makes in a store. If its memory may be outdated after an error, the activation ends, and the next message
 * creates a new one from the stored state.
 */
export class ExclusiveSaves {
  readonly #init: ClusterInit;
  #isSaving = false;
  /** Why this activation ends. */
  #failure: GrainError | undefined;

  constructor(init: ClusterInit) {
    this.#init = init;
  }

  /** Rejects with a GrainError. Its `reason` is the code of the error, and its metadata `retryable` is `true` or `false`. */
  async run(change: () => Promise<void>, bytes = 0): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure;
    // The second change would undo the first one, and the store could not detect this.
    if (this.#isSaving)
      throw toGrainError(
        new ProtogateError(
          'BAD_REQUEST',
          `the state of ${nameOf(this.#init)} is being saved already: await each change. Methods that change it must not be \`reentrant\``,
        ),
      );
    this.#isSaving = true;
    try {
      await change();
    } catch (thrown) {
      const error = toGrainError(thrown);
      if (!STATE_UNCHANGED.has(error.reason)) this.#endActivation(error, bytes);
      throw error;
    } finally {
      this.#isSaving = false;
    }
  }

  #endActivation(error: GrainError, bytes: number): void {
    const { cluster, identity, kind, self } = this.#init;
    this.#failure = error;
    if (error.reason === 'STATE_CONFLICT') reportMultipleActivations(cluster.system, new MultipleActivations(identity, kind, self));
    else cluster.system.eventStream.publish(new SaveFailed(kind, bytes));
    cluster.system.root.stop(self);
  }
}
