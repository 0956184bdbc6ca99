import { setTimeout as sleep } from 'node:timers/promises';
import { z } from 'zod';
import { toError } from '../../common/errors.ts';
import { parseDuration } from '../../common/units.ts';
import { until, within } from '../../common/waiting.ts';
import { eventually, type PeerEvent } from '../testkit/index.ts';
import { sendCompressed } from './gzip-call.ts';
import { harmOfCall, harmOfFrame } from './harm.ts';
import type { KitMembers } from './kit-members.ts';
import type { KitNode, PlainNode } from './kit-node.ts';
import type { MemberNode } from './member-node.ts';
import type { Message, OutgoingMessage } from './messages.ts';
import { frameOf } from './messages.ts';
import { difference, encodeNested, fillIn, Mismatch, show } from './pattern.ts';
import { acceptsPings } from './pings.ts';
import type { Recognition } from './recognition.ts';
import type { Json, Schema } from './schema.ts';
import type { KitStream } from './tapped-transport.ts';
import { type ClusterName, callConsul, entriesIn, type Program } from './target.ts';
import { unaryCall } from './unary-call.ts';

/** What the steps of one case share. */
export interface CaseContext {
  readonly schema: Schema;
  readonly node: KitNode;
  /** Address of the tested node. */
  readonly address: string;
  readonly recognition: Recognition;
  /** Whether the case may harm the tested node. */
  readonly destructive: boolean;
  /** The cluster of the tested node. Undefined in cases without a cluster. */
  readonly cluster?: ClusterName;
  /** More members of the kit in this cluster. */
  readonly members?: KitMembers;
  /** The entries in Consul that the step `register` has created. The runner removes them. */
  readonly registered: Set<string>;
  /** The program of the tested node. Undefined if the node was started by others. */
  readonly program: Program | undefined;
  /** How long a step waits by default, in ms. */
  readonly timeoutMs: number;
  /** Values that steps use as `${name}`. The option `as` of a step adds one. */
  readonly variables: Record<string, unknown>;
  /** The stream of the last `connect`. Undefined: a stream with a normal handshake. */
  stream?: KitStream | undefined;
  /** The result of the last command. */
  command?: Promise<{ readonly result: unknown } | { readonly error: string }>;
}

/** The program of the tested node lacks a command. */
export class Unimplemented extends Error {}

const message = z.strictObject({
  type: z.string(),
  to: z.string(),
  from: z.string().optional(),
  body: z.record(z.string(), z.unknown()).optional(),
  message_data: z.unknown().optional(),
  serializer_id: z.number().optional(),
  headers: z.record(z.string(), z.string()).optional(),
  target_request_id: z.union([z.number(), z.string()]).optional(),
  sender_request_id: z.union([z.number(), z.string()]).optional(),
});
/** `envelope` replaces fields of the MessageEnvelope, for invalid messages. */
const outgoing = message.extend({ envelope: z.record(z.string(), z.number()).optional() });
/** Each field is a pattern (see `difference`). */
const messagePattern = z.partialRecord(z.enum([...message.keyof().options, 'to_address', 'has_from_address', 'stream']), z.unknown());
/** A frame as JSON, or its bytes as hex. */
const frame = z.union([z.record(z.string(), z.unknown()), z.string().regex(/^([0-9a-f]{2})*$/)]);
const eventPattern = z.looseObject({ event: z.string() });
export const duration = z.union([z.string(), z.number()]).transform((text) => parseDuration(text) ?? z.NEVER);

const identity = z.union([
  z.strictObject({ at: z.string(), kind: z.string() }),
  z.strictObject({ owner: z.string(), kind: z.string().optional() }),
]);

const statuses = z.array(z.enum(['passing', 'warning', 'critical']));
const serviceEntry = z.looseObject({
  ID: z.string(),
  Address: z.string(),
  Checks: statuses.default(['passing']),
  NodeChecks: statuses.default([]),
});

/** If a C# member sees that one member leaves and another one joins in the same update, it can block both (cluster.md §2.4). */
const SETTLE_MS = 300;

/** Options of every step that waits for something. */
interface Waiting {
  readonly within: number;
}

interface Step<T> {
  readonly value: z.ZodType<T>;
  /** Returns the value that the option `as` stores. */
  run(value: T, context: CaseContext, waiting: Waiting): Promise<unknown>;
}

