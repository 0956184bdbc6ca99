import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { EXPECTED, ExpectedFailures } from '../../../src/kit/conformance/expected.ts';
import { type PeerSummary, summaryOf } from '../../../src/kit/conformance/matrix.ts';
import type { Report } from '../../../src/kit/conformance/report.ts';
import { readScenarios } from '../../../src/kit/conformance/scenario.ts';
import { runSession } from '../../../src/kit/conformance/session.ts';
import { ProgramTarget } from '../../../src/kit/conformance/target.ts';
import { type PeerKind, peerCommand } from '../../../src/kit/testkit/peer.ts';

/** A column of the table in docs/COMPATIBILITY.md. */
export interface TestedPeer {
  readonly name: string;
  readonly kind: PeerKind;
  readonly args: readonly string[];
  /** Name of the file in `interop/expected`. */
  readonly expected: string;
  /** Runs only cases with a cluster. In the other cases, another peer of the same library has given the same results. */
  readonly clusterOnly?: true;
}

/** A busy machine must not evict Go nodes. */
const TTL = ['--ttl', '15s'];

export const TESTED_PEERS: readonly TestedPeer[] = [
  {
    name: 'C# PartitionActivator',
    kind: 'csharp',
    args: ['--lookup', 'activator', '--dedup', '--spawn-guard', '--remote-diagnostics'],
    expected: 'csharp-1',
  },
  { name: 'C# PartitionIdentity', kind: 'csharp', args: ['--lookup', 'identity'], expected: 'csharp-1', clusterOnly: true },
  { name: 'Go-P', kind: 'go-p', args: TTL, expected: 'go-p', clusterOnly: true },
  { name: 'Go-P2', kind: 'go-p2', args: TTL, expected: 'go-p2' },
  { name: 'Go-S', kind: 'go-s', args: TTL, expected: 'go-s' },
  { name: 'protogate (C#)', kind: 'protogate', args: ['--dialect', 'csharp'], expected: 'protogate' },
  { name: 'protogate (Go)', kind: 'protogate', args: ['--dialect', 'go'], expected: 'protogate', clusterOnly: true },
  { name: 'Kotlin', kind: 'kotlin', args: [], expected: 'kotlin' },
];

/** The committed results of all peers. */
export const RESULTS_FILE = fileURLToPath(new URL('../../../interop/results.json', import.meta.url));

export function committedResults(): readonly PeerSummary[] {
  return JSON.parse(readFileSync(RESULTS_FILE, 'utf8')) as readonly PeerSummary[];
}

export const SCENARIOS = readScenarios();

/** C# fails this case in about one of five runs (cluster.md §2.4), so the table cannot show a result. */
const RANDOM_IN_CSHARP = 'cluster/2.4/same-address';

/** The topics of the cases. */
export const TOPICS = [...new Set(SCENARIOS.map(({ topic }) => topic))];

/** Runs the cases of these topics against a peer. */
export async function testPeer(
  { name, kind, args, expected, clusterOnly }: TestedPeer,
  consulUrl: string,
  topics = TOPICS,
): Promise<{ report: Report; summary: PeerSummary }> {
  const [program, ...rest] = peerCommand(kind);
  const report = await runSession(new ProgramTarget({ program, args: [...rest, ...args], consulUrl }), {
    scenarios: SCENARIOS.filter(({ node, topic }) => topics.includes(topic) && (!clusterOnly || node === 'member')),
    destructive: true,
    strict: true,
    expected: () => ExpectedFailures.read(`${EXPECTED}/${expected}.txt`),
  });
  const cases = report.cases.filter(({ scenario }) => kind !== 'csharp' || scenario.id !== RANDOM_IN_CSHARP);
  return { report, summary: summaryOf({ ...report, cases }, name) };
}
