import assert from 'node:assert/strict';
import { fromBinary, type Message, toBinary } from '@bufbuild/protobuf';
import { EncodedMessage } from '../../../src/member/actor/index.ts';
import type { ClusterDialect, GossipState, GrainErrorInfo } from '../../../src/member/dialects/dialect.ts';
import { heartbeatMessage, readTopology, topologyMessage } from '../../../src/member/dialects/gossip-values.ts';
import { DeliverBatchRequest, PubSubAutoRespondBatch, PubSubBatch } from '../../../src/member/dialects/index.ts';
import type { Envelope, RecordedMessage } from './recordings.ts';

type Body = Readonly<Record<string, unknown>>;
/** Decodes a recorded message with a dialect, compares it with the recorded fields, and encodes it to the same bytes again. */
type Check = (dialect: ClusterDialect, data: Uint8Array, body: Body) => void;

/** Numbers of checked messages. They show that a test did check something. */
export interface Tally {
  read: number;
  /** Messages that were encoded to the recorded bytes. */
  written: number;
}

export function checkMessage(dialect: ClusterDialect, envelope: Envelope, recorded: RecordedMessage, tally: Tally): void {
  assert.equal(envelope.typeName, recorded.type);
  assert.equal(envelope.target, recorded.to);
  const check = checksOf(tally)[recorded.type.replace(/^cluster\.gossip\./, 'cluster.')];
  if (check !== undefined) {
    check(dialect, envelope.data, recorded.body);
    tally.read++;
  } else if (checkPubSub(dialect, envelope)) {
    tally.read++;
    tally.written++;
  }
}

/** Decodes a pub-sub message and encodes it to the same bytes again. Returns false for other messages. */
function checkPubSub(dialect: ClusterDialect, { typeName, data }: Envelope): boolean {
  const codec = [...dialect.pubSub.codecs.values()].find((each) => each.typeName === typeName);
  if (codec === undefined) return false;
  const message = codec.decode(data);
  // Without the stored bytes, the batch is encoded again.
  if (message instanceof PubSubBatch) message.encoded = undefined;
  if (message instanceof DeliverBatchRequest || message instanceof PubSubAutoRespondBatch) message.batch.encoded = undefined;
  assert.equal(hex(codec.encode(message)), hex(data), typeName);
  return true;
}

