import assert from 'node:assert/strict';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { pipeline } from 'node:stream';
import { before, describe, it } from 'node:test';
import type { ProtogateError } from '../../../src/common/errors.ts';
import type { RunningGateway } from '../../../src/gateway/contract.ts';
import { eventually, freePort } from '../../../src/kit/testkit/index.ts';
import { type Context, EncodedMessage } from '../../../src/member/actor/index.ts';
import { callIdOf } from '../../../src/member/cluster/index.ts';
import { elapse } from '../../elapse.ts';
import { openRaw } from '../../member/remote/raw-peer.ts';
import { Rig } from '../rig.ts';

const rig = await Rig.forFile();

/** An eviction is permanent for a member id, because every C# and Go member keeps a list of blocked ids (cluster.md §12.1 rule 7). */
describe('a gateway', () => {
  const gateways: RunningGateway[] = [];
  const self = (gateway: RunningGateway) => gateway.clusters.members().find((member) => member.self);
  /** The ids of the attempts that `Recorder` has received. It replies only to a second attempt. */
  const callIds: unknown[] = [];
  const receive = (ctx: Context) => {
    if (ctx.message instanceof EncodedMessage && callIds.push(callIdOf(ctx, ctx.headers, ctx.sender)) === 2) ctx.respond(ctx.message);
  };

  before(async () => {
    const port = await freePort();
    // As in Docker, the first gateway is reached at another port than it listens on.
    const forwarder = createServer((socket) => void pipeline(socket, connect(port), socket, () => {})).listen(0, '127.0.0.1');
    await once(forwarder, 'listening');
    rig.after(() => forwarder.close());
    const addresses = { listen: `127.0.0.1:${port}`, advertise: `127.0.0.1:${(forwarder.address() as AddressInfo).port}` };
    const membership = rig.membership('evictions', { dialect: 'csharp', role: 'member' });
    gateways.push(await rig.gateway({ memberships: [{ ...membership, ...addresses }] }));
    gateways.push(await rig.gateway({ memberships: [{ ...membership, listen: `127.0.0.1:${await freePort()}` }], host: 'demo/host.ts' }));
    await rig.join('evictions', { dialect: 'csharp', kinds: [{ names: 'Recorder', create: () => ({ receive }) }] });
    await eventually(() => gateways.every((gateway) => gateway.clusters.members().length === 3));
  });

  const rejoins = async (gateway: RunningGateway, former: string) => {
    await eventually(
      () => {
        const now = self(gateway);
        return now !== undefined && now.id !== former && gateway.status().ready;
      },
      { timeoutMs: 60_000 },
    );
    const other = gateways.find((candidate) => candidate !== gateway) as RunningGateway;
    await eventually(() => {
      const ids = other.clusters.members().map(({ id }) => id);
      return ids.includes(self(gateway)?.id ?? '') && !ids.includes(former);
    });
  };

  /** Calls a kind of the second gateway. */
  const greet = (gateway: RunningGateway, timeoutMs: number, other = {}) => {
    const json = 'application/json' as const;
    const call = { kind: 'Hello', identity: 'x', method: 'SayHello', contentType: json, accept: json, body: Buffer.from('{}') };
    return gateway.clusters.call({ ...call, headers: {}, timeoutMs, ...other });
  };

  /** Calls a kind of the second gateway repeatedly until the promise settles. @returns the codes of all calls */
  const codesUntil = async (gateway: RunningGateway, done: Promise<unknown>) => {
    const codes = new Set<string>();
    for (let ended = false; !ended; ) {
      const code = greet(gateway, 500).then(
        () => 'OK',
        (error: ProtogateError) => error.code,
      );
      codes.add(await code);
      ended = await Promise.race([done.then(() => true), elapse(10, 'the pace of the load').then(() => false)]);
    }
    return codes;
  };

  it('joins again with a new id after its registration was removed', async () => {
    const gateway = gateways[0] as RunningGateway;
    const { id, address } = self(gateway) as { id: string; address: string };
    const service = `evictions-${id}@${address}`;
    const interrupted = greet(gateway, 60_000, { kind: 'Recorder', method: '-', messageType: 'hello.HelloRequest' });
    await eventually(() => callIds.length === 1);
    const removed = await fetch(`${rig.consul.url}/v1/agent/service/deregister/${service}`, { method: 'PUT' });
    assert.equal(removed.status, 200);
    const waiting = eventually(() => !gateway.status().ready).then(() => greet(gateway, 30_000));
    const codes = await codesUntil(gateway, rejoins(gateway, id));
    await Promise.all([waiting, interrupted]);
    assert.deepEqual(callIds, [callIds[0], callIds[0]], 'a call that is sent again after the join keeps its id');
    assert.ok(codes.has('UNREACHABLE'));
    assert.ok(!codes.has('NO_SUCH_KIND'), 'the gateway cannot know the kinds while it is not a member');
    assert.equal(self(gateway)?.address, address, 'keeps its address');
  });

  it('ignores a block list from a node that is not a member, even if the node pretends to be a member', async (t) => {
    const [gateway, other] = gateways as [RunningGateway, RunningGateway];
    const { id, address } = self(gateway) as { id: string; address: string };
    const accusers = [{ id: 'stranger', address: '127.0.0.1:1' }, self(other) as { id: string; address: string }];
    // The gateway asks the member for confirmation, in a connection of its own.
    let answers = 0;
    const port = Number(self(other)?.address.split(':')[1]);
    const onSocket = (message: unknown) => {
      const { socket } = message as { socket: Socket };
      socket.once('connect', () => socket.remotePort === port && socket.once('close', () => answers++));
    };
    subscribe('net.client.socket', onSocket);
    t.after(() => unsubscribe('net.client.socket', onSocket));
    for (const accuser of accusers) {
      const connection = Buffer.concat([field(0x0a, accuser.id), field(0x12, accuser.address), field(0x1a, id)]);
      const peer = openRaw(address);
      peer.write(field(0x12, field(0x12, connection)));
      await eventually(() => peer.frames.length === 1);
      peer.cancel();
    }
    await eventually(() => answers > 0);
    assert.ok(gateway.status().ready);
    assert.equal(self(gateway)?.id, id);
  });
});

/** Encodes a length-delimited protobuf field. */
function field(tag: number, content: string | Buffer): Buffer {
  const bytes = Buffer.from(content);
  return Buffer.concat([Buffer.from([tag, bytes.length]), bytes]);
}
