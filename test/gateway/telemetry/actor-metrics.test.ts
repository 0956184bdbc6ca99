import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Registry } from 'prom-client';
import { ActorMetricsRegistry } from '../../../src/gateway/telemetry/actor-metrics.ts';
import { ActorSystem, EncodedMessage, Props } from '../../../src/member/actor/index.ts';
import { heapBytes } from '../../heap-bytes.ts';
import { startInProcess, staticMembership } from '../in-process.ts';

describe('actor metrics', () => {
  it('have the names of Proto.OpenTelemetry and a membership label', async () => {
    const registry = new Registry();
    const metrics = new ActorMetricsRegistry(registry);
    for (const name of ['dotnet', 'go']) {
      const system = new ActorSystem({ metrics: metrics.of(name) });
      const pid = system.root.spawn(Props.fromFunction((ctx) => (ctx.message === 'x' ? ctx.respond('y') : undefined)));
      await system.root.requestAsync(pid, 'x');
      await system.root.stopAsync(pid);
      system.root.send(pid, 'x');
      await system.shutdown();
    }
    const text = await registry.metrics();
    for (const line of [
      'protoactor_actor_spawn_count_total{membership="dotnet",actortype="function"} 1',
      'protoactor_actor_stopped_count_total{membership="go",actortype="function"} 1',
      'protoactor_actor_messagereceive_duration_seconds_count{membership="dotnet",actortype="function",messagetype="string"} 1',
      'protoactor_actor_mailbox_length_bucket{le="0",membership="go",actortype="function"}',
      'protoactor_deadletter_count_total{membership="dotnet",messagetype="string"} 1',
      'protoactor_future_started_count_total{membership="dotnet"} 2',
      'protoactor_future_completed_count_total{membership="dotnet"} 2',
    ]) {
      assert.ok(text.includes(line), `${line}\n${text}`);
    }
    for (const name of ['restarted_count_total', 'failure_count_total'])
      assert.ok(text.includes(`# TYPE protoactor_actor_${name} counter`));
    assert.ok(text.includes('# TYPE protoactor_future_timedout_count_total counter'));
  });

  it('shorten the names of message types, because peers choose them', async () => {
    const registry = new Registry();
    const metrics = new ActorMetricsRegistry(registry).of('m');
    for (let i = 0; i < 3; i++) metrics.deadLetter('x'.repeat(4096));
    const text = await registry.metrics();
    assert.ok(text.includes(`messagetype="${'x'.repeat(200)}…"} 3`), text);
  });

  it('do not keep the received messages in memory from which the names of types were read', () => {
    const metrics = new ActorMetricsRegistry(new Registry()).of('m');
    const before = heapBytes();
    for (let i = 0; i < 100; i++) {
      const received = `${'x'.repeat(100_000)} type.with.a.long.name.${i}`;
      metrics.deadLetter(received.slice(100_001));
    }
    const keptBytes = heapBytes() - before;
    assert.ok(keptBytes < 2_000_000, `${keptBytes}`);
    metrics.futureStarted();
  });

  it('are in /metrics for each hosted kind', async (t) => {
    const memberships = [staticMembership(['127.0.0.1:1'])];
    const gateway = await startInProcess(t, { memberships, http: {}, host: 'test/gateway/greeter-module.ts' });
    const url = `http://${gateway.addresses.http}`;
    const headers = { 'content-type': 'application/json', 'grain-type': 'hello.HelloRequest' };
    for (let i = 0; i < 3; i++) assert.ok((await fetch(`${url}/v1/grains/Greeter/Roger/-`, { method: 'POST', headers, body: '{}' })).ok);
    const text = await (await fetch(`${url}/metrics`)).text();
    for (const line of [
      'protoactor_actor_spawn_count_total{membership="m",actortype="Greeter"} 1',
      'protoactor_actor_messagereceive_duration_seconds_count{membership="m",actortype="Greeter",messagetype="hello.HelloRequest"} 3',
    ])
      assert.ok(text.includes(line), `${line}\n${text}`);
    assert.match(text, /protoactor_future_started_count_total\{membership="m"\} [3-9]/);
  });

  it('have labels for a limited number of message types', async () => {
    const registry = new Registry();
    const system = new ActorSystem({ metrics: new ActorMetricsRegistry(registry).of('m') });
    const nobody = system.root.spawn(Props.fromFunction(() => {}));
    await system.root.stopAsync(nobody);
    for (let i = 0; i < 1000; i++) system.root.send(nobody, new EncodedMessage(`evil.Type${i}`, new Uint8Array()));
    await system.shutdown();
    const [deadLetters] = (await registry.getMetricsAsJSON()).filter(({ name }) => name === 'protoactor_deadletter_count_total');
    assert.ok((deadLetters?.values.length ?? 0) <= 201);
    assert.ok(deadLetters?.values.some(({ labels, value }) => labels['messagetype'] === 'other' && value >= 800));
  });
});
