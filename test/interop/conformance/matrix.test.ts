import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { formatCase, unexpectedIn } from '../../../src/kit/conformance/report.ts';
import { ConsulServer, skipWithout } from '../../../src/kit/testkit/index.ts';
import { chooseSome } from '../../chosen.ts';
import { committedResults, SCENARIOS, TESTED_PEERS, TOPICS, testPeer } from './peers.ts';

// @alone: each tested peer uses more than one processor.

describe('conformance matrix', { concurrency: 2 }, () => {
  let consul: ConsulServer;
  before(async () => {
    consul = await ConsulServer.start();
  });
  after(() => consul?.stop());

  const available = TESTED_PEERS.filter(({ kind }) => !skipWithout(kind));
  const otherLeftOut = chooseSome(
    1,
    available.filter(({ kind }) => kind !== 'protogate').map(({ name }) => name),
  );
  const ownLeftOut = chooseSome(
    1,
    available.filter(({ kind }) => kind === 'protogate').map(({ name }) => name),
  );
  const isOtherHalf = chooseSome(1, ['even topics', 'odd topics']);
  const topics = TOPICS.filter((_, index) => !isOtherHalf(index % 2 === 0 ? 'even topics' : 'odd topics'));
  const ids = new Set(SCENARIOS.flatMap(({ id, topic }) => (topics.includes(topic) ? id : [])));
  for (const peer of TESTED_PEERS) {
    const skip = skipWithout(peer.kind) || otherLeftOut(peer.name) || ownLeftOut(peer.name);
    it(`${peer.name}: results as listed in interop/expected and docs/COMPATIBILITY.md`, { skip }, async () => {
      const { report, summary } = await testPeer(peer, consul.url, topics);
      assert.deepEqual(unexpectedIn(report).map(formatCase), []);
      const lethal = report.cases.filter(({ alive, evicted, scenario }) => (!alive || evicted) && !scenario.destructive);
      assert.deepEqual(lethal.map(formatCase), [], 'these cases end the node, or get it evicted: mark them as destructive');
      const committed = committedResults().find(({ name }) => name === peer.name) ?? assert.fail('run `npm run compatibility`');
      const expected = {
        ...committed,
        date: summary.date,
        topics: Object.fromEntries(Object.entries(committed.topics).filter(([topic]) => topics.includes(topic))),
        failed: committed.failed.filter((id) => ids.has(id)),
      };
      assert.deepEqual(summary, expected, 'docs/COMPATIBILITY.md is out of date: run `npm run compatibility`');
    });
  }
});
