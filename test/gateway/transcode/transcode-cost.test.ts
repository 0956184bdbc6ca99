// @background

import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Packr } from 'msgpackr';
import { NO_HEADERS } from '../../../src/gateway/api/call-headers.ts';
import type { ContentType } from '../../../src/gateway/api/cluster-client.ts';
import type { RouteConfig } from '../../../src/gateway/config/index.ts';
import { compileRoute } from '../../../src/gateway/routes/index.ts';
import { Schemas } from '../../../src/gateway/schemas/schemas.ts';
import { Transcoder } from '../../../src/gateway/transcode/transcode.ts';
import { chooseSome } from '../../chosen.ts';
import { assertSimilarCost, collidingNumbers, timeOf } from '../../cost.ts';
import { withFolder } from '../schemas/shop.ts';

/** Size of bodies with one long value, in bytes. */
const SIZE = 1_000_000;
/** Size of bodies with many values, in bytes. They take longer. */
const MANY_VALUES_SIZE = 300_000;

const SCALARS = 'int32 int64 uint32 uint64 sint32 sint64 fixed32 fixed64 sfixed32 sfixed64 float double bool bytes string'.split(' ');

/** Every scalar type as a field, a list and a map, and recursive messages. It has about a hundred fields, like some real messages. */
const PROTO = `
syntax = "proto3";
import "google/protobuf/any.proto";
import "google/protobuf/duration.proto";
import "google/protobuf/field_mask.proto";
import "google/protobuf/struct.proto";
import "google/protobuf/timestamp.proto";
import "google/protobuf/wrappers.proto";

enum Color { NONE = 0; RED = 1; }
message All {
${SCALARS.map((scalar, i) => `${scalar} ${scalar} = ${i + 1}; repeated ${scalar} ${scalar}s = ${i + 21}; map<string, ${scalar}> ${scalar}_map = ${i + 41};`).join('\n')}
  map<int64, string> by_int64 = 61;
  map<int32, string> by_int32 = 62;
  Color color = 63;
  repeated Color colors = 64;
  google.protobuf.Timestamp at = 65;
  repeated google.protobuf.Timestamp ats = 66;
  google.protobuf.Duration took = 67;
  google.protobuf.FieldMask mask = 68;
  google.protobuf.Struct struct = 69;
  google.protobuf.Value value = 70;
  google.protobuf.ListValue list = 71;
  google.protobuf.Any any = 72;
  repeated google.protobuf.Any anys = 73;
  google.protobuf.Int64Value wrapped = 74;
  repeated google.protobuf.Int64Value wrappeds = 75;
  All all = 76;
  repeated All alls = 77;
  map<string, All> all_map = 78;
  oneof choice { All left = 79; string right = 80; }
  repeated google.protobuf.Duration tooks = 81;
  repeated google.protobuf.FieldMask masks = 82;
  repeated google.protobuf.Struct structs = 83;
  repeated google.protobuf.ListValue lists = 84;
}`;

/** Repeats a part until the body has `MANY_VALUES_SIZE` bytes. */
function many(before: string, part: string | ((i: number) => string), after: string): string {
  const parts: string[] = [];
  for (let i = 0, length = before.length + after.length; length < MANY_VALUES_SIZE; i++) {
    const text = typeof part === 'string' ? part : part(i);
    parts.push(text);
    length += text.length + 1;
  }
  return before + parts.join(',') + after;
}
const nested = (levels: number, before: string, core: string, after: string): string => before.repeat(levels) + core + after.repeat(levels);

const order = (i: number) =>
  `{"string":"order ${i}","int32":${i},"int64":"${i}","double":${i}.25,"bool":true,"color":"RED","strings":["north","express"]}`;
const ORDINARY = many('{"alls":[', order, ']}');
const digits = '9'.repeat(SIZE);
const long = (unit: string, size = SIZE): string => unit.repeat(size / unit.length);

