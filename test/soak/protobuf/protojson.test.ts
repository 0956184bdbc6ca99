// Compares the transcoder with Google's Go library, for generated texts and bytes.
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { describe, it, type TestContext } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { create, toBinary } from '@bufbuild/protobuf';
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import fc from 'fast-check';
import { readSources } from '../../../src/codegen/sources.ts';
import { ProtogateError } from '../../../src/common/errors.ts';
import { WELL_KNOWN_FILES } from '../../../src/gateway/schemas/built-in-files.ts';
import { inCheckout } from '../../../src/kit/testkit/programs.ts';
import { EVERYTHING, PROTO, transcoder, VECTORS } from '../../gateway/transcode/values.ts';

const RUNS = Number(process.env['FUZZ_RUNS'] ?? 200_000);
/** Fixed, so that a rare quirk of Go does not fail a release. Try other values after a change. */
const seed = Number(process.env['TEST_SEED'] ?? 1);
const env = { ...process.env, PATH: `${process.env['PATH']}:/usr/local/go/bin`, GOTOOLCHAIN: 'local' };
const skip =
  process.env['SOAK_SECONDS'] === undefined
    ? 'only in npm run soak'
    : spawnSync('go', ['version'], { env }).status !== 0 && 'Go is not installed';

const base64 = (bytes: Uint8Array | string) => Buffer.from(bytes as string).toString('base64');

/** Returns each message as JSON, or `!` and the error. */
function askGo(form: 'json' | 'protobuf', inputs: readonly (Uint8Array | string)[]): string[] {
  const set = create(FileDescriptorSetSchema, { file: [...WELL_KNOWN_FILES, ...readSources([PROTO], []).files] });
  // Go refuses our comments, because they have no positions.
  for (const file of set.file) delete file.sourceCodeInfo;
  const input = [base64(toBinary(FileDescriptorSetSchema, set)), ...inputs.map((each) => `${EVERYTHING} ${form} ${base64(each)}`)];
  const cwd = inCheckout('test/soak/protobuf/protojson');
  return execFileSync('go', ['run', '-buildvcs=false', '.'], { cwd, env, input: input.join('\n'), maxBuffer: 2 ** 29 })
    .toString()
    .split('\n');
}

function attempt<T>(convert: () => T): T | ProtogateError {
  try {
    return convert();
  } catch (error) {
    assert.ok(error instanceof ProtogateError, String(error));
    return error;
  }
}

const encode = (text: string) => attempt(() => transcoder.toProtobuf(EVERYTHING, 'application/json', Buffer.from(text)));
const decode = (bytes: Uint8Array) => attempt(() => Buffer.from(transcoder.fromProtobuf(EVERYTHING, 'application/json', bytes)).toString());
const isRefused = (result: unknown) => result instanceof Error || String(result).startsWith('!');

function agree(ours: string | Error, go: string): boolean {
  if (isRefused(ours) || isRefused(go)) return isRefused(ours) && isRefused(go);
  return isDeepStrictEqual(JSON.parse(ours as string), JSON.parse(go));
}

interface Difference {
  readonly input: string;
  readonly ours: string | Error;
  readonly go: string;
}

type Reasons = Readonly<Record<string, (difference: Difference) => boolean>>;

const weRefuse = (pattern: RegExp) => (each: Difference) => each.ours instanceof Error && pattern.test(each.input);
const weSay = (pattern: RegExp) => (each: Difference) => each.ours instanceof Error && pattern.test(each.ours.message);

