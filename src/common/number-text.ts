/** A number by the grammar of JSON. The groups are the sign, the whole part, the fraction and the exponent. */
export const JSON_NUMBER = /^(-?)(0|[1-9]\d*)(?:\.(\d+))?(?:[eE]([+-]?\d+))?$/;

/** A number as it was written, such as `12.50`. It stays text until the type of its field is known. */
export class NumberText {
  // Private, because a template can read the own properties of a value.
  readonly #text: string;

  constructor(text: string) {
    this.#text = text;
  }

  toString(): string {
    return this.#text;
  }
}
