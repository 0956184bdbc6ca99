import { formatBytes, formatCount, plural } from '../format.js';
import { html, useEffect, useRef, useState } from '../preact.js';
import { requestJson } from '../requests.js';
import { Dialog } from './dialog.js';
import { Table } from './table.js';

/** @import { DeadLetter, DeadLetterStream, DeadLetterSummary } from '../../src/gateway/api/dead-letters.ts' */

const PAGE = 50;

/** Browse, replay and delete the messages that could not be handled. @param {{ total: number | undefined }} props */
export function DeadLetters({ total }) {
  const [streams, setStreams] = useState(/** @type {readonly DeadLetterStream[]} */ ([]));
  const [chosen, choose] = useState(/** @type {string | undefined} */ (undefined));
  const [letters, setLetters] = useState(/** @type {readonly DeadLetterSummary[]} */ ([]));
  const [after, setAfter] = useState(0);
  const [shown, show] = useState(/** @type {DeadLetter | undefined} */ (undefined));
  /** What the user wants to delete: one message, or all of the stream. */
  const [doomed, setDoomed] = useState(/** @type {DeadLetterSummary | 'all' | undefined} */ (undefined));
  const [readError, setReadError] = useState('');
  const [error, setError] = useState('');
  const [changes, setChanges] = useState(0);
  const stream = streams.find((each) => each.stream === chosen) ?? streams.find(({ messages }) => messages > 0) ?? streams[0];
  const path = `v1/dlq/${encodeURIComponent(stream?.stream ?? '')}`;
  const heading = useRef(/** @type {HTMLElement | null} */ (null));
  /** The row that the user has changed. */
  const changedRow = useRef(/** @type {number | undefined} */ (undefined));

  const change = async (/** @type {string} */ target, /** @type {RequestInit} */ options, sequence = 0) => {
    changedRow.current = letters.findIndex((letter) => letter.sequence === sequence);
    await attempt(() => requestJson(target, options), setError);
    setChanges((count) => count + 1);
  };
  /** @param {number} sequence @param {string} [body] replaces the body of the message */
  const replay = (sequence, body) =>
    change(
      `${path}/${sequence}/replay`,
      {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        ...(body !== undefined && { body }),
      },
      sequence,
    );
  useEffect(() => void attempt(async () => setStreams(await requestJson('v1/dlq')), setReadError), [total, changes]);
  useEffect(() => {
    if (stream) void attempt(async () => setLetters(await requestJson(`${path}?after=${after}&limit=${PAGE}`)), setReadError);
  }, [stream?.stream, stream?.messages, stream?.lastSequence, after, changes]);
  useEffect(() => {
    // The focus is lost when its row disappears. Move it to the row that is now at the same place.
    if (changedRow.current === undefined || document.activeElement !== document.body) return;
    const next = letters[changedRow.current] ?? letters.at(-1);
    (next ? document.getElementById(`letter-${next.sequence}`) : heading.current)?.focus();
    changedRow.current = undefined;
  }, [letters]);

  const columns = [
    {
      title: 'Message',
      cell: (/** @type {DeadLetterSummary} */ { sequence, subject }) => html`<code>${subject}</code><small>number ${sequence}</small>`,
    },
    { title: 'Stored', cell: (/** @type {DeadLetterSummary} */ { time }) => new Date(time).toLocaleString('en-GB') },
    { title: 'Reason', cell: (/** @type {DeadLetterSummary} */ { code, reason }) => html`<code>${code}</code><small>${reason}</small>` },
    { title: 'Attempts', isNumber: true, cell: (/** @type {DeadLetterSummary} */ { attempts }) => formatCount(attempts) },
    { title: 'Size', isNumber: true, cell: (/** @type {DeadLetterSummary} */ { bytes }) => formatBytes(bytes) },
    {
      title: 'Actions',
      cell: (/** @type {DeadLetterSummary} */ letter) => html`<span class="actions">
        <button type="button" id=${`letter-${letter.sequence}`} onClick=${() => attempt(async () => show(await requestJson(`${path}/${letter.sequence}`)), setError)}>Show</button>
        <button type="button" onClick=${() => replay(letter.sequence)}>Replay</button>
        <button type="button" class="danger" onClick=${() => setDoomed(letter)}>Delete …</button>
      </span>`,
    },
  ];
  const last = letters.at(-1)?.sequence ?? 0;
  return html`<section class="card" aria-labelledby="dead-letters">
    <header>
      <h2 id="dead-letters" ref=${heading} tabindex="-1">Dead letters</h2>
      ${
        streams.length > 1 &&
        html`<label>Stream
          <select value=${stream?.stream} onChange=${(/** @type {any} */ { target }) => {
            choose(target.value);
            setAfter(0);
          }}>
            ${streams.map((each) => html`<option value=${each.stream}>${each.stream} (${formatCount(each.messages)})</option>`)}
          </select>
        </label>`
      }
      ${stream && stream.messages > 0 && html`<button type="button" class="danger" onClick=${() => setDoomed('all')}>Delete all …</button>`}
    </header>
    ${(error || readError) && html`<p class="problem" role="alert">${error || readError}</p>`}
    ${streams.length === 0 && !readError && html`<p class="empty">No stream of this gateway stores dead letters.</p>`}
    ${stream && stream.messages === 0 && html`<p class="empty">No dead letters in ${stream.stream}.</p>`}
    ${letters.length > 0 && html`<${Table} label="Dead letters" columns=${columns} rows=${letters} keyOf=${(/** @type {DeadLetterSummary} */ row) => `${row.sequence}`} />`}
    <p class="actions">
      ${after > 0 && html`<button type="button" onClick=${() => setAfter(0)}>Oldest</button>`}
      ${stream && last > 0 && last < stream.lastSequence && html`<button type="button" onClick=${() => setAfter(last)}>Next ${PAGE}</button>`}
    </p>
    ${
      doomed &&
      stream &&
      html`<${Deletion} ...${{ doomed, stream }} onClose=${() => setDoomed(undefined)}
        onConfirm=${() => (doomed === 'all' ? change(path, { method: 'DELETE' }) : change(`${path}/${doomed.sequence}`, { method: 'DELETE' }, doomed.sequence))} />`
    }
    ${
      shown &&
      html`<${Dialog} title=${shown.subject} onClose=${() => show(undefined)}>
        <${Message} letter=${shown} onReplay=${(/** @type {string | undefined} */ body) => replay(shown.sequence, body)} />
      <//>`
    }
  </section>`;
}

/** @param {{ doomed: DeadLetterSummary | 'all', stream: DeadLetterStream, onClose: () => void, onConfirm: () => void }} props */
function Deletion({ doomed, stream, onClose, onConfirm }) {
  const isAll = doomed === 'all';
  return html`<${Dialog} title=${isAll ? 'Delete all dead letters?' : 'Delete this dead letter?'} onClose=${onClose}>
    <p>${isAll ? plural(stream.messages, 'message') : html`<code>${doomed.subject}</code> (number ${doomed.sequence})`} of <code>${stream.stream}</code> will be deleted. This cannot be undone.</p>
    <form method="dialog" class="actions">
      <button>Cancel</button>
      <button class="danger" onClick=${onConfirm}>${isAll ? 'Delete all' : 'Delete'}</button>
    </form>
  <//>`;
}

