import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { silentLogger } from '../../../src/common/logger.ts';
import { startGateway } from '../../../src/gateway/gateway.ts';
import { loadConfig } from '../../../src/gateway/load-config.ts';
import { eventually, freePort } from '../../../src/kit/testkit/index.ts';
import { moduleInCheckout } from '../../../src/kit/testkit/programs.ts';

/** Starts a gateway that is alone in its cluster, and returns its status. */
async function start(t: TestContext, role: string | undefined, sections: object = {}) {
  const folder = await mkdtemp(join(tmpdir(), 'protogate-role-'));
  t.after(() => rm(folder, { recursive: true, force: true }));
  const listen = `127.0.0.1:${await freePort()}`;
  const membership = {
    name: 'm',
    dialect: 'csharp',
    cluster: 'c',
    listen,
    provider: { static: { members: [listen] } },
    ...(role && { role }),
  };
  const file = join(folder, 'gateway.json');
  await writeFile(file, JSON.stringify({ memberships: [membership], ...sections }));
  const { config } = await loadConfig({ file, env: {} });
  const gateway = await startGateway(config, { logger: silentLogger, signal: AbortSignal.timeout(60_000) });
  t.after(() => gateway.close());
  return () => gateway.status().memberships['m']?.detail ?? '';
}
const host = moduleInCheckout('demo/host.ts');

describe('the role of a gateway', () => {
  it('is client if it hosts nothing, else member', async (t) => {
    const [client, member] = [await start(t, undefined), await start(t, undefined, { host })];
    await eventually(() => assert.match(client(), /^not a client of c: the cluster has no members/));
    await eventually(() => assert.match(member(), /^member 127/));
  });

  it('can be member without hosted kinds', async (t) => {
    const status = await start(t, 'member');
    await eventually(() => assert.match(status(), /^member 127/));
  });

  it('cannot be client with hosted kinds', async (t) => {
    await assert.rejects(start(t, 'client', { host }), {
      code: 'CONFIG_INVALID',
      message: /host: cannot be hosted in the membership m \(.*hello\.Hello.*\), because its role is client/,
    });
  });
});
