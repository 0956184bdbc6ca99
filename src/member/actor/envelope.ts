import { headerBytes, MESSAGE_BYTES } from '../../common/byte-budget.ts';
import { ProtogateError } from '../../common/errors.ts';
import { MessageMemory } from './message-memory.ts';
import type { PID } from './pid.ts';

export type Headers = Readonly<Record<string, string>>;

/** Returns an error if a value is not a string. Programs without types can pass any value. */
export function headersError(headers: Headers | undefined): ProtogateError | undefined {
  for (const name in headers) {
    const type = typeof headers[name];
    if (type !== 'string') return new ProtogateError('BAD_REQUEST', `the header "${name}" must be a string, not ${type}`);
  }
  return undefined;
}

/** Returns a copy in which this header has this value. */
export function withHeader(headers: Headers | undefined, name: string, value: string): Headers {
  // The spread comes last (rule 12 of the hot path). It may copy an old value of this header, so the value is set again.
  const copy = { [name]: value, ...headers };
  copy[name] = value;
  return copy;
}

/** A message that can contain data from other nodes, NATS or HTTP. */
export abstract class SizedMessage {
  abstract readonly memory: MessageMemory;
}

/** A user message with a sender or headers. Messages without them need no envelope. */
export class MessageEnvelope {
  readonly message: unknown;
  readonly sender: PID | undefined;
  readonly headers: Headers | undefined;
  #memory: MessageMemory | undefined;

  /**
   * @param memory required for a decoded message from outside, because only a `SizedMessage` knows its own memory
   * @throws ProtogateError BAD_REQUEST if a header is not a string
   */
  constructor(message: unknown, sender?: PID, headers?: Headers, memory?: MessageMemory) {
    const error = headersError(headers);
    if (error !== undefined) throw error;
    this.message = message;
    this.sender = sender;
    this.headers = headers;
    this.#memory = memory;
  }

  /** See `memoryOf`. */
  get memory(): MessageMemory | undefined {
    const { message, headers } = this;
    if (this.#memory === undefined && message instanceof SizedMessage)
      this.#memory = headers === undefined ? message.memory : new MessageMemory(message.memory.bytes + headerBytes(headers));
    return this.#memory;
  }
}

/**
 * The memory of a message that came from another node, NATS or HTTP. Undefined for messages that this process has created: mailboxes limit
 * only their number.
 */
export function memoryOf(messageOrEnvelope: unknown): MessageMemory | undefined {
  return messageOrEnvelope instanceof MessageEnvelope || messageOrEnvelope instanceof SizedMessage ? messageOrEnvelope.memory : undefined;
}

export function messageOf(messageOrEnvelope: unknown): unknown {
  return messageOrEnvelope instanceof MessageEnvelope ? messageOrEnvelope.message : messageOrEnvelope;
}

export function senderOf(messageOrEnvelope: unknown): PID | undefined {
  return messageOrEnvelope instanceof MessageEnvelope ? messageOrEnvelope.sender : undefined;
}

export function headersOf(messageOrEnvelope: unknown): Headers | undefined {
  return messageOrEnvelope instanceof MessageEnvelope ? messageOrEnvelope.headers : undefined;
}

/**
 * A serialized message. Actors receive it if a message from another node has no registered codec for its `typeName`; otherwise they receive
 * the decoded message (remote/serialization.ts). It can also be sent, if the data is already encoded.
 */
export class EncodedMessage extends SizedMessage {
  /** Full protobuf name. For `serializerId` 1, the name that the sender used. */
  readonly typeName: string;
  /** 0 = protobuf, 1 = JSON. */
  readonly serializerId: number;
  /** Undefined until the first use of `data`, if a subclass encodes the message. Not `#encoded`, because tests compare messages. */
  protected encoded: Uint8Array | undefined;
  #memory: MessageMemory | undefined;

  /** @param data undefined only for subclasses that override `encode` */
  constructor(typeName: string, data: Uint8Array | undefined, serializerId = 0) {
    super();
    this.typeName = typeName;
    this.serializerId = serializerId;
    this.encoded = data;
  }

  /** A view into the received frame. Copy it if you keep it. */
  get data(): Uint8Array {
    this.encoded ??= this.encode();
    return this.encoded;
  }

  get memory(): MessageMemory {
    this.#memory ??= new MessageMemory(this.typeName.length + this.size + MESSAGE_BYTES);
    return this.#memory;
  }

  /** Memory of the content, in bytes. */
  protected get size(): number {
    return this.data.length;
  }

  protected encode(): Uint8Array {
    throw new TypeError(`${this.typeName} has no data`);
  }
}
