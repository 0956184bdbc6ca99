import assert from 'node:assert/strict';
import { it } from 'node:test';
import { silentLogger } from '../../src/common/logger.ts';
import { Cluster, kubernetes } from '../../src/index.ts';
import { eventually } from '../../src/kit/testkit/index.ts';
import { type Json, setPodVariables } from '../kubernetes/api-server.ts';
import { CLUSTER, startGateway } from '../kubernetes/members.ts';
import { TestNamespace } from '../kubernetes/namespace.ts';
import { startApiServer } from '../kubernetes/start-api-server.ts';

it('a gateway passes its startup probe although one of two members is on a lost node', async (t) => {
  const server = await startApiServer();
  setPodVariables(server);
  const namespace = await TestNamespace.create(server);
  const provider = kubernetes(namespace.optionsOf(await namespace.pod()));
  const member = new Cluster({ dialect: 'go', cluster: CLUSTER, provider, logger: silentLogger });
  t.after(async () => {
    await member.leave();
    await server.stop();
    namespace.close();
  });
  await member.join();
  const stranded = await namespace.pod({ labels: { cluster: CLUSTER, port: '1', 'member-id': 'x', 'kind-Hello': 'true' } });
  await stranded.failConditionReady();
  const gateway = await startGateway('go', namespace, await namespace.pod({ isReady: false }), 'member');
  t.after(() => gateway.process.kill());
  await eventually(
    async () => {
      const [{ members }] = (await gateway.get('/v1/state')).memberships;
      assert.equal(members.filter(({ silent }: Json) => silent).length, 1);
      const { ready, memberships } = await gateway.get('/readyz?started');
      assert.deepEqual([ready, memberships[CLUSTER].ready, memberships[CLUSTER].waitsForPod], [true, false, true]);
    },
    { timeoutMs: 60_000 },
  );
});
