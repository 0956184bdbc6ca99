import { entriesOf } from '../../common/entries-of.ts';
import { isRetryable, ProtogateError, toError } from '../../common/errors.ts';
import { errorFor, type Problem, prefixed } from '../../common/problem.ts';
import { EncodedMessage } from '../../member/actor/index.ts';
import { argumentProblem } from '../../member/cluster/index.ts';
import { type Dialect, GRAIN_RESPONSE, type GrainErrorInfo } from '../../member/dialects/index.ts';
import type { KindMethod } from '../api/cluster-client.ts';
import { wrongReplyType } from '../clusters/reply-errors.ts';
import { whyNotProtobuf } from '../transcode/foreign-message.ts';

/** The framework messages that need a translation: calls, empty replies and errors. */
const GRAIN_TYPE = /^cluster\.Grain(Request|Response|ErrorResponse)$/;
const EMPTY_TYPE = 'google.protobuf.Empty';

export interface TranslationOptions {
  /** Name of the kind, for error messages. */
  readonly kind: string;
  /** Dialect of the callers. */
  readonly callers: Dialect;
  /** Dialect of the cluster that hosts the kind. */
  readonly home: Dialect;
  /** The methods of the kind. Undefined if no schema describes it. */
  readonly methods: () => readonly KindMethod[] | undefined;
  /** See `PeerTypes.problemForHosts`. */
  readonly problemAtHome: (typeName: string) => Problem | undefined;
  /** See `PeerTypes.problemForCaller`. @param sent the type of the request */
  readonly problemForCaller: (typeName: string, method: KindMethod | undefined, sent: string | undefined) => Problem | undefined;
  /** Checks a message against its schema. @throws BAD_REQUEST */
  readonly check: (message: EncodedMessage) => void;
  /** Whether the callers can read the error reply of a grain. Kotlin programs can have this type, but usually do not. */
  readonly canReadErrors: () => boolean;
}

export interface TranslatedRequest {
  readonly request: EncodedMessage;
  /** Undefined if the message is not a call, or if no schema describes the method. */
  readonly method: KindMethod | undefined;
}

/**
 * Translates the calls, replies and errors of an offered kind between two dialects. Most messages are the same in all dialects and are
 * forwarded unchanged. They are copied, because otherwise a small message would keep the whole received frame in memory while it waits.
 */
export class Translation {
  readonly #options: TranslationOptions;

  constructor(options: TranslationOptions) {
    this.#options = options;
  }

