import {
  type DescEnum,
  type DescEnumValue,
  type DescExtension,
  type DescField,
  type DescMessage,
  type DescService,
  ScalarType,
} from '@bufbuild/protobuf';
import { FeatureSet_FieldPresence } from '@bufbuild/protobuf/wkt';
import { heldBytes } from '../../common/byte-budget.ts';
import { excerpt } from '../../common/excerpt.ts';
import type { Schemas } from './schemas.ts';

/** A method, a field or an enum value. Members use its number, callers use its name. */
interface Item {
  readonly name: string;
  readonly number: number;
  /** What else must stay the same, such as its type. */
  readonly traits: Readonly<Record<string, string>>;
  /** Its names in JSON, in lower case because of `fieldNames: ignoreCase`. */
  readonly keys?: readonly string[];
  readonly isRequired?: boolean;
  /** It is defined in another file, so it can disappear with that file. */
  readonly isExtension?: boolean;
}

/** The first and the last number. */
type Range = readonly [first: number, last: number];

/** A service, a message or an enum. */
interface Outline {
  /** Such as `method`. */
  readonly itemsAre: string;
  readonly typeName: string;
  /** By name. */
  readonly items: Map<string, Item>;
  /** By their text, so that each range is remembered once. */
  readonly reserved: Map<string, Range>;
}

/** Maximum growth of the history after the start. Any client with access to the bucket can add and remove definitions. */
const MAX_GROWTH_BYTES = 256 * 1024 ** 2;

/**
 * Every definition that this process has used. Members can still use each of them, so new schemas must be compatible with all: also with
 * those that an earlier change has removed. The rules are those of `buf breaking` with WIRE_JSON, but the type and presence of a field are fixed.
 */
export class SchemaHistory {
  /** Messages and enums by kind and full name. Services by each name of a kind that has meant them. */
  readonly #outlines = new Map<string, Outline>();
  #bytes = 0;
  #maxBytes: number | undefined;

