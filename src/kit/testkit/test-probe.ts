import { AssertionError } from 'node:assert';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  type ActorSystem,
  type Context,
  type Headers,
  type PID,
  Props,
  ReceiveTimeout,
  Restarting,
  Started,
  Stopped,
  Stopping,
  Terminated,
} from '../../member/actor/index.ts';
import { ManualClock } from './manual-clock.ts';

/** A message that the probe received. */
export interface Received {
  readonly message: unknown;
  readonly sender: PID | undefined;
  readonly headers: Headers | undefined;
}

export interface ExpectOptions {
  /** Maximum wait in ms of real time, even if the system has a ManualClock. @default 10000 */
  readonly timeoutMs?: number;
}

/** The expected message: a class or a predicate. */
export type Wanted<T> = (abstract new (...args: never[]) => T) | ((message: unknown) => boolean);

interface Waiter {
  readonly wants: (received: Received) => boolean;
  readonly resolve: (received: Received) => void;
}

const DEFAULT_TIMEOUT_MS = 10_000;
const DEFAULT_NO_MESSAGE_MS = 100;
/** After this number of turns of the event loop, all pending messages between local actors have arrived. */
const SETTLING_TURNS = 20;

/** An actor whose messages a test can await and reply to. It ignores lifecycle messages such as Started. */
export class TestProbe {
  readonly pid: PID;
  readonly #system: ActorSystem;
  readonly #queue: Received[] = [];
  #waiter: Waiter | undefined;
  #last: Received | undefined;
  #ctx: Context | undefined;

  /** @param name id of the actor; default: a generated one */
  constructor(system: ActorSystem, name?: string) {
    this.#system = system;
    const props = Props.fromProducer((ctx) => {
      this.#ctx = ctx;
      return { receive: () => this.#receive(ctx) };
    });
    this.pid = name === undefined ? system.root.spawnPrefix(props, 'probe') : system.root.spawnNamed(props, name);
  }

  /** Sender of the message that the last expectation returned. */
  get sender(): PID | undefined {
    return this.#last?.sender;
  }

  /** Headers of the message that the last expectation returned. */
  get headers(): Headers | undefined {
    return this.#last?.headers;
  }

  /** Number of received messages that no expectation has returned. */
  get waiting(): number {
    return this.#queue.length;
  }

  send(target: PID, message: unknown): void {
    this.#context.send(target, message);
  }

  /** Sends with the probe as the sender. */
  request(target: PID, message: unknown, headers?: Headers): void {
    this.#context.request(target, message, headers);
  }

  /** Replies to the message that the last expectation returned. @throws AssertionError if it had no sender */
  reply(message: unknown): void {
    if (this.sender === undefined) throw new AssertionError({ message: 'cannot reply: the last message had no sender' });
    this.#context.send(this.sender, message);
  }

  /** Watches an actor. Its Terminated arrives as a message: `expectTerminated`. */
  watch(pid: PID): void {
    this.#context.watch(pid);
  }

  unwatch(pid: PID): void {
    this.#context.unwatch(pid);
  }

  /** Returns the next message. @throws AssertionError if the message does not match `wanted`, or no message arrives in time */
  expectMessage(): Promise<unknown>;
  expectMessage<T>(wanted: Wanted<T>, options?: ExpectOptions): Promise<T>;
  async expectMessage<T>(wanted?: Wanted<T>, options: ExpectOptions = {}): Promise<unknown> {
    const { message } = await this.#next(() => true, options, wanted);
    if (wanted !== undefined && !matcher(wanted)(message)) {
      throw new AssertionError({ message: `expected ${describe(wanted)}`, actual: message, operator: 'expectMessage' });
    }
    return message;
  }

  /** Returns the first message that matches `wanted` and drops those before it (C#: `FishForMessage`). @throws AssertionError if none arrives */
  async receiveWhere<T>(wanted: Wanted<T>, options: ExpectOptions = {}): Promise<T> {
    const matches = matcher(wanted);
    const { message } = await this.#next((received) => matches(received.message), options, wanted);
    return message as T;
  }

  /**
   * Returns the next message, which must be the Terminated of `pid`.
   * @throws AssertionError if another message or no message arrives in time
   */
  async expectTerminated(pid: PID, options: ExpectOptions = {}): Promise<Terminated> {
    const message = await this.expectMessage(Terminated, options);
    if (message.who.equals(pid)) return message;
    throw new AssertionError({ message: 'another actor terminated', actual: String(message.who), expected: String(pid) });
  }

  /**
   * Checks that there is no message and that none arrives within `forMs`. If the system has a ManualClock, this advances the clock instead of
   * waiting.
   * @param forMs default 100
   * @throws AssertionError if there is a message
   */
  async expectNoMessage(forMs: number = DEFAULT_NO_MESSAGE_MS): Promise<void> {
    await settle();
    const { clock } = this.#system;
    if (clock instanceof ManualClock) clock.advance(forMs);
    else await sleep(forMs);
    await settle();
    const [first] = this.#queue;
    if (first !== undefined)
      throw new AssertionError({ message: 'expected no message', actual: first.message, operator: 'expectNoMessage' });
  }

  /** Stops the probe. Its watchers receive Terminated. */
  stop(): Promise<void> {
    return this.#system.root.stopAsync(this.pid);
  }

  get #context(): Context {
    // The producer ran when the probe was spawned.
    return this.#ctx as Context;
  }

