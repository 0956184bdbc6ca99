import assert from 'node:assert/strict';
import { basename } from 'node:path';
import { before, describe, it } from 'node:test';
import { headers } from 'nats';
import type { DeadLetter, DeadLetterSummary } from '../../../src/gateway/api/dead-letters.ts';
import type { GatewayState } from '../../../src/gateway/dashboard/gateway-state.ts';
import { type Context, EncodedMessage, type RunningGateway } from '../../../src/index.ts';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { run } from '../../cli/run.ts';
import { metricOf } from '../in-process.ts';
import { natsHeaders, Rig } from '../rig.ts';

const PATIENT = { timeoutMs: 60_000 };

const rig = await Rig.forFile({ jetStream: true });
const { nats: client, logger } = rig;

describe('a gateway with a stream and its dead letters', () => {
  let gateway: RunningGateway;

  before(async () => {
    await (await client.jetstreamManager()).streams.add({ name: 'MOODS', subjects: ['moods.*', 'asked.>'] });
    await (await client.jetstreamManager()).streams.add({ name: 'TWICE', subjects: ['twice.*'] });
    gateway = await rig.gateway({
      memberships: [rig.membership('dotnet', { dialect: 'csharp' })],
      nats: {},
      http: {},
      host: 'test/gateway/routes/legacy-module.ts',
      routes: [
        { subject: 'asked.*', kind: 'hello.Moody', identity: '$1', type: 'hello.HelloRequest' },
        { subject: 'other.*', kind: 'hello.Moody', identity: '$1', type: 'hello.HelloRequest' },
      ],
      streams: [
        {
          ...{ stream: 'MOODS', durable: 'protogate', filter: 'moods.*', ordered: 'key', maxDeliver: 2, backoff: ['50ms'] },
          // Long enough for an actor on a busy machine.
          route: { kind: 'hello.Moody', identity: '$1', type: 'hello.HelloRequest', timeout: '2s' },
          deadLetter: { stream: 'MOODS_DLQ' },
        },
        {
          ...{ stream: 'TWICE', durable: 'protogate', maxDeliver: 1 },
          route: { kind: 'Twice', identity: '$1', type: 'hello.HelloRequest' },
        },
      ],
      limits: { requestTimeout: '2s' },
      access: [
        { door: 'nats', subject: '>' },
        { door: 'http', token: 'operator' },
        { door: 'http', token: 'caller', kinds: ['hello.Moody'] },
      ],
    });
  });

  const dlq = (args: readonly string[], token = 'operator') =>
    run(['dlq', ...args], { env: { PROTOGATE_URL: `http://${gateway.addresses.http}`, PROTOGATE_TOKEN: token } });
  const letters = async () => JSON.parse((await dlq(['ls', 'MOODS_DLQ', '--json'])).stdout) as DeadLetterSummary[];
  const metric = (name: string) => metricOf(gateway, `protogate_stream_${name}`);

  it('warns about a route for subjects that the stream also stores', () => {
    const warnings = logger.lines.filter(({ message }) => message.includes('get the reply of the stream'));
    assert.deepEqual(
      warnings.map(({ level, fields }) => [level, fields['stream'], fields['subject']]),
      [['warn', 'MOODS', 'asked.*']],
    );
  });

  it('shows routes and streams in the state of the gateway, to clients with a token', async () => {
    const read = (token: string) =>
      fetch(`http://${gateway.addresses.http}/v1/state`, { headers: { authorization: `Bearer ${token}` } }) as Promise<Response>;
    assert.equal((await read('wrong')).status, 403);
    await client.publish('other.anna', 'hush: no JSON');
    const state = async () => (await (await read('operator')).json()) as GatewayState;
    const { routes, streams, deadLetters, config } = await eventually(async () => {
      const current = await state();
      // The state leaves out the numbers that the server has not reported within 200 ms.
      return [current.routes[1]?.lastError, current.streams, current.deadLetters].includes(undefined) ? false : current;
    });
    assert.deepEqual(
      routes.map(({ source, target, codes }) => [source, target, codes]),
      [
        ['asked.*', 'hello.Moody', {}],
        ['other.*', 'hello.Moody', { BAD_REQUEST: 1 }],
      ],
    );
    assert.equal(routes[1]?.lastError?.code, 'BAD_REQUEST');
    assert.equal(routes[1].lastError.message, 'the body is not valid JSON');
    assert.doesNotMatch(JSON.stringify(logger.lines), /hush/);
    const counts = { pending: 0, unacknowledged: 0, redelivered: 0, acked: 0, deadLettered: 0 };
    assert.deepEqual(streams, [
      { stream: 'MOODS', durable: 'protogate', ...counts, deadLetterStream: 'MOODS_DLQ' },
      { stream: 'TWICE', durable: 'protogate', ...counts, deadLetterStream: 'TWICE_DLQ' },
    ]);
    assert.equal(deadLetters, 0);
    assert.deepEqual(
      config.filter(({ key }) => key.endsWith('.token')).map(({ value, source }) => [value, basename(source)]),
      [
        ['***', 'gateway.json:1'],
        ['***', 'gateway.json:1'],
      ],
    );
  });

  it('stores invalid messages and messages that failed too often as dead letters', async () => {
    const given = headers();
    given.set('X-Tenant', 'north');
    given.set('Nats-Expected-Stream', 'MOODS');
    await client.jetstream().publish('moods.roger', '{"name":"x"}', { msgID: 'mood-1', headers: given });
    await client.jetstream().publish('moods.anna', 'no JSON');
    await eventually(async () => (await letters()).length === 2, PATIENT);
    const [unread, tried] = (await letters()).sort((a, b) => a.code.localeCompare(b.code)) as [DeadLetterSummary, DeadLetterSummary];
    assert.deepEqual([unread.code, unread.attempts, unread.subject], ['BAD_REQUEST', 1, 'moods.anna']);
    assert.equal(unread.id, `MOODS:2:${Date.parse(unread.streamTime)}`);
    assert.deepEqual([tried.code, tried.attempts, tried.subject, tried.id], ['TIMEOUT', 2, 'moods.roger', 'mood-1']);
    const shown = JSON.parse((await dlq(['show', 'MOODS_DLQ', String(tried.sequence), '--json'])).stdout) as DeadLetter;
    assert.deepEqual([shown.stream, shown.streamSequence, shown.headers['X-Tenant']], ['MOODS', 1, ['north']]);
    assert.equal(Buffer.from(shown.body ?? '', 'base64').toString(), '{"name":"x"}');
    assert.match((await dlq(['show', 'MOODS_DLQ', String(unread.sequence)])).stdout, /^code: BAD_REQUEST$[\s\S]*\n\nno JSON\n$/m);
    assert.match((await dlq(['ls'])).stdout, /MOODS_DLQ +MOODS +2 /);
    assert.equal(await metric('dead_lettered_total'), 2);
  });

  it('replays a dead letter with its original id within the duplicate window', async () => {
    await client.request('grain.Moody.wake.-', '{}', { timeout: 20_000, headers: natsHeaders({ 'Grain-Type': 'hello.HelloRequest' }) });
    const before = await metric('acked_total');
    assert.deepEqual(await dlq(['replay', 'MOODS_DLQ', '--reason', 'TIMEOUT']), { code: 0, stdout: 'replayed 1\n', stderr: '' });
    await eventually(async () => (await metric('acked_total')) === before + 1, PATIENT);
    const replayed = await (await client.jetstreamManager()).streams.getMessage('MOODS', { last_by_subj: 'moods.roger' });
    assert.equal(replayed.header.get('Grain-Message-Id'), 'mood-1');
    assert.equal(replayed.header.get('X-Tenant'), 'north');
    assert.equal((await letters()).length, 1);
  });

  it('stores a replayed message again if it fails, and replays or purges all messages with --all', async () => {
    const [{ id }] = (await letters()) as [DeadLetterSummary];
    assert.equal((await dlq(['replay', 'MOODS_DLQ', '--all'])).stdout, 'replayed 1\n');
    const [again] = (await eventually(async () => ((await letters()).length === 1 ? await letters() : false), PATIENT)) as [
      DeadLetterSummary,
    ];
    assert.deepEqual([again.code, again.id], ['BAD_REQUEST', id]);
    assert.equal((await dlq(['purge', 'MOODS_DLQ', '--all'])).stdout, 'purged 1\n');
    assert.deepEqual(await letters(), []);
  });

  it('keeps messages while a second kind with the same short name exists', async () => {
    const received: string[] = [];
    const join = async (kind: string) => {
      const receive = (ctx: Context) => {
        if (!(ctx.message instanceof EncodedMessage)) return;
        received.push(kind);
        ctx.respond(ctx.message);
      };
      const kinds = [{ names: kind, create: () => ({ receive }) }];
      const member = await rig.join('dotnet', { dialect: 'csharp', kinds });
      await eventually(() => gateway.clusters.kinds().some((info) => info.kind === kind && info.members.length > 0), PATIENT);
      return member;
    };
    await join('a.Twice');
    const other = await join('b.Twice');
    await client.jetstream().publish('twice.x', '{}');
    await eventually(() => logger.lines.some(({ message }) => message.startsWith('messages wait: Twice can mean ')), PATIENT);
    await other.leave();
    await eventually(() => received.length > 0, PATIENT);
    assert.deepEqual(received, ['a.Twice']);
  });

  it('reports unknown dead letters and denied calls', async () => {
    const cases: [string[], string | undefined, number, RegExp][] = [
      [['show', 'MOODS_DLQ', '999'], undefined, 1, /there is no dead letter 999 in MOODS_DLQ/],
      [['ls', 'MOODS'], undefined, 1, /MOODS is not a dead-letter stream of this gateway: there are MOODS_DLQ/],
      [['replay', 'MOODS_DLQ'], undefined, 2, /sequence numbers of the messages, or --all/],
      [['purge', 'MOODS_DLQ', 'x'], undefined, 2, /whole number/],
      [['ls'], 'caller', 1, /DENIED/],
      [['purge', 'MOODS_DLQ', '--all'], 'nobody', 1, /DENIED/],
    ];
    for (const [args, token, code, text] of cases) {
      const ran = await dlq(args, token);
      assert.equal(ran.code, code, args.join(' '));
      assert.match(ran.stderr, text);
    }
  });
});

