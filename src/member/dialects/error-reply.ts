import { create, type DescMessage, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import { isRetryable } from '../../common/errors.ts';
import { EncodedMessage } from '../actor/envelope.ts';
import type { GrainDialect, GrainErrorInfo } from './dialect.ts';

/**
 * The error replies of a dialect. `toBinary` replaces lone surrogates, so every text is valid UTF-8. Otherwise Go members would close the
 * connection (remote.md §2.7).
 */
export function errorReplies<Schema extends DescMessage>(
  schema: Schema,
  fieldsOf: (error: GrainErrorInfo) => MessageInitShape<Schema>,
): Pick<GrainDialect, 'errorTypeName' | 'errorReply'> {
  return {
    errorTypeName: schema.typeName,
    errorReply(error) {
      const info = 'reason' in error ? error : codedErrorInfo(error.code, error.message, error.retryable);
      return new EncodedMessage(schema.typeName, toBinary(schema, create(schema, fieldsOf(info))));
    },
  };
}

/** An error of protogate as members get it. The message begins with the code, because Kotlin and C# before 1.8 receive only the message. */
export function codedErrorInfo(code: string, text: string, retryable = isRetryable(code)): GrainErrorInfo {
  return { reason: code, message: `${code}: ${withoutReason(text, code)}`, metadata: { retryable: String(retryable) } };
}

/** Removes the reason from the beginning of a message, so that each gateway can add it again. */
export function withoutReason(message: string, reason: string): string {
  return reason !== '' && message.startsWith(`${reason}: `) ? message.slice(reason.length + 2) : message;
}
