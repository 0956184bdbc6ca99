import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import { eventually } from '../../../src/kit/testkit/eventually.ts';
import { idsOf, type TestNode } from './node.ts';

/** Creates the nodes of one test. Each test has its own cluster. */
export interface TestSetup {
  /** Returns a node that has not joined yet. The nodes of a setup have each other's addresses, if the provider needs them. */
  node(options?: { readonly kinds?: readonly string[]; readonly port?: number }): Promise<TestNode>;
}

/** The tests that every provider must pass (src/member/cluster/members/provider.ts). */
export function providerCompliance(name: string, newSetup: (t: TestContext) => Promise<TestSetup>): void {
  async function nodes(t: TestContext, count: number): Promise<TestNode[]> {
    const setup = await newSetup(t);
    const created: TestNode[] = [];
    for (let i = 0; i < count; i++) {
      const node = await setup.node(i === 0 ? { kinds: ['Hello', 'Counter'] } : {});
      created.push(node);
      t.after(() => node.leave());
    }
    return created;
  }
  async function joined(t: TestContext, count: number): Promise<TestNode[]> {
    const created = await nodes(t, count);
    for (const node of created) await node.join();
    await waitForMembers(created, created);
    return created;
  }
  const waitForMembers = (observers: readonly TestNode[], expected: readonly TestNode[]) =>
    eventually(() => {
      for (const observer of observers) assert.deepEqual(observer.ids, idsOf(...expected));
    });

  describe(`${name} provider`, () => {
    test('members see each other and themselves, with host, port and kinds', async (t) => {
      const [a, b] = (await joined(t, 2)) as [TestNode, TestNode];
      const { id, host, port } = a.self;
      for (const node of [a, b]) {
        const seen = node.lists.at(-1)?.find((member) => member.id === id);
        assert.deepEqual({ ...seen, kinds: [...(seen?.kinds ?? [])].sort() }, { id, host, port, kinds: ['Counter', 'Hello'] });
      }
    });

    test('a single member sees itself', async (t) => {
      await joined(t, 1);
    });

    test('members join, leave and crash without affecting the others', async (t) => {
      const [a, b, c] = (await nodes(t, 3)) as [TestNode, TestNode, TestNode];
      await a.join();
      await b.join();
      await waitForMembers([a, b], [a, b]);
      await c.join();
      await waitForMembers([a, b, c], [a, b, c]);
      await c.leave();
      await waitForMembers([a, b], [a, b]);
      assert.deepEqual(c.lost, [], 'leaving does not count as a loss');
      await b.crash();
      await waitForMembers([a], [a]);
      assert.deepEqual(a.lost, []);
      // The lists show exactly these changes, one by one.
      assert.deepEqual(
        a.lists.map((list) => list.length),
        [1, 2, 3, 2, 1],
      );
      const all = idsOf(a, b, c);
      for (const list of a.lists)
        assert.ok(list.every((member) => all.includes(member.id)) && list.some((member) => member.id === a.self.id));
    });

    test('a restarted process at the same address is listed under its new id', async (t) => {
      const setup = await newSetup(t);
      const a = await setup.node();
      const old = await setup.node();
      t.after(() => a.leave());
      for (const node of [a, old]) await node.join();
      await waitForMembers([a, old], [a, old]);
      await old.crash();
      const successor = await setup.node({ port: old.port });
      t.after(() => successor.leave());
      await successor.join();
      await waitForMembers([a, successor], [a, successor]);
      assert.equal(successor.address, old.address);
    });

    test('an aborted start rejects with PROVIDER_FAILED and can be closed', async (t) => {
      const [a] = (await nodes(t, 1)) as [TestNode];
      await assert.rejects(a.join(AbortSignal.abort()), { code: 'PROVIDER_FAILED' });
      await a.leave();
      assert.deepEqual([a.lists, a.lost], [[], []]);
    });

    test('deregister and close are idempotent, work before a start, and release all resources', async (t) => {
      const [idle, busy] = (await nodes(t, 2)) as [TestNode, TestNode];
      await eventually(() => assert.deepEqual(handles(), ['Timeout']));
      for (const node of [idle, busy]) {
        if (node === busy) await node.join();
        await Promise.all([node.provider.deregister(), node.provider.deregister()]);
        await Promise.all([node.provider.close(), node.provider.close()]);
        await node.provider.deregister();
      }
      await eventually(() => assert.deepEqual(handles(), ['Timeout']));
      const lists = busy.lists.length;
      await assert.rejects(busy.join(), { code: 'STOPPED' });
      assert.equal(busy.lists.length, lists);
    });
  });
}

/** Resources that keep the event loop alive, among them the one timer of `eventually`. */
function handles(): readonly string[] {
  return process.getActiveResourcesInfo().filter((kind) => ['Timeout', 'TCPSocketWrap', 'TLSWrap', 'ConnectWrap'].includes(kind));
}