const step = <T>(value: z.ZodType<T>, run: Step<T>['run']): Step<T> => ({ value, run });
const list = <T extends z.ZodType>(item: T) => z.union([item.transform((one) => [one]), z.array(item)]) as z.ZodType<z.infer<T>[]>;

/** The steps of a scenario. `interop/scenarios/README.md` describes them for authors. */
export const STEPS = {
  /** Opens a new stream, and returns it. The following steps use it. The value is the first frame; `{}` = a normal ConnectRequest, `null` = none. */
  connect: step(frame.nullable(), async (first, context) => {
    const isNormal = first !== null && typeof first === 'object' && Object.keys(first).length === 0;
    if (isNormal) context.stream = await (context.node as PlainNode).connect(context.address);
    else {
      context.stream = context.node.open(context.address);
      if (first !== null) context.stream.write(bytesOf(first, context));
    }
    return context.stream;
  }),
  /** Sends one message, or several in one frame. */
  send: step(list(outgoing), async (messages, context) => {
    const encoded = encodeNested(messages, context.schema) as OutgoingMessage[];
    const bytes = harmless(frameOf(encoded, context.address, context.schema), context);
    (await streamOf(context)).write(bytes);
  }),
  send_frame: step(frame, async (value, context) => (await streamOf(context)).write(bytesOf(value, context))),
  /** Half-closes the stream, or another one that `connect` has returned. */
  half_close: step(z.union([z.literal(true), z.custom<KitStream>()]), async (stream, context) =>
    (stream === true ? await streamOf(context) : stream).halfClose(),
  ),
  /** Waits for a message, or for several in this order. */
  receive: step(list(messagePattern), async (patterns, context, { within: limit }) => {
    let last: Message | undefined;
    for (const pattern of patterns) {
      last = await context.node.inbox.takeMessage((candidate) => fits(candidate, pattern, context), limit, patterns.length > 1);
      if (last === undefined) throw new Mismatch(`no message ${show(pattern)}${closest(context.node.inbox.messages, pattern, context)}`);
    }
    return last;
  }),
  /** Fails if such a message arrives within 300 ms (or `within`). */
  receive_nothing: step(messagePattern, async (pattern, context, { within: limit }) => {
    const found = await context.node.inbox.takeMessage((candidate) => fits(candidate, pattern, context), Math.min(limit, 300));
    if (found !== undefined) throw new Mismatch(`received ${show(found)}`);
  }),
  /** From now on, the kit's member does not receive such messages. The case can `receive` them and reply. */
  intercept: step(messagePattern, async (pattern, context) => {
    context.node.transport.interceptors.push((message) => fits(message, pattern, context));
  }),
  /** Finds a new identity whose activation runs `at` this address, or that the `owner` at this address owns. */
  find_identity: step(identity, async (wanted, { node }) => {
    const member = node as MemberNode;
    return 'at' in wanted
      ? member.findActivation(wanted.at, wanted.kind)
      : eventually(() => member.findIdentity(wanted.owner, wanted.kind));
  }),
  /** Waits for a frame that contains no messages, such as a ConnectResponse. */
  receive_frame: step(z.record(z.string(), z.unknown()), async (pattern, context, { within: limit }) => {
    const found = await context.node.inbox.findFrame((candidate) => difference(candidate, pattern, context.schema) === undefined, limit);
    if (found === undefined) throw new Mismatch(`no frame ${show(pattern)}; received ${show(context.node.inbox.frames)}`);
    return found;
  }),
  /** Fails if such a frame has arrived, or arrives within 300 ms (or `within`). */
  receive_no_frame: step(z.record(z.string(), z.unknown()), async (pattern, context, { within: limit }) => {
    const matches = (frame: Json) => difference(frame, pattern, context.schema) === undefined;
    const found = await context.node.inbox.findFrame(matches, Math.min(limit, 300));
    if (found !== undefined) throw new Mismatch(`received the frame ${show(found)}`);
  }),
  /** Waits until the tested node ends the stream with this gRPC status. */
  stream_ends: step(z.union([z.number(), z.literal('any')]), async (code, context, { within: limit }) => {
    const status = await within((await streamOf(context)).ended, limit);
    if (status === undefined) throw new Mismatch(`the stream is still open, expected status ${code}`);
    if (code !== 'any' && status.code !== code)
      throw new Mismatch(`the stream ended with status ${status.code} (${status.details}), expected ${code}`);
  }),
  /** Writes a frame on the stream that the tested node has opened. */
  write_back: step(frame, async (value, context) => (await acceptedStream(context)).write(bytesOf(value, context))),
  /** Ends the stream that the tested node has opened, with this gRPC status. */
  end_accepted: step(z.number(), async (code, context) => {
    const stream = await acceptedStream(context);
    if (code === 0) stream.end();
    else stream.end({ code, details: 'ended by the conformance kit' });
  }),
  /** Waits until the tested node has ended the streams that it opened. */
  accepted_ends: step(z.literal(true), async (_, { node }, { within: limit }) => {
    const { accepted } = node.transport;
    await until(() => accepted.length === 0, limit);
    if (accepted.length > 0) throw new Mismatch('the tested node has not ended its stream');
  }),
  /** Starts a command of the program (`interop/README.md`). Without `result` or `error`, it must succeed before the case ends. */
  command: step(z.looseObject({ op: z.string() }), async ({ op, ...fields }, context) => {
    await finishCommand(context);
    context.command = context.program!.call(op, fields).then(
      (result) => ({ result }),
      (error: unknown) => ({ error: toError(error).message }),
    );
  }),
  /** Waits for the result of the last command. */
  result: step(z.unknown(), async (pattern, context) => {
    const result = await finishCommand(context);
    const different = difference(result, pattern, context.schema);
    if (different !== undefined) throw new Mismatch(`result of the command: ${different}`);
    return result;
  }),
  /** Waits until the last command fails. The value is a regular expression for its error. */
  error: step(z.string(), async (pattern, context) => {
    const outcome = await context.command;
    delete context.command;
    if (outcome === undefined || 'result' in outcome) throw new Mismatch(`the command succeeded: ${show(outcome?.result)}`);
    if (!new RegExp(pattern, 's').test(outcome.error)) throw new Mismatch(`the command failed with: ${outcome.error}`);
  }),
  /** Waits for an event of the program. */
  event: step(eventPattern, async (pattern, context, { within: limit }) => {
    try {
      return await findEvent(pattern, context, limit);
    } catch (error) {
      throw new Mismatch(`${toError(error).message}: ${show(pattern)}`);
    }
  }),
  /** Fails if the program has reported such an event, or reports one within 300 ms (or `within`). */
  no_event: step(eventPattern, async (pattern, context, { within: limit }) => {
    const found = await findEvent(pattern, context, Math.min(limit, 300)).catch(() => undefined);
    if (found !== undefined) throw new Mismatch(`the program reported ${show(found)}`);
  }),
  /** Waits until the program has ended. Without this step, a case fails if the node ends. */
  node_ends: step(z.literal(true), async (_, { program }, { within: limit }) => {
    if ((await within(program!.process.exited, limit)) === undefined) throw new Mismatch('the program is still running');
  }),
  /** Makes a unary gRPC call. The step returns `{ code, details }` or `{ response }`. */
  call: step(
    z.strictObject({ method: z.string(), request: z.record(z.string(), z.unknown()).default({}), expect: z.unknown() }),
    async (call, context, { within: limit }) => {
      refuse(harmOfCall(call.method, call.request, receiverOf(context)), context);
      const reply = await unaryCall(context.address, call.method, call.request, context.schema, limit);
      const different = difference(reply, call.expect, context.schema);
      if (different !== undefined) throw new Mismatch(`${call.method}: ${different}`);
      return reply;
    },
  ),
  /** Sends a frame with gzip compression on a new stream, and waits for any reply. */
  send_compressed: step(frame, async (value, context, { within: limit }) => {
    const status = await sendCompressed(context.address, bytesOf(value, context), limit);
    if (status !== undefined) throw new Mismatch(`the stream ended with status ${status.code} (${status.details})`);
  }),
  /** Sends this number of HTTP/2 pings on a new connection. */
  pings: step(z.number(), async (count, { address }) => {
    if (!(await acceptsPings(address, count))) throw new Mismatch('the tested node closed the connection');
  }),
  /** Compares the entry of the tested node in Consul, as `/v1/health/service` returns it. `null` = the entry is missing, or its check fails. */
  consul_entry: step(z.record(z.string(), z.unknown()).nullable(), async (pattern, { address, cluster, schema }, { within: limit }) => {
    const check = async () => {
      const entry = (await entriesIn(cluster!)).find(({ Service }) => `${Service.Address}:${Service.Port}` === address);
      const different = difference(entry, pattern, schema);
      if (different !== undefined) throw new Mismatch(`the entry in Consul: ${different}`);
      return entry;
    };
    return eventually(check, { timeoutMs: limit, everyMs: 100 });
  }),
  /**
   * Registers a member in Consul, or changes its entry. No node runs behind it. The value has the fields of a Consul service, and the status
   * of each check.
   */
  register: step(serviceEntry, async ({ Checks, NodeChecks, ...service }, { cluster, registered }) => {
    const { ID } = service;
    registered.add(ID);
    const checks = (states: readonly string[], ServiceID: string) =>
      states.map((Status, i) => ({ CheckID: `${ID}/${ServiceID && 'service'}${i}`, Name: 'check', Status, ServiceID }));
    await callConsul(cluster!.consulUrl, 'PUT', '/v1/catalog/register', {
      Node: ID,
      Address: service.Address,
      Service: { Service: cluster!.cluster, ...service },
      Checks: [...checks(Checks, ID), ...checks(NodeChecks, '')],
    });
  }),
  /** A PUT call to the HTTP API of Consul. The value is its path. */
  consul_put: step(z.string(), (path, { cluster }) => callConsul(cluster!.consulUrl, 'PUT', path)),
  /** Waits until the tested node has gossiped these entries about itself. The value contains a pattern for each key. */
  gossip: step(z.record(z.string(), z.unknown()), async (pattern, { node, variables, schema }, { within: limit }) => {
    const { id } = variables['peer'] as { readonly id: string };
    const check = () => {
      const entries = node.inbox.gossip[id];
      const different = difference(entries, pattern, schema);
      if (different !== undefined) throw new Mismatch(`gossip: ${different}`);
      return entries;
    };
    return eventually(check, { timeoutMs: limit });
  }),
  /** Another member of the kit joins the cluster. The variable with this name has its address and id. */
  join: step(z.string(), async (name, { node, members, variables }) => {
    const { address, memberId } = await members!.join(name);
    variables[name] = { address, id: memberId };
    await eventually(() => (node as MemberNode).cluster.members.some(({ id }) => id === memberId));
  }),
  /** This member starts to leave. */
  leave: step(z.string(), async (name, { members }) => members!.leave(name)),
  /** This member ends without a leave message. */
  crash: step(z.string(), async (name, { members }) => members!.crash(name)),
  /** Only for what cannot be observed. */
  wait: step(duration, (ms) => sleep(ms)),
};

