import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it, type TestContext } from 'node:test';
import { eventually } from '../../../src/kit/testkit/index.ts';
import type { Member } from '../../../src/member/cluster/members/member.ts';
import type { Identify } from '../../../src/member/cluster/members/provider.ts';
import { csharp, go } from '../../../src/member/dialects/index.ts';
import { elapse } from '../../elapse.ts';
import type { ApiServer } from '../../kubernetes/api-server.ts';
import { MEMBER_VERBS, prefixed, type TestPod } from '../../kubernetes/namespace.ts';
import { startApiServer } from '../../kubernetes/start-api-server.ts';
import { type PodNode, type PodNodeOptions, PodNodes } from './kubernetes-nodes.ts';

let server: ApiServer;
before(async () => {
  server = await startApiServer();
});
after(() => server.stop());

const setUp = (t: TestContext) => PodNodes.create(t, server);
const untilIds = (node: PodNode, ...ids: string[]) => eventually(() => assert.deepEqual(node.ids, ids.sort()));
const UNTOUCHED = { labels: { app: 'test' }, annotations: undefined };

describe('the labels of a member', { concurrency: true }, () => {
  for (const [dialect, kindLabels] of [
    [csharp, {}],
    [go, { 'kind-Hello': 'true' }],
  ] as const)
    it(`are those of ${dialect.name}, and are removed when it leaves`, async (t) => {
      const kinds = ['Hello', '$offer.Hello@orders'];
      const nodes = await setUp(t);
      const node = await nodes.member({ dialect, kinds });
      assert.deepEqual(await node.pod.metadata(), {
        labels: { app: 'test', ...prefixed({ cluster: 'shop', port: `${node.port}`, 'member-id': node.self.id, ...kindLabels }) },
        annotations: prefixed({ kinds: 'Hello;$offer.Hello@orders' }),
      });
      assert.deepEqual((await nodes.client({ dialect })).lists, [[node.self]]);
      await node.leave();
      assert.deepEqual(await node.pod.metadata(), UNTOUCHED);
    });

  it('replace those of a former process, in a separate step before the members are examined', async (t) => {
    const nodes = await setUp(t);
    const pod = await nodes.goPod('former', { labels: { port: '1', host: 'old' } });
    const node = await nodes.node({ dialect: go, pod });
    let whenExamined: unknown;
    await node.join(undefined, async () => {
      whenExamined = await pod.metadata();
    });
    assert.deepEqual(whenExamined, UNTOUCHED);
    assert.deepEqual(Object.keys((await pod.metadata()).labels).length, 5);
  });

  it('never replace those of a process that runs in the same pod', async (t) => {
    const nodes = await setUp(t);
    const pod = await nodes.namespace.pod();
    const both = [await nodes.node({ pod }), await nodes.node({ pod, cluster: 'other' })];
    const results = await Promise.allSettled(both.map((node) => node.join()));
    const [refused] = results.flatMap((result) => (result.status === 'rejected' ? result.reason : []));
    assert.match(refused.message, /pod pod-\d+ already announces a member of \w+ on port \d+, and a pod can announce only one member/);
    const [winner, loser] = (results[0]!.status === 'fulfilled' ? both : both.reverse()) as [PodNode, PodNode];
    await loser.leave();
    assert.ok(Object.values((await pod.metadata()).labels).includes(winner.self.id));
    assert.deepEqual(winner.lost, []);
  });

  it('are not written if the examination of the members fails', async (t) => {
    const node = await (await setUp(t)).node();
    const examine = () => Promise.reject(new Error('unreachable'));
    const stop = new AbortController();
    const joining = assert.rejects(node.join(stop.signal, examine), /the start was aborted: unreachable/);
    await eventually(() => node.retries.length > 1);
    stop.abort();
    await joining;
    assert.deepEqual(await node.pod.metadata(), UNTOUCHED);
  });
});

