import assert from 'node:assert/strict';
import { it } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { CallCapacity } from '../../../src/gateway/calls/call-capacity.ts';
import { CallPath } from '../../../src/gateway/calls/call-path.ts';
import { FederatedActor, type OfferedKind } from '../../../src/gateway/federation/federated-actor.ts';
import { CallMetrics } from '../../../src/gateway/telemetry/call-metrics.ts';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { type Context, EncodedMessage, type PID } from '../../../src/member/actor/index.ts';
import type { ClusterInit } from '../../../src/member/cluster/index.ts';
import { resolveIn } from '../kinds.ts';

/** The part of an actor system that the actor uses. */
function systemWith(send: (target: PID, message: EncodedMessage) => void) {
  const system = { registry: { requests: { id: 'requests' } } };
  return { ...system, root: { system, send } };
}

function pathWith(maxBytes: number): CallPath {
  const capacity = new CallCapacity({ maxCalls: 100, maxBytes });
  return new CallPath({
    origin: { door: 'federation' },
    metrics: new CallMetrics(),
    kinds: { resolve: (names) => resolveIn(['Counter'], names) },
    capacity,
  });
}

it('the headers of forwarded calls count towards limits.inFlightBytes', () => {
  const errors: unknown[] = [];
  const kind = {
    home: { name: 'Counter', known: () => ({}), requireFullName: () => 'Counter', membership: { request: () => new Promise(() => {}) } },
    entry: 'Counter',
    translation: { request: (request: EncodedMessage) => ({ request }), error: (error: unknown) => errors.push(error) },
    timeoutMs: 1000,
    path: pathWith(10_000),
    logger: {},
  } as unknown as OfferedKind;
  const actor = new FederatedActor(kind, {
    identity: 'a',
    self: { id: 'a' },
    cluster: { remote: { guard: { declareTypeAt() {} } }, system: systemWith(() => {}) },
  } as unknown as ClusterInit);
  const message = new EncodedMessage('Increment', new Uint8Array(1));
  for (let i = 0; i < 20; i++) actor.receive({ message, sender: {} as PID, headers: { 'X-A': 'x'.repeat(1000) } } as unknown as Context);
  assert.ok(errors.length >= 10);
  assert.match(String(errors[0]), /limits\.inFlightBytes/);
});

it('messages that arrive while the actor is being located do not overtake earlier ones, and neither do their replies', async () => {
  const sent: string[] = [];
  const received: string[] = [];
  const answers: (() => void)[] = [];
  let isKnown = false;
  const kind = {
    home: {
      name: 'Counter',
      known: () => (isKnown ? {} : undefined),
      locate: async () => {
        await setImmediate();
        isKnown = true;
        void sendOthers();
      },
      requireFullName: () => 'Counter',
      membership: {
        request: (_identity: string, _kind: string, message: EncodedMessage) => {
          sent.push(message.typeName);
          return new Promise((resolve) => answers.push(() => resolve(message)));
        },
      },
    },
    entry: 'Counter',
    translation: { request: (request: EncodedMessage) => ({ request }), reply: (reply: EncodedMessage) => reply, isError: () => false },
    timeoutMs: 60_000,
    path: pathWith(100_000),
    logger: { warn() {} },
  } as unknown as OfferedKind;
  const system = systemWith((_, { typeName }) => void received.push(typeName));
  const actor = new FederatedActor(kind, {
    identity: 'a',
    cluster: { system, remote: { guard: { declareTypeAt() {} } } },
  } as unknown as ClusterInit);
  const send = (name: string) =>
    actor.receive({ message: new EncodedMessage(name, new Uint8Array()), sender: {} as PID } as unknown as Context);
  const names = Array.from({ length: 20 }, (_, i) => `${i}`);
  /** Sends one message in each of the next microtasks. */
  const sendOthers = async () => {
    for (const name of names.slice(1)) {
      send(name);
      await undefined;
    }
  };
  send('0');
  await eventually(() => sent.length === names.length);
  assert.deepEqual(sent, names);
  for (const answer of answers) answer();
  await eventually(() => received.length === names.length);
  assert.deepEqual(received, names);
});
