// A short form of `npm run chaos`: two gateways, one NATS server, no peers, and two faults.

import assert from 'node:assert/strict';
import { it } from 'node:test';
import { chaos } from './chaos.ts';
import { skipWithoutGo } from './porcupine.ts';
import { VARIANTS } from './workload.ts';

it('actors with state are linearizable and apply each call once, while gateways join and are killed', {
  skip: skipWithoutGo(),
}, async (t) => {
  const lines: string[] = [];
  const hasPassed = await chaos({
    histories: 2 * VARIANTS,
    actorsPerRound: VARIANTS,
    faults: ['join', 'kill'],
    seed: Number(process.env['TEST_SEED'] ?? Math.floor(Math.random() * 1e6)),
    gateways: 2,
    natsServers: 1,
    peers: [],
    say: (line) => void lines.push(line),
  });
  assert.ok(hasPassed, lines.toReversed().join('\n'));
  t.diagnostic(lines.at(-1)!);
});
