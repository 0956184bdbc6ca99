/**
 * The first release with the fix of CVE-2026-21717, for each major version. Major versions above 25 always had the fix. Versions 21 and 23
 * never got it.
 */
const FIXED = ['20.20.2', '22.22.2', '24.14.1', '25.8.2'];

/**
 * Returns the Node.js release to install instead of `version`; undefined when `version` has the fix. Without the fix, the hashes of strings
 * that look like numbers are predictable, and `JSON.parse` can take half a minute for 1 MB of text with colliding hashes.
 */
export function fixedRelease(version: string): string | undefined {
  const fixed = FIXED.find((release) => Number.parseInt(release, 10) >= Number.parseInt(version, 10));
  return fixed !== undefined && version.localeCompare(fixed, 'en', { numeric: true }) < 0 ? fixed : undefined;
}

/** The end of security fixes, for each major version (https://github.com/nodejs/release). */
const ENDS: Readonly<Record<string, string>> = {
  20: '2026-04-30',
  21: '2024-06-01',
  22: '2027-04-30',
  23: '2025-06-01',
  24: '2028-04-30',
  25: '2026-06-01',
  26: '2029-04-30',
};

/** Returns the day after which a release gets no security fixes. Undefined if it is not known. */
export function endOfLife(version: string): string | undefined {
  return ENDS[Number.parseInt(version, 10)];
}
