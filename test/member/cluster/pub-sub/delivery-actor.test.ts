import assert from 'node:assert/strict';
import { it } from 'node:test';
import { silentLogger } from '../../../../src/common/logger.ts';
import { EncodedMessage, Props, SizedMessage } from '../../../../src/member/actor/index.ts';
import { BatchReader } from '../../../../src/member/cluster/pub-sub/batch-reader.ts';
import { DeliveryActor, type DeliveryActorDeps } from '../../../../src/member/cluster/pub-sub/delivery-actor.ts';
import { DeliverBatchRequest, PubSubBatch } from '../../../../src/member/dialects/index.ts';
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
    cluster: { request: (identity: string, _: string, message: unknown) => system.root.requestAsync(pids[Number(identity)]!, message) },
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
