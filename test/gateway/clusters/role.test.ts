import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { eventually, freePort } from '../../../src/kit/testkit/index.ts';
import { startInProcess, staticMembership } from '../in-process.ts';

/** Starts a gateway that is alone in its cluster, and returns its status. */
async function start(t: TestContext, role: string | undefined, sections: object = {}, settings: object = {}) {
  const listen = `127.0.0.1:${await freePort()}`;
  const memberships = [staticMembership([listen], { dialect: 'csharp', cluster: 'c', listen, role, ...settings })];
  const gateway = await startInProcess(t, { memberships, schemas: [], ...sections });
  return () => gateway.status().memberships['m']?.detail ?? '';
}
const host = 'demo/host.ts';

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

  it('is member with hostTopics, and cannot be client then', async (t) => {
    const status = await start(t, undefined, {}, { hostTopics: true });
    await eventually(() => assert.match(status(), /^member 127/));
    await assert.rejects(start(t, 'client', {}, { hostTopics: true }), { message: /hostTopics: must not be true/ });
  });

  it('cannot be client with hosted kinds', async (t) => {
    await assert.rejects(start(t, 'client', { host }), {
      code: 'CONFIG_INVALID',
      message: /host: cannot be hosted in the membership m \(.*hello\.Hello.*\), because its role is client/,
    });
  });
});
