import { decode } from '../decode.ts';
import type { GrainDialect, GrainReplyInfo } from '../dialect.ts';
import { errorReplies } from '../error-reply.ts';
import { GrainResponseSchema } from '../gen/grain_pb.ts';
import { grainCalls } from '../grain-request.ts';
import { GrainErrorResponseSchema } from './gen/grain_error_pb.ts';

export const grain: GrainDialect = {
  kindNameOf: (service) => service,

  ...grainCalls,
  needsTypeName: true,

  // Builds before 1.8 ignore the code. There is no field for metadata (cluster.md §13).
  ...errorReplies(GrainErrorResponseSchema, ({ message, reason }) => ({ err: message || reason, code: reason })),

  readReply(typeName, data): GrainReplyInfo {
    if (typeName === GrainErrorResponseSchema.typeName) {
      const { err, code } = decode(GrainErrorResponseSchema, data);
      return { error: { message: err, reason: code, metadata: {} } };
    }
    if (typeName === GrainResponseSchema.typeName) {
      const { messageTypeName, messageData } = decode(GrainResponseSchema, data);
      return messageTypeName === '' && messageData.length === 0 ? { empty: true } : { typeName: messageTypeName, data: messageData };
    }
    return { typeName, data };
  },
};
