import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PID } from '../../../src/member/actor/index.ts';
import { LinesLogger } from '../../member/providers/lines-logger.ts';
import { startNode } from '../../member/remote/nodes.ts';
import { encode, joinClassic } from './classic-cluster.ts';

test('C# members that connect to the port for Kotlin nodes are refused, with one log line per host', async (t) => {
  const logger = new LinesLogger();
  const { address } = await joinClassic(t, [], { logger });
  for (let i = 0; i < 2; i++) {
    const node = await startNode();
    t.after(() => node.stop());
    const call = node.system.root.requestAsync(new PID(address, 'Echo/a'), encode('hello.Empty'), { timeoutMs: 1000 });
    await assert.rejects(call);
  }
  assert.equal(logger.count(/ended the stream of a peer: this port is for Kotlin nodes/), 1);
});
