import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import {
  create,
  type DescField,
  type DescMessage,
  fromBinary,
  type JsonObject,
  type JsonValue,
  type MessageInitShape,
  type MessageShape,
  ScalarType,
  toBinary,
} from '@bufbuild/protobuf';
import { isWrapperDesc } from '@bufbuild/protobuf/wkt';
import type { ProtobufCodec } from '../../src/generated.ts';
import { decodeMessage, ProtogateError } from '../../src/index.ts';
import { MessageReader, varintSize, Writer } from '../../src/member/wire/index.ts';
import { ExplicitCodec, ImplicitCodec } from './gen/edition_codec.ts';
import { ExplicitSchema, ImplicitSchema } from './gen/edition_pb.ts';
import { EverythingCodec, NewerCodec, RareCodec } from './gen/everything_codec.ts';
import { EverythingSchema, RareSchema } from './gen/everything_pb.ts';
import { LegacyCodec, OnlyListsCodec } from './gen/legacy_codec.ts';
import { LegacySchema, OnlyListsSchema } from './gen/legacy_pb.ts';

const types: readonly (readonly [ProtobufCodec<DescMessage>, DescMessage])[] = [
  [EverythingCodec, EverythingSchema],
  [RareCodec, RareSchema],
  [LegacyCodec, LegacySchema],
  [OnlyListsCodec, OnlyListsSchema],
  [ExplicitCodec, ExplicitSchema],
  [ImplicitCodec, ImplicitSchema],
] as unknown as readonly (readonly [ProtobufCodec<DescMessage>, DescMessage])[];

/** Always the same numbers, from 0 to 1. */
let state = 29;
function random(): number {
  state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
  return state / 2 ** 32;
}
const pick = <T>(values: readonly T[]) => values[Math.floor(random() * values.length)] as T;

const powers = Array.from({ length: 64 }, (_, bits) => [(1n << BigInt(bits)) - 1n, 1n << BigInt(bits)]).flat();
const uint64 = [...powers, 2n ** 64n - 1n];
const int64 = [...powers, ...powers.map((value) => -value)].filter((value) => BigInt.asIntN(64, value) === value);
const uint32 = uint64.filter((value) => value < 2n ** 32n).map(Number);
const int32 = int64.filter((value) => BigInt.asIntN(32, value) === value).map(Number);
const floats = [0, -0, 1, -1.5, 2 ** -149, 3.4028234663852886e38, Number.NaN, Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY];
const texts = [
  '',
  'a',
  '__proto__',
  'constructor',
  '7',
  'é',
  '\ufeff',
  '\0',
  '日本語',
  '😀',
  'ten chars.',
  'x'.repeat(127),
  'x'.repeat(128),
  'é'.repeat(99),
];
const scalars: Readonly<Record<ScalarType, readonly unknown[]>> = {
  [ScalarType.DOUBLE]: [...floats, 0.1, 1e300],
  [ScalarType.FLOAT]: [...floats, 0.1],
  [ScalarType.INT32]: int32,
  [ScalarType.SINT32]: int32,
  [ScalarType.SFIXED32]: int32,
  [ScalarType.UINT32]: uint32,
  [ScalarType.FIXED32]: uint32,
  [ScalarType.INT64]: int64,
  [ScalarType.SINT64]: int64,
  [ScalarType.SFIXED64]: int64,
  [ScalarType.UINT64]: uint64,
  [ScalarType.FIXED64]: uint64,
  [ScalarType.BOOL]: [true, false],
  [ScalarType.STRING]: texts,
  [ScalarType.BYTES]: [0, 1, 200].map((length) => new Uint8Array(length).fill(length)),
};
/** Values that most fields refuse or convert. */
const odd = [
  null,
  undefined,
  '7',
  '',
  7,
  -0,
  1.5,
  2 ** 40,
  Number.NaN,
  1e300,
  7n,
  -7n,
  2n ** 70n,
  true,
  false,
  'x',
  '\ud800',
  '\ufffd',
  [],
  [1],
  {},
  { a: 1 },
  { 1: 1 },
];

function randomJson(depth: number): JsonObject {
  const value = (inner: number): JsonValue => {
    const kind = Math.floor(random() * (inner < 4 ? 6 : 4));
    if (kind === 4) return Array.from({ length: Math.floor(random() * 3) }, () => value(inner + 1));
    return kind === 5 ? randomJson(inner + 1) : (pick([pick(floats), pick(texts), random() < 0.5, null]) as JsonValue);
  };
  return Object.fromEntries(Array.from({ length: Math.floor(random() * 3) }, () => [pick(texts), value(depth)]));
}

type Fields = Record<string, unknown>;
type Init = MessageInitShape<DescMessage>;

