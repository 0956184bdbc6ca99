import { until } from '../../../common/waiting.ts';

/** Maximum wait, in quiet periods. A peer that keeps sending must not delay a shutdown beyond `limits.drainTimeout`, 10 s. */
const MAX_PERIODS = 4;

/**
 * Waits until no frames have arrived for `quietMs`, but at most four times as long. Peers that still send have not yet noticed that this
 * member left. If this member closed its port now, they would log a connection error.
 *
 * @param received returns the number of frames received so far
 * @param isAlone returns true if there are no such peers: the wait then ends at once
 */
export function untilQuiet(received: () => number, quietMs: number, isAlone: () => boolean): Promise<void> {
  let count = received();
  let quietSince = performance.now();
  const isQuiet = () => {
    const now = performance.now();
    if (received() !== count) quietSince = now;
    count = received();
    return now - quietSince >= quietMs;
  };
  return until(() => isAlone() || isQuiet(), MAX_PERIODS * quietMs);
}
