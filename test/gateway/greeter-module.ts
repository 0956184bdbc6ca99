// A `host` module with a kind that greets. The identity `slow` replies when `work` emits `finish`.
import { EventEmitter, once } from 'node:events';
import { type ClusterKind, EncodedMessage, Started, Stopped } from '../../src/index.ts';

/** Emits `start` when `slow` has received a message. */
export const work = new EventEmitter();

/** The actors that run in this process, as `kind/identity`. */
export const active = new Set<string>();

export const kinds: readonly ClusterKind[] = [
  {
    names: { csharp: 'hello.Greeter', go: 'Greeter' },
    types: ['hello.HelloRequest', 'hello.HelloResponse'],
    create: ({ identity, kind }) => ({
      async receive(ctx) {
        if (ctx.message instanceof Started) active.add(`${kind}/${identity}`);
        if (ctx.message instanceof Stopped) active.delete(`${kind}/${identity}`);
        if (!(ctx.message instanceof EncodedMessage)) return;
        if (identity === 'slow') {
          work.emit('start');
          await once(work, 'finish');
        }
        const text = Buffer.from(`${kind}/${identity} heard ${Buffer.from(ctx.message.data).toString('utf8', 2)}`);
        ctx.respond(new EncodedMessage('hello.HelloResponse', Buffer.concat([Buffer.from([0x0a, text.length]), text])));
      },
    }),
  },
];
