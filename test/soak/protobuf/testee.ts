// The program that the conformance runner of protobuf starts: `testee.ts transcoder|codecs FOLDER`. The folder has the test messages in
// `messages.binpb`, and the code of `protogate gen` for them in `gen`. Each request and each reply has its length in front.
import { readdirSync, readSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { create, createRegistry, type DescFile, fromBinary, fromJsonString, toBinary, toJsonString } from '@bufbuild/protobuf';
import { Schemas } from '../../../src/gateway/schemas/schemas.ts';
import { Transcoder } from '../../../src/gateway/transcode/transcode.ts';
import { ProtobufCodec } from '../../../src/generated.ts';

interface Request {
  readonly messageType: string;
  readonly payload: { readonly case: string; readonly value: Uint8Array | string };
  readonly requestedOutputFormat: number;
  readonly testCategory: number;
}

const [PROTOBUF, JSON_FORMAT] = [1, 2];
const IGNORE_UNKNOWN = 3;

/** Reads the payload, and returns the functions that write it. */
type Testee = (request: Request) => { protobuf(): Uint8Array; json(): string };

const [mode, folder = ''] = process.argv.slice(2);
const schemas = Schemas.load([join(folder, 'messages.binpb')]);
const typeOf = (name: string) => schemas.message(name)!;

function transcoderTestee(): Testee {
  const strict = new Transcoder({ current: schemas });
  const lenient = new Transcoder({ current: schemas }, { unknownFields: 'ignore' });
  return ({ messageType, payload: { value }, testCategory }) => {
    const isJson = typeof value === 'string';
    const transcoder = testCategory === IGNORE_UNKNOWN ? lenient : strict;
    const bytes = transcoder.toProtobuf(
      messageType,
      isJson ? 'application/json' : 'application/protobuf',
      isJson ? Buffer.from(value) : value,
    );
    return {
      // The gateway passes protobuf on unchanged, but the runner expects the bytes that the receiver would write.
      protobuf: () => (isJson ? bytes : toBinary(typeOf(messageType), fromBinary(typeOf(messageType), bytes))),
      json: () => Buffer.from(transcoder.fromProtobuf(messageType, 'application/json', bytes)).toString(),
    };
  };
}

/** The codecs do not know JSON. Protobuf-es converts it, so that the values of these tests pass the codecs too. */
async function codecsTestee(): Promise<Testee> {
  const codecs = new Map<string, ProtobufCodec>();
  for (const file of readdirSync(join(folder, 'gen'), { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('_codec.ts'))) {
    for (const codec of Object.values(await import(pathToFileURL(join(folder, 'gen', file)).href)))
      if (codec instanceof ProtobufCodec) codecs.set(codec.desc.typeName, codec);
  }
  const files = new Set<DescFile>([...codecs.values()].flatMap(({ desc: { file } }) => [file, ...file.dependencies]));
  const registry = createRegistry(...files);
  return ({ messageType, payload: { value }, testCategory }) => {
    const codec = codecs.get(messageType)!;
    const options = { registry, ignoreUnknownFields: testCategory === IGNORE_UNKNOWN };
    const message = typeof value === 'string' ? fromJsonString(codec.desc, value, options) : codec.decode(value);
    const protobuf = () => codec.encode(codec.snapshot(message));
    return { protobuf, json: () => toJsonString(codec.desc, codec.decode(protobuf()), { registry }) };
  };
}

function resultOf(testee: Testee, request: Request): { case: string; value: Uint8Array | string } {
  const { messageType, payload, requestedOutputFormat: format } = request;
  if (messageType === 'conformance.FailureSet') return { case: 'protobufPayload', value: new Uint8Array() };
  if (!['protobufPayload', 'jsonPayload'].includes(payload.case) || ![PROTOBUF, JSON_FORMAT].includes(format))
    return { case: 'skipped', value: 'protogate has no text format' };
  if (schemas.message(messageType) === undefined) return { case: 'runtimeError', value: `unknown type ${messageType}` };
  let failure = 'parseError';
  try {
    const { protobuf, json } = testee(request);
    failure = 'serializeError';
    return format === PROTOBUF ? { case: 'protobufPayload', value: protobuf() } : { case: 'jsonPayload', value: json() };
  } catch (error) {
    return { case: failure, value: String(error).toWellFormed() };
  }
}

/** Undefined at the end of the input. */
function read(length: number): Buffer | undefined {
  const bytes = Buffer.alloc(length);
  for (let at = 0; at < length; ) {
    const count = readSync(0, bytes, at, length - at, null);
    if (count === 0) return undefined;
    at += count;
  }
  return bytes;
}

const testee = mode === 'codecs' ? await codecsTestee() : transcoderTestee();
const [requestType, responseType] = [typeOf('conformance.ConformanceRequest'), typeOf('conformance.ConformanceResponse')];
for (let length = read(4); length !== undefined; length = read(4)) {
  const request = fromBinary(requestType, read(length.readUInt32LE())!) as unknown as Request;
  const response = toBinary(responseType, create(responseType, { result: resultOf(testee, request) } as Record<string, unknown>));
  length.writeUInt32LE(response.length);
  const bytes = Buffer.concat([length, response]);
  for (let at = 0; at < bytes.length; ) at += writeSync(1, bytes, at);
}