export type StepName = keyof typeof STEPS;
/**
 * Steps that need a program (see `CaseContext.program`), and steps that would harm a cluster of others: a member that does not reply can
 * stop all new activations (cluster.md §4.4).
 */
export const PROGRAM_STEPS: ReadonlySet<string> = new Set<StepName>([
  ...(['command', 'result', 'error', 'event', 'no_event', 'node_ends'] as const),
  ...(['register', 'consul_put', 'crash'] as const),
]);

/** One step as it is written in a scenario: its name with its value, and options. */
export interface ScenarioStep {
  readonly name: StepName;
  readonly value: unknown;
  /** Stores what the step returns, as a variable. */
  readonly as?: string | undefined;
  readonly withinMs?: number | undefined;
  /** Name or address of the member of the kit that takes the step. @default the first one */
  readonly by?: string | undefined;
}

const names = Object.keys(STEPS) as [StepName, ...StepName[]];

export const stepSchema: z.ZodType<ScenarioStep> = z
  .looseObject({ as: z.string().optional(), within: duration.optional(), by: z.string().optional() })
  .transform(({ as, within: withinMs, by, ...rest }, check) => {
    const [name, ...others] = Object.keys(rest);
    if (name === undefined || others.length > 0 || !names.includes(name as StepName)) {
      check.addIssue(`a step has exactly one of the keys ${names.join(', ')}, but this one has ${Object.keys(rest).join(', ') || 'none'}`);
      return z.NEVER;
    }
    return { name: name as StepName, value: rest[name], as, withinMs, by };
  });

