import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { fromBinary, fromJson, type JsonValue, toBinary, toJson } from '@bufbuild/protobuf';
import { pythonPackages } from '../../../demo/python.ts';
import { PACKAGE_FOLDER } from '../../../src/common/package.ts';
import { Schemas } from '../../../src/gateway/schemas/schemas.ts';
import { Transcoder } from '../../../src/gateway/transcode/transcode.ts';
import { SHOP_FILES, withFolder } from '../schemas/shop.ts';

const FOLDER = join(PACKAGE_FOLDER, 'test/gateway/transcode/python');
const MSGPACK = 'application/msgpack';

const schemas = withFolder(SHOP_FILES, (folder) => Schemas.load([folder]));
const { registry } = schemas;
const transcoder = new Transcoder({ current: schemas });
const order = schemas.message('shop.Order') ?? assert.fail('shop.Order');

/** Each order as a Python expression, which Python converts to MessagePack with the default options, and as JSON. */
const WRITTEN: Readonly<Record<string, readonly [python: string, json: JsonValue]>> = {
  'an empty map': ['{}', {}],
  'numbers of every size': [
    `{'lines': [{'deltas': [0, 127, 128, 255, 256, 65535, 65536, 2**31 - 1, -1, -32, -33, -128, -129, -2**15, -2**15 - 1, -2**31]}]}`,
    { lines: [{ deltas: [0, 127, 128, 255, 256, 65535, 65536, 2147483647, -1, -32, -33, -128, -129, -32768, -32769, -2147483648] }] },
  ],
  '64-bit numbers': [
    `{'lines': [{'total': t} for t in (2**32, 2**53 + 1, 2**63 - 1, -2**31 - 1, -2**63)] + [{'serial': 2**64 - 1, 'marks': [1, 2**63]}]}`,
    {
      lines: [
        ...['4294967296', '9007199254740993', '9223372036854775807', '-2147483649', '-9223372036854775808'].map((total) => ({ total })),
        { serial: '18446744073709551615', marks: ['1', '9223372036854775808'] },
      ],
    },
  ],
  '64-bit numbers as strings': [
    `{'lines': [{'total': '-9223372036854775808', 'serial': str(2**64 - 1)}]}`,
    { lines: [{ total: '-9223372036854775808', serial: '18446744073709551615' }] },
  ],
  floats: [
    `{'lines': [{'weight': 1e308, 'ratio': 0.25}, {'weight': -0.1}, {'weight': 3}]}`,
    { lines: [{ weight: 1e308, ratio: 0.25 }, { weight: -0.1 }, { weight: 3 }] },
  ],
  'floats of 32 bits': [
    `packb({'lines': [{'weight': 0.5, 'ratio': 0.25}]}, use_single_float=True)`,
    { lines: [{ weight: 0.5, ratio: 0.25 }] },
  ],
  'NaN and infinity': [`{'lines': [{'weight': float('nan'), 'ratio': float('-inf')}]}`, { lines: [{ weight: 'NaN', ratio: '-Infinity' }] }],
  'a whole float for an integer': [`{'lines': [{'qty': 3.0}]}`, { lines: [{ qty: 3 }] }],
  'bytes of every size': [
    `{'lines': [{'blobs': [b'\\xde\\xad', b'', bytearray(b'\\x01')]}, {'blob': bytes(300)}, {'blob': bytes(70000)}]}`,
    {
      lines: [
        { blobs: ['3q0=', '', 'AQ=='] },
        { blob: Buffer.alloc(300).toString('base64') },
        { blob: Buffer.alloc(70_000).toString('base64') },
      ],
    },
  ],
  'strings of every size': [
    `{'lines': [{'sku': 'ä€😀'}, {'sku': 'x' * 31}, {'sku': 'x' * 32}, {'sku': 'x' * 256}, {'sku': 'x' * 65536}]}`,
    { lines: ['ä€😀', 'x'.repeat(31), 'x'.repeat(32), 'x'.repeat(256), 'x'.repeat(65_536)].map((sku) => ({ sku })) },
  ],
  'true and false': [`{'lines': [{'gift': True}, {'gift': False}]}`, { lines: [{ gift: true }, {}] }],
  'maps and lists in maps': [
    `{'by_sku': {'a': {'qty': 1}, 'constructor': {}}, 'parent': {'id': 'p', 'lines': ({'sku': 's'},), 'parent': {}}}`,
    { bySku: { a: { qty: 1 }, constructor: {} }, parent: { id: 'p', lines: [{ sku: 's' }], parent: {} } },
  ],
  'maps with keys that are numbers or booleans': [
    `{'notes': {-5: 'five', 70000: 'n'}, 'flags': {True: 1, False: -2**63}}`,
    { notes: { '-5': 'five', '70000': 'n' }, flags: { true: '1', false: '-9223372036854775808' } },
  ],
  'large maps and lists': [
    `{'notes': {i: 'n' for i in range(70000)}, 'lines': [{}] * 300}`,
    { notes: Object.fromEntries(Array.from({ length: 70_000 }, (_, i) => [i, 'n'])), lines: Array.from({ length: 300 }, () => ({})) },
  ],
  'a oneof': [`{'cash': {'currency': 'EUR', 'cents': -129}, 'card': None}`, { cash: { currency: 'EUR', cents: '-129' } }],
  'enums by name and number': [
    `{'color': 'ROT', 'lines': [{'colors': ['RED', 1, 'BLUE', -2, 0]}]}`,
    { color: 'RED', lines: [{ colors: ['RED', 'RED', 'BLUE', 'BLUE', 'UNKNOWN'] }] },
  ],
  wrappers: [`{'nick': '', 'seal': b'\\x01\\x02', 'big_wrap': -2**53 - 3}`, { nick: '', seal: 'AQI=', bigWrap: '-9007199254740995' }],
  'timestamps and a duration': [
    `packb({'placed_at': datetime(2024, 1, 31, 12, tzinfo=utc), 'took': '1.500s', 'parent': {'placed_at': Timestamp(-1, 500000000),
      'parent': {'placed_at': '2024-01-31T12:00:00.123456789Z', 'parent': {'placed_at': Timestamp(2**34, 0)}}}}, datetime=True)`,
    {
      placedAt: '2024-01-31T12:00:00Z',
      took: '1.500s',
      parent: {
        placedAt: '1969-12-31T23:59:59.500Z',
        parent: { placedAt: '2024-01-31T12:00:00.123456789Z', parent: { placedAt: '2514-05-30T01:53:04Z' } },
      },
    },
  ],
  'timestamps finer than a millisecond': [
    `{'placed_at': Timestamp(1, 1000), 'parent': {'placed_at': Timestamp(-1, 999999999)}}`,
    { placedAt: '1970-01-01T00:00:01.000001Z', parent: { placedAt: '1969-12-31T23:59:59.999999999Z' } },
  ],
  'nil for fields that are not set': [
    `{'id': 'x', 'lines': None, 'rating': None, 'nick': None, 'placed_at': None, 'parent': None, 'notes': None, 'color': None}`,
    { id: 'x' },
  ],
  'Struct and Value': [
    `{'free': {'a': [1, 'x', None, {'b': True}], '': 1.25}, 'any_value': [1, [2]]}`,
    { free: { a: [1, 'x', null, { b: true }], '': 1.25 }, anyValue: [1, [2]] },
  ],
  'an Any': [
    `{'extra': {'@type': 'type.googleapis.com/shop.Line', 'blob': b'\\x00\\x01', 'total': 2**60}}`,
    { extra: { '@type': 'type.googleapis.com/shop.Line', blob: 'AAE=', total: '1152921504606846976' } },
  ],
};

