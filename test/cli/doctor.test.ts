import assert from 'node:assert/strict';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'node:test';
import type { DoctorReport } from '../../src/gateway/doctor/check.ts';
import { run } from './run.ts';

const report: DoctorReport = {
  ...{ ok: false, version: '1.0.0', at: 0 },
  checks: [
    { code: 'PG101', group: 'machine', status: 'warning', title: 'an old release', remedy: 'install a new one', ms: 1 },
    { code: 'PG102', group: 'machine', status: 'skipped', title: 'the event loop is not blocked', detail: 'no gateway', ms: 1 },
    {
      ...{ code: 'PG501', group: 'nats', status: 'error', title: `the cause ${'with many words '.repeat(8).trim()}`, ms: 1 },
      ...{ detail: 'ECONNREFUSED', remedy: 'start it', membership: 'go', peer: '10.0.0.1:8090' },
    },
    { code: 'PG601', group: 'http', status: 'ok', title: 'the HTTP API is protected', ms: 1 },
  ],
};

describe('protogate doctor', () => {
  const folder = mkdtempSync(join(tmpdir(), 'protogate-cli-doctor-'));
  after(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'report.json');
  writeFileSync(file, JSON.stringify(report));
  const load = (...flags: string[]) => run(['doctor', '--load', file, ...flags], { env: { LANG: 'C.UTF-8' } });

  it('begins with the cause: the first error, not the first warning', async () => {
    const { code, stdout } = await load();
    assert.equal(code, 1);
    assert.equal(
      stdout,
      `the cause with many words with many words with many words with many words with
many words with many words with many words with many words
Repair this first. All 2 problems are below.

machine
  ‼ PG101 an old release
          → install a new one
          docs/DOCTOR.md#pg101
  - PG102 the event loop is not blocked (not checked: no gateway)

nats
  × PG501 the cause with many words with many words with many words with many
          words with many words with many words with many words with many words
          membership go, member 10.0.0.1:8090
          ECONNREFUSED
          → start it
          docs/DOCTOR.md#pg501

http
  √ PG601 the HTTP API is protected
`,
    );
  });

  it('prints only ASCII if the terminal needs it, and only problems with --short', async () => {
    const { stdout } = await run(['doctor', '--load', file, '--short'], { env: { LANG: 'C' } });
    assert.match(stdout, /^ {2}x PG501/m);
    assert.match(stdout, /^[\x20-\x7e\n]+$/);
    assert.doesNotMatch(stdout, /PG102|PG601/);
  });

  it('prints no control characters of a report from another machine', async () => {
    const [check] = report.checks;
    const odd = join(folder, 'odd.json');
    writeFileSync(odd, JSON.stringify({ ...report, checks: [{ ...check, code: '\u001b[2J', title: '\u009b2J' }] }));
    for (const flags of [[], ['--json']]) {
      const { stdout } = await run(['doctor', '--load', odd, ...flags]);
      assert.doesNotMatch(stdout.replaceAll('\n', ''), /\p{Cc}/u);
    }
  });

  it('selects checks, and exits with 1 only for problems of the chosen level', async () => {
    const codes = async (...flags: string[]) => (await load(...flags)).code;
    assert.equal(await codes('--skip', 'PG501'), 0);
    assert.equal(await codes('--skip', 'PG501', '--fail-on', 'warning'), 1);
    assert.deepEqual(JSON.parse((await load('--only', 'PG101', 'PG601', '--json')).stdout), {
      ...report,
      ok: true,
      checks: [report.checks[0], report.checks[3]],
    });
    assert.deepEqual(await load('--only', 'PG999'), {
      code: 2,
      stdout: '',
      stderr: 'protogate: unknown check PG999: protogate doctor --list prints all codes\n',
    });
    assert.match((await run(['doctor', '--list'])).stdout, /^PG101 {2}machine /m);
  });

  it('asks a running gateway, and names a way to check if there is none', async (t) => {
    const gateway = createServer((request, response) => response.end(request.url === '/v1/doctor' ? JSON.stringify(report) : '')).listen(
      0,
      '127.0.0.1',
    );
    await once(gateway, 'listening');
    const url = `http://127.0.0.1:${(gateway.address() as AddressInfo).port}`;
    const saved = join(folder, 'saved.json');
    assert.equal((await run(['doctor', '--url', url, '--save', saved])).code, 1);
    assert.deepEqual(JSON.parse(readFileSync(saved, 'utf8')), report);
    gateway.close();
    gateway.closeAllConnections();
    const { code, stderr } = await run(['doctor', '--url', url]);
    assert.equal(code, 3);
    assert.match(stderr, /no gateway at/);
    const refused = new Promise((resolve) => {
      const onSocket = (message: unknown) => (message as { socket: Socket }).socket.once('error', resolve);
      subscribe('net.client.socket', onSocket);
      t.after(() => unsubscribe('net.client.socket', onSocket));
    });
    const waiting = run(['doctor', '--url', url, '--wait', '1m', '--skip', 'PG501']);
    await refused;
    gateway.listen(Number(new URL(url).port), '127.0.0.1');
    assert.equal((await waiting).code, 0);
    gateway.close();
    gateway.closeAllConnections();
  });

  it('reports a wrong configuration in the same form, and saves no secrets', async () => {
    const config = join(folder, 'gateway.yaml');
    const membership =
      '{ name: m, dialect: go, cluster: c, listen: "127.0.0.1:0", provider: { consul: { url: "http://127.0.0.1:1", token: geheim } } }';
    writeFileSync(config, `memberships:\n  - ${membership}\nlimit: {}\n`);
    const wrong = await run(['doctor', '-c', config]);
    assert.equal(wrong.code, 1);
    assert.match(wrong.stdout, /^\S+gateway\.yaml:3: limit: unknown key/);
    writeFileSync(config, `memberships:\n  - ${membership}\n`);
    const saved = join(folder, 'saved.json');
    await run(['doctor', '-c', config, '--save', saved]);
    const text = readFileSync(saved, 'utf8');
    assert.match(text, /provider\.consul\.token/);
    assert.doesNotMatch(text, /geheim/);
  });
});