/** Bodies with one value of a million characters. */
const LONG_VALUES: Readonly<Record<string, string>> = {
  ...Object.fromEntries(
    SCALARS.flatMap((name) => [
      [`${name} of a million digits, as a string`, `{"${name}":"${digits}"}`],
      [`${name} of a million digits`, `{"${name}":${digits}}`],
      [`a list with a ${name} of a million digits`, `{"${name}s":["${digits}"]}`],
      [`a map with a ${name} of a million digits`, `{"${name}Map":{"a":"${digits}"}}`],
    ]),
  ),
  'a key of a million digits': `{"byInt64":{"${digits}":"a"}}`,
  'a key of a million zeros': `{"byInt32":{"${long('0')}1":"a"}}`,
  'a wrapper of a million digits': `{"wrapped":"${digits}"}`,
  'an exponent of a million digits': `{"int32":1e${digits}}`,
  'an exponent of a million digits, as a string': `{"double":"1e-${digits}"}`,
  'a fraction of a million digits': `{"double":0.${digits}}`,
  'a timestamp with a million digits': `{"at":"2024-01-31T12:00:00.${digits}Z"}`,
  'a duration with a million digits': `{"took":"1.${digits}s"}`,
  'a duration of a million digits': `{"took":"${digits}s"}`,
  'base64 with one wrong character': `{"bytes":"${long('a')}%"}`,
  'base64 of spaces': `{"bytes":"${long(' ')}"}`,
  'a key of a million characters': `{"${long('a')}":1}`,
  'a type URL of slashes': `{"any":{"@type":"${long('/')}"}}`,
  'an enum name of a million characters': `{"color":"${long('A')}"}`,
  escapes: `{"string":"${long('\\u0061')}"}`,
  'backslashes and a lone surrogate': `{"string":"${long('\\\\')}\\ud800"}`,
  'lone surrogates': `{"string":"${long('\\ud800')}"}`,
  'a string of a million spaces for a number': `{"int32":"${long(' ')}"}`,
  'only spaces': long(' '),
};

/** Bodies with many values. */
const MANY_VALUES: Readonly<Record<string, string>> = {
  'integers of a thousand digits': many('{"int64s":[', `"${'0'.repeat(1000)}"`, ']}'),
  'timestamps, one invalid': many('{"ats":[', '"2024-01-31T12:00:00Z"', ',"x"]}'),
  'timestamps, one with an invalid date': many('{"ats":[', '"2024-01-31T12:00:00Z"', ',"2023-02-29T00:00:00Z"]}'),
  'a field mask of many paths, one invalid': `{"mask":"${long('a,', MANY_VALUES_SIZE)}a_b"}`,
  'a field mask of capitals': `{"mask":"${long('A', MANY_VALUES_SIZE)}"}`,
  'a struct of empty objects': many('{"struct":{"a":[', '{}', ']}}'),
  'a struct of many keys': many('{"struct":{', (i) => `"${i}":1`, ',"z":1e999}}'),
  'lists in lists': many('{"list":[', '[[[[]]]]', ']}'),
  'many deep lists': many('{"value":[', nested(40, '[', '', ']'), ']}'),
  'a value that is too deep': `{"value":${nested(MANY_VALUES_SIZE / 2, '[', '', ']')}}`,
  'messages that are too deep': nested(MANY_VALUES_SIZE / 8, '{"all":', '{}', '}'),
  'empty messages': many('{"alls":[', '{}', ']}'),
  'empty messages, then a number': many('{"alls":[', '{}', ',1]}'),
  'messages, one invalid': many('{"alls":[', '{"int32":1}', ',{"int32":"x"}]}'),
  'messages with null for a field of a oneof': many('{"alls":[', '{"left":null,"right":"a"}', ']}'),
  'a recursive map': many('{"allMap":{', (i) => `"${i}":{}`, ',"z":{"int32":"x"}}}'),
  'a recursive map with an invalid key': many('{"allMap":{', (i) => `"${i}":{}`, ',"\\ud800":{}}}'),
  'a deep recursive map': nested(
    40,
    '{"allMap":{"a":',
    many('{"allMap":{', (i) => `"${i}":{}`, ',"\\ud800":{}}}'),
    '}}',
  ),
  'a recursive map, wide at each level': nested(
    40,
    `{"allMap":{${Array.from({ length: 750 }, (_, i) => `"${i}":{}`).join(',')},"a":`,
    '{"int32":"x"}',
    '}}',
  ),
  'a hundred thousand unknown fields': many('{', (i) => `"x${i}":1`, '}'),
  'a hundred thousand unknown extensions': many('{', (i) => `"[x${i}]":1`, '}'),
  'one key repeated': many('{', '"int32":1', '}'),
  'a duplicate key after many others': many('{"struct":{', (i) => `"x${i}":1`, ',"x1":1}}'),
  'many type URLs, one unknown': many('{"anys":[', '{"@type":"x/All"}', ',{"@type":"x/y"}]}'),
  'messages nested in Any': nested(40, '{"any":{"@type":"x/All","all":', many('{"int32s":[', '1', ',"x"]}'), '}}'),
  'Any nested in Any': `{"any":${nested(45, '{"@type":"x/google.protobuf.Any","value":', many('{"@type":"x/All","int32s":[', '1', ',"x"]}'), '}')}}`,
  'enum names, one invalid': many('{"colors":[', '"RED"', ',"PINK"]}'),
  'numbers, one invalid': many('{"int32s":[', '1', ',"x"]}'),
  'numbers, one with too many digits': many('{"int64s":[', '1', ',9007199254740993]}'),
  'numbers, one infinite': many('{"doubles":[', '1e5', ',1e999]}'),
  'wrappers, one invalid': many('{"wrappeds":[', '1', ',"x"]}'),
  'a map of numbers, one invalid': many('{"int32Map":{', (i) => `"${i}":1`, ',"x":"x"}}'),
  'a truncated body': ORDINARY.slice(0, -5),
  'only brackets': long('[', MANY_VALUES_SIZE),
};

