import assert from 'node:assert/strict';
import { it } from 'node:test';
import { silentLogger as logger } from '../../../src/common/logger.ts';
import { deferred } from '../../../src/common/waiting.ts';
import { checkedAgainst } from '../../../src/gateway/checks/schemas.ts';
import type { KindSource } from '../../../src/gateway/clusters/kind-source.ts';
import { KindSources } from '../../../src/gateway/clusters/kind-sources.ts';
import { Membership } from '../../../src/gateway/clusters/membership.ts';
import { statusOf } from '../../../src/gateway/clusters/status.ts';
import { Certificates } from '../../../src/gateway/config/certificates.ts';
import { LiveSchemas } from '../../../src/gateway/schemas/live-schemas.ts';
import { Transcoder } from '../../../src/gateway/transcode/transcode.ts';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { loadFrom } from '../in-process.ts';
import { Rig } from '../rig.ts';

const kindsIn = (names: string) => () => [{ names, create: () => ({ receive() {} }) }];

it('a membership hosts the kinds of any source as soon as its needs are met, and drains it before it joins again', async (t) => {
  const rig = await Rig.forTest(t);
  const { config } = await loadFrom({ memberships: [rig.membership()] });
  const schemas = new LiveSchemas({ ...checkedAgainst(config), logger });
  const deps = {
    schemas,
    logger,
    limits: config.limits,
    transcoder: new Transcoder(schemas),
    certificates: new Certificates(config, logger),
  };
  const membership = new Membership(config.memberships[0]!, deps);
  const drained: boolean[] = [];
  const plain: KindSource = {
    kindsIn: kindsIn('Plain'),
    drain: async ({ cluster }, stopping) => void (await stopping.then(() => drained.push(cluster.joined))),
  };
  const sources = new KindSources([plain, { kindsIn: kindsIn('Late'), needs: ['nats'] }]);
  const nats = deferred();
  membership.open(sources, [membership]);
  rig.after(() => membership.leave());
  const prepared = sources.prepare({ schemas, nats: { ready: () => nats.promise, failure: deferred().promise } }, () =>
    membership.updateKinds(),
  );
  await membership.start();
  const status = () => statusOf(membership, () => []);
  assert.deepEqual([membership.kinds.kinds, status().ready], [['Plain'], false]);
  assert.match(status().detail, /, does not host Late yet$/);

  nats.resolve();
  await prepared;
  await eventually(() => assert.deepEqual([membership.kinds.kinds.toSorted(), status().ready], [['Late', 'Plain'], true]));
  assert.deepEqual(drained, [true]);
});

it('the start fails if a source needs a part that is not configured', async () => {
  const sources = new KindSources([{ kindsIn: kindsIn('Late'), needs: ['nats'] }]);
  await assert.rejects(sources.prepare({ schemas: undefined, nats: undefined }, assert.fail), { message: /^nats: is required/ });
});
