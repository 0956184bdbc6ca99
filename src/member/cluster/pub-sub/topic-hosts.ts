import { deferred } from '../../../common/waiting.ts';
import { FALLBACK_TOPIC_KIND, TOPIC_KIND } from '../../dialects/index.ts';
import type { Member } from '../members/member.ts';

/** What to do if no member hosts topics. */
export const NO_TOPIC_HOSTS =
  'start the C# or Go members. If the cluster has none, set memberships[].hostTopics (library: hostTopics) to true in a process without role: client';

/**
 * Decides where topics run (docs/pub-sub.md#who-hosts-topics). C# and Go members can keep subscribers in a store that this process cannot
 * read, so their topics must not run here. A member cannot change its kinds while it is listed, and the others may join later. So it does not
 * list their topic kind at all. It lists another kind that they never call: fallback topics, which are used until a member hosts real ones.
 */
export class TopicHosts {
  /** The kind that this process hosts if it is a member. */
  readonly hostedKind: string;
  #usesFallback: boolean;
  readonly #handOvers = new Map<string, Promise<void>>();

  /** @param hostTopics see `ClusterOptions.hostTopics` */
  constructor(hostTopics: boolean | undefined) {
    this.hostedKind = hostTopics === true ? TOPIC_KIND : FALLBACK_TOPIC_KIND;
    this.#usesFallback = hostTopics === undefined;
  }

  /** Never becomes true again. While the hosts restart, fallback topics would confirm messages that the stored subscribers do not get. */
  get usesFallback(): boolean {
    return this.#usesFallback;
  }

  /** The kind to call. */
  get kind(): string {
    return this.#usesFallback ? FALLBACK_TOPIC_KIND : TOPIC_KIND;
  }

  /** Resolves when the fallback topic in this process has sent its subscriptions to the real topic. Undefined if there is no such wait. */
  handOverOf(topic: string): Promise<void> | undefined {
    return this.#handOvers.get(topic);
  }

  /** @returns a function that ends the wait of `handOverOf` */
  beginHandOver(topic: string): () => void {
    const { promise, resolve } = deferred();
    this.#handOvers.set(topic, promise);
    return () => {
      this.#handOvers.delete(topic);
      resolve();
    };
  }

  update(members: readonly Member[]): void {
    this.#usesFallback &&= !members.some(({ kinds }) => kinds.includes(TOPIC_KIND));
  }
}
