import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { after, afterEach, before, beforeEach, describe, it, mock } from 'node:test';
import { promisify } from 'node:util';
import { create, toBinary } from '@bufbuild/protobuf';
import { FileDescriptorProtoSchema, FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import { headers, type KV, type NatsConnection } from 'nats';
import { Counter } from '../../../demo/gen/hello_pb.ts';
import { ProtogateError } from '../../../src/common/errors.ts';
import { PACKAGE_FOLDER } from '../../../src/common/package.ts';
import { checkedAgainst } from '../../../src/gateway/checks/schemas.ts';
import type { GatewayConfig } from '../../../src/gateway/config/index.ts';
import type { DoctorReport } from '../../../src/gateway/doctor/check.ts';
import { compileBucket } from '../../../src/gateway/schemas/compile-bucket.ts';
import { LiveSchemas } from '../../../src/gateway/schemas/live-schemas.ts';
import { Transcoder } from '../../../src/gateway/transcode/transcode.ts';
import type { RunningGateway } from '../../../src/index.ts';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { elapse } from '../../elapse.ts';
import { recordingLogger } from '../nats-api/echo-client.ts';
import { Rig } from '../rig.ts';

const PATIENT = { timeoutMs: 60_000 };
const proto = (fields: string): string =>
  `syntax = "proto3";\npackage shop;\nmessage Order { ${fields} }\nservice Orders { rpc Place(Order) returns (Order); }\n`;
const NARROW = proto('string id = 1;');
const WIDE = proto('string id = 1; int32 qty = 2;');
const body = (json: unknown) => Buffer.from(JSON.stringify(json));

describe('changed schemas', () => {
  let folder: string;
  let logger: ReturnType<typeof recordingLogger>;
  let live: LiveSchemas;
  let transcoder: Transcoder;

  beforeEach(async () => {
    folder = await mkdtemp(join(tmpdir(), 'protogate-live-'));
    await writeFile(join(folder, 'order.proto'), NARROW);
    logger = recordingLogger();
    const routes = [{ subject: 'orders.*', kind: 'Orders', identity: '$1', method: 'Place', from: 'subject' as const }];
    live = new LiveSchemas({
      ...checkedAgainst({ schemas: [folder], routes, streams: [], federation: [], access: [], memberships: [] }),
      logger,
      pollIntervalMs: 20,
    });
    transcoder = new Transcoder(live);
  });
  afterEach(async () => {
    live.close();
    await rm(folder, { recursive: true, force: true });
  });

  const reads = (json: unknown) => transcoder.toProtobuf('shop.Order', 'application/json', body(json));

  it('are loaded', async () => {
    assert.throws(() => reads({ qty: 3 }), /qty: unknown field/);
    let changes = 0;
    live.onChange(() => changes++);
    await writeFile(join(folder, 'order.proto'), WIDE);
    await eventually(() => Buffer.from(reads({ qty: 3 })).toString('hex') === '1003', PATIENT);
    await mkdir(join(folder, 'more'));
    await writeFile(join(folder, 'more/money.proto'), 'syntax = "proto3";\npackage money;\nmessage Amount { int64 cents = 1; }\n');
    await eventually(() => live.current.message('money.Amount') !== undefined, PATIENT);
    await rm(join(folder, 'more'), { recursive: true });
    await eventually(() => live.current.message('money.Amount') === undefined, PATIENT);
    assert.ok(changes >= 3);
  });

  it('are loaded if they are imported from `schemaImports`', async (t) => {
    const own = join(folder, '.own/own.proto');
    await mkdir(join(folder, '.own'));
    await writeFile(own, 'syntax = "proto3"; import "order.proto";');
    const config = { schemas: [own], schemaImports: [folder], routes: [], streams: [], federation: [], access: [], memberships: [] };
    const importing = new LiveSchemas({ ...checkedAgainst(config), logger, pollIntervalMs: 20 });
    t.after(() => importing.close());
    await writeFile(join(folder, 'order.proto'), WIDE);
    await eventually(() => importing.current.message('shop.Order')?.fields.length === 2, PATIENT);
    assert.deepEqual(importing.current.services, []);
  });

  it('with an error are rejected and logged', async () => {
    writeFileSync(join(folder, 'order.proto'), 'syntax = "proto3";\nmessage {');
    await eventually(() => live.counts.refused === 1, PATIENT);
    assert.equal(Buffer.from(reads({ id: 'a' })).toString('hex'), '0a0161');
    assert.ok(logger.lines.some(({ level, message }) => level === 'error' && /previous ones stay in use.*order\.proto/.test(message)));
    writeFileSync(join(folder, 'order.proto'), WIDE);
    await eventually(() => live.counts.taken === 1, PATIENT);
    assert.equal(Buffer.from(reads({ qty: 3 })).toString('hex'), '1003');
  });

  it('without a service whose file still exists are refused, because the file is probably cut off', async () => {
    const file = join(folder, 'bill.proto');
    const bills = NARROW.replaceAll('Order', 'Bill');
    writeFileSync(file, bills);
    await eventually(() => live.counts.taken === 1, PATIENT);
    const problems = [
      /bill\.proto: the file defines nothing: copy it again/,
      /bill\.proto no longer defines a service, such as shop\.Bills: copy/,
    ];
    for (const [index, text] of ['', bills.slice(0, bills.indexOf('service'))].entries()) {
      writeFileSync(file, text);
      await eventually(() => live.counts.refused === index + 1, PATIENT);
      assert.match(live.status().detail, problems[index]!);
      assert.ok(live.current.findService('Bills'));
    }
    writeFileSync(file, bills.replace('service Bills', 'service Invoices'));
    await eventually(() => live.current.findService('Invoices') !== undefined, PATIENT);
    await rm(file);
    await eventually(() => live.current.findService('Invoices') === undefined, PATIENT);
  });

  it('without a descriptor set are loaded, although another folder has a set with the same names', async () => {
    // Without `await`, so that no poll sees only one of the sets. The test counts the changes.
    for (const team of ['a', 'b']) {
      mkdirSync(join(folder, team));
      const scope = { package: team, syntax: 'proto3', messageType: [{ name: 'M' }], service: [{ name: 'S' }] };
      const file = create(FileDescriptorProtoSchema, { name: 'api.proto', ...scope });
      writeFileSync(join(folder, team, 'api.binpb'), toBinary(FileDescriptorSetSchema, create(FileDescriptorSetSchema, { file: [file] })));
    }
    await eventually(() => live.current.findService('a.S') !== undefined, PATIENT);
    await rm(join(folder, 'a'), { recursive: true });
    await eventually(() => live.counts.taken + live.counts.refused === 2, PATIENT);
    assert.deepEqual([live.current.findService('a.S'), live.current.findService('b.S')?.name], [undefined, 'b.S']);
  });

  it('are not loaded while they still change', () => {
    mock.timers.enable({ apis: ['setInterval'] });
    const polling = new LiveSchemas({
      ...checkedAgainst({ schemas: [folder], routes: [], streams: [], federation: [], access: [], memberships: [] }),
      logger,
      pollIntervalMs: 20,
    });
    try {
      writeFileSync(join(folder, 'order.proto'), '');
      mock.timers.tick(20);
      writeFileSync(join(folder, 'order.proto'), WIDE);
      mock.timers.tick(20);
      assert.deepEqual(polling.counts, { taken: 0, refused: 0 });
      mock.timers.tick(20);
      assert.deepEqual(polling.counts, { taken: 1, refused: 0 });
    } finally {
      polling.close();
      mock.timers.reset();
    }
  });

  it('never change the kinds that this gateway hosts', async () => {
    const config = { schemas: [folder], routes: [], streams: [], federation: [], access: [], memberships: [] };
    const hosting = new LiveSchemas({ ...checkedAgainst(config, [Counter]), logger, pollIntervalMs: 20 });
    try {
      const file = join(folder, 'counter.proto');
      const old = 'syntax = "proto3"; package hello; message Empty {} service Counter { rpc Reset(Empty) returns (Empty); }';
      writeFileSync(file, old);
      await eventually(() => hosting.counts.taken === 1, PATIENT);
      const isIgnored = /counter\.proto defines hello\.Counter differently/;
      assert.match(hosting.current.ignored.map(({ message }) => message).join(), isIgnored);
      assert.ok(logger.lines.some(({ level, message }) => level === 'warn' && isIgnored.test(message)));
      assert.equal(hosting.current.findService('Counter')?.methods[0]?.name, 'Increment');
      // The user removes the service as the log says.
      writeFileSync(file, old.slice(0, old.indexOf('service')));
      await eventually(() => hosting.counts.taken === 2, PATIENT);
      assert.deepEqual(hosting.current.ignored, []);
    } finally {
      hosting.close();
    }
  });

  it('are compared with the routes', async () => {
    await writeFile(join(folder, 'order.proto'), NARROW.replace('service Orders', 'service Invoices'));
    await eventually(
      () => logger.lines.some(({ message }) => /routes\[0\]\.kind would not work: no schema defines the kind Orders/.test(message)),
      PATIENT,
    );
    assert.ok(live.current.findService('Orders'));
  });

  describe('in a bucket', () => {
    const message = (name: string) => Buffer.from(`syntax = "proto3";\nmessage ${name} {}\n`);
    const bucket = (files: Readonly<Record<string, Uint8Array>>) => ({ name: 'B', files: new Map(Object.entries(files)) });
    let live: LiveSchemas;
    beforeEach(() => {
      const nats = { schemaBucket: 'B' } as NonNullable<GatewayConfig['nats']>;
      live = new LiveSchemas({
        ...checkedAgainst({ schemas: [folder], routes: [], streams: [], federation: [], access: [], memberships: [], nats }),
        logger,
        pollIntervalMs: 20,
      });
    });
    afterEach(() => live.close());

    it('are required before the gateway is ready', async () => {
      let isReady = false;
      const ready = live.ready(AbortSignal.timeout(PATIENT.timeoutMs)).then(() => {
        isReady = true;
      });
      assert.deepEqual(live.status(), { ready: false, detail: 'bucket B has not been read yet' });
      await live.setBucket(bucket({ 'notes.txt': message('X') }));
      assert.deepEqual(live.status(), { ready: false, detail: 'bucket B has no .proto or .binpb files' });
      await live.setBucket(bucket({ 'a/good.proto': message('Good'), 'a/bad.proto': Buffer.from('syntax = "proto3";\nmessage') }));
      assert.match(live.status().detail, /^bucket B\/a\/bad\.proto:2: the file ends in the middle of a definition/);
      assert.ok(logger.lines.some(({ level, message }) => level === 'error' && /the gateway waits for valid ones: bucket B/.test(message)));
      // A change of the schema files does not make the gateway ready, because the bucket is still invalid.
      writeFileSync(join(folder, 'order.proto'), WIDE);
      await eventually(() => live.counts.refused === 3, PATIENT);
      assert.deepEqual([isReady, live.incomplete], [false, true]);
      await live.setBucket(bucket({ 'a/good.proto': message('Good') }));
      await ready;
      assert.equal(live.status().ready, true);
      assert.ok(live.current.message('Good') && live.current.message('shop.Order'));
    });

    it('do not fill the log, although any client with access can change them', async () => {
      const compile = async () => Promise.reject(new Error(`nonsense ${changes}`));
      const nats = { schemaBucket: 'B' } as NonNullable<GatewayConfig['nats']>;
      const config = { schemas: [folder], routes: [], streams: [], federation: [], access: [], memberships: [], nats };
      const failing = new LiveSchemas({ ...checkedAgainst(config), logger, compile });
      let changes = 0;
      for (; changes < 50; changes++) await failing.setBucket(bucket({}));
      failing.close();
      assert.equal(logger.lines.length, 10);
    });

    it('are compiled again after an error that can be temporary, but not after an error in the files', async () => {
      const nats = { schemaBucket: 'B' } as NonNullable<GatewayConfig['nats']>;
      const config = { schemas: [folder], routes: [], streams: [], federation: [], access: [], memberships: [], nats };
      const problems = [new Error('no thread'), new ProtogateError('CONFIG_INVALID', 'time limit', { retryable: true })];
      let attempts = 0;
      const compile: typeof compileBucket = async (job, signal) => {
        const problem = problems[attempts++];
        if (problem) throw problem;
        return compileBucket(job, signal);
      };
      const retrying = new LiveSchemas({ ...checkedAgainst(config), logger, compile, retryMs: 10 });
      await retrying.setBucket(bucket({ 'a.proto': message('A') }));
      assert.equal(retrying.status().detail, 'no thread');
      await retrying.ready(AbortSignal.timeout(PATIENT.timeoutMs));
      assert.ok(retrying.current.message('A'));
      await retrying.setBucket(bucket({ 'a.proto': Buffer.from('nonsense') }));
      await elapse(100, 'ten times retryMs');
      assert.equal(attempts, 4);
      retrying.close();
    });

    it('do not block calls, however long they take to compile', async () => {
      // Each field is searched in 500 scopes, which needs many seconds.
      const fields = Array.from({ length: 100_000 }, (_, i) => `Far f${i} = ${i + 1};`).join('\n');
      const text = `syntax = "proto3"; package ${'a.'.repeat(500)}a; import "far.proto"; message Slow { ${fields} }`;
      const delay = monitorEventLoopDelay({ resolution: 10 });
      delay.enable();
      const done = live.setBucket(bucket({ 'slow.proto': Buffer.from(text), 'far.proto': message('Far') }));
      await elapse(2000, 'the compiler works');
      live.close();
      await done;
      assert.ok(delay.max < 1e9, `${delay.max / 1e6} ms`);
    });

    it('can import a large file very often, but their types must not fill the memory of the gateway', async () => {
      const types = Array.from({ length: 1000 }, (_, i) => `message Common${i} {}`).join('\n');
      const user = (i: number) => Buffer.from(`syntax = "proto3"; import "common.proto"; message M${i} {} service S${i} {}`);
      const files = (common: string, users: number) =>
        bucket({
          'common.proto': Buffer.from(`syntax = "proto3"; ${common}`),
          ...Object.fromEntries(Array.from({ length: users }, (_, i) => [`${i}.proto`, user(i)])),
        });
      await live.setBucket(files(types, 500));
      assert.equal(live.current.typesLinkedWith('S499').size, 1001);
      await live.setBucket(files(`package ${'x'.repeat(1000)}; ${types}`, 100));
      assert.match(live.status().detail, /bucket B import too many types/);
    });

    it('stay in use when the bucket becomes invalid or empty, and can import files of folders', async () => {
      const user = Buffer.from('syntax = "proto3"; import "x/b.proto"; import "order.proto"; message A { B b = 1; shop.Order order = 2; }');
      await live.setBucket(bucket({ 'a.proto': user, 'x/b.proto': message('B') }));
      assert.equal(live.incomplete, false);
      for (const files of [{ 'a.proto': Buffer.from('nonsense') }, {}]) {
        await live.setBucket(bucket(files));
        assert.deepEqual([live.status().ready, live.incomplete, live.current.message('A') !== undefined], [true, false, true]);
        assert.ok(live.refusal);
      }
      await live.setBucket(bucket({ 'c.proto': message('C') }));
      assert.deepEqual([live.refusal, live.current.message('A')], [undefined, undefined]);
    });
  });
});

// The other tests use the compiled worker (scripts/test/compile.mjs).
it('a bucket is compiled in a program that runs from the sources', async () => {
  const program = `
    import { compileBucket } from './src/gateway/schemas/compile-bucket.ts';
    const bucket = { name: 'B', files: new Map([['a.proto', Buffer.from('message A {}')]]) };
    const { files } = await compileBucket({ paths: [], bucket }, new AbortController().signal);
    console.log(files[0].messageType[0].name);`;
  const args = ['--import', 'tsx', '--input-type=module', '-e', program];
  assert.equal((await promisify(execFile)(process.execPath, args, { cwd: PACKAGE_FOLDER })).stdout, 'A\n');
});

describe('unknown fields', () => {
  it('are rejected or ignored in JSON and MessagePack, depending on the configuration, and kept in protobuf', async () => {
    const folder = await mkdtemp(join(tmpdir(), 'protogate-unknown-'));
    await writeFile(join(folder, 'order.proto'), WIDE);
    const live = new LiveSchemas({
      ...checkedAgainst({ schemas: [folder], routes: [], streams: [], federation: [], access: [], memberships: [] }),
      logger: recordingLogger(),
    });
    const [strict, lenient] = [new Transcoder(live), new Transcoder(live, { unknownFields: 'ignore' })];
    const json = { id: 'a', colour: { red: [1] }, qty: 3 };
    // {"id":"a","colour":1}, as MessagePack.
    const msgpack = Buffer.from('82a26964a161a6636f6c6f757201', 'hex');
    for (const [type, unknown] of [
      ['application/json', body(json)],
      ['application/msgpack', msgpack],
    ] as const) {
      assert.throws(() => strict.toProtobuf('shop.Order', type, unknown), { code: 'BAD_REQUEST', message: /^colour: unknown field/ });
      assert.ok(
        Buffer.from(lenient.toProtobuf('shop.Order', type, unknown))
          .toString('hex')
          .startsWith('0a0161'),
        type,
      );
    }
    // Other errors are still reported.
    assert.throws(
      () => lenient.toProtobuf('shop.Order', 'application/json', body({ ...json, qty: 'x' })),
      /^ProtogateError: qty: expected int32/,
    );
    const bytes = Buffer.from('0a01617a0178', 'hex');
    for (const transcoder of [strict, lenient]) assert.deepEqual(transcoder.toProtobuf('shop.Order', 'application/protobuf', bytes), bytes);
    live.close();
    await rm(folder, { recursive: true });
  });
});

describe('a gateway with schemas in a NATS bucket', () => {
  let rig: Rig;
  let client: NatsConnection;
  const gateways: RunningGateway[] = [];
  let bucket: KV;

  const start = async (prefix: string, logger = recordingLogger()): Promise<void> => {
    const config = {
      memberships: [rig.membership('m', { dialect: 'csharp' })],
      nats: { schemaBucket: 'SCHEMAS', prefix },
      http: { listen: '127.0.0.1:0' },
      schemas: [],
      streams: [
        {
          ...{ stream: 'GREETINGS', durable: prefix, filter: 'greetings.*', deadLetter: { stream: 'DEAD' } },
          route: { kind: 'Greeter', identity: '$1', type: 'hello.HelloRequest' },
        },
      ],
      host: 'test/gateway/greeter-module.ts',
    };
    gateways.push(await rig.gateway(config, logger));
  };

  before(async () => {
    rig = await Rig.start({ jetStream: true });
    client = rig.nats;
    await (await client.jetstreamManager()).streams.add({ name: 'GREETINGS', subjects: ['greetings.*'] });
  });
  after(() => rig.close());

  const isReady = () => gateways.every((gateway) => gateway.status().ready && gateway.status().nats?.ready);
  const get = async ({ addresses }: RunningGateway, path: string) => (await fetch(`http://${addresses.http}/${path}`)).text();
  const refusedGauges = () =>
    Promise.all(gateways.map(async (each) => /^protogate_schemas_refused (.)/m.exec(await get(each, 'metrics'))?.[1]));
  const greet = async (prefix = 'grain') => {
    const asked = headers();
    asked.set('Grain-Type', 'hello.HelloRequest');
    const answer = await client.request(`${prefix}.Greeter.x.-`, '{"name":"x"}', {
      timeout: 20_000,
      headers: asked,
    });
    return { error: answer.headers?.get('Grain-Error') ?? '', text: answer.string() };
  };

  it('waits for schemas in the bucket, and loads changes', async () => {
    const logger = recordingLogger();
    const starting = start('grain', logger);
    const logged = (text: RegExp) => eventually(() => assert.match(logger.lines.map(({ message }) => message).join('\n'), text), PATIENT);
    await logged(/the bucket SCHEMAS cannot be read/);
    bucket = await client.jetstream().views.kv('SCHEMAS');
    await logged(/the gateway waits for valid ones: bucket SCHEMAS has no \.proto/);
    await bucket.put('broken.proto', 'message');
    await logged(/the gateway waits for valid ones: bucket SCHEMAS\/broken\.proto:1/);
    await assert.rejects(
      client.request('grain.Greeter.x.-', '', { timeout: 20_000 }),
      { code: '503' },
      'no gateway accepts calls that it must reject',
    );
    await bucket.put('broken.proto', 'message Whole {}');
    await starting;
    await eventually(isReady, PATIENT);
    assert.equal((await greet()).error, 'BAD_REQUEST');

    // The message is valid. Only its schema is missing.
    await client.jetstream().publish('greetings.x', '{"name":"x"}');
    await logged(/messages wait: no schema defines the message type hello\.HelloRequest/);
    await bucket.put('hello/hello.proto', await readFile(join(PACKAGE_FOLDER, 'proto/demo/hello.proto')));
    await eventually(async () => assert.deepEqual(await greet().then(({ error, text }) => [error, /x/.test(text)]), ['', true]), PATIENT);
    const manager = await client.jetstreamManager();
    await eventually(async () => (await manager.consumers.info('GREETINGS', 'grain')).ack_floor.stream_seq === 1, PATIENT);
    assert.equal((await manager.streams.info('DEAD')).state.messages, 0);

    await start('second');
    await eventually(isReady, PATIENT);
    assert.equal((await greet('second')).error, '', 'a gateway that is ready has the schemas');
    await bucket.put('greeter.proto', 'package hello; service Greeter {}');
    await eventually(() => gateways[0]!.clusters.kinds().some(({ service }) => service === 'hello.Greeter'), PATIENT);
    await bucket.delete('greeter.proto');
    await logged(/the change is not compatible \(members may host the kind hello.Greeter/);
    await bucket.put('greeter.proto', 'package hello; service Greeter {}');

    await bucket.delete('hello/hello.proto');
    await logged(/the change is not compatible \(streams\[0\]\.route\.type would not work/);
    assert.equal((await greet()).error, '');
    const { checks }: DoctorReport = JSON.parse(await get(gateways[0]!, 'v1/doctor'));
    const finding = checks.find(({ code, status }) => code === 'PG001' && status === 'error');
    assert.match(finding?.title ?? '', /^changed schemas are refused: the change is not compatible/);
    assert.match(finding?.remedy ?? '', /^undo the change .* restart the gateway$/);
    await eventually(async () => assert.deepEqual(await refusedGauges(), ['1', '1']), PATIENT);

    // The refusal is not a reason to keep a bad message.
    await client.jetstream().publish('greetings.x', '{"nonsense":1}');
    await eventually(async () => (await manager.streams.info('DEAD')).state.messages === 2, PATIENT);
  });

  it('keeps its schemas while NATS is down, and loads changes afterwards', async () => {
    const hello = await readFile(join(PACKAGE_FOLDER, 'proto/demo/hello.proto'));
    await bucket.put('hello/hello.proto', hello);
    await eventually(async () => assert.deepEqual(await refusedGauges(), ['0', '0']), PATIENT);
    await client.close();
    await rig.server.restart();
    client = await rig.connect();
    await eventually(isReady, PATIENT);
    assert.equal((await greet()).error, '');
    await (await client.jetstream().views.kv('SCHEMAS')).delete('hello/hello.proto');
    await eventually(async () => assert.deepEqual(await refusedGauges(), ['1', '1']), PATIENT);
  });
});
