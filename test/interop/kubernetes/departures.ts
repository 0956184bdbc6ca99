import { MemberRing } from '../../../src/member/hashing/member-ring.ts';
import type { PodProcess } from '../../kubernetes/members.ts';
import { withoutLossOfGo } from '../lost-in-flight.ts';
import type { FailedCall } from './load.ts';

interface Departure {
  readonly member: PodProcess;
  /** The member list before its successor joined. Some callers may still have this list. */
  readonly listed: readonly PodProcess[];
  /** In ms of `performance.now`. */
  readonly startedMs: number;
  readonly endedMs: number;
}

/** Remembers when processes left, to explain failed calls. */
export class Departures {
  readonly #all: Departure[] = [];

  /** @param leave resolves when no member lists `member` any more */
  async record(member: PodProcess, listed: readonly PodProcess[], leave: () => Promise<void>): Promise<void> {
    const startedMs = performance.now();
    await leave();
    this.#all.push({ member, listed, startedMs, endedMs: performance.now() });
  }

  /** Describes the failed calls that no known fault of C# or Go explains. No call of a gateway is ever explained. */
  unexplained(calls: readonly FailedCall[]): string[] {
    // Go calls only a kind of the gateways.
    const isHost = ({ member, listed }: Departure) => member.program === 'gateway' && listed.includes(member);
    return withoutLossOfGo(calls, (call) => this.#during(call).some(isHost))
      .filter((call) => !this.#isLostByDirectory(call))
      .map((call) => this.#describe(call));
  }

  /** A C# directory node that leaves does not reply to all requests, also in a cluster without gateways (cluster.md §4.4). */
  #isLostByDirectory(call: FailedCall): boolean {
    if (call.caller.program !== 'csharp identity' || !call.error.includes('TimeoutException')) return false;
    // The lookup ends after 5 s. A call to an actor that does not reply has the same error, but at its deadline of 20 s.
    if (call.durationMs > 10_000) return false;
    return this.#during(call).some(({ member, listed }) => member.program !== 'gateway' && directoryNode(call, listed) === member.address);
  }

  #describe(call: FailedCall): string {
    const { caller, identity, error, startedMs, durationMs } = call;
    const leaving = this.#during(call).map(
      (one) => `${one.member.program} began to leave after ${Math.round(one.startedMs - startedMs)} ms`,
    );
    return [`${caller.program} called ${identity}`, ...leaving, `after ${Math.round(durationMs)} ms: ${error}`].join('; ');
  }

  #during(call: FailedCall): Departure[] {
    return this.#all.filter(({ startedMs, endedMs }) => startedMs < call.startedMs + call.durationMs && call.startedMs < endedMs);
  }
}

function directoryNode({ identity }: FailedCall, listed: readonly PodProcess[]): string | undefined {
  const members = listed.map(({ address, pod }) => ({ id: address, host: pod.ip, port: Number(address.split(':')[1]), kinds: [] }));
  return new MemberRing(members).ownerOf(identity);
}
