import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import fc from 'fast-check';
import { EncodedMessage } from '../../../src/member/actor/index.ts';
import { csharp } from '../../../src/member/dialects/csharp/index.ts';
import { GrainRequestSchema } from '../../../src/member/dialects/gen/grain_pb.ts';
import { go } from '../../../src/member/dialects/go/index.ts';

const hex = (text: string) => new Uint8Array(Buffer.from(text, 'hex'));
const text = (value: string) => Buffer.from(value).toString('hex');

for (const { name, grain } of [csharp, go]) {
  const read = (data: Uint8Array) => grain.readCall(new EncodedMessage('cluster.GrainRequest', data), undefined)!;

  describe(`${name}: grain requests`, () => {
    test('can be read by generated code', () => {
      fc.assert(
        fc.property(
          fc.nat({ max: 2 ** 31 - 1 }),
          fc.string({ unit: 'grapheme', maxLength: 200 }),
          fc.uint8Array({ maxLength: 300 }),
          (index, type, data) => {
            const { methodIndex, messageTypeName, messageData } = fromBinary(GrainRequestSchema, grain.encodeCall(index, type, data).data);
            assert.deepEqual(
              { methodIndex, messageTypeName, messageData: [...messageData] },
              { methodIndex: index, messageTypeName: type, messageData: [...data] },
            );
          },
        ),
      );
    });

    test('from generated code can be read', () => {
      fc.assert(
        fc.property(
          fc.integer({ min: -(2 ** 31), max: 2 ** 31 - 1 }),
          fc.string({ unit: 'grapheme', maxLength: 200 }),
          fc.uint8Array({ maxLength: 300 }),
          (methodIndex, messageTypeName, messageData) => {
            const message = create(GrainRequestSchema, { methodIndex, messageTypeName, messageData });
            const { data, ...rest } = read(toBinary(GrainRequestSchema, message));
            assert.deepEqual({ ...rest, data: [...data] }, { methodIndex, typeName: messageTypeName, data: [...messageData] });
          },
        ),
      );
    });

    test('are rejected as malformed if they are invalid', () => {
      for (const bytes of ['08', '0aff', '12ff01', '1a02c328', '1b', 'ffffffffffffffffffff01']) {
        assert.throws(() => read(hex(bytes)), { name: 'ProtogateError', code: 'WIRE_MALFORMED' }, bytes);
      }
      fc.assert(
        fc.property(fc.uint8Array({ maxLength: 40 }), (data) => {
          try {
            read(data);
          } catch (error) {
            assert.equal((error as { code?: string }).code, 'WIRE_MALFORMED');
          }
        }),
        { numRuns: 2000 },
      );
    });

    test('omit zero values', () => {
      assert.equal(grain.encodeCall(0, '', new Uint8Array()).data.length, 0);
      assert.equal(
        Buffer.from(grain.encodeCall(1, 'hello.Empty', new Uint8Array()).data).toString('hex'),
        `08011a0b${text('hello.Empty')}`,
      );
    });

    test('contain the type name of an empty argument', () => {
      const type = 'google.protobuf.Empty';
      assert.equal(Buffer.from(grain.encodeCall(0, type, new Uint8Array()).data).toString('hex'), `1a15${text(type)}`);
    });
  });

  describe(`${name}: grain replies`, () => {
    test('a message without an envelope is the result', () => {
      const data = hex('0a0141');
      assert.deepEqual(grain.readReply('hello.HelloResponse', data), { typeName: 'hello.HelloResponse', data });
    });

    test('an empty GrainResponse is an empty result', () => {
      assert.deepEqual(grain.readReply('cluster.GrainResponse', new Uint8Array()), { empty: true });
    });

    test('a GrainResponse is unpacked', () => {
      assert.deepEqual(grain.readReply('cluster.GrainResponse', hex(`0a030a01411203${text('x.Y')}`)), {
        typeName: 'x.Y',
        data: hex('0a0141'),
      });
      assert.deepEqual(grain.readReply('cluster.GrainResponse', hex(`1203${text('x.Y')}`)), { typeName: 'x.Y', data: new Uint8Array() });
    });

    test('random bytes are decoded or rejected as malformed', () => {
      for (const type of ['cluster.GrainResponse', 'cluster.GrainErrorResponse']) {
        assert.throws(() => grain.readReply(type, hex('0aff')), { name: 'ProtogateError', code: 'WIRE_MALFORMED' });
        assert.throws(() => grain.readReply(type, hex(`${type.endsWith('ErrorResponse') ? '0a' : '12'}02c328`)), {
          code: 'WIRE_MALFORMED',
        });
        fc.assert(
          fc.property(fc.uint8Array({ maxLength: 40 }), (data) => {
            try {
              grain.readReply(type, data);
            } catch (error) {
              assert.equal((error as { code?: string }).code, 'WIRE_MALFORMED');
            }
          }),
          { numRuns: 2000 },
        );
      }
    });
  });
}

