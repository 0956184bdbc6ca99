import { connect as connectHttp2 } from 'node:http2';
import { connect as connectSocket } from 'node:net';
import { gzipSync } from 'node:zlib';
import { headers, type NatsConnection } from 'nats';
import {
  DEFAULT_FRAME_LIMITS,
  encodeBatch,
  encodeConnectRequest,
  encodeConnectResponse,
  OutgoingEnvelope,
} from '../../src/member/wire/index.ts';
import { elapse } from '../elapse.ts';
import { openRaw, RawPeer } from '../member/remote/raw-peer.ts';

/** One row of `/v1/members`. */
export interface MemberRow {
  readonly membership: string;
  readonly id: string;
  readonly address: string;
  readonly self: boolean;
}

export interface Target {
  /** `host:port` of the HTTP API. */
  readonly http: string;
  readonly members: readonly MemberRow[];
}

const STRANGER = 'e'.repeat(32);
const MIB = 1024 ** 2;
/** Time for the gateway to read a frame before the stream is cancelled, in ms. */
const READ_MS = 200;

function ownMembers({ members }: Target): readonly MemberRow[] {
  return members.filter(({ self }) => self);
}

/** Opens a stream to the address of each membership, and writes the frames. */
async function write(target: Target, framesFor: (self: MemberRow) => readonly Uint8Array[]): Promise<void> {
  const streams = ownMembers(target).map((self) => {
    const stream = openRaw(self.address);
    for (const frame of framesFor(self)) stream.write(frame);
    return stream;
  });
  await elapse(READ_MS, 'the duration of the attack');
  for (const stream of streams) stream.cancel();
}

function frameOf(envelopes: readonly OutgoingEnvelope[]): Uint8Array {
  return encodeBatch('S', envelopes, 0, { ...DEFAULT_FRAME_LIMITS, targetBytes: 4 * MIB, maxEnvelopes: envelopes.length }).frame;
}

function envelope(target: string, senderAddress: string): OutgoingEnvelope {
  const sender = { address: senderAddress, id: 'a', requestId: 1 };
  return new OutgoingEnvelope('hello.Empty', new Uint8Array(), 0, { address: '', id: target, requestId: 0 }, sender, undefined);
}

/** Each call sends a small number of malicious messages. SECURITY.md describes the attacks. */
export const attacks: Readonly<Record<string, (target: Target, nats: NatsConnection) => Promise<void>>> = {
  /** A frame of 0.5 MB that decompresses to 512 MiB. */
  async compressedFrame(target) {
    const body = Buffer.concat(new Array<Buffer>(8).fill(gzipSync(Buffer.alloc(64 * MIB), { level: 1 })));
    const head = Buffer.alloc(5);
    head[0] = 1;
    head.writeUInt32BE(body.length, 1);
    for (const { address } of ownMembers(target)) {
      const session = connectHttp2(`http://${address}`).on('error', () => {});
      const stream = session.request({
        ...{ ':method': 'POST', ':path': '/remote.Remoting/Receive', te: 'trailers' },
        ...{ 'content-type': 'application/grpc', 'grpc-encoding': 'gzip' },
      });
      stream.on('error', () => {}).write(Buffer.concat([head, body]));
      await elapse(READ_MS, 'the duration of the attack');
      session.destroy();
    }
  },

  /** A target name of 64 KiB, which each dead letter would repeat. */
  longNameInManyEnvelopes: (target) =>
    write(target, () => [
      encodeConnectRequest(STRANGER, '127.0.0.1:9'),
      frameOf(new Array<OutgoingEnvelope>(20_000).fill(envelope('n'.repeat(64 * 1024), '127.0.0.1:9'))),
    ]),

  /** Senders with reachable addresses: 200 spellings of `localhost`. */
  async inventedEndpoints(target) {
    const peer = await RawPeer.start((_, stream) => stream.write(encodeConnectResponse(STRANGER)));
    const port = peer.address.split(':')[1];
    const addresses = Array.from({ length: 200 }, (_, number) =>
      [...'localhost'].map((letter, place) => ((number >> place) & 1 ? letter.toUpperCase() : letter)).join(''),
    );
    await write(target, () => [
      encodeConnectRequest(STRANGER, peer.address),
      frameOf(addresses.map((host) => envelope('nobody', `${host}:${port}`))),
    ]);
    peer.kill();
  },

  /** A connection request with the id of a member, and with the gateway in its block list. */
  forgedBlockList: (target) =>
    write(target, ({ id, membership }) => {
      const member = target.members.find((other) => other.membership === membership && !other.self);
      return member === undefined ? [] : [connectRequestWith(member, id)];
    }),

  /** Calls without a reply. After some rounds, they exceed the limit of the gateway. */
  async unansweredCalls(_, nats) {
    const requestHeaders = headers();
    requestHeaders.set('Grain-Type', 'hello.Total');
    requestHeaders.set('Grain-Timeout', '10m');
    for (let i = 0; i < 1000; i++) nats.publish(`grain.Failing.silent-${i}.-`, '{}', { reply: '_INBOX.nobody', headers: requestHeaders });
    await elapse(500, 'the duration of the attack');
  },

  /** Integers of a million digits, and deeply nested objects. */
  async expensiveJson(_, nats) {
    const bodies = [`{"delta":"${'9'.repeat(1_000_000)}"}`, `{"delta":${'{"a":'.repeat(150_000)}1${'}'.repeat(150_000)}}`];
    const requests = new Array<readonly string[]>(5).fill(bodies).flat();
    await Promise.all(requests.map((body) => nats.request('grain.Counter.x.Increment', body, { timeout: 60_000 })));
  },

  /** The reply subject belongs to a route, so the reply would be a call of the actor `victim`. */
  async replySubjectOfRoute(_, nats) {
    const accept = headers();
    accept.set('Accept', 'application/protobuf');
    nats.publish('grain.Counter.attacker.Increment', '{"delta":"1"}', { reply: 'orders.victim.add', headers: accept });
    await nats.flush();
  },

  /** Connections that send nothing. They stay open until the gateway closes them. */
  async silentConnections(target) {
    for (const address of [target.http, ...ownMembers(target).map((self) => self.address)]) {
      const [host, port] = address.split(':');
      for (let i = 0; i < 50; i++) connectSocket(Number(port), host).on('error', () => {});
    }
  },

  /** Requests that a browser sends for a page of another site, or after DNS rebinding. */
  async browserRequests({ http }) {
    const url = `http://${http}/v1/grains/Counter/victim/Increment`;
    const origin = 'https://evil.example';
    await fetch(url, { method: 'POST', headers: { origin, 'content-type': 'text/plain' }, body: '{"delta":"1"}' });
    await fetch(url, { method: 'POST', headers: { origin } });
  },
};

/** Encodes a connection request with a block list, which `encodeConnectRequest` cannot write. */
function connectRequestWith({ id, address }: MemberRow, blocked: string): Uint8Array {
  const field = (tag: number, value: Uint8Array) => Buffer.concat([Buffer.of(tag, value.length), value]);
  const connection = [field(0x0a, Buffer.from(id)), field(0x12, Buffer.from(address)), field(0x1a, Buffer.from(blocked))];
  return field(0x12, field(0x12, Buffer.concat(connection)));
}
