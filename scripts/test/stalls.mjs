import { existsSync, readFileSync } from 'node:fs';

const TICK_MS = 20;
const SHORTEST_MS = 20;
/** A process is stopped for about this part of its time. */
const SHARE = 0.25;
/** The bit of SIGSTOP in a signal mask of Linux. */
const SIGSTOP = 1n << 18n;

/**
 * Stops the descendants of this process at random times, as a busy machine does. This finds tests that depend on the order of two events.
 * Short stalls are more frequent than long ones, because most races are open for only some milliseconds.
 */
export function startStalls(longestMs) {
  if (!existsSync(childrenFile(process.pid))) throw new Error('--stall needs the /proc of Linux');
  const meanMs = (longestMs - SHORTEST_MS) / Math.log(longestMs / SHORTEST_MS) || SHORTEST_MS;
  const stopped = new Set();
  const resume = (pid) => {
    stopped.delete(pid);
    // A second SIGSTOP stays pending. It comes from a test, which resumes the process itself.
    const isFrozen = isStopped(pid) && (BigInt(`0x${statusOf(pid, 'ShdPnd') ?? 0}`) & SIGSTOP) !== 0n;
    if (!isFrozen) signal(pid, 'SIGCONT');
  };
  const stall = () => {
    for (const pid of descendantsOf(process.pid)) {
      if (Math.random() > (TICK_MS / meanMs) * (SHARE / (1 - SHARE)) || stopped.has(pid) || isStopped(pid)) continue;
      stopped.add(pid);
      signal(pid, 'SIGSTOP');
      setTimeout(resume, SHORTEST_MS * (longestMs / SHORTEST_MS) ** Math.random(), pid);
    }
  };
  setInterval(stall, TICK_MS).unref();
  process.on('exit', () => stopped.forEach(resume));
}

/** Lists only the children of the main thread. Node.js starts its children there. */
function childrenFile(pid) {
  return `/proc/${pid}/task/${pid}/children`;
}

function descendantsOf(pid) {
  const children = read(childrenFile(pid)).match(/\d+/g) ?? [];
  return children.flatMap((child) => [Number(child), ...descendantsOf(child)]);
}

function isStopped(pid) {
  return statusOf(pid, 'State') === 'T';
}

function statusOf(pid, name) {
  return new RegExp(`^${name}:\\s*(\\w+)`, 'm').exec(read(`/proc/${pid}/status`))?.[1];
}

function read(path) {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}

function signal(pid, name) {
  try {
    process.kill(pid, name);
  } catch {
    // The process has ended.
  }
}
