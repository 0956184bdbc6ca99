import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import type { LookupName } from '../../../src/index.ts';
import { Rig } from '../rig.ts';

/** Starts a gateway with a C# and a Go membership in the Consul service `shop`. @param lookup lookup of an existing C# member; default: none */
async function start(t: TestContext, lookup?: LookupName) {
  const rig = await Rig.forTest(t);
  if (lookup !== undefined) await rig.join('shop', { dialect: 'csharp', lookup });
  const memberships = ['go', 'csharp'].map((dialect) => rig.membership(dialect, { dialect, cluster: 'shop', role: 'member' }));
  return (await rig.gateway({ memberships, schemas: [] })).status().memberships;
}

describe('one Consul service', { concurrency: true }, () => {
  for (const [others, lookup] of [
    ['there are no other members'],
    ['all C# members use PartitionActivator', 'partition-activator'],
  ] as const)
    test(`a gateway joins with a C# and a Go membership in one Consul service if ${others}`, async (t) => {
      const { csharp, go } = await start(t, lookup);
      assert.deepEqual([csharp?.ready, go?.ready], [true, true]);
    });

  // C# members with PartitionIdentity would stop activating actors if a Go member were in their member list.
  test('a gateway joins only with its C# membership if C# members use PartitionIdentity', async (t) => {
    const { csharp, go } = await start(t, 'partition-identity');
    assert.deepEqual([csharp?.ready, go?.ready], [true, false]);
    assert.match(go?.detail ?? '', /the members of shop use the dialect csharp/);
  });
});