const REJECTED: Readonly<Record<string, readonly [python: string, problem: RegExp]>> = {
  'a 64-bit number in a 32-bit field': [`{'rating': 2**40}`, /^rating: expected int32/],
  'bytes in a string field': [`{'id': b'x'}`, /^id: expected string, got binary data \(1 bytes\)$/],
  'bytes written as a string, as by old versions of msgpack': [`packb({'seal': b'\\xff'}, use_bin_type=False)`, /not valid UTF-8/],
  'an extension': [`{'id': ExtType(5, b'x')}`, /extension type 5/],
};

/** Each order as JSON, and the value that Python reads from its MessagePack. */
const READ: Readonly<Record<string, readonly [json: JsonValue, python: string]>> = {
  'an empty order': [{}, '{}'],
  numbers: [
    { lines: [{ deltas: [0, 127, 128, 65536, 2147483647, -1, -33, -32769, -2147483648], qty: -3 }] },
    `{'lines': [{'qty': -3, 'deltas': [0, 127, 128, 65536, 2147483647, -1, -33, -32769, -2147483648]}]}`,
  ],
  '64-bit numbers': [
    {
      lines: [
        { total: '9007199254740993', serial: '18446744073709551615' },
        { total: '-9223372036854775808', serial: '4294967296' },
      ],
    },
    `{'lines': [{'total': 9007199254740993, 'serial': 18446744073709551615}, {'total': -9223372036854775808, 'serial': 4294967296}]}`,
  ],
  floats: [
    { lines: [{ weight: 1e308, ratio: 0.25 }, { weight: 'NaN', ratio: '-Infinity' }, { weight: 3 }] },
    `{'lines': [{'weight': 1e+308, 'ratio': 0.25}, {'weight': nan, 'ratio': -inf}, {'weight': 3}]}`,
  ],
  'bytes and strings': [
    { id: 'ä€😀', lines: [{ blob: '3q0=', blobs: ['', 'AQ=='] }], seal: '/w==', nick: 'n' },
    `{'id': 'ä€😀', 'lines': [{'blob': b'\\xde\\xad', 'blobs': [b'', b'\\x01']}], 'nick': 'n', 'seal': b'\\xff'}`,
  ],
  'maps with every type of key': [
    { bySku: { constructor: { gift: true } }, notes: { '-5': 'five', '70000': 'n' }, flags: { true: '1', false: '-2' } },
    `{'bySku': {'constructor': {'gift': True}}, 'notes': {70000: 'n', -5: 'five'}, 'flags': {True: 1, False: -2}}`,
  ],
  'enums, a oneof and an optional zero': [
    { cash: { currency: 'EUR', cents: '-129' }, color: 'BLUE', rating: 0 },
    `{'cash': {'currency': 'EUR', 'cents': -129}, 'color': 'BLUE', 'rating': 0}`,
  ],
  'timestamps and a duration': [
    { placedAt: '2024-01-31T12:00:00.120Z', took: '1.500s', parent: { placedAt: '2024-01-31T12:00:00.123456789Z' } },
    `{'placedAt': Timestamp(seconds=1706702400, nanoseconds=120000000), 'took': '1.500s', 'parent': {'placedAt': Timestamp(seconds=1706702400, nanoseconds=123456789)}}`,
  ],
  'Struct and Any': [
    {
      extra: { '@type': 'type.googleapis.com/shop.Line', blob: 'AAE=', total: '12' },
      free: { a: [1, 'x', null, { b: true }], c: 1.25 },
      bigWrap: '-9007199254740995',
    },
    `{'extra': {'total': 12, 'blob': b'\\x00\\x01', '@type': 'type.googleapis.com/shop.Line'}, 'free': {'a': [1, 'x', None, {'b': True}], 'c': 1.25}, 'bigWrap': -9007199254740995}`,
  ],
};

