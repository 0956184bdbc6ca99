// Simulates gateways that share a topic, with a simulated clock. Gateways are frozen, killed, disconnected from NATS and evicted at random times.
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { silentLogger } from '../../../src/common/logger.ts';
import type { Membership } from '../../../src/gateway/clusters/membership.ts';
import type { Message, NatsConnection } from '../../../src/gateway/nats/index.ts';
import { GroupLeases } from '../../../src/gateway/nats-api/group-leases.ts';
import { TopicFeed } from '../../../src/gateway/nats-api/topic-feed.ts';
import { seededRandom } from '../../../src/kit/testkit/index.ts';
import { type Clock, EncodedMessage } from '../../../src/member/actor/index.ts';
import { dialects } from '../../../src/member/dialects/index.ts';

interface Event {
  readonly atMs: number;
  readonly run: () => void;
  /** The event happens in this gateway. It waits while the gateway is frozen. */
  readonly gateway?: SimulatedGateway | undefined;
  /** Events of one channel stay in order. */
  readonly channel: string;
}

/** The NATS server, the topic and the time. */
class World {
  nowMs = 0;
  readonly random: () => number;
  readonly gateways: SimulatedGateway[] = [];
  readonly subscribers = new Map<object, (message: EncodedMessage) => void>();
  /** How often each message of the topic was published on the subject. */
  readonly copies: number[] = [];
  readonly #events: Event[] = [];
  readonly #lastMs = new Map<string, number>();

  constructor(seed: number) {
    this.random = seededRandom(seed);
  }

  /** Runs `run` after a delay of at most `maxMs`, in order with the other events of the channel. */
  send(channel: string, maxMs: number, run: () => void, gateway?: SimulatedGateway): void {
    const atMs = Math.max(this.#lastMs.get(channel) ?? 0, this.nowMs + this.random() * maxMs);
    this.#lastMs.set(channel, atMs);
    this.at(atMs, run, gateway, channel);
  }

  at(atMs: number, run: () => void, gateway?: SimulatedGateway, channel = ''): void {
    const index = this.#events.findIndex((event) => event.atMs > atMs);
    this.#events.splice(index < 0 ? this.#events.length : index, 0, { atMs, run, gateway, channel });
  }

  async runUntil(endMs: number): Promise<void> {
    for (let event = this.#events[0]; event !== undefined && event.atMs <= endMs; event = this.#events[0]) {
      this.#events.shift();
      this.nowMs = event.atMs;
      const { gateway } = event;
      if (gateway !== undefined && gateway.frozenUntilMs > this.nowMs) {
        this.at(gateway.frozenUntilMs + gateway.delayAfterFreeze(event.channel), event.run, gateway, event.channel);
        continue;
      }
      event.run();
      await nextTurn();
    }
    this.nowMs = endMs;
  }

  publishToTopic(): void {
    const number = this.copies.push(0) - 1;
    for (const deliver of this.subscribers.values()) deliver(new EncodedMessage('t.Number', Buffer.from(String(number))));
  }
}

class SimulatedGateway {
  frozenUntilMs = 0;
  joined = true;
  isPermitted = true;
  readonly feed: TopicFeed;
  readonly #world: World;
  readonly #id: string;
  /** It is connected to one of the two servers of a NATS cluster. */
  readonly #server: number;
  readonly #leases: GroupLeases;
  #connection = 1;
  #receive: ((message: Message) => void) | undefined;
  #onChange: ((connected: boolean) => void) | undefined;
  #firstChannel = '';
  /** Its networks are slow until then. */
  slowUntilMs = 0;

