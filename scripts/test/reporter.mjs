// A reporter for node:test: writes the results of one test file as JSON, for `scripts/test/file.mjs`.
import { readFileSync } from 'node:fs';

// biome-ignore lint/style/noDefaultExport: node expects the reporter there
export default async function* report(events) {
  const result = { passed: 0, failed: 0, skipped: [] };
  let failedSuites = 0;
  for await (const { type, data } of events) {
    if (type !== 'test:pass' && type !== 'test:fail') continue;
    if (data.skip !== undefined) result.skipped.push({ name: data.name, reason: data.skip });
    else if (data.details?.type !== 'suite') result[type === 'test:pass' ? 'passed' : 'failed']++;
    else if (type === 'test:fail') failedSuites++;
  }
  // All tests of a suite can pass, but not one of its hooks.
  if (result.failed === 0) result.failed = failedSuites;
  yield JSON.stringify({ ...result, cpuSeconds: cpuSeconds() });
}

/** Processor time of this process and the processes that it has started and waited for. Elsewhere than on Linux, only of this process. */
function cpuSeconds() {
  try {
    const stat = readFileSync('/proc/self/stat', 'utf8');
    // utime, stime, cutime and cstime, in ticks of 10 ms. The name of the process, in parentheses, can contain spaces.
    const ticks = stat
      .slice(stat.lastIndexOf(')') + 2)
      .split(' ')
      .slice(11, 15);
    return ticks.reduce((sum, each) => sum + Number(each), 0) / 100;
  } catch {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1e6;
  }
}
