// A program that is the actor `Counter`. It has no state, so the benchmark measures only the request.
import { connect } from 'nats';
import { serve } from './commands.ts';

const nats = await connect({ servers: process.argv[2] as string });
nats.subscribe('counter.>', {
  callback: (_error, message) => void message.respond(`{"value":"${message.json<{ delta: string }>().delta}"}`),
});
await nats.flush();
await serve({}, {});
