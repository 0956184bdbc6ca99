import assert from 'node:assert/strict';
import { it } from 'node:test';
import { type Context, EncodedMessage } from '../../src/index.ts';
import { eventually, skipWithout } from '../../src/kit/testkit/index.ts';
import { Rig } from '../gateway/rig.ts';
import { addressesIn, PATIENCE, type Reply } from './hybrid-system.ts';

it('a call of C# can take longer than 5 s in another cluster, and arrives once', { skip: skipWithout('csharp') }, async (t) => {
  const rig = await Rig.forTest(t);
  const replies: (() => void)[] = [];
  const receive = ({ message, sender, system }: Context) => {
    if (message instanceof EncodedMessage)
      replies.push(() => system.root.send(sender!, new EncodedMessage('hello.Empty', new Uint8Array(0))));
  };
  const [caller] = await Promise.all([
    rig.peer('csharp', 'cs', { kinds: ['Hello'] }),
    rig.join('go', { kinds: [{ names: 'Slow', types: ['hello.Empty'], create: () => ({ receive }) }] }),
  ]);
  const memberships = [rig.membership('cs', { dialect: 'csharp' }), rig.membership('go')];
  await rig.gateway({ memberships, federation: [{ kind: 'Slow', from: 'go', to: ['cs'], as: 'Slow', timeout: '2m' }] });
  await eventually(async () => (await addressesIn(caller)).length === 2, PATIENCE);
  const call = { kind: 'Slow', identity: 'a', type: 'hello.SleepRequest', timeoutMs: 120_000 };
  const reply = caller.call<Reply>('request', call, 120_000);
  await eventually(() => replies.length > 0 && rig.logger.lines.some(({ message }) => message === 'dropped a duplicate request'), PATIENCE);
  replies[0]!();
  assert.equal((await reply).type, 'hello.Empty');
  assert.equal(replies.length, 1);
});
