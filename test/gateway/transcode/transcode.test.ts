import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { brotliCompressSync, deflateSync, gzipSync } from 'node:zlib';
import { create, type JsonValue, toBinary } from '@bufbuild/protobuf';
import fc from 'fast-check';
import { ProtogateError } from '../../../src/common/errors.ts';
import type { ContentType } from '../../../src/gateway/api/cluster-client.ts';
import { Schemas } from '../../../src/gateway/schemas/schemas.ts';
import { exampleOf } from '../../../src/gateway/transcode/example.ts';
import { Transcoder } from '../../../src/gateway/transcode/transcode.ts';
import { withFolder } from '../schemas/shop.ts';
import {
  bytesOf,
  decoded,
  encoded,
  FULL,
  JSON_TYPE,
  jsonRejection,
  MSGPACK,
  PROTOBUF,
  packr,
  rejection,
  schemas,
  transcoder,
  typeOf,
} from './orders.ts';

describe('transcoding JSON', () => {
  it('accepts the example of each type', () => {
    for (const type of schemas.registry) {
      if (type.kind !== 'message') continue;
      transcoder.toProtobuf(type.typeName, JSON_TYPE, bytesOf(JSON.stringify(exampleOf(type))));
    }
    const { lines } = exampleOf(schemas.message('shop.Order')!) as { lines: { sku: string }[] };
    assert.deepEqual(
      lines.map(({ sku }) => sku),
      ['text'],
    );
  });

  it('converts every form of canonical JSON in both directions', () => {
    const bytes = transcoder.toProtobuf('shop.Order', JSON_TYPE, bytesOf(FULL));
    assert.deepEqual(bytes, encoded('shop.Order', FULL));
    assert.deepEqual(JSON.parse(Buffer.from(transcoder.fromProtobuf('shop.Order', JSON_TYPE, bytes)).toString()), FULL);
  });

  it('accepts proto names, numbers as strings and empty bodies, and omits default values', () => {
    const bytes = transcoder.toProtobuf('shop.Order', JSON_TYPE, bytesOf('{"by_sku":{"k":{"qty":"7","total":8}},"color":1}'));
    assert.deepEqual(decoded('shop.Order', bytes), { bySku: { k: { qty: 7, total: '8' } }, color: 'RED' });
    for (const type of [JSON_TYPE, MSGPACK, PROTOBUF] as const) {
      assert.equal(transcoder.toProtobuf('shop.Order', type, new Uint8Array()).length, 0);
    }
    assert.equal(Buffer.from(transcoder.fromProtobuf('shop.Line', JSON_TYPE, new Uint8Array())).toString(), '{}');
    assert.deepEqual(Buffer.from(transcoder.fromProtobuf('shop.Line', MSGPACK, new Uint8Array())), Buffer.from([0x80]));
  });

  it('ignores the case of field names if configured', () => {
    const transcoder = new Transcoder({ current: schemas }, { fieldNames: 'ignoreCase' });
    const json = {
      Id: 'a',
      Lines: [{ Sku: 'b', QTY: 2 }],
      BySku: { K: { Qty: 1 } },
      BIG_WRAP: '7',
      Free: { Id: 1 },
      Extra: { '@type': 'x/shop.Line', Qty: 3 },
    };
    for (const [form, body] of [
      [JSON_TYPE, bytesOf(json)],
      // Only a field of type Timestamp can have a timestamp.
      [MSGPACK, packr.pack({ ...json, PlacedAt: new Date(0) })],
    ] as const) {
      assert.deepEqual(decoded('shop.Order', transcoder.toProtobuf('shop.Order', form, body)), {
        id: 'a',
        lines: [{ sku: 'b', qty: 2 }],
        bySku: { K: { qty: 1 } },
        bigWrap: '7',
        free: { Id: 1 },
        extra: { '@type': 'x/shop.Line', qty: 3 },
        ...(form === MSGPACK && { placedAt: '1970-01-01T00:00:00Z' }),
      });
    }
    assert.throws(() => transcoder.toProtobuf('shop.Order', JSON_TYPE, bytesOf({ lines: [{ Sku: 'a', SKU: 'b' }] })), {
      code: 'BAD_REQUEST',
      message: 'lines[0].SKU: duplicate field, also given as Sku',
    });
    assert.match(jsonRejection({ Id: 'a' }), /^Id: unknown field/);
    const text = 'syntax = "proto2"; message Twins { optional string id = 1; optional string ID = 2; required string Key = 3; }';
    const twins = withFolder({ 'twins.proto': text }, (folder) => Schemas.load([folder]));
    const bytes = new Transcoder({ current: twins }, { fieldNames: 'ignoreCase' }).toProtobuf(
      'Twins',
      JSON_TYPE,
      bytesOf('{"ID":"b","id":"a","key":"k"}'),
    );
    assert.equal(Buffer.from(bytes).toString('hex'), '0a01611201621a016b');
  });

  it('finds a field only by its exact name if another name differs only in case', () => {
    const text = 'syntax = "proto3"; message Twins { string customer_id = 1; string customerid = 2; }';
    const twins = withFolder({ 'twins.proto': text }, (folder) => Schemas.load([folder]));
    const reader = new Transcoder({ current: twins }, { fieldNames: 'ignoreCase' });
    const read = (json: unknown) => Buffer.from(reader.toProtobuf('Twins', JSON_TYPE, bytesOf(json))).toString('hex');
    assert.throws(() => read({ CustomerId: 'a' }), /CustomerId: unknown field; Twins has customerId, customerid/);
    assert.equal(read({ customerId: 'a', customerid: 'b' }), '0a0161120162');
    assert.equal(read({ Customer_Id: 'a' }), '0a0161');
  });

  it('never ignores the name of an enum value', () => {
    const text = `syntax = "proto3"; enum Status { NEW = 0; PAID = 1; }
      message Bill { string id = 1; Status status = 2; repeated Status past = 3; map<string, Status> parts = 4; }`;
    const bills = withFolder({ 'bill.proto': text }, (folder) => Schemas.load([folder]));
    const lenient = new Transcoder({ current: bills }, { unknownFields: 'ignore' });
    const dotnet = new Transcoder({ current: bills }, { unknownFields: 'ignore', fieldNames: 'ignoreCase' });
    const named = (name: string) => [{ status: name }, { past: ['PAID', name] }, { parts: { a: name } }];
    for (const [form, write] of [
      [JSON_TYPE, bytesOf],
      [MSGPACK, packr.pack],
    ] as const) {
      for (const [index, json] of named('Paid').entries()) {
        assert.throws(() => lenient.toProtobuf('Bill', form, write(json)), {
          textForCaller: /expected .*Status \(NEW, PAID\), got "Paid"/,
        });
        const expected = lenient.toProtobuf('Bill', form, write(named('PAID')[index]));
        assert.deepEqual(dotnet.toProtobuf('Bill', form, write(json)), expected);
      }
      for (const json of named('Sold')) assert.throws(() => dotnet.toProtobuf('Bill', form, write(json)), { textForCaller: /got "Sold"/ });
    }
  });

  it('never ignores all fields of an object', () => {
    const lenient = new Transcoder({ current: schemas }, { unknownFields: 'ignore' });
    const read = (json: unknown, type = 'shop.Order') => decoded(type, lenient.toProtobuf(type, JSON_TYPE, bytesOf(json)));
    assert.deepEqual(read({ id: 'a', lines: [{ qty: 2, discount: 1 }, {}, { discount: null }] }), { id: 'a', lines: [{ qty: 2 }, {}, {}] });
    for (const [json, path] of [
      [{ id: 'a', lines: [{ qty: 1 }, { Sku: 'a', Qty: 2 }] }, 'lines[1]'],
      [{ bySku: { a: { Qty: 2 } } }, 'bySku["a"]'],
      [{ cash: { Cents: 2 } }, 'cash'],
      [{ Id: 'a' }, 'shop.Order'],
    ] as const) {
      assert.throws(
        () => read(json),
        ({ textForCaller }: ProtogateError) => textForCaller.startsWith(`${path}: has only unknown fields; `),
      );
    }
    // Newer programs can send the first field of such a message.
    assert.deepEqual(read({ since: 1 }, 'google.protobuf.Empty'), {});
  });

  it('writes default values and proto names in replies if configured', () => {
    const withDefaults = new Transcoder({ current: schemas }, { answers: { defaultValues: 'keep', fieldNames: 'proto' } });
    const bytes = encoded('shop.Order', { bySku: { k: { ratio: 19.99 } }, placedAt: '2024-01-31T12:00:00Z' });
    const json = JSON.parse(Buffer.from(withDefaults.fromProtobuf('shop.Order', JSON_TYPE, bytes)).toString());
    const { ratio, qty, total, gift, deltas } = json.by_sku.k;
    assert.deepEqual([ratio, qty, total, gift, deltas], [19.99, 0, '0', false, []]);
    assert.deepEqual([json.id, json.lines, json.placed_at], ['', [], '2024-01-31T12:00:00Z']);
    // If a field with explicit presence has no value, the reply does not contain it.
    for (const name of ['rating', 'nick', 'parent', 'cash', 'bySku', 'placedAt']) assert.ok(!(name in json), name);
    const packed = packr.unpack(withDefaults.fromProtobuf('shop.Order', MSGPACK, bytes));
    assert.deepEqual([packed.by_sku.k.total, packed.placed_at], [0, new Date('2024-01-31T12:00:00Z')]);
  });

  it('reports the path of an invalid field', () => {
    const cases: [unknown, string][] = [
      [{ lines: [{}, {}, { qty: 'x' }] }, 'lines[2].qty: expected int32, got "x"'],
      [{ lines: [{ qty: 3000000000 }] }, 'lines[0].qty: expected int32, got 3000000000'],
      [{ lines: [{ qty: 1.5 }] }, 'lines[0].qty: expected int32, got 1.5'],
      [{ parent: { parent: { lines: [{ total: true }] } } }, 'parent.parent.lines[0].total: expected int64, got true'],
      [{ lines: { qty: 1 } }, 'lines: expected an array of shop.Line, got an object'],
      [{ lines: [7] }, 'lines[0]: expected an object (shop.Line), got 7'],
      [{ lines: [{ deltas: [1, 2, 3, 4, 'a', 6] }] }, 'lines[0].deltas[4]: expected sint32, got "a"'],
      [{ lines: [{ colors: ['RED', 'PINK'] }] }, 'lines[0].colors[1]: expected shop.Color (UNKNOWN, RED, ROT, BLUE), got "PINK"'],
      [{ lines: [{ blob: '%%' }] }, 'lines[0].blob: expected bytes (base64), got "%%"'],
      [{ bySku: { 'a b': { qty: 'x' } } }, 'bySku["a b"].qty: expected int32, got "x"'],
      [{ notes: { x: 'y' } }, 'notes["x"]: expected int32 key and string, got "y"'],
      [{ notes: { '1': 2 } }, 'notes["1"]: expected int32 key and string, got 2'],
      [{ placedAt: 'today' }, 'placedAt: expected text such as "2024-01-31T12:00:00Z", got "today"'],
      [{ took: 5 }, 'took: expected text such as "1.5s", got 5'],
      [{ cash: { euro: 1 } }, 'cash.euro: unknown field; money.Amount has currency, cents'],
      [{ card: 'c', cash: {} }, 'cash: only one of card and cash may be set (oneof payment)'],
      [{ extra: { '@type': 'x/no.Such' } }, 'extra: no schema defines the type "x/no.Such"'],
      [{ extra: { '@type': 'x/shop.Line', qty: 'x' } }, 'extra.qty: expected int32, got "x"'],
      [[], 'shop.Order: expected an object (shop.Order), got an array'],
      ['"text"', 'shop.Order: expected an object (shop.Order), got "text"'],
      [
        { id: 'x'.repeat(100), color: `C${'x'.repeat(100)}` },
        `color: expected shop.Color (UNKNOWN, RED, ROT, BLUE), got "C${'x'.repeat(37)}…`,
      ],
    ];
    for (const [json, text] of cases) assert.equal(jsonRejection(json), text);
  });

  it('accepts null for fields of a oneof that are not set', () => {
    const cash = { currency: 'EUR' };
    for (const [json, read] of [
      [{ card: 'c', cash: null }, { card: 'c' }],
      [
        { cash: null, card: 'c', parent: { cash: null, card: 'd' } },
        { card: 'c', parent: { card: 'd' } },
      ],
      [{ card: null, cash }, { cash }],
      // The keys of a Struct are not fields of a oneof.
      [
        { card: 'c', cash: null, free: { fields: { cash: null } } },
        { card: 'c', free: { fields: { cash: null } } },
      ],
    ]) {
      assert.deepEqual(decoded('shop.Order', transcoder.toProtobuf('shop.Order', JSON_TYPE, bytesOf(json))), read);
      assert.deepEqual(decoded('shop.Order', transcoder.toProtobuf('shop.Order', MSGPACK, packr.pack(json))), read);
    }
    assert.match(jsonRejection({ card: 'c', cash: null, lines: [{ qty: 'x' }] }), /^lines\[0\]\.qty: expected int32/);
  });

  it('writes floats with the fewest digits', () => {
    const ratio = 19.99;
    const replyOf = (name: string, json: JsonValue) =>
      JSON.parse(Buffer.from(transcoder.fromProtobuf(name, JSON_TYPE, encoded(name, json))).toString());
    const order = {
      lines: [{ ratio }, { ratio: 1e-45 }, { ratio: 'NaN' }],
      bySku: { a: { ratio: 0.1 } },
      extra: { '@type': 'type.googleapis.com/shop.Line', ratio },
    };
    assert.deepEqual(replyOf('shop.Order', order), order);
    const wrapped = { '@type': 'type.googleapis.com/google.protobuf.FloatValue', value: 16777216 };
    assert.deepEqual(replyOf('google.protobuf.Any', wrapped), wrapped);
  });

  it('writes enums as numbers if configured', () => {
    const numbers = new Transcoder({ current: schemas }, { answers: { enums: 'numbers', defaultValues: 'keep' } });
    const bytes = encoded('shop.Order', { color: 'BLUE', lines: [{ colors: ['RED', 'UNKNOWN'] }], anyValue: null });
    const json = JSON.parse(Buffer.from(numbers.fromProtobuf('shop.Order', JSON_TYPE, bytes)).toString());
    for (const order of [json, packr.unpack(numbers.fromProtobuf('shop.Order', MSGPACK, bytes))])
      assert.deepEqual([order.color, order.lines[0].colors, order.anyValue], [-2, [1, 0], null]);
    assert.equal(JSON.parse(Buffer.from(numbers.fromProtobuf('shop.Order', JSON_TYPE, new Uint8Array())).toString()).color, 0);
  });

  it('names compression and UTF-16 as the likely cause of an unreadable body', () => {
    const text = '{"id":"a"}';
    const compressed = /; it looks compressed: compressed bodies are not supported; switch the compression off$/;
    const utf16 = Buffer.from(text, 'utf16le');
    for (const form of [JSON_TYPE, MSGPACK, PROTOBUF] as const) {
      for (const body of [gzipSync(text), deflateSync(text), Buffer.from('28b52ffd040051', 'hex')])
        assert.match(rejection('shop.Line', form, body), compressed);
    }
    assert.match(rejection('shop.Order', JSON_TYPE, brotliCompressSync(text)), /: it is not UTF-8, or it is compressed$/);
    for (const body of [utf16, Buffer.from(utf16).swap16(), Buffer.from(`\ufeff${text}`, 'utf16le')])
      assert.match(rejection('shop.Order', JSON_TYPE, body), /^the body is not valid JSON: .*; it looks like UTF-16: send UTF-8$/);
    // MessagePack-CSharp with Lz4Block and Lz4BlockArray.
    for (const body of ['c70663d20000000a90', '92d46205c4020a90'])
      assert.match(rejection('shop.Order', MSGPACK, Buffer.from(body, 'hex')), /LZ4 compression of MessagePack-CSharp: compressed bodies/);
  });

  it('adds at most a million default values to a reply', () => {
    const withDefaults = new Transcoder({ current: schemas }, { answers: { defaultValues: 'keep' } });
    const lines = (count: number) => Buffer.alloc(2 * count, '1200', 'hex');
    assert.equal(JSON.parse(Buffer.from(withDefaults.fromProtobuf('shop.Order', JSON_TYPE, lines(1000))).toString()).lines.length, 1000);
    assert.throws(() => withDefaults.fromProtobuf('shop.Order', JSON_TYPE, lines(100_000)), {
      code: 'GRAIN_FAILED',
      message: /more than 1000000 default values/,
    });
  });

  it('reads a message type with the name of an object method', () => {
    const text = 'syntax = "proto3"; message toString { int32 a = 1; }';
    const named = new Transcoder({ current: withFolder({ 'named.proto': text }, (folder) => Schemas.load([folder])) });
    assert.equal(Buffer.from(named.fromProtobuf('toString', JSON_TYPE, Buffer.from('0801', 'hex'))).toString(), '{"a":1}');
  });

  it('does not add fields with the names of object properties', () => {
    const text = 'syntax = "proto3"; message Odd { string constructor = 1; repeated float to_string = 2; string text = 3; }';
    const odd = withFolder({ 'odd.proto': text }, (folder) => Schemas.load([folder]));
    const packed = new Transcoder({ current: odd }).fromProtobuf('Odd', MSGPACK, Buffer.from('1a0161', 'hex'));
    assert.equal(Buffer.from(packed).toString('hex'), '81a474657874a161');
  });

  it('quotes values and map keys only in the text for the caller, not in the message, which is logged', () => {
    for (const body of [
      '{"placedAt":"hush"}',
      '{"bySku":{"hush":{"qty":"x"}}}',
      '{"bySku":{"hush":{},"hush":{}}}',
      '{"free":{"hush":"\\ud800"}}',
      '{"extra":{"@type":"hush"}}',
      '{"id":hush}',
    ]) {
      const rejected = (error: ProtogateError) => error.textForCaller.includes('hush') && !error.message.includes('hush');
      assert.throws(() => transcoder.toProtobuf('shop.Order', JSON_TYPE, bytesOf(body)), rejected, body);
    }
  });

  it('rejects invalid JSON, duplicate keys and prototype keys', () => {
    assert.match(jsonRejection('{"id":'), /^the body is not valid JSON: /);
    assert.match(rejection('shop.Order', JSON_TYPE, Uint8Array.of(0x22, 0xff, 0x22)), /not UTF-8/);
    assert.match(jsonRejection('{"id":"a","id":"b"}'), /duplicate object key "id"/);
    assert.match(jsonRejection('{"__proto__":{"polluted":1}}'), /^__proto__: unknown field/);
    assert.match(jsonRejection('{"constructor":{}}'), /^constructor: unknown field/);
    const bytes = transcoder.toProtobuf('shop.Order', JSON_TYPE, bytesOf('{"bySku":{"__proto__":{"qty":5}},"free":{"__proto__":{"x":1}}}'));
    const answer = Buffer.from(transcoder.fromProtobuf('shop.Order', JSON_TYPE, bytes)).toString();
    assert.equal(answer, '{"bySku":{"__proto__":{"qty":5}},"free":{"__proto__":{"x":1}}}');
    assert.equal(({} as Record<string, unknown>)['x'], undefined);
  });

  it('keeps all digits of unquoted 64-bit integers', () => {
    for (const text of [
      '{"lines":[{},{"total":9007199254740993}]}',
      '{"lines":[{"total":-9007199254740993}]}',
      '{"lines":[{"serial": 18446744073709549567}]}',
      '{"lines":[{"marks":[1,\n9007199254740993]}]}',
      '{"by_sku":{"a":{"total":9007199254740993}}}',
      '{"flags":{"true":9007199254740993}}',
      '{"cash":{"cents":9007199254740993}}',
      '{"extra":{"@type":"type.googleapis.com/shop.Line","total":9007199254740993}}',
      '{"extra":{"@type":"type.googleapis.com/google.protobuf.Int64Value","value":9007199254740993}}',
      '{"parent":{"parent":{"bigWrap":9007199254740993}}}',
    ]) {
      const quoted = JSON.parse(text.replace(/-?\d{16,}/, '"$&"'));
      assert.deepEqual(transcoder.toProtobuf('shop.Order', JSON_TYPE, bytesOf(text)), encoded('shop.Order', quoted), text);
    }
    const alone = transcoder.toProtobuf('google.protobuf.Int64Value', JSON_TYPE, bytesOf('9007199254740993'));
    assert.equal(decoded('google.protobuf.Int64Value', alone), '9007199254740993');
    assert.equal(
      jsonRejection('{"lines":[{"serial":18446744073709551616}]}'),
      'lines[0].serial: expected uint64, got 18446744073709551616',
    );
    const line = (text: string) => decoded('shop.Line', transcoder.toProtobuf('shop.Line', JSON_TYPE, bytesOf(text)));
    for (const total of ['9007199254740991', '-9007199254740991', '9e15']) {
      assert.deepEqual(line(`{"total":${total}}`), { total: String(Number(total)) });
    }
    for (const total of ['9007199254740993', '-9223372036854775808', '9223372036854775807']) {
      assert.deepEqual(line(`{"total":"${total}","sku":"9007199254740993"}`), { total, sku: '9007199254740993' });
    }
    // `weight` is a double, so it loses these digits in every format.
    assert.deepEqual(line('{"weight":9007199254740993,"qty":1e3}'), { weight: 9007199254740992, qty: 1000 });
  });

  it('rejects dates that do not exist', () => {
    for (const date of ['2023-02-29T00:00:00Z', '2024-02-30T12:00:00.5+02:00', '2024-06-31T00:00:00Z', '2024-01-31T24:00:00Z'])
      assert.equal(jsonRejection({ parent: { placedAt: date } }), `parent.placedAt: ${date} is not a valid date`);
    for (const date of ['2024-02-29T23:59:59Z', '2024-12-31T00:00:00Z'])
      assert.deepEqual(decoded('shop.Order', transcoder.toProtobuf('shop.Order', JSON_TYPE, bytesOf({ placedAt: date }))), {
        placedAt: date,
      });
    // Only a Timestamp is a date.
    transcoder.toProtobuf('shop.Order', JSON_TYPE, bytesOf({ id: '2023-02-29T00:00:00Z', free: { day: '2023-02-29T00:00:00Z' } }));
  });

  it('rejects numbers that become infinite and lone surrogates', () => {
    const infinite = 'number is too large for a double';
    const loneSurrogate = 'text contains a lone surrogate';
    const cases: [string, string][] = [
      ['{"free":{"a":{"b":[1,1e999]}}}', `free.a.b[1]: ${infinite}`],
      ['{"anyValue":-1E999}', `anyValue: ${infinite}`],
      [`{"anyValue":[1${'0'.repeat(400)}]}`, `anyValue[0]: ${infinite}`],
      ['{"extra":{"@type":"x/google.protobuf.ListValue","value":[1e999]}}', `extra.value[0]: ${infinite}`],
      ['{"free":{"a":"\\ud800"}}', `free.a: ${loneSurrogate}`],
      ['{"free":{"\\uDC00":1}}', `free["\\udc00"]: ${loneSurrogate}`],
      ['{"anyValue":["\\ude00\\ud83d"]}', `anyValue[0]: ${loneSurrogate}`],
      // An escaped backslash, then a lone surrogate.
      ['{"free":{"a":"\\\\ud83d\\ude00"}}', `free.a: ${loneSurrogate}`],
      ['{"free":{"a":"\\ud83d\\ud83d\\ude00"}}', `free.a: ${loneSurrogate}`],
      ['{"id":"\\ud800"}', 'id: expected string, got "\\ud800"'],
      ['{"nick":"\\udfff"}', 'nick: expected string, got "\\udfff"'],
      ['{"lines":[{},{"sku":"\\ud800"}]}', 'lines[1].sku: expected string, got "\\ud800"'],
      ['{"notes":{"1":"\\ud800"}}', 'notes["1"]: expected int32 key and string, got "\\ud800"'],
      ['{"bySku":{"\\ud800":{}}}', 'bySku["\\ud800"]: expected string key and shop.Line, got an object'],
    ];
    for (const [text, problem] of cases) assert.equal(jsonRejection(text), problem);
    assert.match(rejection('legacy.Row', JSON_TYPE, bytesOf('{"key":"k","[legacy.tag]":"\\ud800"}')), /^\[legacy\.tag\]: /);
    const free = (text: string) => decoded('shop.Order', transcoder.toProtobuf('shop.Order', JSON_TYPE, bytesOf(text)));
    assert.deepEqual(free('{"id":"\\ud83d\\ude00 \\ufffd \\\\ud800","free":{"a":1e308}}'), {
      id: '😀 \ufffd \\ud800',
      free: { a: 1e308 },
    });
  });

  it('rejects bodies with more than 100 levels, even with 50,000 levels', () => {
    const nested = (levels: number): string => `${'{"parent":'.repeat(levels - 1)}{}${'}'.repeat(levels - 1)}`;
    assert.ok(transcoder.toProtobuf('shop.Order', JSON_TYPE, bytesOf(nested(100))));
    assert.match(jsonRejection(nested(101)), /nested deeper than 100 levels$/);
    assert.match(jsonRejection(nested(50_000)), /nested deeper than 100 levels$/);
    assert.match(
      jsonRejection(`{"free":{"a":${'['.repeat(50_000)}${']'.repeat(50_000)}}}`),
      /^free\.a\[0\].*: nested deeper than 100 levels$/,
    );
  });

  it('counts the levels of the protobuf that a Struct, a list or an Any is converted to', () => {
    const peersRefuse = /^peers would reject the body: \S+( value)?: nested deeper than 100 levels/;
    const structs = (levels: number): JsonValue => (levels === 0 ? 1 : { a: structs(levels - 1) });
    const lists = (levels: number): JsonValue => (levels === 0 ? 1 : [lists(levels - 1)]);
    const deep: [JsonValue, JsonValue][] = [
      // Levels: one for Order, one for Struct, three for each level of the Struct except the last, which has two.
      [{ free: structs(33) }, { free: structs(34) }],
      [{ anyValue: lists(49) }, { anyValue: lists(50) }],
      [{ anyValue: structs(32) }, { anyValue: structs(33) }],
      [
        { extra: { '@type': 'x/google.protobuf.Struct', value: structs(33) } },
        { extra: { '@type': 'x/google.protobuf.Struct', value: structs(34) } },
      ],
    ];
    for (const [accepted, tooDeep] of deep) {
      for (const [form, write] of [
        [JSON_TYPE, bytesOf],
        [MSGPACK, (value: JsonValue) => packr.pack(value)],
      ] as const) {
        const bytes = transcoder.toProtobuf('shop.Order', form, write(accepted));
        // The check of protobuf bodies accepts it too.
        assert.equal(transcoder.toProtobuf('shop.Order', PROTOBUF, bytes), bytes);
        assert.match(rejection('shop.Order', form, write(tooDeep)), peersRefuse);
      }
    }
    for (let levels = 34; levels < 99; levels++) assert.match(jsonRejection({ free: structs(levels) }), peersRefuse);
  });

  it('reports an error at the end of a large body', () => {
    const lines = Array.from({ length: 20_000 }, (_, i) => ({ sku: `s${i}`, qty: i }));
    assert.match(jsonRejection({ lines: [...lines, { qty: 'x' }] }), /^lines\[20000\]\.qty/);
    const numbers = Array.from({ length: 200_000 }, (_, i) => i);
    assert.match(jsonRejection({ deltas: [...numbers, 'x'] }, 'shop.Line'), /^deltas\[200000\]/);
  });

  it('fails if a reply does not match its type', () => {
    const failing = (name: string, bytes: Uint8Array) => () => transcoder.fromProtobuf(name, JSON_TYPE, bytes);
    assert.throws(failing('shop.Line', Uint8Array.of(0x0a, 0x05)), {
      code: 'GRAIN_FAILED',
      message: /cannot convert the reply \(shop\.Line\)/,
    });
    assert.throws(failing('no.Such', new Uint8Array()), { code: 'GRAIN_FAILED', message: /no schema defines/ });
    const unknownAny = toBinary(
      typeOf('shop.Order'),
      create(typeOf('shop.Order'), { extra: { typeUrl: 'x/no.Such' } } as Record<string, unknown>),
    );
    assert.throws(failing('shop.Order', unknownAny), { code: 'GRAIN_FAILED', message: /no\.Such/ });
    assert.throws(() => transcoder.toProtobuf('no.Such', PROTOBUF, new Uint8Array()), { code: 'BAD_REQUEST', message: /no\.Such/ });
  });

  it('merges the parts of a reply as Go does, or fails', () => {
    const reply = (...parts: JsonValue[]) =>
      String(transcoder.fromProtobuf('shop.Order', JSON_TYPE, Buffer.concat(parts.map((part) => encoded('shop.Order', part)))));
    assert.equal(reply({ parent: { id: 'a', card: 'c' } }, { parent: { cash: {} } }), '{"parent":{"id":"a","cash":{}}}');
    assert.throws(() => reply({ took: '0.5s' }, { took: '1s' }), /took has several parts of a google\.protobuf\.Duration/);
  });

  it('does not drop the content of an Any without a type, or change the paths of a field mask', () => {
    const reply = (name: string, hex: string) => () => transcoder.fromProtobuf(name, JSON_TYPE, Buffer.from(hex, 'hex'));
    assert.throws(reply('google.protobuf.Any', '12020801'), /has content, but no type/);
    assert.throws(reply('google.protobuf.FieldMask', '0a03612c62'), /the path a,b of a field mask/);
    assert.match(
      jsonRejection({ extra: { '@type': 'shop.Line' } }),
      /^extra: expected "@type" such as "type\.googleapis\.com\/shop\.Line"/,
    );
    const empty = { '@type': 'x/google.protobuf.Empty' };
    const bytes = transcoder.toProtobuf('google.protobuf.Any', JSON_TYPE, bytesOf({ value: {}, ...empty }));
    assert.deepEqual(decoded('google.protobuf.Any', bytes), empty);
  });

  it('passes on a .NET record, which is JSON already, and refuses to convert it', () => {
    const name = 'Shop.Receipt, Shop, Version=1.0.0.0, Culture=neutral, PublicKeyToken=null';
    const reply = (type: ContentType, body: string | Uint8Array, serializerId = 1) =>
      transcoder.fromProtobuf(name, type, Buffer.from(body as string), serializerId);
    const json = '{"Id":7,"Text":"\\u00E9"}';
    assert.equal(Buffer.from(reply(JSON_TYPE, json)).toString(), json);
    for (const type of [PROTOBUF, MSGPACK] as const) {
      assert.throws(() => reply(type, json), {
        code: 'GRAIN_FAILED',
        message: `cannot convert to ${type}: Shop.Receipt, Shop is a .NET record without a protobuf schema; accept application/json, or define the type in a .proto file`,
      });
    }
    for (const invalid of ['', '{"Id":', Uint8Array.of(0x22, 0xff, 0x22)]) {
      assert.throws(() => reply(JSON_TYPE, invalid), {
        code: 'GRAIN_FAILED',
        textForCaller: /^Shop\.Receipt, Shop .* not valid JSON: /,
      });
    }
    assert.throws(() => reply(JSON_TYPE, json, 2), {
      code: 'GRAIN_FAILED',
      message: /\(serializer 2\); define the type in a \.proto file$/,
    });
  });

  it('rejects bodies without the required fields of proto2', () => {
    assert.match(jsonRejection({ value: 1 }, 'legacy.Row'), /^legacy\.Row: .*key/);
    for (const type of [JSON_TYPE, MSGPACK, PROTOBUF] as const) {
      assert.match(rejection('legacy.Row', type, new Uint8Array()), /legacy\.Row: required field 1 is missing/);
    }
    assert.ok(transcoder.toProtobuf('legacy.Row', JSON_TYPE, bytesOf({ key: 'k', cell: [{ text: 't' }], '[legacy.tag]': 'x' })));
    assert.match(jsonRejection({ key: 'k', '[legacy.tug]': 'x' }, 'legacy.Row'), /^\[legacy\.tug\]: unknown field/);
  });

  it('accepts null as a map value', () => {
    const proto =
      'syntax = "proto3"; import "google/protobuf/struct.proto"; message Free { map<string, google.protobuf.Value> values = 1; }';
    const free = new Transcoder({ current: withFolder({ 'free.proto': proto }, (folder) => Schemas.load([folder])) });
    const json = '{"values":{"a":null,"b":1}}';
    const answer = free.fromProtobuf('Free', JSON_TYPE, free.toProtobuf('Free', JSON_TYPE, bytesOf(json)));
    assert.equal(Buffer.from(answer).toString(), json);
  });
});

