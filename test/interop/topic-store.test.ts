// The topics of an application stay with it, because only it can read its store of subscribers (docs/pub-sub.md#who-hosts-topics).
import assert from 'node:assert/strict';
import { it } from 'node:test';
import type { DoctorReport } from '../../src/gateway/doctor/check.ts';
import { eventually, type Peer, skipWithout } from '../../src/kit/testkit/index.ts';
import { Rig } from '../gateway/rig.ts';

const LIMIT = { timeoutMs: 60_000 };
const TOPICS = Array.from({ length: 20 }, (_, i) => `t${i * 7919}`);

it('no message is confirmed and lost, in any order of starts', { skip: skipWithout('go-s') }, async (t) => {
  const rig = await Rig.forTest(t);
  // `nats.publish` makes a gateway a member.
  const startGateway = (prefix: string) =>
    rig.gateway({
      memberships: [rig.membership('m', { wire: { types: ['hello.Add'] } })],
      nats: { prefix, publish: { allow: ['events.>'] } },
      http: {},
      routes: [{ subject: `to.${prefix}.*`, topic: '$1', type: 'hello.Add' }],
    });
  const startApplication = () => rig.peer('go-s', 'm', { kinds: ['Counter'], flags: ['--ttl', '15s', '--topic-store', rig.folder] });
  const untilListed = (peer: Peer, count: number) =>
    eventually(async () => {
      assert.equal((await peer.call<{ members: unknown[] }>('members')).members.length, count);
      assert.equal(first.clusters.members().length, count);
    }, LIMIT);
  const publish = (prefix: string) =>
    Promise.all(TOPICS.map(async (topic) => (await rig.request(`to.${prefix}.${topic}`, { delta: 1 }))['code']));
  const untilReceived = (count: number) =>
    eventually(async () => {
      const totals = await Promise.all(TOPICS.map(async (topic) => (await rig.request(`first.Counter.${topic}.Current`))['value']));
      assert.deepEqual(totals, all(String(count)));
    });
  const all = (value: unknown) => TOPICS.map(() => value);

  // The gateway starts first. It cannot know which subscribers the application has stored.
  const first = await startGateway('first');
  assert.deepEqual(await publish('first'), all('UNREACHABLE'));

  let application = await startApplication();
  await untilListed(application, 2);
  for (const topic of TOPICS) await application.call('subscribe', { topic, kind: 'Counter', identity: topic });

  // Another gateway joins a running application.
  await startGateway('second');
  await untilListed(application, 3);
  for (const topic of TOPICS) await application.call('publish', { topic, type: 'hello.Add', json: { delta: '1' } });
  for (const prefix of ['first', 'second']) assert.deepEqual(await publish(prefix), all(undefined));
  await untilReceived(3);
  const { checks } = (await (await fetch(`http://${first.addresses.http}/v1/doctor`)).json()) as DoctorReport;
  assert.match(checks.find(({ code }) => code === 'PG309')?.title ?? '', /members wait for this gateway/);

  // All members of the application restart.
  await application.stop();
  await eventually(() => first.clusters.members().length === 2, LIMIT);
  assert.deepEqual(await publish('first'), all('NO_SUCH_KIND'));
  application = await startApplication();
  await untilListed(application, 3);
  assert.deepEqual(await publish('first'), all(undefined));
  await untilReceived(1);
});
