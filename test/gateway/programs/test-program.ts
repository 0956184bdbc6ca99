import type { Msg, NatsConnection } from 'nats';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { natsHeaders, type Rig } from '../rig.ts';

/** Options of `rig.join` for a caller. */
export const CLIENT = { role: 'client', types: ['hello.HelloRequest', 'hello.HelloResponse'] } as const;

type Fields = Readonly<Record<string, string>>;

/** A request that a program has received. The test replies to it. */
export class Request {
  readonly subject: string;
  readonly headers: Fields;
  readonly data: Uint8Array;
  readonly #message: Msg;

  constructor(message: Msg) {
    this.subject = message.subject;
    this.headers = Object.fromEntries(Array.from(message.headers ?? [], ([name, values]) => [name, values.join()]));
    this.data = message.data;
    this.#message = message;
  }

  get replySubject(): string {
    return this.#message.reply ?? '';
  }

  get text(): string {
    return this.#message.string();
  }

  /** The header `Grain-Timeout`, in ms. */
  get timeoutMs(): number {
    return Number(/^(\d+)ms$/.exec(this.headers['Grain-Timeout'] ?? '')?.[1]);
  }

  reply(body: object | string = {}, fields?: Fields): void {
    const data = typeof body === 'string' || body instanceof Uint8Array ? body : JSON.stringify(body);
    this.#message.respond(data, fields && { headers: natsHeaders(fields) });
  }
}

/** A program that collects its requests. */
export class TestProgram {
  /** The requests that the test has not taken yet. */
  readonly waiting: Request[] = [];
  readonly stop: () => Promise<void>;

  private constructor(nats: NatsConnection, subject: string) {
    const subscription = nats.subscribe(subject, { callback: (_error, message) => void this.waiting.push(new Request(message)) });
    this.stop = () => subscription.drain();
  }

  /** Resolves when the server has the subscription. */
  static async start({ nats }: Rig, subject: string): Promise<TestProgram> {
    const program = new TestProgram(nats, subject);
    await nats.flush();
    return program;
  }

  next(): Promise<Request> {
    return eventually(() => this.waiting.shift() ?? false, { everyMs: 2 });
  }

  /** Replies to the next request, and returns it. */
  async reply(...reply: Parameters<Request['reply']>): Promise<Request> {
    const request = await this.next();
    request.reply(...reply);
    return request;
  }
}
