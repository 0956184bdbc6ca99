// @slow
// Sends every message type a thousand times, with each text, bytes and repeated field filled. docs/TESTING.md describes the variables.

import assert from 'node:assert/strict';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { it } from 'node:test';
import type { DescMessage } from '@bufbuild/protobuf';
import { headers } from 'nats';
import { Cluster, consul as consulProvider } from '../../../src/index.ts';
import { eventually, freePort } from '../../../src/kit/testkit/index.ts';
import { Serialization } from '../../../src/member/remote/serialization.ts';
import { encodeConnectRequest } from '../../../src/member/wire/index.ts';
import { MAX_NAME_BYTES } from '../../../src/member/wire/limits.ts';
import { chooseSome } from '../../chosen.ts';
import { elapse } from '../../elapse.ts';
import { Rig } from '../../gateway/rig.ts';
import { leftOutSoak } from '../short-runs.ts';
import { CALL_PARTS, callOverHttp, callOverNats } from './callers.ts';
import { fieldsOf, send } from './frames.ts';
import { readLeftOvers } from './left-over.ts';
import { schemaOf, typesIn } from './message-types.ts';
import { joinAsMember, type Member, NOWHERE, openStream, openStreams, type Sender } from './senders.ts';
import type { Measurement } from './victim-module.ts';

const IS_SOAK = process.env['SOAK_SECONDS'] !== undefined;
const ONLY = new RegExp(process.env['FLOOD_ONLY'] ?? '');
const COUNT = IS_SOAK ? 5000 : 1000;
/** Lengths of filled texts in bytes. Longer names are refused; that must not cost more. */
const LENGTHS = [MAX_NAME_BYTES, ...(IS_SOAK ? [MAX_NAME_BYTES + 1, 4 * MAX_NAME_BYTES] : [])];
const MIB = 1024 ** 2;
const DIALECTS = ['csharp', 'go', 'classic'] as const;
/** A type without a codec. The gateway passes all such types on in the same way. */
const PASSED_ON = 'hello.HelloRequest';

/** What the messages of one type from one sender may do to the gateway. */
const MAX = {
  /** MiB that remain in memory after the sender has gone. */
  retained: IS_SOAK ? 16 : 2,
  /** KiB of log. */
  log: 128,
  /** Processor time of the longest turn of the event loop, in ms. */
  delay: 500,
};
type Measure = keyof typeof MAX;
/** The longest time in which deadlines pass, and idle actors stop, in ms. */
const EACH_MS = 5000;
/** The same for all senders and types together. */
const ALL_MS = IS_SOAK ? 600_000 : 30_000;
/** Bytes of texts that may remain in memory, for one field and one target. */
const MAX_LEFT_OVER = 32 * 1024;
/**
 * Types whose texts may remain, up to a limit in bytes: a topic keeps its subscribers, and the location of a called actor is cached. If a
 * new table keeps texts of nodes outside the cluster, limit its bytes, test the limit, and add the type here.
 */
const KEPT = /\.SubscribeRequest$|^call$/;
/** For this number of failures, the test finds out which field causes it. */
const MAX_EXAMINED = 5;

/** One message type from one sender. */
interface Row {
  readonly type: string;
  readonly sender: string;
  readonly fields: readonly string[];
  /** Sends `COUNT` messages. In each of them, one of these fields is filled. Then closes the connection. */
  flood(fields: readonly string[], seed: string): Promise<void>;
}

interface Result extends Readonly<Record<Measure, number>> {
  readonly row: Row;
  readonly field?: string;
}

interface Port {
  readonly dialect: (typeof DIALECTS)[number];
  readonly address: string;
  /** Types that the gateway decodes. */
  readonly types: ReadonlySet<string>;
  readonly senders: Readonly<Record<string, () => Promise<Sender>>>;
  readonly memberId: string;
  targets(): Promise<readonly string[]>;
}