describe('the member list', { concurrency: true }, () => {
  it('has the ready pods of its cluster, with the addresses that the members use', async (t) => {
    const nodes = await setUp(t);
    await nodes.csharpPod('a', { ip: '127.0.0.5' });
    await nodes.csharpPod('b', { labels: { host: 'b.example' }, kinds: '' });
    await nodes.csharpPod('c', { labels: { 'host-prefix': 'c-0' }, subdomain: 'web' });
    await nodes.csharpPod('not-ready', { isReady: false });
    await nodes.csharpPod('elsewhere', { labels: { cluster: 'other' } });
    await nodes.goPod('go', { ip: '127.0.0.6', labels: { cluster: 'go', host: 'ignored' } });
    const kinds = ['Hello', 'prototopic'];
    assert.deepEqual((await nodes.client()).lists, [
      [
        { id: 'a', host: '127.0.0.5', port: 8090, kinds },
        { id: 'b', host: 'b.example', port: 8090, kinds: [] },
        { id: 'c', host: `c-0.web.${nodes.namespace.name}.svc.cluster.local`, port: 8090, kinds },
      ],
    ]);
    const goClient = await nodes.client({ cluster: 'go', dialect: go });
    assert.deepEqual(goClient.lists, [[{ id: 'go', host: '127.0.0.6', port: 8090, kinds: ['Hello'] }]]);
  });

  it('of a client needs only list and watch, no pod of its own, and can be in a different namespace', async (t) => {
    const [here, there] = [await setUp(t), await setUp(t)];
    const serviceAccount = await here.namespace.account(['list', 'watch'], 'reader', there.namespace);
    await there.csharpPod('elsewhere', { labels: { cluster: 'shop-v2' } });
    const client = await here.client({ serviceAccount, namespace: there.namespace.name, podName: 'absent' });
    assert.match(
      client.retries.at(-1)!,
      /no other member of shop is ready in namespace test-\d+; other clusters in this namespace: shop-v2/,
    );
    const pod = await there.csharpPod('a');
    await untilIds(client, 'a');
    await pod.delete();
    await untilIds(client);
  });

  for (const [fault, create] of Object.entries<(nodes: PodNodes) => Promise<TestPod>>({
    'no member-id': (nodes) => nodes.namespace.pod({ labels: { cluster: 'shop' }, isReady: false }),
    // C# also reads the labels of a pod that has ended.
    'incomplete labels': async (nodes) => {
      const pod = await nodes.namespace.pod({ labels: { cluster: 'shop' } });
      await pod.end();
      return pod;
    },
    'no valid port': (nodes) => nodes.csharpPod('x', { labels: { port: 'http' } }),
    'no annotation kinds': (nodes) => nodes.namespace.pod({ labels: { cluster: 'shop', port: '1', 'member-id': 'x' } }),
    'the same member-id': (nodes) => nodes.csharpPod('a'),
    'with the dialect go': (nodes) => nodes.goPod('x'),
  }))
    it(`lacks a pod that stops the lists of C# (${fault}); its name is logged once, and a new member waits`, async (t) => {
      const nodes = await setUp(t);
      await nodes.csharpPod('a');
      const [client, pod, node] = [await nodes.client(), await create(nodes), await nodes.node()];
      const joining = node.join();
      const problem = new RegExp(`pod ${pod.name} .*${fault}.*C# members`);
      await eventually(() => node.retries.filter((reason) => problem.test(reason)).length > 1);
      assert.deepEqual(await node.pod.metadata(), UNTOUCHED);
      await eventually(() => client.log.count(problem) > 0);
      await pod.delete();
      await joining;
      await untilIds(client, 'a', node.self.id);
      assert.equal(client.log.count(new RegExp(`^error: ${problem.source}`)), 1);
    });

  it('of a client lacks a former process at its own address', async (t) => {
    const nodes = await setUp(t);
    const client = await nodes.node();
    await nodes.csharpPod('former', { labels: { port: `${client.port}` } });
    await client.joinAsClient();
    assert.deepEqual(client.lists, [[]]);
  });

  it('keeps the member of a lost node, logs how to remove it, and examines it only if it accepts connections', async (t) => {
    const nodes = await setUp(t);
    const [stranded, gated] = [await nodes.csharpPod('a'), await nodes.csharpPod('b')];
    const running = await nodes.member();
    for (const pod of [stranded, running.pod]) await pod.failConditionReady();
    await gated.failConditionReady('ReadinessGatesNotReady');
    const node = await nodes.node();
    let examined: readonly Member[] = [];
    await node.join(undefined, async (others) => {
      examined = others;
    });
    assert.deepEqual(
      [examined.map(({ id }) => id).sort(), node.ids.length, node.provider.isReliable],
      [['b', running.self.id].sort(), 4, false],
    );
    assert.equal(node.log.count(new RegExp(`^error: node node-1 of .*kubectl delete pod ${stranded.name} .*--force`)), 1);
    for (const pod of [stranded, running.pod]) await pod.delete();
    await eventually(() => node.provider.isReliable);
  });
});

