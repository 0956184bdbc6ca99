import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { PID } from '../../../../src/member/actor/index.ts';
import { PidCache } from '../../../../src/member/cluster/calls/pid-cache.ts';

const pid = (id: string, address = 'a:1') => new PID(address, id);

describe('the PID cache', () => {
  it('separates identities of different kinds', () => {
    const cache = new PidCache(10);
    cache.set('Roger', 'Person', pid('$1'));
    cache.set('Roger', 'Dog', pid('$2'));
    assert.equal(cache.get('Roger', 'Person')?.id, '$1');
    assert.equal(cache.get('Roger', 'Dog')?.id, '$2');
  });

  it('removes an activation by its PID, but not a newer one', () => {
    const cache = new PidCache(10);
    cache.set('Roger', 'Person', pid('$1'));
    cache.set('Roger', 'Person', pid('$2'));
    cache.removePid(pid('$1'));
    assert.equal(cache.get('Roger', 'Person')?.id, '$2');
    cache.removePid(new PID('a:1', '$2', 77));
    assert.equal(cache.get('Roger', 'Person'), undefined);
    assert.equal(cache.size, 0);
  });

  it('does not keep the texts in memory from which identities were taken', () => {
    setFlagsFromString('--expose-gc');
    const collect = runInNewContext('gc') as () => void;
    const cache = new PidCache(1000);
    collect();
    const before = process.memoryUsage().heapUsed;
    for (let i = 0; i < 50; i++) {
      const headers = `Grain-Identity: ${i} is an identity${'x'.repeat(1_000_000)}`;
      const received = Buffer.from(headers).toString();
      cache.set(received.slice(16, 34), 'K', pid(`$${i}`));
    }
    collect();
    assert.ok(process.memoryUsage().heapUsed - before < 10_000_000);
    assert.equal(cache.get('49 is an identityx', 'K')?.id, '$49');
  });

  it('removes all entries of an address', () => {
    const cache = new PidCache(10);
    cache.set('x', 'K', pid('$1'));
    cache.set('y', 'K', pid('$1', 'b:2'));
    cache.removeAddress('a:1');
    assert.equal(cache.get('x', 'K'), undefined);
    assert.equal(cache.get('y', 'K')?.address, 'b:2');
  });

  it('does not exceed its capacity', () => {
    const cache = new PidCache(100);
    for (let i = 0; i < 1000; i++) cache.set(`id${i}`, 'K', pid(`$${i}`));
    assert.equal(cache.size, 100);
    assert.equal(cache.get('id999', 'K')?.id, '$999');
    assert.equal(cache.get('id0', 'K'), undefined);
  });

  it('has at most 1 KiB per entry on average: long names leave room for fewer entries', () => {
    const cache = new PidCache(100);
    const identity = (i: number) => `${i}`.padEnd(1024, 'x');
    for (let i = 0; i < 100; i++) cache.set(identity(i), 'K', pid(`K/${identity(i)}$1`));
    assert.ok(cache.size > 20 && cache.size < 34, `${cache.size}`);
    assert.ok(cache.get(identity(99), 'K'));
    assert.equal(cache.get(identity(0), 'K'), undefined);
  });

  it('stores each PID only once: if a PID is added with another identity, the old entry is removed', () => {
    const cache = new PidCache(10);
    cache.set('x', 'K', pid('$1'));
    cache.set('y', 'K', pid('$1'));
    assert.equal(cache.get('x', 'K'), undefined);
    assert.equal(cache.get('y', 'K')?.id, '$1');
  });
});
