import { formatCount, formatErrors, formatRate, formatShare, formatTime, plural } from '../format.js';
import { Clusters } from '../parts/clusters.js';
import { CallFlow } from '../parts/flow.js';
import { callName } from '../parts/names.js';
import { outagesOf, problemsOf } from '../parts/problems.js';
import { Sparkline } from '../parts/sparkline.js';
import { html } from '../preact.js';
import { groupBy, summarize } from '../totals.js';

/**
 * @import { GatewayState } from '../../src/gateway/dashboard/gateway-state.ts'
 * @import { PanelProps } from '../app.js'
 * @import { Child } from '../preact.js'
 * @import { Change, Summary } from '../totals.js'
 */

const RECENT_MS = 10_000;
const TOP = 5;

/** @param {PanelProps} props */
export function Overview(props) {
  const { state, history } = props;
  const recent = history.last(RECENT_MS);
  const lastMinute = history.last(60_000);
  return html`
    <${Attention} state=${state} />
    <${Figures} ...${{ state, recent }} rates=${history.rates} />
    <${Clusters} ...${props} />
    <${CallFlow} ...${{ state, recent, lastMinute }} />
    <${TopMethods} ...${{ state, lastMinute }} />`;
}

/** What an operator should look at first. Empty if everything is fine. @param {{ state: GatewayState }} props */
function Attention({ state }) {
  const { draining, nats } = state.readiness;
  // PG404 repeats the outages, but it can be half a minute old.
  const findings = problemsOf(state).filter(({ code }) => code !== 'PG404');
  const outages = [
    draining && 'The gateway is shutting down.',
    ...state.memberships.filter(({ ready }) => !ready).map(({ name, detail }) => `${name}: ${detail}`),
    nats && !nats.ready && !nats.waitsForStreams && `NATS: ${nats.detail}`,
    ...outagesOf(state).map(({ type, name, detail }) => `${type} ${name}: ${detail}`),
  ].filter(Boolean);
  if (outages.length + findings.length === 0) return null;
  const isWarning = outages.length === 0 && findings[0]?.status === 'warning';
  return html`<section class="card attention ${isWarning && 'warning'}" aria-label=${isWarning ? 'Warnings' : 'Problems'}>
    <ul>
      ${outages.map((outage) => html`<li class="status error">${outage}</li>`)}
      ${findings.slice(0, 3).map(({ status, title }) => html`<li class="status ${status}"><a href="#findings">${title}</a></li>`)}
      ${findings.length > 3 && html`<li><a href="#findings">${plural(findings.length - 3, 'more problem')}</a></li>`}
    </ul>
  </section>`;
}

/** @param {{ state: GatewayState, recent: Change, rates: readonly { perSecond: number }[] }} props */
function Figures({ state, recent, rates }) {
  const { inFlight, eventLoopDelayMs } = state.process;
  const summary = summarize(recent.calls, recent.seconds, state.durationBoundsMs);
  const { count, perSecond, errorShare, medianMs, slowMs } = summary;
  const isLate = eventLoopDelayMs > 100;
  return html`<dl class="figures">
    <${Figure} title="Calls" value=${formatRate(perSecond)}><${Sparkline} values=${rates.map((rate) => rate.perSecond)} /><//>
    <${Figure} title="Errors" value=${formatShare(errorShare)} isBad=${errorShare > 0.01}>${count ? `${formatErrors(summary) || 0} of ${formatCount(count)} calls` : 'no calls'}<//>
    <${Figure} title="Median time" value=${formatTime(medianMs, state.durationBoundsMs)}>99 % within ${formatTime(slowMs, state.durationBoundsMs)}<//>
    <${Figure} title="In flight" value=${formatCount(inFlight)}>calls without a reply<//>
    <${Figure} title="Event-loop delay" value=${formatTime(eventLoopDelayMs)} isBad=${isLate}>${isLate ? 'the process is overloaded' : 'fine below 100 ms'}<//>
  </dl>`;
}

/** @param {{ title: string, value: string, isBad?: boolean, children?: Child }} props */
function Figure({ title, value, isBad, children }) {
  return html`<div class="card"><dt>${title}</dt><dd class=${isBad && 'bad'}>${value}</dd><dd class="hint">${children}</dd></div>`;
}

/** @param {{ state: GatewayState, lastMinute: Change }} props */
function TopMethods({ state, lastMinute: { seconds, calls } }) {
  const methods = [...groupBy(calls, (call) => JSON.stringify([callName(call), call.to]))]
    .map(([key, rows]) => ({ names: JSON.parse(key), summary: summarize(rows, seconds, state.durationBoundsMs) }))
    .filter(({ summary }) => summary.count > 0);
  /** @type {{ title: string, hint?: string, none: string, rank: (summary: Summary) => number, text: (summary: Summary) => Child }[]} */
  const lists = [
    { title: 'Most calls', none: 'No calls', rank: ({ count }) => count, text: ({ perSecond }) => formatRate(perSecond) },
    {
      title: 'Most errors',
      none: 'No errors',
      rank: ({ errors }) => errors,
      text: (summary) => html`${formatErrors(summary)}<small>${formatShare(summary.errorShare)}</small>`,
    },
    {
      title: 'Slowest',
      hint: '99 % of the calls within',
      none: 'No calls',
      rank: ({ slowMs }) => slowMs ?? 0,
      text: ({ slowMs }) => formatTime(slowMs, state.durationBoundsMs),
    },
  ];
  return html`<div class="top">
    ${lists.map(({ title, hint = 'last minute', none, rank, text }) => {
      const top = methods
        .filter(({ summary }) => rank(summary) > 0)
        .sort((a, b) => rank(b.summary) - rank(a.summary))
        .slice(0, TOP);
      return html`<section class="card">
        <header><h2>${title}</h2><p class="hint">${hint}</p></header>
        ${top.length === 0 && html`<p class="empty">${none} in the last minute.</p>`}
        <ol>${top.map(({ names: [name, cluster], summary }) => html`<li><div><code>${name}</code><small>${cluster}</small></div> <span>${text(summary)}</span></li>`)}</ol>
      </section>`;
    })}
  </div>`;
}