it('a stream into a topic waits for a member that hosts topics', async (t) => {
  const own = rig.sharedWith(t);
  const manager = await client.jetstreamManager();
  await manager.streams.add({ name: 'NEWS', subjects: ['news.in'] });
  await own.gateway({
    memberships: [own.membership('news', { dialect: 'csharp', role: 'member' })],
    nats: { prefix: 'waiting' },
    routes: [{ from: 'topic', topic: 'news', subject: 'audit.news' }],
    streams: [{ stream: 'NEWS', durable: 'd', maxDeliver: 1, route: { topic: 'news', type: 'hello.HelloRequest' } }],
  });
  const hasLogged = (text: RegExp) => own.logger.lines.some(({ message }) => text.test(message));
  // The fallback topic has a subscriber now, so it would confirm the message.
  await eventually(() => hasLogged(/^this gateway publishes the messages of the topic/), PATIENT);
  await client.jetstream().publish('news.in', '{}');
  await eventually(() => hasLogged(/^messages wait: news: no member hosts topics: start .*hostTopics/), { timeoutMs: 20_000 });
  const waiting = async () => (await manager.consumers.info('NEWS', 'd')).num_ack_pending;
  assert.equal(await waiting(), 1);
  await own.join('news', { dialect: 'csharp', hostTopics: true });
  await eventually(async () => (await waiting()) === 0, PATIENT);
  assert.equal((await manager.streams.info('NEWS_DLQ')).state.messages, 0);
});

