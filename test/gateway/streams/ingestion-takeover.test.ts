import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { AckPolicy, nanos } from 'nats';
import { ProtogateError } from '../../../src/common/errors.ts';
import { unlessAborted } from '../../../src/common/waiting.ts';
import type { StreamLease } from '../../../src/gateway/streams/stream-consumer.ts';
import { eventually } from '../../../src/kit/testkit/eventually.ts';
import { elapse } from '../../elapse.ts';
import { type RigOptions, StreamClient, StreamRig } from './stream-rig.ts';

type Made = ReturnType<StreamRig['make']>;
const PATIENT = { timeoutMs: 60_000 };

/** The durable has a short ack wait. */
const openWithShortAckWait = async (rig: StreamRig, options: RigOptions) => {
  const config = { durable_name: 'protogate', ack_policy: AckPolicy.Explicit, filter_subject: 'orders.*', max_ack_pending: 64 };
  await rig.manager.consumers.add('ORDERS', { ...config, ack_wait: nanos(2000) });
  return rig.open(options);
};

describe('takeover of a stream', { concurrency: true }, () => {
  it('an ordered stream keeps the order of each key when its gateway is disconnected', async (t) => {
    const rig = await StreamRig.forTest(t);
    const [maxInFlight, keys] = [32, 7];
    const publish = (from: number, to: number) =>
      Promise.all(Array.from({ length: to - from }, (_, i) => rig.publish(`key-${(from + i) % keys}`, String(from + i))));
    // The ack wait is longer than the lease, so the messages of the first gateway are delivered again after newer ones.
    const config = { durable_name: 'protogate', ack_policy: AckPolicy.Explicit, filter_subject: 'orders.*', ack_wait: nanos(9000) };
    await rig.manager.consumers.add('ORDERS', { ...config, max_ack_pending: maxInFlight });
    const clients = [new StreamClient(() => new Promise(() => {})), new StreamClient(() => elapse(2, 'a slow actor'))] as const;
    const first = await rig.open({ clusters: clients[0], ordered: true, maxInFlight, leaseMs: 2000 });
    await eventually(() => assert.match(first.ingestion.status().detail, /^pulls/));
    const second = await rig.open({ clusters: clients[1], ordered: true, maxInFlight, leaseMs: 2000 });
    // Fewer messages than maxInFlight, so that the server can deliver newer messages.
    await publish(0, 14);
    await eventually(() => assert.equal(first.ingestion.counts().inFlight, 14));
    assert.match(second.ingestion.status().detail, /^standby/);
    // The messages of this gateway are neither acknowledged nor returned.
    await first.connection.close();
    await publish(14, 200);
    await eventually(async () => assert.deepEqual(await rig.left(), { pending: 0, unacknowledged: 0 }), { timeoutMs: 120_000 });
    assert.equal(clients[1].calls.length, 200, 'no message is lost, and the second gateway got none twice');
    for (let key = 0; key < keys; key++) {
      const numbers = clients[1].textsOf(`key-${key}`).map(Number);
      assert.deepEqual(
        numbers,
        numbers.toSorted((a, b) => a - b),
        `key-${key}`,
      );
    }
  });

  it('an ordered stream keeps the order of each key when a frozen gateway wakes up and still pulls', async (t) => {
    const rig = await StreamRig.forTest(t);
    const keys = 7;
    const clients = [new StreamClient(), new StreamClient(() => elapse(2, 'a slow actor'))] as const;
    const leases = [new ManualLease(), new ManualLease()] as const;
    const [first, second] = clients.map((clusters, i) => rig.make({ clusters, durable: 'thawed', lease: leases[i]! })) as [Made, Made];
    for (const { ingestion } of [first, second]) {
      await ingestion.start();
    }
    const publish = async (from: number, to: number) => {
      for (let i = from; i < to; i++) await rig.publish(`key-${i % keys}`, String(i));
    };
    leases[0].grant();
    await publish(0, 20);
    await eventually(() => assert.equal(clients[0].calls.length, 20), PATIENT);
    // The lease has ended, but the pull request is still open, and the server alternates between both gateways.
    leases[0].held = false;
    leases[1].grant();
    await eventually(() => assert.match(second.ingestion.status().detail, /^pulls/), PATIENT);
    await publish(20, 60);
    leases[0].revoke();
    await publish(60, 100);
    await eventually(async () => {
      const { num_pending, num_ack_pending } = await rig.manager.consumers.info('ORDERS', 'thawed');
      assert.deepEqual([num_pending, num_ack_pending], [0, 0]);
    }, PATIENT);
    assert.equal(clients[0].calls.length, 20);
    assert.equal(clients[1].calls.length, 80);
    for (let key = 0; key < keys; key++) {
      const numbers = clients[1].textsOf(`key-${key}`).map(Number);
      assert.deepEqual(
        numbers,
        numbers.toSorted((a, b) => a - b),
        `key-${key}`,
      );
    }
  });

  it('an ordered stream keeps the order of a key if a frozen gateway gets the first message after the takeover', async (t) => {
    const rig = await StreamRig.forTest(t);
    const [clusters, lease] = [new StreamClient(), new ManualLease()];
    const { ingestion, connection } = await openWithShortAckWait(rig, { clusters, lease });
    const waiting = (count: number) =>
      eventually(async () => (await rig.manager.consumers.info('ORDERS', 'protogate')).num_waiting === count, PATIENT);
    const lost = connection.client!.request('$JS.API.CONSUMER.MSG.NEXT.ORDERS.protogate', '1', { timeout: 60_000, noMux: true });
    await waiting(1);
    lease.grant();
    await waiting(2);
    // The gateway has asked earlier for outstanding messages. So it knows now that no message is outstanding.
    await ingestion.info();
    for (const text of ['0', '1']) await rig.publish('a', text);
    assert.equal((await lost).string(), '0');
    await eventually(() => clusters.calls.length === 2, PATIENT);
    assert.deepEqual(clusters.textsOf('a'), ['0', '1']);
  });

  it('an ordered stream keeps the order of each key when its gateway loses the lease and acquires it again', async (t) => {
    const rig = await StreamRig.forTest(t);
    const answers = new Map<string, () => void>();
    const clusters = new StreamClient((_, text) => new Promise<void>((resolve) => answers.set(text, resolve)));
    const lease = new ManualLease();
    lease.grant();
    const { ingestion } = await openWithShortAckWait(rig, { clusters, lease });
    for (let i = 0; i < 8; i++) await rig.publish('a', String(i));
    await eventually(() => assert.deepEqual([ingestion.counts().inFlight, clusters.inFlight], [8, 1]), PATIENT);
    lease.held = false;
    // After this reply, the next message is the first one in its queue. The gateway must not call the actor for it.
    answers.get('0')!();
    await eventually(() => assert.equal(clusters.inFlight, 0), PATIENT);
    lease.revoke();
    clusters.behave = () => {};
    lease.grant();
    await eventually(async () => assert.deepEqual(await rig.left(), { pending: 0, unacknowledged: 0 }), PATIENT);
    assert.deepEqual(clusters.textsOf('a'), ['0', '1', '2', '3', '4', '5', '6', '7'], 'in order, without duplicates');
  });

  it('when a call fails after the lease was lost and acquired again, it is repeated before the next call with the same key', async (t) => {
    const rig = await StreamRig.forTest(t);
    let failCall = (_: Error) => {};
    const clusters = new StreamClient(
      () =>
        new Promise<void>((_, reject) => {
          failCall = reject;
        }),
    );
    const lease = new ManualLease();
    lease.grant();
    const { ingestion } = await openWithShortAckWait(rig, { clusters, lease });
    for (let i = 0; i < 4; i++) await rig.publish('a', String(i));
    await eventually(() => assert.deepEqual([ingestion.counts().inFlight, clusters.inFlight], [4, 1]), PATIENT);
    lease.revoke();
    await eventually(() => assert.match(ingestion.status().detail, /^standby/), PATIENT);
    lease.grant();
    await eventually(() => assert.match(ingestion.status().detail, /^pulls/), PATIENT);
    clusters.behave = () => {};
    failCall(new ProtogateError('TIMEOUT', 'as the test wants'));
    await eventually(async () => assert.deepEqual(await rig.left(), { pending: 0, unacknowledged: 0 }), PATIENT);
    assert.deepEqual(clusters.textsOf('a'), ['0', '0', '1', '2', '3']);
  });
});

/** A lease that the test grants and revokes. */
class ManualLease implements StreamLease {
  held = false;
  #lost = new AbortController();
  #granted = () => {};
  #nextGrant = this.#waitForGrant();

  grant(): void {
    this.held = true;
    this.#lost = new AbortController();
    this.#granted();
  }

  revoke(): void {
    this.held = false;
    this.#nextGrant = this.#waitForGrant();
    this.#lost.abort();
  }

  async acquire(signal: AbortSignal): Promise<AbortSignal> {
    await unlessAborted(this.#nextGrant, signal);
    signal.throwIfAborted();
    return this.#lost.signal;
  }

  async release(): Promise<void> {
    this.revoke();
  }

  #waitForGrant(): Promise<void> {
    return new Promise((resolve) => {
      this.#granted = resolve;
    });
  }
}
