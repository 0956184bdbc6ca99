import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { Clusters } from '../../src/gateway/api/clusters.ts';
import type { RunningGateway } from '../../src/index.ts';
import { eventually } from '../../src/kit/testkit/index.ts';
import { faults } from './failing-store-module.ts';
import { Rig } from './rig.ts';

const PATIENT = { timeoutMs: 60_000 };

const rig = await Rig.forFile({ jetStream: true });

const outageOf = ({ clusters }: RunningGateway, kind: string) => (clusters as Clusters).outage({ kind });

async function call({ addresses }: RunningGateway, path: string, body: object = {}) {
  const request = { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(body) };
  const response = await fetch(`http://${addresses.http}/v1/grains/${path}`, request);
  return { status: response.status, text: await response.text() };
}

describe('the health of a gateway', () => {
  it('sees that the store of `host` fails, but not because of one identity', async (t) => {
    const gateway = await rig
      .sharedWith(t)
      .gateway({ memberships: [rig.membership('a')], http: {}, host: 'test/gateway/failing-store-module.ts' });
    assert.equal(outageOf(gateway, 'Counter'), undefined);
    assert.equal(outageOf(gateway, 'Nobody'), 'no member hosts the kind Nobody');

    faults.fails = (_, { identity }) => identity === 'bad';
    assert.equal((await call(gateway, 'Counter/bad/Increment')).status, 422);
    assert.equal(outageOf(gateway, 'Counter'), undefined);

    // No call is needed.
    faults.fails = () => true;
    await eventually(() => assert.equal(outageOf(gateway, 'Counter'), 'the store host cannot be used: load failed'), PATIENT);
    assert.equal((await call(gateway, 'Counter/a/Increment')).status, 503);

    // A read does not prove that the store can be used again.
    faults.fails = (operation) => operation === 'save';
    await eventually(() => assert.match(outageOf(gateway, 'Counter') ?? '', /save failed/), PATIENT);
    assert.equal((await call(gateway, 'Counter/a/Increment')).status, 503);

    faults.fails = () => false;
    await eventually(() => assert.equal(outageOf(gateway, 'Counter'), undefined), PATIENT);
    assert.equal((await call(gateway, 'Counter/a/Increment')).status, 200);
  });
});
