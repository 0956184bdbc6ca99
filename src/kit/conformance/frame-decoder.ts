import { toJson } from '@bufbuild/protobuf';
import type { Schemas } from '../../gateway/schemas/schemas.ts';
import type { DialectName } from '../../member/dialects/index.ts';
import type { WireForm } from '../../member/wire/index.ts';
import { decodeMessage } from '../../member/wire/index.ts';
import { type Message, messagesIn } from './messages.ts';
import { type Json, Schema } from './schema.ts';

export interface DecodedFrame {
  readonly form: WireForm;
  readonly frame: Json;
}

/** Decodes frames of unknown nodes: detects their wire form, and the dialect of their messages. */
export class FrameDecoder {
  readonly #userTypes: Schemas | undefined;

  /** @param userTypes the message types of the application */
  constructor(userTypes?: Schemas) {
    this.#userTypes = userTypes;
  }

  /** Returns undefined if the bytes are not a frame. */
  decode(bytes: Uint8Array): DecodedFrame | undefined {
    // In the forms P and S, the first field is not a text but a message (remote.md §0.1).
    const classic = this.#decodeAs('L', bytes);
    const [typeName] = (classic?.frame['type_names'] ?? []) as readonly string[];
    if (typeName && !isMessage(typeName)) return classic;
    const decoded = this.#decodeAs('S', bytes);
    const { targets = [] } = (decoded?.frame['message_batch'] ?? {}) as { targets?: readonly string[] };
    return (targets.some(isMessage) ? this.#decodeAs('P', bytes) : undefined) ?? decoded;
  }

  /** @param dialect the dialect of earlier messages of the same node */
  messages({ form, frame }: DecodedFrame, dialect: DialectName): { readonly dialect: DialectName; readonly messages: readonly Message[] } {
    const read = (candidate: DialectName) => this.#messages(frame, Schema.of(candidate, form));
    const countUnknown = (messages: readonly Message[]) => messages.filter(({ body }) => body === undefined).length;
    if (form === 'L') return { dialect, messages: read('classic') };
    const messages = read(dialect);
    if (countUnknown(messages) === 0) return { dialect, messages };
    // For example, only Go has the type `cluster.GossipRequest`, and only C# has `cluster.gossip.GossipRequest`.
    const other = dialect === 'go' ? 'csharp' : 'go';
    const others = read(other);
    return countUnknown(others) < countUnknown(messages) ? { dialect: other, messages: others } : { dialect, messages };
  }

  /** Decodes the request or response of a unary call. */
  unary(method: string, type: string, bytes: Uint8Array): Json | undefined {
    return Schema.of('csharp', method === 'Connect' ? 'L' : 'S').decode(`remote.${type}`, bytes);
  }

  #decodeAs(form: WireForm, bytes: Uint8Array): DecodedFrame | undefined {
    try {
      return { form, frame: Schema.of('csharp', form).decodeFrame(bytes) };
    } catch {
      return undefined;
    }
  }

  #messages(frame: Json, schema: Schema): readonly Message[] {
    return messagesIn(frame, '', schema).map((message) => {
      const body = this.#body(message.type, message.message_data, schema);
      if (body === undefined) return message;
      // A grain call contains another message.
      const { message_type_name: type, message_data: data } = body as { message_type_name?: string; message_data?: Uint8Array };
      const inner = type && data && this.#body(type, data, schema);
      return { ...message, body: inner ? { ...body, message_data: inner } : body };
    });
  }

  /** Returns undefined if the type is unknown or the bytes do not fit. */
  #body(type: string, bytes: Uint8Array, schema: Schema): Json | undefined {
    const known = schema.decode(type, bytes);
    const own = this.#userTypes?.message(type);
    if (known !== undefined || own === undefined) return known;
    try {
      return toJson(own, decodeMessage(own, bytes), { registry: this.#userTypes!.registry, useProtoFieldName: true }) as Json;
    } catch {
      return undefined;
    }
  }
}

/** An encoded message begins with a control character. Names and ids never do (remote.md §2.4). */
function isMessage(text: string): boolean {
  return text !== '' && text < ' ';
}
