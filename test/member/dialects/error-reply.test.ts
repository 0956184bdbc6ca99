import assert from 'node:assert/strict';
import { isUtf8 } from 'node:buffer';
import { describe, it } from 'node:test';
import { ProtogateError } from '../../../src/common/errors.ts';
import { errorForMembers } from '../../../src/gateway/clusters/reply-errors.ts';
import { GrainError, toGrainError } from '../../../src/member/cluster/index.ts';
import { type Dialect, dialects, type GrainErrorInfo, go } from '../../../src/member/dialects/index.ts';

function received({ grain }: Dialect, error: GrainErrorInfo | ProtogateError): GrainErrorInfo {
  const { typeName, data } = grain.errorReply(error);
  const read = grain.readReply(typeName, data);
  assert.ok('error' in read);
  return read.error;
}

describe('the reply for an error of protogate', () => {
  const conflict = new ProtogateError('STATE_CONFLICT', 'the state has changed', { retryable: false });
  const sources = {
    'the gateway': conflict,
    'a part of an actor': toGrainError(conflict),
    'a program': errorForMembers(conflict),
    'an error that has the code already': new ProtogateError('STATE_CONFLICT', toGrainError(conflict).message, { retryable: false }),
  };
  for (const [source, error] of Object.entries(sources))
    it(`has the code in the message, and retryable in the metadata: ${source}`, () => {
      const message = 'STATE_CONFLICT: the state has changed';
      for (const dialect of Object.values(dialects)) assert.equal(received(dialect, error).message, message, dialect.name);
      assert.deepEqual(received(go, error), { reason: 'STATE_CONFLICT', message, metadata: { retryable: 'false' } });
    });
});

describe('the reply for a GrainError', () => {
  it('is the unchanged error', () => {
    assert.deepEqual(received(go, new GrainError('SHED', 'later')), { reason: 'SHED', message: 'later', metadata: {} });
  });

  it('has no lone surrogates, because Go would close the connection', () => {
    const error = new GrainError('a\ud800', 'b\udc00', { metadata: { 'c\ud800': 'd\udc00' } });
    for (const { grain, name } of Object.values(dialects)) assert.ok(isUtf8(grain.errorReply(error).data), name);
    assert.deepEqual(received(go, error), { reason: 'a\ufffd', message: 'b\ufffd', metadata: { 'c\ufffd': 'd\ufffd' } });
  });
});
