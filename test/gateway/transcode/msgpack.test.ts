import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { JsonValue } from '@bufbuild/protobuf';
import { Packr } from 'msgpackr';
import { decoded, encoded, FULL, MSGPACK, packr, rejection, transcoder } from './orders.ts';

describe('transcoding MessagePack', () => {
  const read = (value: unknown, name = 'shop.Order'): JsonValue => decoded(name, transcoder.toProtobuf(name, MSGPACK, packr.pack(value)));
  const msgpackRejection = (value: unknown): string => rejection('shop.Order', MSGPACK, packr.pack(value));

  it('reads the output of msgpackr, in native and JSON forms', () => {
    const placed = new Date('2024-01-31T12:00:00.120Z');
    assert.deepEqual(
      read({
        id: 'x',
        placedAt: placed,
        by_sku: { a: { blob: Buffer.from('dead', 'hex'), total: 9007199254740993n, serial: 2n ** 64n - 1n, weight: Number.NaN, ratio: 2 } },
        notes: new Map([[-5, 'five']]),
        flags: new Map([[true, 5]]),
        extra: { '@type': 'x/shop.Line', blob: Buffer.from([1]) },
        free: { n: 1, list: [true, null] },
        seal: Buffer.from([1, 2]),
        bigWrap: 5n,
        color: 'RED',
        rating: 3n,
        nick: null,
        took: '3s',
      }),
      {
        id: 'x',
        placedAt: '2024-01-31T12:00:00.120Z',
        bySku: { a: { blob: '3q0=', total: '9007199254740993', serial: '18446744073709551615', weight: 'NaN', ratio: 2 } },
        notes: { '-5': 'five' },
        flags: { true: '5' },
        extra: { '@type': 'x/shop.Line', blob: 'AQ==' },
        free: { n: 1, list: [true, null] },
        seal: 'AQI=',
        bigWrap: '5',
        color: 'RED',
        rating: 3,
        took: '3s',
      },
    );
    assert.deepEqual(read(FULL), FULL);
  });

  it('keeps keys of a Struct that are also field names of the Struct type', () => {
    const free = { fields: 1, a: { fields: { stringValue: [2] } } };
    assert.deepEqual(read({ free }), { free });
    assert.deepEqual(packr.unpack(transcoder.fromProtobuf('shop.Order', MSGPACK, encoded('shop.Order', { free }))), { free });
  });

  it('writes native forms that msgpackr reads', () => {
    const answer = packr.unpack(transcoder.fromProtobuf('shop.Order', MSGPACK, encoded('shop.Order', FULL)));
    assert.deepEqual(answer.lines[0].blob, Buffer.from('deadbeef', 'hex'));
    assert.equal(answer.lines[0].total, 9007199254740993n);
    assert.equal(answer.lines[0].serial, 2n ** 64n - 1n);
    assert.deepEqual(answer.lines[1].deltas, [-1, 2, -300000]);
    assert.deepEqual(answer.placedAt, new Date('2024-01-31T12:00:00.123Z'));
    assert.deepEqual(answer.parent.placedAt, new Date('1969-12-31T23:59:59.500Z'));
    assert.deepEqual(answer.parent.parent.placedAt, new Date('2600-01-01T00:00:00Z'));
    assert.equal(answer.flags.true, 1);
    assert.equal(answer.bigWrap, -9007199254740995n);
    assert.deepEqual(answer.extra, { '@type': 'type.googleapis.com/shop.Line', blob: Buffer.from([0, 1]), total: 12 });
    assert.deepEqual([answer.color, answer.rating, answer.took, answer.free.c], ['BLUE', 0, '1.500s', 1.25]);
    const natively = new Packr({ useRecords: false, mapsAsObjects: false }).unpack(
      transcoder.fromProtobuf('shop.Order', MSGPACK, encoded('shop.Order', { notes: { '7': 'x' }, flags: { true: '1' } })),
    );
    assert.deepEqual(
      [...natively.get('notes'), ...natively.get('flags')],
      [
        [7, 'x'],
        [true, 1],
      ],
    );
  });

  it('writes and reads numbers, strings and lists of every size', () => {
    const edges = [0, 0x7f, 0x80, 0xff, 0x100, 0xffff, 0x10000, 0x7fffffff, -1, -0x20, -0x21, -0x80, -0x81, -0x8000, -0x8001, -0x80000000];
    const wide = [0xffffffffn, 0x100000000n, -0x80000001n, 2n ** 53n, -(2n ** 53n), 2n ** 63n - 1n, -(2n ** 63n)];
    const sizes = [0, 1, 15, 16, 31, 32, 255, 256, 65_535, 65_536];
    const replyOf = (json: JsonValue) => packr.unpack(transcoder.fromProtobuf('shop.Line', MSGPACK, encoded('shop.Line', json)));
    assert.deepEqual(replyOf({ deltas: edges }).deltas, edges);
    assert.deepEqual(read({ deltas: edges }, 'shop.Line'), { deltas: edges });
    for (const total of wide) {
      assert.equal(BigInt(replyOf({ total: String(total) }).total), total);
      assert.deepEqual(read({ total }, 'shop.Line'), { total: String(total) });
    }
    for (const size of sizes) {
      const line = { sku: 'x'.repeat(size), blob: Buffer.alloc(size, 1).toString('base64'), deltas: Array.from({ length: size }, () => 1) };
      const { sku, blob, deltas } = replyOf(line);
      assert.deepEqual([sku?.length ?? 0, blob?.length ?? 0, deltas?.length ?? 0], [size, size, size]);
      if (size > 0) assert.deepEqual(read({ ...line, blob: Buffer.alloc(size, 1) }, 'shop.Line'), line);
      const notes = Object.fromEntries(Array.from({ length: size }, (_, i) => [i, 'n']));
      assert.equal(
        Object.keys(packr.unpack(transcoder.fromProtobuf('shop.Order', MSGPACK, encoded('shop.Order', { notes }))).notes ?? {}).length,
        size,
      );
    }
  });

  it('reads timestamps with nanoseconds, as Go, C#, Python and Java write them', () => {
    // { placedAt: extension -1 } with 8 and with 12 bytes.
    for (const [hex, placedAt] of [
      ['d7ff72e832e0632f57eb', '2022-09-24T19:18:03.481955Z'],
      ['d7ff0000000400000000', '1970-01-01T00:00:00.000000001Z'],
      ['d7ffee6b27ffffffffff', '2514-05-30T01:53:03.999999999Z'],
      ['c70cff3b9ac9ffffffffffffffffff', '1969-12-31T23:59:59.999999999Z'],
      ['c70cff00000001fffffff1886e0900', '0001-01-01T00:00:00.000000001Z'],
      ['c70cff3b9ac9ff0000003afff4417f', '9999-12-31T23:59:59.999999999Z'],
    ]) {
      const bytes = transcoder.toProtobuf('shop.Order', MSGPACK, Buffer.from(`81a8706c616365644174${hex}`, 'hex'));
      assert.deepEqual(decoded('shop.Order', bytes), { placedAt }, hex);
    }
  });

  it('keeps nanoseconds in both directions, and always writes a timestamp', () => {
    for (const [placedAt, extension] of [
      ['2024-01-31T12:00:00.123456789Z', 'c70cff075bcd150000000065ba3640'],
      ['0001-01-01T00:00:00.000000001Z', 'c70cff00000001fffffff1886e0900'],
      ['9999-12-31T23:59:59.999999999Z', 'c70cff3b9ac9ff0000003afff4417f'],
      ['0001-01-01T00:00:00Z', 'c70cff00000000fffffff1886e0900'],
      ['9999-12-31T23:59:59.500Z', 'c70cff1dcd65000000003afff4417f'],
    ] as const) {
      const bytes = encoded('shop.Order', { placedAt });
      const reply = transcoder.fromProtobuf('shop.Order', MSGPACK, bytes);
      assert.equal(Buffer.from(reply).toString('hex'), `81a8706c616365644174${extension}`, placedAt);
      assert.deepEqual(transcoder.toProtobuf('shop.Order', MSGPACK, reply), bytes);
    }
  });

  it('reports the path of an invalid field', () => {
    assert.equal(msgpackRejection({ lines: [{}, { qty: 'x' }] }), 'lines[1].qty: expected int32, got "x"');
    assert.equal(msgpackRejection({ lines: [{ sku: Buffer.from([1, 2]) }] }), 'lines[0].sku: expected string, got binary data (2 bytes)');
    assert.equal(msgpackRejection({ id: new Date() }), 'id: expected string, got a timestamp');
    assert.equal(msgpackRejection({ free: { a: Buffer.from([1]) } }), 'free.a: expected a JSON value, got binary data (1 bytes)');
    assert.equal(msgpackRejection({ lines: [{ qty: 2n ** 40n }] }), 'lines[0].qty: expected int32, got 1099511627776');
    assert.match(msgpackRejection({ lines: [{ what: 1 }] }), /^lines\[0\]\.what: unknown field; shop\.Line has /);
    assert.match(msgpackRejection(new Map([[1, 2]])), /^1: unknown field/);
    assert.match(msgpackRejection({ __proto__x: 1, constructor: 1 }), /^__proto__x: unknown field/);
    assert.match(msgpackRejection(new Map([['__proto__', 1]])), /^__proto__: unknown field/);
    assert.equal(msgpackRejection({ placedAt: 5 }), 'placedAt: expected text such as "2024-01-31T12:00:00Z", got 5');
  });

  it('rejects invalid input and does not trust length prefixes', () => {
    const broken: [string, RegExp][] = [
      ['c1', /0xc1/],
      ['81', /truncated/],
      ['dfffffffff', /truncated/],
      ['ddffffffff', /truncated/],
      ['c6ffffffff00', /truncated/],
      ['dbffffffff41', /truncated/],
      ['81a26964a1ff', /not valid UTF-8/],
      ['8080', /bytes after/],
      ['82a26964a178a26964a179', /duplicate key "id"/],
      ['81a26964d4721f', /extension type 114/],
      ['81a26964c70dff00000000000000000000000000', /timestamp cannot have 13 bytes/],
      ['81a26964d7ffffffffff00000000', /nanoseconds/],
      ['81a26964c70cff000000000100000000000000', /outside the years/],
      ['81a26964c70cff00000000fffffff1886e08ff', /outside the years/],
      ['82a26964a178d9026964a179', /duplicate key "id"/],
      ['8190c0', /a map key is not a string/],
      ['81c0c0', /a map key is not a string/],
    ];
    for (const [hex, problem] of broken) assert.match(rejection('shop.Order', MSGPACK, Buffer.from(hex, 'hex')), problem, hex);
    assert.match(rejection('shop.Order', MSGPACK, Buffer.alloc(1_000_000, 0x91)), /nested deeper/);
  });

  it('rejects more than 100,000 maps and lists', () => {
    const many = (count: number, token: number): Uint8Array => {
      const bytes = Buffer.alloc(5 + count, token);
      bytes[0] = 0xdd;
      bytes.writeUInt32BE(count, 1);
      return bytes;
    };
    for (const token of [0x80, 0x90]) {
      assert.match(rejection('google.protobuf.Value', MSGPACK, many(100_000, token)), /: more than 100000 maps and lists$/);
      assert.ok(transcoder.toProtobuf('google.protobuf.Value', MSGPACK, many(99_999, token)).length > 99_999);
    }
    assert.ok(transcoder.toProtobuf('shop.Order', MSGPACK, Buffer.concat([Buffer.from('81a56c696e6573', 'hex'), many(99_998, 0x80)])));
  });
});
