import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { fromBinary, fromJsonString, toBinary } from '@bufbuild/protobuf';
import fc from 'fast-check';
import { Packr } from 'msgpackr';
import { ProtogateError } from '../../../src/common/errors.ts';
import type { ContentType } from '../../../src/gateway/api/cluster-client.ts';
import { Schemas } from '../../../src/gateway/schemas/schemas.ts';
import { Transcoder } from '../../../src/gateway/transcode/transcode.ts';
import { ALL_FILES, withFolder } from '../schemas/shop.ts';

/** Total number of bodies. */
const RUNS = Number(process.env['FUZZ_RUNS'] ?? 2000);

const JSON_TYPE = 'application/json';
const MSGPACK = 'application/msgpack';
const PROTOBUF = 'application/protobuf';
const FORMS = [JSON_TYPE, MSGPACK, PROTOBUF] as const;

const schemas = withFolder(ALL_FILES, (folder) => Schemas.load([folder]));
const strict = new Transcoder({ current: schemas });
const lenient = new Transcoder({ current: schemas }, { unknownFields: 'ignore' });
const packr = new Packr({ useRecords: false, variableMapSize: true, int64AsType: 'bigint', mapsAsObjects: true });

/** An order with a value in every field, as JSON. */
const ORDER = {
  id: 'o-1 ✓😀',
  lines: [
    { sku: 'a', qty: -3, total: '9007199254740993', serial: 18, weight: 1.5e3, ratio: 'NaN', gift: true, blob: '3q2+7w==' },
    { deltas: [-1, 300000], marks: ['1'], colors: ['RED', -2] },
  ],
  bySku: { a: { qty: 1 }, constructor: {} },
  notes: { '-5': 'five' },
  flags: { true: '1' },
  cash: { currency: 'EUR', cents: '-129' },
  rating: 0,
  placedAt: '2024-01-31T12:00:00.123456789Z',
  took: '1.500s',
  extra: { '@type': 'type.googleapis.com/shop.Line', blob: 'AAE=', total: '12' },
  free: { a: [1, 'x', null, { b: true }], c: 1.25 },
  nick: 'n',
  mask: 'id,bySku',
  parent: { id: 'p', parent: {} },
  seal: 'AQI=',
  anyValue: [1, [2]],
  bigWrap: '-9007199254740995',
};
type Seed = readonly [type: string, body: Uint8Array];
const row = { key: 'k', cell: [{ text: 't' }] };
const jsonSeeds: Seed[] = (
  [
    ['shop.Order', ORDER],
    ['shop.Line', ORDER.lines[0]],
    ['legacy.Row', { ...row, '[legacy.tag]': 'x' }],
    ['google.protobuf.Struct', ORDER.free],
    ['google.protobuf.Value', ORDER.anyValue],
    ['google.protobuf.Any', ORDER.extra],
  ] as const
).map(([type, json]) => [type, Buffer.from(JSON.stringify(json))]);
const SEEDS: Readonly<Record<ContentType, readonly Seed[]>> = {
  [JSON_TYPE]: jsonSeeds,
  [MSGPACK]: [
    ...jsonSeeds.map(([type, text]): Seed => [type, packr.pack(type === 'legacy.Row' ? row : JSON.parse(text.toString()))]),
    ['shop.Order', packr.pack({ placedAt: new Date(0), seal: Buffer.from([1]), bigWrap: 5n, notes: new Map([[1, 'n']]) })],
  ],
  [PROTOBUF]: jsonSeeds.map(([type, text]) => [type, strict.toProtobuf(type, JSON_TYPE, text)]),
};

const parseParts = (text: string, encoding: BufferEncoding): readonly Buffer[] =>
  text.split(' ').map((part) => Buffer.from(part, encoding));
