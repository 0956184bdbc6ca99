import { whyUnknown } from '../placements.js';
import { html } from '../preact.js';
import { languageOf } from './names.js';
import { Obstacle } from './problems.js';
import { Ring } from './ring.js';

/**
 * @import { GatewayState, MembershipState } from '../../src/gateway/dashboard/gateway-state.ts'
 * @import { Actor, Placement } from '../placements.js'
 */

/** With more clusters, their rings are smaller. */
const MAX_LARGE = 3;

/**
 * All clusters side by side, and where the actor with the typed name is.
 * @param {{ state: GatewayState, actor: Actor, setActor: (actor: Actor) => void, placements: readonly Placement[], isSearched: boolean }} props
 */
export function Clusters({ state, actor, setActor, placements, isSearched }) {
  const kinds = [...new Set(state.kinds.flatMap(({ kind, members }) => (members.length > 0 ? kind : [])))].sort();
  const isCompact = state.memberships.length > MAX_LARGE;
  return html`<section class="card" aria-labelledby="clusters">
    <header>
      <h2 id="clusters">Clusters</h2>
      <form class="finder" role="search" onSubmit=${(/** @type {Event} */ event) => event.preventDefault()}>
        <label>Kind
          <select value=${actor.kind} onChange=${(/** @type {any} */ { target }) => setActor({ ...actor, kind: target.value })}>
            <option value="">${kinds.length > 0 ? 'all kinds' : 'no kinds yet'}</option>
            ${actor.kind === '' || kinds.includes(actor.kind) || html`<option value=${actor.kind}>${actor.kind}</option>`}
            ${kinds.map((kind) => html`<option value=${kind}>${kind}</option>`)}
          </select>
        </label>
        <label>Name
          <input type="search" placeholder="4711" autocomplete="off" spellcheck=${false} value=${actor.name}
            onInput=${(/** @type {any} */ { target }) => setActor({ ...actor, name: target.value })} />
        </label>
      </form>
    </header>
    ${actor.name && kinds.length === 0 && html`<p role="status">There is no actor to find, because no member hosts a kind yet.</p>`}
    ${isSearched && placements.length === 0 && html`<p role="status">This gateway has called no actor with this name. Choose a kind to see the owner of the name.</p>`}
    <div class="clusters ${isCompact && 'compact'} ${actor.name && 'searching'}">
      ${state.memberships.map((membership) => {
        const found = placements.filter((each) => each.membership === membership.name);
        const placement = found.find(({ pid }) => pid) ?? found[0];
        return html`<${Cluster} key=${membership.name} ...${{ state, membership, actor, placement, isCompact }} />`;
      })}
    </div>
    ${actor.name && html`<p class="hint">The owner of a name is the member that decides where the actor runs. This can be another member. Looking for an actor does not activate it.</p>`}
  </section>`;
}

/** @param {{ state: GatewayState, membership: MembershipState, actor: Actor, placement?: Placement, isCompact: boolean }} props */
function Cluster({ state, membership, actor, placement, isCompact }) {
  return html`<section class="cluster" aria-label=${membership.name}>
    <h3>${membership.name} <span class="tag">${languageOf(membership.dialect)}</span></h3>
    <${Ring} ...${{ membership, placement, isCompact }} name=${actor.name} />
    <div class="placement" aria-live="polite">
      <${Obstacle} ...${{ state, membership }} />
      ${placement && html`<${PlacementText} ...${{ placement, state }} />`}
    </div>
  </section>`;
}

/** @param {{ placement: Placement, state: GatewayState }} props */
function PlacementText({ placement, state }) {
  const { kind, owner, pid, status, error } = placement;
  if (error) return html`<p class="problem">${error}</p>`;
  return html`<p class="hint">${kind}</p>
  <dl>
    <dt><i class="mark owner" />Owner of the name</dt>
    <dd>${owner ?? 'not known'}</dd>
    <dt><i class="mark host" />Active on</dt>
    <dd>${pid?.address ?? (status === 'NOT_ACTIVE' ? 'no member; the next call activates the actor' : 'not known')}</dd>
  </dl>
  ${status === 'UNKNOWN' && html`<p class="hint">${whyUnknown(placement, state)}</p>`}`;
}
