import assert from 'node:assert/strict';
import { it } from 'node:test';
import { type ApiError, notApplied, ProtogateError } from '../../../src/common/errors.ts';
import type { GrainCall } from '../../../src/gateway/api/cluster-client.ts';
import type { LiveSchemas } from '../../../src/gateway/schemas/live-schemas.ts';
import type { Backlog } from '../../../src/gateway/streams/missing-subscribers.ts';
import { outagesOf } from '../../../src/gateway/streams/stream-outages.ts';
import { resolveIn } from '../kinds.ts';

const clusters = { resolve: () => resolveIn([], {}), outage: () => 'no member hosts the kind', hasConfirmed: () => false };
const outagesFor = (kind: string) => outagesOf({ kind, identity: '$1' }, clusters, {} as LiveSchemas, false, {} as Backlog);
const call = { kind: 'Order', identity: 'a', method: 'Place' } as GrainCall;

it('an attempt counts if an outage follows it, because the activation may have crashed the host', () => {
  const outages = outagesFor('Order');
  assert.equal(outages.of(call), 'no member hosts the kind');
  for (const code of ['UNREACHABLE', 'NO_SUCH_KIND'] as const)
    assert.equal(outages.explains(notApplied(new ProtogateError(code, 'no activation')) as ApiError, call, 0), false);
});

it('a kind without a host is not an outage if the message has chosen it', () => {
  assert.equal(outagesFor('$2').of({ ...call, membership: undefined }), undefined);
});
