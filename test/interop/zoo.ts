// The services of interop/go/zoo.proto: arguments and results for which the generators of C# and Go write special code.

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { eventually, type MemberKind, type Peer } from '../../src/kit/testkit/index.ts';
import { peerProgram } from '../../src/kit/testkit/peer.ts';
import { inCheckout } from '../../src/kit/testkit/programs.ts';

/** The folder also has hello.proto. */
export const ZOO_SCHEMAS = inCheckout('interop/go');

/** The ready-made C# peer has no Keeper, and cannot read wrapper types. */
const isCompiled = existsSync(join(dirname(peerProgram('csharp')), 'libraries.txt'));

/** The service that a peer can host, and the name of its kind there. */
export function zooKindOf(peer: MemberKind): { service: string; hosted: string; skip: string | false } {
  if (peer !== 'csharp') return { service: 'Feeder', hosted: 'Feeder', skip: false };
  return { service: 'Keeper', hosted: 'zoo.Keeper', skip: !isCompiled && 'the ready-made C# peer lacks it: install the .NET 10 SDK' };
}

interface Message {
  readonly type: string;
  readonly json: unknown;
}

const ADD = { type: 'hello.Add', json: { delta: '3' } };
const EMPTY = { type: 'google.protobuf.Empty', json: {} };
const EMPTY_ENVELOPE = { type: 'Proto.Cluster.GrainResponseMessage', json: { ResponseMessage: null } };
const total = (json: object) => ({ type: 'hello.Total', json });
const error = (json: object) => ({ type: 'cluster.GrainErrorResponse', json });
const CLOSED = 'the zoo is closed';

/** Calls each method of a service. A Go peer uses its generated client, which fails for a reply that it does not accept. */
export async function checkZoo(caller: Peer, service: string): Promise<void> {
  const isCsharp = caller.kind === 'csharp';
  // Only C# has a reply without a message. Go sends nil as a message with default values.
  const isWithinCsharp = isCsharp && service === 'Keeper';
  const methods: Record<string, readonly [argument: Message, reply: Message]> = {
    OtherPackage: [ADD, total({ value: '3' })],
    NoArgument: [EMPTY, total({ value: '7' })],
    NoResult: [ADD, EMPTY],
    Neither: [EMPTY, EMPTY],
    Null: [ADD, isWithinCsharp ? EMPTY_ENVELOPE : total({})],
    Fail: [ADD, error(isCsharp ? { err: CLOSED, ...(!isWithinCsharp && { code: 'UNKNOWN' }) } : { reason: 'UNKNOWN', message: CLOSED })],
    Length: [
      { type: 'google.protobuf.StringValue', json: 'four' },
      { type: 'google.protobuf.Int64Value', json: '4' },
    ],
  };
  const target = { kind: isCsharp ? `zoo.${service}` : service, identity: caller.kind, timeoutMs: 25_000 };
  await eventually(async () => (await caller.call<Message>('request', { ...target, ...ADD })).type === 'hello.Total', {
    timeoutMs: 60_000,
  });
  for (const [method, [name, [argument, expected]]] of Object.entries(methods).entries()) {
    if (name === 'Length' && isCsharp && !isCompiled) continue;
    // A generated client of C# sends no type and no data for Empty.
    const call = isCsharp && argument === EMPTY ? { raw: true, type: 'cluster.GrainRequest', json: { methodIndex: method } } : argument;
    const { type, json } = await caller.call<Message>('request', { ...target, method, ...call });
    assert.deepEqual({ name, caller: caller.kind, type, json }, { name, caller: caller.kind, ...expected });
  }
}
