import { elapse } from '../../elapse.ts';
import type { LostCall } from './calls.ts';
import { Member, NO_REPLY, type Part } from './parts.ts';
import type { System } from './system.ts';

export interface Fault {
  readonly name: string;
  /** The process that is hit. */
  readonly part?: Part;
  run(): Promise<void>;
  /** Whether the fault is a reason for the loss of this call. */
  explains(call: LostCall): boolean;
}

/** Returns all faults of a system. Each process is killed, replaced and frozen, and each gateway is cut off from a C# and a Go member. */
export function faultsOf(system: System): readonly Fault[] {
  return [
    ...system.parts.flatMap(faultsOfPart),
    ...system.gateways.flatMap((gateway) =>
      system.members
        .filter(({ link }) => link !== undefined)
        .map((member) => ({
          name: `cut off ${gateway.name} from ${member.name} for 15 s`,
          run: () => cut(gateway, member),
          explains: (call: LostCall) => gateway.explains(call) && member.explains(call),
        })),
    ),
    { name: 'restart Consul', run: () => system.consul.restart(), explains: () => false },
    { name: 'restart NATS', run: () => system.nats.restart(), explains: ({ reason }) => reason.startsWith(NO_REPLY) },
  ];
}

function faultsOfPart(part: Part): readonly Fault[] {
  const fault = (name: string, run: Fault['run']): Fault => ({ name, part, run, explains: (call) => part.explains(call) });
  return [
    fault(`kill ${part.name} and start it again`, () => part.process.kill().then(() => part.start())),
    {
      ...fault(`replace ${part.name}`, () => part.leave().then(() => part.start())),
      // A gateway that leaves loses no calls. C# and Go members lose a few (cluster.md §4.2).
      explains: (call) => part instanceof Member && part.explains(call),
    },
    ...[3, 10, 25].map((seconds) => fault(`freeze ${part.name} for ${seconds} s`, () => freeze(part, seconds))),
  ];
}

async function freeze({ process }: Part, seconds: number): Promise<void> {
  process.signal('SIGSTOP');
  await elapse(seconds * 1000, 'the process is frozen');
  process.signal('SIGCONT');
}

async function cut(gateway: Part, { link }: Member): Promise<void> {
  await link!.cut(gateway.process.pid);
  await elapse(15_000, 'the link is cut');
  link!.heal();
}
