import assert from 'node:assert/strict';
import { it } from 'node:test';
import type { JsMsg } from 'nats';
import { deliveryInfoReader } from '../../../src/gateway/streams/delivery-info.ts';
import { RecentSequences } from '../../../src/gateway/streams/recent-sequences.ts';

it('delivery numbers are parsed from every reply subject format of the server', () => {
  const infoOf = deliveryInfoReader('ORDERS', 'protogate');
  const numbers = '3.9007199254740991.42.1797521605537.7';
  for (const reply of [
    `$JS.ACK.ORDERS.protogate.${numbers}`,
    `$JS.ACK.hub.account.ORDERS.protogate.${numbers}`,
    `$JS.ACK._.account.ORDERS.protogate.${numbers}.random`,
  ]) {
    const place = { deliveryCount: 3, streamSequence: Number.MAX_SAFE_INTEGER, deliverySequence: 42, timestampNanos: 1797521605537 };
    assert.deepEqual(infoOf({ reply } as unknown as JsMsg), place, reply);
  }
});

it('the time of a message is rounded as in the library, because both give a message its id', () => {
  const infoOf = deliveryInfoReader('ORDERS', 'protogate');
  for (let nanos = 1797521605537999000n; nanos < 1797521605538001000n; nanos += 7n)
    assert.equal(infoOf({ reply: `$JS.ACK.ORDERS.protogate.1.2.3.${nanos}.0` } as unknown as JsMsg).timestampNanos, Number(nanos));
});

it('reply subjects of other formats are parsed by the library, and a truncated subject is parsed up to its end', () => {
  const infoOf = deliveryInfoReader('ORDERS', 'protogate');
  const info = { deliveryCount: 1, streamSequence: 2, deliverySequence: 3 };
  assert.equal(infoOf({ reply: 'renamed.by.an.import', info } as unknown as JsMsg), info);
  assert.deepEqual(infoOf({ reply: '$JS.ACK.ORDERS.protogate.1.2' } as unknown as JsMsg), {
    ...info,
    deliverySequence: 0,
    timestampNanos: 0,
  });
});

it('a handled message is not confused with the message of a recreated stream that has its sequence', () => {
  const infoOf = deliveryInfoReader('ORDERS', 'protogate');
  const timeOf = (time: string) => infoOf({ reply: `$JS.ACK.ORDERS.protogate.1.5.5.${time}.0` } as unknown as JsMsg).timestampNanos;
  const handled = new RecentSequences(10);
  handled.add(5, timeOf('1797521605537123456'));
  assert.deepEqual([handled.has(5, timeOf('1797521605537123456')), handled.has(5, timeOf('1797521605538123456'))], [true, false]);
});