describe('a member', { concurrency: true }, () => {
  it('lists itself only when its pod is ready', async (t) => {
    const nodes = await setUp(t);
    const node = await nodes.member({ pod: await nodes.namespace.pod({ isReady: false }) });
    assert.deepEqual(node.ids, []);
    assert.match(node.obstacle!, /^pod pod-\d+ is not ready \(container main\)/);
    await node.pod.setReady(true);
    await untilIds(node, node.self.id);
    assert.deepEqual([node.obstacle, node.lost], [undefined, []]);
  });

  for (const [what, change, reason] of [
    ['is not ready', (pod) => pod.setReady(false), /is not ready \(container main\), so the other members have removed this one/],
    ['loses its label', (pod) => pod.setLabels({ cluster: null }), /the labels of pod \S+ were removed/],
    ['is deleted', (pod) => pod.delete(), /or the pod was deleted/],
    ['gets a different port', (pod) => pod.setLabels({ port: '1' }), /the labels of pod \S+ were changed/],
    ['announces a different process', (pod) => pod.setLabels({ 'member-id': 'other' }), /a pod can announce only one member/],
  ] as readonly [string, (pod: TestPod) => Promise<void>, RegExp][])
    it(`is lost if its pod ${what}`, async (t) => {
      const node = await (await setUp(t)).member();
      await change(node.pod);
      await eventually(() => assert.match(node.lost.join('\n'), reason));
      await node.leave();
      assert.deepEqual([node.lost.length, node.ids, node.log.count(/^warn/)], [1, [], 0]);
      if (what.includes('process')) assert.ok(Object.values((await node.pod.metadata()).labels).includes('other'));
    });

  it('stays if only an init container is not ready, which changes the condition ContainersReady', async (t) => {
    const nodes = await setUp(t);
    const node = await nodes.member();
    await node.pod.setReady(true);
    await nodes.csharpPod('a');
    await untilIds(node, 'a', node.self.id);
    await node.provider.checkRegistration!();
    assert.deepEqual(node.lost, []);
  });

  it('warns about a readiness probe that uses /readyz', async (t) => {
    const nodes = await setUp(t);
    for (const [readinessProbe, warnings] of [
      [{ httpGet: { path: '/readyz', port: 8080 } }, 1],
      [{ exec: { command: ['protogate', 'ready'] } }, 1],
      [{ httpGet: { path: '/livez', port: 8080 } }, 0],
    ] as const) {
      const node = await nodes.member({ pod: await nodes.namespace.pod({ container: { readinessProbe } }) });
      assert.equal(node.log.count(/^warn: the readiness probe of container main uses \/readyz/), warnings);
    }
  });
});

