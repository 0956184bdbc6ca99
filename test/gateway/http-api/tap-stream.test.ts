import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { it } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Exchange } from '../../../src/gateway/http-api/connections.ts';
import { TapStream } from '../../../src/gateway/http-api/tap-stream.ts';
import { CallTap } from '../../../src/gateway/telemetry/call-tap.ts';

const CALL = { at: 0, from: 'nats', code: 'OK', ms: 1 } as const;

/** A viewer that reads only when `read` is called. */
function open(stream: TapStream, name?: string) {
  const response = Object.assign(new PassThrough({ highWaterMark: 100 }), { writeHead: () => response });
  const exchange = { request: { socket: { setTimeout() {} } }, response } as unknown as Exchange;
  return { ended: stream.send(exchange, { name, withBodies: false }), response, read: () => String(response.read() ?? '') };
}

it('a slow viewer of calls loses some, and gets their number', async () => {
  const tap = new CallTap();
  const stream = new TapStream(tap);
  const { ended, response, read } = open(stream);
  for (let i = 0; i < 50; i++) tap.show({ ...CALL, kind: `K${i}` });
  let text = '';
  while (!text.includes('event: lost')) {
    text += read();
    await nextTurn();
  }
  const shown = text.match(/"kind"/g)!.length;
  assert.match(text, new RegExp(`event: lost\ndata: ${50 - shown}\n`));
  response.destroy();
  await ended;
  assert.equal(tap.isOpen, false);
});

it('a viewer gets the calls of one subject or kind', async () => {
  const tap = new CallTap();
  const stream = new TapStream(tap);
  const calls = [{ subject: 'orders.7.place', kind: 'Order' }, { kind: 'shop.Order' }, { kind: 'Person' }, { subject: 'news' }];
  for (const [name, expected] of [
    ['orders.*.place', [0]],
    ['Order', [0, 1]],
    ['shop.Order', [0, 1]],
    ['other.Order', [0]],
    ['news', [3]],
    [undefined, [0, 1, 2, 3]],
  ] as const) {
    const { ended, response, read } = open(stream, name);
    let text = read();
    for (const call of calls) {
      tap.show({ ...CALL, ...call, body: 'secret' });
      await nextTurn();
      text += read();
    }
    const shown = [...text.matchAll(/^data: (\{.*)$/gm)].map(([, json]) => JSON.parse(json!));
    assert.deepEqual(
      shown,
      expected.map((i) => ({ ...CALL, ...calls[i] })),
      name,
    );
    response.destroy();
    await ended;
  }
  await assert.rejects(open(stream, 'a..b').ended, { code: 'BAD_REQUEST' });
});
