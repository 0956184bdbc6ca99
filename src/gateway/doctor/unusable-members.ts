import { UnusableAddress } from '../../member/cluster/liveness/own-address.ts';
import { OldLibrary } from '../../member/remote/old-library.ts';
import type { Check, Finding } from './check.ts';
import type { Contact } from './contacts.ts';
import { forEachMembership } from './members.ts';

/** Faults of members that look like faults of the network. */
export const unusableMemberChecks: readonly Check[] = [
  {
    code: 'PG310',
    group: 'members',
    title: 'all members are listed with the address that they advertise',
    run: forEachMembership(({ contacts }) => [...unusableAs(UnusableAddress, contacts), ...contacts.flatMap(checkNames)]),
  },
  {
    code: 'PG311',
    group: 'members',
    title: 'no member has a version of Proto.Actor that is too old',
    run: forEachMembership(({ contacts }) => unusableAs(OldLibrary, contacts)),
  },
];

function unusableAs(reason: typeof OldLibrary | typeof UnusableAddress, contacts: readonly Contact[]): readonly Finding[] {
  return contacts.flatMap(({ unusable, address: peer }) =>
    unusable instanceof reason ? { status: 'error', title: unusable.summary, remedy: unusable.remedy as string, peer } : [],
  );
}

function checkNames({ names, address: peer }: Contact): readonly Finding[] {
  if (names === undefined) return [];
  const title = `the member at ${names.listed} calls itself ${names.own}`;
  if (peer !== names.own)
    return [{ status: 'error', title: `${title}, so calls to it fail`, remedy: 'let the member advertise the address in the list', peer }];
  const remedy = `write ${names.own} in memberships[].provider.static.members, or let the member advertise ${names.listed}`;
  return [{ status: 'warning', title, detail: 'the gateway uses this address, so calls work', remedy, peer }];
}
