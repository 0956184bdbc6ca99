import { formatCount, formatErrors, formatRate, formatShare, formatTime } from '../format.js';
import { Filter } from '../parts/filter.js';
import { Obstacle, outagesOf } from '../parts/problems.js';
import { Table } from '../parts/table.js';
import { html, useState } from '../preact.js';
import { kindsByCalls, sum, summarize } from '../totals.js';

/**
 * @import { KindState } from '../../src/gateway/dashboard/gateway-state.ts'
 * @import { PanelProps } from '../app.js'
 */

/** @param {PanelProps} props */
export function Kinds({ state, history, setActor }) {
  const [text, setText] = useState('');
  if (state.kinds.length === 0) {
    return html`<section class="card">
      <p>No member hosts a kind yet.</p>
      ${state.memberships.map((membership) => html`<h3>${membership.name}</h3><${Obstacle} ...${{ state, membership }} />`)}
    </section>`;
  }
  const { seconds, calls } = history.last(60_000);
  const found = kindsByCalls(state).filter(({ kind, membership }) => `${kind} ${membership}`.toLowerCase().includes(text.toLowerCase()));
  const rows = found.map((kind) => {
    const own = calls.filter((call) => call.kind === kind.kind && call.to === kind.membership);
    const names = [kind.kind, kind.service, kind.service?.split('.').at(-1)];
    const program = outagesOf(state, 'program').find(({ name, membership }) => membership === kind.membership && names.includes(name));
    return { ...kind, outage: kind.outage ?? program?.detail, recent: summarize(own, seconds, state.durationBoundsMs) };
  });
  rows.sort((a, b) => Number(!a.outage) - Number(!b.outage));
  /** @typedef {(typeof rows)[number]} Row */
  const columns = [
    {
      title: 'Kind',
      cell: (/** @type {Row} */ { kind, service, outage }) => html`<a href="#find" onClick=${() => setActor({ kind, name: '' })}>${kind}</a>
        ${outage && html`<small class="problem">${outage}</small>`}
        ${service === undefined && html`<small>no schema: add its .proto file to <code>schemas</code> to call it with JSON</small>`}
        ${service !== undefined && service !== kind && html`<small>${service}</small>`}`,
    },
    {
      title: 'Cluster',
      cell: (/** @type {Row} */ { membership, offeredAs }) =>
        html`${membership}${Object.entries(offeredAs ?? {}).map(([from, name]) => html`<small>callable from ${from} as ${name}</small>`)}`,
    },
    { title: 'Members', isNumber: true, cell: (/** @type {Row} */ { members }) => formatCount(members.length) },
    { title: 'Active actors', cell: activationsOf },
    {
      title: 'Methods',
      cell: (/** @type {Row} */ { methods }) =>
        methods.length === 0
          ? '–'
          : html`<details><summary>${formatCount(methods.length)}</summary>${methods.map((method) => html`<code>${method}</code> `)}</details>`,
    },
    { title: 'Calls', isNumber: true, cell: (/** @type {Row} */ { recent }) => formatRate(recent.perSecond) },
    {
      title: 'Errors',
      isNumber: true,
      cell: (/** @type {Row} */ { recent }) =>
        recent.count ? html`${formatShare(recent.errorShare)}<small>${formatErrors(recent)}</small>` : '–',
    },
    { title: 'Median', isNumber: true, cell: (/** @type {Row} */ { recent }) => formatTime(recent.medianMs, state.durationBoundsMs) },
  ];
  return html`<section class="card">
    <header>
      <${Filter} label="Kind or cluster" ...${{ text, setText }} />
      <p class="hint">calls through this gateway in the last minute</p>
    </header>
    ${rows.length === 0 && html`<p class="empty">No kind matches.</p>`}
    <${Table} label="Kinds" columns=${columns} rows=${rows} keyOf=${(/** @type {Row} */ row) => `${row.membership} ${row.kind}`}
      classOf=${(/** @type {Row} */ { outage }) => (outage ? 'down' : '')} />
  </section>`;
}

/** @param {KindState} kind */
function activationsOf({ activations }) {
  if (!activations) return html`<span class="hint">not recorded</span>`;
  const counts = Object.entries(activations);
  return html`<details>
    <summary>${formatCount(sum(counts.map(([, count]) => count)))}</summary>
    ${counts.map(([address, count]) => html`<div><code>${address}</code> ${formatCount(count)}</div>`)}
  </details>`;
}
