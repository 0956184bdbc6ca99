import { camelCaseName } from '../camel-case-name.ts';
import { decode } from '../decode.ts';
import type { GrainDialect, GrainErrorInfo, GrainReplyInfo } from '../dialect.ts';
import { errorReplies } from '../error-reply.ts';
import { GrainResponseSchema } from '../gen/grain_pb.ts';
import { grainCalls } from '../grain-request.ts';
import { GrainErrorResponseSchema } from './gen/grain_error_pb.ts';

export const grain: GrainDialect = {
  kindNameOf: camelCaseName,
  ...grainCalls,
  needsTypeName: false,

  // The message must not be empty, because readers would use the reason as the message. Go also sends UNKNOWN for plain errors.
  ...errorReplies(GrainErrorResponseSchema, ({ message, reason, metadata }) => ({
    reason: reason || 'UNKNOWN',
    message: message || reason || 'UNKNOWN',
    metadata,
  })),

  readReply(typeName, data): GrainReplyInfo {
    if (typeName === GrainErrorResponseSchema.typeName) return { error: readError(data) };
    // Go grains do not send this type, but a node that makes C# kinds available in a Go cluster may forward it.
    if (typeName === GrainResponseSchema.typeName) {
      const { messageTypeName, messageData } = decode(GrainResponseSchema, data);
      return messageTypeName === '' && messageData.length === 0 ? { empty: true } : { typeName: messageTypeName, data: messageData };
    }
    return { typeName, data };
  },
};

/** If only field 1 is set, it is the message, not the reason: Go before 2024-01 and other implementations send this (cluster.md §10.3 rule 2). */
function readError(data: Uint8Array): GrainErrorInfo {
  const { reason, message, metadata } = decode(GrainErrorResponseSchema, data);
  if (message === '' && Object.keys(metadata).length === 0) return { message: reason, reason: '', metadata };
  return { message, reason, metadata };
}
