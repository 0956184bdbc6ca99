import { EncodedMessage } from '../actor/envelope.ts';
import { guarded, openField, readerOf, readName, sizedBytes, skipField, stringSize, varintSize, Writer } from '../wire/index.ts';
import type { GrainDialect, GrainRequestInfo } from './dialect.ts';

const GRAIN_REQUEST = 'cluster.GrainRequest';
const FIELDS = ['method_index', 'message_data', 'message_type_name'].map((field) => `${GRAIN_REQUEST}.${field}`);

/** Method calls, the same in C# and Go (cluster.md §10.1). */
export const grainCalls: Pick<GrainDialect, 'callTypeName' | 'encodeCall' | 'readCall'> = {
  callTypeName: GRAIN_REQUEST,
  encodeCall: (methodIndex, typeName, data) => new EncodedMessage(GRAIN_REQUEST, encodeGrainRequest(methodIndex, typeName, data)),
  readCall: ({ typeName, data }) => (typeName === GRAIN_REQUEST ? readGrainRequest(data) : undefined),
};

/**
 * `cluster.GrainRequest{1 method_index, 2 message_data, 3 message_type_name}`. The type name is always required (cluster.md §10.3): C# drops a
 * request without it, even if the method has no parameter (`Empty`). Go ignores it.
 */
function encodeGrainRequest(methodIndex: number, typeName: string, data: Uint8Array): Uint8Array {
  const indexSize = methodIndex === 0 ? 0 : 1 + varintSize(methodIndex);
  const dataSize = data.length === 0 ? 0 : 1 + sizedBytes(data.length);
  const typeNameSize = typeName === '' ? 0 : 1 + stringSize(typeName);
  const writer = new Writer(indexSize + dataSize + typeNameSize);
  if (indexSize > 0) writer.tag(0x08).varint(methodIndex);
  if (dataSize > 0) writer.tag(0x12).bytes(data);
  if (typeNameSize > 0) writer.tag(0x1a).string(typeName);
  return writer.buffer;
}

/** @throws ProtogateError WIRE_MALFORMED */
function readGrainRequest(bytes: Uint8Array): GrainRequestInfo {
  const reader = readerOf(bytes);
  const end = bytes.length;
  let methodIndex = 0;
  let typeName = '';
  let data = bytes.subarray(end);
  return guarded(GRAIN_REQUEST, () => {
    while (reader.pos < end) {
      const tag = reader.tag();
      if (tag === 0x08) methodIndex = reader.int32();
      else if (tag === 0x12) {
        const stop = openField(reader, end);
        data = bytes.subarray(reader.pos, stop);
        reader.pos = stop;
      } else if (tag === 0x1a) typeName = readName(reader, end);
      else skipField(reader, tag, end, FIELDS);
    }
    return { methodIndex, typeName, data };
  });
}
