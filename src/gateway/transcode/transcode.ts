import { apiErrorOf, ProtogateError, toError } from '../../common/errors.ts';
import type { EncodedMessage } from '../../member/actor/index.ts';
import { ProtobufChecker } from '../../member/wire/index.ts';
import type { ContentType } from '../api/cluster-client.ts';
import { explainUnreadable } from '../api/unreadable-body.ts';
import type { LiveSchemas } from '../schemas/live-schemas.ts';
import type { Schemas } from '../schemas/schemas.ts';
import { readExactJson } from './exact-json.ts';
import { DOTNET_JSON, whyNotProtobuf } from './foreign-message.ts';
import { JsonDecoder, type JsonDecoderOptions } from './json-decoder.ts';
import { JsonEncoder } from './json-encoder.ts';
import { parseJson, parsePayload } from './json-text.ts';
import { decodeMsgpack, encodeMsgpack } from './msgpack.ts';
import { MsgpackModel } from './msgpack-model.ts';

/** Everything derived from one version of the schemas. Recreated when they change. */
interface Codecs {
  readonly schemas: Schemas;
  readonly checker: ProtobufChecker;
  readonly encoder: JsonEncoder;
  readonly msgpackModel: MsgpackModel;
  readonly decoder: JsonDecoder;
}

export interface TranscoderOptions {
  /** How to handle unknown fields in JSON and MessagePack bodies. @default 'reject' */
  readonly unknownFields?: 'reject' | 'ignore';
  /** Whether the names of fields and enum values in JSON and MessagePack bodies can differ in upper and lower case. @default 'exact' */
  readonly fieldNames?: 'exact' | 'ignoreCase';
  /** Format of JSON and MessagePack replies. */
  readonly answers?: JsonDecoderOptions;
}

const INVALID_BODY = 'the body is not valid protobuf';

/** @throws ProtogateError BAD_REQUEST with the problem that the check has found */
function checkBody(what: string, check: () => void): void {
  try {
    check();
  } catch (thrown) {
    throw new ProtogateError('BAD_REQUEST', `${what}: ${toError(thrown).message}`);
  }
}

/** Converts the bodies of NATS and HTTP calls to protobuf, and replies of actors back. */
export class Transcoder {
  /** Whether names in bodies can differ in upper and lower case. */
  readonly ignoreCase: boolean;
  readonly #liveSchemas: Pick<LiveSchemas, 'current'>;
  readonly #ignoreUnknownFields: boolean;
  readonly #answers: JsonDecoderOptions | undefined;
  #codecs: Codecs;

  constructor(liveSchemas: Pick<LiveSchemas, 'current'>, { unknownFields, fieldNames, answers }: TranscoderOptions = {}) {
    this.#liveSchemas = liveSchemas;
    this.#ignoreUnknownFields = unknownFields === 'ignore';
    this.ignoreCase = fieldNames === 'ignoreCase';
    this.#answers = answers;
    this.#codecs = this.#createCodecs(liveSchemas.current);
  }

  /**
   * Converts the body of a call to protobuf. An empty body is the default message. Protobuf bodies are validated and returned unchanged.
   *
   * @param typeName message type of the body
   * @param isFromTemplate a route has built the JSON body: see `CallBase`
   * @throws ProtogateError BAD_REQUEST if the type is unknown or the body does not match it. The error contains the path of the field,
   *   such as `order.lines[2].qty: expected int32, got "x"`.
   */
  toProtobuf(typeName: string, contentType: ContentType, body: Uint8Array, isFromTemplate = false): Uint8Array {
    try {
      return this.#encode(typeName, contentType, body, isFromTemplate);
    } catch (thrown) {
      throw explainUnreadable(thrown, body);
    }
  }

