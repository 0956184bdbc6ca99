import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { after, before, describe, it } from 'node:test';
import { stripVTControlCharacters } from 'node:util';
import type { CliContext } from '../../src/cli/context.ts';
import type { KindInfo, MemberInfo } from '../../src/gateway/api/cluster-client.ts';
import type { DeadLetters } from '../../src/gateway/api/dead-letters.ts';
import { eventually } from '../../src/kit/testkit/index.ts';
import { startHttpApi } from '../gateway/http-api/start-http-api.ts';
import { run } from './run.ts';

const reason = 'the grain rejected the call, because the customer has not paid the last three invoices';
const letter = {
  sequence: 12345,
  time: '2026-12-20T13:51:25.000Z',
  code: 'GRAIN_FAILED',
  outcome: 'not-applied',
  attempts: 5,
  subject: 'orders.eu-central.4711.place',
};
const deadLetters = {
  streams: async () => [{ stream: 'ORDERS_DLQ', sources: ['ORDERS', 'RETURNS'], messages: 17, bytes: 123_456, lastSequence: 12345 }],
  list: async () => [{ ...letter, id: '6b1f0e0a-5cf6-4a2e-8b47-5f4ad2a3e9a1', reason }],
} as unknown as DeadLetters;
const { http, clusters, state, url } = await startHttpApi({ deadLetters: () => deadLetters });
after(() => http.close());

const member = { membership: 'dotnet-production', dialect: 'csharp', cluster: 'orders-production', kinds: ['shop.Order', 'shop.Customer'] };
clusters.members = () =>
  [1, 2, 10].map(
    (node): MemberInfo => ({
      ...member,
      id: '5c3f7a1e9b0d4f6c8a2e1d3b5f7a9c0e',
      address: `orders-${node}.internal:8090`,
      offeredKinds: ['Stock', 'Delivery'],
      self: node === 1,
    }),
  );
clusters.kinds = () =>
  ['shop.Order', 'shop.Customer'].map(
    (kind): KindInfo => ({
      kind,
      membership: member.membership,
      members: ['orders-1.internal:8090', 'orders-2.internal:8090'],
      offeredIn: ['go-production', 'kotlin'],
      service: kind,
      methods: ['Place', 'Cancel', 'Reserve', 'Deliver'].map((name, index) => ({ name, index, input: 'a.B', output: 'a.C' })),
    }),
  );
state.report = { ...state.report, ready: false, nats: { ready: false, detail: `not connected: ${'nats://10.0.0.1:4222, '.repeat(5)}` } };

/** Runs a command in a terminal with 80 columns. */
async function inTerminal(args: readonly string[], env = {}) {
  const stdout = Object.assign(new PassThrough(), { isTTY: true, columns: 80 });
  const chunks: Buffer[] = [];
  stdout.on('data', (chunk) => chunks.push(chunk));
  await run(args, { stdout, env: { PROTOGATE_URL: url, ...env } });
  return Buffer.concat(chunks).toString();
}

const settings = ['name=a', 'dialect=go', 'cluster=a', 'listen=127.0.0.1:0', 'provider.static.members[0]=127.0.0.1:1'];
const config = settings.flatMap((text) => ['--set', `memberships[0].${text}`]);

describe('on a terminal with 80 columns', () => {
  for (const args of [
    ['members'],
    ['kinds'],
    ['ready'],
    ['where', 'Echo', 'the-identity-of-an-actor-'.repeat(5)],
    ['dlq', 'ls'],
    ['dlq', 'ls', 'ORDERS_DLQ'],
    ['config', 'print', ...config],
    ['conformance', '--list'],
  ]) {
    it(`protogate ${args.slice(0, 2).join(' ')} fits`, async () => {
      const lines = stripVTControlCharacters(await inTerminal(args)).split('\n');
      assert.ok(lines.length > 2);
      for (const line of lines) assert.ok(line.length <= 80, line);
    });
  }

  it('tables have colours and no ids, unless the user wants it otherwise', async () => {
    const members = await inTerminal(['members']);
    assert.ok(members.startsWith('\u001b[1mMEMBERSHIP'), members);
    assert.doesNotMatch(members, /5c3f7a/);
    assert.match(stripVTControlCharacters(members), /\(this/);
    assert.match(await inTerminal(['members'], { NO_COLOR: '1' }), /^MEMBERSHIP/);
    assert.match(await inTerminal(['members', '--wide']), /5c3f7a1e9b0d4f6c8a2e1d3b5f7a9c0e \(this gateway\)/);
  });
});

describe('protogate members --watch', () => {
  const ready = { ...state.report, ready: true };
  before(() => {
    state.report = ready;
  });

  /** Loses two of the three members while the command runs. @param restart called before */
  async function loseMembers(args: readonly string[], isTTY: boolean, restart = async (_stderr: PassThrough) => {}) {
    const { members } = clusters;
    const stdout = Object.assign(new PassThrough(), isTTY ? { isTTY, columns: 80 } : {});
    const stderr = new PassThrough();
    let printed = '';
    stdout.on('data', (chunk) => {
      printed += chunk;
    });
    let stop = () => {};
    const onStopSignal: CliContext['onStopSignal'] = (listener) => {
      stop = () => listener('SIGINT');
      return () => {};
    };
    const ended = run(['members', '--watch', ...args], { stdout, stderr, onStopSignal, env: { PROTOGATE_URL: url } });
    try {
      await eventually(() => printed.includes('orders-10'));
      const first = printed;
      await restart(stderr);
      clusters.members = () => members().slice(0, 1);
      await eventually(() => printed !== first);
      return printed.slice(first.length);
    } finally {
      clusters.members = members;
      stop();
      assert.equal((await ended).code, 0);
    }
  }

  it('updates the table on a terminal', async () => {
    const printed = await loseMembers([], true);
    assert.ok(printed.startsWith('\u001b[H\u001b[J'), printed);
    assert.match(printed, /orders-1/);
    assert.doesNotMatch(printed, /orders-2/);
  });

  it('keeps the list while the gateway restarts, and reports this once', async () => {
    const { members } = clusters;
    const errors: string[] = [];
    const printed = await loseMembers([], false, async (stderr) => {
      stderr.on('data', (chunk) => errors.push(String(chunk)));
      state.report = { ...ready, ready: false };
      clusters.members = () => [];
      await eventually(() => errors.length > 0);
      clusters.members = members;
      state.report = ready;
    });
    assert.match(printed, /^- dotnet.*orders-2.*\n- dotnet.*orders-10.*\n$/);
    assert.match(errors.join(''), /^protogate: UNREACHABLE: the gateway is not ready.*\n$/);
  });

  it('prints the changes to files and pipes', async () => {
    assert.match(await loseMembers([], false), /^- dotnet.*orders-2.*\n- dotnet.*orders-10.*\n$/);
    const whole = JSON.parse(await loseMembers(['--json'], false));
    assert.deepEqual(whole, clusters.members().slice(0, 1));
  });
});
