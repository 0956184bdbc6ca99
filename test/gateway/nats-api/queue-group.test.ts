import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { type Logger, silentLogger } from '../../../src/common/logger.ts';
import type { DoctorReport } from '../../../src/gateway/doctor/check.ts';
import { CHECKS, examine } from '../../../src/gateway/doctor/doctor.ts';
import type { NatsConnection } from '../../../src/gateway/nats/index.ts';
import { QueueGroup } from '../../../src/gateway/nats-api/queue-group.ts';
import type { RunningGateway } from '../../../src/index.ts';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { moduleInCheckout } from '../../../src/kit/testkit/programs.ts';
import { openFrom } from '../doctor/diagnose.ts';
import { DEMO_SCHEMAS } from '../in-process.ts';
import { Rig } from '../rig.ts';

const rig = await Rig.forFile();

describe('gateways that share nats.prefix and nats.queue', () => {
  const gateways: RunningGateway[] = [];
  const configOf = (clusters: readonly string[], prefix: string, more: object) => ({
    memberships: clusters.map((cluster) => rig.membership(cluster, { role: 'member' })),
    ...{ nats: { url: rig.server.url, prefix }, schemas: [], ...more },
  });

  /** Starts a gateway. @returns the errors that it logs */
  async function start(clusters: readonly string[], prefix: string, more: object = {}): Promise<readonly string[]> {
    const errors: string[] = [];
    const logger: Logger = { ...silentLogger, error: (_, message) => void errors.push(message), child: () => logger };
    gateways.push(await rig.gateway(configOf(clusters, prefix, more), logger));
    return errors;
  }

  it('accept no requests while they have no cluster in common', async () => {
    await start(['orders'], 'one');
    const errors = await start(['billing'], 'one');
    const [first, second] = gateways as [RunningGateway, RunningGateway];
    const reason = /orders \(go\); this gateway: billing \(go\).*another nats\.prefix/;
    assert.match(errors[0] ?? '', reason);
    assert.match(second.status().nats?.detail ?? '', reason);
    assert.ok(second.status().memberships['billing']?.ready);
    await first.close();
    await eventually(() => second.status().nats?.ready, { timeoutMs: 60_000 });
  });

  it('wait without blocking the process when the connection is lost', async () => {
    const client = { isClosed: () => true, requestMany: () => Promise.reject(new Error('closed')) };
    const connection = { client, ready: async () => {} } as unknown as NatsConnection;
    const group = new QueueGroup({ connection, id: 'a', prefix: 'grain', queue: 'q', clusters: ['orders'], logger: silentLogger });
    await assert.rejects(group.whenCompatible(() => {}, AbortSignal.timeout(100)));
  });

  it('start if they have one cluster in common, as in a rolling update, but log an error', async () => {
    const old = await start(['orders'], 'three');
    const same = await start(['orders'], 'three');
    assert.deepEqual([old, same], [[], []]);
    const updated = await start(['orders', 'billing'], 'three');
    await eventually(() => {
      for (const errors of [old, same, updated]) assert.match(errors[0] ?? '', /three.*joined other clusters/);
    });
  });

  it('log an error if their routes or schemas differ, and `protogate doctor` finds it', async () => {
    const route = { subject: 'sent', kind: 'K', identity: 'i', type: 'google.protobuf.Empty' };
    const first = await start(['orders'], 'four', { routes: [route] });
    const same = await start(['orders'], 'four', { routes: [route] });
    assert.deepEqual([first, same], [[], []]);
    const more = {
      routes: [{ ...route, identity: 'other' }],
      schemas: [DEMO_SCHEMAS],
      http: {},
    };
    const different = await start(['orders'], 'four', more);
    await eventually(() => {
      for (const part of ['routes', 'schemas'])
        for (const errors of [first, same, different]) assert.match(errors.join('\n'), new RegExp(`has other ${part}`));
    });
    const response = await fetch(`http://${gateways.at(-1)!.addresses.http}/v1/doctor`);
    const { checks } = (await response.json()) as DoctorReport;
    const found = checks.filter(({ code, status }) => code === 'PG506' && status === 'warning');
    assert.equal(found.length, 2);
    assert.match(found[0]!.remedy!, /^use the same/);
  });

  it('have the same schemas for `protogate doctor -c`, although it does not run the module in `host`', async () => {
    const more = { host: moduleInCheckout('test/gateway/persistent-module.ts') };
    await start(['orders'], 'five', more);
    const { subject, close } = await openFrom(configOf(['orders'], 'five', more));
    try {
      const { checks } = await examine(
        subject,
        CHECKS.filter(({ code }) => code === 'PG506'),
      );
      assert.deepEqual(
        checks.map(({ status, title }) => `${status}: ${title}`),
        ['skipped: gateways with the same nats.queue have the same schemas'],
      );
    } finally {
      await close();
    }
  });
});

it('a gateway reads at most 1000 replies to its PING, because any client can reply', async () => {
  let read = 0;
  async function* replies() {
    for (; read < 5000; read++) yield { data: Buffer.from(JSON.stringify({ id: `${read}`, metadata: { clusters: 'c' } })) };
  }
  const client = { requestMany: async () => replies(), isClosed: () => false };
  const connection = { client } as unknown as NatsConnection;
  await new QueueGroup({ connection, id: 'own', prefix: 'grain', queue: 'q', clusters: ['c'], logger: silentLogger }).announce();
  assert.equal(read, 999);
});
