import { spawn } from 'node:child_process';
import { closeSync, mkdirSync, openSync, readFileSync } from 'node:fs';
import { SourceMap } from 'node:module';
import { join, relative } from 'node:path';
import { root } from '../tools.mjs';
import { environmentOf, NODE_FLAGS } from './environment.mjs';

/** Test processes that must not outlive this one. */
const children = new Set();
process.on('exit', () => {
  for (const child of children) child.kill('SIGKILL');
});

const script = (name) => new URL(name, import.meta.url).href;

/**
 * Runs one test file in a process of its own.
 * @param file path of the file
 * @param options `compiled`: folder of the compiled files; `flags` for Node.js; `timeoutMs`, after which the process is killed;
 * `isBackground`: the process has the lowest priority
 * @returns `passed`, `failed`, `skipped` with reasons, `seconds`, `cpuSeconds`, and two texts for people: `report` and its `excerpt`
 */
export async function runTestFile(file, { compiled, flags, timeoutMs, isBackground = false }) {
  const program = join(compiled, relative(root, file).replace(/ts$/, 'js'));
  const folder = `${program}.results`;
  mkdirSync(folder, { recursive: true });
  const [counts, report, output] = ['counts.json', 'report.txt', 'output.txt'].map((name) => join(folder, name));
  const reporters = [
    ...[`--test-reporter=${script('reporter.mjs')}`, `--test-reporter-destination=${counts}`],
    ...['--test-reporter=spec', `--test-reporter-destination=${report}`],
  ];
  const started = performance.now();
  const log = openSync(output, 'w');
  const [command, ...args] = [...(isBackground ? ['nice', '-n', '19'] : []), process.execPath, ...NODE_FLAGS];
  const child = spawn(command, [...args, `--import=${script('setup.mjs')}`, ...reporters, ...flags, program], {
    cwd: root,
    stdio: ['ignore', log, log],
    env: environmentOf(compiled),
  });
  closeSync(log);
  children.add(child);
  let isLate = false;
  const timer = setTimeout(() => {
    isLate = true;
    child.kill('SIGKILL');
  }, timeoutMs);
  const exit = await new Promise((resolve) => child.once('close', (code, signal) => resolve(signal ?? code)));
  clearTimeout(timer);
  children.delete(child);
  const seconds = (performance.now() - started) / 1000;
  const result = { passed: 0, failed: 0, skipped: [], cpuSeconds: 0, ...JSON.parse(read(counts) || '{}') };
  // A file can also fail as a whole: it crashed, did not end, ended before its tests, or has none.
  const isEmpty = result.passed === 0 && result.skipped.length === 0 && flags.length === 0;
  if ((exit !== 0 || read(counts) === '' || isEmpty) && result.failed === 0) result.failed = 1;
  if (result.failed === 0) return { file, ...result, seconds, report: '' };
  const parts = [read(output), read(report), `exit: ${exit}${isLate ? `, killed after ${timeoutMs / 1000} s` : ''}`];
  return { file, ...result, seconds, report: withSources(parts.join('\n')), excerpt: withSources(excerptOf(...parts)) };
}

/** The first error in the report, the last lines of the output, and the exit. Of a stack, only the lines of test files. */
function excerptOf(output, report, exit) {
  const linesOf = (text) => text.split('\n').filter((line) => line.includes('.test.js:') || !/^\s*(at .*)?$/.test(line));
  // A failed suite has no error of its own. The tests after a failed `before` are only cancelled.
  const isCause = (entry) => /^ *✖ .*\n.*\S/.test(entry) && !entry.includes('did not finish before its parent');
  const error = report.split(/^(?= *[▶✔✖﹣ℹ] )/m).find(isCause) ?? '';
  const lines = [...linesOf(error).slice(0, 12), ...linesOf(output).slice(-8), exit];
  return lines.map((line) => line.slice(0, 300)).join('\n');
}

/** Replaces positions in compiled files by those in the sources. */
function withSources(text) {
  const maps = new Map();
  // Matches only at the start of a word. Otherwise a word of some megabytes would take hours.
  return text.replace(/(?<![^\s()'])(?:file:\/\/)?([^\s()']+\.js):(\d+):(\d+)/g, (position, path, line, column) => {
    if (!maps.has(path)) maps.set(path, read(`${path}.map`));
    if (maps.get(path) === '') return position;
    const { originalSource, originalLine, originalColumn } = new SourceMap(JSON.parse(maps.get(path))).findEntry(line - 1, column - 1);
    return originalSource === undefined
      ? position
      : `${relative(root, join(path, '..', originalSource))}:${originalLine + 1}:${originalColumn + 1}`;
  });
}

function read(path) {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