  constructor(world: World, logged: string[] = []) {
    this.#world = world;
    this.#id = `${Math.floor(world.random() * 1e6)}-${world.gateways.length}`;
    this.#server = Math.floor(world.random() * 2);
    world.gateways.push(this);
    const speed = 1 + (world.random() - 0.5) / 1000;
    const offsetMs = world.random() * 1e6;
    const clock: Clock = {
      now: () => world.nowMs * speed + offsetMs,
      dateNow: () => world.nowMs,
      setTimer: (callback, delayMs) => {
        const cancelled = new AbortController();
        world.at(world.nowMs + delayMs / speed, () => cancelled.signal.aborted || callback(), this, 'timer');
        return { cancel: () => cancelled.abort(), ref() {}, unref() {} };
      },
    };
    const self = this;
    const connection = {
      get connected() {
        return self.#connection > 0;
      },
      flush: async () => {},
      publish: (subject: string, data: Uint8Array) => this.#publish(subject, data),
      send: (subject: string, data: Uint8Array) => this.#publish(subject, data) === 'sent',
      subscribe: (_: string, handler: (message: Message) => void) => {
        this.#receive = handler;
        return async () => {};
      },
      onChange: (listener: (connected: boolean) => void) => {
        this.#onChange = listener;
        return () => {};
      },
      onPublishRefused: () => () => {},
    } as unknown as NatsConnection;
    const logger = { ...silentLogger, error: (_: unknown, message: string) => void logged.push(message) };
    this.#leases = new GroupLeases({ connection, id: this.#id, queue: 'q', logger, clock });
    const subscribe = (_: string, handler: (message: unknown) => void) => this.#subscribe(handler);
    const membership = {
      get canCall() {
        return self.joined;
      },
      cluster: {
        get joined() {
          return self.joined;
        },
        pubSub: { subscribe },
      },
      ...{ clusterName: 'c', dialect: dialects.csharp, watch: () => () => {} },
    } as unknown as Membership;
    const transcoder = { fromProtobuf: (_: string, __: string, data: Uint8Array) => data };
    const route = { topic: 'numbers', subject: 'out', contentType: 'application/json' } as const;
    this.feed = new TopicFeed({ ...route, membership, leases: this.#leases, connection, transcoder, logger });
    void this.#leases.start(new AbortController().signal);
  }

  /** After a freeze, a process can handle its timers first or the messages of any connection. */
  delayAfterFreeze(channel: string): number {
    this.#firstChannel ||= channel;
    return channel === this.#firstChannel ? 0 : 0.1;
  }

  get #delayMs(): number {
    return this.#world.nowMs < this.slowUntilMs ? 3000 : 5;
  }

  freeze(ms: number): void {
    this.#firstChannel = ['timer', `nats to ${this.#id}`, `topic to ${this.#id}`][Math.floor(this.#world.random() * 3)] as string;
    this.frozenUntilMs = this.#world.nowMs + ms;
  }

  /** The connection is lost for some time. */
  disconnect(ms: number): void {
    const next = Math.abs(this.#connection) + 1;
    this.#connection = -next;
    const world = this.#world;
    world.send(`status of ${this.#id}`, 1, () => this.#onChange?.(false), this);
    world.at(
      world.nowMs + ms,
      () => {
        this.#connection = next;
        this.#onChange?.(true);
      },
      this,
    );
  }

  kill(): void {
    this.frozenUntilMs = Number.POSITIVE_INFINITY;
    this.#connection = Number.NEGATIVE_INFINITY;
  }

  stop(): void {
    void this.feed.close(new AbortController().signal);
    this.#leases.close();
  }

  #publish(subject: string, data: Uint8Array): string {
    const world = this.#world;
    if (subject === 'out') {
      const number = Number(Buffer.from(data).toString());
      world.copies[number] = (world.copies[number] ?? 0) + 1;
      return 'sent';
    }
    const connection = this.#connection;
    // The process can be frozen before it has written the message to the socket.
    world.send(
      `write of ${this.#id}`,
      1,
      () => {
        world.send(`nats from ${this.#id}`, this.#delayMs, () => {
          if (connection !== this.#connection || !this.isPermitted) return;
          const deliverAt = (server: number) => {
            for (const gateway of world.gateways) if (gateway.#server === server) gateway.#deliver(data);
          };
          deliverAt(this.#server);
          world.send(`nats from server ${this.#server}`, 50, () => deliverAt(1 - this.#server));
        });
      },
      this,
    );
    return 'sent';
  }

  #deliver(data: Uint8Array): void {
    const connection = this.#connection;
    if (connection < 0) return;
    this.#world.send(
      `nats to ${this.#id}`,
      this.#delayMs,
      () => connection === this.#connection && this.#receive?.({ subject: '', data }),
      this,
    );
  }

  #subscribe(handler: (message: unknown) => void): Promise<object> {
    const world = this.#world;
    const key = {};
    const request = (work: () => void) =>
      new Promise<void>((resolve) => {
        world.send(`topic from ${this.#id}`, 20, () => {
          work();
          world.send(`topic to ${this.#id}`, 20, resolve, this);
        });
      });
    const deliver = (message: EncodedMessage) => world.send(`topic to ${this.#id}`, 3 * this.#delayMs, () => handler(message), this);
    const unsubscribe = () => request(() => void world.subscribers.delete(key));
    return request(() => void world.subscribers.set(key, deliver)).then(() => ({ unsubscribe }));
  }
}

/** Publishes a message every 20 ms. @returns how often each message was published on the subject */
async function simulate(seed: number, durationMs: number, plan: (world: World) => void): Promise<readonly number[]> {
  const world = new World(seed);
  for (let i = 0; i < 4; i++) new SimulatedGateway(world);
  for (let atMs = 0; atMs < durationMs; atMs += MESSAGE_EVERY_MS) world.at(atMs, () => world.publishToTopic());
  plan(world);
  await world.runUntil(durationMs);
  const repeated = world.copies.flatMap((copies, number) => (copies > 1 ? [number] : []));
  assert.deepEqual(repeated, [], `seed ${seed}: no message is published twice`);
  return world.copies;
}

const MESSAGE_EVERY_MS = 20;
const SEEDS = Number(process.env['SEEDS'] ?? 3);

it('gateways publish each message of a topic at most once while they fail, and exactly once afterwards', async (context) => {
  const [faultsMs, calmMs] = [60_000, 15_000];
  let lost = 0;
  for (let seed = 1; seed <= SEEDS; seed++) {
    const copies = await simulate(seed, faultsMs + calmMs, (world) => {
      for (let atMs = 3000; atMs < faultsMs - 12_000; atMs += world.random() * 4000) world.at(atMs, () => fail(world));
    });
    const after = copies.slice(faultsMs / MESSAGE_EVERY_MS, -10);
    assert.ok(
      after.every((count) => count === 1),
      `seed ${seed}: each message is published without faults`,
    );
    lost += copies.filter((count) => count === 0).length;
  }
  context.diagnostic(`${((100 * lost * MESSAGE_EVERY_MS) / (SEEDS * faultsMs)).toFixed(1)} % of the messages were lost during the faults`);
});

it('gateways that are frozen while they compete for a topic publish each message at most once', async () => {
  for (let seed = 1; seed <= SEEDS * 10; seed++) {
    await simulate(seed, 5000, (world) => {
      for (const gateway of world.gateways) world.at(1700 + world.random() * 1000, () => gateway.freeze(world.random() * 1500));
    });
  }
});

it('a gateway without the permission to announce a lease publishes nothing and logs the permission', async () => {
  const world = new World(1);
  const logged: string[] = [];
  const gateway = new SimulatedGateway(world, logged);
  gateway.isPermitted = false;
  for (let atMs = 0; atMs < 20_000; atMs += 1000) world.at(atMs, () => world.publishToTopic());
  await world.runUntil(20_000);
  assert.ok(world.copies.every((count) => count === 0));
  assert.equal(logged.length, 1);
  assert.match(logged[0] as string, /permit its NATS user to publish to \$SRV\.PING\.protogate/);
});

function fail(world: World): void {
  const { gateways, random } = world;
  const gateway = gateways[Math.floor(random() * gateways.length)] as SimulatedGateway;
  const ms = random() * (random() < 0.5 ? 3000 : 12_000);
  const fault = Math.floor(random() * 7);
  if (fault < 2) gateway.freeze(ms);
  else if (fault === 2) gateway.disconnect(ms / 4);
  else if (fault === 3) gateway.slowUntilMs = world.nowMs + ms;
  else if (fault === 4) {
    gateway.joined = false;
    world.at(world.nowMs + ms, () => {
      gateway.joined = true;
    });
  } else {
    if (fault === 5) gateway.kill();
    else gateway.stop();
    gateways.splice(gateways.indexOf(gateway), 1);
    new SimulatedGateway(world);
  }
}

/** @returns whether a gateway gets the lease of a topic within 5 s, while `announce` sends what others announce every 250 ms */
async function getsLease(announce: (send: (announcement: object) => void) => void): Promise<boolean> {
  let nowMs = 10_000;
  let tick = (): void => {};
  let receive: (message: Message) => void = () => {};
  const clock = {
    now: () => nowMs,
    setTimer: (run: () => void) => {
      tick = run;
      return { cancel() {} };
    },
  } as unknown as Clock;
  const connection = {
    subscribe: (_: string, handler: typeof receive) => {
      receive = handler;
      return async () => {};
    },
    onChange: () => () => {},
    flush: async () => {},
    publish: (subject: string, data: Uint8Array) => {
      receive({ subject, data });
      return 'sent';
    },
    connected: true,
  } as unknown as NatsConnection;
  const leases = new GroupLeases({ connection, id: 'own', queue: 'q', logger: silentLogger, clock });
  const lease = leases.open({ key: 'topic', isReady: () => true, onChange: () => {} });
  await leases.start(AbortSignal.timeout(1000));
  let hadLease = false;
  for (let i = 0; i < 20; i++) {
    nowMs += 250;
    announce((announcement) => {
      const complete = { queue: 'q', sentMs: nowMs, held: ['topic'], wanted: [], ...announcement };
      receive({ subject: '', data: Buffer.from(JSON.stringify(complete)) });
    });
    tick();
    hadLease ||= lease.term !== undefined;
  }
  lease.release();
  leases.close();
  return hadLease;
}

it('ignores gateways with an id of more than 64 characters, because it keeps the ids in memory', async () => {
  assert.equal(await getsLease((send) => send({ id: 'x'.repeat(64) })), false);
  assert.equal(await getsLease((send) => send({ id: 'x'.repeat(65) })), true);
});

it('ignores very large announcements, but not those of a gateway with thousands of topics', async () => {
  const topics = (count: number) => [
    'topic',
    ...Array.from({ length: count }, (_, i) => `prices.${i} of shop (csharp) to prices.out.${i}`),
  ];
  assert.equal(await getsLease((send) => send({ id: 'x', held: topics(4000) })), false);
  assert.equal(await getsLease((send) => send({ id: 'x', held: topics(20_000) })), true);
});

it('remembers the holder of a lease while many invented gateways announce it too', async () => {
  let round = 0;
  const announce = (send: (announcement: object) => void) => {
    // The holder is slow: it announces its lease only every 1.5 s.
    if (round++ % 6 === 0) send({ id: 'holder' });
    // These gateways have given up the lease before the holder announces it again.
    for (let i = 0; i < 1500; i++) send({ id: `unknown ${round} ${i}`, held: [], wanted: ['topic'] });
    for (let i = 0; i < 1500; i++) send({ id: `unknown ${round} ${i}`, held: [], wanted: [] });
  };
  assert.equal(await getsLease(announce), false);
});
