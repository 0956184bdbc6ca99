import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, it, mock } from 'node:test';
import { promisify } from 'node:util';
import { programInCheckout } from '../../src/kit/testkit/programs.ts';
import { startHttpApi } from '../gateway/http-api/start-http-api.ts';
import { run } from './run.ts';

const { http, clusters, url } = await startHttpApi();
after(() => http.close());
// The completion waits only 300 ms for the gateway. A busy machine can need more.
const withoutTimeLimit = () => new AbortController().signal;
mock.method(AbortSignal, 'timeout', withoutTimeLimit);
const complete = async (...words: string[]) => {
  const { stdout } = await run(['complete', '--', ...words], { env: { PROTOGATE_URL: url } });
  return stdout.split('\n').slice(0, -1);
};

it('suggests commands, options, their values, kinds and methods', async () => {
  assert.deepEqual(await complete('me'), ['members']);
  assert.ok((await complete('')).includes('up') && !(await complete('')).includes('complete'));
  assert.deepEqual(await complete('dlq', 'p'), ['purge']);
  assert.deepEqual(await complete('members', '--w'), ['--wide', '--watch']);
  assert.deepEqual(await complete('up', '--log-format', ''), ['text', 'json']);
  assert.deepEqual(await complete('up', '--config', ''), []);
  assert.deepEqual(await complete('completion', ''), ['bash', 'zsh', 'fish']);
  assert.deepEqual(await complete('call', '--timeout', '2s', ''), ['Echo']);
  assert.deepEqual(await complete('call', 'Echo', 'id', ''), ['Say']);
  assert.deepEqual(await complete('call', 'Echo', ''), []);
});

it('suggests no kind that a shell would run as a command', async (t) => {
  const { kinds } = clusters;
  t.after(() => Object.assign(clusters, { kinds }));
  const [echo] = clusters.kinds();
  clusters.kinds = () => ['$(reboot)', 'a;b', 'shop.Order'].map((kind) => ({ ...echo!, kind }));
  assert.deepEqual(await complete('call', ''), ['shop.Order']);
});

it('works in bash', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'protogate-completion-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const command = join(folder, 'protogate');
  writeFileSync(command, `#!/bin/sh\nexec ${[process.execPath, ...programInCheckout('src/cli/main.ts')].join(' ')} "$@"\n`);
  chmodSync(command, 0o755);
  const script = `${(await run(['completion', 'bash'])).stdout}
    COMP_WORDS=(protogate call Echo id S); COMP_CWORD=4; _protogate; echo "\${COMPREPLY[@]}"`;
  const preload = join(folder, 'preload.cjs');
  writeFileSync(preload, `AbortSignal.timeout = ${withoutTimeLimit};`);
  const NODE_OPTIONS = `${process.env['NODE_OPTIONS'] ?? ''} --require "${preload}"`;
  const env = { ...process.env, PATH: `${folder}:${process.env['PATH']}`, PROTOGATE_URL: url, NODE_OPTIONS };
  // The gateway of this test must respond while the command runs.
  const { stdout } = await promisify(execFile)('bash', ['-c', script], { env });
  assert.equal(stdout, 'Say\n');
});