  #receive(ctx: Context): void {
    const { message, sender, headers } = ctx;
    if (isLifecycleMessage(message)) return;
    const received: Received = { message, sender, headers };
    const waiter = this.#waiter;
    if (waiter === undefined) {
      this.#queue.push(received);
    } else if (waiter.wants(received)) {
      // Clear `#waiter` now, because the next message may arrive before the awaiting code continues.
      this.#waiter = undefined;
      waiter.resolve(received);
    }
  }

  async #next(
    wants: Waiter['wants'],
    { timeoutMs = DEFAULT_TIMEOUT_MS }: ExpectOptions,
    wanted: Wanted<unknown> | undefined,
  ): Promise<Received> {
    if (this.#waiter !== undefined) throw new AssertionError({ message: 'the probe already expects a message: await it first' });
    for (let queued = this.#queue.shift(); queued !== undefined; queued = this.#queue.shift()) {
      if (!wants(queued)) continue;
      this.#last = queued;
      return queued;
    }
    let timer: NodeJS.Timeout | undefined;
    this.#last = await new Promise<Received>((resolve, reject) => {
      this.#waiter = { wants, resolve };
      const onTimeout = () => {
        this.#waiter = undefined;
        reject(new AssertionError({ message: `no ${describe(wanted)} within ${timeoutMs} ms`, operator: 'expectMessage' }));
      };
      timer = setTimeout(onTimeout, timeoutMs);
    }).finally(() => clearTimeout(timer));
    return this.#last;
  }
}

/** Recognizes a class by its source text, which starts with `class`. */
function isClass(wanted: Wanted<unknown>): wanted is abstract new (...args: never[]) => unknown {
  return /^class\b/.test(Function.prototype.toString.call(wanted));
}

function matcher(wanted: Wanted<unknown>): (message: unknown) => boolean {
  return isClass(wanted) ? (message) => message instanceof wanted : wanted;
}

function describe(wanted: Wanted<unknown> | undefined): string {
  if (wanted === undefined) return 'message';
  return isClass(wanted) ? wanted.name : `message with ${wanted}`;
}

function isLifecycleMessage(message: unknown): boolean {
  return (
    message instanceof Started ||
    message instanceof Stopping ||
    message instanceof Stopped ||
    message instanceof Restarting ||
    message instanceof ReceiveTimeout
  );
}

async function settle(): Promise<void> {
  for (let i = 0; i < SETTLING_TURNS; i++) await new Promise<void>((resolve) => setImmediate(resolve));
}
