// The ways to call an actor. No caller in this file sends a request twice, but the libraries of C# and Go do.

import { request as httpRequest, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import type { NatsConnection } from 'nats';
import type { Peer } from '../../src/kit/testkit/index.ts';
import { natsHeaders } from '../gateway/rig.ts';
import type { Result } from './history.ts';
import { type Home, nameIn, type Request } from './list.ts';

export interface Message {
  readonly service: string;
  readonly identity: string;
  readonly request: Request;
  readonly key: string | undefined;
  readonly timeoutMs: number;
}

export interface Caller {
  readonly type: 'HTTP' | 'NATS' | 'stream' | Home;
  readonly name: string;
  /** Rejects if no reply arrives. */
  send(message: Message): Promise<Result>;
}

/** A caller waits this much longer than its deadline, so that it gets the error of the gateway. */
const GRACE_MS = 1000;

export function httpCaller(name: string, address: string): Caller {
  return {
    type: 'HTTP',
    name: `HTTP to ${name}`,
    async send(message) {
      const url = `http://${address}/v1/grains/${message.service}/${message.identity}/SayHello`;
      const options = { method: 'POST', headers: headersOf(message), signal: AbortSignal.timeout(message.timeoutMs + GRACE_MS) };
      // `fetch` would need several times as much processor time.
      const response = await new Promise<IncomingMessage>((resolve, reject) =>
        httpRequest(url, options, resolve).on('error', reject).end(bodyOf(message)),
      );
      return resultOf(response.statusCode === 200, JSON.parse(await text(response)));
    },
  };
}

export function natsCaller(name: string, nats: NatsConnection): Caller {
  return {
    type: 'NATS',
    name: `NATS at ${name}`,
    async send(message) {
      const options = { headers: natsHeaders(headersOf(message)), timeout: message.timeoutMs + GRACE_MS };
      const reply = await nats.request(`grain.${message.service}.${message.identity}.SayHello`, bodyOf(message), options);
      return resultOf(!reply.headers?.has('Grain-Error'), reply.json());
    },
  };
}

/** The messages have no `Nats-Msg-Id`, so the gateway must recognize a second delivery without help. */
export function streamCaller(name: string, nats: NatsConnection): Caller {
  return {
    type: 'stream',
    name: `stream at ${name}`,
    async send(message) {
      await nats.jetstream().publish(`appends.${message.service}.${message.identity}`, bodyOf(message), { timeout: message.timeoutMs });
      return { outcome: 'queued' };
    },
  };
}

/** The C# peer cannot send a key. */
export function peerCaller(cluster: Home, peer: () => Peer): Caller {
  return {
    type: cluster,
    name: cluster,
    async send({ service, identity, request, key, timeoutMs }) {
      const fields = {
        kind: nameIn(cluster, service),
        identity,
        timeoutMs,
        key,
        type: 'hello.HelloRequest',
        json: { name: JSON.stringify(request) },
      };
      const { type, json } = await peer().call<{ type: string; json: Fields }>('request', fields, timeoutMs + GRACE_MS);
      return resultOf(type === 'hello.HelloResponse', json);
    },
  };
}

type Fields = Readonly<Partial<Record<'code' | 'reason' | 'outcome' | 'message' | 'err', string>>>;

/** C# has the text of an error in `err`, and its reason in `code`. */
function resultOf(isOk: boolean, { code, reason = code, outcome, err, message = err ?? '' }: Fields): Result {
  if (isOk) return { outcome: 'ok', reply: JSON.parse(message) };
  if (reason === 'FULL') return { outcome: 'refused', reply: JSON.parse(message.slice(message.indexOf('{'))) };
  if (reason === 'ALREADY_APPLIED') return { outcome: 'applied', error: message };
  return { outcome: outcome === 'not-applied' ? outcome : 'unknown', error: `${reason} ${message}` };
}

function headersOf({ key, timeoutMs }: Message): Record<string, string> {
  return { 'Content-Type': 'application/json', 'Grain-Timeout': `${timeoutMs}ms`, ...(key && { 'Idempotency-Key': key }) };
}

function bodyOf({ request }: Message): string {
  return JSON.stringify({ name: JSON.stringify(request) });
}
