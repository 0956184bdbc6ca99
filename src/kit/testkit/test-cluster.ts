import { Cluster, type ClusterOptions } from '../../member/cluster/index.ts';
import { MemoryStore, type Persistence } from '../../member/state/index.ts';
import { Activity } from './activity.ts';
import { ManualClock } from './manual-clock.ts';
import { MemoryDirectory } from './memory-directory.ts';
import { MemoryNetwork } from './memory-network.ts';

/** The options of `Cluster` without those that `TestCluster` sets. */
export interface TestClusterOptions extends Partial<Omit<ClusterOptions, 'clock' | 'metrics' | 'provider' | 'remote' | 'role'>> {
  /** Number of members. Each of them hosts all `kinds`. @default 2 */
  readonly members?: number;
  /** @default 'csharp' */
  readonly dialect?: 'csharp' | 'go';
  /** @default a new MemoryStore, which keeps the state of the actors during `restart` */
  readonly store?: Persistence;
}

/** Interval of gossip and of the member list, in ms. Members agree sooner with a short interval, and this process has enough time for it. */
const INTERVAL_MS = 50;

/**
 * A cluster for tests of virtual actors, without sockets. All members run in this process, and their actors share one clock, which only the
 * test advances: `const shop = await TestCluster.start({ kinds: [Cart.kind] })`.
 */
export class TestCluster implements AsyncDisposable {
  /** The time of the actors. To let them handle their messages too, call `advance` of the TestCluster instead. */
  readonly clock = new ManualClock();
  /** The first member, to call actors. After `restart`, it is the first new member, so clients that use it stay valid. */
  readonly cluster: Cluster;
  readonly #options: TestClusterOptions;
  readonly #network = new MemoryNetwork();
  readonly #directory = new MemoryDirectory(this.#network, { refreshMs: 5 });
  #members: readonly Cluster[] = [];
  #activity = new Activity();

  private constructor(options: TestClusterOptions) {
    this.#options = { store: new MemoryStore(), ...options };
    this.cluster = new Proxy(Object.create(Cluster.prototype) as Cluster, {
      get: (_, name) => {
        const member = this.#members[0] as Cluster;
        const value = Reflect.get(member, name, member);
        return typeof value === 'function' ? value.bind(member) : value;
      },
    });
  }

  /** Starts the members. @throws the errors of `Cluster.join` */
  static async start(options: TestClusterOptions = {}): Promise<TestCluster> {
    const cluster = new TestCluster(options);
    await cluster.#start();
    return cluster;
  }

  get members(): readonly Cluster[] {
    return this.#members;
  }

  /**
   * Advances the time of the actors. After each timer, waits until they have handled their messages, on all members. It does not wait for an
   * actor that itself waits for the clock.
   */
  async advance(ms: number): Promise<void> {
    const end = this.clock.now() + ms;
    do await this.#activity.settled();
    while (this.clock.runNext(end));
  }

  /** Stops all members and starts new ones. The actors lose their memory, and keep what they have stored. */
  async restart(): Promise<void> {
    await this.close();
    await this.#start();
  }

  /** Stops all members. */
  async close(): Promise<void> {
    await Promise.all(this.#members.map((member) => member.leave()));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #start(): Promise<void> {
    const { members = 2, ...options } = this.#options;
    this.#activity = new Activity();
    this.#members = Array.from(
      { length: members },
      () =>
        new Cluster({
          dialect: 'csharp',
          cluster: 'test',
          gossipIntervalMs: INTERVAL_MS,
          hostTopics: true,
          ...options,
          clock: this.clock,
          metrics: this.#activity,
          provider: this.#directory.provider,
          remote: { transport: this.#network.transport() },
        }),
    );
    try {
      await Promise.all(this.#members.map((member) => member.join()));
      while (this.#members.some((member) => member.members.length < members)) await this.#activity.settled();
      await Promise.all(this.#members.map((member) => member.consensus()));
    } catch (error) {
      await this.close();
      throw error;
    }
  }
}
