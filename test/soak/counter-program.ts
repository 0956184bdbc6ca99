// The program of programs.test.ts: the actor Counter with state. It prints a line if a gateway sends two requests of one identity at a time.

import { connect, type Msg } from 'nats';
import { elapse } from '../elapse.ts';

const nats = await connect({ servers: process.argv[2] as string, maxReconnectAttempts: -1, reconnectTimeWait: 100 });
const busy = new Set<string>();

async function handle(request: Msg): Promise<void> {
  // All reply subjects of a gateway begin with the same inbox. So this is even stricter than a check of each activation.
  const key = `${request.headers?.get('Grain-Identity')} from ${request.reply?.split('.')[1]}`;
  if (busy.has(key)) console.log(`overlap: ${key}`);
  busy.add(key);
  const { state, message } = request.json<{ state: number | null; message: { delta?: string } }>();
  // Some requests are still in progress when a killed NATS server is back.
  await elapse(Math.random() < 0.005 ? 1000 : 2 * Math.random(), 'a slow actor');
  busy.delete(key);
  const value = (state ?? 0) + Number(message.delta ?? 0);
  request.respond(JSON.stringify({ state: value, message: { value } }));
}

nats.subscribe('actor.Counter.>', { queue: 'counter', callback: (_error, request) => void handle(request) });
await nats.flush();
console.log('ready');
