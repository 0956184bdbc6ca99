// `npm test [-- PATH… --node-option…]`: installs what is missing, then runs the test files under the given paths. Default: all.
// `npm run test:quick`: only the fast files that start no other program.
// `--stall=MS`: stops the processes of the tests at random times, for up to this time.
import { existsSync, readdirSync, statSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { installChromium, installNpmPackages, prepare, startBuildingNats } from './prepare.mjs';
import { writeCodeCache } from './test/environment.mjs';
import { runTestFile } from './test/file.mjs';
import { isSlow, startsBrowser, startsPrograms } from './test/needs.mjs';
import { Progress } from './test/progress.mjs';
import { runsAlone, runsInBackground, schedule } from './test/schedule.mjs';
import { withSecondAttempts } from './test/second-attempt.mjs';
import { startStalls } from './test/stalls.mjs';
import { root } from './tools.mjs';

const options = process.argv.slice(2).filter((argument) => argument.startsWith('-'));
const paths = process.argv.slice(2).filter((argument) => !argument.startsWith('-'));
const quick = options.includes('--quick');
const flags = options.filter((option) => !/^--(quick$|stall=|test-timeout=)/.test(option));
const numberOf = (name) => Number(options.find((option) => option.startsWith(`--${name}=`))?.split('=')[1]);
/** A file that hangs must fail. `npm run soak` needs more time. */
const timeoutMs = numberOf('test-timeout') || 600_000;

const found = (paths.length > 0 ? paths.map(pathOf) : [join(root, 'test')]).flatMap(testFiles);
const files = quick ? found.filter((file) => !startsPrograms(file) && !isSlow(file)) : found;
if (files.length === 0) fail(`no *.test.ts under ${paths.join(' ') || 'test'}`);
try {
  await Promise.all([files.some(startsBrowser) && installChromium(), quick ? installNpmPackages() : prepare()]);
} catch (error) {
  fail(error.message);
}

// Not imported before, because `prepare` installs the compiler.
const { compileTemporarily } = await import('./test/compile.mjs');
const compiled = await compileTemporarily();
writeCodeCache(compiled);

// A complete run leaves out some of the tests that make the same checks with a similar peer or setting (test/chosen.ts).
if (paths.length === 0) {
  if (!quick) startBuildingNats();
  process.env.TEST_SEED ??= String(Math.floor(Math.random() * 1e6));
  console.log(`TEST_SEED=${process.env.TEST_SEED}`);
}
if (numberOf('stall') > 0) startStalls(numberOf('stall'));
const run = (file) => runTestFile(file, { compiled, flags, timeoutMs });
const progress = new Progress(files.length);
const oneAtATime = { minimum: 1, maximum: 1 };
// A file in the background may get no processor time until all others have ended.
const runInBackground = (file) => runTestFile(file, { compiled, flags, timeoutMs: 3 * timeoutMs, isBackground: true });
const background = paths.length === 0 && !quick ? files.filter(runsInBackground) : [];
const shared = files.filter((file) => !runsAlone(file) && !background.includes(file));
let results = [
  await schedule(files.filter(runsAlone), run, progress, oneAtATime),
  await Promise.all([schedule(shared, run, progress), schedule(background, runInBackground, progress, oneAtATime)]),
].flat(2);
if (paths.length === 0) {
  results = await withSecondAttempts(results, (failed) => {
    console.log(`\nrunning again, one at a time: ${failed.map((file) => relative(root, file)).join(', ')}`);
    return schedule(failed, run, progress, oneAtATime);
  });
}
progress.summary(results);
if (quick) console.log(`${found.length - files.length} slower files were not run; npm test runs all`);
if (flags.length > 0 && results.every(({ passed, failed }) => passed + failed === 0)) fail('no test has run: check the name pattern');
process.exitCode = results.some((result) => result.failed > 0) ? 1 : 0;

/** Paths are relative to the user's working directory (npm changes it), or to the checkout. */
function pathOf(argument) {
  const path = [process.env.INIT_CWD ?? process.cwd(), root]
    .map((folder) => resolve(folder, argument))
    .find((candidate) => existsSync(candidate));
  return path ?? fail(`no such file or folder: ${argument}`);
}

function testFiles(path) {
  if (!statSync(path).isDirectory()) return [path];
  return readdirSync(path, { recursive: true })
    .filter((file) => file.endsWith('.test.ts'))
    .sort()
    .map((file) => join(path, file));
}

function fail(message) {
  console.error(message);
  process.exit(1);
}