it('no message type fills the memory or the log, or stops the event loop', { skip: leftOutSoak('flood') }, async (context) => {
  const [rig, port] = await Promise.all([Rig.forTest(context), freePort()]);
  const { consul, nats } = rig;
  process.env['FLOOD_PORT'] = String(port);
  const gateway = await rig.gatewayProcess({
    memberships: DIALECTS.map((dialect) => rig.membership(dialect, { dialect, ...(dialect !== 'classic' && { hostTopics: true }) })),
    nats: {},
    http: {},
    host: 'test/soak/flood/victim-module.ts',
    // So that memory returns soon.
    limits: { idleTimeout: '1s', requestTimeout: '1s', maxTimeout: '2s' },
  });
  const members: Member[] = [];
  rig.after(() => Promise.all(members.map(({ cluster }) => cluster.leave())));

  const ask = async <T>(path: string): Promise<T> => {
    const response = await fetch(`http://127.0.0.1:${port}/${path}`);
    assert.ok(response.ok, `/${path}: ${response.status}`);
    return (await response.json()) as T;
  };
  const call = async (membership: string) => {
    const head = headers();
    for (const [name, value] of Object.entries({ 'Grain-Membership': membership, 'Grain-Type': PASSED_ON, 'Grain-Timeout': '2s' }))
      head.set(name, value);
    const reply = await nats.request('grain.Echo.target0.-', '{"name":"a"}', { headers: head, timeout: 20_000 });
    assert.equal(reply.string(), '{"name":"a"}', `an ordinary call in ${membership}: ${reply.headers?.get('Grain-Error')}`);
  };

  const registerClass = context.mock.method(Serialization.prototype, 'registerClass');
  const register = context.mock.method(Serialization.prototype, 'registerFramework');
  const typesOf = ({ remote }: Cluster): ReadonlySet<string> => {
    const isOwn = (made: { readonly this: unknown }) => made.this === remote.serialization;
    return new Set([
      ...registerClass.mock.calls.filter(isOwn).map((made) => made.arguments[1].typeName),
      ...register.mock.calls.filter(isOwn).flatMap((made) => (made.arguments as readonly DescMessage[]).map(({ typeName }) => typeName)),
    ]);
  };

  const ports: Port[] = [];
  for (const dialect of DIALECTS) {
    const address = gateway.addresses.memberships[dialect]!;
    const targets = async () => (await ask<Record<string, string[]>>('targets'))[address]!;
    if (dialect === 'classic') {
      const node = new Cluster({ dialect, cluster: dialect, provider: consulProvider({ url: consul.url }) });
      const senders = { 'Kotlin node': () => openStream(address, NOWHERE) };
      ports.push({
        dialect,
        address,
        types: typesOf(node),
        senders,
        memberId: '',
        targets: async () => ['activator', 'Echo/target0', 'Hanging/target0'],
      });
      continue;
    }
    await call(dialect);
    const member = await joinAsMember(dialect, dialect, consul.url, address);
    members.push(member);
    const asNode = (id: string, at: string, isCompressed = false) => openStream(address, at, encodeConnectRequest(id, at), isCompressed);
    const { memberId, address: memberAddress } = member.cluster;
    const senders = {
      stranger: () => asNode('e'.repeat(32), NOWHERE),
      'stranger with the id of a member': () => asNode(memberId, memberAddress),
      member: async () => member.sender,
      ...(IS_SOAK && { 'stranger with gzip': () => asNode('e'.repeat(32), NOWHERE, true) }),
    };
    ports.push({ dialect, address, types: typesOf(member.cluster), senders, memberId, targets });
  }
  const leftOut = chooseSome(
    1,
    ports.flatMap(({ dialect, senders }) => (dialect === 'classic' ? [] : Object.keys(senders).map((sender) => `${dialect} ${sender}`))),
  );
  const isOtherThird = chooseSome(1, [0, 1, 2]);
  const rows: Row[] = [
    ...ports.flatMap(rowsOf).filter(({ sender }, index) => !leftOut(sender) && !isOtherThird(index % 3)),
    { type: 'call', sender: 'NATS', fields: CALL_PARTS, flood: (parts, seed) => callOverNats(nats, seed, MAX_NAME_BYTES, COUNT, parts) },
    {
      ...{ type: 'call', sender: 'HTTP', fields: CALL_PARTS },
      flood: (parts, seed) => callOverHttp(gateway.addresses.http!, seed, MAX_NAME_BYTES, COUNT, parts),
    },
  ];

  let before = await ask<Measurement>('');
  let patience = ALL_MS;
  let lastLine = gateway.process.log.at(-1);
  const floods: Row[] = [];
  /** The KiB written to the log since the last call. */
  const newLog = () => {
    const { log } = gateway.process;
    const lines = log.slice(lastLine === undefined ? 0 : log.lastIndexOf(lastLine) + 1);
    lastLine = log.at(-1);
    return lines.reduce((bytes, line) => bytes + line.length, 0) / 1024;
  };
  const run = async (row: Row, fields = row.fields): Promise<Result> => {
    const { retained: start } = before;
    await row.flood(fields, `${floods.push(row)}`);
    let after = await ask<Measurement>('');
    const { delay } = after;
    const retained = () => (after.retained - start) / MIB;
    // Memory of a closed connection returns within milliseconds, that of an idle actor after seconds.
    for (let pause = 10; retained() > MAX.retained && pause < EACH_MS && (pause < 200 || patience > 0); pause *= 2) {
      patience -= pause;
      await elapse(pause, 'the growing interval of the measurements');
      after = await ask<Measurement>('');
    }
    before = after;
    return { row, retained: retained(), log: newLog(), delay };
  };

  const results: Result[] = [];
  for (const row of rows.filter(({ type, sender }) => ONLY.test(`${type} from ${sender}`))) {
    const result = await run(row);
    let { delay } = result;
    // Processor time doubles at times on a shared machine. As in test/cost.ts, the best of three measurements counts.
    for (let again = 0; again < 2 && delay > MAX.delay; again++) delay = Math.min(delay, (await run(row)).delay);
    results.push({ ...result, delay });
    if (!gateway.process.running) break;
  }
  assert.ok(gateway.process.running, `the gateway ended:\n${describe(results.at(-1)!)}\n${gateway.process.log.slice(-5).join('\n')}`);
  await elapse(EACH_MS, 'the time in which idle actors and calls must end');
  const file = await ask<string>(`snapshot?file=${join(tmpdir(), `flood-${port}.heapsnapshot`)}`);
  const kept = (await readLeftOvers(file)).flatMap(({ flood, field, target, bytes }) => {
    const { type, sender } = floods[Number(flood) - 1]!;
    const isAllowed = bytes <= MAX_LEFT_OVER || KEPT.test(type) || /^\w+ member$/.test(sender) || target.startsWith('Hanging');
    return isAllowed ? [] : `${(bytes / 1024).toFixed(0).padStart(7)}  ${type} from ${sender}, field ${field}, to ${target}`;
  });
  // The snapshot has stopped the event loop.
  before = await ask<Measurement>('');
  const failed = results.filter((result) => badness(result) > 1).toSorted((a, b) => badness(b) - badness(a));
  const examined: Result[] = [];
  for (const { row } of failed.slice(0, MAX_EXAMINED)) {
    const alone: Result[] = [];
    for (const field of row.fields) alone.push({ ...(await run(row, [field])), field });
    examined.push(alone.toSorted((a, b) => badness(b) - badness(a))[0]!);
  }
  const worst = results.toSorted((a, b) => badness(b) - badness(a)).slice(0, 20);
  const report = [
    `${failed.length} of ${results.length} exceed ${JSON.stringify(MAX)}; the worst are, with retained MiB, log KiB and delay in ms:`,
    ...worst.map(describe),
    'the field that causes it:',
    ...examined.map(describe),
    'texts that remain in memory after the sender has gone, in KiB:',
    ...kept,
  ].join('\n');
  if (IS_SOAK) console.log(report);
  assert.ok(failed.length + kept.length === 0, report);
  // The measurements stop the process for many seconds, so it may have to join again.
  for (const dialect of ['csharp', 'go']) await eventually(() => call(dialect), { timeoutMs: 60_000 });
  await eventually(async () => (await fetch(`http://${gateway.addresses.http}/readyz`)).status === 200, { timeoutMs: 60_000 });
});

