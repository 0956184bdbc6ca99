import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { within } from '../../common/waiting.ts';

export interface ProcessOptions {
  readonly cwd?: string;
  /** Variables in addition to those of this process. */
  readonly env?: NodeJS.ProcessEnv;
  /** A program, with its arguments, that starts the process, such as `['nsenter', '--net=…']`. @default [] */
  readonly within?: readonly string[];
  /** Maximum number of lines in `log`. Older lines are removed. @default 5000 */
  readonly keptLines?: number;
}

export interface ProcessExit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

/**
 * A child process that never outlives the test process. A guard process reads from a pipe of the test process. When the pipe closes, which
 * also happens if the test process is killed, the guard kills all children that still run.
 */
export class ManagedProcess {
  readonly pid: number;
  /** Never rejects. */
  readonly exited: Promise<ProcessExit>;
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #log: string[] = [];
  readonly #keptLines: number;
  #onLine: (line: string) => void;
  #running = true;

  private constructor(child: ChildProcessWithoutNullStreams, pid: number, options: ProcessOptions) {
    this.#child = child;
    this.pid = pid;
    this.#keptLines = options.keptLines ?? 5000;
    this.#onLine = (line) => this.#addToLog(line);
    createInterface({ input: child.stdout }).on('line', (line) => this.#onLine(line));
    createInterface({ input: child.stderr }).on('line', (line) => this.#addToLog(line));
    // An error is emitted if the child exits before it reads a line. Ignore it, because `exited` reports the exit.
    child.stdin.on('error', () => {});
    guard ??= spawnGuard();
    guard.write(`start ${pid}\n`);
    this.exited = new Promise((resolve) => {
      child.once('close', (code, signal) => {
        this.#running = false;
        guard!.write(`end ${pid}\n`);
        resolve({ code, signal });
      });
    });
  }

  /** Resolves when the program is running. @throws Error if it cannot be started */
  static async start(program: string, args: readonly string[], options: ProcessOptions = {}): Promise<ManagedProcess> {
    const [first, ...rest] = [...(options.within ?? []), program, ...args];
    const child = spawn(first as string, rest, { stdio: 'pipe', cwd: options.cwd, env: { ...process.env, ...options.env } });
    await once(child, 'spawn');
    return new ManagedProcess(child, child.pid!, options);
  }

  get running(): boolean {
    return this.#running;
  }

  /** Sends the lines of stdout to `listener` instead of `log`. */
  onLine(listener: (line: string) => void): void {
    this.#onLine = listener;
  }

  /** Lines of stderr, and of stdout unless `onLine` was called. At most `keptLines`. */
  get log(): readonly string[] {
    return this.#log;
  }

  /** Writes a line to stdin. */
  writeLine(line: string): void {
    this.#child.stdin.write(`${line}\n`);
  }

  /** Sends a signal. `SIGSTOP` pauses the process, `SIGCONT` resumes it. On Linux, the process is paused when this returns. */
  signal(signal: NodeJS.Signals): void {
    if (this.#running && this.#child.kill(signal) && signal === 'SIGSTOP') blockUntilPaused(this.pid);
  }

  /** Sends SIGTERM, and SIGKILL if the process is still running after `graceMs` (default 10000). */
  async stop(graceMs = 10_000): Promise<ProcessExit> {
    this.signal('SIGTERM');
    return this.endsWithin(graceMs);
  }

  /** Sends SIGKILL and waits for the exit. */
  async kill(): Promise<ProcessExit> {
    this.signal('SIGKILL');
    return this.exited;
  }

  /** Waits for the exit, and sends SIGKILL after `graceMs`. */
  async endsWithin(graceMs: number): Promise<ProcessExit> {
    if ((await within(this.exited, graceMs)) === undefined) this.signal('SIGKILL');
    return this.exited;
  }

  #addToLog(line: string): void {
    this.#log.push(line);
    if (this.#log.length > this.#keptLines) this.#log.splice(0, this.#log.length - this.#keptLines);
  }
}

/** Maximum wait until a process is paused, in ms. */
const PAUSE_MS = 1000;

/** One thread takes SIGSTOP when it gets a processor. Until then, the other threads can still reply to requests. */
function blockUntilPaused(pid: number): void {
  const end = performance.now() + PAUSE_MS;
  while (isActive(pid) && performance.now() < end) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1);
}

/** False if the process is paused or has ended. */
function isActive(pid: number): boolean {
  try {
    return /^State:\s*[RSD]/m.test(readFileSync(`/proc/${pid}/status`, 'utf8'));
  } catch {
    // Only Linux has this file.
    return false;
  }
}

const GUARD = `
  $1 == "start" { running[$2] }
  $1 == "end" { delete running[$2] }
  END { for (pid in running) system("kill -9 " pid) }`;

/** The input of the guard. All children have the same guard, because starting a process blocks this one. */
let guard: Socket | undefined;

/** The guard is detached, so that Ctrl+C in the terminal does not stop it before it has killed the children. */
function spawnGuard(): Socket {
  const process = spawn('awk', [GUARD], { stdio: ['pipe', 'ignore', 'ignore'], detached: true });
  process.unref();
  const input = process.stdin as Socket;
  // Without a guard, the children run on only if this process is killed.
  for (const part of [process, input]) part.on('error', () => {});
  input.unref();
  return input;
}
