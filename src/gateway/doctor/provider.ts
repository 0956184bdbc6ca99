import type { Membership } from '../clusters/membership.ts';
import type { MembershipConfig } from '../config/index.ts';
import { type Check, type Finding, NotChecked, type Subject } from './check.ts';

export interface CheckedMembership {
  readonly membership: Membership;
  readonly config: MembershipConfig;
  readonly subject: Subject;
}

/** Runs a check for each membership that uses a provider. If `run` throws NotChecked, only this membership is skipped. */
export function forEachUserOf(
  provider: 'consul' | 'kubernetes',
  run: (checked: CheckedMembership) => Promise<readonly Finding[]>,
): Check['run'] {
  return async (subject) => {
    const configs = subject.config.memberships.filter((config) => provider in config.provider);
    const findings = configs.map(async (config) => {
      const membership = subject.memberships.find(({ name }) => name === config.name)!;
      try {
        return (await run({ membership, config, subject })).map((finding) => ({ membership: config.name, ...finding }));
      } catch (error) {
        if (!(error instanceof NotChecked)) throw error;
        return [{ status: 'skipped', detail: error.message, membership: config.name } as const];
      }
    });
    return (await Promise.all(findings)).flat();
  };
}
