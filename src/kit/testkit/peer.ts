import { EventEmitter, once } from 'node:events';
import { resolve } from 'node:path';
import { ProtogateError, toError } from '../../common/errors.ts';
import { pause } from '../../common/waiting.ts';
import { ManagedProcess, type ProcessExit } from './process.ts';
import { inCheckout, isExecutable, programInCheckout } from './programs.ts';

/** Nodes that join clusters: C# 1.8.0, and Go from 2024-03 (`go-p`), 2024-08 (`go-p2`) and 2026-01 (`go-s`). */
export type MemberKind = 'csharp' | 'go-p' | 'go-p2' | 'go-s';
/**
 * The nodes in other languages, and a node of protogate itself. Kotlin nodes have no cluster. `go-old` is a member from 2023-04, for tests
 * of the grain code that was generated then.
 */
export type PeerKind = MemberKind | 'go-old' | 'kotlin' | 'protogate';

interface PeerProgram {
  readonly path: string;
  readonly remedy: string;
  readonly errorLine: RegExp;
}

const goPeer = (name: string): PeerProgram => ({
  path: `interop/go/bin/${name}`,
  remedy: 'not built: install Go 1.25.3 or later and run interop/go/build.sh',
  errorLine: /level=ERROR|^panic: |^fatal error: /,
});

const programs: Record<PeerKind, PeerProgram> = {
  csharp: {
    path: '.cache/peers/csharp/peer',
    remedy: `not found: install the .NET 10 SDK, or set PROTOGATE_PEERS to the folder with csharp-<version>-${process.platform}-${process.arch}.tar.xz. Then run node scripts/prepare.mjs`,
    errorLine: / (fail|crit): /,
  },
  'go-old': goPeer('go-old'),
  'go-p': goPeer('go-p'),
  'go-p2': goPeer('go-p2'),
  'go-s': goPeer('go-s'),
  kotlin: {
    path: process.env['PROTOGATE_KOTLIN_PEER'] ?? 'interop/kotlin/bin/peer',
    remedy: 'not built: see interop/kotlin/README.md, and set PROTOGATE_KOTLIN_PEER to a program that starts peer.PeerKt',
    errorLine: /^Exception in thread/,
  },
  protogate: {
    path: 'interop/protogate/peer.ts',
    remedy: 'only in a checkout of protogate',
    errorLine: /"level":"error"/,
  },
};

/**
 * A C# program that ends soon needs half the processor time if it does not profile and recompile its code, and if its idle threads do not
 * spin. The delay is 60,000 ms in hexadecimal. `scripts/test/environment.mjs` has the same settings.
 */
const DOTNET_FOR_A_MINUTE = {
  DOTNET_TC_CallCountingDelayMs: 'EA60',
  DOTNET_TieredPGO: '0',
  DOTNET_ThreadPool_UnfairSemaphoreSpinLimit: '0',
};

const MEMBER_KINDS: readonly MemberKind[] = ['csharp', 'go-p', 'go-p2', 'go-s'];

/** Returns the path of a peer's program. */
export function peerProgram(kind: PeerKind): string {
  return resolve(inCheckout('.'), programs[kind].path);
}

/** Returns the program and the arguments that start a peer. */
export function peerCommand(kind: PeerKind): readonly [string, ...string[]] {
  return kind === 'protogate' ? [process.execPath, ...programInCheckout(programs.protogate.path)] : [peerProgram(kind)];
}

/** Value for the `skip` option of a test: false if all these peers are available, else the missing ones with instructions. */
export function skipWithout(...kinds: readonly PeerKind[]): string | false {
  const absent = availablePeers(kinds).filter((peer) => peer.absent !== undefined);
  return absent.length > 0 && absent.map((peer) => `${peer.kind}: ${peer.absent}`).join('; ');
}

/**
 * Returns the given kinds of peers. `absent` is set if a peer is not available or PROTOGATE_PEERS=none, and contains instructions.
 * @param kinds default: all that join clusters
 */
export function availablePeers<K extends PeerKind = MemberKind>(
  kinds: readonly K[] = MEMBER_KINDS as readonly PeerKind[] as readonly K[],
): readonly { readonly kind: K; readonly absent?: string }[] {
  return kinds.map((kind) => {
    const { remedy } = programs[kind];
    if (process.env['PROTOGATE_PEERS'] === 'none' && kind !== 'protogate')
      return { kind, absent: 'disabled by PROTOGATE_PEERS=none: unset it' };
    return isExecutable(peerProgram(kind)) ? { kind } : { kind, absent: remedy };
  });
}

