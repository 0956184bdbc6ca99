import { useEffect, useState } from './preact.js';
import { GatewayError, requestJson } from './requests.js';
import { kindsByCalls } from './totals.js';

/**
 * @import { GatewayState, KindState } from '../src/gateway/dashboard/gateway-state.ts'
 *
 * Without a kind, the name is searched in all kinds.
 * @typedef {{ kind: string, name: string }} Actor
 *
 * Where an actor is in one cluster. `owner` is the member that decides where the actor runs.
 * @typedef {object} Placement
 * @property {string} kind
 * @property {string} membership
 * @property {string | null} [owner]
 * @property {{ address: string, id: string } | null} [pid]
 * @property {'OK' | 'UNKNOWN' | 'NOT_ACTIVE'} [status]
 * @property {string} [error]
 * @property {boolean} [isAsked] whether the members were asked, if that is possible without activating the actor
 */

const TYPING_MS = 400;
const REPEAT_MS = 2000;
/** How many kinds are searched at once. */
export const MAX_SEARCHED = 20;
/** With these lookups, the members tell whether an actor is active. Others can only activate it. */
const LOOKUPS_TO_ASK = ['partition-identity', 'spawn'];

/**
 * Where an actor is, in each cluster that hosts its kind. Does not activate it. Kinds with many calls come first.
 * @param {Actor} actor @param {GatewayState | undefined} state
 */
export function usePlacements({ kind, name }, state) {
  const [placements, setPlacements] = useState(/** @type {readonly Placement[]} */ ([]));
  const kinds = state?.kinds.filter((each) => (kind === '' ? each.members.length > 0 : each.kind === kind)) ?? [];
  useEffect(() => {
    setPlacements([]);
    if (!state || name === '') return;
    const searched = kindsByCalls({ ...state, kinds }).slice(0, MAX_SEARCHED);
    const isOneKind = searched.every((each) => each.kind === searched[0]?.kind);
    const stop = new AbortController();
    /** @type {ReturnType<typeof setTimeout>} */
    let timer;
    // Only the first request for one kind asks the members, because it takes time there. Others read what the gateway knows.
    const look = async (/** @type {readonly Placement[]} */ earlier) => {
      const query = isOneKind && earlier.length === 0 ? '?peek' : '';
      const found = await Promise.all(
        searched.map(async (each, index) => {
          const placement = await find(each, name, query, stop.signal);
          const { pid, status } = earlier[index] ?? placement;
          return { ...placement, isAsked: isOneKind, ...(placement.status === 'UNKNOWN' && { pid, status }) };
        }),
      );
      if (stop.signal.aborted) return;
      setPlacements(found);
      timer = setTimeout(() => void look(found), REPEAT_MS);
    };
    timer = setTimeout(() => void look([]), TYPING_MS);
    return () => {
      stop.abort();
      clearTimeout(timer);
    };
  }, [kind, name, JSON.stringify(kinds.map((each) => [each.kind, each.membership]))]);
  return placements;
}

/** Why it is not known whether an actor is active. @param {Placement} placement @param {GatewayState} state */
export function whyUnknown({ membership, isAsked }, { memberships }) {
  const { lookup = '' } = memberships.find(({ name }) => name === membership) ?? {};
  if (!LOOKUPS_TO_ASK.includes(lookup)) {
    return 'The actor may be active, but this gateway has not called it. The members of this cluster cannot be asked without activating the actor.';
  }
  return isAsked ? 'The members did not reply.' : 'This gateway has not called the actor. Choose its kind to ask the members.';
}

/** @param {KindState} target @param {string} name @param {string} query @param {AbortSignal} signal @returns {Promise<Placement>} */
async function find({ kind, membership }, name, query, signal) {
  // Browsers remove the segments `.` and `..` from a path, so the name is in a header.
  const headers = { 'grain-identity-escaped': encodeURIComponent(name), 'grain-membership': membership };
  try {
    return { ...(await requestJson(`v1/grains/${encodeURIComponent(kind)}/_${query}`, { headers, signal })), kind, membership };
  } catch (error) {
    return { kind, membership, error: error instanceof GatewayError ? error.message : 'The gateway does not respond.' };
  }
}