it('a stream is not consumed if its subjects are all denied, or return a topic to itself', async (t) => {
  const own = rig.sharedWith(t);
  const manager = await client.jetstreamManager();
  const subjects = { DENIED: ['no.>', 'never'], PART: ['nope', 'ok.part'], LOOP: ['ok.loop'], WIDE: ['ok.prices'] };
  for (const [name, list] of Object.entries(subjects)) await manager.streams.add({ name, subjects: list });
  await manager.streams.add({ name: 'COPY', subjects: ['copy'], sources: [{ name: 'PART' }] });
  const into = (stream: string, topic: string, filter?: string) => ({ stream, durable: 'd', filter, route: { topic, type: 'hello.Add' } });
  const gateway = await own.gateway({
    memberships: [own.membership('opened', { dialect: 'csharp', hostTopics: true })],
    nats: { prefix: 'opened' },
    routes: [
      { from: 'topic', topic: 'loop', subject: 'ok.loop' },
      { from: 'topic', topic: 'prices', subject: 'out.prices' },
    ],
    streams: [into('DENIED', 't'), into('PART', 't'), into('COPY', 't'), into('LOOP', 'loop'), into('WIDE', 'prices', '*.prices')],
    access: [{ door: 'nats', subject: 'ok.*' }],
  });
  const status = gateway.status();
  const text = JSON.stringify(status);
  assert.equal(status.ready, false, text);
  assert.deepEqual([...new Set(text.match(/stream [A-Z]+(?=: )/g))], ['stream DENIED', 'stream LOOP']);
  assert.match(text, /DENIED: no access rule allows .* add `. door: nats, subject: ..no\.>.* add `. door: nats, subject: ..never/);
  assert.match(text, /LOOP: ok.loop leads back to the topic loop/);
});