export interface PeerOptions {
  readonly kind: PeerKind;
  /** Name of the cluster. @default 'test' */
  readonly cluster?: string;
  /** URL of the Consul agent, or `none` for a node without a cluster. */
  readonly consulUrl: string;
  /** Kinds that the peer hosts: `Hello`, `Counter`, `Failing` or `Slow`. @default [] */
  readonly kinds?: readonly string[];
  /** Additional flags for the peer's program, such as `['--lookup', 'activator']`. @default [] */
  readonly flags?: readonly string[];
  /** A program, with its arguments, that starts the peer, such as `['nsenter', '--net=…']`. @default [] */
  readonly within?: readonly string[];
}

export interface PeerReady {
  readonly address: string;
  readonly memberId: string;
  readonly language: string;
  readonly version: string;
}

export interface PeerEvent {
  readonly event: string;
  readonly [field: string]: unknown;
}

/** Number of events to keep for `waitFor` and `events`. Older events are removed. */
const MAX_EVENTS = 10_000;

interface Call {
  resolve(result: unknown): void;
  reject(error: Error): void;
}

/** A running peer. It reads commands from stdin, and writes results and events to stdout, one JSON object per line. */
export class Peer {
  /** `program`: see `run`. */
  readonly kind: PeerKind | 'program';
  /**
   * Resolves when the node has joined the cluster. A node without a cluster is ready when it listens. Rejects if the peer fails or exits
   * before.
   */
  readonly ready: Promise<PeerReady>;
  readonly process: ManagedProcess;
  readonly #events: PeerEvent[] = [];
  #dropped = 0;
  readonly #changes = new EventEmitter();
  readonly #calls = new Map<number, Call>();
  #lastCall = 0;

