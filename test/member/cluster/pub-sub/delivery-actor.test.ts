import assert from 'node:assert/strict';
import { it } from 'node:test';
import { silentLogger } from '../../../../src/common/logger.ts';
import { type Context, EncodedMessage, Props, SizedMessage } from '../../../../src/member/actor/index.ts';
import { PidCache } from '../../../../src/member/cluster/calls/pid-cache.ts';
import { ClusterRequests, type ClusterRequestsDeps } from '../../../../src/member/cluster/calls/request.ts';
import { BatchReader } from '../../../../src/member/cluster/pub-sub/batch-reader.ts';
import { DeliveryActor, type DeliveryActorDeps } from '../../../../src/member/cluster/pub-sub/delivery-actor.ts';
import { DeliverBatchRequest, type LookupResult, PubSubBatch } from '../../../../src/member/dialects/index.ts';
import { Serialization } from '../../../../src/member/remote/index.ts';
import { newRemoteStats } from '../../../../src/member/remote/stats.ts';
import { openSystem, quiet } from '../../actor/support.ts';

it('a published message counts once towards the memory of mailboxes, however many subscribers have not finished with it', async (t) => {
  const { system } = openSystem(t);
  let open = () => {};
  const gate = new Promise<void>((resolve) => (open = resolve));
  const slow = Props.fromFunction(({ message }) => (message instanceof SizedMessage ? gate : undefined));
  const pids = Array.from({ length: 300 }, () => system.root.spawn(slow));
  const deps = {
    system,
    reader: new BatchReader(new Serialization(), newRemoteStats(), silentLogger),
    cluster: {
      get: async () => ({ status: 'OK' }),
      request: (identity: string, _: string, message: unknown) => system.root.requestAsync(pids[Number(identity)]!, message),
    },
    takesReports: false,
    protectedIds: new Set<string>(),
  } as unknown as DeliveryActorDeps;
  const delivery = system.root.spawn(Props.fromProducer(() => new DeliveryActor(deps)));
  const subscribers = pids.map((pid, i) => (i < 150 ? { pid } : { identity: `${i}`, kind: 'Reader' }));
  const batch = new PubSubBatch([new EncodedMessage('test.News', Buffer.alloc(1_000_000))]);
  system.root.send(delivery, new DeliverBatchRequest(subscribers, batch, 'news'));
  await quiet();
  const { used } = system.mailboxMemory;
  assert.ok(used > 1_000_000 && used < 2_100_000, `${used} bytes`);
  open();
  await quiet();
  assert.equal(system.mailboxMemory.used, 0);
});

it('a virtual actor receives batches in order, also if its lookup ends while the next batch arrives', async (t) => {
  const { system } = openSystem(t);
  const received: number[] = [];
  const pid = system.root.spawn(
    Props.fromFunction(({ message }) => void (message instanceof EncodedMessage && received.push(message.data[0]!))),
  );
  let found = (_: LookupResult) => {};
  const lookup = new Promise<LookupResult>((resolve) => (found = resolve));
  const requests = new ClusterRequests({
    ...{ system, cache: new PidCache(10), members: { byAddress: () => ({}) } },
    ...{ find: () => lookup, findHere: () => undefined, hasEnded: () => false },
  } as unknown as ClusterRequestsDeps);
  const deps = {
    system,
    reader: new BatchReader(new Serialization(), newRemoteStats(), silentLogger),
    cluster: {
      get: (identity: string, kind: string) => requests.resolve(identity, kind),
      request: (identity: string, kind: string, { batch }: { batch: PubSubBatch }) =>
        requests.request(identity, kind, batch.messages[0], { signal: t.signal }),
    },
  } as unknown as DeliveryActorDeps;
  const actor = new DeliveryActor(deps);
  const deliver = (number: number) => {
    const batch = new PubSubBatch([new EncodedMessage('test.News', Buffer.from([number]))]);
    return actor.receive({ message: new DeliverBatchRequest([{ identity: 'a', kind: 'Reader' }], batch, 'news') } as Context);
  };
  await deliver(0);
  await quiet();
  // One frame can contain the result of the lookup and further batches.
  found({ status: 'OK', pid });
  for (let number = 1; number < 10; number++) await deliver(number);
  await quiet();
  assert.deepEqual(received, [0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
});