/** Parts of protobuf bodies in hexadecimal. Each is repeated until the body has `MANY_VALUES_SIZE` bytes. */
const PROTOBUF_PARTS: Readonly<Record<string, string>> = {
  'empty messages': 'ea0400',
  'nested messages': 'e20409e20406e20403e20400',
  'parts of one message': 'e20400',
  'empty entries of a map': 'f20400',
  'empty timestamps': '920400',
  'empty wrappers': 'da0400',
  Any: 'ca04070a05782f416c6c',
  'lists of empty strings': 'ba04040a021a00',
  'packed numbers': 'aa01080102030405060708',
  'packed floats': 'fa0104cdcc8c3f',
  'the smallest floats': 'fa010401000000',
  'alternating fields of a oneof': 'fa0400820500',
  'unknown fields': 'b83e00',
  'unknown groups': 'bb3ebb3ebc3ebc3e',
};

const JSON_TYPE = 'application/json';
const PROTOBUF = 'application/protobuf';
const MSGPACK = 'application/msgpack';
const schemas = withFolder({ 'all.proto': PROTO }, (folder) => Schemas.load([folder]));
const transcoder = new Transcoder({ current: schemas });
const packr = new Packr({ useRecords: false, variableMapSize: true, int64AsType: 'bigint', mapsAsObjects: true });

const isOtherThird = chooseSome(1, [0, 1, 2]);
const someOf = <T>(bodies: readonly T[]) => bodies.filter((_, index) => !isOtherThird(index % 3));

