import assert from 'node:assert/strict';
import { it } from 'node:test';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { deferred, orAborted, pause, unlessAborted, whenAborted, withTimeLimit } from '../../src/common/waiting.ts';

const untilAborted = (signal: AbortSignal) =>
  new Promise<never>((_, reject) => signal.addEventListener('abort', () => reject(signal.reason), { once: true }));

it('a time limit fires even if nothing except the work references its signal', async () => {
  setFlagsFromString('--expose-gc');
  const limited = withTimeLimit(200, new AbortController().signal, untilAborted);
  setImmediate(runInNewContext('gc') as () => void);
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

it('a pause says whether it has lasted its whole time, and never rejects', async () => {
  const stop = new AbortController();
  assert.equal(await pause(1, stop.signal), true);
  const long = pause(60_000, stop.signal);
  stop.abort();
  assert.deepEqual([await long, await pause(60_000, stop.signal)], [false, false]);
});

it('a pause keeps the process running, unless `ref` is false', () => {
  const stop = new AbortController();
  const timers = () => process.getActiveResourcesInfo().filter((type) => type === 'Timeout').length;
  const before = timers();
  void pause(60_000, stop.signal, { ref: false });
  assert.equal(timers(), before);
  void pause(60_000, stop.signal);
  assert.equal(timers(), before + 1);
  stop.abort();
});

it('whenAborted resolves at the abort, and after it', async () => {
  const stop = new AbortController();
  const early = whenAborted(stop.signal);
  stop.abort();
  await Promise.all([early, whenAborted(stop.signal)]);
});

it('a deferred promise is settled from outside', async () => {
  const [kept, broken] = [deferred<number>(), deferred()];
  kept.resolve(1);
  broken.reject(new Error('broken'));
  await assert.rejects(broken.promise, /broken/);
  assert.equal(await kept.promise, 1);
});
