import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { type DescField, type DescMessage, ScalarType } from '@bufbuild/protobuf';
import { BinaryWriter } from '@bufbuild/protobuf/wire';
import { Schemas } from '../../../src/gateway/schemas/schemas.ts';
import { Transcoder } from '../../../src/gateway/transcode/transcode.ts';
import type { ProtobufCodec } from '../../../src/generated.ts';
import { csharp, decodeMessage, EncodedMessage, go } from '../../../src/index.ts';
import { inCheckout } from '../../../src/kit/testkit/programs.ts';
import { GrainResponseSchema } from '../../../src/member/dialects/gen/grain_pb.ts';
import { Serialization } from '../../../src/member/remote/serialization.ts';
import { wireTypeOf } from '../../../src/member/wire/index.ts';
import { EverythingCodec } from '../../codegen/gen/everything_codec.ts';
import { EverythingSchema } from '../../codegen/gen/everything_pb.ts';
import { LegacyCodec } from '../../codegen/gen/legacy_codec.ts';
import { schemas as shop } from '../../gateway/transcode/orders.ts';

const transcoder = new Transcoder({ current: Schemas.load([inCheckout('test/codegen/protos')]) });

/** Every way in which the bytes of a user's message are read. */
function decodersOf(codec: ProtobufCodec): Readonly<Record<string, (bytes: Uint8Array) => unknown>> {
  const { typeName } = codec.desc;
  const serialization = new Serialization();
  serialization.register(codec.desc);
  return {
    json: (bytes) => transcoder.fromProtobuf(typeName, 'application/json', bytes),
    msgpack: (bytes) => transcoder.fromProtobuf(typeName, 'application/msgpack', bytes),
    body: (bytes) => transcoder.toProtobuf(typeName, 'application/protobuf', bytes),
    generated: (bytes) => codec.decode(bytes),
    registered: (bytes) => serialization.deserialize(typeName, bytes, 0),
    decodeMessage: (bytes) => decodeMessage(codec.desc, bytes),
  };
}
const everything = decodersOf(EverythingCodec as unknown as ProtobufCodec);
const legacy = decodersOf(LegacyCodec as unknown as ProtobufCodec);

const tag = (number: number, wireType: number) => new BinaryWriter().tag(number, wireType).finish();
const sized = (number: number, ...parts: Uint8Array[]) => new BinaryWriter().tag(number, 2).bytes(Buffer.concat(parts)).finish();
const anyOf = (content: Uint8Array) => [sized(1, Buffer.from('a/everything.Everything')), sized(2, content)];

/** A well-formed field of each wire type. */
const valuesOf = (number: number) =>
  new Map([
    [0, Buffer.concat([tag(number, 0), Uint8Array.of(0)])],
    [1, Buffer.concat([tag(number, 1), new Uint8Array(8)])],
    [2, Buffer.from(sized(number))],
    [3, Buffer.concat([tag(number, 3), tag(number, 4)])],
    [5, Buffer.concat([tag(number, 5), new Uint8Array(4)])],
  ]);

function wireTypesOf(field: DescField): readonly number[] {
  if (field.fieldKind === 'map') return [2];
  if (field.message) return [field.delimitedEncoding ? 3 : 2];
  const single = wireTypeOf(field.scalar ?? ScalarType.INT32);
  return field.fieldKind === 'list' ? [single, 2] : [single];
}

/** Each field, key and value of a type with each wire type that it cannot have, and its name. */
function* wrongFields({ typeName, fields }: DescMessage): Generator<readonly [string, Uint8Array]> {
  const others = (number: number, right: readonly number[]) => [...valuesOf(number)].filter(([type]) => !right.includes(type));
  for (const field of fields) {
    const name = `${typeName}.${field.name}`;
    for (const [, bytes] of others(field.number, wireTypesOf(field))) yield [name, bytes];
    if (field.fieldKind !== 'map') continue;
    for (const [, key] of others(1, [wireTypeOf(field.mapKey)])) yield [`${name} key`, sized(field.number, key)];
    const valueType = field.message ? 2 : wireTypeOf(field.scalar ?? ScalarType.INT32);
    for (const [, value] of others(2, [valueType])) yield [`${name} value`, sized(field.number, value)];
  }
}

function assertRefused(decoders: typeof everything, name: string, bytes: Uint8Array): void {
  for (const [decoder, decode] of Object.entries(decoders)) {
    const namesField = ({ message }: Error) => message.includes(`${name}: expected wire type`);
    assert.throws(() => decode(bytes), namesField, `${decoder}: ${name}, ${Buffer.from(bytes).toString('hex')}`);
  }
}