function checksOf(tally: Tally): Record<string, Check> {
  const sameBytes = (dialect: ClusterDialect, message: Message, data: Uint8Array) => {
    assert.equal(hex(encode(dialect, message)), hex(data));
    tally.written++;
  };
  return {
    'cluster.GossipRequest': (dialect, data, body) => {
      const { state, memberId } = dialect.gossip.readRequest(decode(dialect, dialect.gossip.requestTypeName, data));
      assert.deepEqual(withoutDefaults({ state: describeState(dialect, state, tally), member_id: memberId }), normalized(body));
      if (state !== undefined) sameBytes(dialect, dialect.gossip.request(state, memberId), data);
    },
    'cluster.GossipResponse': (dialect, data, body) => {
      const response = dialect.gossip.readResponse(decode(dialect, dialect.gossip.requestTypeName.replace('Request', 'Response'), data));
      assert.deepEqual(response, { rejected: body['rejected'] ?? false });
      sameBytes(dialect, dialect.gossip.response(response?.rejected ?? false), data);
    },
    'cluster.ActivationRequest': (dialect, data, body) => {
      const request = dialect.placement.readRequest(decode(dialect, 'cluster.ActivationRequest', data));
      assert.deepEqual(request && withoutDefaults({ identity: request.identity, kind: request.kind }), body['cluster_identity']);
      assert.deepEqual(request?.passedOnBy ?? [], []);
      // A request with a topology hash belongs to PartitionIdentity.
      if (request !== undefined && body['topology_hash'] === undefined) {
        sameBytes(dialect, dialect.placement.request(request.identity, request.kind), data);
      }
    },
    'cluster.ActivationResponse': (dialect, data, body) => {
      const answer = dialect.placement.readReply(decode(dialect, 'cluster.ActivationResponse', data))!;
      const described = 'pid' in answer ? { pid: { Address: answer.pid.address, Id: answer.pid.id } } : { failed: true };
      const { topology_hash: topologyHash, invalid_identity: invalid, ...rest } = body;
      assert.deepEqual(described, rest);
      assert.equal('invalidIdentity' in answer, invalid ?? false);
      if (topologyHash === undefined) sameBytes(dialect, dialect.placement.reply(answer), data);
    },
    'cluster.ActivationTerminated': (dialect, data, body) => {
      const { pid, identity, kind } = dialect.placement.readTerminated(decode(dialect, 'cluster.ActivationTerminated', data))!;
      assert.deepEqual({ pid: { Address: pid.address, Id: pid.id }, cluster_identity: { identity, kind } }, body);
      sameBytes(dialect, dialect.placement.terminated(pid, identity, kind), data);
    },
    'cluster.GrainRequest': (dialect, data, body) => {
      const { method_index: index = 0, message_type_name: typeName = '' } = body as { method_index?: number; message_type_name?: string };
      const request = dialect.grain.readCall(new EncodedMessage('cluster.GrainRequest', data), undefined)!;
      assert.deepEqual(request, { methodIndex: index, typeName, data: bytesField(data, 2) });
      assert.equal(hex(dialect.grain.encodeCall(request.methodIndex, request.typeName, request.data).data), hex(data));
      tally.written++;
    },
    'cluster.GrainErrorResponse': (dialect, data, body) => {
      const reply = dialect.grain.readReply('cluster.GrainErrorResponse', data);
      const { err, code = '', reason = code, message = err, metadata = {} } = body;
      assert.deepEqual(reply, { error: { message, reason, metadata } });
      assert.equal(hex(dialect.grain.errorReply({ message, reason, metadata } as GrainErrorInfo).data), hex(data));
      tally.written++;
    },
    'hello.HelloResponse': (dialect, data) => {
      assert.deepEqual(dialect.grain.readReply('hello.HelloResponse', data), { typeName: 'hello.HelloResponse', data });
    },
  };
}

function schemaOf(dialect: ClusterDialect, typeName: string) {
  const schema = dialect.messages.find((message) => message.typeName === typeName);
  assert.ok(schema, `${dialect.name} registers ${typeName}`);
  return schema;
}

export function decode(dialect: ClusterDialect, typeName: string, data: Uint8Array): Message {
  return fromBinary(schemaOf(dialect, typeName), data);
}

export function encode(dialect: ClusterDialect, message: Message): Uint8Array {
  return toBinary(schemaOf(dialect, message.$typeName), message);
}

/** Decodes a gossip state with the dialect and returns it in the format of the recorder. */
function describeState(dialect: ClusterDialect, state: GossipState | undefined, tally: Tally): unknown {
  if (state === undefined) return undefined;
  const members = Object.entries(state.members).map(([id, { values }]) => {
    const described = Object.entries(values).map(([key, entry]) => [
      key,
      {
        sequence_number: String(entry.sequenceNumber),
        value: entry.value && describeAny(dialect, key, entry.value, tally),
        local_timestamp_unix_milliseconds: String(entry.localTimestampUnixMilliseconds),
      },
    ]);
    return [id, { values: Object.fromEntries(described) }];
  });
  return { members: Object.fromEntries(members) };
}

