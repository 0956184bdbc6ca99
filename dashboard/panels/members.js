import { formatBytes, formatDuration, plural } from '../format.js';
import { byAddress, statusOf } from '../parts/member-status.js';
import { languageOf } from '../parts/names.js';
import { Obstacle } from '../parts/problems.js';
import { Table } from '../parts/table.js';
import { html } from '../preact.js';

/**
 * @import { GatewayState, MembershipState, MemberState } from '../../src/gateway/dashboard/gateway-state.ts'
 * @import { PanelProps } from '../app.js'
 */

/** If more members have no problems, they are folded. */
const MANY = 20;
const MANY_KINDS = 5;

/** @param {PanelProps} props */
export function Members({ state }) {
  return html`
    ${state.memberships.map((membership) => html`<${Membership} key=${membership.name} ...${{ membership, state }} />`)}
    <p class="hint">This page calls each cluster by its name in <code>memberships</code> of the configuration.</p>`;
}

/** @param {{ membership: MembershipState, state: GatewayState }} props */
function Membership({ membership, state }) {
  const { name, dialect, cluster, role, ready, detail, members } = membership;
  const addressOf = new Map(members.map((member) => [member.id, member.address]));
  // Members also list kinds of Proto.Actor itself.
  const known = new Set(state.kinds.filter((kind) => kind.membership === name && kind.members.length > 0).map(({ kind }) => kind));
  const sorted = byAddress(members);
  const fine = sorted.filter((member) => statusOf(member) === 'fine');
  const others = sorted.filter((member) => statusOf(member) !== 'fine');
  const table = (/** @type {readonly MemberState[]} */ rows) =>
    html`<${Table} label=${`Members of ${name}`} columns=${columns} rows=${rows} keyOf=${(/** @type {MemberState} */ { id }) => id} classOf=${statusOf} />`;
  const columns = [
    {
      title: 'Member',
      cell: (/** @type {MemberState} */ member) =>
        html`<code>${member.address}</code>${member.self && html` <span class="tag">this gateway</span>`}<small title="id">${member.id}</small>`,
    },
    { title: 'Status', cell: (/** @type {MemberState} */ member) => html`<${Status} ...${{ member, at: state.at, addressOf }} />` },
    { title: 'Kinds', cell: (/** @type {MemberState} */ member) => kindsOf(member, known) },
    {
      title: 'Last gossip',
      isNumber: true,
      cell: (/** @type {MemberState} */ { gossipAgeMs }) => (gossipAgeMs === undefined ? '–' : `${formatDuration(gossipAgeMs)} ago`),
    },
  ];
  return html`<section class="card" aria-label=${name}>
    <header><h2>${name} <span class="tag">${languageOf(dialect)}</span></h2><p class="hint">${plural(members.filter(({ lostAt }) => lostAt === undefined).length, 'member')}</p></header>
    <dl class="facts">
      <dt>Name in Proto.Actor</dt><dd>${cluster}</dd>
      ${ready && html`<dt>This gateway</dt><dd>${detail}</dd>`}
    </dl>
    <${Obstacle} ...${{ state, membership }} />
    ${members.length > 0 && fine.length <= MANY && table([...others, ...fine])}
    ${others.length > 0 && fine.length > MANY && table(others)}
    ${fine.length > MANY && html`<details><summary>${plural(fine.length, 'member')} without problems</summary>${table(fine)}</details>`}
    ${role === 'client' && html`<p class="hint">A client receives no gossip. So the gossip, the member lists and the blocks of the members are not known.</p>`}
  </section>`;
}

/** @param {{ member: MemberState, at: number, addressOf: Map<string, string> }} props */
function Status({ member, at, addressOf }) {
  const status = statusOf(member);
  const text = {
    lost: `last seen ${formatDuration(at - (member.lostAt ?? at))} ago`,
    blocked: `blocked by ${member.blockedBy?.map((id) => addressOf.get(id) ?? id).join(', ')}: restart it`,
    silent: 'does not reply',
    differs: 'has another member list',
    fine: 'fine',
  }[status];
  return html`<span class="status ${status}">${text}</span>${
    member.waitingBytes > 0 && html`<small>${formatBytes(member.waitingBytes)} wait to be sent to it</small>`
  }`;
}

/** @param {MemberState} member @param {ReadonlySet<string>} known */
function kindsOf({ kinds, offeredKinds }, known) {
  const own = kinds.filter((kind) => known.has(kind));
  if (own.length + offeredKinds.length === 0) return 'none';
  const names = own.join(', ');
  return html`${own.length > MANY_KINDS ? html`<details><summary>${plural(own.length, 'kind')}</summary>${names}</details>` : names}${offeredKinds.length > 0 && html`<small>from other clusters: ${offeredKinds.join(', ')}</small>`}`;
}
