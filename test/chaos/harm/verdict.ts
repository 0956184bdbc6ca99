import type { Jump, LostCall } from './calls.ts';
import type { Fault } from './faults.ts';

/** What happened during one fault. */
export interface Period {
  readonly fault: Fault;
  readonly lost: readonly LostCall[];
  readonly jumps: readonly Jump[];
  /** Wall clock in ms. */
  readonly recoveredAt: number;
  /** Addresses of the members that have ended. */
  readonly ended: readonly string[];
  /** Addresses of the members that have started. */
  readonly started: readonly string[];
  /**
   * Identities for which C# members have created two activations without any other member: a C# directory ignores the late reply of a C#
   * host that was frozen (cluster.md §4.4).
   */
  readonly duplicatesOfCsharp: readonly string[];
}

/** Returns one line for each kind of violation. */
export function violationsOf({ fault, lost, jumps, recoveredAt, ended, started, duplicatesOfCsharp }: Period): readonly string[] {
  const unexpected = jumps.filter(({ from, to, home, identity }) => {
    if (from === undefined || ended.includes(from) || duplicatesOfCsharp.includes(identity)) return false;
    // When a Go member joins, it takes over actors, and their state is lost (cluster.md §4.2).
    return !(home === 'go' && to !== undefined && started.includes(to));
  });
  const late = lost.filter(({ startedAt }) => startedAt > recoveredAt);
  return [
    ...grouped(unexpected, ({ what, home, from, to }) => {
      const problem = what === 'lost' ? 'lost its state' : 'is active twice';
      return `a counter in the ${home} cluster ${problem}. It was on ${from}, which runs, and then on ${to}`;
    }),
    ...grouped(late, (call) => `lost after the recovery: ${describe(call)}`),
    ...grouped(
      lost.filter((call) => !late.includes(call) && !fault.explains(call)),
      (call) => `lost, although the fault does not affect this call: ${describe(call)}`,
    ),
  ];
}

/** Returns one line for each kind of loss. */
export function summaryOf({ lost, jumps }: Period): readonly string[] {
  return [...grouped(lost, describe), ...grouped(jumps, ({ home }) => `counter in the ${home} cluster began again`)];
}

function describe({ caller, home, reason }: LostCall): string {
  return `${caller.cluster ?? caller.name} → ${home}: ${general(reason)}`;
}

function grouped<T>(values: readonly T[], describe: (value: T) => string): readonly string[] {
  const counts = new Map<string, number>();
  for (const value of values) counts.set(describe(value), (counts.get(describe(value)) ?? 0) + 1);
  return [...counts].sort(([, a], [, b]) => b - a).map(([line, count]) => `${count} × ${line}`);
}

/** Replaces what differs between similar errors. */
function general(reason: string): string {
  return reason
    .replace(/\b(csharp|go)-\d+\b/g, 'N')
    .replace(/127\.0\.0\.1:\d+(\/[^\s"]+)?/g, 'ADDRESS')
    .replace(/\b(member|Member) \w{22,32}\b/g, '$1 ID')
    .replace(/\d+/g, 'N')
    .slice(0, 250);
}
