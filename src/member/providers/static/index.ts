import { ProtogateError } from '../../../common/errors.ts';
import type { ProviderFactory } from '../../cluster/members/provider.ts';
import { isClusterDialect } from '../../dialects/index.ts';
import { type FixedOptions, FixedProvider } from './provider.ts';

export type { FixedMember, FixedOptions } from './provider.ts';

/**
 * Finds members at fixed addresses, without a registry. A member counts as present while it replies to the handshake.
 * @throws CONFIG_INVALID, from `Cluster.join`, for an address that is not `host:port`, or if the membership cannot identify peers
 */
export function fixed(options: FixedOptions): ProviderFactory {
  return ({ dialect, identify, ownAddressOf, standingOf = () => 'mutual' as const, logger }) => {
    if (identify === undefined)
      throw new ProtogateError('CONFIG_INVALID', 'a static member list needs a membership that can identify the node at an address');
    return new FixedProvider(options, { identify, ownAddressOf, standingOf, logger }, isClusterDialect(dialect));
  };
}
