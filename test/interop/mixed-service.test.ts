import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { type Logger, silentLogger } from '../../src/common/logger.ts';
import { eventually, skipWithout } from '../../src/kit/testkit/index.ts';
import { Rig } from '../gateway/rig.ts';

describe('a gateway with a C# and a Go membership in one Consul service', () => {
  for (const kind of ['go-p', 'go-s'] as const) {
    it(`calls actors in csharp and ${kind} members, and keeps its connections`, { skip: skipWithout('csharp', kind) }, async (t) => {
      const rig = await Rig.forTest(t);
      const [, go] = await Promise.all([rig.peer('csharp', 'shop', { kinds: ['Hello'] }), rig.peer(kind, 'shop', { kinds: ['Counter'] })]);
      const memberships = ['csharp', 'go'].map((dialect) => rig.membership(dialect, { dialect, cluster: 'shop', role: 'member' }));
      const lines: string[] = [];
      const gateway = await rig.gateway({ memberships }, recording(lines));

      const call = async (name: string, method: string, body: string) => {
        const common = { contentType: 'application/json', accept: 'application/json', headers: {}, timeoutMs: 30_000 } as const;
        const reply = await gateway.clusters.call({ kind: name, identity: 'Ann', method, body: Buffer.from(body), ...common });
        return Buffer.from(reply.body).toString();
      };
      assert.equal(await call('Hello', 'SayHello', '{"name":"Bob"}'), '{"message":"Hello Bob from csharp"}');
      assert.equal(await call('Counter', 'Increment', '{"delta":2}'), '{"value":"2"}');

      const self = gateway.clusters.members().find((member) => member.self && member.dialect === 'go');
      const heartbeats = new Set<string>();
      await eventually(
        async () => {
          const byMember = await go.call<Record<string, unknown>>('gossip-get', {
            key: kind === 'go-p' ? 'heathbeat' : 'heartbeat',
            full: true,
          });
          heartbeats.add(JSON.stringify(byMember[self?.id ?? '']));
          return heartbeats.size > 10;
        },
        { timeoutMs: 60_000 },
      );
      assert.deepEqual(
        lines.filter((line) => line.startsWith('disconnected from peer')),
        [],
      );
      const errors = lines.filter((line) => line.startsWith('the Consul service shop contains members of'));
      assert.equal(errors.length, 2, 'one per membership');
    });
  }
});

function recording(lines: string[]): Logger {
  const keep = (fields: object, message: string) => void lines.push(`${message} ${JSON.stringify(fields)}`);
  const logger: Logger = { ...silentLogger, debug: keep, error: keep, child: () => logger };
  return logger;
}
