import { ProtogateError } from '../../common/errors.ts';
import { excerpt } from '../../common/excerpt.ts';
import { MAX_IDENTITY_LENGTH } from '../wire/index.ts';
import type { LookupResult } from './identity-lookup.ts';

/**
 * The error of a call whose virtual actor was not activated. After UNREACHABLE, another lookup can succeed.
 * @param why see `LookupResult`
 */
export function lookupError(
  status: Exclude<LookupResult['status'], 'OK'>,
  identity: string,
  kind: string,
  why = 'its owner did not reply in time',
): ProtogateError {
  switch (status) {
    case 'NO_SUCH_KIND':
      return new ProtogateError('NO_SUCH_KIND', `no member hosts the kind ${kind}`);
    case 'INVALID_IDENTITY':
      return new ProtogateError(
        'BAD_REQUEST',
        identity.length > MAX_IDENTITY_LENGTH
          ? `the identity ${excerpt(identity)} has ${identity.length} characters; the maximum is ${MAX_IDENTITY_LENGTH}`
          : `the kind ${kind} refuses the identity ${identity}`,
      );
    case 'FULL':
      return new ProtogateError('SHED', `${kind}/${identity} was not activated, because the limit of actors is reached`, {
        remedy: 'raise limits.activations (library: maxActivations), or add members',
      });
    default:
      return new ProtogateError('UNREACHABLE', `no activation of ${kind}/${identity}: ${why}`);
  }
}
