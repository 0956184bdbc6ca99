import { after, before, describe, it } from 'node:test';
import { eventually, ManagedProcess } from '../../../src/kit/testkit/index.ts';
import { programInCheckout } from '../../../src/kit/testkit/programs.ts';
import { encodeConnectRequest, encodeConnectResponse, MAX_NAME_BYTES, varintSize, Writer } from '../../../src/member/wire/index.ts';
import { chooseSome } from '../../chosen.ts';
import { elapse } from '../../elapse.ts';
import { openRaw, RawPeer } from './raw-peer.ts';

const LONG = 'n'.repeat(MAX_NAME_BYTES);
/** Longer than a name may be. */
const TOO_LONG = 'n'.repeat(512 * 1024);
const DELIVERY = '$pubsub-delivery';
/** Almost the maximum number of envelopes in a frame. */
const ENVELOPES = 60_000;

function field(tag: number, content: string | Uint8Array): Buffer {
  const bytes = Buffer.from(content);
  const length = new Writer(varintSize(bytes.length)).varint(bytes.length).buffer;
  return Buffer.concat([Buffer.from([tag]), length, bytes]);
}

const pid = (address: string, id: string) => Buffer.concat([field(0x0a, address), field(0x12, id)]);

/** One frame with one type, target and sender, and many envelopes that use them. */
function repeat(typeName: string, target: string, sender: Buffer, data = ''): Buffer {
  const envelope = Buffer.concat([field(0x12, data), Buffer.from([0x20, 0x01])]);
  const tables = [field(0x0a, typeName), field(0x12, target), field(0x22, sender)];
  return field(0x0a, Buffer.concat([...tables, ...Array.from({ length: ENVELOPES }, () => field(0x1a, envelope))]));
}

function one(typeName: string, data: Uint8Array): Buffer {
  return field(0x0a, Buffer.concat([field(0x0a, typeName), field(0x12, 'nobody'), field(0x1a, field(0x12, data))]));
}

/** One frame with 20,000 envelopes, each with a different sender. */
function manySenders(typeName: string, target: string, senderOf: (i: number) => Buffer): Buffer {
  const numbers = Array.from({ length: 20_000 }, (_, i) => i);
  const envelopes = numbers.map((i) => field(0x1a, new Writer(1 + varintSize(i + 1)).tag(0x20).varint(i + 1).buffer));
  const senders = numbers.map((i) => field(0x22, senderOf(i)));
  return field(0x0a, Buffer.concat([field(0x0a, typeName), field(0x12, target), ...envelopes, ...senders]));
}

const NODES = { 'a member': [], 'a node without a cluster': ['alone'] };
const leftOut = chooseSome(1, Object.keys(NODES));

/** Most of these frames have half a megabyte or less. Each of them blocked old versions of this node for 5 s to several minutes. */
for (const [node, args] of Object.entries(NODES))
  describe(`one frame does not block ${node}`, { skip: leftOut(node) }, () => {
    let child: ManagedProcess;
    let address = '';
    let ear: RawPeer;

    before(async () => {
      child = await ManagedProcess.start(process.execPath, [
        '--max-old-space-size=400',
        ...programInCheckout('test/member/remote/member-process.ts'),
        ...args,
      ]);
      address = await eventually(() => child.log[0] ?? false, { timeoutMs: 60_000 });
      ear = await RawPeer.start((_frame, stream) => {
        if (stream.frames.length === 1) stream.write(encodeConnectResponse('outsider'));
      });
    });
    after(async () => {
      ear.kill();
      child.signal('SIGKILL');
      await child.exited;
    });

    const me = () => pid(ear.address, 'me');
    const frames: readonly [string, () => Uint8Array][] = [
      ['messages to a missing actor with a long id, which every dead letter repeats', () => repeat('hello.Empty', LONG, me())],
      [
        'watches of a missing actor with a long id, which every Terminated repeats',
        () => repeat('actor.Watch', LONG, me(), field(0x0a, me()).toString()),
      ],
      ['requests from a sender with a long id', () => repeat('actor.Touch', DELIVERY, pid(ear.address, LONG))],
      ['a long type name', () => repeat(LONG, 'nobody', me())],
      ['a target whose id is too long', () => repeat('hello.Empty', TOO_LONG, me())],
      ['a long client id', () => repeat('hello.Empty', `$client/${LONG}/x`, me())],
      ['spawn requests', () => repeat('remote.ActorPidRequest', '$activator', me(), field(0x12, 'Nope').toString())],
      [
        'requests from senders at thousands of addresses',
        () => manySenders('actor.Touch', DELIVERY, (i) => pid(`127.1.${i >> 8}.${i & 255}:1`, 'me')),
      ],
      ['targets that look like a PID', () => field(0x0a, Buffer.alloc(ENVELOPES * 5, Buffer.from('12030a7f41', 'hex')))],
      ['a payload of millions of empty messages', () => one('cluster.ActivationRequest', Buffer.alloc(16 * 1024 ** 2, '2200', 'hex'))],
      ['malformed envelopes', () => field(0x0a, Buffer.alloc(ENVELOPES * 4, Buffer.from('1a020805', 'hex')))],
    ];

    for (const [what, frame] of frames) {
      it(what, async () => {
        const attacker = openRaw(address);
        attacker.write(encodeConnectRequest('e'.repeat(32), ear.address));
        await eventually(() => attacker.frames.length === 1);
        const bytes = frame();
        attacker.write(bytes);
        // A long frame takes a while to arrive.
        const end = performance.now() + bytes.length / 4000;
        for (let i = 0; i < 10 || performance.now() < end; i++) {
          const client = openRaw(address);
          client.write(encodeConnectRequest('client', '127.0.0.1:9'));
          await eventually(() => client.frames.length === 1, { timeoutMs: 5000, everyMs: 5 });
          client.cancel();
          if (i >= 10) await elapse(50, 'the pace of the load');
        }
        attacker.cancel();
      });
    }
  });
