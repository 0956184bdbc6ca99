import assert from 'node:assert/strict';
import { it } from 'node:test';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { orAborted, unlessAborted, withTimeLimit } from '../../src/common/waiting.ts';

const untilAborted = (signal: AbortSignal) =>
  new Promise<never>((_, reject) => signal.addEventListener('abort', () => reject(signal.reason), { once: true }));

it('a time limit fires even if nothing except the work references its signal', async () => {
  setFlagsFromString('--expose-gc');
  const limited = withTimeLimit(200, new AbortController().signal, untilAborted);
  setTimeout(runInNewContext('gc') as () => void, 50);
  await assert.rejects(limited, { name: 'TimeoutError' });
});

it('a time limit also aborts the work when its parent signal is aborted', async () => {
  const parent = new AbortController();
  const limited = withTimeLimit(60_000, parent.signal, untilAborted);
  parent.abort(new Error('enough'));
  await assert.rejects(limited, /enough/);
  await assert.rejects(
    withTimeLimit(60_000, parent.signal, async (signal) => signal.throwIfAborted()),
    /enough/,
  );
});

it('stops waiting for work when the signal is aborted, but reports failures of the work', async () => {
  const never = new Promise(() => {});
  const parent = new AbortController();
  const waits = [orAborted(never, parent.signal), unlessAborted(never, parent.signal)] as const;
  parent.abort(new Error('enough'));
  await assert.rejects(waits[0], /enough/);
  await waits[1];
  await unlessAborted(never, parent.signal);
  const failing = () => Promise.reject(new Error('broken'));
  await assert.rejects(unlessAborted(failing(), new AbortController().signal), /broken/);
  await assert.rejects(unlessAborted(failing(), parent.signal), /broken/);
  assert.equal(await orAborted(Promise.resolve('done'), undefined), 'done');
});