describe('CPU time of a large body', () => {
  const reading = (form: ContentType, body: Uint8Array) => () => transcoder.toProtobuf('All', form, body);
  const { callOf } = compileRoute({
    subject: 'a.>',
    kind: 'All',
    identity: '$json.string',
    method: 'Do',
    body: { all: '$json' },
  } as RouteConfig);
  const routing = (form: ContentType, data: Uint8Array) => () => callOf({ subject: 'a.b', data }, { ...NO_HEADERS, contentType: form });

  const readingAll = (form: ContentType, bodies: Readonly<Record<string, Uint8Array>>) =>
    someOf(Object.entries(bodies)).map(([name, body]) => [name, reading(form, body)] as const);
  const mapped = (texts: Readonly<Record<string, string>>, write: (text: string) => Uint8Array) =>
    Object.fromEntries(Object.entries(texts).map(([name, text]) => [name, write(text)]));

  it('is similar for a long JSON value of any type', () => {
    assertSimilarCost(reading(JSON_TYPE, Buffer.from(`{"string":"${digits}"}`)), readingAll(JSON_TYPE, mapped(LONG_VALUES, Buffer.from)));
  });

  it('is similar for many JSON values of any type, valid or not', () => {
    assertSimilarCost(reading(JSON_TYPE, Buffer.from(ORDINARY)), readingAll(JSON_TYPE, mapped(MANY_VALUES, Buffer.from)));
  });

  it('is similar for many MessagePack values of any type', () => {
    const parsable = Object.entries(MANY_VALUES).filter(([name]) => !/^(only|a truncated body|.*too deep)/.test(name));
    const pack = (text: string) => packr.pack(JSON.parse(text));
    assertSimilarCost(reading(MSGPACK, pack(ORDINARY)), readingAll(MSGPACK, mapped(Object.fromEntries(parsable), pack)));
  });

  it('is similar for protobuf, and for replies in every format', () => {
    const parts = Object.entries(PROTOBUF_PARTS).map(([name, part]) => [
      name,
      Buffer.alloc(MANY_VALUES_SIZE - (MANY_VALUES_SIZE % (part.length / 2)), part, 'hex'),
    ]);
    const bodies = Object.fromEntries(parts) as Record<string, Buffer>;
    const ordinary = transcoder.toProtobuf('All', JSON_TYPE, Buffer.from(ORDINARY));
    for (const form of [JSON_TYPE, MSGPACK] as const) {
      const answers = someOf(Object.entries(bodies)).map(
        ([name, body]) => [name, () => transcoder.fromProtobuf('All', form, body)] as const,
      );
      // The ordinary body is read three times, because its protobuf has only a third of the size of the others.
      assertSimilarCost(() => [1, 2, 3].map(() => transcoder.fromProtobuf('All', form, ordinary)), answers);
    }
    assertSimilarCost(() => transcoder.fromProtobuf('All', JSON_TYPE, ordinary), readingAll(PROTOBUF, bodies));
  });

  it('is below 1.2 s for a reply of 1 MB with empty values of one type', () => {
    for (const name of ['ats', 'tooks', 'masks', 'structs', 'lists', 'wrappeds', 'alls']) {
      const field = schemas.message('All')?.fields.find((one) => one.name === name) ?? assert.fail(name);
      const tag = (field.number << 3) | 2;
      const answer = Buffer.alloc(999_999, Uint8Array.of((tag & 127) | 128, tag >> 7, 0));
      const ms = Math.min(...[1, 2].map(() => timeOf(() => transcoder.fromProtobuf('All', JSON_TYPE, answer))));
      assert.ok(ms < 1200, `${name}: ${ms.toFixed()} ms`);
    }
  });

  it('is similar for map keys with colliding hashes', () => {
    // As strings, the numbers of the second list have colliding hashes in Node.js versions before 20.20.2.
    for (const numbers of [collidingNumbers(60_000), Array.from({ length: 16_384 }, (_, i) => i * 16_384)]) {
      const mapOf = (keys: readonly number[]) => ({ by_int32: new Map(keys.map((key) => [key, 'x'])) });
      const json = (keys: readonly number[]) => Buffer.from(`{"by_int32":{${keys.map((key) => `"${key}":"x"`)}}}`);
      const ordinary = numbers.map((_, i) => i);
      const struct = Buffer.from(`{"string":"id","struct":{${numbers.map((key) => `"${key}":1`)}}}`);
      const fields = new Map<unknown, unknown>(numbers.map((key) => [`${key}`, 1]));
      const packedStruct = packr.pack({ string: 'id', struct: fields });
      const structAnswer = transcoder.toProtobuf('All', JSON_TYPE, struct);
      const answer = transcoder.toProtobuf('All', JSON_TYPE, json(numbers));
      assertSimilarCost(reading(JSON_TYPE, json(ordinary)), [
        ['JSON', reading(JSON_TYPE, json(numbers))],
        ['MessagePack', reading(MSGPACK, packr.pack(mapOf(numbers)))],
        ['a reply', () => transcoder.fromProtobuf('All', MSGPACK, answer)],
        ['a reply with a Struct', () => transcoder.fromProtobuf('All', MSGPACK, structAnswer)],
        ['a route with JSON', routing(JSON_TYPE, struct)],
        ['a route with MessagePack', routing(MSGPACK, packedStruct)],
        ['an Any', reading(MSGPACK, packr.pack({ any: fields.set('@type', 'x/All') }))],
      ]);
    }
  });

  it('is similar if a route reads and rewrites the body', () => {
    const named = (text: string) => Buffer.from(text.replace('{', '{"string":"id",'));
    const texts = { ...LONG_VALUES, ...MANY_VALUES };
    const others = someOf(Object.entries(texts)).map(([name, text]) => [name, routing(JSON_TYPE, named(text))] as const);
    assertSimilarCost(routing(JSON_TYPE, named(ORDINARY)), others);
    assertSimilarCost(routing(MSGPACK, packr.pack(JSON.parse(named(ORDINARY).toString()))), [
      ['empty messages', routing(MSGPACK, packr.pack({ string: 'a', alls: Array.from({ length: 60_000 }, () => ({})) }))],
    ]);
  });
});
