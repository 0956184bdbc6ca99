import { EncodedMessage } from '../../actor/envelope.ts';
import { camelCaseName } from '../camel-case-name.ts';
import { decode } from '../decode.ts';
import type { GrainDialect } from '../dialect.ts';
import { errorReplies } from '../error-reply.ts';
import { GrainErrorResponseSchema } from './gen/grain_error_pb.ts';

/** Kotlin actors have no methods. They receive the argument of a call, and its type selects the method. */
export const grain: GrainDialect = {
  kindNameOf: camelCaseName,

  needsTypeName: true,
  callTypeName: undefined,
  // Copies the argument. Otherwise a forwarded call that gets no reply would keep the whole received frame in memory.
  encodeCall: (_methodIndex, typeName, data) => new EncodedMessage(typeName, Buffer.from(data)),
  readCall({ typeName, data }, methods = []) {
    const methodIndex = methods.findIndex(({ input }) => input === typeName);
    return methodIndex === -1 ? undefined : { methodIndex, typeName, data };
  },

  // Sent only to programs that have this type (`memberships[].wire.types`). Other programs get no reply.
  ...errorReplies(GrainErrorResponseSchema, ({ message, reason }) => ({ err: message || reason })),

  nullReply: (output) => new EncodedMessage(output, new Uint8Array(0)),

  readReply(typeName, data) {
    if (typeName !== GrainErrorResponseSchema.typeName) return { typeName, data };
    return { error: { message: decode(GrainErrorResponseSchema, data).err, reason: '', metadata: {} } };
  },
};
