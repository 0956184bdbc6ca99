import { backoffMs } from '../../common/backoff.ts';
import type { Logger } from '../../common/logger.ts';
import { pause, within } from '../../common/waiting.ts';
import { addressOf, askQuestion, type Cluster, replyToQuestions } from '../../member/cluster/index.ts';
import { markedProgram } from './markers.ts';

const QUESTION_ID = 'protogate-kinds';
/** In a question, this prefix of a kind says that its store has lost its data. */
const LOST = '!';
/** Pause between two checks, in ms. */
const CHECK_MS = 1000;
/** How long a dependency may take to prove that it works, in ms. The reply of another gateway may take a second longer. */
const PROOF_MS = 2000;
/** Number of checks in a row in which another gateway must serve a kind while this one cannot. */
const CHECKS = 3;
/** The same after an outage for all gateways. They reconnect one after the other, and the first one must not get all actors. */
const CHECKS_AFTER_OUTAGE = 15;
/** How long the dependencies must work before this gateway takes a kind back, in ms. It doubles with each further handover. */
const RETURN = { firstMs: 5000, maxMs: 300_000 };
/** The doubling starts again after this time without a handover, in ms. */
const STABLE_MS = 600_000;

/** Something that the actors of a kind need: a store, or the connection to NATS. */
export interface Dependency {
  /** Why it cannot be used, as far as this gateway has noticed. */
  readonly problem: string | undefined;
  /** Tries it now. Never rejects, but can take long. */
  works(): Promise<boolean>;
  /** Another gateway that can use such a store has started after the loss, and has empty states. */
  readonly hasLostData?: boolean;
  /** Called repeatedly while the gateway at this address says `hasLostData`. */
  onLossAt?(address: string): void;
}

export interface HandoverOptions {
  /** Undefined while this process joins. */
  readonly cluster: () => Cluster | undefined;
  /** Full names of the kinds that this gateway hosts or has handed over. */
  readonly kinds: () => Iterable<string>;
  readonly dependenciesOf: (kind: string) => readonly Dependency[];
  /** Called when `kinds` has changed. */
  readonly onChange: () => void;
  readonly logger: Logger;
}

/** A kind that has a problem in this gateway, or was handed over. Times are in ms of `performance.now`. */
interface Troubled {
  /** The last problem, and when it was last seen. */
  problem: string;
  seenAt: number;
  /** Whether another gateway could serve the kind at the last check. */
  isServed: boolean;
  checksLeft: number;
  isHandedOver: boolean;
}

/**
 * Leaves a kind to other gateways while this one has lost a dependency of its actors. It needs proof that another gateway hosts the kind and
 * can use the dependency. So the kind keeps its hosts if a store is down for all. After a loss of data, it keeps the kind and warns the other hosts.
 */
export class Handover {
  readonly #options: HandoverOptions;
  readonly #closed = new AbortController();
  readonly #troubled = new Map<string, Troubled>();
  /** Attempts in progress. Questions share them. */
  readonly #proofs = new Map<Dependency, Promise<boolean>>();
  /** Number of recent handovers, and the time of the last change. */
  #count = 0;
  #changedAt = 0;

  constructor(options: HandoverOptions) {
    this.#options = options;
  }

