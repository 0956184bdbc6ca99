import type { Msg, NatsConnection } from 'nats';
import { natsHeaders } from '../gateway/rig.ts';
import { isRefused, type List, type Request } from './list.ts';

/** Runs a list as a program with state (docs/programs.md), until the connection closes. */
export function serveProgram(nats: NatsConnection): void {
  nats.subscribe('actor.>', { queue: 'lists', callback: (error, message) => void (error ?? handle(message)) });
}

function handle(call: Msg): void {
  const { state, message } = call.json<{ state: List | null; message: { name: string } }>();
  const request = JSON.parse(message.name) as Request;
  const before = state ?? [];
  const reply = JSON.stringify({ before });
  // Without `state`, the state is unchanged.
  const next = request.do === 'append' ? [...before, ...request.values] : request.do === 'clear' ? null : undefined;
  if (isRefused(request, before)) call.respond(JSON.stringify({ message: reply }), { headers: natsHeaders({ 'Grain-Error': 'FULL' }) });
  else call.respond(JSON.stringify({ state: next, message: { message: reply } }));
}
