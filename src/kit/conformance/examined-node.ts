import { within } from '../../common/waiting.ts';
import type { DialectName } from '../../member/dialects/index.ts';
import type { KitMembers } from './kit-members.ts';
import { PlainNode } from './kit-node.ts';
import type { MemberNode } from './member-node.ts';
import { frameOf } from './messages.ts';
import { type Recognition, recognize } from './recognition.ts';
import { Schema } from './schema.ts';
import { type ClusterName, localHostFor, type TestedNode } from './target.ts';

/** The tested node, as far as the kit knows it. */
export interface ExaminedNode {
  readonly node: TestedNode;
  readonly recognition: Recognition;
  readonly schema: Schema;
  /** IP address on which the node can reach the kit. */
  readonly host: string;
  /** Whether an actor with this id exists. */
  readonly actors: Map<string, boolean>;
  readonly cluster?: ClusterName;
  /** The member of the kit in the same cluster. */
  readonly kit?: MemberNode;
  readonly members?: KitMembers;
}

/** High, because a busy node must not count as lost: other cases may use it. */
const ALIVE_MS = 10_000;
const ACTOR_MS = 5000;

/** @throws UNREACHABLE, TIMEOUT, WIRE_MALFORMED */
export async function examine(node: TestedNode, dialect?: DialectName): Promise<ExaminedNode> {
  const host = await localHostFor(node.address);
  const found = await recognize(node.address, host);
  const recognition = dialect === undefined ? found : { ...found, dialect };
  return { node, host, recognition, actors: new Map(), schema: Schema.of(recognition.dialect, recognition.form) };
}

/**
 * Programs of interop/README.md have all actors. Asks other nodes with a Touch message. Kotlin nodes do not have this type, so an actor there
 * must return a message to be found.
 */
export async function hasActor(id: string, { node, host, schema, actors }: ExaminedNode): Promise<boolean> {
  if (node.program !== undefined) return true;
  const isClassic = schema.form === 'L';
  const known = actors.get(id);
  if (known !== undefined) return known;
  const kit = await PlainNode.start({ schema, host });
  try {
    const touch = { type: isClassic ? 'actor.PID' : 'actor.Touch', to: id, from: `${kit.address}/conformance`, sender_request_id: 1 };
    (await kit.connect(node.address)).write(frameOf([touch], node.address, schema));
    const reply = await kit.inbox.takeMessage(({ to }) => to === 'conformance', ACTOR_MS);
    const isFound = reply?.type === (isClassic ? 'actor.PID' : 'actor.Touched');
    actors.set(id, isFound);
    return isFound;
  } finally {
    await kit.close();
  }
}

export async function isAlive({ node, host }: ExaminedNode): Promise<boolean> {
  if (node.program !== undefined && !node.program.process.running) return false;
  return (
    (await within(
      recognize(node.address, host).then(
        () => true,
        () => false,
      ),
      ALIVE_MS,
    )) === true
  );
}
