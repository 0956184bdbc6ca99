import { EncodedMessage } from '../../actor/envelope.ts';
import { camelCaseName } from '../camel-case-name.ts';
import { decode } from '../decode.ts';
import type { GrainDialect, GrainErrorInfo, GrainReplyInfo } from '../dialect.ts';
import { errorReplies } from '../error-reply.ts';
import { grainCalls } from '../grain-request.ts';
import { GRAIN_RESPONSE, readGrainResponse } from '../grain-response.ts';
import { GrainErrorResponseSchema } from './gen/grain_error_pb.ts';
import { OldClients } from './old-clients.ts';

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

  // Go sends its own nil in the same way (cluster.md §10.6).
  nullReply: (output) => new EncodedMessage(output, new Uint8Array(0)),

  readReply(typeName, data, output): GrainReplyInfo {
    if (typeName === GrainErrorResponseSchema.typeName) return { error: readError(data) };
    // Grains that were generated before 2023-12-20 reply in an envelope. If it is empty, all fields of the output have their defaults.
    return typeName === GRAIN_RESPONSE ? readGrainResponse(data, output) : { typeName, data };
  },

  adaptReplies: (deps) => new OldClients(deps),
};

/** If only field 1 is set, it is the message, not the reason: Go before 2024-01 and other implementations send this (cluster.md §10.3 rule 2). */
function readError(data: Uint8Array): GrainErrorInfo {
  const { reason, message, metadata } = decode(GrainErrorResponseSchema, data);
  if (message === '' && Object.keys(metadata).length === 0) return { message: reason, reason: '', metadata };
  return { message, reason, metadata };
}
