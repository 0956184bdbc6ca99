// `attacker.ts NATS_URL TARGET ATTACK…`: runs the named attacks in a loop until the process is killed.

import { connect } from 'nats';
import { elapse } from '../elapse.ts';
import { attacks, type Target } from './attacks.ts';

const [servers = '', target = '', ...names] = process.argv.slice(2);
const nats = await connect({ servers });
for (;;) {
  for (const name of names) {
    await attacks[name]?.(JSON.parse(target) as Target, nats);
    console.log(name);
    await elapse(50, 'the pace of the attacks');
  }
}