  private constructor(kind: PeerKind | 'program', process: ManagedProcess) {
    this.kind = kind;
    this.process = process;
    this.#changes.setMaxListeners(0);
    process.onLine((line) => this.#receive(line));
    void process.exited.then(() => this.#onExit());
    this.ready = this.#joined();
    // Prevents an unhandled rejection in tests that do not use `ready`.
    this.ready.catch(() => {});
  }

  /** Resolves when the process is running. Await `ready` for the node. @throws ProtogateError CONFIG_INVALID if the peer is not available */
  static async start(options: PeerOptions): Promise<Peer> {
    const absent = skipWithout(options.kind);
    if (absent) throw new ProtogateError('CONFIG_INVALID', absent);
    const args = ['--port', '0', '--cluster', options.cluster ?? 'test', '--consul', options.consulUrl];
    if (options.kinds) args.push('--kinds', options.kinds.join(','));
    const [program, ...rest] = [...peerCommand(options.kind), ...args, ...(options.flags ?? [])];
    // The protogate peer finds its loader and tsconfig.json in the working directory.
    return new Peer(options.kind, await ManagedProcess.start(program, rest, { cwd: inCheckout('.'), within: options.within ?? [] }));
  }

  /**
   * Runs any program that reads the commands of a peer and writes its events (`interop/README.md`), usually for less than a minute.
   * @throws Error if the program cannot be started
   */
  static async run(program: string, args: readonly string[]): Promise<Peer> {
    return new Peer('program', await ManagedProcess.start(program, args, { env: { ...DOTNET_FOR_A_MINUTE, ...process.env } }));
  }

  /** Number of events so far. Pass it as `from` to `waitFor` or `events` to skip these events. */
  get mark(): number {
    return this.#dropped + this.#events.length;
  }

  /** Log lines of level `error`. Empty for a `program`, because its format is unknown. */
  get errorLines(): readonly string[] {
    const { kind } = this;
    return kind === 'program' ? [] : this.process.log.filter((line) => programs[kind].errorLine.test(line));
  }

  /**
   * Sends a command to the peer and returns its result.
   * @param timeoutMs default 30000
   * @throws Error if the peer reports an error, exits, or does not reply in time
   */
  async call<T = unknown>(op: string, fields: Readonly<Record<string, unknown>> = {}, timeoutMs = 30_000): Promise<T> {
    const n = ++this.#lastCall;
    const done = new AbortController();
    const reply = new Promise<unknown>((resolve, reject) => {
      this.#calls.set(n, { resolve, reject });
      if (!this.process.running) this.#onExit();
      else this.process.writeLine(JSON.stringify({ n, op, ...fields }));
    });
    const timeout = pause(timeoutMs, done.signal).then(
      (isLate) => isLate && this.#calls.get(n)?.reject(new Error(`${this.kind} peer: no reply to ${op} within ${timeoutMs} ms`)),
    );
    try {
      return (await reply) as T;
    } catch (error) {
      throw new Error(`${this.kind} peer: ${op}: ${toError(error).message}`, { cause: error });
    } finally {
      this.#calls.delete(n);
      done.abort();
      await timeout;
    }
  }

  /** Iterates over past and future events until the peer exits. `from` is a `mark`; default: the first event. @throws if `signal` aborts */
  async *events(from = 0, signal?: AbortSignal): AsyncGenerator<PeerEvent, void> {
    for (let next = from; ; ) {
      for (next = Math.max(next, this.#dropped); next < this.mark; next++) yield this.#events[next - this.#dropped]!;
      if (!this.process.running) return;
      await once(this.#changes, 'change', signal ? { signal } : {});
    }
  }

  /**
   * Returns the first event with this name that `predicate` accepts, past or future. `from` is a `mark`; default: the first event.
   * @throws Error if there is no such event within `timeoutMs` (default 30000), or the peer exits
   */
  async waitFor(event: string, predicate: (event: PeerEvent) => boolean = () => true, options: { timeoutMs?: number; from?: number } = {}) {
    const { timeoutMs = 30_000, from = 0 } = options;
    try {
      for await (const seen of this.events(from, AbortSignal.timeout(timeoutMs))) if (seen.event === event && predicate(seen)) return seen;
    } catch (error) {
      throw new Error(`${this.kind} peer: no matching ${event} event within ${timeoutMs} ms`, { cause: error });
    }
    throw new Error(`${this.kind} peer ended without a matching ${event} event`);
  }

  /** Makes the peer leave the cluster and exit. Kills it after `graceMs` (default 20000). */
  async stop(graceMs = 20_000): Promise<ProcessExit> {
    if (this.process.running) this.process.writeLine(JSON.stringify({ n: ++this.#lastCall, op: 'stop' }));
    return this.process.endsWithin(graceMs);
  }

  /** Makes the peer exit immediately, without leaving the cluster. */
  async crash(): Promise<ProcessExit> {
    if (this.process.running) this.process.writeLine(JSON.stringify({ n: ++this.#lastCall, op: 'crash' }));
    return this.process.endsWithin(10_000);
  }

  /** Sends SIGKILL. */
  async kill9(): Promise<ProcessExit> {
    return this.process.kill();
  }

  async #joined(): Promise<PeerReady> {
    for await (const event of this.events()) {
      if (event.event === 'ready') return event as unknown as PeerReady;
      if (event.event === 'failed') throw new Error(`${this.kind} peer failed to start: ${String(event['error'])}`);
    }
    throw new Error(`${this.kind} peer ended before it was ready:\n${this.process.log.slice(-20).join('\n')}`);
  }

  #receive(line: string): void {
    const message = parse(line);
    if (message === undefined) return;
    if (message.event !== undefined) {
      this.#events.push(message as PeerEvent);
      if (this.#events.length > MAX_EVENTS) this.#dropped += this.#events.splice(0, MAX_EVENTS / 2).length;
      this.#changes.emit('change');
      return;
    }
    const call = this.#calls.get(message.n ?? 0);
    if (message.ok) call?.resolve(message.result);
    else call?.reject(new Error(String(message.error)));
  }

  #onExit(): void {
    for (const call of this.#calls.values()) call.reject(new Error('the process has ended'));
    this.#changes.emit('change');
  }
}

interface PeerLine extends Partial<PeerEvent> {
  readonly n?: number;
  readonly ok?: boolean;
  readonly result?: unknown;
  readonly error?: unknown;
}

/** Parses a line. Returns undefined if it is incomplete, which can happen when a peer is killed. */
function parse(line: string): PeerLine | undefined {
  try {
    return JSON.parse(line) as PeerLine;
  } catch {
    return undefined;
  }
}
