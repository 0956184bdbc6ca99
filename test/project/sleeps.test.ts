import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { it } from 'node:test';
import { PACKAGE_FOLDER } from '../../src/common/package.ts';

const TESTS = join(PACKAGE_FOLDER, 'test');
/** The files that implement or test waiting, and this one. */
const EXEMPT = ['elapse.ts', 'member/cluster/virtual-time.ts', 'common/waiting.test.ts', 'project/sleeps.test.ts'];
const COMMENTS_AND_TEXTS = /\/\*[\s\S]*?\*\/|\/\/.*|'(?!node:)(?:\\.|[^'\\\n])*'|`[^`\n]*`/g;

/** Whether a line of code sleeps. A timer that is stored, so that it can be cleared, is a time limit. */
function sleeps(line: string): boolean {
  const code = line.replaceAll(/'node:timers\/promises'/g, 'TIMERS').replaceAll(COMMENTS_AND_TEXTS, '');
  if (code.includes('TIMERS')) return !/^import \{ setImmediate( as \w+)? \} from/.test(code);
  return /(?<![.\w]|= )setTimeout\((?!\))|(?<![.\w])(?:sleep|pause)\((?!\))/.test(code);
}

it('recognizes sleeps', () => {
  for (const line of [
    "import { setTimeout as nap } from 'node:timers/promises';",
    "import timers from 'node:timers/promises';",
    'await new Promise((resolve) => setTimeout(resolve, 100));',
    'setTimeout(heal, 100);',
    'await pause(100, signal);',
  ])
    assert.ok(sleeps(line), line);
  for (const line of [
    "import { setImmediate as nextTurn } from 'node:timers/promises';",
    'const timer = setTimeout(end, limitMs);',
    'socket.setTimeout(1000); server.pause(); await slow.sleep({ millis: 1 });',
    "write('setTimeout(done, 50)'); // setTimeout(done, 50)",
  ])
    assert.ok(!sleeps(line), line);
});

it('no test sleeps: it polls with `eventually`, or names the reason for a duration with `elapse`', () => {
  const files = readdirSync(TESTS, { recursive: true, encoding: 'utf8' }).filter((file) => file.endsWith('.ts') && !EXEMPT.includes(file));
  const found = files.flatMap((file) =>
    readFileSync(join(TESTS, file), 'utf8')
      .split('\n')
      .flatMap((line, index) => (sleeps(line) ? [`test/${file}:${index + 1}: ${line.trim()}`] : [])),
  );
  assert.ok(files.length > 100);
  assert.deepEqual(found, []);
});
