import { toError } from '../../../common/errors.ts';
import type { EncodedMessage } from '../../actor/envelope.ts';
import type { Dialect, GrainRequestInfo } from '../../dialects/index.ts';
import { GrainError } from './grain-error.ts';

interface MethodSignature {
  readonly name: string;
  /** The type of the argument. */
  readonly input: string;
  /** @default false */
  readonly isStreaming?: boolean;
}

/** What the check of a call needs to know about a service. */
export interface ServiceSignature {
  readonly name: string;
  /** In the order of the service. */
  readonly methods: readonly MethodSignature[];
}

/**
 * Reads and checks a received call. `methodIndex` of the result is a method of the service. The argument is not decoded. Returns undefined
 * if the message is not a call.
 * @throws GrainError INVALID_ARGUMENT (the call is malformed, or its argument has another type); UNIMPLEMENTED (no such method)
 */
export function readMethodCall(grain: Dialect['grain'], message: EncodedMessage, service: ServiceSignature): GrainRequestInfo | undefined {
  let call: GrainRequestInfo | undefined;
  try {
    call = grain.readCall(message, service.methods);
  } catch (cause) {
    throw new GrainError('INVALID_ARGUMENT', toError(cause).message, { cause });
  }
  if (call === undefined) return undefined;
  const method = service.methods[call.methodIndex];
  if (method === undefined) throw new GrainError('UNIMPLEMENTED', `${service.name} has no method ${call.methodIndex}`);
  if (method.isStreaming)
    throw new GrainError('UNIMPLEMENTED', `${service.name} has the method ${method.name}, but streaming is not supported`);
  const problem = argumentProblem(method, call);
  if (problem !== undefined) throw new GrainError('INVALID_ARGUMENT', problem);
  return call;
}

/** Why the argument has the wrong type, or undefined. Go sends no type name. An empty message may have the type name of another language. */
export function argumentProblem({ name, input }: MethodSignature, { typeName, data }: GrainRequestInfo): string | undefined {
  return typeName === '' || typeName === input || data.length === 0 ? undefined : `${name} takes ${input}, not ${typeName}`;
}
