import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { create, fromBinary, type Message, toBinary } from '@bufbuild/protobuf';
import fc from 'fast-check';
import { PID } from '../../../src/member/actor/pid.ts';
import { csharp } from '../../../src/member/dialects/csharp/index.ts';
import type { Dialect, GossipState } from '../../../src/member/dialects/dialect.ts';
import { type ActivationRequest, ActivationRequestSchema } from '../../../src/member/dialects/gen/cluster_pb.ts';
import { go } from '../../../src/member/dialects/go/index.ts';
import { heartbeatMessage, readTopology, topologyMessage } from '../../../src/member/dialects/gossip-values.ts';
import { Serialization } from '../../../src/member/remote/serialization.ts';
import { MAX_NAME_BYTES } from '../../../src/member/wire/index.ts';

function schemaOf(dialect: Dialect, typeName: string) {
  return dialect.messages.find((schema) => schema.typeName === typeName)!;
}

function encode(dialect: Dialect, message: Message): Uint8Array {
  return toBinary(schemaOf(dialect, message.$typeName), message);
}

/** The message after encoding and decoding. */
function sent<T extends Message>(dialect: Dialect, message: T): T {
  return fromBinary(schemaOf(dialect, message.$typeName), encode(dialect, message)) as T;
}

function hexOf(dialect: Dialect, message: Message): string {
  return Buffer.from(encode(dialect, message)).toString('hex');
}

const int64 = fc.bigInt({ min: 0n, max: 2n ** 63n - 1n });
const bytes = fc.uint8Array({ maxLength: 64 });
const key = fc.string({ unit: 'grapheme', maxLength: 12 }).filter((name) => name !== '__proto__');
const any = fc.record({ typeUrl: fc.string({ unit: 'grapheme' }), value: bytes }, { noNullPrototype: true });
const entry = fc.record({ sequenceNumber: int64, value: any, localTimestampUnixMilliseconds: int64 }, { noNullPrototype: true });
const memberState = fc.record({ values: fc.dictionary(key, entry, { minKeys: 1, noNullPrototype: true }) }, { noNullPrototype: true });
const gossipState: fc.Arbitrary<GossipState> = fc.record(
  { members: fc.dictionary(key, memberState, { noNullPrototype: true }) },
  { noNullPrototype: true },
);
const name = fc.string({ unit: 'grapheme' });
const someName = fc.string({ unit: 'grapheme', minLength: 1 });
const somePid = fc
  .tuple(someName, someName, fc.integer({ min: 0, max: 2 ** 32 - 1 }))
  .map(([address, id, requestId]) => new PID(address, id, requestId));

/** Removes the type names of generated objects, to compare them with plain objects. */
function plain(value: unknown): unknown {
  if (value instanceof Uint8Array || typeof value !== 'object' || value === null) return value;
  const entries = Object.entries(value).filter(([field]) => field !== '$typeName');
  return Object.fromEntries(entries.map(([field, item]) => [field, plain(item)]));
}

test('messages of the framework do not keep unknown fields, which would be views into the received frame', () => {
  const serialization = new Serialization();
  serialization.registerFramework(ActivationRequestSchema);
  const unknown = Buffer.from([(15 << 3) | 2, 1, 0]);
  const data = Buffer.concat([toBinary(ActivationRequestSchema, create(ActivationRequestSchema, { requestId: 'x' })), unknown]);
  const message = serialization.deserialize(ActivationRequestSchema.typeName, data, 0) as ActivationRequest;
  assert.deepEqual([message.requestId, message.$unknown], ['x', undefined]);
});

test('a name that is too long refuses a message of the framework, but not a whole gossip request', () => {
  const serialization = new Serialization();
  serialization.registerFramework(ActivationRequestSchema, ...csharp.messages);
  const long = 'n'.repeat(MAX_NAME_BYTES + 1);
  const request = toBinary(ActivationRequestSchema, create(ActivationRequestSchema, { clusterIdentity: { identity: long, kind: 'k' } }));
  assert.throws(() => serialization.deserialize(ActivationRequestSchema.typeName, request, 0), { code: 'WIRE_MALFORMED' });
  const gossip = csharp.gossip.request({ members: { a: { values: {} }, [long]: { values: {} } } }, 'a');
  const { typeName, data } = serialization.serialize(gossip);
  assert.equal(
    Object.keys(csharp.gossip.readRequest(serialization.deserialize(typeName, data, 0) as Message).state?.members ?? {}).length,
    2,
  );
});

