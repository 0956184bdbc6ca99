import { setTimeout as sleep } from 'node:timers/promises';
import { ProtogateError, toError } from '../../common/errors.ts';
import { orAborted, within, withTimeLimit } from '../../common/waiting.ts';
import { memberAddress } from '../../member/hashing/member.ts';
import { eventually } from '../testkit/index.ts';
import { missingPart, otherGeneration } from './applicability.ts';
import { type ExaminedNode, examine, isAlive } from './examined-node.ts';
import { KitMembers } from './kit-members.ts';
import { PlainNode } from './kit-node.ts';
import { MemberNode } from './member-node.ts';
import { Mismatch } from './pattern.ts';
import type { Recognition } from './recognition.ts';
import type { TestedVersion } from './report.ts';
import type { Scenario } from './scenario.ts';
import { type CaseContext, deregister, finishCommand, harmless, runStep, Unimplemented } from './steps.ts';
import type { Target } from './target.ts';
import type { TranscriptLine } from './transcript.ts';
import { variablesOf } from './variables.ts';

/**
 * - `non-strict`: a case of level `should` failed
 * - `unimplemented`: the program of the node lacks a command
 * - `skipped`: the case does not apply to this node
 */
export type Outcome = 'pass' | 'non-strict' | 'fail' | 'unimplemented' | 'skipped';

export interface CaseResult {
  readonly scenario: Scenario;
  readonly outcome: Outcome;
  /** Why the case did not pass. */
  readonly reason?: string;
  /** What happened to the stream of the kit: `open`, or `status N`. Undefined if there was none. */
  readonly stream?: string;
  /** Whether the tested node still replies after the case. */
  readonly alive: boolean;
  /** The cluster of the tested node has evicted it during the case. */
  readonly evicted?: true;
  readonly durationMs: number;
  readonly frames: readonly TranscriptLine[];
}

export interface RunOptions {
  /** Also runs cases that can crash the node. */
  readonly destructive: boolean;
  /** Cases of level `should` must pass. */
  readonly strict: boolean;
  /** The node has the actors, kinds and messages of interop/README.md. Programs always have them. @default false */
  readonly hasContract?: boolean;
  /** How long a step waits, in ms. @default 5000 */
  readonly timeoutMs?: number;
  /** How long the kit waits until others have started their node again, in ms. @default 60000 */
  readonly returnMs?: number;
  readonly signal?: AbortSignal;
}

interface Recognitions {
  plain?: Recognition;
  member?: Recognition;
}

/** A case whose steps wait too long ends after this time. */
const CASE_MS = 60_000;
/** The last frames of a node may arrive after the end of its process. */
const CRASH_MS = 200;
/** How long the tested node may take to agree on the member list. */
const CONSENSUS_MS = 5000;

/** Runs cases against one target. Only cases with `sharesNode` can run at the same time. */
export class Runner {
  readonly #target: Target;
  readonly #options: RunOptions;
  #plain: ExaminedNode | undefined;
  #member: ExaminedNode | undefined;
  /** The id of the last case with a cluster. */
  #previous = '';
  /** Kept when a node ends, so that it is not started for cases that do not apply. */
  readonly #recognitions: Recognitions;
  /** The case since which a node of others is missing, and how long the kit waits for it. */
  #lost: { readonly since: string; readonly until: number } | undefined;
  /** Members of the kit that are leaving. */
  readonly #leaving: Promise<void>[] = [];

  constructor(target: Target, options: RunOptions, recognitions: Recognitions = {}) {
    this.#target = target;
    this.#options = options;
    this.#recognitions = recognitions;
  }

