import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from 'nats';
import { silentLogger } from '../../../src/common/logger.ts';
import { NatsConnection } from '../../../src/gateway/nats/index.ts';
import { NatsStore } from '../../../src/gateway/nats/nats-store.ts';
import { NatsServer } from '../../../src/kit/testkit/index.ts';
import { parseKey, type StateKey, storedValues } from '../../../src/member/state/index.ts';
import { openSystem } from '../actor/support.ts';
import { activate, ask, numberCodec, ROGER } from './counter.ts';

test('a NATS client that watches the bucket gets each version of the state with its key', { timeout: 120_000 }, async (t) => {
  const server = await NatsServer.start({ jetStream: true });
  t.after(() => server.stop());
  const connection = new NatsConnection({ url: server.url, name: 'state', logger: silentLogger });
  t.after(() => connection.close());
  const store = await NatsStore.open({ connection, bucket: 'state' });
  const { system } = openSystem(t);
  const watcher = await connect({ servers: server.url });
  t.after(() => watcher.close());
  const bucket = await watcher.jetstream().views.kv('state', { bindOnly: true });
  const feed = (await bucket.watch({ key: '*.*' }))[Symbol.asyncIterator]();
  const next = async () => {
    const { value: entry } = await feed.next();
    return { whose: parseKey(entry.key, '.') as StateKey, revision: entry.revision, operation: entry.operation, value: entry.value };
  };
  const julia = { ...ROGER, kind: 'shop.Person', identity: 'Julia 1' };
  const people = [activate(system, { store }), activate(system, { store }, julia)] as const;

  let revision = 0;
  for (const [i, whose] of [ROGER, julia, ROGER, ROGER].entries()) {
    const count = await ask(system, people[whose === ROGER ? 0 : 1].pid, 'set');
    const seen = await next();
    assert.deepEqual(seen.whose, { kind: whose.kind, identity: whose.identity });
    assert.deepEqual([seen.operation, storedValues(seen.value).map(numberCodec.decode)], ['PUT', [count]]);
    assert.equal(Buffer.from(seen.value).toString().split('\n').at(-1), String(count), 'the state follows the first line');
    assert.ok(seen.revision > revision, `after change ${i}`);
    revision = seen.revision;
  }
  await ask(system, people[0].pid, 'clear');
  const { whose, value } = await next();
  assert.deepEqual([whose.identity, storedValues(value)], ['Roger', []]);

  const { streams } = await watcher.jetstreamManager();
  await streams.purge('KV_state');
  await assert.rejects(store.save({ kind: 'Person/events', identity: 'Roger/4' }, numberCodec.encode(1), 'new'), { code: 'UNREACHABLE' });
  assert.equal((await streams.info('KV_state')).state.messages, 0, 'a bucket that has lost its data gets no later event');
});
