const DURATION_UNITS_MS: Readonly<Record<string, number>> = { ms: 1, s: 1000, m: 60_000, h: 3_600_000 };
const SIZE_UNITS_BYTES: Readonly<Record<string, number>> = {
  b: 1,
  kb: 1000,
  mb: 1_000_000,
  gb: 1_000_000_000,
  kib: 1024,
  mib: 1024 ** 2,
  gib: 1024 ** 3,
};

/** Maximum delay of a Node.js timer (about 24 days). Timers with a longer delay fire immediately. */
export const MAX_DURATION_MS = 2 ** 31 - 1;

/**
 * Parses `300ms`, `5s`, `1.5s`, `2m`, `1h30m`. A number without a unit is ms.
 * @returns whole ms; undefined when the text is invalid, negative or above `maxMs`
 */
export function parseDuration(value: string | number, maxMs = MAX_DURATION_MS): number | undefined {
  return within(maxMs, typeof value === 'number' ? value : durationOf(value.trim()));
}

function durationOf(text: string): number | undefined {
  if (/^\d+$/.test(text)) return Number(text);
  if (!/^(?:\d+(?:\.\d+)?(?:ms|s|m|h))+$/.test(text)) return undefined;
  let sum = 0;
  for (const [, amount, unit] of text.matchAll(/(\d+(?:\.\d+)?)(ms|s|m|h)/g)) sum += Number(amount) * DURATION_UNITS_MS[unit!]!;
  return sum;
}

/**
 * Parses `4MiB`, `64KiB`, `1MB` (10^6), `512B`, in upper or lower case. A number without a unit is bytes.
 * @returns whole bytes; undefined when the text is invalid or negative
 */
export function parseSize(value: string | number): number | undefined {
  return within(Number.MAX_SAFE_INTEGER, typeof value === 'number' ? value : sizeOf(value.trim()));
}

function sizeOf(text: string): number | undefined {
  const match = /^(\d+(?:\.\d+)?) ?([kmg]?i?b)?$/i.exec(text);
  const unit = SIZE_UNITS_BYTES[match?.[2]?.toLowerCase() ?? 'b'];
  return match === null || unit === undefined ? undefined : Number(match[1]) * unit;
}

function within(limit: number, amount: number | undefined): number | undefined {
  return amount !== undefined && amount >= 0 && amount <= limit ? Math.round(amount) : undefined;
}

/** Returns the shortest text that `parseDuration` parses to the same value. */
export function formatDuration(ms: number): string {
  return inLargestUnit(ms, ['h', 'm', 's'], DURATION_UNITS_MS) ?? `${ms}ms`;
}

/** Returns the shortest text in binary units that `parseSize` parses to the same value. */
export function formatSize(bytes: number): string {
  return inLargestUnit(bytes, ['GiB', 'MiB', 'KiB'], SIZE_UNITS_BYTES) ?? `${bytes}B`;
}

function inLargestUnit(amount: number, units: readonly string[], worth: Readonly<Record<string, number>>): string | undefined {
  const unit = units.find((name) => amount > 0 && amount % worth[name.toLowerCase()]! === 0);
  return unit === undefined ? undefined : `${amount / worth[unit.toLowerCase()]!}${unit}`;
}
