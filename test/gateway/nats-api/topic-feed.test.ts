import assert from 'node:assert/strict';
import { it } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { silentLogger } from '../../../src/common/logger.ts';
import type { Membership } from '../../../src/gateway/clusters/membership.ts';
import type { GroupLeaseOptions } from '../../../src/gateway/nats-api/group-leases.ts';
import { TopicFeed } from '../../../src/gateway/nats-api/topic-feed.ts';
import { dialects } from '../../../src/member/dialects/index.ts';

it('a gateway that cannot subscribe to a topic lets another gateway try, until the members change', async () => {
  let onMembers = (): void => {};
  let lease!: GroupLeaseOptions;
  const cluster = { joined: true, pubSub: { subscribe: () => Promise.reject(new Error('no member hosts topics')) } };
  const watch = (listener: () => void) => {
    onMembers = listener;
    return () => {};
  };
  const feed = new TopicFeed({
    ...{ topic: 't', subject: 's', contentType: 'application/json', logger: silentLogger },
    membership: { canCall: true, cluster, clusterName: 'c', dialect: dialects.go, watch } as unknown as Membership,
    leases: {
      open: (options) => {
        lease = options;
        return { term: 1, release() {} };
      },
    },
    connection: { send: () => true, onPublishRefused: () => () => {} },
    transcoder: { fromProtobuf: () => new Uint8Array() },
  });
  assert.ok(lease.isReady());
  lease.onChange();
  await nextTurn();
  assert.equal(lease.isReady(), false);
  onMembers();
  assert.ok(lease.isReady());
  await feed.close(new AbortController().signal);
});
