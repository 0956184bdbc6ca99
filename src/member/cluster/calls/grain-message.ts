import { type DescMessage, isMessage, type Message, type MessageInitShape } from '@bufbuild/protobuf';
import { ProtogateError, toError } from '../../../common/errors.ts';
import { EncodedMessage } from '../../actor/envelope.ts';
import type { Dialect } from '../../dialects/index.ts';
import { copying } from '../../wire/index.ts';
import { GrainError } from './grain-error.ts';
import type { UnaryMethod } from './grain-service.ts';
import { withOutcomeOf } from './outcome.ts';
import { ProtobufCodec } from './protobuf-codec.ts';

/** A method of a grain, with the code for its messages. */
export interface GrainMethod<Input extends DescMessage = DescMessage, Output extends DescMessage = DescMessage> {
  readonly desc: UnaryMethod<Input, Output>;
  /** Identifies the method in a call. */
  readonly index: number;
  readonly input: ProtobufCodec<Input>;
  readonly output: ProtobufCodec<Output>;
}

/** @param input generated code for the messages, like `output` */
export function grainMethod<Input extends DescMessage, Output extends DescMessage>(
  desc: UnaryMethod<Input, Output>,
  input: ProtobufCodec<Input>,
  output: ProtobufCodec<Output>,
): GrainMethod<Input, Output> {
  return { desc, index: desc.parent.methods.indexOf(desc), input, output };
}

const reflectiveMethods = new WeakMap<UnaryMethod, GrainMethod>();

/** For methods without generated code for their messages. */
export function reflectiveMethod(desc: UnaryMethod): GrainMethod {
  let method = reflectiveMethods.get(desc);
  if (method === undefined) {
    method = grainMethod(desc, new ProtobufCodec(desc.input), new ProtobufCodec(desc.output));
    reflectiveMethods.set(desc, method);
  }
  return method;
}

type Fields = MessageInitShape<DescMessage>;

interface ActorName {
  readonly identity: string;
  readonly kind: string;
}

/** The call of a method. It is encoded only if the grain runs in another process. */
export class GrainCall extends EncodedMessage {
  readonly method: GrainMethod;
  readonly #argument: Message | Uint8Array;
  readonly #overheadBytes: number;
  readonly #dialect: Dialect['grain'];

  /** @throws ProtogateError BAD_REQUEST */
  constructor(dialect: Dialect['grain'], method: GrainMethod, argument: Fields) {
    super(dialect.callTypeName ?? method.input.desc.typeName, undefined);
    this.method = method;
    this.#argument = method.input.snapshot(argument);
    this.#overheadBytes = this.#argument instanceof Uint8Array ? 0 : copying.overheadBytes;
    this.#dialect = dialect;
  }

  readArgument(): Message {
    return this.method.input.restore(this.#argument);
  }

  /**
   * Returns the output of the method, or null if a C# method has returned null.
   * @throws GrainError (the grain replied with an error); WIRE_MALFORMED (the reply has the wrong type)
   */
  readReply(reply: unknown, actor: ActorName): Message {
    const { desc, output } = this.method;
    const unreadable = (what: string, cause?: unknown) => {
      const message = `${actor.kind}/${actor.identity} replied to ${desc.name} with ${what} instead of ${output.desc.typeName}`;
      return new ProtogateError('WIRE_MALFORMED', cause === undefined ? message : `${message}: ${toError(cause).message}`, { cause });
    };
    try {
      if (reply instanceof GrainReply && reply.type === output) return reply.read();
    } catch (cause) {
      throw unreadable('a message that cannot be decoded', cause);
    }
    // If the application registered a codec for this type, the reply is already decoded.
    if (isMessage(reply, output.desc)) return reply;
    if (!(reply instanceof EncodedMessage)) throw unreadable('a system message');
    const read = this.#dialect.readReply(reply.typeName, reply.data, output.desc.typeName);
    if ('error' in read) {
      const { reason, message, metadata } = read.error;
      const error = new GrainError(reason, message || reason || `${actor.kind}/${actor.identity} failed without a message`, { metadata });
      throw withOutcomeOf(reply, error);
    }
    // Not in the type: only C# methods can return null, and the callers of all others would have to check for it.
    if ('empty' in read) return null as unknown as Message;
    if (read.typeName !== output.desc.typeName) throw unreadable(read.typeName);
    try {
      return output.decode(read.data);
    } catch (cause) {
      throw unreadable(`${read.data.length} malformed bytes`, cause);
    }
  }

  protected override get size(): number {
    return this.method.input.sizeOf(this.#argument) + this.#overheadBytes;
  }

  protected override encode(): Uint8Array {
    const { index, input } = this.method;
    return this.#dialect.encodeCall(index, input.desc.typeName, input.encode(this.#argument)).data;
  }
}

/** The reply of a method. It is encoded only if the caller runs in another process. */
export class GrainReply extends EncodedMessage {
  readonly type: ProtobufCodec;
  readonly #value: Message | Uint8Array;

  /** @throws ProtogateError BAD_REQUEST */
  constructor(type: ProtobufCodec, value: Fields | undefined) {
    super(type.desc.typeName, undefined);
    this.type = type;
    this.#value = type.snapshot(value);
  }

  read(): Message {
    return this.type.restore(this.#value);
  }

  protected override get size(): number {
    return this.type.sizeOf(this.#value);
  }

  protected override encode(): Uint8Array {
    return this.type.encode(this.#value);
  }
}
