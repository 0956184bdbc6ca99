import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from 'nats';
import { silentLogger } from '../../../../src/common/logger.ts';
import { NatsConnection } from '../../../../src/gateway/nats/client/connection.ts';
import { eventually, NatsServer } from '../../../../src/kit/testkit/index.ts';

const MESSAGES = 40_000;
const HANDLER_MS = 0.05;
/** A turn ends after 5 ms, but Node.js may already have read up to four buffers of 64 KiB. Without the limit, it reads 32. */
const MAX_PER_TURN = 1500;

test('other work continues while a client sends more messages than this process can handle', async (t) => {
  const server = await NatsServer.start();
  const connection = new NatsConnection({ url: server.url, name: 'reader', logger: silentLogger });
  const client = await connect({ servers: server.url });
  t.after(async () => {
    await Promise.all([client.close(), connection.close()]);
    await server.stop();
  });
  await connection.ready();
  let received = 0;
  let inThisTurn = 0;
  let most = 0;
  const countTurn = () => {
    most = Math.max(most, inThisTurn);
    inThisTurn = 0;
    if (received < MESSAGES) setImmediate(countTurn);
  };
  connection.subscribe('flood', () => {
    received++;
    inThisTurn++;
    for (const end = performance.now() + HANDLER_MS; performance.now() < end; );
  });
  await connection.flush();
  // The first messages arrive during the flush, which takes several turns.
  countTurn();
  for (let i = 0; i < MESSAGES; i++) client.publish('flood', new Uint8Array(170));
  await client.flush();
  // The messages that the server sends in this time wait in the buffer of the socket.
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300);
  await eventually(() => received === MESSAGES, { timeoutMs: 60_000 });
  assert.ok(most <= MAX_PER_TURN, `${most} messages in one turn of the event loop`);
});
