import type { Command } from 'commander';
import type { KindInfo } from '../gateway/api/cluster-client.ts';
import type { CliContext } from './context.ts';
import { asList } from './list.ts';

/** `protogate kinds` */
export function addKinds(program: Command, context: CliContext): void {
  const command = program
    .command('kinds')
    .description('list the kinds that can be called, with their methods')
    .addHelpText('after', '\nExamples:\n  $ protogate kinds --json\n  $ protogate kinds --watch');
  asList<KindInfo>(command, context, {
    path: ['v1', 'kinds'],
    header: (isWide) => ['KIND', 'MEMBERSHIP', 'OFFERED IN', ...(isWide ? ['SERVICE'] : []), 'METHODS', 'MEMBERS'],
    row: ({ service, methods, members, outage, ...info }, isWide) => [
      info.kind,
      info.membership || '-',
      offersOf(info) || '-',
      ...(isWide ? [service ?? '-'] : []),
      methods.map(({ name }) => name).join(', ') || '-',
      `${isWide ? members.join(', ') || '-' : members.length}${outage === undefined ? '' : ` (${outage})`}`,
    ],
  });
}

/** The memberships whose members can call the kind, with the name that they use: `go as dotnet.Hello`. */
export function offersOf({ kind, offeredIn, offeredAs = {} }: Pick<KindInfo, 'kind' | 'offeredIn' | 'offeredAs'>): string {
  const nameIn = (membership: string) => (Object.hasOwn(offeredAs, membership) ? offeredAs[membership] : kind);
  return offeredIn.map((membership) => (nameIn(membership) === kind ? membership : `${membership} as ${nameIn(membership)}`)).join(', ');
}