/** Parts that have caused errors in parsers. They are inserted at random positions. */
const TRICKY_PARTS: Readonly<Record<ContentType, readonly Buffer[]>> = {
  [JSON_TYPE]: parseParts(
    String.raw`1e999 -1E400 9007199254740993 18446744073709551615 -0 1.5 null {} [] "" "NaN" "\ud800" "\udc00x" \ud83d \\ {"a": [ ] } ,
      "__proto__":{"polluted":1}, "constructor":{"prototype":{"polluted":1}}, "id":1, "@type":"x/google.protobuf.Struct",`,
    'utf8',
  ),
  [MSGPACK]: parseParts(
    '80 90 91 81a161 c0 c1 a95f5f70726f746f5f5f81a8706f6c6c7574656401 cfffffffffffffffff cb7ff0000000000000 d6ff00000000 d47201 dfffffffff ddffffffff c403000102 a3eda080',
    'hex',
  ),
  [PROTOBUF]: parseParts('00 0b 0c 8201 6a00 ffffffffffffffffff01 ffffffff0f 0a02c328 920100', 'hex'),
};

/** Edits that replace a random part of a body. */
function edits(form: ContentType): fc.Arbitrary<(body: Buffer) => Buffer> {
  const place = fc.double({ min: 0, max: 1, noNaN: true });
  const bytes = fc.oneof(
    fc.constantFrom(...TRICKY_PARTS[form]),
    fc.uint8Array({ maxLength: 2 }).map((some) => Buffer.from(some)),
  );
  const what = fc.record({
    from: place,
    to: place,
    removed: fc.constantFrom('none', 'one', 'value', 'stretch'),
    inserted: fc.oneof({ weight: 4, arbitrary: fc.constant('bytes') }, { weight: 1, arbitrary: fc.constantFrom('many', 'copy') }),
    bytes,
    times: fc.nat(3000),
  });
  return what.map(({ from, to, removed, inserted, bytes, times }) => (body) => {
    const at = (share: number): number => Math.floor(share * body.length);
    // 'value' removes a JSON value up to the next comma.
    const start = removed === 'value' ? body.indexOf(':', at(from)) + 1 : at(from);
    const end = { none: start, one: start + 1, value: body.indexOf(',', start), stretch: at(to) }[removed];
    const between = { bytes, many: Buffer.alloc(bytes.length * times, bytes), copy: body.subarray(at(from), at(to)) }[inserted] ?? bytes;
    return Buffer.concat([body.subarray(0, start), between, body.subarray(Math.max(start, end))]);
  });
}

const writeTree: Readonly<Record<ContentType, (tree: unknown) => Uint8Array>> = {
  [JSON_TYPE]: (tree) => Buffer.from(JSON.stringify(tree)),
  [MSGPACK]: (tree) => packr.pack(tree),
  [PROTOBUF]: (tree) => strict.toProtobuf('google.protobuf.Value', JSON_TYPE, Buffer.from(JSON.stringify(tree))),
};

/** Prefix and suffix that nest a value one level deeper. */
const WRAPPERS: Readonly<Record<ContentType, readonly (readonly [before: string, after: string])[]>> = {
  [JSON_TYPE]: [
    ['[', ']'],
    ['{"a":', '}'],
    ['{"parent":', '}'],
  ],
  [MSGPACK]: [
    ['\x91', ''],
    ['\x81\xa1a', ''],
    ['\x81\xa6parent', ''],
  ],
  // An unknown group.
  [PROTOBUF]: [['\xab\x3f', '\xac\x3f']],
};

function nested(form: ContentType): fc.Arbitrary<Seed> {
  const type = fc.constantFrom('shop.Order', 'google.protobuf.Value');
  return fc
    .tuple(type, fc.constantFrom(...WRAPPERS[form]), fc.nat(120), fc.constantFrom(...TRICKY_PARTS[form]))
    .map(
      ([type, [before, after], levels, core]): Seed => [
        type,
        Buffer.concat([Buffer.from(before.repeat(levels), 'latin1'), core, Buffer.from(after.repeat(levels), 'latin1')]),
      ],
    );
}