/** Creates the fields of a message. The part `oddity` of the values is odd. */
function randomFields(type: DescMessage, oddity = 0, depth = 0): Fields {
  const single = (field: DescField): unknown => {
    if (random() < oddity) return pick(odd);
    if (field.enum !== undefined) return pick(field.enum.values).number;
    if (field.message === undefined) {
      const value = pick(scalars[field.scalar]);
      return 'longAsString' in field && field.longAsString ? String(value) : value;
    }
    if (field.message.typeName === 'google.protobuf.Struct') return { ...randomJson(0), text: 'x' };
    const [content] = field.message.fields;
    if (field.fieldKind === 'message' && field.oneof === undefined && content !== undefined && isWrapperDesc(field.message))
      return single(content);
    return randomFields(field.message, oddity, depth + 1);
  };
  const value = (field: DescField): unknown => {
    if (random() < oddity) return pick(odd);
    const values = () => Array.from({ length: Math.floor(random() * 4) }, () => single(field));
    if (field.fieldKind === 'list') return values();
    if (field.fieldKind === 'map') return Object.fromEntries(values().map((item) => [String(pick(scalars[field.mapKey])), item]));
    return single(field);
  };
  const fields: Fields = {};
  for (const member of type.members) {
    const isRequired = member.kind === 'field' && member.presence === 3;
    if (!isRequired && random() > 0.5 / (depth + 1) ** 3) continue;
    const field = member.kind === 'oneof' ? pick(member.fields) : member;
    fields[member.localName] = member.kind === 'oneof' ? { case: field.localName, value: value(field) } : value(field);
  }
  return fields;
}

/** The result of protobuf-es in another process. */
function transferred(type: DescMessage, init: Fields) {
  return fromBinary(type, toBinary(type, create(type, init as Init)));
}

function outcome<T>(run: () => T): { readonly value: T } | 'error' {
  try {
    return { value: run() };
  } catch {
    return 'error';
  }
}

function objectsIn(value: unknown, found = new Set<object>()): Set<object> {
  if (typeof value !== 'object' || value === null || (value instanceof Uint8Array && value.length === 0)) return found;
  found.add(value instanceof Uint8Array ? value.buffer : value);
  if (!(value instanceof Uint8Array)) for (const part of Object.values(value)) objectsIn(part, found);
  return found;
}