  /** Full names of the kinds that this gateway must not host now. */
  get kinds(): readonly string[] {
    return [...this.#troubled.keys()].filter((kind) => this.has(kind));
  }

  /** For the status text of the membership. */
  get notes(): readonly string[] {
    const kinds = namesOf(this.kinds);
    return kinds === '' ? [] : [`leaves ${kinds} to other gateways`];
  }

  has(kind: string): boolean {
    return this.#troubled.size > 0 && this.#troubled.get(kind)?.isHandedOver === true;
  }

  /** Why a kind that was handed over cannot be called. Undefined if another gateway serves it. */
  outageOf(kind: string): string | undefined {
    const troubled = this.#troubled.get(kind);
    return troubled?.isServed === true ? undefined : troubled?.problem;
  }

  /** Tells other members which kinds this gateway can serve. The reply is a list of names, one in each line. */
  replyIn(cluster: Cluster): void {
    replyToQuestions(cluster, QUESTION_ID, async (question, address) => {
      // Each question writes to the stores.
      if (!cluster.members.some((member) => addressOf(member) === address)) return undefined;
      const asked = new Set(question.split('\n'));
      const hosted = cluster.members.find(({ id }) => id === cluster.memberId)?.kinds ?? [];
      const lost = hosted.filter((kind) => asked.has(LOST + kind));
      for (const dependency of lost.flatMap(this.#options.dependenciesOf)) dependency.onLossAt?.(address);
      const working = await this.#working(hosted.filter((kind) => asked.has(kind) && !this.has(kind)));
      return cluster.joined && !this.#closed.signal.aborted ? working.join('\n') : undefined;
    });
  }

  start(): void {
    void this.#run();
  }

  close(): void {
    this.#closed.abort();
  }

  async #run(): Promise<void> {
    while (await pause(CHECK_MS, this.#closed.signal, { ref: false })) {
      this.#noteProblems();
      const cluster = this.#options.cluster();
      if (this.#troubled.size > 0 && cluster?.joined === true) await this.#check(cluster);
    }
  }

  #noteProblems(): void {
    const kinds = new Set([...this.#options.kinds(), ...this.#troubled.keys()]);
    for (const kind of kinds) {
      const problem = this.#problemOf(kind);
      const troubled = this.#troubled.get(kind) ?? { isServed: false, checksLeft: CHECKS, isHandedOver: false };
      if (problem !== undefined) this.#troubled.set(kind, { ...troubled, problem, seenAt: performance.now() });
      else if (!troubled.isHandedOver) this.#troubled.delete(kind);
    }
  }

  #problemOf(kind: string): string | undefined {
    return this.#options.dependenciesOf(kind).find(({ problem }) => problem !== undefined)?.problem;
  }

  async #check(cluster: Cluster): Promise<void> {
    const { logger, onChange } = this.#options;
    const hostsOf = (kind: string) => cluster.members.filter(({ id, kinds }) => id !== cluster.memberId && kinds.includes(kind));
    const kinds = [...this.#troubled.keys()];
    const lost = kinds.filter((kind) => this.#options.dependenciesOf(kind).some(({ hasLostData }) => hasLostData));
    const question = [...kinds, ...lost.map((kind) => LOST + kind)].join('\n');
    const ask = (address: string) => askQuestion(cluster.system, address, QUESTION_ID, question, PROOF_MS + 1000);
    const replies = await Promise.all([...new Set(kinds.flatMap(hostsOf).map(addressOf))].map(ask));
    const served = new Set(replies.flatMap((reply) => reply?.split('\n') ?? []));
    const isOutage = replies.some((reply) => typeof reply === 'string');
    const due = [...this.#troubled].filter(([kind, troubled]) => {
      troubled.isServed = served.has(kind) && !lost.includes(kind);
      if (troubled.isHandedOver) return hostsOf(kind).length === 0 || this.#isRepaired(kind, troubled);
      troubled.checksLeft = troubled.isServed ? troubled.checksLeft - 1 : isOutage ? CHECKS_AFTER_OUTAGE : CHECKS;
      return troubled.checksLeft <= 0;
    });
    // A gateway that leaves must be able to join again.
    if (due.length === 0 || !(await cluster.isProviderReliable()) || cluster.silentMembers.length > 0) return;
    if (this.#closed.signal.aborted) return;
    const back = due.filter(([, { isHandedOver }]) => isHandedOver).map(([kind]) => kind);
    const away = due.filter(([kind, { isHandedOver }]) => !isHandedOver && this.#problemOf(kind) !== undefined);
    if (away.length > 0) {
      // Each change is a new join. So kinds that have failed a moment later go too.
      const all = [...this.#troubled].filter(([, { isHandedOver, isServed }]) => !isHandedOver && isServed);
      for (const [, troubled] of all) troubled.isHandedOver = true;
      this.#count = performance.now() - this.#changedAt > STABLE_MS ? 1 : this.#count + 1;
      logger.warn({ kinds: namesOf(all.map(([kind]) => kind)) }, `this gateway leaves kinds to other gateways: ${away[0]![1].problem}`);
    }
    for (const kind of back) this.#troubled.delete(kind);
    if (back.length > 0) logger.info({ kinds: namesOf(back) }, 'this gateway takes kinds back');
    this.#changedAt = performance.now();
    onChange();
  }

  /** Does not wait if this gateway is the only one that can serve the kind. */
  #isRepaired(kind: string, { isServed, seenAt }: Troubled): boolean {
    if (this.#problemOf(kind) !== undefined) return false;
    return !isServed || performance.now() - seenAt >= backoffMs(this.#count - 1, RETURN);
  }

  /** The kinds whose dependencies prove now that they work. `problem` is not enough: it is some seconds late. */
  async #working(kinds: readonly string[]): Promise<readonly string[]> {
    const prove = (dependency: Dependency) => {
      const proof = this.#proofs.get(dependency) ?? dependency.works().finally(() => this.#proofs.delete(dependency));
      this.#proofs.set(dependency, proof);
      return within(proof, PROOF_MS);
    };
    const results = await Promise.all(kinds.map((kind) => Promise.all(this.#options.dependenciesOf(kind).map(prove))));
    return kinds.filter((_, index) => results[index]!.every(Boolean));
  }
}

function namesOf(kinds: readonly string[]): string {
  return kinds.filter((kind) => markedProgram(kind) === undefined).join(', ');
}
