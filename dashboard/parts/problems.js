import { html } from '../preact.js';

/**
 * @import { GatewayState, MembershipState } from '../../src/gateway/dashboard/gateway-state.ts'
 * @import { CheckResult } from '../../src/gateway/doctor/check.ts'
 */

const ORDER = /** @type {const} */ (['error', 'warning', 'info', 'skipped', 'ok']);

/** What somebody should repair: errors first, then warnings. @param {GatewayState} state */
export function problemsOf({ findings }) {
  return byStatus(findings?.checks ?? []).filter(({ status }) => status === 'error' || status === 'warning');
}

/** The kinds, stores, programs and streams that are not available. @param {GatewayState} state @param {string} [only] one type */
export function outagesOf({ readiness: { dependencies = [] } }, only) {
  return dependencies.filter(({ type, ready }) => !ready && type === (only ?? type));
}

/** @param {readonly CheckResult[]} checks */
export function byStatus(checks) {
  return [...checks].sort((a, b) => ORDER.indexOf(a.status) - ORDER.indexOf(b.status));
}

/**
 * Why the actors of a cluster cannot be called, and what to do. Empty if nothing is wrong.
 * @param {{ state: GatewayState, membership: MembershipState }} props
 */
export function Obstacle({ state, membership: { name, ready, detail } }) {
  if (ready) return null;
  const remedies = problemsOf(state).filter((problem) => problem.membership === name);
  return html`
    <p class="problem">${detail}</p>
    ${remedies.map(({ title, remedy }) => html`<p>${title}: ${remedy}</p>`)}`;
}
