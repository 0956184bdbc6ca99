import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { readCallHeaders } from '../../../src/gateway/api/call-headers.ts';
import { grainCall } from '../../../src/gateway/api/grain-call.ts';
import { keptBytes } from '../../kept-bytes.ts';

const read = (...headers: (readonly [name: string, ...values: string[]])[]) =>
  readCallHeaders(headers.map(([name, ...values]) => [name, values]));
const refused = (message: RegExp) => ({ code: 'BAD_REQUEST', message });

describe('headers of a call', () => {
  it('reach the actor with one spelling and all values', () => {
    const { passedOn } = read(['x-tenant-id', 'a'], ['X-TENANT-ID', 'b'], ['X-Tenant-Id', 'c', 'd'], ['x-__proto__', 'e'], ['Cookie', 'f']);
    assert.deepEqual(passedOn, { 'X-Tenant-Id': 'a, b, c, d', 'X-__proto__': 'e' });
  });

  it('in a stream, can have any Grain-Resend', () => {
    assert.equal(readCallHeaders([['Grain-Resend', ['maybe', 'false']]], undefined, true).resend, undefined);
  });

  it('contain the idempotency key', () => {
    assert.deepEqual(read(['idempotency-key', 'order-1']).passedOn, { 'Idempotency-Key': 'order-1' });
  });

  it('contain the trace headers, but tracestate only with traceparent', () => {
    assert.deepEqual(read(['traceparent', 'aš中'], ['tracestate', 'a=1']).passedOn, {});
    const others = [
      ['TraceState', 'v=1', 'w=2'],
      ['Baggage', 'tenant=north'],
      ['B3', '0'],
    ] as const;
    const forwarded = { baggage: 'tenant=north', b3: '0' };
    assert.deepEqual(read(...others).passedOn, forwarded);
    assert.deepEqual(read(...others, ['TraceParent', 't']).passedOn, { ...forwarded, tracestate: 'v=1, w=2', traceparent: 't' });
  });

  it('must not contain two different values that the gateway would have to choose from', () => {
    for (const [name, value, other] of [
      ['Grain-Identity', 'a', 'b'],
      ['Grain-Identity-Escaped', 'a', 'b'],
      ['Grain-Membership', 'dotnet', 'go'],
      ['Grain-Type', 'a.A', 'a.B'],
      ['Grain-Timeout', '1s', '2s'],
      ['Content-Type', 'application/json', 'application/msgpack'],
      ['Idempotency-Key', 'order-1', 'order-2'],
    ] as const) {
      const problem = refused(new RegExp(`${name} has two values, "${value}" and "${other}"`, 'i'));
      assert.throws(() => read([name, value, other]), problem);
      assert.throws(() => read([name, value], [name.toLowerCase(), other]), problem);
      assert.doesNotThrow(() => read([name, value, value]));
    }
    assert.throws(() => read(['Grain-Identity', 'a'], ['Grain-Identity-Escaped', 'a']), refused(/not both/));
    assert.equal(
      readCallHeaders([['Content-Type', ['a', 'b']]], { contentType: 'application/msgpack' }).contentType,
      'application/msgpack',
    );
  });

  it('must not contain a misspelled name, which would be ignored', () => {
    assert.throws(() => read(['Grain-Memebership', 'go']), refused(/Grain-Memebership does not exist/));
    read(['Grain-Error', 'TIMEOUT']);
  });

  it('can contain the identity as text or escaped', () => {
    for (const identity of ['Łukasz', 'Zürich 1/2', ' a ', '100%', 'a+b', "(!'*~)", '🦊\u0000']) {
      assert.equal(read(['Grain-Identity-Escaped', encodeURIComponent(identity)]).identity, identity);
      assert.equal(read(['Grain-Identity', identity]).identity, identity);
    }
    assert.equal(read(['Grain-Identity', 'Z%C3%BCrich']).identity, 'Z%C3%BCrich');
    // Clients that escape in another way, or not at all, send these values.
    for (const wrong of ['', 'a+b', 'Z?rich', 'Zürich', 'a b', '100%', '%FC'])
      assert.throws(() => read(['Grain-Identity-Escaped', wrong]), refused(/Grain-Identity-Escaped: ".*" is not escaped correctly/));
  });

  it('are not kept in memory by an identity, which the tables of actors keep', () => {
    const identityOf = () => {
      const text = Buffer.from(`customer number 4711,${'x'.repeat(1_000_000)}`).toString();
      return read(['Grain-Identity', text.slice(0, text.indexOf(','))]).identity;
    };
    assert.ok(keptBytes(() => Array.from({ length: 20 }, identityOf)) < 5_000_000);
  });

  it('must contain the identity if the subject or path contains _, and only then', () => {
    const call = (identity: string, ...headers: Parameters<typeof read>) =>
      grainCall({ kind: 'K', identity, method: 'M' }, read(...headers), Buffer.from(''));
    assert.equal(call('_', ['Grain-Identity-Escaped', 'a']).identity, 'a');
    assert.equal(call('_', ['Grain-Identity', '_']).identity, '_');
    assert.throws(() => call('b', ['Grain-Identity-Escaped', 'a']), refused(/must be _, not b/));
    assert.throws(() => call('_'), refused(/send the identity in the header Grain-Identity-Escaped/));
  });
});
