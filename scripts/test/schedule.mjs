import { readFileSync } from 'node:fs';
import { availableParallelism, cpus, getPriority } from 'node:os';
import { relative } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { root } from '../tools.mjs';
import { isSlow, startsPrograms } from './needs.mjs';

/** Folders with tests that take long, in the order in which they start. */
const LONG = [
  'test/interop/federation',
  'test/interop/matrix',
  'test/soak',
  'test/project/package',
  'test/interop',
  'test/member',
  'test/gateway/streams',
  'test/gateway/schemas',
  'test/gateway/nats',
  'test/kit',
  'test/project',
  'test/dashboard',
];

const SAMPLE_MS = 250;
/** This many files always run, also while the processors are busy with other work. */
const MINIMUM = availableParallelism() + 1;
const MAXIMUM = 6 * availableParallelism();
/** Another file starts if the processors were idle for this part of the last sample. */
const IDLE = 0.25;
/** A file that has used a processor for this part of its time is replaced at once. */
const BUSY = 0.6;

/** Whether a test file contains `@alone`: it needs all processors, so no other file runs beside it. */
export function runsAlone(file) {
  return readFileSync(file, 'utf8').includes('@alone');
}

/** Whether a test file contains `@background`: it only computes, and has no limit in real time. So it can wait for an idle processor. */
export function runsInBackground(file) {
  return readFileSync(file, 'utf8').includes('@background');
}

/**
 * Runs test files, as many at a time as the processors allow. Many tests mostly wait, for example until a cluster has noticed a lost member.
 * If too many others run, a process gets no processor time, and its cluster evicts it.
 * @returns the results, in the order in which the files ended
 */
export async function schedule(files, run, progress, { minimum = MINIMUM, maximum = MAXIMUM } = {}) {
  const waiting = files.map((file) => ({ file, rank: rankOf(file) })).sort((a, b) => a.rank - b.rank);
  const running = new Set();
  const results = [];
  const start = ({ file }) => {
    running.add(file);
    progress.started(file);
    run(file).then((result) => {
      running.delete(file);
      results.push(result);
      progress.ended(result);
      // Its processor would be idle until the next sample.
      if (result.cpuSeconds > BUSY * result.seconds && waiting.length > 0) start(waiting.shift());
      startMinimum();
    });
  };
  const startMinimum = () => {
    while (waiting.length > 0 && running.size < minimum) start(waiting.shift());
  };
  for (let before = processorTimes(); results.length < files.length; await sleep(SAMPLE_MS)) {
    const now = processorTimes();
    const isIdle = now.idle - before.idle > IDLE * (now.all - before.all);
    before = now;
    if (isIdle && waiting.length > 0 && running.size < maximum) start(waiting.shift());
    startMinimum();
  }
  return results;
}

function rankOf(file) {
  // Short files keep the processors busy at the end, while the last clusters mostly wait.
  if (!startsPrograms(file) && !isSlow(file)) return LONG.length + 1;
  const rank = LONG.findIndex((prefix) => relative(root, file).startsWith(prefix));
  return rank === -1 ? LONG.length : rank;
}

function processorTimes() {
  const times = cpus().map((cpu) => cpu.times);
  const sum = (values) => values.reduce((total, value) => total + value, 0);
  // Work in the background uses only idle time. If the whole run has a low priority, its own time must not count as idle.
  const idleOf = ({ idle, nice }) => (getPriority() > 0 ? idle : idle + nice);
  return { idle: sum(times.map(idleOf)), all: sum(times.flatMap((each) => Object.values(each))) };
}