test('the error text of an actor may be long', () => {
  const err = 'at A.B()\n'.repeat(1000);
  for (const dialect of [csharp, go]) {
    const encoded = dialect.grain.errorReply({ reason: 'R', message: err, metadata: {} }).data;
    const reply = dialect.grain.readReply(dialect.grain.errorTypeName, encoded);
    assert.ok(JSON.stringify(reply).includes('at A.B()\\n'.repeat(1000)), dialect.name);
  }
});

for (const dialect of [csharp, go]) {
  describe(`${dialect.name}: messages are decoded as they were encoded`, () => {
    test('gossip', () => {
      fc.assert(
        fc.property(gossipState, name, (state, memberId) => {
          const read = dialect.gossip.readRequest(sent(dialect, dialect.gossip.request(state, memberId)));
          assert.deepEqual(plain(read.state), state);
          assert.equal(read.memberId, memberId);
        }),
      );
    });

    test('activation requests', () => {
      fc.assert(
        fc.property(name, name, fc.array(fc.webAuthority(), { maxLength: 16 }), (identity, kind, passedOnBy) => {
          const request = dialect.placement.request(identity, kind, passedOnBy);
          assert.deepEqual(dialect.placement.readRequest(sent(dialect, request)), { identity, kind, passedOnBy });
        }),
      );
    });

    test('activation replies and terminations', () => {
      fc.assert(
        fc.property(somePid, name, name, (pid, identity, kind) => {
          const { placement } = dialect;
          assert.deepEqual(placement.readReply(sent(dialect, placement.reply({ pid }))), { pid });
          assert.deepEqual(placement.readTerminated(sent(dialect, placement.terminated(pid, identity, kind))), { pid, identity, kind });
        }),
      );
      assert.deepEqual(dialect.placement.readReply(sent(dialect, dialect.placement.reply({ failed: true }))), { failed: true });
    });

    test('topologies, with members sorted by id', () => {
      const members = [
        { id: 'b', host: 'h', port: 2, kinds: ['K', 'L'] },
        { id: 'a', host: 'h', port: 1, kinds: [] },
      ];
      const hash = dialect.topology.hash(['b', 'a']);
      const read = readTopology(encode(dialect, topologyMessage(dialect.topology, { hash, members })));
      assert.equal(read.hash, hash);
      assert.deepEqual(
        read.members.map(plain).map((m) => (m as { id: string }).id),
        ['a', 'b'],
      );
      assert.deepEqual([...read.members[1]!.kinds], ['K', 'L']);
      assert.deepEqual([...read.blocked], []);
    });
  });

  describe(`${dialect.name}: messages that harm peers are never encoded`, () => {
    test('a gossip request always has a state', () => {
      assert.equal(hexOf(dialect, dialect.gossip.request({ members: {} }, '')), '0a00');
    });

    test('a heartbeat always has statistics', () => {
      assert.equal(hexOf(dialect, heartbeatMessage({})), '0a00');
      assert.equal(hexOf(dialect, heartbeatMessage({ K: 3 })), '0a070a050a014b1003');
    });

    test('an activation request always has an identity', () => {
      assert.equal(hexOf(dialect, dialect.placement.request('', '')), '0a00');
    });

    test('a failure never contains a PID', () => {
      assert.equal(hexOf(dialect, dialect.placement.reply({ failed: true })), '1001');
    });

    test('a topology never contains blocked members', () => {
      assert.equal(
        hexOf(dialect, topologyMessage(dialect.topology, { hash: 1n, members: [{ id: 'a', host: 'h', port: 1, kinds: ['K'] }] })),
        '0801120b0a016810011a01612201' + '4b',
      );
    });
  });

  describe(`${dialect.name}: invalid input`, () => {
    test('a reply with an incomplete or missing PID is a failure', () => {
      for (const pid of [new PID('', 'x'), new PID('h:1', '')]) {
        assert.deepEqual(dialect.placement.readReply(sent(dialect, dialect.placement.reply({ pid }))), { failed: true });
        assert.equal(dialect.placement.readTerminated(sent(dialect, dialect.placement.terminated(pid, 'i', 'k'))), undefined);
      }
      const empty = fromBinary(schemaOf(dialect, 'cluster.ActivationResponse'), new Uint8Array());
      assert.deepEqual(dialect.placement.readReply(empty), { failed: true });
    });

    test('a reply with `failed` and a PID is a failure', () => {
      const data = Buffer.from('0a080a03683a311201781001', 'hex');
      assert.deepEqual(dialect.placement.readReply(fromBinary(schemaOf(dialect, 'cluster.ActivationResponse'), data)), { failed: true });
    });

    test('a message of another type is ignored or malformed', () => {
      const other = dialect.gossip.response(false);
      for (const message of [other, undefined, null, 'text', {}]) {
        assert.equal(dialect.placement.readReply(message), undefined);
        assert.equal(dialect.placement.readTerminated(message), undefined);
      }
      assert.equal(dialect.placement.readRequest(other), undefined);
      assert.equal(dialect.gossip.readResponse(dialect.placement.request('i', 'k')), undefined);
      assert.throws(() => dialect.gossip.readRequest(other), { name: 'ProtogateError', code: 'WIRE_MALFORMED' });
      const withoutIdentity = fromBinary(schemaOf(dialect, 'cluster.ActivationRequest'), new Uint8Array());
      assert.equal(dialect.placement.readRequest(withoutIdentity), undefined);
    });

    test('a member with the id __proto__ does not change other objects', () => {
      const request = Buffer.from('0a150a130a095f5f70726f746f5f5f12060a040a016b1200', 'hex');
      const { state } = dialect.gossip.readRequest(fromBinary(schemaOf(dialect, dialect.gossip.requestTypeName), request));
      assert.equal(({} as { values?: unknown }).values, undefined);
      assert.deepEqual(
        Object.keys(dialect.gossip.readRequest(dialect.gossip.request(state!, '')).state!.members).filter((id) => id !== '__proto__'),
        [],
      );
    });

    test('random bytes are decoded as a topology or rejected as malformed', () => {
      fc.assert(
        fc.property(fc.uint8Array({ maxLength: 64 }), (data) => {
          try {
            readTopology(data);
          } catch (error) {
            assert.equal((error as { code?: string }).code, 'WIRE_MALFORMED');
          }
        }),
        { numRuns: 2000 },
      );
      assert.throws(() => readTopology(Buffer.from('12ff', 'hex')), { code: 'WIRE_MALFORMED' });
    });
  });
}