  /** @param withShortNames false while files are missing, which can give a short name another meaning */
  add(schemas: Schemas, withShortNames: boolean): void {
    for (const [key, outline] of outlinesOf(schemas, withShortNames)) {
      const known = this.#outlines.get(key) ?? { ...outline, items: new Map(), reserved: new Map() };
      if (!this.#outlines.has(key)) this.#bytes += heldBytes(key, outline.typeName);
      this.#outlines.set(key, known);
      for (const [name, item] of outline.items) {
        if (!known.items.has(name)) this.#bytes += heldBytes(name, ...(item.keys ?? []), ...Object.values(item.traits));
        known.items.set(name, item);
      }
      for (const [text, range] of outline.reserved) {
        if (!known.reserved.has(text)) this.#bytes += heldBytes(text);
        known.reserved.set(text, range);
      }
    }
    this.#maxBytes ??= this.#bytes + MAX_GROWTH_BYTES;
  }

  /** Describes each change that members or callers would misread. A missing definition is not such a change: its calls fail. */
  *incompatibilities(schemas: Schemas): Iterable<string> {
    if (this.#bytes > (this.#maxBytes ?? this.#bytes)) yield 'the schemas have had too many different definitions since the start';
    for (const [key, outline] of outlinesOf(schemas, true)) {
      const known = this.#outlines.get(key);
      if (known !== undefined) yield* compare(known, outline);
    }
  }
}

/** The names of kinds that `before` describes and `after` does not: the service is missing, or its short name has become ambiguous. */
export function lostKinds(before: Schemas, after: Schemas): readonly string[] {
  return [...before.kinds.kinds].filter((kind) => before.serviceOf(kind, undefined) && !after.serviceOf(kind, undefined));
}

function* compare(known: Outline, { typeName, itemsAre, items, reserved }: Outline): Iterable<string> {
  const describe = ({ name }: Item) => `the ${itemsAre} ${typeName}.${excerpt(name)}`;
  const byNumber = new Map(Array.from(items.values(), (item) => [item.number, item]));
  const missing = [...known.items.values()].filter(({ name }) => !items.has(name));
  const added = [...items.values()].filter(({ name }) => !known.items.has(name));
  for (const before of known.items.values()) {
    const now = items.get(before.name);
    if (now === undefined) continue;
    if (now.number !== before.number) yield `${describe(now)} moves from number ${before.number} to ${now.number}`;
    else
      for (const [trait, value] of Object.entries(before.traits))
        if (now.traits[trait] !== value)
          yield `${describe(now)} changes its ${trait} from ${excerpt(value)} to ${excerpt(now.traits[trait] as string)}`;
  }
  const retired = within(reserved, missing);
  for (const before of missing) {
    const other = byNumber.get(before.number);
    if (other !== undefined)
      yield `${describe(before)} is removed or renamed, and its number ${before.number} means ${excerpt(other.name)}`;
    else if (itemsAre === 'method' || before.isRequired) yield `${describe(before)} is removed`;
    else if (!retired.has(before) && !before.isExtension) yield `${describe(before)} is removed without \`reserved ${before.number};\``;
  }
  for (const item of within(known.reserved, added)) yield `${describe(item)} has the number ${item.number}, which was reserved`;
  for (const item of added) if (item.isRequired) yield `${describe(item)} is new and required`;
  const byKey = new Map([...known.items.values()].flatMap((item) => (item.keys ?? []).map((key) => [key, item])));
  for (const item of added) {
    const other = item.keys?.map((key) => byKey.get(key)).find((before) => before !== undefined && before.number !== item.number);
    if (other !== undefined) yield `${describe(item)} is new, and JSON could confuse it with ${excerpt(other.name)}`;
  }
}

/** The items whose numbers are in a range. It sorts both, because a file in a bucket can have very many of each. */
function within(ranges: ReadonlyMap<string, Range>, items: readonly Item[]): ReadonlySet<Item> {
  const sorted = [...ranges.values()].sort(([a], [b]) => b - a);
  const found = new Set<Item>();
  let end = Number.NEGATIVE_INFINITY;
  for (const item of items.toSorted((a, b) => a.number - b.number)) {
    while (sorted.length > 0 && sorted.at(-1)![0] <= item.number) end = Math.max(end, sorted.pop()![1]);
    if (item.number <= end) found.add(item);
  }
  return found;
}

function outlinesOf(schemas: Schemas, withShortNames: boolean): ReadonlyMap<string, Outline> {
  const outlines = new Map<string, Outline>();
  const extensions: DescExtension[] = [];
  for (const type of schemas.registry) {
    if (type.kind === 'extension') extensions.push(type);
    // The built-in types cannot change.
    else if (type.file.proto.package === 'google.protobuf') continue;
    else outlines.set(`${type.kind === 'service' ? 'kind' : type.kind} ${type.typeName}`, outlineOf(type));
  }
  // Go members know a kind by its short name. So a service of another package can take its place.
  for (const kind of withShortNames ? schemas.kinds.kinds : []) {
    const outline = outlines.get(`kind ${schemas.serviceOf(kind, undefined)?.name ?? ''}`);
    if (outline !== undefined) outlines.set(`kind ${kind}`, outline);
  }
  for (const extension of extensions) {
    const item = { ...fieldOf(extension), name: extension.jsonName, isExtension: true };
    outlines.get(`message ${extension.extendee.typeName}`)?.items.set(item.name, item);
  }
  return outlines;
}

function outlineOf(type: DescService | DescMessage | DescEnum): Outline {
  const outline = (itemsAre: string, items: readonly Item[], reserved: readonly Range[] = []): Outline => ({
    itemsAre,
    typeName: type.typeName,
    items: new Map(items.map((item) => [item.name, item])),
    reserved: new Map(reserved.map((range) => [range.join(), range])),
  });
  if (type.kind === 'service') {
    // The number of a method is its position (cluster.md §10.1).
    const methods = type.methods.map(({ name, input, output, methodKind }, number) => {
      return { name, number, traits: { input: input.typeName, output: output.typeName, streaming: methodKind } };
    });
    return outline('method', methods);
  }
  // The end of a range is included for enums, but not for messages.
  const reserved = type.proto.reservedRange.map(({ start, end }) => [start, type.kind === 'enum' ? end : end - 1] as const);
  if (type.kind === 'message') return outline('field', type.fields.map(fieldOf), reserved);
  // Replies have the first of several names of a number.
  const names = new Map(type.values.toReversed().map(({ number, jsonName }) => [number, jsonName]));
  const values = type.values.map((value) => {
    return { name: value.name, number: value.number, keys: keysOf(value), traits: { 'name in replies': names.get(value.number)! } };
  });
  return outline('enum value', values, reserved);
}

function fieldOf(field: DescField | DescExtension): Item {
  const isRequired = field.presence === FeatureSet_FieldPresence.LEGACY_REQUIRED;
  const isZeroDefault = !/^(?:string|bytes|enum )/.test(typeOf(field)) && ['0', 'false'].includes(field.proto.defaultValue);
  const traits = {
    type: typeOf(field),
    label: field.fieldKind === 'list' ? 'repeated' : isRequired ? 'required' : 'singular',
    // With implicit presence, a zero is not sent. A member with explicit presence reads this as a missing value.
    presence: field.presence === FeatureSet_FieldPresence.IMPLICIT ? 'implicit' : 'explicit (optional)',
    'JSON name': field.jsonName,
    oneof: field.oneof?.name ?? '(none)',
    default: (!isZeroDefault && field.proto.defaultValue) || '(none)',
  };
  return { name: field.name, number: field.number, traits, keys: keysOf(field), isRequired };
}

function keysOf({ kind, name, jsonName }: DescField | DescExtension | DescEnumValue): readonly string[] {
  return (kind === 'extension' ? [] : [name, jsonName]).map((key) => key.toLowerCase());
}

function typeOf(field: DescField | DescExtension): string {
  const scalar = (type: ScalarType) => ScalarType[type].toLowerCase();
  const value = field.message?.typeName ?? (field.enum ? `enum ${field.enum.typeName}` : scalar(field.scalar as ScalarType));
  if (field.fieldKind === 'map') return `map<${scalar(field.mapKey)}, ${value}>`;
  return 'delimitedEncoding' in field && field.delimitedEncoding ? `group ${value}` : value;
}
