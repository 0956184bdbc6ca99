// End-to-end test that needs no C# or Go peers.

import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { Packr } from 'msgpackr';
import { eventually, type GatewayProcess } from '../../src/kit/testkit/index.ts';
import { natsHeaders, Rig } from './rig.ts';

const PATIENCE = { timeoutMs: 60_000 };
const packr = new Packr({ useRecords: false, variableMapSize: true });

const memberships = [
  { name: 'activator', dialect: 'csharp', lookup: 'partition-activator' },
  { name: 'identity', dialect: 'csharp', lookup: 'partition-identity' },
  { name: 'disthash', dialect: 'go', lookup: 'disthash' },
] as const;

const rig = await Rig.forFile();

describe('a gateway calls virtual actors that another gateway process hosts', () => {
  let gateway: GatewayProcess;
  const hosts: GatewayProcess[] = [];

  const config = { memberships: memberships.map((membership) => rig.membership(membership.name, membership)) };
  const startHost = async () => hosts.push(await rig.gatewayProcess({ ...config, host: 'demo/host.ts', schemas: [] }));

  before(async () => {
    await startHost();
    gateway = await rig.gatewayProcess({ ...config, nats: {}, http: {} });
  });
  after(async () => {
    const exits = await Promise.all([gateway, ...hosts].map((process) => process.stop()));
    assert.deepEqual(
      exits.map(({ code }) => code),
      exits.map(() => 0),
      'all exit with code 0',
    );
  });

  async function ask(membership: string, subject: string, body: Uint8Array | string, contentType = 'application/json') {
    const headers = natsHeaders({ 'Grain-Membership': membership, 'Content-Type': contentType, 'Grain-Timeout': '50s' });
    const reply = await rig.nats.request(`grain.${subject}`, body, { headers, timeout: 60_000 });
    return { code: reply.headers?.get('Grain-Error') || 'OK', data: Buffer.from(reply.data) };
  }

  async function json(membership: string, subject: string, body: object): Promise<unknown> {
    const { code, data } = await ask(membership, subject, JSON.stringify(body));
    assert.equal(code, 'OK', data.toString());
    return JSON.parse(data.toString());
  }

  async function hostOf(membership: string, identity: string): Promise<string> {
    const url = `http://${gateway.addresses.http}/v1/grains/Hello/${identity}`;
    const answer = await fetch(url, { method: 'POST', headers: { 'Content-Type': 'application/json', 'Grain-Membership': membership } });
    const { pid } = (await answer.json()) as { pid: { address: string } };
    return pid.address;
  }

  const countMembers = async () => {
    const answer = await fetch(`http://${gateway.addresses.http}/v1/members`);
    return ((await answer.json()) as unknown[]).length;
  };
  const people = Array.from({ length: 40 }, (_, i) => `person-${i}`);
  const greetAll = (membership: string) =>
    Promise.all(
      people.map(async (identity) => {
        const answer = await json(membership, `Hello.${identity}.SayHello`, { name: identity });
        assert.deepEqual(answer, { message: `Hello ${identity} from ts` });
      }),
    );

  for (const { name, dialect, lookup } of memberships) {
    describe(`${dialect}, ${lookup}`, () => {
      it('in JSON, MessagePack and protobuf', async () => {
        assert.deepEqual(await json(name, 'Hello.Roger.SayHello', { name: 'you' }), { message: 'Hello you from ts' });
        const packed = await ask(name, 'Hello.Roger.SayHello', packr.pack({ name: 'you' }), 'application/msgpack');
        assert.deepEqual(packr.unpack(packed.data), { message: 'Hello you from ts' });
        const { data } = await ask(name, 'Hello.Roger.SayHello', Buffer.from('\n\x03you'), 'application/protobuf');
        assert.equal(data.toString('utf8', 2), 'Hello you from ts');
      });

      it('with one activation per identity, which keeps its state', async () => {
        await Promise.all(Array.from({ length: 100 }, (_, i) => json(name, `Counter.visits-${i % 2}.Increment`, { delta: 1 })));
        for (const i of [0, 1]) assert.deepEqual(await json(name, `Counter.visits-${i}.Current`, {}), { value: '50' });
        assert.equal(await hostOf(name, 'Roger'), hosts[0]?.addresses.memberships[name]);
      });

      it('with an error for unknown methods and kinds', async () => {
        assert.equal((await ask(name, 'Hello.Roger.Shout', '{}')).code, 'BAD_REQUEST');
        assert.equal((await ask(name, 'Nobody.Roger.SayHello', '{}')).code, 'NO_SUCH_KIND');
      });
    });
  }

  it('on two hosts, and only on the second host after the first host has left', async () => {
    await startHost();
    await eventually(async () => (await countMembers()) === 6, PATIENCE);
    for (const { name } of memberships) {
      await greetAll(name);
      const addresses = new Set(await Promise.all(people.map((identity) => hostOf(name, identity))));
      assert.deepEqual(
        [...addresses].sort(),
        hosts.map((host) => host.addresses.memberships[name]).sort(),
        `${name}: both hosts have activations`,
      );
    }
    assert.equal((await hosts.shift()?.stop())?.code, 0);
    for (const { name } of memberships) {
      await greetAll(name);
      for (const identity of people) assert.equal(await hostOf(name, identity), hosts[0]?.addresses.memberships[name]);
    }
  });

  it('without errors in the logs', () => {
    for (const process of [gateway, ...hosts]) assert.deepEqual(process.errorLines, []);
  });
});