/** Each type that the gateway decodes, from each sender. A soak includes the types that it passes on. */
function rowsOf({ dialect, address, types, senders, memberId, targets }: Port): Row[] {
  const schema = schemaOf(dialect);
  const frame = schema.lookupType(dialect === 'classic' ? 'remote.MessageBatch' : 'remote.RemoteMessage');
  const all = typesIn(schema);
  const names = new Set(all.map(({ fullName }) => fullName.slice(1)));
  const unknown = [...types].filter((name) => !names.has(name));
  assert.deepEqual(unknown, [], 'the gateway decodes types that are not in proto/, so they cannot be tested: add their schema');
  const rowOf = (type: (typeof all)[number], sender: string, open: () => Promise<Sender>): Row => ({
    ...{ type: type.fullName.slice(1), sender: `${dialect} ${sender}`, fields: fieldsOf(type) },
    flood: async (fields, seed) => {
      const [stream, actors] = [await open(), await targets()];
      const plausible = { kind: 'Echo', address: stream.address, member_id: memberId, type_id: 0, sender: 1 };
      await send(stream, { type, frame, targets: actors, lengths: LENGTHS, seed, plausible }, COUNT, fields);
      await stream.close();
    },
  });
  const isSent = (name: string) => IS_SOAK || types.has(name) || name === PASSED_ON || name === frame.fullName.slice(1);
  return [
    rowOf(frame, 'stranger, first frame', async () => openStreams(address)),
    ...Object.entries(senders).flatMap(([sender, open]) =>
      all.filter(({ fullName }) => isSent(fullName.slice(1))).map((type) => rowOf(type, sender, open)),
    ),
  ];
}

/** Above 1 if a measurement exceeds its maximum. */
function badness(result: Result): number {
  return Math.max(...(Object.keys(MAX) as Measure[]).map((measure) => result[measure] / MAX[measure]));
}

function describe({ row, field, retained, log, delay }: Result): string {
  const numbers = [retained.toFixed(1), log.toFixed(0), delay.toFixed(0)].map((number) => number.padStart(7)).join('');
  return `${numbers}  ${row.type} from ${row.sender}${field === undefined ? '' : `, field ${field}`}`;
}