  /**
   * Returns the request for the home cluster, and the called method if a schema describes it.
   * @throws BAD_REQUEST if the call cannot be read, if its argument has the wrong type, or if the home cluster needs the type of the argument
   * and no schema describes the method
   */
  request(request: EncodedMessage): TranslatedRequest {
    const { kind, callers, home, problemAtHome } = this.#options;
    const problem = whyNotProtobuf(request);
    if (problem !== undefined)
      throw new ProtogateError('BAD_REQUEST', `${problem}, and cannot be sent to another cluster: define the type in a .proto file`);
    const methods = this.#options.methods();
    // Also for unchanged calls, because this throws if the members could not decode the call.
    const call = readCall(callers, request, methods);
    const method = call && methods?.[call.methodIndex];
    if (callers === home && GRAIN_TYPE.test(request.typeName)) return { request: copyOf(request), method };
    if (call === undefined) {
      const typeProblem = problemAtHome(request.typeName);
      if (typeProblem !== undefined) throw errorFor('BAD_REQUEST', typeProblem);
      return { request: this.#checked(copyOf(request), home), method: undefined };
    }
    const { methodIndex, data } = call;
    const typeName = call.typeName || method?.input;
    if (typeName === undefined && home.grain.needsTypeName)
      throw new ProtogateError(
        'BAD_REQUEST',
        `no schema describes method ${methodIndex} of ${kind}, and its members need the type of the argument: add the .proto file to \`schemas\` of the gateway`,
      );
    // Go ignores the type name. It would read an argument of another type without an error.
    const wrongType = method && argumentProblem(method, call);
    if (wrongType !== undefined) throw new ProtogateError('BAD_REQUEST', `${kind}.${wrongType}`);
    return { request: this.#checked(home.grain.encodeCall(methodIndex, typeName ?? '', data), home), method };
  }

  /**
   * Returns the reply for the caller.
   * @param sent the type of its request
   * @throws WIRE_MALFORMED; GRAIN_FAILED if callers cannot read the reply
   */
  reply(reply: EncodedMessage, method: KindMethod | undefined, sent?: string): EncodedMessage {
    const { kind, callers, home, canReadErrors } = this.#options;
    const problem = whyNotProtobuf(reply);
    if (problem !== undefined)
      throw new ProtogateError(
        'GRAIN_FAILED',
        `${kind} sent a reply that callers in other clusters cannot read, because ${problem}: define the type in a .proto file`,
      );
    if (!GRAIN_TYPE.test(reply.typeName)) return this.#readable(reply, method, sent);
    const read = home.grain.readReply(reply.typeName, reply.data, method?.output);
    // Callers in the same language get errors and null unchanged. They also know the output type, if no schema does.
    if (callers === home && !('typeName' in read && method !== undefined)) return copyOf(reply);
    if ('error' in read) {
      if (canReadErrors()) return callers.grain.errorReply(withRetryable(read.error));
      throw new ProtogateError('GRAIN_FAILED', read.error.message || read.error.reason);
    }
    if ('empty' in read) return this.#readable(new EncodedMessage(method?.output ?? EMPTY_TYPE, new Uint8Array(0)), method, sent);
    if (read.typeName === GRAIN_RESPONSE)
      throw new ProtogateError(
        'GRAIN_FAILED',
        `${kind} has replied without the type of its output, and no schema describes the method: add the .proto file to \`schemas\` of the gateway`,
      );
    return this.#readable(new EncodedMessage(read.typeName, read.data), method, sent);
  }

  #readable(reply: EncodedMessage, method: KindMethod | undefined, sent: string | undefined): EncodedMessage {
    const { kind, callers, problemForCaller } = this.#options;
    // Old Go clients would decode any reply as the output.
    if (!callers.grain.needsTypeName && method !== undefined && reply.typeName !== method.output)
      throw wrongReplyType(kind, method, reply.typeName);
    const problem = problemForCaller(reply.typeName, method, sent);
    if (problem !== undefined) throw errorFor('GRAIN_FAILED', prefixed(`${kind} has replied, but `, problem));
    try {
      return this.#checked(copyOf(reply), callers);
    } catch (cause) {
      throw new ProtogateError('GRAIN_FAILED', `${kind} replied with an invalid ${reply.typeName}: ${toError(cause).message}`, { cause });
    }
  }

  /** Go and Kotlin nodes close the connection if they cannot decode a message (remote.md §2.7). Then other calls are lost too. */
  #checked(message: EncodedMessage, { envelope }: Dialect): EncodedMessage {
    if (envelope.failsOnUnknownTypes && !GRAIN_TYPE.test(message.typeName)) this.#options.check(message);
    return message;
  }

  /** Returns the reply for an error of the gateway, or undefined if callers cannot read errors (Kotlin). */
  error(error: ProtogateError): EncodedMessage | undefined {
    const { callers, canReadErrors } = this.#options;
    return canReadErrors() ? callers.grain.errorReply(error) : undefined;
  }

  isError({ typeName }: EncodedMessage): boolean {
    return typeName === this.#options.callers.grain.errorTypeName;
  }
}

/** C# errors have no metadata. Go callers can then read `retryable` from errors of both clusters in the same way. */
function withRetryable(error: GrainErrorInfo): GrainErrorInfo {
  return isRetryable(error.reason)
    ? { ...error, metadata: Object.fromEntries([['retryable', 'true'], ...entriesOf(error.metadata)]) }
    : error;
}

function copyOf({ typeName, data, serializerId }: EncodedMessage): EncodedMessage {
  return new EncodedMessage(typeName, Buffer.from(data), serializerId);
}

/** Not `readMethodCall`: the home cluster decides about methods that the schemas of the gateway do not have. */
function readCall({ grain }: Dialect, request: EncodedMessage, methods: readonly KindMethod[] | undefined) {
  try {
    return grain.readCall(request, methods);
  } catch (cause) {
    throw new ProtogateError('BAD_REQUEST', toError(cause).message, { cause });
  }
}
