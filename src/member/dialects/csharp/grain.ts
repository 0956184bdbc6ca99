import { EmptySchema } from '@bufbuild/protobuf/wkt';
import { EncodedMessage } from '../../actor/envelope.ts';
import { decode } from '../decode.ts';
import type { GrainDialect, GrainReplyInfo } from '../dialect.ts';
import { errorReplies } from '../error-reply.ts';
import { grainCalls } from '../grain-request.ts';
import { GRAIN_RESPONSE, readGrainResponse } from '../grain-response.ts';
import { GrainErrorResponseSchema } from './gen/grain_error_pb.ts';

export const grain: GrainDialect = {
  kindNameOf: (service) => service,

  ...grainCalls,
  needsTypeName: true,

  // Builds before 1.8 ignore the code. There is no field for metadata (cluster.md §13).
  ...errorReplies(GrainErrorResponseSchema, ({ message, reason }) => ({ err: message || reason, code: reason })),

  nullReply: () => new EncodedMessage(GRAIN_RESPONSE, new Uint8Array(0)),

  readReply(typeName, data, output): GrainReplyInfo {
    if (typeName === GrainErrorResponseSchema.typeName) {
      const { err, code } = decode(GrainErrorResponseSchema, data);
      return { error: { message: err, reason: code, metadata: {} } };
    }
    if (typeName !== GRAIN_RESPONSE) return { typeName, data };
    // An empty envelope is null, unless the method has no result. An output with default values comes without an envelope (cluster.md §10.6).
    return data.length === 0 && output !== EmptySchema.typeName ? { empty: true } : readGrainResponse(data, output);
  },
};
