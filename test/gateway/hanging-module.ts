// A `host` module. The identity `hangs` never replies, `slow` replies after SLOW_MS, and all others reply immediately.

import { type ClusterKind, EncodedMessage } from '../../src/index.ts';
import { elapse } from '../elapse.ts';

/** `identity text` of all messages, in order. */
export const received: string[] = [];
export const SLOW_MS = 2500;

export const kinds: readonly ClusterKind[] = [
  {
    names: 'Sluggish',
    types: ['hello.HelloRequest', 'hello.HelloResponse'],
    create: ({ identity }) => ({
      async receive(ctx) {
        if (!(ctx.message instanceof EncodedMessage)) return;
        // HelloRequest { name = 1 }.
        received.push(`${identity} ${Buffer.from(ctx.message.data).toString('utf8', 2)}`);
        if (identity === 'hangs') return;
        if (identity === 'slow') await elapse(SLOW_MS, 'a slow actor');
        ctx.respond(new EncodedMessage('hello.HelloResponse', new Uint8Array()));
      },
    }),
  },
];
