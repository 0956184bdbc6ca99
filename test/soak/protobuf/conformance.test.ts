// Runs the official conformance tests of protobuf. The runner fails for a difference that is not in the list, and for a listed one that is gone.
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { inCheckout } from '../../../src/kit/testkit/programs.ts';

const cwd = inCheckout('.');
const node = (...args: string[]) => execFileSync(process.execPath, args, { cwd, encoding: 'utf8' });

const runner: { include: string; command: [string, ...string[]]; skip?: string } =
  process.env['SOAK_SECONDS'] === undefined ? { skip: 'only in npm run soak' } : JSON.parse(node('scripts/protobuf-runner.mjs'));

describe('the conformance tests of protobuf', { skip: runner.skip ?? false }, () => {
  let folder: string;

  before(() => {
    // Inside the checkout, because generated code imports packages.
    mkdirSync(inCheckout('.cache'), { recursive: true });
    folder = mkdtempSync(inCheckout('.cache/conformance-'));
    // buf cannot read the unstable edition.
    const set = join(folder, 'messages.binpb');
    cpSync(runner.include, join(folder, 'protos'), { recursive: true, filter: (path) => !path.endsWith('unstable.proto') });
    execFileSync(inCheckout('node_modules/.bin/buf'), ['build', join(folder, 'protos'), '--output', set]);
    node('--import', 'tsx', 'src/cli/main.ts', 'gen', set, '--out', join(folder, 'gen'), '--import-extension', 'ts');
  });

  after(() => rmSync(folder, { recursive: true, force: true }));

  for (const mode of ['transcoder', 'codecs']) {
    it(`${mode}: the differences are those of ${mode}-differences.txt`, (t) => {
      const testee = join(folder, `${mode}.sh`);
      const command = `'${process.execPath}' --import tsx test/soak/protobuf/testee.ts ${mode} '${folder}'`;
      writeFileSync(testee, `#!/bin/sh\nexec ${command}\n`, { mode: 0o755 });
      const list = inCheckout(`test/soak/protobuf/${mode}-differences.txt`);
      const options = ['--enforce_recommended', '--maximum_edition', '2023', '--failure_list', list, '--output_dir', folder];
      const [program, ...args] = runner.command;
      const { status, stderr } = spawnSync(program, [...args, ...options, testee], { cwd, encoding: 'utf8', maxBuffer: 2 ** 28 });
      assert.equal(status, 0, stderr);
      const [summary, passed] = /CONFORMANCE SUITE PASSED: (\d+) successes.*/.exec(stderr) ?? assert.fail(stderr);
      assert.ok(Number(passed) > 5000, summary);
      t.diagnostic(summary);
    });
  }
});
