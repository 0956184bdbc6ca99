import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'node:test';
import type { GatewayConfig } from '../../../src/gateway/config/index.ts';
import { hostedKinds, loadHosted, loadHostedOrWarn } from '../../../src/gateway/hosting/host-module.ts';
import { type ClusterKind, MemoryStore, remindersKind } from '../../../src/index.ts';
import { recordingLogger } from '../nats-api/echo-client.ts';

const folder = await mkdtemp(join(tmpdir(), 'protogate-kinds-'));
after(() => rm(folder, { recursive: true }));

describe('the kinds of a host module', () => {
  for (const [what, kinds, message] of [
    ['a function that throws', '() => { throw new Error("no database") }', /kinds\(\) failed for membership m: no database/],
    ['a function without a result', '() => undefined', /membership m are not an array/],
    ['an array of other objects', '[{ names: "A" }]', /membership m are not an array of objects with names and create/],
    ['an array of null', '[null]', /membership m are not an array/],
  ] as const)
    it(`must not be ${what}`, async () => {
      const file = join(folder, `${what.replaceAll(' ', '-')}.mjs`);
      await writeFile(file, `export const kinds = ${kinds};`);
      const { kindsIn } = await loadHosted(file);
      assert.throws(() => kindsIn({ name: 'm', dialect: 'go' }), { code: 'CONFIG_INVALID', message });
    });

  it('can depend on the membership', async () => {
    const file = join(folder, 'function.mjs');
    await writeFile(file, 'export const kinds = ({ dialect }) => dialect === "go" ? [{ names: "A", create: () => {} }] : [];');
    const { kindsIn } = await loadHosted(file);
    assert.deepEqual([kindsIn({ name: 'm', dialect: 'go' }).length, kindsIn({ name: 'm', dialect: 'csharp' }).length], [1, 0]);
  });

  it('can take long to load, and the gateway logs this until it is stopped', async (t) => {
    t.mock.timers.enable({ apis: ['setInterval'] });
    const file = join(folder, 'hangs.mjs');
    await writeFile(file, 'await new Promise(() => {}); export const kinds = [];');
    const [logger, stop] = [recordingLogger(), new AbortController()];
    const loading = loadHostedOrWarn(file, logger, stop.signal);
    t.mock.timers.tick(5000);
    assert.match(logger.lines[0]!.message, /still loading, so the gateway .* accepts no calls/);
    stop.abort(new Error('stopped'));
    await assert.rejects(loading, /stopped/);
    t.mock.timers.tick(5000);
    assert.equal(logger.lines.length, 1);
  });

  it('are asked only for the membership that hosts them', async () => {
    const module = join(folder, 'one.mjs');
    await writeFile(
      module,
      'export const kinds = ({ name }) => { if (name !== "a") throw new Error(name); return [{ names: "A", create: () => {} }] };',
    );
    const { kindsIn } = await loadHosted({ module, in: 'a' });
    assert.deepEqual([kindsIn({ name: 'a', dialect: 'go' }).length, kindsIn({ name: 'b', dialect: 'go' }).length], [1, 0]);
  });

  it('cannot have the same name in two clusters if they have a store', () => {
    const memberships = [
      { name: 'a', dialect: 'go' },
      { name: 'b', dialect: 'csharp' },
    ] as unknown as GatewayConfig['memberships'];
    const cart = (names: ClusterKind['names']) => ({ names, create: () => ({ receive() {} }) });
    const kindsOf = (names: ClusterKind['names'], store?: MemoryStore) =>
      hostedKinds({ kindsIn: () => [cart(names), remindersKind()], store }, memberships).length;
    const message = /the actors of Cart in a and in b would share their states .* host\.in/;
    assert.throws(() => kindsOf('Cart', new MemoryStore()), { code: 'CONFIG_INVALID', message });
    assert.equal(kindsOf('Cart'), 4);
    assert.equal(kindsOf({ go: 'Cart', csharp: 'shop.Cart' }, new MemoryStore()), 4);
    const kinds = [cart('Cart'), remindersKind({ store: new MemoryStore() })];
    assert.throws(() => hostedKinds({ kindsIn: () => kinds, store: undefined }, memberships), /would share their reminders/);
  });
});
