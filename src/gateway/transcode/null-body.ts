import type { ContentType } from '../api/cluster-client.ts';

/** The reply of a C# method that has returned null. Protobuf has no such value. */
export const NULL_BODIES: Readonly<Record<ContentType, Uint8Array>> = {
  'application/json': Buffer.from('null'),
  'application/msgpack': Uint8Array.of(0xc0),
  'application/protobuf': new Uint8Array(0),
};

/** Whether a body is null instead of an output of this type. For `Value`, null is an output like any other. */
export function isNullBody(typeName: string, contentType: ContentType, body: Uint8Array): boolean {
  return body.length > 0 && typeName !== 'google.protobuf.Value' && Buffer.compare(body, NULL_BODIES[contentType]) === 0;
}
