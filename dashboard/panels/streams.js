import { formatCount } from '../format.js';
import { DeadLetters } from '../parts/dead-letters.js';
import { outagesOf } from '../parts/problems.js';
import { Table } from '../parts/table.js';
import { html } from '../preact.js';

/**
 * @import { StreamState } from '../../src/gateway/dashboard/gateway-state.ts'
 * @import { PanelProps } from '../app.js'
 */

/** @param {PanelProps} props */
export function Streams({ state }) {
  if (!state.streams) {
    return html`<p class="card empty">The gateway can call an actor for each message of a JetStream stream. Set <code>nats.url</code> and <code>streams</code> to use this.</p>`;
  }
  if (state.streams.length === 0) {
    return html`<p class="card empty">There are no streams. Set <code>streams</code> to call an actor for each message of a JetStream stream.</p>`;
  }
  const count = (/** @type {number | undefined} */ number) => (number === undefined ? 'not known' : formatCount(number));
  const outageOf = (/** @type {StreamState} */ { stream, durable }) =>
    outagesOf(state, 'stream').find(({ name }) => name === `${stream}/${durable}`)?.detail;
  const columns = [
    {
      title: 'Stream',
      cell: (/** @type {StreamState} */ row) => html`<code>${row.stream}</code><small>consumer ${row.durable}</small>
        ${outageOf(row) && html`<small class="problem">${outageOf(row)}</small>`}`,
    },
    { title: 'Pending', isNumber: true, cell: (/** @type {StreamState} */ { pending }) => count(pending) },
    { title: 'In progress', isNumber: true, cell: (/** @type {StreamState} */ { unacknowledged }) => count(unacknowledged) },
    { title: 'Acknowledged', isNumber: true, cell: (/** @type {StreamState} */ { acked }) => count(acked) },
    { title: 'Redelivered', isNumber: true, cell: (/** @type {StreamState} */ { redelivered }) => count(redelivered) },
    {
      title: 'Dead letters',
      isNumber: true,
      cell: (/** @type {StreamState} */ { deadLettered, deadLetterStream }) =>
        html`${count(deadLettered)}${
          deadLetterStream === undefined && html`<small>dropped: <code>streams[].deadLetter</code> is not set</small>`
        }`,
    },
  ];
  return html`
    <section class="card">
      <header><h2>Consumers</h2><p class="hint">acknowledged, redelivered and dead letters since the gateway started</p></header>
      <${Table} label="Streams" columns=${columns} rows=${state.streams} keyOf=${(/** @type {StreamState} */ row) => `${row.stream} ${row.durable}`}
        classOf=${(/** @type {StreamState} */ row) => (outageOf(row) ? 'down' : '')} />
    </section>
    <${DeadLetters} total=${state.deadLetters} />`;
}
