// The baseline of calls to a program: sends it the same bodies as bare NATS requests. It has the command of the peers.
import { connect } from 'nats';
import { serve } from './commands.ts';
import type { Rate } from './members.ts';

// As in the gateway: without this option, the library creates a stack trace for each request.
const nats = await connect({ servers: process.argv[2] as string, noAsyncTraces: true });

async function request({
  json,
  count,
  window,
  identities,
}: {
  json: object;
  count: number;
  window: number;
  identities: number;
}): Promise<Rate> {
  const times: number[] = [];
  let sent = 0;
  const began = performance.now();
  const caller = async () => {
    while (sent < count) {
      const sentMs = performance.now();
      (await nats.request(`counter.user-${sent++ % identities}.Increment`, JSON.stringify(json), { timeout: 10_000 })).json();
      times.push(performance.now() - sentMs);
    }
  };
  await Promise.all(Array.from({ length: window }, caller));
  const requestsPerSecond = (count / (performance.now() - began)) * 1000;
  return { requestsPerSecond, medianMicros: times.sort((a, b) => a - b)[count >> 1]! * 1000 };
}

await serve({}, { 'bench-requests': request });
