// @slow
import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { it } from 'node:test';
import { silentLogger } from '../../../src/common/logger.ts';
import type { Finding, Subject } from '../../../src/gateway/doctor/check.ts';
import { examine } from '../../../src/gateway/doctor/doctor.ts';
import { kindChecks } from '../../../src/gateway/doctor/kinds.ts';
import { memberChecks } from '../../../src/gateway/doctor/members.ts';
import { freePort } from '../../../src/kit/testkit/index.ts';
import { Cluster } from '../../../src/member/cluster/index.ts';
import { go } from '../../../src/member/dialects/index.ts';
import { fixed } from '../../../src/member/providers/static/index.ts';
import { openFrom } from './diagnose.ts';

it('PG303 and PG304 read the gossip of the other members', async () => {
  const news: Readonly<Record<string, object>> = { b: { ageMs: 200, topologyHash: 1n }, c: { ageMs: 21_300, topologyHash: 2n } };
  const members = ['a', 'b', 'c'].map((id, port) => ({ id, host: 'h', port, kinds: [] }));
  const cluster = { joined: true, role: 'member', memberId: 'a', members, topology: { hash: 1n }, newsOf: (id: string) => news[id] };
  const checks = memberChecks.filter(({ code }) => ['PG303', 'PG304'].includes(code));
  const found = async (role: string) => {
    const subject = { memberships: [{ name: 'm', dialect: go, cluster: { ...cluster, role } }] } as unknown as Subject;
    return (await examine(subject, checks)).checks.map(({ status, title }) => `${status}: ${title}`);
  };
  assert.deepEqual(await found('member'), [
    'warning: h:2 has sent no gossip for 21s',
    'warning: members disagree about the member list, so an actor can run twice: h:2',
  ]);
  assert.deepEqual(await found('client'), ['skipped: all members send gossip', 'skipped: all members have the same member list']);
});

it('PG402 activates the actor of --probe', async (t) => {
  const events = new EventEmitter();
  const hang = async () => {
    events.emit('hangs');
    await once(events, 'end');
  };
  const started: string[] = [];
  const create = ({ identity }: { readonly identity: string }) => {
    started.push(identity);
    return { receive() {} };
  };
  const member = new Cluster({
    ...{ dialect: 'go', cluster: 'c', logger: silentLogger, provider: fixed({ members: [] }) },
    kinds: [
      { names: 'Hello', create },
      { names: 'Hung', create: () => ({ receive: ({ message }) => (message === 'hang' ? hang() : undefined) }) },
    ],
  });
  t.after(() => member.leave());
  t.after(() => events.emit('end'));
  await member.join();
  const provider = { static: { members: [{ address: member.address, kinds: ['Hello', 'Hung'] }] } };
  const { subject, close } = await openFrom({ memberships: [{ name: 'm', dialect: 'go', cluster: 'c', listen: '127.0.0.1:0', provider }] });
  t.after(close);
  const probe = async (kind: string): Promise<Finding> => {
    const checks = kindChecks.filter(({ code }) => code === 'PG402');
    return (await examine({ ...subject, probe: { kind, identity: 'Roger' } }, checks)).checks[0]!;
  };
  const { status, title } = await probe('Hello');
  assert.deepEqual([status, started], ['info', ['Roger']]);
  assert.match(title, new RegExp(`^Hello/Roger is active on ${member.address}, found in \\d+ ms$`));
  assert.equal((await probe('Helo')).title, 'no member hosts the kind Helo; did you mean Hello?');
  const hangs = once(events, 'hangs');
  void member.request('Roger', 'Hung', 'hang').catch(() => {});
  await hangs;
  assert.match((await probe('Hung')).title, /^Hung\/Roger is active on .* but does not reply within 1500 ms: it is busy or hung/);
});

it('a check that has examined nothing does not count as fine', async (t) => {
  const provider = { consul: { url: `http://127.0.0.1:${await freePort()}` } };
  const { subject, close } = await openFrom({ memberships: [{ name: 'm', dialect: 'go', cluster: 'c', listen: '127.0.0.1:0', provider }] });
  t.after(close);
  const { checks } = await examine(subject);
  const fine = checks.filter(({ status, group }) => status === 'ok' && !['config', 'machine'].includes(group));
  assert.deepEqual(fine, []);
  assert.equal(checks.find(({ code }) => code === 'PG107')?.status, 'skipped');
});
