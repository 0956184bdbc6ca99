// @slow
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it, type TestContext } from 'node:test';
import { PACKAGE_FOLDER } from '../../src/common/package.ts';

const { runTestFile } = await import(join(PACKAGE_FOLDER, 'scripts/test/file.mjs'));
const { Progress } = await import(join(PACKAGE_FOLDER, 'scripts/test/progress.mjs'));
const { withSecondAttempts } = await import(join(PACKAGE_FOLDER, 'scripts/test/second-attempt.mjs'));

/** What a file does -> the error in the summary (undefined if the file passes), and its code. */
const FILES = {
  'a test passes': [undefined, `it('a', () => {});`],
  'a test fails': [/✖ a .*\n +Error: no\n.*a-test-fails\.test\.js:2/, `it('a', () => { throw new Error('no'); }); it('b', () => {});`],
  'a hook fails': [/✖ a .*\n +Error: no/, `describe('a', () => { after(() => { throw new Error('no'); }); it('b', () => {}); });`],
  'the first hook fails': [/Error: no/, `describe('a', () => { before(() => { throw new Error('no'); }); it('b', () => {}); });`],
  'an error is very long': [/Error: x{100,300}\n/, `it('a', () => { throw new Error('x'.repeat(1e6)); });`],
  'the process crashes after much output': [/Error: no/, `console.log('a line\\n'.repeat(100)); throw new Error('no');`],
  'the file does not load': [/missing\.js/, `import './missing.js';`],
  'the process exits before its tests have ended': [/exit: 0/, `it('a', () => process.exit(0));`],
  'a rejection is not handled': [
    /Error: no/,
    `it('a', () => { Promise.reject(new Error('no')); return new Promise((done) => setTimeout(done, 50)); });`,
  ],
  'a timer throws': [
    /Error: no/,
    `it('a', () => new Promise((done) => { setTimeout(() => { throw new Error('no'); }); setTimeout(done, 50); }));`,
  ],
  'a hook of an inner suite runs before the next suite': [
    undefined,
    `let ended = false;
    describe('a', () => { describe('b', () => { after(() => { ended = true; }); it('c', () => {}); }); });
    describe('d', () => { it('e', () => { if (!ended) throw new Error('no'); }); });`,
  ],
  'the file has no tests': [/exit: 0/, ''],
  'the file hangs': [/killed after 10 s/, `it('a', () => new Promise((done) => setTimeout(done, 60_000)));`],
} as const;

describe('npm test', () => {
  const compiled = mkdtempSync(join(tmpdir(), 'protogate-runner-'));
  after(() => rmSync(compiled, { recursive: true }));
  mkdirSync(join(compiled, 'test'));
  writeFileSync(join(compiled, 'package.json'), '{ "type": "module" }');

  for (const [title, [error, text]] of Object.entries(FILES)) {
    it(`reports ${error === undefined ? 'no failure' : 'a failure'} if ${title}`, async () => {
      const name = title.replaceAll(' ', '-');
      writeFileSync(join(compiled, `test/${name}.test.js`), `import { after, before, describe, it } from 'node:test';\n${text}`);
      const result = await runTestFile(join(PACKAGE_FOLDER, `test/${name}.test.ts`), { compiled, flags: [], timeoutMs: 10_000 });
      assert.equal(result.failed, error === undefined ? 0 : 1, result.report);
      if (error !== undefined) assert.match(result.excerpt, error);
    });
  }
});

describe('a file that fails at its first attempt', () => {
  const name = 'test/project/layers.test.ts';
  const resultOf = (failed: number) => ({
    file: join(PACKAGE_FOLDER, name),
    passed: 1 - failed,
    failed,
    skipped: [],
    cpuSeconds: 0,
    excerpt: 'a test: its error',
  });

  async function summary(context: TestContext, failedAgain: number, excused: Record<string, string>): Promise<string> {
    const results = await withSecondAttempts([resultOf(1)], async () => [resultOf(failedAgain)], excused);
    const write = context.mock.method(process.stdout, 'write', () => true);
    new Progress(1).summary(results);
    write.mock.restore();
    return write.mock.calls.map((call) => call.arguments[0]).join('');
  }

  it('fails the run and is named, although its second attempt passes', async (context) => {
    const text = await summary(context, 0, {});
    assert.match(text, /passed only at the second attempt:\n- test\/project\/layers\.test\.ts: this fails the run/);
    assert.match(text, /failed:\n- (TEST_SEED=\d+ )?npm test -- test\/project\/layers\.test\.ts\n {4}a test: its error\n/);
    assert.match(text, /0 passed, 1 failed, 0 skipped\n$/);
  });

  it('passes if the list names it, and the summary shows the reason', async (context) => {
    const text = await summary(context, 0, { [name]: 'a reason' });
    assert.match(text, /passed only at the second attempt:\n- test\/project\/layers\.test\.ts: a reason\n/);
    assert.match(text, /1 passed, 0 failed, 0 skipped\n$/);
  });

  it('fails the run if it fails again, although the list names it', async (context) => {
    const text = await summary(context, 1, { [name]: 'a reason' });
    assert.doesNotMatch(text, /second attempt/);
    assert.match(text, /0 passed, 1 failed, 0 skipped\n$/);
  });
});