  #encode(typeName: string, contentType: ContentType, body: Uint8Array, isFromTemplate: boolean): Uint8Array {
    const { schemas, checker, encoder, msgpackModel } = this.#currentCodecs();
    const type = schemas.message(typeName);
    if (!type) throw new ProtogateError('BAD_REQUEST', `no schema defines the message type ${typeName}`);
    if (contentType === 'application/protobuf' || body.length === 0) {
      checkBody(INVALID_BODY, () => checker.check(type, body));
      return body;
    }
    let tree: unknown;
    if (contentType === 'application/msgpack') tree = msgpackModel.toJson(type, decodeMsgpack(body));
    else tree = isFromTemplate ? msgpackModel.toJson(type, readExactJson(parseJson(body).text)) : parsePayload(body);
    const bytes = encoder.encode(type, tree);
    checkBody('peers would reject the body', () => checker.checkDepth(type, bytes));
    return bytes;
  }

  /** Checks a message that is sent unchanged. Types that no schema defines are accepted. @throws ProtogateError BAD_REQUEST */
  check({ typeName, data }: Pick<EncodedMessage, 'typeName' | 'data'>): void {
    const { schemas, checker } = this.#currentCodecs();
    const type = schemas.message(typeName);
    if (type !== undefined) checkBody(INVALID_BODY, () => checker.check(type, data));
  }

  /**
   * Converts the reply of an actor to the requested content type. Protobuf is returned unchanged and is not checked, because the caller
   * decodes it with its own schema. A .NET record without a protobuf schema is JSON already.
   *
   * @param typeName message type of the reply
   * @param serializerId of the reply
   * @throws ProtogateError GRAIN_FAILED if the bytes do not match the type or cannot be converted
   */
  fromProtobuf(typeName: string, contentType: ContentType, bytes: Uint8Array, serializerId = 0): Uint8Array {
    const problem = whyNotProtobuf({ typeName, serializerId });
    if (problem !== undefined) {
      if (serializerId === DOTNET_JSON && contentType === 'application/json') return this.#checkedJson(bytes, problem);
      const remedy = serializerId === DOTNET_JSON ? 'accept application/json, or define' : 'define';
      throw new ProtogateError('GRAIN_FAILED', `cannot convert to ${contentType}: ${problem}; ${remedy} the type in a .proto file`);
    }
    if (contentType === 'application/protobuf') return bytes;
    try {
      const { schemas, msgpackModel, decoder } = this.#currentCodecs();
      const type = schemas.message(typeName);
      if (!type) throw new Error('no schema defines this type');
      if (contentType === 'application/json') return Buffer.from(decoder.decodeToText(type, bytes));
      return encodeMsgpack(msgpackModel.fromJson(type, decoder.decode(type, bytes)));
    } catch (thrown) {
      const reason = toError(thrown).message;
      throw new ProtogateError(
        'GRAIN_FAILED',
        `cannot convert the reply (${typeName}) to ${contentType}: ${reason}; to get its bytes, send Accept: application/protobuf`,
        { cause: thrown },
      );
    }
  }

  /** @throws ProtogateError GRAIN_FAILED */
  #checkedJson(bytes: Uint8Array, description: string): Uint8Array {
    try {
      return Buffer.from(parseJson(bytes).text);
    } catch (thrown) {
      const { message, textForCaller } = apiErrorOf(thrown);
      throw new ProtogateError('GRAIN_FAILED', `${description}, but ${message}`, { textForCaller: `${description}, but ${textForCaller}` });
    }
  }

  #currentCodecs(): Codecs {
    if (this.#codecs.schemas !== this.#liveSchemas.current) this.#codecs = this.#createCodecs(this.#liveSchemas.current);
    return this.#codecs;
  }

  #createCodecs(schemas: Schemas): Codecs {
    const { registry } = schemas;
    return {
      schemas,
      checker: new ProtobufChecker('peer', registry),
      encoder: new JsonEncoder(registry, { ignoreUnknownFields: this.#ignoreUnknownFields, ignoreCase: this.ignoreCase }),
      msgpackModel: new MsgpackModel(registry, this.ignoreCase, this.#answers?.fieldNames === 'proto'),
      decoder: new JsonDecoder(registry, this.#answers),
    };
  }
}
