import { type DescMessage, isMessage, type MessageShape } from '@bufbuild/protobuf';
import { ProtogateError, toError } from '../../common/errors.ts';
import { decodeFramework } from '../wire/index.ts';

/** Fields of type `bytes` are views into the given bytes. @throws ProtogateError WIRE_MALFORMED */
export function decode<Desc extends DescMessage>(schema: Desc, bytes: Uint8Array): MessageShape<Desc> {
  try {
    return decodeFramework(schema, bytes);
  } catch (cause) {
    const problem = toError(cause).message;
    throw new ProtogateError('WIRE_MALFORMED', `${bytes.length} bytes from a peer are not a valid ${schema.typeName}: ${problem}`, {
      cause,
    });
  }
}

/** @throws ProtogateError WIRE_MALFORMED if the message has another type */
export function expectMessage<Desc extends DescMessage>(schema: Desc, message: unknown): MessageShape<Desc> {
  if (isMessage(message, schema)) return message;
  throw new ProtogateError('WIRE_MALFORMED', `expected ${schema.typeName} from a peer, but received another type`);
}
