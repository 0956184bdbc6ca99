import { create, type DescMessage, type MessageInitShape, type MessageShape } from '@bufbuild/protobuf';
import { ProtogateError } from '../../../common/errors.ts';
import { excerpt } from '../../../common/excerpt.ts';

/**
 * Creates a message from its fields. Additional fields are ignored, for example those of a database row. But if no field belongs to the message,
 * the value is wrong or misspelled, and all its content would be lost.
 *
 * @throws BAD_REQUEST
 */
export function createMessage<Type extends DescMessage>(type: Type, init: MessageInitShape<Type> | null | undefined): MessageShape<Type> {
  if (init === undefined || init === null || type.members.length === 0) return create(type);
  if (typeof init !== 'object') throw refused(type, `must be an object, not a ${typeof init}`);
  const [key] = Object.keys(init);
  if (key !== undefined && !type.members.some(({ localName }) => localName in init)) throw refused(type, `has no field ${excerpt(key)}`);
  return create(type, init);
}

function refused({ typeName, members }: DescMessage, problem: string): ProtogateError {
  return new ProtogateError('BAD_REQUEST', `${typeName} ${problem}; its fields: ${members.map(({ localName }) => localName).join(', ')}`);
}