describe('generated codecs', () => {
  for (const [codec, type] of types) {
    it(`copies and encodes ${type.typeName} like protobuf-es`, () => {
      for (let i = 0; i < 100; i++) {
        const fields = randomFields(type);
        const expected = transferred(type, fields);
        const copy = codec.copy(fields as Init);
        assert.deepStrictEqual(copy, expected);
        const originals = objectsIn(fields);
        for (const object of objectsIn(copy)) assert.ok(!originals.has(object), 'the copy shares an object');
        const data = Buffer.from(toBinary(type, expected));
        assert.deepStrictEqual(Buffer.from(codec.encode(copy)), data);
        assert.equal(codec.sizeOf(copy), data.length);
        assert.deepStrictEqual(codec.decode(data), fromBinary(type, new Uint8Array(data)));
        // Without the help of protobuf-es:
        assert.deepStrictEqual(codec.copyOf(fields), expected);
        assert.deepStrictEqual(codec.read(new MessageReader(sized(codec, copy))), fromBinary(type, new Uint8Array(data)));
      }
    });

    it(`accepts the same values for ${type.typeName} as protobuf-es`, () => {
      for (let i = 0; i < 500; i++) {
        const fields = randomFields(type, 0.02);
        assert.deepStrictEqual(
          outcome(() => codec.copy(fields as Init)),
          outcome(() => transferred(type, fields)),
        );
      }
    });

    it(`decodes malformed data of ${type.typeName} like protobuf-es after the check`, () => {
      for (let i = 0; i < 500; i++) {
        const data = Buffer.from(toBinary(type, create(type, randomFields(type, 0, 1) as Init)));
        const end = random() < 0.5 ? data.length : Math.floor(random() * data.length);
        for (let changes = Math.floor(random() * 3); changes > 0 && end > 0; changes--)
          data[Math.floor(random() * Math.min(end, 40))] = Math.floor(random() * 256);
        const decoded = outcome(() => codec.decode(data.subarray(0, end)));
        assert.deepStrictEqual(
          decoded,
          outcome(() => decodeMessage(type, new Uint8Array(data.subarray(0, end)))),
          data.toString('hex', 0, end),
        );
        // A changed tag makes an unknown field, which must be sent again.
        if (decoded === 'error') continue;
        assert.deepStrictEqual(
          outcome(() => Buffer.from(codec.encode(decoded.value))),
          outcome(() => Buffer.from(toBinary(type, decoded.value))),
        );
      }
    });
  }

  it('decodes varints of any length like protobuf-es after the check', () => {
    const ends = [0x00, 0x01, 0x02, 0x7f, 0x80];
    const varints = Array.from({ length: 11 }, (_, length) => ends.map((end) => Buffer.from([...Array(length).fill(0x80), end]))).flat();
    for (const { number } of EverythingSchema.fields) {
      for (const value of varints) {
        const data = Buffer.concat([varint(number << 3), value]);
        assert.deepStrictEqual(
          outcome(() => EverythingCodec.decode(data)),
          outcome(() => decodeMessage(EverythingSchema, new Uint8Array(data))),
          data.toString('hex'),
        );
      }
    }
  });

  it('does not keep the received data in memory with a field of the type bytes', () => {
    const data = Buffer.from(EverythingCodec.encode(EverythingCodec.copy({ bytes: new Uint8Array(5), string: 'x'.repeat(1000) })));
    const { bytes } = EverythingCodec.decode(data);
    assert.deepStrictEqual(bytes, new Uint8Array(5));
    assert.equal(bytes.buffer.byteLength, 5);
  });

  it('sends fields back that it does not know', () => {
    const newer = NewerCodec.copy({ number: -1n, text: 'new', fixed32: 1, fixed64: 2n });
    const received = EverythingCodec.read(new MessageReader(sized(NewerCodec, newer)));
    assert.equal(received.$unknown?.length, 4);
    assert.deepEqual(NewerCodec.decode(EverythingCodec.encode(EverythingCodec.copy(received))), newer);
  });

  it('names the field with a wrong value, and refuses an object without any field of the message', () => {
    const refused = (message: RegExp) => (error: unknown) =>
      error instanceof ProtogateError && error.code === 'BAD_REQUEST' && message.test(error.message);
    assert.throws(() => EverythingCodec.copy({ everything: { uint32: -1 } }), refused(/everything\.Everything\.uint32/));
    assert.throws(() => EverythingCodec.copy({ tipo: 1 } as Init), refused(/has no field tipo/));
    assert.deepEqual(EverythingCodec.copy({}), create(EverythingSchema));
  });

  it('limits how deep messages are nested', () => {
    const nested = (depth: number) => {
      let data = Buffer.alloc(0);
      // The tag of the field `everything`, then the length.
      for (let i = 1; i < depth; i++) data = Buffer.concat([Buffer.from([0x8a, 0x01]), varint(data.length), data]);
      return data;
    };
    assert.deepStrictEqual(EverythingCodec.decode(nested(100)), fromBinary(EverythingSchema, nested(100)));
    assert.throws(() => EverythingCodec.decode(nested(101)), /nested deeper than 100/);
    const object = (depth: number): Init => (depth === 1 ? { bool: true } : { everything: object(depth - 1) });
    assert.deepStrictEqual(EverythingCodec.copy(object(100)), create(EverythingSchema, object(100)));
    assert.throws(() => EverythingCodec.copy(object(101)), { code: 'BAD_REQUEST', message: /recursion/ });
  });
});

it('limits how deep JSON values are nested, like protobuf-es', () => {
  const nested = (depth: number): JsonObject =>
    depth === 1 ? { a: [] } : { a: depth % 2 === 0 ? [nested(depth - 1)] : nested(depth - 1) };
  const results = Array.from({ length: 30 }, (_, i) => {
    const fields = { struct: nested(20 + i) };
    const data = toBinary(EverythingSchema, create(EverythingSchema, fields));
    const decoded = outcome(() => EverythingCodec.decode(data));
    assert.deepStrictEqual(
      decoded,
      outcome(() => fromBinary(EverythingSchema, new Uint8Array(data))),
    );
    assert.deepStrictEqual(
      outcome(() => EverythingCodec.copy(fields)),
      decoded,
    );
    return decoded;
  });
  assert.ok(results[0] !== 'error' && results[29] === 'error');
});

it('merges many values into a google.protobuf.Struct in little time', () => {
  const field = (content: Uint8Array) => Buffer.concat([varint((506 << 3) | 2), varint(content.length), content]);
  const struct = Object.fromEntries(Array.from({ length: 5000 }, (_, i) => [`k${i}`, '\ufffd']));
  const values = [
    toBinary(EverythingSchema, create(EverythingSchema, { struct })),
    ...Array<Uint8Array>(20_000).fill(field(new Uint8Array())),
  ];
  assert.deepEqual(EverythingCodec.decode(Buffer.concat(values)), create(EverythingSchema, { struct }));
  // An unknown group, which only protobuf-es decodes. It would need minutes.
  const group = Buffer.concat([varint((999 << 3) | 3), varint((999 << 3) | 4)]);
  assert.throws(() => EverythingCodec.decode(Buffer.concat([...values, group])), { code: 'WIRE_MALFORMED' });
});

function sized<Type extends DescMessage>(codec: ProtobufCodec<Type>, message: MessageShape<Type>): Uint8Array {
  const writer = new Writer(codec.size(message));
  codec.write(writer, message);
  return writer.buffer;
}

function varint(value: number): Uint8Array {
  return new Writer(varintSize(value)).varint(value).buffer;
}
