import { createRegistry, type DescFile, type DescMessage, fromBinary, type MessageShape } from '@bufbuild/protobuf';
import { type FileDescriptorSet, FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import { ProtobufChecker } from './protobuf-check.ts';

const checkers = new WeakMap<DescFile, ProtobufChecker>();

/** Knows no content of an `Any`: one invalid value of gossip must not hide the other values. */
const frameworkChecker = new ProtobufChecker('self');

/**
 * Checks the bytes of a generated type before a decoder reads them. Extensions and the content of an `Any` are checked too, if the file of the
 * type or one of its imports defines them.
 *
 * @throws ProtogateError WIRE_MALFORMED with the field
 */
export function checkMessage(schema: DescMessage, bytes: Uint8Array): void {
  let checker = checkers.get(schema.file);
  if (checker === undefined) {
    const files = new Set([schema.file]);
    for (const { dependencies } of files) for (const file of dependencies) files.add(file);
    checker = new ProtobufChecker('self', createRegistry(...files));
    checkers.set(schema.file, checker);
  }
  checker.check(schema, bytes);
}

/**
 * Decodes protobuf. Use it instead of `fromBinary` of protobuf-es, which invents values if a field has another type in the sender. Unknown
 * fields are kept. Fields of the type `bytes` are views into `bytes`.
 *
 * @throws ProtogateError WIRE_MALFORMED with the name of the field: it has another wire type, is truncated, is not UTF-8, or is nested deeper
 *   than 100 levels
 */
export function decodeMessage<Desc extends DescMessage>(schema: Desc, bytes: Uint8Array): MessageShape<Desc> {
  checkMessage(schema, bytes);
  return fromBinary(schema, bytes);
}

/**
 * Decodes a descriptor set. protoc copies comments and options in any encoding, so their invalid bytes become U+FFFD.
 *
 * @throws ProtogateError WIRE_MALFORMED with the field
 */
export function decodeDescriptorSet(bytes: Uint8Array): FileDescriptorSet {
  new ProtobufChecker('peer').check(FileDescriptorSetSchema, bytes);
  return fromBinary(FileDescriptorSetSchema, bytes);
}

/**
 * Decodes a message of Proto.Actor itself. Unknown fields are dropped: they would be views into the received frame, and a short message that
 * waits would keep the whole frame in memory.
 *
 * @throws ProtogateError WIRE_MALFORMED with the field
 */
export function decodeFramework<Desc extends DescMessage>(schema: Desc, bytes: Uint8Array): MessageShape<Desc> {
  frameworkChecker.check(schema, bytes);
  return fromBinary(schema, bytes, { readUnknownFields: false });
}