describe('error replies', () => {
  const error = (reason: string, message: string) => hex(`0a${size(reason)}${text(reason)}12${size(message)}${text(message)}`);
  const size = (value: string) => value.length.toString(16).padStart(2, '0');

  test('C#: text and code', () => {
    const reply = csharp.grain.readReply('cluster.GrainErrorResponse', error('boom', 'E42'));
    assert.deepEqual(reply, { error: { message: 'boom', reason: 'E42', metadata: {} } });
    const textOnly = csharp.grain.readReply('cluster.GrainErrorResponse', hex(`0a04${text('boom')}`));
    assert.deepEqual(textOnly, { error: { message: 'boom', reason: '', metadata: {} } });
  });

  test('Go: reason, message and metadata', () => {
    const metadata = `1a060a016b120176`;
    const data = new Uint8Array([...error('NOT_FOUND', 'no such thing'), ...hex(metadata)]);
    const reply = go.grain.readReply('cluster.GrainErrorResponse', data);
    assert.deepEqual(reply, { error: { message: 'no such thing', reason: 'NOT_FOUND', metadata: { k: 'v' } } });
  });

  test('Go: if only field 1 is set, it is the message', () => {
    const reply = go.grain.readReply('cluster.GrainErrorResponse', hex(`0a04${text('boom')}`));
    assert.deepEqual(reply, { error: { message: 'boom', reason: '', metadata: {} } });
  });

  const everything = { message: 'no such thing', reason: 'NOT_FOUND', metadata: { k: 'v' } };

  test('C#: the host sends text and code, but no metadata', () => {
    const { errorReply, readReply } = csharp.grain;
    assert.deepEqual(Buffer.from(errorReply(everything).data), Buffer.from(error('no such thing', 'NOT_FOUND')));
    assert.deepEqual(readReply('cluster.GrainErrorResponse', errorReply(everything).data), { error: { ...everything, metadata: {} } });
    const plain = { message: 'boom', reason: '', metadata: {} };
    assert.deepEqual(readReply('cluster.GrainErrorResponse', errorReply(plain).data), { error: plain });
  });

  test('Go: the host sends all fields, and never a reason without a message', () => {
    const { errorReply, readReply } = go.grain;
    assert.deepEqual(readReply('cluster.GrainErrorResponse', errorReply(everything).data), { error: everything });
    const plain = { message: 'boom', reason: '', metadata: {} };
    assert.deepEqual(readReply('cluster.GrainErrorResponse', errorReply(plain).data), { error: { ...plain, reason: 'UNKNOWN' } });
    const bare = { message: '', reason: 'NOT_FOUND', metadata: {} };
    assert.deepEqual(readReply('cluster.GrainErrorResponse', errorReply(bare).data), { error: { ...bare, message: 'NOT_FOUND' } });
  });
});
