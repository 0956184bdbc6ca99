// Delivers a stream to virtual actors with state, while gateways, hosts and the NATS server are killed. `npm run soak` sends 100,000 messages.

import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { eventually, type GatewayProcess } from '../../src/kit/testkit/index.ts';
import { elapse } from '../elapse.ts';
import type { TestConfig } from '../gateway/in-process.ts';
import { Rig } from '../gateway/rig.ts';
import { openStore, readLedger } from './ledger.ts';
import { leftOutSoak } from './short-runs.ts';

const IS_SOAK = process.env['SOAK_SECONDS'] !== undefined;
const MESSAGES = IS_SOAK ? 100_000 : 1500;
const KEYS = IS_SOAK ? 1000 : 50;
/** Processing time of a message. It is long enough that the short run does not end before the last process was killed. */
const PAUSE_MS = IS_SOAK ? 0 : 400;
const KILL_EVERY_MS = IS_SOAK ? 5000 : 2500;
/** The short run kills each type of process once. */
const MIN_KILLS = 3;
const IN_FLIGHT = 256;
const TIMEOUT = { timeoutMs: IS_SOAK ? 3_600_000 : 300_000, everyMs: 100 };

describe('a JetStream stream with a route to virtual actors', { skip: leftOutSoak('ingestion') }, () => {
  it(`delivers ${MESSAGES} messages for ${KEYS} keys once and in order, while the processes are killed one after the other`, async (context) => {
    const rig = await Rig.forTest(context, { jetStream: true });
    const { server } = rig;
    process.env['LEDGER_NATS'] = server.url;
    process.env['LEDGER_PAUSE_MS'] = String(PAUSE_MS);
    const { store, connection } = await openStore(server.url);
    rig.after(() => {
      store.close();
      return connection.close();
    });
    const manager = () => connection.client!.jetstreamManager();
    await (await manager()).streams.add({ name: 'LEDGER', subjects: ['ledger.*'] });
    const publisher = await rig.connect();
    for (let i = 0; i < MESSAGES; i += 500) {
      const some = Array.from({ length: Math.min(500, MESSAGES - i) }, (_, k) => i + k);
      const publish = (n: number) =>
        publisher.jetstream().publish(`ledger.${n % KEYS}`, JSON.stringify({ name: String(Math.floor(n / KEYS) + 1) }));
      await Promise.all(some.map(publish));
    }
    await publisher.close();

    const membership = rig.membership('m', { memberTtl: '5s', wire: { types: ['hello.HelloRequest', 'hello.HelloResponse'] } });
    const host = { memberships: [membership], host: 'test/soak/ledger-module.ts', schemas: [] };
    const route = { kind: 'Ledger', identity: '$1', type: 'hello.HelloRequest', contentType: 'application/json', timeout: '5s' };
    const gateway = {
      memberships: [membership],
      nats: {},
      streams: [
        // All messages are valid, so every failure is temporary.
        {
          ...{ stream: 'LEDGER', durable: 'ledgers', filter: 'ledger.*', ordered: 'key', route },
          ...{ maxInFlight: IN_FLIGHT, maxDeliver: 1000, backoff: ['100ms', '500ms'] },
        },
      ],
    };
    const start = (config: TestConfig) => rig.gatewayProcess(config);
    const hosts = await Promise.all([host, host, host].map(start));
    const gateways = await Promise.all([gateway, gateway].map(start));

    const unprocessed = async () => {
      const { num_pending, num_ack_pending } = await (await manager()).consumers.info('LEDGER', 'ledgers');
      return num_pending + num_ack_pending;
    };
    const counts = { host: 0, gateway: 0, server: 0 };
    const kill = {
      host: () => replace(hosts, host),
      gateway: () => replace(gateways, gateway),
      server: () => server.restart(),
    };
    async function replace(processes: GatewayProcess[], config: TestConfig): Promise<void> {
      const place = Math.floor(Math.random() * processes.length);
      await processes[place]!.process.kill();
      processes[place] = await start(config);
    }
    const began = performance.now();
    for (let kills = 0; kills < MIN_KILLS || (await unprocessed().catch(() => 1)) > 0; kills++) {
      await elapse(KILL_EVERY_MS, 'the pace of the kills');
      const targets = Object.keys(kill) as (keyof typeof kill)[];
      const target = targets[IS_SOAK ? Math.floor(Math.random() * targets.length) : kills % targets.length]!;
      if (!IS_SOAK && kills >= MIN_KILLS) break;
      await kill[target]();
      counts[target]++;
    }
    await eventually(async () => (await unprocessed()) === 0, TIMEOUT);
    const tookMs = performance.now() - began;

    const ledgers = await Promise.all(
      Array.from({ length: KEYS }, (_, key) => eventually(() => readLedger(store, key), { timeoutMs: 30_000 })),
    );
    const sum = (field: 'repeated' | 'early') => ledgers.reduce((all, ledger) => all + ledger[field], 0);
    context.diagnostic(
      `${MESSAGES} messages in ${(tookMs / 1000).toFixed(0)} s; killed: ${JSON.stringify(counts)}; ${sum('repeated')} repeated, ${sum('early')} out of order`,
    );
    assert.deepEqual(new Set(ledgers.map(({ last }) => last)), new Set([MESSAGES / KEYS]), 'none lost');
    assert.equal(sum('early'), 0, 'each key in order');
    assert.equal(sum('repeated'), 0, 'none applied twice');
  });
});
