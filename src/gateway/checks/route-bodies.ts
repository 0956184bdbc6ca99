import type { DescField, DescMessage, Registry } from '@bufbuild/protobuf';
import { apiErrorOf } from '../../common/errors.ts';
import { BodyTemplate } from '../routes/body-template.ts';
import { ByName } from '../transcode/by-name.ts';
import { JsonEncoder } from '../transcode/json-encoder.ts';

/**
 * Returns why a body template can never build a valid message of this type: it has an unknown field, or a constant with a wrong type. Returns
 * undefined if there is no such problem.
 */
export function findBodyProblem(body: unknown, type: DescMessage, registry: Registry, ignoreCase: boolean): string | undefined {
  const unknown = findUnknownField(body, type, ignoreCase);
  if (unknown !== undefined) return unknown;
  const constants = BodyTemplate.parse(body).constants;
  // The whole body is one reference, so its validity depends only on the payload.
  if (constants === undefined) return undefined;
  try {
    new JsonEncoder(registry, { ignoreCase, partial: true }).encode(type, constants);
  } catch (thrown) {
    return apiErrorOf(thrown).textForCaller;
  }
  return undefined;
}

/** Compares only names, because a reference can have a value of any type. */
function findUnknownField(written: unknown, type: DescMessage, ignoreCase: boolean, path = ''): string | undefined {
  // The types of google.protobuf have a special JSON format.
  if (typeof written !== 'object' || written === null || type.typeName.startsWith('google.protobuf.')) return undefined;
  const fields = new ByName<DescField>(ignoreCase);
  for (const field of type.fields) fields.set(field, field);
  for (const [key, value] of Object.entries(written)) {
    const at = path === '' ? key : `${path}.${key}`;
    const field = fields.get(key);
    if (field === undefined) {
      if (key.startsWith('[')) continue;
      return `${at}: unknown field; ${type.typeName} has ${type.fields.map(({ jsonName }) => jsonName).join(', ') || 'none'}`;
    }
    if (field.message === undefined || typeof value !== 'object' || value === null) continue;
    const inner = field.fieldKind === 'message' ? [['', value]] : Object.entries(value).map(([name, item]) => [`[${name}]`, item]);
    for (const [step, item] of inner) {
      const found = findUnknownField(item, field.message, ignoreCase, `${at}${step}`);
      if (found !== undefined) return found;
    }
  }
  return undefined;
}
