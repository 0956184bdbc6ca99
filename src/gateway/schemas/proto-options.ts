import { type DescMessage, fromJson, type JsonObject, type JsonValue, type MessageShape } from '@bufbuild/protobuf';
import { FieldDescriptorProto_Type as FieldType } from '@bufbuild/protobuf/wkt';
import { toError } from '../../common/errors.ts';
import { integerOf, type Tokens } from './proto-tokens.ts';

/** Options that change bytes, JSON or generated code. Others are ignored, so their imports can be missing. */
const SUPPORTED = /^(?:allow_alias|deprecated|idempotency_level|jstype|message_set_wire_format|packed|features\.\w+)$/;

/** The options of a definition in a `.proto` file. */
export class Options {
  readonly #tokens: Tokens;
  /** By name, such as `features.enum_type`. Strings are bytes. Names and numbers are texts. */
  readonly #values = new Map<string, { readonly value: Buffer | string; readonly line: number }>();

  constructor(tokens: Tokens) {
    this.#tokens = tokens;
  }

  /** Reads `option name = value;` if it is next. */
  acceptStatement(): boolean {
    if (!this.#tokens.accept('option')) return false;
    this.#read();
    this.#tokens.expect(';');
    return true;
  }

  /** Reads `[name = value, …]` if it is next. */
  acceptList(): this {
    if (!this.#tokens.accept('[')) return this;
    do this.#read();
    while (this.#tokens.accept(','));
    this.#tokens.expect(']');
    return this;
  }

  text(name: string): string | undefined {
    return this.#values.get(name)?.value.toString();
  }

  /** The supported options, as a property of a descriptor. */
  as<Desc extends DescMessage>(schema: Desc): { options?: MessageShape<Desc> } {
    const json: JsonObject = {};
    const features: JsonObject = {};
    let options: MessageShape<Desc> | undefined;
    for (const [name, { value, line }] of this.#values) {
      if (!SUPPORTED.test(name)) continue;
      const [, feature] = name.split('.');
      const parsed: JsonValue = value === 'true' || (value !== 'false' && value.toString());
      if (feature === undefined) json[name] = parsed;
      else json['features'] = Object.assign(features, { [feature]: parsed });
      try {
        options = fromJson(schema, json, { ignoreUnknownFields: true });
      } catch (thrown) {
        throw this.#tokens.error(toError(thrown).message, `correct the option ${name}`, line);
      }
    }
    return options === undefined ? {} : { options };
  }

  /** The option `default`, as a property of the descriptor of a field. */
  defaultFor(type: FieldType | undefined): { defaultValue?: string } {
    const value = this.#values.get('default')?.value;
    if (value === undefined) return {};
    if (typeof value === 'string') return { defaultValue: value.replace(/(?<=^-?)0\w+$/, (digits) => String(integerOf(digits) ?? digits)) };
    if (type !== FieldType.BYTES) return { defaultValue: value.toString() };
    const octal = (byte: string): string => `\\${byte.charCodeAt(0).toString(8).padStart(3, '0')}`;
    return {
      defaultValue: value.toString('latin1').replace(/[^ -~]|["'\\]/g, (byte) => (/["'\\]/.test(byte) ? `\\${byte}` : octal(byte))),
    };
  }

  #read(): void {
    const tokens = this.#tokens;
    const { line } = tokens.peek();
    const parts: string[] = [];
    do {
      const isCustom = tokens.accept('(');
      parts.push(isCustom ? `(${tokens.dottedName()})` : tokens.read('the name of an option', 'name'));
      if (isCustom) tokens.expect(')');
    } while (tokens.accept('.'));
    const name = parts.join('.');
    tokens.expect('=');
    if (tokens.peek().kind === 'string') this.#values.set(name, { value: tokens.bytes(), line });
    else if (tokens.accept('{')) this.#readMessage(name, line);
    else {
      const sign = tokens.accept('-') ? '-' : '';
      tokens.accept('+');
      this.#values.set(name, { value: sign + tokens.read('a value', tokens.peek().kind === 'number' ? 'number' : 'name'), line });
    }
  }

  /** Skips a message in text format. Only `features = { enum_type: OPEN }` has values that are needed. */
  #readMessage(name: string, line: number): void {
    const tokens = this.#tokens;
    for (let depth = 1; depth > 0; ) {
      const text = tokens.read("'}'");
      if (text === '{' || text === '<') depth++;
      else if (text === '}' || text === '>') depth--;
      else if (depth === 1 && name === 'features' && tokens.peek().text === ':')
        this.#values.set(`${name}.${text}`, { value: tokens.peek(1).text, line });
    }
  }
}
