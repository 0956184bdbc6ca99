// Two gateways share a topic. A frozen gateway keeps its connections, and finds old messages in them when it continues.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { it } from 'node:test';
import { EncodedMessage } from '../../../src/index.ts';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { elapse } from '../../elapse.ts';
import { Rig } from '../rig.ts';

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
  const rig = await Rig.forTest(context, { natsConfig: PERMISSIONS, client: { user: 'client', pass: 'secret' } });
  const publisher = await rig.join('m', { types: [TYPE], hostTopics: true });
  const topic = 'prices';
  const config = { memberships: [rig.membership('m', { wire: { types: [TYPE] } })], routes: [{ topic, subject: `out.${topic}` }] };
  const start = (user = 'gateway') => rig.gatewayProcess({ ...config, nats: { url: rig.natsUrl(user, 'secret') } });
  const limited = await start('limited');
  const copies: number[] = [];
  rig.nats.subscribe(`out.${topic}`, {
    callback: (_, message) => {
      const number = Number(message.json<{ name: string }>().name);
      copies[number] = (copies[number] ?? 0) + 1;
    },
  });
  await rig.nats.flush();
  const over = new AbortController();
  rig.after(() => over.abort());
  const publishing = (async () => {
    for (; !over.signal.aborted; await elapse(PUBLISH_EVERY_MS, 'the pace of the load')) {
      const name = String(copies.push(0) - 1);
      await publisher.pubSub.publish(topic, new EncodedMessage(TYPE, Buffer.from(`\n${String.fromCharCode(name.length)}${name}`)));
    }
  })();
  /** Resolves when each message of the next second was published once. */
  const published = () =>
    eventually(async () => {
      const from = copies.length;
      await elapse(1000, 'a second of the load');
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
  await eventually(() => execFileSync('ps', ['-o', 'state=', '-p', String(first.process.pid)], { encoding: 'utf8' }).startsWith('T'));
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
