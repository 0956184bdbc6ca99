import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { it } from 'node:test';
import { connect } from 'nats';
import { NatsConnection, ReplySubjects } from '../../../src/gateway/nats/index.ts';
import { NatsServer } from '../../../src/kit/testkit/nats-server.ts';
import { EchoClient, grainBridge, recordingLogger } from '../nats-api/echo-client.ts';

it('replies can go to any inbox, but not to a subject that the gateway uses', () => {
  const replies = new ReplySubjects({ prefix: 'actors' });
  replies.refuse(['orders.*.add', '*.events.>', '>', '_legacy.in']);
  for (const subject of ['_INBOX.a.1', '_INBOX_shop.a', '_R_.a.b', 'legacy.answers', 'grain.K.i.M', 'orders.7', '_INBOX.events.1'])
    assert.ok(replies.allows(subject), subject);
  for (const subject of ['$JS.API.INFO', '$KV.a.b', 'actors.K.i.M', 'dlq.D.S', 'orders.7.add', 'orders.*.add', 'a.events.b', '_legacy.in'])
    assert.ok(!replies.allows(subject), subject);
});

it('inbox prefixes do not allow subjects that the gateway uses', () => {
  const replies = new ReplySubjects({ inboxPrefixes: ['_INBOX', 'legacy.', 'grain.'] });
  replies.refuse(['legacy.in']);
  for (const subject of ['_INBOX.a', '_INBOX_shop.a', 'legacy.answers', '_R_.a.b']) assert.ok(replies.allows(subject), subject);
  for (const subject of ['payments.approved', 'legacy', 'legacy.in', 'grain.K.i.M', '$JS.API.INFO'])
    assert.ok(!replies.allows(subject), subject);
});

it('a caller in another account gets its reply, and clients cannot forge such a reply subject', async (context) => {
  const folder = await mkdtemp(join(tmpdir(), 'protogate-accounts-'));
  const file = join(folder, 'nats.conf');
  const accounts = `accounts {
    GATEWAY { users: [{ user: gateway, password: p }], exports: [{ service: "grain.>" }] }
    SHOP { users: [{ user: shop, password: p }], imports: [{ service: { account: GATEWAY, subject: "grain.>" } }] }
  }`;
  await writeFile(file, accounts);
  const server = await NatsServer.start({ flags: ['--config', file] });
  const logger = recordingLogger();
  const urlOf = (user: string) => server.url.replace('//', `//${user}:p@`);
  const connection = new NatsConnection({ url: urlOf('gateway'), name: 'gateway', logger });
  const shop = await connect({ servers: server.url, user: 'shop', pass: 'p' });
  context.after(async () => {
    await Promise.all([shop.close(), connection.close()]);
    await server.stop();
    await rm(folder, { recursive: true });
  });
  const clusters = new EchoClient();
  const replies = new ReplySubjects({ inboxPrefixes: ['_INBOX_shop'] });
  const bridge = grainBridge({ connection, clusters, logger, replies });
  bridge.start();
  await connection.ready();
  await connection.flush();

  assert.equal((await shop.request('grain.K.i.Echo', 'x')).json<{ text: string }>().text, 'x');
  shop.publish('grain.K.forged.Echo', 'x', { reply: '_R_.forged' });
  await shop.flush();
  assert.equal((await shop.request('grain.K.i.Echo', 'y')).json<{ text: string }>().text, 'y');
  assert.equal(clusters.calls.length, 2);
  assert.match(server.log.join('\n'), /Publish Violation.*Reply "_R_\.forged"/);
});
