// `npm run bench [-- ROW …] [--against COMMIT] [--save]`: see docs/PERFORMANCE.md.
import { readFileSync, writeFileSync } from 'node:fs';
import { cpus, loadavg } from 'node:os';
import { join } from 'node:path';
import { type ParseArgsConfig, parseArgs } from 'node:util';
import { PACKAGE_FOLDER } from '../src/common/package.ts';
import { availablePeers, ConsulServer } from '../src/kit/testkit/index.ts';
import { callsBetweenClusters, programs, requests, streamToCsharp, streamToOwnActor } from './gateways.ts';
import { measure } from './measure.ts';
import { actorsElsewhere, idleActors, messages, oneProcess } from './members.ts';
import { COLUMNS, type Column, Processes } from './processes.ts';
import type { Group } from './rows.ts';
import { formatCell, formatRatio, formatRow, formatTable, pageWith } from './table.ts';

function parse<T extends ParseArgsConfig>(config: T): ReturnType<typeof parseArgs<T>> {
  try {
    return parseArgs(config);
  } catch (error) {
    return fail((error as Error).message);
  }
}

function fail(problem: string): never {
  console.error(`${problem} (docs/PERFORMANCE.md)`);
  process.exit(2);
}

const GROUPS = [
  ...[oneProcess, idleActors, actorsElsewhere, messages],
  ...[requests, streamToOwnActor, streamToCsharp, callsBetweenClusters('csharp'), callsBetweenClusters('go-p'), programs],
] as readonly Group[];
const PAGE = join(PACKAGE_FOLDER, 'docs/PERFORMANCE.md');
/** Other programs that ran when the measurement began. */
const loadBefore = loadavg()[0]!.toFixed(1);

const { values: options, positionals: wanted } = parse({
  allowPositionals: true,
  options: {
    against: { type: 'string' },
    save: { type: 'boolean' },
    /** Only compares with these columns, such as `csharp,baseline`. */
    columns: { type: 'string', default: COLUMNS.join() },
    /** Factor for the length of a run. */
    scale: { type: 'string', default: '1' },
  },
});
const names = GROUPS.flatMap(({ rows }) => rows.map(({ name }) => name));
/** The name of a row, or the first word of several names. */
const isNamed = (name: string, by: string) => name === by || (!names.includes(by) && name.startsWith(`${by}-`));
const unknown = wanted.find((by) => !names.some((name) => isNamed(name, by)));
if (unknown !== undefined) fail(`no row ${unknown}: use ${names.join(', ')}`);
const compared = options.columns.split(',');
const unknownColumn = compared.find((name) => name !== 'none' && !COLUMNS.includes(name as Column));
if (unknownColumn !== undefined) fail(`no column ${unknownColumn}: use none, or ${COLUMNS.slice(2).join(', ')}`);
if (!(Number(options.scale) > 0)) fail(`--scale must be a positive number, not ${options.scale}`);
if (options.save && (wanted.length > 0 || compared.length < COLUMNS.length)) fail('--save needs all rows and columns');

const lines: string[] = [];

async function measureGroup(group: Group, columns: readonly Column[], consul: ConsulServer): Promise<void> {
  const chosen = group.rows.filter(({ name }) => wanted.length === 0 || wanted.some((by) => isNamed(name, by)));
  if (chosen.length === 0) return;
  const processes = new Processes(consul);
  try {
    const subjects = new Map<Column, unknown>();
    const common = await group.prepare?.(processes);
    for (const column of columns) {
      const subject = await group.start(column, processes, common);
      if (subject !== undefined) subjects.set(column, subject);
    }
    for (const row of chosen) {
      const measured = new Map([...subjects].filter(([column]) => row.columns?.includes(column) ?? true));
      const results = await measure(row, measured, Number(options.scale), group.isFresh);
      const before = results.has('before') ? `, before ${formatCell(results.get('before'))}: ${formatRatio(results, 'before')}` : '';
      console.log(`${row.name}: ${formatCell(results.get('protogate'))}${before}`);
      lines.push(formatRow(row, results));
    }
  } finally {
    await processes.stop();
  }
}

const absent = new Map(availablePeers().map(({ kind, absent }) => [kind as Column, absent]));
const columns = COLUMNS.filter((column) => {
  if (column === 'protogate') return true;
  if (column === 'before') return options.against !== undefined;
  if (!compared.includes(column)) return false;
  if (absent.get(column) !== undefined) console.error(`${column} is not measured: ${absent.get(column)}`);
  return absent.get(column) === undefined;
});
const consul = await ConsulServer.start();
for (const group of GROUPS) {
  try {
    await measureGroup(group, columns, consul);
  } catch (error) {
    console.error(error);
    process.exitCode = 1;
  }
}
await consul.stop();
console.log(formatTable(lines));
if (options.save && process.exitCode === undefined) {
  const machine = `${cpus().length} cores (${cpus()[0]?.model.trim()})`;
  const caption = `Measured on ${new Date().toISOString().slice(0, 10)} with Node.js ${process.versions.node} on ${machine}, load average ${loadBefore}:`;
  writeFileSync(PAGE, pageWith(readFileSync(PAGE, 'utf8'), caption, lines));
}
process.exit();
