// A module for `host` in the configuration. Each actor checks the order of the numbers that it receives, and stores the result in NATS.

import { type ClusterInit, type Context, EncodedMessage, StoredState, type VirtualActor } from '../../src/index.ts';
import { elapse } from '../elapse.ts';
import { type Ledger, ledgerCodec, openStore } from './ledger.ts';

const { store } = await openStore(process.env['LEDGER_NATS'] ?? '');
/** Processing time of a message, so that messages are always in flight when a process is killed. */
const PAUSE_MS = Number(process.env['LEDGER_PAUSE_MS'] ?? 0);

class LedgerGrain implements VirtualActor {
  readonly #ledger: StoredState<Ledger>;

  constructor(init: ClusterInit) {
    this.#ledger = new StoredState(init, { store, codec: ledgerCodec, initial: { last: 0, repeated: 0, early: 0 } });
  }

  async receive(ctx: Context): Promise<void> {
    const { message } = ctx;
    if (!(message instanceof EncodedMessage)) return;
    // The field `name` of HelloRequest contains the number as text.
    const number = Number(Buffer.from(message.data).toString('utf8', 2));
    await elapse(PAUSE_MS, 'a slow actor');
    const { last, repeated, early } = this.#ledger.value;
    if (number === last + 1) await this.#ledger.save({ last: number, repeated, early });
    else if (number <= last) await this.#ledger.save({ last, repeated: repeated + 1, early });
    else await this.#ledger.save({ last: number, repeated, early: early + 1 });
    ctx.respond(new EncodedMessage('hello.HelloResponse', new Uint8Array(0)));
  }
}

export const kinds = [
  { names: 'Ledger', types: ['hello.HelloRequest', 'hello.HelloResponse'], create: (init: ClusterInit) => new LedgerGrain(init) },
];