/** @param {() => Promise<unknown>} action @param {(message: string) => void} setError */
async function attempt(action, setError) {
  try {
    await action();
    setError('');
  } catch (failure) {
    setError(/** @type {Error} */ (failure).message);
  }
}

/** @param {{ letter: DeadLetter, onReplay: (correction: string | undefined) => void }} props */
function Message({ letter: { code, reason, headers, body }, onReplay }) {
  const original = textOf(body);
  const [text, setText] = useState(original);
  return html`
    <p><code>${code}</code> ${reason}</p>
    <dl class="facts">${Object.entries(headers).map(([name, values]) => html`<dt>${name}</dt><dd>${values.join(', ')}</dd>`)}</dl>
    ${
      text === undefined || original === undefined
        ? html`<pre tabindex="0">${body}</pre><p class="hint">The body is not a text. This is its base64.</p>`
        : html`<textarea aria-label="Body" rows="8" spellcheck=${false} value=${text} onInput=${(/** @type {any} */ { target }) => setText(target.value)} />`
    }
    <form method="dialog" class="actions">
      <button>Close</button>
      <button class="primary" disabled=${text === ''} onClick=${() => onReplay(text === original ? undefined : text)}>${text === original ? 'Replay' : 'Replay with this body'}</button>
    </form>`;
}

/** Undefined if a body is not a text. @param {string} base64 */
function textOf(base64) {
  const bytes = Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes);
  } catch {
    return undefined;
  }
}