describe('differences between C# and Go', () => {
  test('a C# reply can report an invalid identity, a Go reply can only report a failure', () => {
    assert.deepEqual(csharp.placement.readReply(sent(csharp, csharp.placement.reply({ invalidIdentity: true }))), {
      invalidIdentity: true,
    });
    assert.equal(hexOf(csharp, csharp.placement.reply({ invalidIdentity: true })), '10012001');
    assert.equal(hexOf(go, go.placement.reply({ invalidIdentity: true })), '1001');
  });

  test('a C# gossip reply can reject a node that is not a member, a Go reply cannot', () => {
    assert.deepEqual(csharp.gossip.readResponse(sent(csharp, csharp.gossip.response(true))), { rejected: true });
    assert.equal(hexOf(go, go.gossip.response(true)), '');
    assert.deepEqual(go.gossip.readResponse(go.gossip.response(true)), { rejected: false });
  });

  test('Go never receives a member without values', () => {
    const state: GossipState = {
      members: { mute: { values: {} }, heard: { values: { left: { sequenceNumber: 1n, localTimestampUnixMilliseconds: 2n } } } },
    };
    assert.deepEqual(Object.keys(go.gossip.readRequest(go.gossip.request(state, 'x')).state!.members), ['heard']);
    assert.deepEqual(Object.keys(csharp.gossip.readRequest(csharp.gossip.request(state, 'x')).state!.members), ['mute', 'heard']);
  });

  test('Go receives both spellings of the heartbeat key', () => {
    assert.deepEqual(go.gossip.keys.heartbeats, ['heathbeat', 'heartbeat']);
    assert.deepEqual(csharp.gossip.keys.heartbeats, ['cluster:heartbeat']);
  });

  test('both can register different messages with the same name', () => {
    const names = (dialect: Dialect) => dialect.messages.map((schema) => schema.typeName).sort();
    assert.ok(names(csharp).includes('cluster.gossip.GossipRequest'));
    assert.ok(names(go).includes('cluster.GossipRequest'));
    assert.ok(names(csharp).includes('cluster.ActivationResponse') && names(go).includes('cluster.ActivationResponse'));
  });
});
