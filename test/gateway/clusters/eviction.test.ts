import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { after, before, describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ProtogateError } from '../../../src/common/errors.ts';
import { silentLogger } from '../../../src/common/logger.ts';
import { PACKAGE_FOLDER } from '../../../src/common/package.ts';
import type { RunningGateway } from '../../../src/gateway/contract.ts';
import { startGateway } from '../../../src/gateway/gateway.ts';
import { loadConfig } from '../../../src/gateway/load-config.ts';
import { ConsulServer, eventually, freePort } from '../../../src/kit/testkit/index.ts';
import { moduleInCheckout } from '../../../src/kit/testkit/programs.ts';
import { openRaw } from '../../member/remote/raw-peer.ts';

/** An eviction is permanent for a member id, because every C# and Go member keeps a list of blocked ids (cluster.md §12.1 rule 7). */
describe('a gateway', () => {
  let consul: ConsulServer;
  let forwarder: Server;
  const gateways: RunningGateway[] = [];
  const self = (gateway: RunningGateway) => gateway.clusters.members().find((member) => member.self);

  before(async () => {
    consul = await ConsulServer.start();
    const ports = await Promise.all([freePort(), freePort()]);
    // As in Docker, the first gateway is reached at another port than it listens on.
    forwarder = createServer((socket) => void pipeline(socket, connect(ports[0]), socket, () => {})).listen(0, '127.0.0.1');
    await once(forwarder, 'listening');
    const advertised = (forwarder.address() as AddressInfo).port;
    for (let i = 0; i < 2; i++) {
      const settings = [
        'memberships.0.name=m',
        'memberships.0.dialect=csharp',
        'memberships.0.cluster=evictions',
        'memberships.0.role=member',
        `memberships.0.listen=127.0.0.1:${ports[i]}`,
        ...(i === 0 ? [`memberships.0.advertise=127.0.0.1:${advertised}`] : []),
        `memberships.0.provider.consul.url=${consul.url}`,
        `schemas.0=${join(PACKAGE_FOLDER, 'proto/demo')}`,
        ...(i === 1 ? [`host=${moduleInCheckout('demo/host.ts')}`] : []),
      ];
      const { config } = await loadConfig({ env: {}, settings });
      gateways.push(await startGateway(config, { logger: silentLogger, signal: new AbortController().signal }));
    }
    await eventually(() => gateways.every((gateway) => gateway.clusters.members().length === 2));
  });
  after(async () => {
    await Promise.all(gateways.map((gateway) => gateway.drain()));
    await Promise.all(gateways.map((gateway) => gateway.close()));
    await consul.stop();
    forwarder.close();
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
  const greet = (gateway: RunningGateway, timeoutMs: number) => {
    const json = 'application/json' as const;
    const call = { kind: 'Hello', identity: 'x', method: 'SayHello', contentType: json, accept: json, body: Buffer.from('{}') };
    return gateway.clusters.call({ ...call, headers: {}, timeoutMs });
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
      ended = await Promise.race([done.then(() => true), sleep(10, false)]);
    }
    return codes;
  };

  it('joins again with a new id after its registration was removed', async () => {
    const gateway = gateways[0] as RunningGateway;
    const { id, address } = self(gateway) as { id: string; address: string };
    const service = `evictions-${id}@${address}`;
    const removed = await fetch(`${consul.url}/v1/agent/service/deregister/${service}`, { method: 'PUT' });
    assert.equal(removed.status, 200);
    const waiting = eventually(() => !gateway.status().ready).then(() => greet(gateway, 30_000));
    const codes = await codesUntil(gateway, rejoins(gateway, id));
    await waiting;
    assert.ok(codes.has('UNREACHABLE'));
    assert.ok(!codes.has('NO_SUCH_KIND'), 'the gateway cannot know the kinds while it is not a member');
    assert.equal(self(gateway)?.address, address, 'keeps its address');
  });

  it('ignores a block list from a node that is not a member, even if the node pretends to be a member', async () => {
    const [gateway, other] = gateways as [RunningGateway, RunningGateway];
    const { id, address } = self(gateway) as { id: string; address: string };
    const accusers = [{ id: 'stranger', address: '127.0.0.1:1' }, self(other) as { id: string; address: string }];
    for (const accuser of accusers) {
      const connection = Buffer.concat([field(0x0a, accuser.id), field(0x12, accuser.address), field(0x1a, id)]);
      const peer = openRaw(address);
      peer.write(field(0x12, field(0x12, connection)));
      await eventually(() => peer.frames.length === 1);
      peer.cancel();
    }
    // The gateway asks the member for confirmation. This takes some milliseconds.
    await sleep(500);
    assert.equal(self(gateway)?.id, id);
  });
});

/** Encodes a length-delimited protobuf field. */
function field(tag: number, content: string | Buffer): Buffer {
  const bytes = Buffer.from(content);
  return Buffer.concat([Buffer.from([tag, bytes.length]), bytes]);
}
