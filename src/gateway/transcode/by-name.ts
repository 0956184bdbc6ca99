import type { DescEnumValue, DescField } from '@bufbuild/protobuf';

/** Finds what belongs to a field or an enum value, by its proto name or its JSON name. */
export class ByName<T> {
  readonly #preferred = new Map<string, T>();
  readonly #others = new Map<string, T>();
  /** Undefined for names that differ only in upper and lower case: only the exact name finds them. */
  readonly #lowerCase: Map<string, T | undefined> | undefined;

  /** @param ignoreCase find names that differ in upper and lower case too. An exact name is preferred */
  constructor(ignoreCase: boolean) {
    this.#lowerCase = ignoreCase ? new Map() : undefined;
  }

  set({ kind, name, jsonName }: DescField | DescEnumValue, value: T): void {
    // A JSON name can be the proto name of another item. Go prefers the first field with this JSON name, but the proto name of an enum value.
    const [preferred, other] = kind === 'field' ? [jsonName, name] : [name, jsonName];
    if (!this.#preferred.has(preferred)) this.#preferred.set(preferred, value);
    if (!this.#others.has(other)) this.#others.set(other, value);
    for (const key of [name.toLowerCase(), jsonName.toLowerCase()]) {
      const isAmbiguous = this.#lowerCase?.has(key) && this.#lowerCase.get(key) !== value;
      this.#lowerCase?.set(key, isAmbiguous ? undefined : value);
    }
  }

  get(key: string): T | undefined {
    return this.#preferred.get(key) ?? this.#others.get(key) ?? this.#lowerCase?.get(key.toLowerCase());
  }
}