/** @throws Mismatch, Unimplemented, or any other error if the step itself is wrong */
export async function runStep({ name, value, as, withinMs, by }: ScenarioStep, context: CaseContext): Promise<void> {
  const { value: schema, run } = STEPS[name] as Step<unknown>;
  const filled = schema.parse(fillIn(value, context.variables));
  if (withinMs !== undefined && (name === 'result' || name === 'error')) await commandEnds(context, withinMs);
  const node = by === undefined ? undefined : context.members!.get(String(fillIn(by, context.variables)));
  const stored = await run(filled, node === undefined ? context : { ...context, node, stream: undefined }, {
    within: withinMs ?? context.timeoutMs,
  });
  if (as !== undefined) context.variables[as] = stored;
}

/** Without `within`, a command may take as long as its own time limit allows. */
async function commandEnds({ command }: CaseContext, limitMs: number): Promise<void> {
  if (command !== undefined && (await within(command, limitMs)) === undefined)
    throw new Mismatch(`the command has not ended after ${limitMs} ms`);
}

/** Waits for the last command, if its result was not read yet. */
export async function finishCommand(context: CaseContext): Promise<unknown> {
  const outcome = await context.command;
  delete context.command;
  if (outcome === undefined) return undefined;
  if ('result' in outcome) return outcome.result;
  if (/(unknown|no such) (op|command)|not implemented/i.test(outcome.error)) throw new Unimplemented(outcome.error);
  throw new Mismatch(outcome.error);
}

