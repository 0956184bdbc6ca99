import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { CHECKS, examine } from '../../../src/gateway/doctor/doctor.ts';
import { eventually, NatsServer } from '../../../src/kit/testkit/index.ts';
import { DEMO_SCHEMAS } from '../in-process.ts';
import { Rig } from '../rig.ts';
import { diagnose, openFrom } from './diagnose.ts';

const DAY_S = 24 * 60 * 60;

const USERS = '{ user: all, password: all }, { user: some, password: some, permissions: { subscribe: "_INBOX.>" } }';

const rig = await Rig.forFile({
  jetStream: true,
  natsConfig: `max_payload: 65536\nauthorization { users: [ ${USERS} ] }`,
  client: { user: 'all', pass: 'all' },
});
const { server, nats: client, folder } = rig;
const manager = await client.jetstreamManager();

describe('the checks of NATS', () => {
  const urlFor = (user: string) => rig.natsUrl(user, user);
  const limits = { maxPayload: '64KiB' };
  const config = (more: object = {}, nats: object = {}) => ({
    memberships: [rig.membership()],
    nats: { url: urlFor('all'), ...nats },
    limits,
    ...more,
  });
  const stream = (name: string) => ({ stream: name, durable: 'd', route: { kind: 'K', identity: 'i', type: 'google.protobuf.Empty' } });
  const titlesOf = async (...args: Parameters<typeof diagnose>) => (await diagnose(...args)).map(({ code, title }) => `${code} ${title}`);

  it('find nothing in a healthy system', async (t) => {
    await manager.streams.add({ name: 'HEALTHY', subjects: ['healthy.>'] });
    await rig.sharedWith(t).join('m', { kinds: [{ names: 'K', create: () => ({ receive() {} }) }] });
    const schema = join(folder, 'k.proto');
    writeFileSync(schema, 'syntax = "proto3"; service K {}');
    assert.deepEqual(await diagnose(config({ streams: [stream('HEALTHY')], http: { listen: '127.0.0.1:0' }, schemas: [schema] })), []);
  });

  it('PG501 names wrong credentials, a missing permission and a small max_payload', async () => {
    assert.match(
      (await titlesOf(config({}, { url: urlFor('nobody') }), 'PG501')).join(),
      /^PG501 cannot connect to NATS at .*: .*authorization/i,
    );
    assert.match((await titlesOf(config({}, { url: urlFor('some') }), 'PG501')).join(), /^PG501 .* refuses the subscription to grain\./);
    assert.deepEqual(await titlesOf(config({ limits: {} }), 'PG501'), [
      'PG501 NATS refuses messages above 64KiB, but limits.maxPayload is 1MiB',
    ]);
  });

  it('PG502 finds missing streams, and streams in memory', async () => {
    await manager.streams.add({ name: 'MEMORY', subjects: ['memory.>'], storage: 'memory' as never });
    assert.deepEqual(await titlesOf(config({ streams: [stream('MEMORY'), stream('MISSING')] }), 'PG502'), [
      'PG502 MEMORY loses all messages when the NATS server stops',
      'PG502 there is no JetStream stream MISSING',
    ]);
  });

  it('PG503 finds unsuitable consumers, failed messages, and consumers at their limit', async () => {
    await manager.streams.add({ name: 'ORDERS', subjects: ['orders.>'] });
    await manager.consumers.add('ORDERS', { durable_name: 'none', ack_policy: 'none' as never });
    await manager.consumers.add('ORDERS', { durable_name: 'd', ack_policy: 'explicit' as never, max_ack_pending: 2, ack_wait: 1e8 });
    for (let i = 0; i < 3; i++) await client.jetstream().publish('orders.new', 'x');
    const consumer = await client.jetstream().consumers.get('ORDERS', 'd');
    await eventually(async () => {
      await consumer.fetch({ max_messages: 2, expires: 1000 }).then(async (messages) => {
        for await (const _ of messages);
      });
      return (await consumer.info()).num_redelivered === 2;
    });
    const streams = [
      { ...stream('ORDERS'), maxInFlight: 2 },
      { ...stream('ORDERS'), durable: 'none' },
    ];
    assert.deepEqual(await titlesOf(config({ streams }), 'PG503'), [
      'PG503 2 messages of ORDERS have failed and are delivered again',
      'PG503 d waits for 2 of at most 2 messages of ORDERS',
      'PG503 the durable none of the stream ORDERS has the ack policy none',
    ]);
  });

  it('PG504 finds credentials that have expired or will expire soon, also when NATS refuses them', async () => {
    const credentials = join(folder, 'user.creds');
    const now = Math.floor(Date.now() / 1000);
    const examineUntil = async (exp: number) => {
      const jwt = ['{}', JSON.stringify({ iat: now - 365 * DAY_S, exp }), 'x']
        .map((part) => Buffer.from(part).toString('base64url'))
        .join('.');
      const seed = 'SUAIBDPBAUTWCWBKIO6XHQNINK5FWJW4OHLXC3HQ2KFE4PEJUA44CNHTC4';
      writeFileSync(
        credentials,
        `-----BEGIN NATS USER JWT-----\n${jwt}\n------END NATS USER JWT------\n\n-----BEGIN USER NKEY SEED-----\n${seed}\n------END USER NKEY SEED------\n`,
      );
      return (await titlesOf(config({}, { url: server.url, credentials }), 'PG501', 'PG504')).map((title) => title.slice(0, 30));
    };
    assert.deepEqual(await examineUntil(now - DAY_S), ['PG504 nats.credentials expired']);
    assert.equal((await examineUntil(now + DAY_S))[1], 'PG504 nats.credentials expire ');
  });

  it('PG505 finds dead letters', async () => {
    await manager.streams.add({ name: 'DEAD', subjects: ['dlq.DEAD.>'] });
    await client.jetstream().publish('dlq.DEAD.ORDERS', 'x');
    const streams = [{ ...stream('ORDERS'), deadLetter: { stream: 'DEAD' } }];
    assert.deepEqual(await titlesOf(config({ streams }), 'PG505'), ['PG505 1 message could not be handled and waits in DEAD']);
  });

  it('PG507 finds buckets of programs that cannot be used', async (t) => {
    const withoutJetStream = await NatsServer.start();
    t.after(() => withoutJetStream.stop());
    await client.jetstream().views.kv('BRIEF', { ttl: 60_000 });
    const titlesFor = (state: object, nats = {}) =>
      titlesOf(config({ schemas: [DEMO_SCHEMAS], programs: [{ kind: 'Hello', in: 'm', state }] }, nats), 'PG507');
    assert.deepEqual([await titlesFor({ bucket: 'NEW' }), await titlesFor({ bucket: 'BRIEF', ttl: '1m' })], [[], []]);
    assert.deepEqual(await titlesFor({ bucket: 'BRIEF' }), ['PG507 NATS bucket BRIEF deletes state after 1m']);
    assert.match((await titlesFor({ bucket: 'NEW', replicas: 3 })).join(), /cannot be created, because 3 replicas need a NATS cluster/);
    const accounts = 'accounts { A { jetstream { max_bytes_required: true }, users [{ user: u, password: p }] } }';
    const limited = await Rig.forTest(t, { jetStream: true, natsConfig: accounts, client: { user: 'u', pass: 'p' } });
    const url = limited.natsUrl('u', 'p');
    assert.match((await titlesFor({ bucket: 'NEW' }, { url })).join(), /cannot be created, because the account requires a size limit/);
    assert.deepEqual(await titlesFor({ bucket: 'NEW', maxSize: '1MiB' }, { url }), []);
    assert.match((await titlesFor({ bucket: 'NEW' }, { url: withoutJetStream.url })).join(), /^PG507 .* JetStream is not enabled/);
  });

  it('PG501 finds a server that does not reply', async () => {
    const { subject, close } = await openFrom(config());
    server.pause();
    const PG501 = CHECKS.filter(({ code }) => code === 'PG501');
    // On a busy machine, the server can still reply for a moment.
    await eventually(async () => /^the NATS server does not reply within/.test((await examine(subject, PG501)).checks[0]!.title));
    server.resume();
    await close();
  });

  it('PG002 finds rules that deny every call over NATS', async () => {
    assert.deepEqual(await titlesOf(config({ http: { listen: '127.0.0.1:0' }, access: [{ door: 'http' }] }), 'PG002'), [
      'PG002 access: denies every call over NATS',
    ]);
  });

  it('PG601 finds an open HTTP API', async () => {
    const http = { listen: '0.0.0.0:0' };
    assert.match((await titlesOf(config({ http }), 'PG601')).join(), /every program that can reach 0\.0\.0\.0:0 can call every actor/);
    assert.deepEqual(await titlesOf(config({ http, access: [{ door: 'http', token: 'secret' }] }), 'PG601'), []);
  });
});
