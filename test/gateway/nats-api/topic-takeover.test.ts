// Two gateways share a topic. A frozen gateway keeps its connections, and finds old messages in them when it continues.
import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'nats';
import { PACKAGE_FOLDER } from '../../../src/common/package.ts';
import { Cluster, consul as consulProvider, EncodedMessage } from '../../../src/index.ts';
import { ConsulServer, eventually, GatewayProcess, NatsServer } from '../../../src/kit/testkit/index.ts';

const PATIENT = { timeoutMs: 60_000 };
const TYPE = 'hello.HelloRequest';
const PUBLISH_EVERY_MS = 10;

/** The permissions in docs/nats-operating.md, and the subjects of the routes. */
const PERMISSIONS = `authorization { users: [
  { user: client, password: secret }
  { user: gateway, password: secret, permissions: {
    subscribe: ["grain.>", "$SRV.>", "_INBOX.>"], publish: ["$SRV.PING.protogate", "out.>"], allow_responses: true } }
  { user: limited, password: secret, permissions: {
    subscribe: ["grain.>", "$SRV.>", "_INBOX.>"], publish: ["$SRV.PING.protogate"], allow_responses: true } }
] }`;

it('a gateway takes over a topic from one that is frozen, killed or refused by NATS, and no message is published twice', async (context) => {
  const cleanups: (() => unknown)[] = [];
  context.after(async () => {
    for (const clean of cleanups.reverse()) await clean();
  });
  const folder = await mkdtemp(join(tmpdir(), 'protogate-takeover-'));
  cleanups.push(() => rm(folder, { recursive: true }));
  const permissions = join(folder, 'nats.conf');
  await writeFile(permissions, PERMISSIONS);
  const [consul, server] = await Promise.all([ConsulServer.start(), NatsServer.start({ flags: ['--config', permissions] })]);
  cleanups.push(() => Promise.all([consul.stop(), server.stop()]));
  const client = await connect({ servers: server.url, user: 'client', pass: 'secret' });
  cleanups.push(() => client.close());
  const publisher = new Cluster({ dialect: 'go', cluster: 'c', provider: consulProvider({ url: consul.url }), types: [TYPE] });
  await publisher.join();
  cleanups.push(() => publisher.leave());

  const topic = 'prices';
  const config = {
    memberships: [
      {
        ...{ name: 'm', dialect: 'go', cluster: 'c', listen: '127.0.0.1:0' },
        ...{ provider: { consul: { url: consul.url } }, wire: { types: [TYPE] } },
      },
    ],
    schemas: [join(PACKAGE_FOLDER, 'proto/demo')],
    routes: [{ topic, subject: `out.${topic}` }],
  };
  const start = async (user = 'gateway') => {
    const gateway = await GatewayProcess.start({ ...config, nats: { url: server.url.replace('//', `//${user}:secret@`) } });
    cleanups.push(() => gateway.process.kill());
    return gateway;
  };
  const limited = await start('limited');
  const copies: number[] = [];
  client.subscribe(`out.${topic}`, {
    callback: (_, message) => {
      const number = Number(message.json<{ name: string }>().name);
      copies[number] = (copies[number] ?? 0) + 1;
    },
  });
  await client.flush();
  const over = new AbortController();
  cleanups.push(() => over.abort());
  const publishing = (async () => {
    for (; !over.signal.aborted; await sleep(PUBLISH_EVERY_MS)) {
      const name = String(copies.push(0) - 1);
      await publisher.pubSub.publish(topic, new EncodedMessage(TYPE, Buffer.from(`\n${String.fromCharCode(name.length)}${name}`)));
    }
  })();
  /** Resolves when each message of the next second was published once. */
  const published = () =>
    eventually(async () => {
      const from = copies.length;
      await sleep(1000);
      const to = copies.length;
      await eventually(() => assert.ok(copies.slice(from, to).every((count) => count === 1)), { timeoutMs: 500 });
    }, PATIENT);
  const takeover = async (what: string) => {
    const startedMs = performance.now();
    const from = copies.length;
    await eventually(() => copies.slice(from).includes(1), { timeoutMs: 10_000, everyMs: 20 });
    context.diagnostic(`${what}: a gap of ${Math.round(performance.now() - startedMs)} ms`);
  };

  await eventually(
    () => limited.errorLines.some((line) => line.includes('does not permit this gateway to publish to out.prices')),
    PATIENT,
  );
  const first = await start();
  const second = await start();
  await published();
  await limited.stop();
  first.process.signal('SIGSTOP');
  // The signal takes a moment.
  await sleep(50);
  await takeover('frozen');
  await published();
  first.process.signal('SIGCONT');
  await published();
  await second.process.kill();
  await takeover('killed');
  await published();

  over.abort();
  await publishing;
  const repeated = copies.flatMap((count, number) => (count > 1 ? [number] : []));
  assert.deepEqual(repeated, [], 'no message is published twice');
  assert.deepEqual(first.errorLines, []);
  assert.equal((await first.stop()).code, 0);
});