describe('a known field with another wire type', () => {
  it('is an error that names the field, in every decoder', () => {
    for (const [name, bytes] of wrongFields(EverythingSchema)) assertRefused(everything, name, bytes);
    for (const [name, bytes] of wrongFields(LegacyCodec.desc)) assertRefused(legacy, name, Buffer.concat([sized(1), bytes]));
  });

  it('is found in every place of a message', () => {
    // The sender has an Int32Value, and the receiver an int32.
    const wrong = sized(3, Uint8Array.of(8, 5));
    for (const bytes of [
      ...[17, 217, 406].map((number) => sized(number, wrong)),
      sized(306, sized(2, wrong)),
      sized(601, sized(3, wrong)),
      sized(503, ...anyOf(wrong)),
      sized(503, ...anyOf(sized(503, ...anyOf(wrong))).reverse()),
    ])
      assertRefused(everything, 'everything.Everything.int32', bytes);
    assertRefused(everything, 'google.protobuf.Any.type_url', sized(503, tag(1, 0), Uint8Array.of(0)));
    assertRefused(everything, 'google.protobuf.Timestamp.seconds', sized(501, sized(1)));
    assertRefused(everything, 'google.protobuf.Int32Value.value', sized(515, sized(1)));
    assertRefused(legacy, 'legacy.Legacy.Detail.text', Buffer.concat([sized(1), tag(6, 3), Uint8Array.of(8, 0), tag(6, 4)]));
  });

  it('is found in an extension', () => {
    const withShop = new Transcoder({ current: shop });
    const decoders = {
      json: (bytes: Uint8Array) => withShop.fromProtobuf('legacy.Row', 'application/json', bytes),
      body: (bytes: Uint8Array) => withShop.toProtobuf('legacy.Row', 'application/protobuf', bytes),
      decodeMessage: (bytes: Uint8Array) => decodeMessage(shop.message('legacy.Row')!, bytes),
    };
    assertRefused(decoders, '[legacy.tag]', Buffer.concat([sized(1), valuesOf(100).get(0)!]));
  });

  it('is found in the messages of Proto.Actor that contain those of users', () => {
    const serialization = new Serialization();
    serialization.registerFramework(GrainResponseSchema);
    const wrong = valuesOf(1).get(5)!;
    assert.throws(() => serialization.deserialize('cluster.GrainResponse', wrong, 0), /GrainResponse\.message_data: expected wire type/);
    for (const { grain, pubSub } of [csharp, go]) {
      assert.throws(() => grain.readReply('cluster.GrainResponse', wrong), /GrainResponse\.message_data: expected wire type/);
      // Otherwise the first method would run.
      assert.throws(
        () => grain.readCall(new EncodedMessage('cluster.GrainRequest', wrong), undefined),
        /GrainRequest\.method_index: unexpected wire/,
      );
      const [, batch] = [...pubSub.codecs].find(([, { typeName }]) => typeName.includes('PubSubBatch'))!;
      assert.throws(() => batch.decode(Buffer.concat([sized(1), sized(2, wrong)])), /PubSubEnvelope\.type_id: unexpected wire/);
    }
  });

  it('reaches a caller who accepts protobuf, because that caller has its own schema', () => {
    const bytes = sized(3, Uint8Array.of(8, 5));
    assert.equal(transcoder.fromProtobuf('everything.Everything', 'application/protobuf', bytes), bytes);
  });
});

describe('the check before the decoders', () => {
  it('accepts unknown fields, and lists in both forms', () => {
    const lists = [203, 218].flatMap((number) => [valuesOf(number).get(0)!, sized(number, Uint8Array.of(1, 2))]);
    const bytes = Buffer.concat([...valuesOf(999).values(), ...lists]);
    for (const decode of Object.values(everything)) decode(bytes);
    assert.equal(String(everything['json']!(bytes)), '{"int32s":[0,1,2],"separate":[0,1,2]}');
  });

  it('needs no stack for an Any that contains an Any, 20,000 times', () => {
    const writer = new BinaryWriter();
    for (let i = 0; i < 20_000; i++) writer.tag(503, 2).fork().tag(1, 2).string('/everything.Everything').tag(2, 2).fork();
    writer.raw(sized(3));
    for (let i = 0; i < 20_000; i++) writer.join().join();
    assertRefused(everything, 'everything.Everything.int32', writer.finish());
  });

  it('accepts replies that are too deep only for C#', () => {
    let struct: Uint8Array = new Uint8Array();
    for (let i = 0; i < 45; i++) struct = sized(1, sized(2, sized(5, struct)));
    const { body, ...decoders } = everything;
    for (const decode of Object.values(decoders)) decode(sized(506, struct));
    assert.throws(() => body!(sized(506, struct)), /nested deeper than 100/);
  });

  it('does not replace invalid UTF-8 of proto2, and passes it on to peers', () => {
    const { body, ...decoders } = legacy;
    const bytes = sized(1, Uint8Array.of(0xff));
    for (const decode of Object.values(decoders)) assert.throws(() => decode(bytes), /legacy\.Legacy\.name: text is not valid UTF-8/);
    assert.equal(body!(bytes), bytes);
  });
});