describe('the start', { concurrency: true }, () => {
  for (const verb of MEMBER_VERBS)
    it(`names the missing verb ${verb}, and writes nothing`, async (t) => {
      const nodes = await setUp(t);
      const serviceAccount = await nodes.namespace.account(
        MEMBER_VERBS.filter((each) => each !== verb),
        'gateway',
      );
      const { name } = nodes.namespace;
      const message = new RegExp(`^service account ${name}/gateway cannot ${verb} pods in namespace ${name}: bind it to a Role`);
      const error = { code: 'PROVIDER_FAILED', retryable: false, message };
      const node = await nodes.node({ serviceAccount });
      await assert.rejects(node.join(), error);
      assert.deepEqual(await node.pod.metadata(), UNTOUCHED);
      if (verb === 'list' || verb === 'watch') await assert.rejects(nodes.client({ serviceAccount }), error);
    });

  for (const [what, options, code, message] of [
    ['a pod that does not exist', { podName: 'absent' }, 'PROVIDER_FAILED', /^pod absent does not exist in namespace .*POD_NAME/],
    ['a different namespace', { namespace: 'other' }, 'CONFIG_INVALID', /^a member must run in the namespace of its cluster, other/],
    ['a missing token', { serviceAccount: '/absent' }, 'CONFIG_INVALID', /automountServiceAccountToken/],
    ['a cluster name that is not a label', { cluster: 'my shop' }, 'CONFIG_INVALID', /"my shop" cannot be a Kubernetes label/],
    ['a Go kind that is not a label', { dialect: go, kinds: ['x'.repeat(59)] }, 'CONFIG_INVALID', /cannot be announced to Go members/],
    ['a kind with a semicolon', { kinds: ['a;b'] }, 'CONFIG_INVALID', /the kind a;b cannot be announced/],
  ] as readonly [string, PodNodeOptions, string, RegExp][])
    it(`rejects ${what}`, async (t) => assert.rejects((await setUp(t)).member(options), { code, message, retryable: false }));

  it('rejects an address other than that of the pod, and members of a different dialect', async (t) => {
    const nodes = await setUp(t);
    const pod = await nodes.namespace.pod({ ip: '127.0.0.9' });
    await assert.rejects(nodes.member({ pod }), /advertises 127\.0\.0\.1, but the members connect to 127\.0\.0\.9/);
    await nodes.goPod('a');
    for (const start of ['member', 'client'] as const) await assert.rejects(nodes[start](), /the members of shop use the dialect go/);
  });

  it('ignores the dialect of a pod that has ended', async (t) => {
    const nodes = await setUp(t);
    await (await nodes.csharpPod('a')).end();
    assert.deepEqual((await nodes.client({ dialect: go })).lists, [[]]);
  });

  it('accepts a host name only for C#, and only in its own pod', async (t) => {
    const nodes = await setUp(t);
    const [inCsharp, inGo] = [await nodes.node(), await nodes.node({ dialect: go, cluster: 'go' })];
    for (const node of [inCsharp, inGo]) Object.assign(node.self, { host: 'gateway.example' });
    await assert.rejects(inGo.join(), /advertises gateway\.example/);
    const elsewhere = await nodes.node({ pod: await nodes.namespace.pod({ ip: '127.0.0.9' }) });
    Object.assign(elsewhere.self, { host: 'gateway.example' });
    await assert.rejects(elsewhere.join(), /this process does not run in pod/);
    await inCsharp.join();
    assert.deepEqual((await nodes.client()).lists, [[inCsharp.self]]);
    assert.equal(inCsharp.log.count(/^warn: only C# 1.7 and later/), 1);
  });

  it('reads the token again after it was refused, and after its file was missing', async (t) => {
    const nodes = await setUp(t);
    const serviceAccount = await nodes.namespace.account(MEMBER_VERBS);
    const file = join(serviceAccount, 'token');
    const token = readFileSync(file, 'utf8');
    writeFileSync(file, 'expired');
    const node = await nodes.node({ serviceAccount });
    const joining = node.join();
    await eventually(() => assert.match(node.retries.join(), /does not accept the service account token/));
    rmSync(file);
    await eventually(() => assert.match(node.retries.join(), /cannot read the service account token/));
    writeFileSync(file, `${token}\n`);
    await joining;
  });
});

describe('a member that was not ready and has its labels again', { concurrency: true }, () => {
  const replies = { returnMs: 1000, identify: async () => ({ id: 'a' }) };
  async function afterNotReady(t: TestContext, options: PodNodeOptions, meanwhile = () => {}): Promise<PodNode> {
    const nodes = await setUp(t);
    const pod = await (options.dialect === go ? nodes.goPod('a') : nodes.csharpPod('a'));
    const client = await nodes.client({ ...replies, ...options });
    await pod.setReady(false);
    await untilIds(client);
    meanwhile();
    await pod.setReady(true);
    return client;
  }

  for (const dialect of [csharp, go])
    it(`makes this process join again if no ${dialect.name} member has blocked it`, async (t) => {
      const client = await afterNotReady(t, { dialect });
      await eventually(() => assert.match(client.lost.join(), /was not ready, and its member is running again/));
    });

  it('makes this process join again when it replies at last, or when the last member that has blocked it is gone', async (t) => {
    for (const dialect of [csharp, go]) {
      let isWell = true;
      const identify = async () => (isWell || dialect === go ? { id: 'a', blocked: !isWell } : Promise.reject(new Error('frozen')));
      const client = await afterNotReady(t, { dialect, identify }, () => {
        isWell = false;
      });
      await elapse(1.5 * replies.returnMs, 'the member is frozen for longer than returnMs');
      isWell = true;
      await eventually(() => client.lost.length === 1);
    }
  });

  it('has no effect if a different C# member has blocked it', async (t) => {
    const nodes = await setUp(t);
    const pods = [await nodes.csharpPod('a', { ip: '127.0.0.2' }), await nodes.csharpPod('b', { ip: '127.0.0.3' })];
    const identify: Identify = async (address, _, member) => {
      const id = address.startsWith('127.0.0.2') ? 'a' : 'b';
      return { id, blocked: member !== undefined && member.id !== id };
    };
    const client = await nodes.client({ ...replies, identify });
    for (const isReady of [false, true]) for (const pod of pods) await pod.setReady(isReady);
    await elapse(2 * replies.returnMs, 'twice returnMs');
    assert.deepEqual(client.lost, []);
  });

  for (const [when, options] of Object.entries<PodNodeOptions>({
    'it is a blocked Go member': { dialect: go, identify: async () => ({ id: 'a', blocked: true }) },
    'it does not reply': { identify: () => Promise.reject(new Error('refused')) },
    'it is in the list again': { hasDeparted: () => false },
  }))
    it(`has no effect if ${when}`, async (t) => {
      const client = await afterNotReady(t, options);
      await elapse(2 * replies.returnMs, 'twice returnMs');
      assert.deepEqual(client.lost, []);
    });
});

describe('the two ids of Go members', { concurrency: true }, () => {
  const idsIn = (members: readonly Member[] = []) => members.map(({ id, listedId }) => `${id}/${listedId}`);

  it('are in the first list, and other gateways get no handshake', async (t) => {
    const nodes = await setUp(t);
    const gateway = await nodes.member({ dialect: go });
    await nodes.goPod('label');
    const client = await nodes.client({ dialect: go, identify: () => elapse(100, 'a slow handshake').then(() => ({ id: 'system' })) });
    assert.deepEqual(client.lists.map(idsIn), [[`${gateway.self.id}/undefined`, 'system/label']]);
  });

  it('are not listed if a different member has blocked the label, also after a failure that no watch has shown', async (t) => {
    const nodes = await setUp(t);
    const pods = [
      await nodes.goPod('a', { ip: '127.0.0.2' }),
      await nodes.goPod('b', { ip: '127.0.0.3' }),
      await nodes.goPod('c', { ip: '127.0.0.4' }),
    ];
    const blocked = new Set(['a']);
    const identify: Identify = async (address, _, member) => {
      const isOwn = address === `${member?.host}:${member?.port}`;
      if (!isOwn) await elapse(100, 'a slow handshake');
      return { id: isOwn ? `system-${member?.id}` : 'witness', blocked: !isOwn && blocked.has(member!.id) };
    };
    const client = await nodes.client({ dialect: go, identify });
    assert.deepEqual(client.lists.map(idsIn), [['system-b/b', 'system-c/c']]);
    blocked.add('b');
    await pods[1]!.setReady(true);
    await untilIds(client, 'system-c');
    assert.equal(client.log.count(new RegExp(`^warn: the members have blocked the member in pod ${pods[1]!.name}`)), 1);
  });

  it('are not listed if only the oldest member knows of the block', async (t) => {
    const nodes = await setUp(t);
    const restarted: TestPod[] = [];
    for (let i = 0; i < 6; i++) restarted.push(await nodes.goPod(`restarted-${i}`, { labels: { port: `${i + 2}` } }));
    await nodes.goPod('oldest', { labels: { port: '1' } });
    for (const pod of restarted) await pod.setReady(true);
    const identify: Identify = async (address, _, member) => ({
      id: member!.id,
      blocked: address.endsWith(':1') && member!.id !== 'oldest',
    });
    assert.deepEqual((await nodes.client({ dialect: go, identify })).ids, ['oldest']);
  });

  it('are not checked with a member whose node was lost after it was listed', async (t) => {
    const nodes = await setUp(t);
    const oldest = await nodes.goPod('oldest', { labels: { port: '1' } });
    await nodes.goPod('running', { labels: { port: '2' } });
    const asked: string[] = [];
    const identify: Identify = async (address, _, member) => {
      if (member?.id === 'new') asked.push(address.split(':')[1]!);
      return { id: member!.id };
    };
    await nodes.client({ dialect: go, identify });
    await oldest.failConditionReady();
    await nodes.goPod('new', { labels: { port: '3' } });
    await eventually(() => asked.includes('2'));
    assert.deepEqual(asked, ['3', '2']);
  });

  it('are found later if the member does not reply at first, and again after a restart', async (t) => {
    const nodes = await setUp(t);
    const pod = await nodes.goPod('label');
    let id: string | undefined;
    const client = await nodes.client({
      dialect: go,
      identify: () => (id ? Promise.resolve({ id }) : Promise.reject(new Error('frozen'))),
    });
    id = 'first';
    await untilIds(client, 'first');
    id = 'second';
    await pod.restartContainer();
    await untilIds(client, 'second');
    assert.deepEqual(client.lists.map(idsIn), [['label/undefined'], ['first/label'], ['second/label']]);
  });
});