describe('MessagePack from Python', () => {
  it('is read without loss', async (context) => {
    const { written } = (await runPython(context, { write: pythonOf(WRITTEN) })) ?? {};
    if (written === undefined) return;
    for (const [i, [name, [, json]]] of Object.entries(WRITTEN).entries()) {
      const bytes = transcoder.toProtobuf('shop.Order', MSGPACK, Buffer.from(written[i] ?? '', 'hex'));
      assert.deepEqual(toJson(order, fromBinary(order, bytes), { registry }), json, name);
    }
  });

  it('is rejected with the path of the invalid field', async (context) => {
    const { written } = (await runPython(context, { write: pythonOf(REJECTED) })) ?? {};
    if (written === undefined) return;
    for (const [i, [name, [, message]]] of Object.entries(REJECTED).entries()) {
      const reading = () => transcoder.toProtobuf('shop.Order', MSGPACK, Buffer.from(written[i] ?? '', 'hex'));
      assert.throws(reading, { code: 'BAD_REQUEST', textForCaller: message }, name);
    }
  });

  it('can be read by Python after a reply', async (context) => {
    const bodies = Object.values(READ).map(([json]) => {
      const bytes = toBinary(order, fromJson(order, json, { registry }));
      return Buffer.from(transcoder.fromProtobuf('shop.Order', MSGPACK, bytes)).toString('hex');
    });
    const { read } = (await runPython(context, { read: bodies })) ?? {};
    if (read === undefined) return;
    for (const [i, [name, [, python]]] of Object.entries(READ).entries()) assert.equal(read[i], python, name);
  });
});

const pythonOf = (cases: Readonly<Record<string, readonly [python: string, ...unknown[]]>>): string[] =>
  Object.values(cases).map(([python]) => python);

/** Lets Python write the values of expressions and read bodies in hexadecimal. Returns undefined if the packages are missing. */
async function runPython(
  context: TestContext,
  input: { readonly write?: readonly string[]; readonly read?: readonly string[] },
): Promise<{ readonly written: readonly string[]; readonly read: readonly string[] } | undefined> {
  const packages = await pythonPackages(context, join(FOLDER, 'requirements.txt'));
  if (packages === undefined) return undefined;
  const output = execFileSync('python3', [join(FOLDER, 'peer.py')], {
    input: JSON.stringify({ write: [], read: [], ...input }),
    env: { ...process.env, PYTHONPATH: packages, PYTHONIOENCODING: 'utf-8' },
    timeout: 60_000,
    maxBuffer: 64 * 1024 * 1024,
    encoding: 'utf8',
  });
  return JSON.parse(output);
}
