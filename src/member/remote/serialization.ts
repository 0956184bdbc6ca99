import { type DescMessage, type Message, toBinary } from '@bufbuild/protobuf';
import { ProtogateError } from '../../common/errors.ts';
import { EncodedMessage } from '../actor/envelope.ts';
import { checkNames, decodeFramework, decodeMessage } from '../wire/index.ts';

const GOSSIP = /^cluster\.(gossip\.)?GossipRequest$/;

/** Encodes and decodes one message type. `decode` may throw any error: it becomes the cause of a WIRE_MALFORMED. */
export interface MessageCodec<T = unknown> {
  /** Full protobuf name, as in `type_names`. */
  readonly typeName: string;
  encode(message: T): Uint8Array;
  decode(data: Uint8Array): T;
  /** True if decoding can create many objects from few bytes. Callers outside the cluster may send only small amounts of this type. */
  readonly isCostly?: boolean;
  /** Returns the users' messages inside a message. They are also checked before the message is sent. */
  contents?(message: T): readonly EncodedMessage[];
}

export type MessageClass = abstract new (...args: never[]) => unknown;

/** An encoded message. */
export interface Serialized {
  readonly typeName: string;
  readonly data: Uint8Array;
  readonly serializerId: number;
  /** True if a codec of this node encoded the message. False if the caller encoded it; then more message types are refused. */
  readonly trusted: boolean;
  readonly contents?: readonly EncodedMessage[] | undefined;
}

/**
 * The message types that this node encodes and decodes. Messages of other types are received and sent as an EncodedMessage. So the gateway
 * forwards users' messages without decoding them.
 */
export class Serialization {
  readonly #byName = new Map<string, MessageCodec>();
  readonly #byClass = new Map<unknown, MessageCodec>();

  /** Registers a type whose messages are instances of a class. */
  registerClass<T>(messageClass: MessageClass & { prototype: T }, codec: MessageCodec<T>): void {
    this.#byName.set(codec.typeName, codec as MessageCodec);
    this.#byClass.set(messageClass, codec as MessageCodec);
  }

  /** Registers generated types (protobuf-es). Their messages contain the type name. */
  register(...schemas: readonly DescMessage[]): void {
    for (const schema of schemas) this.#add(schema, false, (data) => decodeMessage(schema, data));
  }

  /** Registers the generated types of Proto.Actor itself. All their texts are names, and a message with a longer name is refused. */
  registerFramework(...schemas: readonly DescMessage[]): void {
    for (const schema of schemas) {
      // A gossip request contains entries of many members. `GossipStore` refuses single entries.
      const check = GOSSIP.test(schema.typeName) ? <Message>(message: Message) => message : checkNames;
      this.#add(schema, true, (data) => check(decodeFramework(schema, data)));
    }
  }

  #add(schema: DescMessage, isCostly: boolean, decode: (data: Uint8Array) => Message): void {
    const { typeName } = schema;
    this.#byName.set(typeName, { typeName, encode: (message) => toBinary(schema, message as Message), decode, isCostly });
  }

  /** @throws WIRE_REFUSED when the type of the message is not registered */
  serialize(message: unknown): Serialized {
    if (message instanceof EncodedMessage) {
      return { typeName: message.typeName, data: message.data, serializerId: message.serializerId, trusted: false };
    }
    const codec = this.#codecOf(message);
    if (codec === undefined) {
      throw new ProtogateError(
        'WIRE_REFUSED',
        `cannot send ${describe(message)} to another node: register its schema with remote.serialization.register, or send an EncodedMessage`,
      );
    }
    const data = codec.encode(message);
    return { typeName: codec.typeName, data, serializerId: 0, trusted: true, contents: codec.contents?.(message) };
  }

  /**
   * Decodes a message. If its type is not registered, returns it as an EncodedMessage.
   * @throws WIRE_MALFORMED
   */
  deserialize(typeName: string, data: Uint8Array, serializerId: number): unknown {
    const codec = serializerId === 0 ? this.#byName.get(typeName) : undefined;
    if (codec === undefined) return new EncodedMessage(typeName, data, serializerId);
    try {
      return codec.decode(data);
    } catch (error) {
      // Errors of other codecs can quote the payload.
      const problem = error instanceof ProtogateError ? `: ${error.message}` : '';
      throw new ProtogateError('WIRE_MALFORMED', `the payload is not a valid ${typeName}${problem}`, { cause: error });
    }
  }

  isCostly(typeName: string): boolean {
    return this.#byName.get(typeName)?.isCostly === true;
  }

  #codecOf(message: unknown): MessageCodec | undefined {
    if (typeof message !== 'object' || message === null) return undefined;
    const typeName = (message as { $typeName?: unknown }).$typeName;
    return typeof typeName === 'string' ? this.#byName.get(typeName) : this.#byClass.get(message.constructor);
  }
}

function describe(message: unknown): string {
  if (typeof message !== 'object' || message === null) return `a ${typeof message}`;
  return String((message as { $typeName?: unknown }).$typeName ?? message.constructor?.name ?? 'an object');
}
