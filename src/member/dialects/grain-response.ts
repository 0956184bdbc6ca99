import { decode } from './decode.ts';
import type { GrainReplyInfo } from './dialect.ts';
import { GrainResponseSchema } from './gen/grain_pb.ts';

export const GRAIN_RESPONSE = GrainResponseSchema.typeName;

/**
 * Reads the envelope of a reply (cluster.md §10.5). Without a type name, it contains the output of the called method. If that is unknown, the
 * result is the envelope itself.
 * @throws ProtogateError WIRE_MALFORMED
 */
export function readGrainResponse(envelope: Uint8Array, output: string | undefined): GrainReplyInfo {
  const { messageTypeName, messageData } = decode(GrainResponseSchema, envelope);
  const typeName = messageTypeName || output;
  if (typeName !== undefined) return { typeName, data: messageData };
  return messageData.length === 0 ? { empty: true } : { typeName: GRAIN_RESPONSE, data: envelope };
}
