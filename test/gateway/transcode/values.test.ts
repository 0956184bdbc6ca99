import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Packr } from 'msgpackr';
import { BodyTemplate } from '../../../src/gateway/routes/body-template.ts';
import { readPayload } from '../../../src/gateway/routes/payload.ts';
import { Schemas } from '../../../src/gateway/schemas/schemas.ts';
import { Transcoder } from '../../../src/gateway/transcode/transcode.ts';
import { builtByBuf, withFolder } from '../schemas/shop.ts';
import { EVERYTHING, transcoder, VECTORS } from './values.ts';

const JSON_TYPE = 'application/json';
const MSGPACK = 'application/msgpack';
const packr = new Packr({ useRecords: false, variableMapSize: true });

function replyTo(encode: () => Uint8Array): string {
  let bytes: Uint8Array;
  try {
    bytes = encode();
  } catch (error) {
    return (error as { code?: string }).code ?? String(error);
  }
  return Buffer.from(transcoder.fromProtobuf(EVERYTHING, JSON_TYPE, bytes)).toString();
}

const fromJson = (text: string) => transcoder.toProtobuf(EVERYTHING, JSON_TYPE, Buffer.from(text));
const fromMsgpack = (body: Uint8Array) => transcoder.toProtobuf(EVERYTHING, MSGPACK, body);

function fromRoute(body: Uint8Array, type: typeof JSON_TYPE | typeof MSGPACK): Uint8Array {
  const source = { capture: () => undefined, header: () => undefined, json: () => readPayload(body, type) };
  return transcoder.toProtobuf(EVERYTHING, JSON_TYPE, BodyTemplate.parse('$json').fill(source), true);
}

/** Compares all rows at once, so that a failure shows all differences. */
function assertVectors(encode: (text: string) => Uint8Array, vectors = VECTORS): void {
  const differences = vectors.flatMap(([field, written, read]) => {
    const reply = replyTo(() => encode(`{"${field}":${written}}`));
    return reply === (read === undefined ? 'BAD_REQUEST' : `{"${field}":${read}}`) ? [] : [`${field}: ${written} gives ${reply}`];
  });
  assert.deepEqual(differences, []);
}

describe("values are read as in Google's Go library", () => {
  it('in JSON', () => assertVectors(fromJson));

  it('in the body of a route', () => {
    // Routes can put a number into a field for text.
    const vectors = VECTORS.filter(([field]) => field !== 'string');
    assertVectors((text) => fromRoute(Buffer.from(text), JSON_TYPE), vectors);
  });

  it('in the strings of MessagePack', () => {
    // `JSON.parse` and msgpackr would change these numbers before the gateway gets them.
    const vectors = VECTORS.filter(([, written]) => !/-0|[\d.]{16}|e[-\d]/.test(written.replaceAll(/"[^"]*"/g, '')));
    assertVectors((text) => fromMsgpack(packr.pack(JSON.parse(text))), vectors);
  });

  it('in the replies of MessagePack', () => {
    const vectors = VECTORS.filter(([, , read]) => read !== undefined);
    const reply = (text: string) => transcoder.fromProtobuf(EVERYTHING, MSGPACK, fromJson(text));
    assertVectors((text) => fromMsgpack(reply(text)), vectors);
    assertVectors((text) => fromRoute(reply(text), MSGPACK), vectors);
  });

  it('in the floats of MessagePack', () => {
    const body = packr.pack({ int64: 2 ** 60, bySfixed64: new Map([[2 ** 60, new Date(0)]]) });
    const reply = `{"int64":"${2n ** 60n}","bySfixed64":{"${2n ** 60n}":"1970-01-01T00:00:00Z"}}`;
    assert.equal(
      replyTo(() => fromMsgpack(body)),
      reply,
    );
  });

  it('a route refuses a constant from code that may be rounded', () => {
    for (const number of [2 ** 53, -(2 ** 63), Number.POSITIVE_INFINITY, Number.NaN])
      assert.throws(() => BodyTemplate.parse({ a: [number] }), { code: 'CONFIG_INVALID', message: /^a\[0\]: .*in quotes/ });
  });
});

describe('unusual fields', () => {
  const proto = `edition = "2023"; import "google/protobuf/any.proto";
    message M {
      string old_name = 1 [json_name = "name"]; bytes name = 2 [json_name = "newName"];
      google.protobuf.Any any = 3 [features.message_encoding = DELIMITED]; string after = 4;
    }`;
  const current = withFolder({ 'm.binpb': builtByBuf({ 'm.proto': proto }) }, (folder) => Schemas.load([folder]));
  const odd = new Transcoder({ current });
  const encode = (text: string) => Buffer.from(odd.toProtobuf('M', JSON_TYPE, Buffer.from(text)));

  it('a JSON name is preferred to the proto name of another field, except in replies with proto names', () => {
    assert.equal(encode('{"name":"eA=="}').toString(), '\x0a\x04eA==');
    const reply = new Transcoder({ current }, { answers: { fieldNames: 'proto' } }).fromProtobuf(
      'M',
      MSGPACK,
      encode('{"newName":"eA=="}'),
    );
    assert.deepEqual(packr.unpack(Buffer.from(reply)), { name: Buffer.from('x') });
  });

  it('an Any can have delimited encoding', () => {
    const text = '{"any":{"after":"a","@type":"x/M"},"after":"b"}';
    assert.equal(Buffer.from(odd.fromProtobuf('M', JSON_TYPE, encode(text))).toString(), text);
  });
});
