import { readFileSync } from 'node:fs';
import { relative } from 'node:path';
import { root } from '../tools.mjs';

/**
 * Files that may pass at their second attempt: path in the checkout -> reason. Keep this list short. Add a file only for a cause that you
 * have observed and cannot repair.
 */
const MAY_FAIL_ONCE = {};

/** Folders whose tests use clusters, servers or connections. */
const LIVE = /^test\/(cli|dashboard|gateway|interop|kit|member\/(cluster|providers|remote)|project|soak)\//;

/**
 * Runs failed files again. This tells a test that always fails from one that depends on timing. Both fail the run, unless `excused` names
 * the file and its second attempt passes.
 * @param results of the first attempts
 * @param runAgain runs files and returns their results
 * @returns the results that count. A file that passed only at its second attempt has `passedLater`, and `excuse` if it is listed
 */
export async function withSecondAttempts(results, runAgain, excused = MAY_FAIL_ONCE) {
  const files = results.filter(({ file, failed }) => failed > 0 && dependsOnTiming(file)).map(({ file }) => file);
  if (files.length === 0) return results;
  const seconds = await runAgain(files);
  return results.map((first) => {
    const second = seconds.find(({ file }) => file === first.file);
    if (second === undefined || second.failed > 0) return first;
    const excuse = excused[relative(root, first.file)];
    return excuse ? { ...second, passedLater: true, excuse } : { ...first, passedLater: true };
  });
}

/** Property tests do not run again, because their inputs differ each time. */
function dependsOnTiming(file) {
  return LIVE.test(relative(root, file)) && !/from 'fast-check'/.test(readFileSync(file, 'utf8'));
}