function bodies(form: ContentType): fc.Arbitrary<Seed> {
  const seed = fc.constantFrom(...SEEDS[form]);
  return fc.oneof(
    { weight: 1, arbitrary: fc.tuple(seed, fc.uint8Array({ maxLength: 60 })).map(([[type], body]): Seed => [type, body]) },
    {
      weight: 1,
      arbitrary: fc
        .tuple(seed, fc.array(fc.constantFrom(...TRICKY_PARTS[form]), { maxLength: 12 }))
        .map(([[type], parts]): Seed => [type, Buffer.concat(parts)]),
    },
    { weight: 1, arbitrary: nested(form) },
    { weight: 2, arbitrary: fc.jsonValue({ maxDepth: 20 }).map((tree): Seed => ['google.protobuf.Value', writeTree[form](tree)]) },
    {
      weight: 6,
      arbitrary: fc
        .tuple(seed, fc.array(edits(form), { minLength: 1, maxLength: 2 }))
        .map(([[type, body], all]): Seed => [type, all.reduce<Buffer>((edited, edit) => edit(edited), Buffer.from(body))]),
    },
  );
}

/** Returns the result of `call`, or undefined if it fails with the given code. */
function unlessRejected<T>(code: string, call: () => T): T | undefined {
  try {
    return call();
  } catch (error) {
    assert.ok(error instanceof ProtogateError && error.code === code, error instanceof Error ? error.stack : String(error));
    return undefined;
  }
}

/** If @bufbuild/protobuf accepts the body, it must convert the body to the same bytes. */
function assertMatchesLibrary(type: string, body: Uint8Array, bytes: Uint8Array): void {
  const desc = schemas.message(type) ?? assert.fail(type);
  // The library replaces the domain of a type URL, and rounds long numbers. test/soak/protobuf compares these with Go.
  if (/"@type":"(?!type\.googleapis\.com\/[\w.]+")|[:,[]\s*-?[\d.]{16}/.test(Buffer.from(body).toString())) return;
  let expected: Uint8Array;
  try {
    expected = toBinary(
      desc,
      fromJsonString(desc, Buffer.from(body).toString(), { registry: schemas.registry, ignoreUnknownFields: true }),
    );
  } catch {
    // The library rejects null for a field of a oneof if another field of that oneof has a value.
    return;
  }
  assert.deepEqual(Buffer.from(bytes), Buffer.from(expected));
}

/** Bodies are compared as JSON objects, because the bytes can differ in the order of map entries. */
const jsonOf = (type: string, bytes: Uint8Array): unknown =>
  JSON.parse(Buffer.from(strict.fromProtobuf(type, JSON_TYPE, bytes)).toString());

describe('transcoding random bodies', () => {
  for (const form of FORMS) {
    it(`${form}: converts a body or fails with BAD_REQUEST, and peers can read the converted bodies`, () => {
      let accepted = 0;
      const runs = Math.ceil(RUNS / FORMS.length);
      fc.assert(
        fc.property(bodies(form), fc.boolean(), ([type, body], isLenient) => {
          const transcoder = isLenient ? lenient : strict;
          const bytes = unlessRejected('BAD_REQUEST', () => transcoder.toProtobuf(type, form, body));
          if (bytes === undefined) return;
          accepted++;
          if (form === JSON_TYPE && body.length > 0) assertMatchesLibrary(type, body, bytes);
          assert.ok(bytes.length <= 16 * body.length + 100, `${body.length} bytes became ${bytes.length}`);
          // Lone surrogates are rejected, not replaced: if the body has no U+FFFD, the result has none.
          if (form === JSON_TYPE && !/\ufffd|\\ufffd/i.test(Buffer.from(body).toString()))
            assert.ok(!Buffer.from(bytes).includes('\ufffd'));
          // Peers accept the nesting depth, the UTF-8 and the wire types of the result.
          transcoder.toProtobuf(type, PROTOBUF, bytes);
          fromBinary(schemas.message(type) ?? assert.fail(type), bytes);
          for (const answer of FORMS) {
            // Some protobuf values cannot be written as JSON or MessagePack: an Any of an unknown type, and an empty Value (its body is empty).
            if (form === PROTOBUF || body.length === 0) unlessRejected('GRAIN_FAILED', () => transcoder.fromProtobuf(type, answer, bytes));
            else
              assert.deepEqual(
                jsonOf(type, transcoder.toProtobuf(type, answer, transcoder.fromProtobuf(type, answer, bytes))),
                jsonOf(type, bytes),
              );
          }
        }),
        { numRuns: runs },
      );
      assert.ok(accepted > runs / 100, `${accepted} of ${runs} bodies were accepted`);
      assert.equal(({} as Record<string, unknown>)['polluted'], undefined);
    });
  }
});