const TEXT_REASONS: Reasons = {
  'Go ignores the text after a number: "1,5" is 1': weRefuse(/^\{"\w+":"-?\d+(\.\d+)?([eE][+-]?\d*)?[^\w.+-]/),
  'Go reads a number that ends with "e"': weRefuse(/^\{"\w+":\s*-?[\d.]+[eE]\s*\}/),
  'Go reads ".s" as 0': weRefuse(/"duration":"[+-]?\.s"/),
  'Go reads offsets of 24 hours or 60 minutes': weRefuse(/"timestamp":".*[+-](24:\d\d|\d\d:60)"/),
  'Go drops the digits after the nanoseconds if they follow a comma': weRefuse(/"timestamp":".*,\d{10}/),
  'C# and Java do not recognize a type URL without a slash': weRefuse(/"@type":"[^/"]*"/),
  'an integer has at most 100 characters (docs/LIMITS.md)': weRefuse(/[\d.eE+-]{101}/),
  'Go counts the zeros after the point as digits of an integer': ({ input, go }) => /0\.0+\d+[eE]/.test(input) && isRefused(go),
};

/** Rounds the fields of the type `float`. */
function withFloats(text: string): unknown {
  const round = (_: string, value: unknown) => (typeof value === 'number' ? Math.fround(value) : value);
  return JSON.parse(text, (key, value) => (/^(float|bySint32)/.test(key) ? JSON.parse(JSON.stringify(value), round) : value));
}

const BYTES_REASONS: Reasons = {
  'Go takes a field with another wire type for an unknown field, so its value is lost': weSay(/expected wire type/),
  // The tags of the fields 501 to 506, twice.
  'Go merges the parts of a type with a special JSON form': (each) => weSay(/several parts/)(each) || weRefuse(/([a-d][2a]1f).*\1/)(each),
  'Go writes the same float with another last digit': ({ ours, go }) =>
    !isRefused(ours) && !isRefused(go) && isDeepStrictEqual(withFloats(ours as string), withFloats(go)),
};

function assertExplained(t: TestContext, all: readonly Difference[], reasons: Reasons): void {
  const counts = new Map<string, number>();
  const unexplained: string[] = [];
  for (const each of all) {
    const same = isRefused(each.go) ? 'both refuse' : 'same value';
    const reason = agree(each.ours, each.go) ? same : Object.keys(reasons).find((name) => reasons[name]!(each));
    if (reason === undefined) unexplained.push(`${each.input} | we: ${each.ours} | Go: ${each.go}`);
    else counts.set(reason, (counts.get(reason) ?? 0) + 1);
  }
  for (const [reason, count] of counts) t.diagnostic(`${count}: ${reason}`);
  const shortest = unexplained.sort((a, b) => a.length - b.length).slice(0, 30);
  assert.equal(unexplained.length, 0, `${unexplained.length} differences with TEST_SEED=${seed}:\n${shortest.join('\n')}`);
  assert.ok((counts.get('same value') ?? 0) > all.length / 10);
}

const oneOf = (text: string) => fc.constantFrom(...text.split('|'));
const joined = (...parts: fc.Arbitrary<string>[]) => fc.tuple(...parts).map((texts) => texts.join(''));
const quoted = (text: fc.Arbitrary<string>) => text.map((each) => JSON.stringify(each));
const several = (text: string, maxLength: number) => fc.string({ unit: oneOf(text), maxLength, size: 'max' });

/** Replaces up to two places of a text. */
function damaged(text: fc.Arbitrary<string>): fc.Arbitrary<string> {
  const edit = fc.tuple(fc.nat(99), fc.nat(1), oneOf('|0|1|6|9|-|+|.|,|e|x|_| |\n|\r|\t|\u0085|\u00a0|\ufeff|=|/|s|Z|T|:|a|é|１'));
  return fc.tuple(text, fc.array(edit, { maxLength: 2 })).map(([first, edits]) =>
    edits.reduce((result, [place, removed, added]) => {
      const at = place % (result.length + 1);
      return result.slice(0, at) + added + result.slice(at + removed);
    }, first),
  );
}

function texts(): fc.Arbitrary<string> {
  const digits = (maxLength: number) => several('0|0|0|1|2|3|4|5|7|9|9', maxLength);
  const edge = fc.tuple(fc.constantFrom(0, 24, 31, 32, 52, 53, 63, 64), fc.integer({ min: -2, max: 2 }));
  const whole = fc.oneof(
    digits(22),
    digits(2),
    edge.map(([bits, offset]) => String(2n ** BigInt(bits) + BigInt(offset))),
  );
  const exponent = oneOf('||||e0|e1|E+3|e-1|e-3|e15|e18|e19|e21|e38|e-45|e308|e-324|e-400|e999');
  // The middle between two floats, with few or all digits.
  const middle = fc.tuple(fc.nat(0x7f7ffffe), fc.integer({ min: 6, max: 100 })).map(([bits, precision]) => {
    const [low, high] = new Float32Array(Uint32Array.of(bits, bits + 1).buffer);
    return ((low! + high!) / 2).toExponential(precision);
  });
  const fraction = fc.oneof(oneOf('||.0'), joined(oneOf('.'), digits(24)));
  const number = fc.oneof(
    { weight: 4, arbitrary: joined(oneOf('|-'), whole, fraction, exponent) },
    middle,
    oneOf('NaN|Infinity|-Infinity'),
  );
  const numeric = 'double|float|int32|int64|uint32|uint64|sint32|sint64|fixed32|fixed64|sfixed32|sfixed64';
  const field = (names: string, value: fc.Arbitrary<string>) => joined(oneOf('{"'), oneOf(names), oneOf('":'), value, oneOf('}'));
  const nanos = fc.oneof(oneOf(''), joined(oneOf('.|.|.|,'), digits(10)));
  const day = joined(oneOf('0000|0001|0099|1900|1969|1970|2000|2024|2026|9999'), oneOf('-01|-02|-04|-12'), oneOf('-01|-28|-29|-30|-31'));
  const time = joined(oneOf('T00|T1|T12|T23|T24'), oneOf(':00|:59'), oneOf(':00|:59|:60'), nanos, oneOf('Z|Z|+00:00|-01:30|+23:59|+24:00'));
  const inAny = (type: fc.Arbitrary<string>, rest: fc.Arbitrary<string>) =>
    field('any', joined(oneOf('{"@type":'), quoted(type), rest, oneOf('}')));
  const bytes = fc.tuple(fc.uint8Array({ maxLength: 7 }), fc.constantFrom('base64', 'base64url'));
  return fc.oneof(
    field(`${numeric}|colour|value|int64Value|floatValue|string|bool|duration`, fc.oneof(number, damaged(number))),
    field(`${numeric}|colour|uint64Value|doubleValue`, quoted(damaged(number))),
    field(
      'byInt32|bySint32|byFixed32|byFixed64|bySfixed32',
      joined(oneOf('{'), quoted(damaged(joined(oneOf('|-|+'), whole))), oneOf(':1}')),
    ),
    field('bytes|bytesValue', quoted(damaged(bytes.map(([data, form]) => Buffer.from(data).toString(form))))),
    field('duration', quoted(damaged(joined(oneOf('|-|+'), fc.oneof(digits(13), oneOf('315576000000')), nanos, oneOf('s'))))),
    field('timestamp', quoted(damaged(joined(day, time)))),
    field('colour|string|byString', quoted(damaged(oneOf('COLOUR_RED|COLOUR_NEGATIVE|')))),
    inAny(oneOf('a/google.protobuf.FieldMask'), joined(oneOf(',"value":'), quoted(damaged(several('a|b|C|a|1|.|,', 6))))),
    inAny(
      damaged(joined(oneOf('type.googleapis.com/|a/b/|/|'), oneOf('everything.Newer|google.protobuf.Int64Value|google.protobuf.Value'))),
      oneOf('|,"value":1|,"value":null|,"value":"1","text":""|,"number":9007199254740993'),
    ),
  );
}

describe("the transcoder and Google's Go library", { skip }, () => {
  it('the table of the default tests has the results of Go', () => {
    const results = askGo(
      'json',
      VECTORS.map(([field, written]) => `{"${field}":${written}}`),
    );
    const wrong = VECTORS.filter(([field, , read], i) => !agree(read === undefined ? '!' : `{"${field}":${read}}`, results[i]!));
    assert.deepEqual(wrong, []);
  });

  const inputs = skip ? [] : [...new Set(fc.sample(texts(), { numRuns: RUNS, seed }))];
  const encoded = inputs.map(encode);

  it('read the same values from text', (t) => {
    const go = askGo('json', inputs);
    // Go reads our bytes, so that our decoder cannot hide a fault of our encoder.
    const read = askGo(
      'protobuf',
      encoded.map((bytes) => (bytes instanceof Error ? '' : bytes)),
    );
    const all = encoded.map((bytes, i) => ({ input: inputs[i]!, ours: bytes instanceof Error ? bytes : read[i]!, go: go[i]! }));
    assertExplained(t, all, TEXT_REASONS);
  });

  it('write the same values for valid, joined and damaged bytes', (t) => {
    const valid = encoded.filter((bytes): bytes is Uint8Array => !(bytes instanceof Error));
    const nested = ['{"everything":{"chosenInt64":1}}', '{"everything":{"chosenString":"é","int32s":[1,2]}}', '{"struct":{"a":[1,{}]}}'];
    const part = fc.oneof(
      fc.nat(valid.length - 1).map((index) => valid[index]!),
      fc.constantFrom(...nested.map((text) => encode(text) as Uint8Array)),
    );
    const edits = fc.array(fc.tuple(fc.nat(999), fc.nat(255)), { maxLength: 1 });
    const changed = fc.tuple(fc.array(part, { minLength: 1, maxLength: 3 }), edits).map(([parts, all]) => {
      const bytes = Buffer.concat(parts);
      for (const [place, byte] of all) bytes[place % bytes.length] = byte;
      return bytes;
    });
    const messages = [...valid, ...fc.sample(changed, { numRuns: RUNS / 2, seed })];
    const go = askGo('protobuf', messages);
    const all = messages.map((bytes, i) => ({ input: Buffer.from(bytes).toString('hex'), ours: decode(bytes), go: go[i]! }));
    assertExplained(t, all, BYTES_REASONS);
  });
});
