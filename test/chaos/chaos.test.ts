// A short form of `npm run chaos`: two gateways, one NATS server, no peers, and one fault.

import assert from 'node:assert/strict';
import { it } from 'node:test';
import { chaos } from './chaos.ts';
import { skipWithoutGo } from './porcupine.ts';
import { VARIANTS } from './workload.ts';

it('actors with state are linearizable and apply each call once, while each of them is active twice', {
  skip: skipWithoutGo(),
}, async (t) => {
  const lines: string[] = [];
  const hasPassed = await chaos({
    histories: VARIANTS,
    actorsPerRound: 3 * VARIANTS,
    faults: ['split-brain'],
    seed: Number(process.env['TEST_SEED'] ?? Math.floor(Math.random() * 1e6)),
    gateways: 2,
    natsServers: 1,
    peers: [],
    say: (line) => void lines.push(line),
  });
  assert.ok(hasPassed, lines.toReversed().join('\n'));
  t.diagnostic(lines.at(-1)!);
});
