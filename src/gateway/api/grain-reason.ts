import { headerBytes } from '../../common/byte-budget.ts';
import type { ApiError } from '../../common/errors.ts';
import { GrainError } from '../../member/cluster/index.ts';

/** Larger metadata is left out, because an error must fit into a NATS message. */
const MAX_METADATA_BYTES = 8 * 1024;

/** The reason that the actor gave for its error, for the field `reason` of the reply. */
export function grainReason(error: ApiError): string | undefined {
  return error instanceof GrainError && error.reason !== '' ? error.reason : undefined;
}

/** The metadata that a Go actor gave with its error. Other gateways pass it on to their Go members. */
export function grainMetadata(error: ApiError): Readonly<Record<string, string>> | undefined {
  return error instanceof GrainError && headerBytes(error.metadata) <= MAX_METADATA_BYTES ? error.metadata : undefined;
}
