import { type DescExtension, type DescField, ScalarType } from '@bufbuild/protobuf';
import { NumberText } from '../../common/number-text.ts';

/** Maximum length of a value or key in an error, in characters. */
const MAX_SHOWN_LENGTH = 40;

/** A JSON value that does not match its field, with the path to the field. Has two texts, as `ProtogateError`. */
export class FieldError extends Error {
  path = '';
  pathForCaller = '';
  readonly textForCaller: string;

  constructor(message: string, textForCaller = message) {
    super(message);
    this.textForCaller = textForCaller;
  }
}

/** The step of a key in a map, because such a key can be as secret as a value. */
export const HIDDEN_KEY = '[…]';

/** Prepends a step to the path of a `FieldError`. Returns other errors unchanged. */
export function withPath(thrown: unknown, step: string, stepForCaller = step): unknown {
  if (!(thrown instanceof FieldError)) return thrown;
  thrown.path = step + thrown.path;
  thrown.pathForCaller = stepForCaller + thrown.pathForCaller;
  return thrown;
}

/**
 * Replaces a MessagePack value that JSON does not have, such as binary data in a string field. It is a symbol, because no field accepts symbols.
 *
 * @param description shown in the error
 */
export const unsupported = (description: string): symbol => Symbol(description);

export function expected(form: string, value: unknown): FieldError {
  const problem = `expected ${form}`;
  return new FieldError(problem, `${problem}, got ${formatValue(value)}`);
}

export function describe(field: DescField | DescExtension): string {
  if (field.message) return field.message.typeName;
  if (field.enum) {
    const names = field.enum.values.map(({ name }) => name);
    return `${field.enum.typeName} (${names.slice(0, 12).join(', ')}${names.length > 12 ? ', …' : ''})`;
  }
  return describeScalar(field.scalar as ScalarType);
}

export function describeEntry(field: DescField & { fieldKind: 'map' }): string {
  return `${describeScalar(field.mapKey)} key and ${describe(field)}`;
}

export function describeScalar(scalar: ScalarType): string {
  return scalar === ScalarType.BYTES ? 'bytes (base64)' : ScalarType[scalar].toLowerCase();
}

export function formatValue(value: unknown): string {
  if (typeof value === 'symbol') return value.description ?? '';
  if (Array.isArray(value)) return 'an array';
  if (typeof value === 'object' && value !== null && !(value instanceof NumberText)) return 'an object';
  return truncate(typeof value === 'string' ? JSON.stringify(value.slice(0, MAX_SHOWN_LENGTH)) : String(value));
}

export const formatKey = (key: string): string => `[${formatValue(key)}]`;

export function truncate(text: string): string {
  return text.length > MAX_SHOWN_LENGTH ? `${text.slice(0, MAX_SHOWN_LENGTH - 1)}…` : text;
}
