// Texts and what Google's Go library reads from them. test/soak/protobuf/protojson.test.ts compares this table with the library.
import { Schemas } from '../../../src/gateway/schemas/schemas.ts';
import { Transcoder } from '../../../src/gateway/transcode/transcode.ts';
import { inCheckout } from '../../../src/kit/testkit/programs.ts';

export const EVERYTHING = 'everything.Everything';
export const PROTO = inCheckout('test/codegen/protos/everything.proto');
export const schemas = Schemas.load([PROTO]);
export const transcoder = new Transcoder({ current: schemas });

/** A field of `EVERYTHING`, a value as JSON text, and the same value in a reply. Without the last one, the value is refused. */
export type Vector = readonly [field: string, written: string, read?: string];

const refused = (fields: string, ...texts: string[]) => fields.split(' ').flatMap((field) => texts.map((text): Vector => [field, text]));
const read = (field: string, result: string, ...texts: string[]) => [result, ...texts].map((text): Vector => [field, text, result]);
const any = (type: string, rest = '') => `{${rest}"@type":"${type}"}`;

export const VECTORS: readonly Vector[] = [
  ...refused(
    'int32 uint32 sfixed32 int64 uint64 sint64 fixed64 float double int64Value floatValue',
    ...['', ' ', ' 1', '1 ', '\\n1', '0x10', '0b1', '0o7', '+1', '01', '.5', '5.', '1_0', '1n', '-', 'inf', '+Infinity', '١', '1e999'].map(
      (text) => `"${text}"`,
    ),
    ...['true', '[1]', '1e999'],
  ),
  ...refused('int32 uint32 int64 uint64 colour', '1.5', '"1.5"', '1e-400', '1.0000000000000000001', '"NaN"', '4503599627370496.5'),
  ...refused('int32', '2147483648', '"-2147483649"', '"2147483647.0000000001"'),
  ...refused('uint32 uint64', '-1', '"-1"'),
  ...refused('int64', '9223372036854775808', '-9223372036854775809', '1e19'),
  ...refused('uint64', '18446744073709551616', '"2e19"'),
  ...read('int32', '1000', '"1e3"', '1E+3', '"1000.000"', '10000e-1', '1000.00000000000000000'),
  ...read('int64', '"1000"', '"1e3"', '1e3', '"0.1e4"'),
  ...read('int64', '"9007199254740993"', '9007199254740993', '9.007199254740993e15', '9007199254740993.0'),
  ...read('int64', '"1234567890000000000"', '1.23456789e18'),
  ...read('int64', '"-9223372036854775808"', '-9223372036854775808'),
  ...read('uint64', '"18446744073709551615"', '18446744073709551615'),
  ...read('int64Value', '"0"', '-0', '"-0"', '0e999', '"-0.0"'),
  ...read('int64s', '["1","9007199254740993"]', '[1,9007199254740993]'),
  ...read('double', '9007199254740992', '9007199254740993'),
  ...['double', 'float', 'doubleValue', 'floatValue'].flatMap((field) => read(field, '-0', '-0.0', '"-0"', '-1e-400')),
  ...read('doubles', '[0,-0,"NaN","-Infinity"]'),
  ...read('struct', '{"a":[-0,0.1]}', '{"a":[-0.0,0.10000000000000000001]}'),
  ...read('float', '7.038531e-26', '"7.038531e-26"'),
  ...read('float', '16777218', '16777217.00000000000001'),
  ...read('float', '16777216', '16777217'),
  ...read('float', '3.4028235e+38', '340282356779733661637539395458142568447'),
  ...refused('float', '340282356779733661637539395458142568448', '"3.5e38"'),
  ...refused('string bool bytes everything struct', '12345678901234567890'),
  ...refused('bool', '"true"', '1'),

  ...read('colour', '"COLOUR_RED"', '1', '1.0', '1.000000000000000000'),
  ...read('colour', '7'),
  ...refused('colour', '"1"', '"colour_red"', '"constructor"', '2147483648'),

  ...read('bytes', '"YQ=="', '"YQ"', '"YR=="', '"YQ\\r\\n==\\r\\n"'),
  ...read('bytes', '"+/8="', '"-_8="', '"-_8"'),
  ...refused('bytes bytesValue', '"Y=Q="', '"YQ="', '"Y"', '"YQ==YQ=="', '"===="', '"Y Q="', '" "', '"+_8="', '"YWJj="', '"é"'),

  ...read('byInt32', '{"7":1}', '{"+7":1}', '{"007":1}'),
  ...read('byInt64', '{"-9007199254740993":""}'),
  ...refused('byInt32 byFixed64', ...['', ' ', '0x10', '1e3', '1.0', ' 1'].map((key) => `{"${key}":1}`), '{"1":1,"01":1}'),
  ...refused('byFixed32', '{"+1":1}', '{"-0":1}', '{"4294967296":1}'),
  ...refused('byBool', '{"True":""}', '{"1":""}'),

  ...read('duration', '"1.500s"', '"1.5s"', '"+1.5s"'),
  ...read('duration', '"-0.500s"', '"-.5s"'),
  ...read('duration', '"315576000000.999999999s"'),
  ...refused(
    'duration',
    ...['1s500ms', '1ss', '1s ', ' 1s', '1', 's', '01s', '1e3s', '1,5s', '1m', '0.0000000001s', '315576000001s'].map((text) => `"${text}"`),
  ),

  ...read('timestamp', '"2026-01-31T12:00:00.500Z"', '"2026-01-31T13:30:00.5+01:30"', '"2026-01-31T12:00:00,5Z"'),
  ...read('timestamp', '"0001-01-01T00:00:00Z"', '"0000-12-31T23:00:00-01:00"'),
  ...read('timestamp', '"1969-12-31T23:59:59.000000001Z"'),
  ...refused(
    'timestamp',
    ...['02-29T00:00:00Z', '01-00T00:00:00Z', '13-01T00:00:00Z', '01-31T24:00:00Z', '01-31T23:59:60Z', '01-31t12:00:00z', '01-31T12:00:00']
      .concat('01-31T12:00:00.Z', '01-31T12:00:00.0000000001Z', '01-31T12:00:00+25:00', '01-31T12:00:00+0100', '01-31T12:00:00Z\\n')
      .map((text) => `"2026-${text}"`),
    '"9999-12-31T23:59:59-00:01"',
  ),

  ...read('any', any('a/google.protobuf.FieldMask', '"value":"a.bC,d",'), any('a/google.protobuf.FieldMask', '"value":" a.bC,d ",')),
  ...['a_b', 'a,', 'a, b', 'a..b', 'a.', '1a', 'a.1', 'a-b', '*', 'é'].map(
    (text): Vector => ['any', any('a/google.protobuf.FieldMask', `"value":"${text}",`)],
  ),

  ...read(
    'any',
    any('example.com/v1/everything.Newer', '"number":"9007199254740993",'),
    any('example.com/v1/everything.Newer', '"number":9007199254740993,'),
  ),
  ...refused('any', any(''), any('a/'), any('a/no.Such'), any('a/google.protobuf.Duration', '"value":"1s","more":1,'), '{"value":1}'),
];