async function streamOf(context: CaseContext): Promise<KitStream> {
  context.stream ??= await context.node.stream(context.address);
  return context.stream;
}

async function acceptedStream({ node, timeoutMs }: CaseContext) {
  await until(() => node.transport.accepted.length > 0, timeoutMs);
  const stream = node.transport.accepted.at(-1);
  if (stream === undefined) throw new Mismatch('the tested node has opened no stream');
  return stream;
}

/** @throws Error if the program reports no such event within `timeoutMs` */
function findEvent({ event, ...pattern }: z.infer<typeof eventPattern>, context: CaseContext, timeoutMs: number): Promise<PeerEvent> {
  const matches = (seen: PeerEvent) => difference(seen, pattern, context.schema) === undefined;
  return context.program!.waitFor(event, matches, { timeoutMs, from: Number(context.variables['mark']) });
}

function bytesOf(value: string | Json, context: CaseContext): Buffer {
  return harmless(typeof value === 'string' ? Buffer.from(value, 'hex') : encoded(value, context), context);
}

/** Returns the frame. @throws Error if it harms the tested node, and the case is not `destructive` */
export function harmless(bytes: Buffer, context: CaseContext): Buffer {
  refuse(harmOfFrame(bytes, receiverOf(context)), context);
  return bytes;
}

function receiverOf({ recognition, schema, node }: CaseContext) {
  return { recognition, schema, sender: node.address, isRequester: (id: string) => node.inbox.requesters.has(id) };
}

function refuse(fact: string | undefined, { destructive, recognition }: CaseContext): void {
  if (fact === undefined || destructive) return;
  throw new Error(`not sent, because it harms ${recognition.generation} nodes (${fact}): add destructive: true to the case`);
}

function encoded(value: Json, { schema, address }: CaseContext): Buffer {
  const frame = encodeNested(value, schema) as Json & { readonly message_batch?: { readonly targets?: readonly unknown[] } };
  const { message_batch: batch } = frame;
  if (schema.form !== 'P' || batch?.targets === undefined) return schema.encodeFrame(frame);
  const targets = batch.targets.map((target) => (typeof target === 'string' ? { address, id: target } : target));
  return schema.encodeFrame({ message_batch: { ...batch, targets } });
}

function fits(candidate: Message, pattern: unknown, { schema }: CaseContext): boolean {
  return difference(candidate, pattern, schema) === undefined;
}

/** Describes why the message that looks most similar does not match. */
function closest(messages: readonly Message[], pattern: { readonly type?: unknown }, { schema }: CaseContext): string {
  if (messages.length === 0) return '; nothing else arrived';
  const similar = messages.find(({ type }) => type === pattern.type) ?? messages[0];
  return `; received one where ${difference(similar, pattern, schema)}`;
}

/** Removes an entry that a case has registered, and waits until the members have seen it. */
export async function deregister({ consulUrl }: ClusterName, node: string): Promise<void> {
  await callConsul(consulUrl, 'PUT', '/v1/catalog/deregister', { Node: node });
  await sleep(SETTLE_MS);
}
