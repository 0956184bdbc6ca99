import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { FrameWriter } from '../../../src/member/remote/frame-writer.ts';
import { Outbox } from '../../../src/member/remote/outbox.ts';
import { newRemoteStats } from '../../../src/member/remote/stats.ts';
import { DEFAULT_FRAME_LIMITS, EMPTY, OutgoingEnvelope } from '../../../src/member/wire/index.ts';

const NAME = 4096;

/** A message whose names are as long as allowed, and different from those of all other messages. */
function longNames(i: number, data: Uint8Array = EMPTY): OutgoingEnvelope {
  const pid = (id: string) => ({ address: `${i}`.padEnd(NAME, 'a'), id: `${i}`.padEnd(NAME, id), requestId: 0 });
  return new OutgoingEnvelope(`${i}`.padEnd(NAME, 'n'), data, 0, pid('t'), pid('s'), undefined);
}

describe('the limit for messages that wait for a peer', () => {
  it('includes all names', () => {
    const outbox = new Outbox(1_000_000);
    let accepted = 0;
    while (outbox.add(longNames(accepted), false)) accepted++;
    assert.ok(accepted * 5 * NAME <= 1_000_000, `${accepted} messages`);
    while (outbox.length > 0) outbox.nextFrame('S', DEFAULT_FRAME_LIMITS);
    outbox.onWritten();
    assert.equal(outbox.bytes, 0);
  });

  it('includes the frame that is being written', () => {
    const writer = new FrameWriter({ outboxBytes: 1_000_000, frame: DEFAULT_FRAME_LIMITS }, newRemoteStats());
    const written: (() => void)[] = [];
    writer.add(longNames(1, Buffer.alloc(500_000)), false);
    writer.open({ write: (_frame, done) => void written.push(done) }, 'S');
    assert.ok(writer.waiting.bytes >= 500_000);
    assert.equal(writer.add(longNames(2, Buffer.alloc(100_000)), false), undefined);
    assert.equal(writer.add(longNames(3, Buffer.alloc(450_000)), false)?.code, 'SHED');
    while (written.length > 0) written.shift()?.();
    assert.equal(writer.waiting.bytes, 0);
  });

  it('does not keep many received frames in memory if their messages are passed on', () => {
    const outbox = new Outbox(100_000_000);
    const passedOn = Array.from({ length: 1000 }, (_, i) => longNames(i, Buffer.alloc(60_000).subarray(0, 10)));
    for (const envelope of passedOn) outbox.add(envelope, false);
    assert.ok(passedOn.filter(({ data }) => data.buffer.byteLength > 1000).length < 100);
  });

  it('needs no memory for sent messages, even if others always wait', async () => {
    setFlagsFromString('--expose-gc');
    const gc = runInNewContext('gc') as () => void;
    const outbox = new Outbox(1_000_000_000);
    const sent = Array.from({ length: 100 }, (_, i) => {
      const data = Buffer.alloc(100_000);
      outbox.add(longNames(i, data), false);
      return new WeakRef(data);
    });
    outbox.add(longNames(-1), false);
    while (outbox.length > 1) outbox.nextFrame('S', DEFAULT_FRAME_LIMITS);
    await nextTurn();
    gc();
    assert.equal(sent.filter((data) => data.deref() !== undefined).length, 0);
  });
});
