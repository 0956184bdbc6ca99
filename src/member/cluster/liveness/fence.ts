import type { Logger } from '../../../common/logger.ts';
import { pause } from '../../../common/waiting.ts';
import type { ActorSystem } from '../../actor/index.ts';
import type { ClusterDialect } from '../../dialects/index.ts';
import type { Remote } from '../../remote/remote.ts';
import { addressOf, listedIdOf, type Member } from '../members/member.ts';
import type { MemberList } from '../members/member-list.ts';
import type { Renewal } from '../members/provider.ts';
import type { Suspension } from '../members/suspension.ts';
import { memberReplies, tryPort } from './probe.ts';
import { askQuestion, replyToQuestions } from './questions.ts';

const QUESTION_ID = 'protogate-registration';
/** Pause between two rounds of questions, in ms. */
const PAUSE_MS = 500;
/** Time limit of a round, in ms. */
const ROUND_MS = 1000;
/** How long the actors may run after a round that has allowed it, in ms. The rounds begin as long before the registration expires. */
const ALLOWED_MS = 5000;

/**
 * What a round shows about another member:
 * - `waits`: it lists this member, and does not say that it reaches the provider. C# and Go members cannot say it.
 * - `renews`: it reaches the provider, so it will see that the registration of this member has expired.
 * - `removed`: it has removed this member.
 * - `unheard`: it replies, but its gossip does not arrive. C# and Go members send none to a member that they have removed.
 * - `ended`: its machine refuses connections to its port.
 */
type Report = 'waits' | 'renews' | 'removed' | 'unheard' | 'ended' | 'silent';

export interface FenceDeps {
  readonly system: ActorSystem;
  readonly remote: Remote;
  readonly dialect: ClusterDialect;
  readonly members: MemberList;
  readonly suspension: Pick<Suspension, 'over' | 'isMember'>;
  readonly logger: Logger;
  /** See `ClusterProvider.renewal`. */
  readonly renewal: () => Renewal | undefined;
  /** See `Gossip.isHeardOf`. */
  readonly isHeardOf: (memberId: string) => boolean;
  /** Called when `reason` is set or removed. */
  readonly onChange: () => void;
}

/**
 * Decides whether a member may run actors while it cannot renew its registration. If only this member has lost the provider, the others will
 * take over its actors. If the provider is down, nobody will. Only the other members can show the difference. So the actors run after the
 * registration has expired only while most members reply and list this one, and none reaches the provider (docs/membership.md#fencing).
 *
 * Unlike an eviction, a fence can end without the provider. So a second fault during its outage does no permanent harm.
 */
export class Fence {
  readonly #deps: FenceDeps;
  readonly #closed = new AbortController();
  /** The last report of each member since the last renewal. */
  #reports = new Map<string, Report>();
  /** Ids of the members that do not know the question. They log each one as a dead letter. */
  readonly #others = new Set<string>();
  /** The last round without an objection: the state of the renewal then, and until when it allows actors, in ms of `performance.now`. */
  #allowed: { readonly state: Renewal['state']; readonly until: number } | undefined;
  #reason: string | undefined;

  constructor(deps: FenceDeps) {
    this.#deps = deps;
    replyToQuestions(deps, QUESTION_ID, (memberId): Report => {
      if (deps.members.hasDeparted(memberId)) return 'removed';
      return deps.renewal()?.state === 'confirmed' ? 'renews' : 'waits';
    });
  }

  /** Why this member must not run actors now. Undefined if it may. */
  get reason(): string | undefined {
    return this.#reason;
  }

  /** Call it when this member has joined. */
  start(): void {
    if (this.#deps.renewal() !== undefined) void this.#run();
  }

  close(): void {
    this.#closed.abort();
  }

  async #run(): Promise<void> {
    const { renewal, suspension } = this.#deps;
    while (await pause(PAUSE_MS, this.#closed.signal, { ref: false })) {
      await suspension.over();
      const { state, expiresAt } = renewal()!;
      if (state === 'confirmed') {
        this.#reports.clear();
        this.#others.clear();
        this.#set(undefined);
      } else if (expiresAt - performance.now() < ALLOWED_MS) await this.#round();
    }
  }

  async #round(): Promise<void> {
    const { members, system, renewal, suspension } = this.#deps;
    const startedAt = performance.now();
    const self = members.byId(system.id);
    // A member that is not listed hosts nothing.
    if (self === undefined) return;
    const others = members.members.filter((member) => member !== self);
    this.#reports = new Map(await Promise.all(others.map(async (member) => [member.id, await this.#ask(member, self)] as const)));
    const { state, expiresAt } = renewal()!;
    // If this process did not run, the replies are still waiting.
    if (state === 'confirmed' || !suspension.isMember()) return;
    const objection = this.#objection(self, others, state);
    if (objection === undefined) {
      this.#allowed = { state, until: startedAt + ALLOWED_MS };
      return this.#set(undefined);
    }
    // A round with an unconfirmed renewal ignores the members that reach the provider. So it proves nothing after the renewal has failed.
    const allowedUntil = state === 'failed' && this.#allowed?.state !== 'failed' ? 0 : (this.#allowed?.until ?? 0);
    const isTooLate = performance.now() + PAUSE_MS + ROUND_MS >= Math.max(expiresAt, allowedUntil);
    if (isTooLate || [...this.#reports.values()].includes('removed')) this.#set(`it cannot renew its registration, and ${objection}`);
  }

  /** Why other members may take over the actors. Undefined if the last round shows that they do not. */
  #objection(self: Member, others: readonly Member[], state: Renewal['state']): string | undefined {
    const those = (...reports: Report[]) => others.filter(({ id }) => reports.includes(this.#reports.get(id)!)).map(addressOf);
    const [removed] = those('removed');
    if (removed !== undefined) return `${removed} has removed it`;
    const hasRival = others.some(({ kinds }) => kinds.some((kind) => self.kinds.includes(kind)));
    const [renews] = those('renews');
    if (hasRival && state === 'failed' && renews !== undefined) return `${renews} can`;
    const supporters = 1 + those('waits', 'renews').length;
    const missing = those('unheard').length + (hasRival ? those('silent').length : 0);
    return supporters > missing ? undefined : `${missing} of ${supporters + missing} members do not confirm that they list it`;
  }

  async #ask(member: Member, self: Member): Promise<Report> {
    const address = addressOf(member);
    const last = this.#reports.get(member.id);
    const [reply, replies, port] = await Promise.all([
      this.#others.has(member.id) ? null : askQuestion(this.#deps.system, address, QUESTION_ID, listedIdOf(self), ROUND_MS),
      memberReplies(this.#deps, address, { timeoutMs: ROUND_MS }),
      last === 'silent' || last === 'ended' ? tryPort(member, ROUND_MS) : undefined,
    ]);
    if (reply === 'waits' || reply === 'renews' || reply === 'removed') return reply;
    if (reply === null) this.#others.add(member.id);
    // Silence does not withdraw an objection.
    if (last === 'renews' || last === 'removed') return last;
    if (replies) return this.#deps.isHeardOf(member.id) ? 'waits' : 'unheard';
    return port === 'refused' ? 'ended' : 'silent';
  }

  #set(reason: string | undefined): void {
    const { logger, onChange } = this.#deps;
    if (this.#closed.signal.aborted) return;
    const isChange = (reason === undefined) !== (this.#reason === undefined);
    this.#reason = reason;
    if (!isChange) return;
    if (reason === undefined) logger.info({}, 'this member runs actors again');
    else logger.error({ reason }, 'this member stops its actors, because others may take them over: check its network');
    onChange();
  }
}
