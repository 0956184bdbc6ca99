import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { silentLogger } from '../../../src/common/logger.ts';
import { type EncodedMessage, PID } from '../../../src/member/actor/index.ts';
import { go, type ReplyForm } from '../../../src/member/dialects/index.ts';
import { Caller } from '../../../src/member/remote/known-peers.ts';
import { blankEnvelope } from '../../../src/member/wire/index.ts';

const ADDRESS = '10.0.0.1:1';
const [OLD, NEW] = ['grpc-go/1.59.0', 'grpc-go/1.60.1'];

interface Situation {
  readonly userAgent: string;
  readonly form?: ReplyForm;
  /** The process that has replied with an envelope before. */
  readonly oldGrainsIn?: 'caller' | 'other';
  readonly gossipKey?: string;
  readonly sender?: PID;
}

function replyIn(situation: Situation, reply: Pick<EncodedMessage, 'typeName' | 'data'>) {
  const { userAgent, form = 'auto', oldGrainsIn, gossipKey, sender = new PID(ADDRESS, 'future$a') } = situation;
  const formOf = (kind: string) => (kind === 'Order' ? form : 'auto');
  const adapter = go.grain.adaptReplies!({ logger: silentLogger, formOf, hasGossiped: (_, key) => key === gossipKey });
  const newCaller = () => Object.assign(new Caller('id', ADDRESS, true), { userAgent });
  const caller = newCaller();
  const receive = (typeName: string, from: Caller, pid?: PID) =>
    adapter.onReceived({ ...blankEnvelope(), typeName, target: { address: undefined, id: 'Order/a/b$1', requestId: 0 } }, pid, from);
  if (oldGrainsIn !== undefined) receive('cluster.GrainResponse', oldGrainsIn === 'caller' ? caller : newCaller());
  receive('cluster.GrainRequest', caller, sender);
  return adapter.adapt(sender, { typeName: reply.typeName, data: reply.data, serializerId: 0, trusted: false });
}

describe('a reply to a Go caller', () => {
  const output = { typeName: 'shop.Receipt', data: Uint8Array.of(8, 1) };
  const cases: readonly (readonly [string, Situation, hasEnvelope: boolean])[] = [
    ['its gRPC is older than the new generator', { userAgent: OLD }, true],
    ['its application has a name in the header', { userAgent: 'shop/2 grpc-go/1.9.0-dev' }, true],
    ['it has old grains', { userAgent: NEW, oldGrainsIn: 'caller' }, true],
    ['the key of the kind says so', { userAgent: NEW, form: 'envelope' }, true],
    ['nothing is known', { userAgent: NEW, gossipKey: 'heathbeat' }, false],
    ['its gRPC has a long version', { userAgent: 'grpc-go/1.100.0' }, false],
    ['it is not a Go program', { userAgent: 'grpc-node-js/1.14.7', oldGrainsIn: 'caller' }, false],
    ['only another process has old grains', { userAgent: NEW, oldGrainsIn: 'other' }, false],
    ['its library cannot have old grains', { userAgent: NEW, oldGrainsIn: 'caller', gossipKey: 'heartbeat' }, false],
    ['an old process has only passed the call on', { userAgent: OLD, sender: new PID('10.0.0.2:1', 'future$a') }, false],
    ['the sender is an actor, which gets other messages too', { userAgent: OLD, sender: new PID(ADDRESS, '$1') }, false],
    ['the sender is protogate', { userAgent: OLD, form: 'envelope', sender: new PID(ADDRESS, `future$${'a'.repeat(16)}`, 1) }, false],
    ['the key overrides the proof', { userAgent: OLD, form: 'plain' }, false],
  ];
  for (const [title, situation, hasEnvelope] of cases) {
    it(`has ${hasEnvelope ? 'an' : 'no'} envelope if ${title}`, () => {
      const { typeName, data } = replyIn(situation, output);
      assert.equal(typeName, hasEnvelope ? 'cluster.GrainResponse' : output.typeName);
      assert.deepEqual(go.grain.readReply(typeName, data), output);
    });
  }

  it('stays a dead letter, so that the caller retries', () => {
    assert.equal(replyIn({ userAgent: OLD }, { ...output, typeName: 'actor.DeadLetterResponse' }).typeName, 'actor.DeadLetterResponse');
  });

  it('has the whole error in the only field that an old client reads', () => {
    for (const [reason, message, text] of [
      ['SOLD_OUT', 'no books', 'SOLD_OUT: no books'],
      ['SHED', 'SHED: too many calls', 'SHED: too many calls'],
      ['SOLD_OUT', '', 'SOLD_OUT'],
      ['', 'no books', 'no books'],
    ] as const) {
      const { data } = replyIn({ userAgent: OLD }, go.grain.errorReply({ reason, message, metadata: { isbn: '42' } }));
      assert.deepEqual(Buffer.from(data), Buffer.from([0x0a, text.length, ...Buffer.from(text)]));
    }
  });
});