function describeAny(dialect: ClusterDialect, key: string, any: { typeUrl: string; value: Uint8Array }, tally: Tally): unknown {
  const type = { '@type': any.typeUrl.replace('type.googleapis.com/', '') };
  if (key === dialect.gossip.keys.topology) {
    const { hash, members, blocked } = readTopology(any.value);
    const ids = members.map((member) => member.id);
    assert.equal(dialect.topology.hash([...ids].reverse()), hash, 'topology hash');
    checkTopologyBytes(dialect, any.value, tally);
    const described = members.map(({ host, port, id, kinds }) => ({ host, port, id, kinds: [...kinds] }));
    return { ...type, topology_hash: String(hash), members: described, blocked: [...blocked] };
  }
  if (dialect.gossip.keys.heartbeats.includes(key)) {
    const heartbeat = decode(dialect, 'cluster.MemberHeartbeat', any.value) as Message & {
      actorStatistics?: { actorCount: Record<string, bigint> };
    };
    const { actorCount = {} } = heartbeat.actorStatistics ?? {};
    checkHeartbeatBytes(dialect, actorCount, any.value, tally);
    const counts = Object.entries(actorCount).map(([kind, count]) => [kind, String(count)]);
    return { ...type, actor_statistics: { actor_count: Object.fromEntries(counts) } };
  }
  return type;
}

/** Compares the bytes only if joined, left and blocked are empty, because our topology messages never contain them. */
function checkTopologyBytes(dialect: ClusterDialect, value: Uint8Array, tally: Tally): void {
  const { hash, members, blocked } = readTopology(value);
  const { joined, left } = decode(dialect, 'cluster.ClusterTopology', value) as Message & { joined: unknown[]; left: unknown[] };
  if (joined.length + left.length + blocked.length > 0) return;
  const shuffled = [...members].reverse();
  assert.equal(hex(encode(dialect, topologyMessage(dialect.topology, { hash, members: shuffled }))), hex(value));
  tally.written++;
}

/** Compares decoded heartbeats because some nodes encode a count of zero and others omit it. */
function checkHeartbeatBytes(dialect: ClusterDialect, actorCount: Record<string, bigint>, value: Uint8Array, tally: Tally): void {
  const counts = Object.fromEntries(Object.entries(actorCount).map(([kind, count]) => [kind, Number(count)]));
  const written = encode(dialect, heartbeatMessage(counts));
  assert.deepEqual(decode(dialect, 'cluster.MemberHeartbeat', written), decode(dialect, 'cluster.MemberHeartbeat', value));
  tally.written++;
}

/**
 * Removes differences between recorders: the prefix of Any types, the fields joined and left of Go, which no node reads, and the values of
 * PartitionIdentity.
 */
function normalized(value: unknown): unknown {
  return withoutDefaults(value, (key, entry) => {
    if (key === 'joined' || key === 'left') return Array.isArray(entry) ? undefined : entry;
    if (key === '@type') return String(entry).replace('type.googleapis.com/', '');
    const { '@type': type } = (entry ?? {}) as { '@type'?: string };
    return type === 'cluster.ReadyForRebalance' || type === 'cluster.RebalanceCompleted' ? { '@type': type } : entry;
  });
}

function withoutDefaults(value: unknown, replace: (key: string, entry: unknown) => unknown = (_key, entry) => entry): unknown {
  if (Array.isArray(value)) return value.map((item) => withoutDefaults(item, replace));
  if (typeof value !== 'object' || value === null) return value;
  const entries = Object.entries(value)
    .map(([key, entry]) => [key, withoutDefaults(replace(key, entry), replace)] as const)
    .filter(([, entry]) => entry !== undefined && entry !== '' && !(Array.isArray(entry) && entry.length === 0) && !isEmptyObject(entry));
  return Object.fromEntries(entries);
}

function isEmptyObject(value: unknown): boolean {
  return typeof value === 'object' && value !== null && Object.keys(value).length === 0;
}

/** A length-delimited field of a message with fields below 16. */
function bytesField(data: Uint8Array, field: number): Uint8Array {
  for (let i = 0; i < data.length; ) {
    const tag = data[i]!;
    let length = 0;
    let shift = 0;
    let byte: number;
    do {
      byte = data[++i]!;
      length |= (byte & 0x7f) << shift;
      shift += 7;
    } while (byte > 0x7f);
    i++;
    if ((tag & 7) === 0) continue;
    if (tag >>> 3 === field) return data.subarray(i, i + length);
    i += length;
  }
  return new Uint8Array();
}

function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('hex');
}
