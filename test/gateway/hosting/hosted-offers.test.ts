import assert from 'node:assert/strict';
import { it } from 'node:test';
import { Counter, Hello } from '../../../demo/gen/hello_pb.ts';
import { loadSchemas } from '../../../src/gateway/checks/schemas.ts';
import type { GatewayConfig } from '../../../src/gateway/config/index.ts';
import { offerHostedKinds } from '../../../src/gateway/hosting/hosted-offers.ts';
import { Schemas } from '../../../src/gateway/schemas/schemas.ts';
import { type ClusterKind, defineGrain, MemoryStore, remindersKind } from '../../../src/index.ts';
import { recordingLogger } from '../nats-api/echo-client.ts';

const create = () => ({}) as never;
const hello = defineGrain({ service: Hello, create });
const counter = defineGrain({ service: Counter, create });

const dotnet = { name: 'dotnet', dialect: 'csharp' };
const go = { name: 'go', dialect: 'go' };

/** Returns the added entries as `kind to as`, and the log. */
function offer(kinds: readonly ClusterKind[], others: readonly object[], federation: readonly object[] = [], host: unknown = { in: 'go' }) {
  const logger = recordingLogger();
  const config = { host, memberships: [go, ...others], federation } as unknown as GatewayConfig;
  const current = Schemas.load([]).withHosted(kinds.flatMap(({ service }) => service ?? []));
  const entries = offerHostedKinds(config, { kindsIn: () => kinds }, { current, incomplete: false }, logger);
  return [...entries.map(({ kind, to, as }) => `${kind} ${to} ${as}`), ...logger.lines.map(({ level, message }) => `${level} ${message}`)];
}

it('kinds of one membership are offered to all others, with the names of their generators', () => {
  assert.deepEqual(offer([hello, counter], [dotnet, { name: 'other', dialect: 'go' }]), [
    'Hello dotnet hello.Hello',
    'Hello other Hello',
    'Counter dotnet hello.Counter',
    'Counter other Counter',
  ]);
  assert.deepEqual(offer([hello], [dotnet], [], 'grains.ts'), []);
  assert.deepEqual(offer([remindersKind({ store: new MemoryStore() })], [dotnet]), [], 'reminders stay in their cluster');
});

it('a written entry for a hosted kind replaces the added ones', () => {
  const written = { from: 'go', to: ['dotnet'], as: 'Greeter' };
  for (const kind of ['Hello', 'hello.Hello'])
    assert.deepEqual(offer([hello, counter], [dotnet], [{ ...written, kind }]), ['Counter dotnet hello.Counter']);
});

it('offers that cannot work are left out and logged', () => {
  assert.deepEqual(offer([hello], [{ ...dotnet, role: 'client' }]), [
    'info host: Hello is not available in dotnet: dotnet cannot get hello.Hello, because this gateway is only a client there (role is client)',
  ]);
  // Two methods of Counter have the same argument type.
  const [problem, ...rest] = offer([counter], [{ name: 'kotlin', dialect: 'classic' }]);
  assert.match(problem!, /^warn host: Counter is not available in kotlin: hello\.Counter: Kotlin nodes cannot distinguish/);
  assert.deepEqual(rest, []);
});

it('routes to hosted kinds need no other schema, also if the module was not loaded', () => {
  const routes = [{ subject: 'a', kind: 'Hello', identity: 'x', method: 'SayHello' }];
  const config = { memberships: [go], routes, streams: [], federation: [], access: [], schemas: [] } as unknown as GatewayConfig;
  loadSchemas({ ...config, host: 'grains.ts' });
  loadSchemas(config, [Hello]);
  assert.throws(() => loadSchemas(config), /no schema defines the kind Hello/);
});