describe('transcoding random orders', () => {
  const text = fc.string({ unit: 'binary' });
  const double = fc.double({ noNaN: true, noDefaultInfinity: true });
  const int64 = fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }).map(String);
  const line = fc.record(
    {
      sku: text,
      qty: fc.integer({ min: -(2 ** 31), max: 2 ** 31 - 1 }),
      total: int64,
      serial: fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }).map(String),
      weight: fc.oneof(double, fc.constantFrom('NaN', 'Infinity', '-Infinity')),
      gift: fc.boolean(),
      blob: fc.uint8Array({ maxLength: 300 }).map((bytes) => Buffer.from(bytes).toString('base64')),
      deltas: fc.array(fc.integer({ min: -(2 ** 31), max: 2 ** 31 - 1 }), { maxLength: 20 }),
      colors: fc.array(fc.constantFrom('RED', 'BLUE', 'UNKNOWN')),
    },
    { requiredKeys: [] },
  );
  const order = fc.record(
    {
      id: text,
      lines: fc.array(line, { maxLength: 4 }),
      bySku: fc.dictionary(fc.oneof(text, fc.constantFrom('__proto__', 'constructor', 'toString')), line, { maxKeys: 4 }),
      notes: fc.dictionary(fc.integer({ min: -1000, max: 100_000 }).map(String), text, { maxKeys: 20 }),
      placedAt: fc
        .date({ min: new Date('0001-01-02'), max: new Date('9999-12-30'), noInvalidDate: true })
        .map((date) => date.toISOString()),
      rating: fc.integer({ min: -5, max: 5 }),
      extra: line.map((value) => ({ '@type': 'type.googleapis.com/shop.Line', ...value })),
      seal: fc.uint8Array().map((bytes) => Buffer.from(bytes).toString('base64')),
      free: fc.dictionary(text, fc.oneof(text, fc.boolean(), double, fc.constant(null))),
    },
    { requiredKeys: [] },
  );

  it('returns the same bytes after a round trip through each format', () => {
    fc.assert(
      fc.property(order, (json) => {
        const bytes = encoded('shop.Order', json as JsonValue);
        for (const form of [JSON_TYPE, MSGPACK, PROTOBUF] as const) {
          const body = transcoder.fromProtobuf('shop.Order', form, bytes);
          assert.deepEqual(Buffer.from(transcoder.toProtobuf('shop.Order', form, body)), Buffer.from(bytes), form);
        }
      }),
      { numRuns: 300, examples: [[{ extra: { '@type': 'type.googleapis.com/shop.Line' } }]] },
    );
  });

  it('converts any bytes or throws BAD_REQUEST', () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 60 }), fc.constantFrom(JSON_TYPE, MSGPACK, PROTOBUF), (bytes, form) => {
        try {
          transcoder.toProtobuf('shop.Order', form as ContentType, bytes);
        } catch (error) {
          assert.ok(error instanceof ProtogateError && error.code === 'BAD_REQUEST', String(error));
        }
      }),
      { numRuns: 3000 },
    );
    fc.assert(
      fc.property(fc.json(), (text) => {
        assert.match(jsonRejection(text.startsWith('{}') ? '[]' : text), /./);
      }),
      { numRuns: 500 },
    );
  });
});
