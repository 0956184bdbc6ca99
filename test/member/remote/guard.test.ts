import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { describe, it } from 'node:test';
import { EncodedMessage, PID, Terminated, Touched, Unwatch, Watch } from '../../../src/member/actor/index.ts';
import { csharp } from '../../../src/member/dialects/csharp/index.ts';
import { go } from '../../../src/member/dialects/go/index.ts';
import { registerActorMessages } from '../../../src/member/remote/actor-messages.ts';
import { Serialization, WireGuard } from '../../../src/member/remote/index.ts';
import { DEFAULT_FRAME_LIMITS, OutgoingEnvelope } from '../../../src/member/wire/index.ts';

const there = (id: string, requestId = 0) => new PID('10.0.0.1:8090', id, requestId);
const envelope = (typeName: string, target: PID, options: { data?: Uint8Array; serializer?: number; sender?: PID } = {}) =>
  new OutgoingEnvelope(typeName, options.data ?? new Uint8Array(0), options.serializer ?? 0, target, options.sender, undefined);

for (const [name, { envelope: traits }] of Object.entries({ csharp, go })) {
  describe(`the guard for ${name} peers`, () => {
    const guard = new WireGuard(traits, DEFAULT_FRAME_LIMITS);
    guard.declareTypes(['hello.HelloRequest']);
    const refused = (message: OutgoingEnvelope, trusted: boolean, what: RegExp) => {
      const error = guard.refusal(message, trusted);
      assert.ok(error !== undefined, `${message.typeName} to ${message.target.id} was not refused`);
      assert.match(error.message, what);
      return error;
    };
    const passes = (message: OutgoingEnvelope, trusted: boolean) => assert.equal(guard.refusal(message, trusted), undefined);

    it('allows a grain call, an ordinary message and a reply', () => {
      passes(envelope('cluster.GrainRequest', there('$12')), false);
      passes(envelope('cluster.GrainErrorResponse', there('$1', 5000)), false);
      passes(envelope('hello.HelloRequest', there('echo')), false);
      passes(envelope('hello.HelloRequest', there('$1', 5000)), false);
    });

    it('checks everything else again after it has allowed a type', () => {
      passes(envelope('hello.HelloRequest', there('echo')), false);
      refused(envelope('hello.HelloRequest', there('echo'), { serializer: 1 }), false, /serializer/);
      refused(envelope('hello.HelloRequest', there(name === 'go' ? 'gossip' : '$gossip')), false, /system actor/);
      refused(envelope('hello.HelloRequest', there('echo'), { data: new Uint8Array(4 * 1024 * 1024) }), false, /accept/);
    });

    it('refuses framework messages from callers', () => {
      for (const type of [
        'actor.Terminated',
        'actor.Watch',
        'actor.Stop',
        'remote.ActorPidRequest',
        'cluster.ActivationRequest',
        'cluster.gossip.GossipRequest',
        'cluster.pubsub.PubSubBatchTransport',
      ]) {
        refused(envelope(type, there('echo')), false, /not for callers/);
      }
    });

    it('refuses each type of the schemas of Proto.Actor, and each one that the peers are known to have', () => {
      const inSchemas = readdirSync('proto', { recursive: true, encoding: 'utf8' })
        .filter((file) => /^(common|csharp|go|classic)\b.*\.proto$/.test(file))
        .map((file) => readFileSync(`proto/${file}`, 'utf8'))
        .flatMap((text) => Array.from(text.matchAll(/^message (\w+)/gm), ([, type]) => `${/^package (.+);/m.exec(text)![1]}.${type}`));
      assert.ok(inSchemas.length > 100);
      for (const type of [...inSchemas, ...traits.knownTypes])
        if (!/^(google\.protobuf\.|cluster\.Grain(Request|ErrorResponse)$)/.test(type))
          refused(envelope(type, there('echo')), false, /not for callers/);
    });

    it('allows the types of an application in the packages of Proto.Actor', () => {
      const own = new WireGuard(traits, DEFAULT_FRAME_LIMITS);
      for (const type of ['actor.Answer', 'remote.Answer', 'cluster.Answer', 'cluster.v1.Member', 'cluster.GrainStatus']) {
        if (name === 'go') assert.match(own.refusal(envelope(type, there('echo')), false)!.message, /not declared/);
        own.declareTypes([type]);
        assert.equal(own.refusal(envelope(type, there('echo')), false), undefined);
        assert.equal(own.contentRefusal(new EncodedMessage(type, new Uint8Array(0))), undefined);
      }
    });

    it('refuses forbidden messages inside a pub-sub batch too, unless a member has published them', () => {
      const delivery = envelope(`${name === 'go' ? 'cluster' : 'cluster.pubsub'}.DeliverBatchRequestTransport`, there('$pubsub-delivery'));
      const publishing = new WireGuard(traits, DEFAULT_FRAME_LIMITS);
      publishing.declareTypes(['hello.HelloRequest']);
      const known = new EncodedMessage('hello.HelloRequest', new Uint8Array(0));
      const bad = [
        new EncodedMessage('actor.Stop', new Uint8Array(0)),
        new EncodedMessage('hello.HelloRequest', new Uint8Array(0), 1),
        ...(name === 'go' ? [new EncodedMessage('no.SuchType', new Uint8Array(0))] : []),
      ];
      assert.equal(publishing.refusal(delivery, true, [known]), undefined);
      for (const each of bad) assert.equal(publishing.refusal(delivery, true, [known, each])?.code, 'WIRE_REFUSED');
      publishing.declarePublished(bad);
      assert.equal(publishing.refusal(delivery, true, [known, ...bad]), undefined);
      // If a C# process receives the name of a deeply nested generic type, it crashes (row 36). So published messages are refused too.
      const nested = new EncodedMessage('System.Nullable`1[['.repeat(20_000), new Uint8Array(0), 1);
      publishing.declarePublished([nested]);
      assert.equal(publishing.refusal(delivery, true, [nested])?.code, 'WIRE_REFUSED');
    });

    it('refuses all serializers except protobuf', () => {
      for (const serializer of [1, 2, -1])
        refused(envelope('System.Exception, mscorlib', there('echo'), { serializer }), false, /serializer/);
    });

    it('refuses to stop a PID that could be a shared future, a guardian or a system actor', () => {
      for (const id of ['$1', '$42', 'future$3', '$activator', 'activator', 'gossip', '$gossip']) {
        if (traits.isSystemId(id) || id.includes('$')) refused(envelope('actor.Stop', there(id)), true, /not known to be an actor/);
      }
      const activation = there('$42');
      guard.trustAsActor(activation);
      passes(envelope('actor.Stop', activation), true);
      refused(envelope('actor.Stop', new PID('10.0.0.2:8090', '$42')), true, /not known to be an actor/);
    });

    it('refuses messages from callers to system actors', () => {
      const id = name === 'go' ? 'partition-activator' : '$partition-activator';
      refused(envelope('hello.HelloRequest', there(id)), false, /system actor/);
      passes(envelope('cluster.ActivationRequest', there(id)), true);
    });

    it('refuses empty ids, request ids that are too large, and ids for which a C# node would end the stream', () => {
      refused(envelope('hello.HelloRequest', there('$client_seed')), false, /ends a C# node/);
      refused(envelope('hello.HelloRequest', there('')), false, /no target/);
      refused(envelope('hello.HelloRequest', new PID('', 'echo')), false, /no target/);
      refused(envelope('hello.HelloRequest', there('$1', 0xffffffff)), false, /request id/);
      refused(envelope('hello.HelloRequest', there('echo'), { sender: new PID('a:1', 'b', 0x80000000) }), false, /request id/);
    });

    it('refuses a sender without an id or an address, because Go would send its reply to the empty address', () => {
      const sent = (sender: PID) => envelope('hello.HelloRequest', there('echo'), { sender });
      refused(sent(new PID('', 'me')), false, /sender .* no id or no address/);
      refused(sent(new PID('a:1', '')), true, /sender .* no id or no address/);
      passes(sent(new PID('a:1', 'me')), true);
    });

    it('refuses messages that are too large for a frame', () => {
      const error = refused(envelope('hello.HelloRequest', there('echo'), { data: new Uint8Array(4 * 1024 * 1024) }), false, /accept/);
      assert.equal(error.code, 'TOO_LARGE');
    });

    it('refuses undeclared types for Go', () => {
      const unknown = envelope('hello.NeverHeardOf', there('echo'));
      if (name === 'go') refused(unknown, false, /not declared/);
      else passes(unknown, false);
      if (name === 'go') refused(envelope('cluster.gossip.GossipRequest', there('gossip')), true, /not declared/);
    });

    it('allows a type that only one node has at its address, and nowhere else', {
      skip: name === 'csharp' && 'C# nodes accept all types',
    }, () => {
      guard.declareTypeAt(there('a').address, 'hello.Offered');
      for (const id of ['future$1a', 'echo']) passes(envelope('hello.Offered', there(id)), false);
      refused(envelope('hello.Offered', new PID('10.9.9.9:1', 'future$1a')), false, /`wire: { types: \[hello\.Offered\] }`/);
      refused(envelope('hello.Other', there('future$1a')), false, /hello\.Other is not declared/);
      assert.ok(guard.contentRefusal(new EncodedMessage('hello.Offered', new Uint8Array(0))), 'any member may read a published message');
    });
  });
}

describe('the codecs of the actor messages', () => {
  const serialization = new Serialization();
  registerActorMessages(serialization);

  it('refuse an incomplete PID, because it would crash a Go process', () => {
    const missing = undefined as unknown as PID;
    for (const pid of [missing, new PID('', ''), new PID('', 'x'), new PID('a:1', '')]) {
      for (const message of [new Watch(pid), new Unwatch(pid), new Terminated(pid), new Touched(pid)])
        assert.throws(() => serialization.serialize(message), { code: 'WIRE_REFUSED' });
    }
  });

  it('explain how to send a message of an unregistered type', () => {
    for (const message of [{ $typeName: 'hello.HelloRequest' }, {}, 'text', undefined])
      assert.throws(() => serialization.serialize(message), { code: 'WIRE_REFUSED', message: /serialization\.register.*EncodedMessage/ });
  });
});
