import assert from 'node:assert/strict';
import { it } from 'node:test';
import { type Logger, silentLogger } from '../../../src/common/logger.ts';
import { startInProcess, staticMembership } from '../in-process.ts';
import { store } from '../persistent-module.ts';

it('each time an identity has two activations, this is counted in /metrics and logged exactly once', async (t) => {
  const lines: string[] = [];
  const logger: Logger = { ...silentLogger, warn: (_, message) => void lines.push(message), child: () => logger };
  const memberships = [staticMembership(['127.0.0.1:1'], { dialect: 'csharp' })];
  const gateway = await startInProcess(t, { memberships, http: {}, host: 'test/gateway/persistent-module.ts' }, logger);
  const url = `http://${gateway.addresses.http}`;
  const increment = async (identity: string) => {
    const headers = { 'content-type': 'application/json' };
    const answer = await fetch(`${url}/v1/grains/Counter/${identity}/Increment`, { method: 'POST', headers, body: '{"delta":"1"}' });
    return (await answer.json()) as { value?: string; message?: string };
  };
  const counted = async () => {
    const text = await (await fetch(`${url}/metrics`)).text();
    return /^protogate_multiple_activations_total\{membership="m",kind="Counter"\} (\d+)$/m.exec(text)?.[1];
  };

  for (const identity of ['Roger', 'Ada']) assert.deepEqual(await increment(identity), { value: '1' });
  assert.equal(await counted(), undefined);
  for (const [i, identity] of ['Roger', 'Ada'].entries()) {
    const key = { kind: 'Counter', identity };
    // Simulates a second activation on another member.
    await store.save(key, Buffer.from('{"$bigint":"41"}'), (await store.load(key))!.version);
    assert.deepEqual(await increment(identity), { value: '42' }, 'the call continues with the stored state');
    assert.equal(await counted(), String(i + 1));
    assert.equal(lines.filter((line) => line.startsWith('multiple activations')).length, i + 1);
  }
});