  /** Returns a runner with other nodes of the same kind, or undefined if the node was started by others. */
  copy(): Runner | undefined {
    const target = this.#target.copy?.();
    return target && new Runner(target, this.#options, this.#recognitions);
  }

  /**
   * Recognizes the tested node.
   * @throws UNREACHABLE, TIMEOUT, WIRE_MALFORMED
   */
  async recognize(): Promise<TestedVersion> {
    const { node, recognition } = await this.#testedNode();
    const { version } = (await node.program?.ready) ?? {};
    return { ...recognition, ...(version && { version }) };
  }

  /** Runs one case. @throws CONFIG_INVALID if the scenario is wrong; UNREACHABLE if the node cannot be started again */
  async run(scenario: Scenario): Promise<CaseResult> {
    const start = performance.now();
    const done = (outcome: Outcome, rest: Partial<CaseResult> = {}) => {
      return { scenario, outcome, alive: true, frames: [], ...rest, durationMs: Math.round(performance.now() - start) };
    };
    if (scenario.destructive && !this.#options.destructive) return done('skipped', { reason: 'can end the node: pass --destructive' });
    const known = this.#recognitions[scenario.node];
    const other = known && otherGeneration(scenario, known);
    if (other !== undefined) return done('skipped', { reason: other });
    const tested = await this.#tested(scenario);
    if (tested === undefined) return done('skipped', { reason: `the node is missing since ${this.#lost?.since}`, alive: false });
    if (typeof tested === 'string') return done('skipped', { reason: tested });
    const reason =
      otherGeneration(scenario, tested.recognition) ?? (await missingPart(scenario, tested, this.#options.hasContract === true));
    if (reason !== undefined) return done('skipped', { reason });
    const { node, schema, host, kit, members, cluster } = tested;
    await members?.retain(new Set(scenario.steps.flatMap(({ name, value }) => (name === 'join' ? String(value) : []))));
    // Members and entries of earlier cases disappear from the list a moment later. Nobody else is in the cluster of a started program.
    const isAsBefore = () => kit!.cluster.members.length === 2 + members!.size;
    if (node.program && kit) await eventually(isAsBefore, { timeoutMs: CONSENSUS_MS }).catch(() => {});
    const own = kit ?? (await PlainNode.start({ schema, host, ...(scenario.reply !== undefined && { reply: scenario.reply }) }));
    own.transport.reset();
    const context: CaseContext = {
      schema,
      node: own,
      address: node.address,
      recognition: tested.recognition,
      destructive: scenario.destructive,
      program: node.program,
      ...(cluster && { cluster }),
      ...(members && { members }),
      timeoutMs: this.#options.timeoutMs ?? 5000,
      variables: variablesOf(tested, own),
      registered: new Set(),
    };
    const failure = await this.#runSteps(scenario, context);
    const status = context.stream?.status;
    const { transcript } = own.transport;
    const frames = transcript.map((line) => ({ ...line, t: line.t - transcript[0]!.t }));
    await Promise.all([...context.registered].map((ID) => deregister(cluster!, ID)));
    if (kit === undefined) await own.close();
    // A connection on which all went well shows the same, and costs nothing.
    const isWell = failure === undefined && context.stream !== undefined && status === undefined && node.program?.process.running;
    const alive = isWell || (await isAlive(tested));
    // Only a case of the level `observed` can pass although the node has lost a function.
    const isDamaged = scenario.restart && (failure !== undefined || scenario.level === 'observed');
    const evicted = alive && isEvicted(tested);
    if (!alive || evicted || isDamaged) await this.#forget(tested, scenario.id);
    const result = {
      alive,
      ...(evicted && { evicted }),
      frames,
      ...(context.stream && { stream: status === undefined ? 'open' : `status ${status.code}` }),
    };
    if (failure instanceof Unimplemented) return done('unimplemented', { ...result, reason: failure.message });
    if (failure === undefined && (alive || mayEnd(scenario))) return done('pass', result);
    const isStrict = scenario.level !== 'should' || this.#options.strict || !alive;
    const why = [failure?.message, alive || mayEnd(scenario) ? undefined : 'the node no longer replies'].filter(Boolean).join('; ');
    return done(isStrict ? 'fail' : 'non-strict', { ...result, reason: why });
  }

  /** Starts to leave the cluster, and does not wait. A later case joins again. */
  leave(): void {
    if (this.#member !== undefined) this.#leaving.push(this.#leave(this.#member));
    this.#member = undefined;
  }

  /** Leaves the cluster. The target stays open. */
  async close(): Promise<void> {
    this.leave();
    await Promise.all(this.#leaving);
  }

  async #leave({ members, kit }: ExaminedNode): Promise<void> {
    await Promise.all([members?.retain(new Set()), kit?.close()]);
  }

  /** Returns why the case failed, or undefined. */
  async #runSteps(scenario: Scenario, context: CaseContext): Promise<Error | undefined> {
    const steps = async () => {
      // The tested node connects only after the first step.
      if (scenario.reply) harmless(context.schema.encodeFrame(scenario.reply), context);
      for (const step of scenario.steps) await runStep(step, context);
      await finishCommand(context);
    };
    // A step would wait for a node that has crashed.
    const ended = context.program?.process.exited
      .then(() => sleep(CRASH_MS))
      .then(() => Promise.reject(new Mismatch('the process has ended')));
    ended?.catch(() => {});
    const waitsForEnd = scenario.steps.some(({ name }) => name === 'node_ends');
    try {
      await withTimeLimit(CASE_MS, this.#options.signal, (signal) =>
        orAborted(waitsForEnd || !ended ? steps() : Promise.race([steps(), ended]), signal),
      );
      return undefined;
    } catch (error) {
      const failure = toError(error);
      // The step has waited for the effect of an unknown command.
      const ofCommand = await within(finishCommand(context).catch(toError), 0);
      if (ofCommand instanceof Unimplemented) return ofCommand;
      const isOfNode = failure instanceof Mismatch || failure instanceof Unimplemented || failure instanceof ProtogateError;
      if (isOfNode || failure.name === 'TimeoutError') return failure;
      throw new ProtogateError('CONFIG_INVALID', `${scenario.id}: ${failure.message}`, { cause: error });
    }
  }

  /** Returns why the target has no such node, or undefined if others have not started their node again. */
  async #tested({ id, node }: Scenario): Promise<ExaminedNode | string | undefined> {
    // Both are evicted if this machine was too busy to renew their checks.
    const member = node === 'member' ? this.#member : undefined;
    if (member && (isEvicted(member) || !member.kit!.cluster.joined)) await this.#forget(member, this.#previous);
    if (node === 'member') this.#previous = id;
    const find = () => (node === 'member' ? this.#testedMember() : this.#testedNode());
    if (this.#lost === undefined) return find();
    const timeoutMs = this.#lost.until - performance.now();
    const found = timeoutMs < 0 ? undefined : await eventually(find, { timeoutMs }).catch(() => undefined);
    if (found !== undefined) this.#lost = undefined;
    return found;
  }

  async #testedNode(): Promise<ExaminedNode> {
    this.#plain ??= await examine(await this.#target.node());
    this.#recognitions.plain = this.#plain.recognition;
    return this.#plain;
  }

  async #testedMember(): Promise<ExaminedNode | string> {
    if (this.#member !== undefined) return this.#member;
    if (this.#recognitions.plain?.form === 'L') return 'nodes of wire form L have no clusters';
    const node = await this.#target.member();
    if (typeof node === 'string') return node;
    const { cluster, consulUrl, dialect } = node;
    const tested = await examine(node, dialect);
    this.#recognitions.member = tested.recognition;
    const options = { schema: tested.schema, host: tested.host, dialect, cluster, consulUrl };
    const kit = await MemberNode.join(options);
    // Cases need a tested node that lists the kit.
    const topology = await kit.cluster.consensus(AbortSignal.timeout(CONSENSUS_MS)).catch(() => undefined);
    // Consul lists an evicted Go node again, but the node stays blocked until it is started again.
    if (this.#lost !== undefined && (topology === undefined || isEvicted({ ...tested, kit }))) {
      await kit.close();
      throw new ProtogateError('UNREACHABLE', `the members of ${cluster} do not list ${node.address}`);
    }
    const members = new KitMembers({ ...options, transcript: kit.transport.transcript });
    this.#member = { ...tested, cluster: { cluster, consulUrl }, kit, members };
    return this.#member;
  }

  /** Ends the program. The target starts it again when it is needed. Others must do the same with their node. */
  async #forget(tested: ExaminedNode, since: string): Promise<void> {
    const { program } = tested.node;
    if (program === undefined) this.#lost ??= { since, until: performance.now() + (this.#options.returnMs ?? 60_000) };
    if (program === undefined || tested === this.#plain) this.#plain = undefined;
    if (program === undefined || tested === this.#member) this.leave();
    await program?.kill9();
  }
}

/** Whether the other members no longer list the node. */
function isEvicted({ node, kit }: ExaminedNode): boolean {
  return kit?.cluster.joined === true && !kit.cluster.members.some((member) => memberAddress(member) === node.address);
}

/** Whether the node may stop: if it leaves its cluster, or if the case states what a harmful frame does to a node. */
function mayEnd({ destructive, level, steps }: Scenario): boolean {
  const leaves = steps.some(({ name, value }) => name === 'node_ends' || (name === 'consul_entry' && value === null));
  return leaves || (destructive && level === 'observed');
}
