import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Command, Option } from 'commander';
import { ProtogateError, toError } from '../common/errors.ts';
import { writeJson } from '../common/output.ts';
import { within } from '../common/waiting.ts';
import { ConfigError, describeConfig, type LoadedConfig } from '../gateway/config/index.ts';
import type { CheckResult, DoctorReport, Subject } from '../gateway/doctor/check.ts';
import { loadConfig } from '../gateway/load-config.ts';
import type { CliContext } from './context.ts';
import { formatReport } from './doctor-text.ts';
import { EXIT, Exit, exitCodeOf, UsageError } from './exit.ts';
import { askGateway } from './gateway-client.ts';
import {
  type ClientOptions,
  type ConfigOptions,
  configSources,
  durationOption,
  gatewayOf,
  withAddressOptions,
  withConfigOptions,
} from './options.ts';
import { styleFor } from './style.ts';
import { tableFor } from './table.ts';

interface DoctorOptions extends Omit<ClientOptions, 'json'>, ConfigOptions {
  readonly short?: true;
  readonly only?: readonly string[];
  readonly skip?: readonly string[];
  readonly list?: true;
  /** In ms. */
  readonly wait: number;
  readonly failOn: 'warning' | 'error';
  readonly save?: string;
  readonly load?: string;
  readonly probe?: string;
}

/** Time limit for the response of a gateway, in ms. */
const GATEWAY_MS = 10_000;
/** Pause between two runs with `--wait`, in ms. */
const PAUSE_MS = 1000;
/** How long leaving the clusters may take, in ms. The process then exits anyway. */
const CLOSING_MS = 1000;

/** `protogate doctor` */
export function addDoctor(program: Command, context: CliContext): void {
  withConfigOptions(withAddressOptions(program.command('doctor')))
    .description('find out why a gateway or its clusters do not work. With -c, it checks a configuration, otherwise a running gateway')
    .option('--short', 'print only problems')
    .option('--only <codes...>', 'only these checks, such as PG201 (repeatable)')
    .option('--skip <codes...>', 'not these checks (repeatable)')
    .option('--list', 'list all checks')
    .addOption(
      durationOption('--wait <duration>', 'repeat the checks until they find no problem, at most for this time').default(0, 'one run'),
    )
    .addOption(new Option('--fail-on <level>', 'which problems cause exit code 1').choices(['warning', 'error']).default('error'))
    .option('--save <file>', 'write the report and the configuration to a file; secrets are masked')
    .option('--load <file>', 'print a report that --save has written')
    .option('--probe <kind/id>', 'also activate this virtual actor; requires -c')
    .addHelpText('after', '\nExamples:\n  $ protogate doctor -c gateway.yaml\n  $ protogate doctor --short --fail-on warning')
    .action(async (options: DoctorOptions) => {
      if (options.list) return list(options, context);
      const isSelected = await selection(options);
      const fails = ({ status }: CheckResult) => status === 'error' || status === options.failOn;
      const report = await repeat(
        () => examine(options, context, isSelected),
        ({ checks }) => !checks.some(fails),
        options.wait,
      );
      if (options.save !== undefined) writeFileSync(options.save, `${JSON.stringify(report, null, 2)}\n`);
      if (options.json) writeJson(context.stdout, report);
      else context.stdout.write(formatReport(report, { short: options.short === true, ...terminalOf(context) }));
      if (report.checks.some(fails)) throw new Exit(EXIT.failed);
    });
}

/** Repeats the checks until they find no problem, at most for `waitMs`. Also waits for a gateway that has not started yet. */
async function repeat(run: () => Promise<DoctorReport>, isFine: (report: DoctorReport) => boolean, waitMs: number): Promise<DoctorReport> {
  const deadline = performance.now() + waitMs;
  const isOver = () => performance.now() + PAUSE_MS >= deadline;
  for (;;) {
    try {
      const report = await run();
      if (isFine(report) || isOver()) return report;
    } catch (error) {
      if (exitCodeOf(error) !== EXIT.unreachable || isOver()) throw error;
    }
    await sleep(PAUSE_MS);
  }
}

async function list({ json }: DoctorOptions, context: CliContext): Promise<void> {
  const { CHECKS } = await import('../gateway/doctor/doctor.ts');
  const checks = CHECKS.map(({ code, group, title }) => ({ code, group, title }));
  if (json) writeJson(context.stdout, checks);
  else context.stdout.write(tableFor(context, {}, ['CODE', 'GROUP', 'FINE IF'], checks.map(Object.values)));
}

type Selection = (check: { readonly code: string }) => boolean;

/** @throws UsageError if a code does not exist */
async function selection({ only, skip = [] }: DoctorOptions): Promise<Selection> {
  const named = [...(only ?? []), ...skip];
  if (named.length === 0) return () => true;
  const { CHECKS } = await import('../gateway/doctor/doctor.ts');
  const unknown = named.find((code) => !CHECKS.some((check) => check.code === code));
  if (unknown !== undefined) throw new UsageError(`unknown check ${unknown}: protogate doctor --list prints all codes`);
  return ({ code }) => (only?.includes(code) ?? true) && !skip.includes(code);
}

async function examine(options: DoctorOptions, context: CliContext, isSelected: Selection): Promise<DoctorReport> {
  const report = await collect(options, context, isSelected);
  const checks = report.checks.filter(isSelected);
  return { ...report, ok: checks.every(({ status }) => status !== 'error'), checks };
}

function collect(options: DoctorOptions, context: CliContext, isSelected: Selection): Promise<DoctorReport> {
  if (options.load !== undefined) return Promise.resolve(readReport(options.load));
  if (options.config !== undefined || options.set.length > 0) return examineConfig(options, context, isSelected);
  if (options.probe !== undefined)
    throw new UsageError('--probe requires -c. To activate an actor through a running gateway: `protogate where`');
  return askRunningGateway(options, context);
}

function readReport(file: string): DoctorReport {
  try {
    const report: DoctorReport = JSON.parse(readFileSync(file, 'utf8'));
    if (!Array.isArray(report.checks)) throw new Error('it has no checks');
    return report;
  } catch (thrown) {
    throw new UsageError(`${file} is not a report of protogate doctor --save: ${toError(thrown).message}`);
  }
}

async function askRunningGateway(options: DoctorOptions, context: CliContext): Promise<DoctorReport> {
  try {
    return JSON.parse(await askGateway(await gatewayOf(options, context), { path: ['v1', 'doctor'], timeoutMs: GATEWAY_MS }));
  } catch (thrown) {
    if (!(thrown instanceof ProtogateError) || thrown.code !== 'UNREACHABLE' || !existsSync('gateway.yaml')) throw thrown;
    const hint = 'To check ./gateway.yaml before the start: `protogate doctor -c gateway.yaml`';
    throw new ProtogateError('UNREACHABLE', `${thrown.message}. ${hint}`, { cause: thrown });
  }
}

async function examineConfig(options: DoctorOptions, context: CliContext, isSelected: Selection): Promise<DoctorReport> {
  const [{ CHECKS, examine: runChecks }, { openSubject }, { configReport }] = await Promise.all([
    import('../gateway/doctor/doctor.ts'),
    import('../gateway/doctor/subject.ts'),
    import('../gateway/doctor/config.ts'),
  ]);
  let loaded: LoadedConfig | undefined;
  try {
    loaded = await loadConfig(configSources(options, context));
    const { subject, close } = await openSubject(loaded.config, { probe: probeOf(options) });
    const report = await runChecks(subject, CHECKS.filter(isSelected));
    await within(close(), CLOSING_MS);
    return options.save === undefined ? report : { ...report, config: describeConfig(loaded) };
  } catch (thrown) {
    const error = loaded?.located(thrown) ?? thrown;
    if (error instanceof ConfigError) return configReport(error);
    throw error;
  }
}

function probeOf({ probe }: DoctorOptions): Subject['probe'] {
  const [, kind, identity] = /^([^/]+)\/(.+)$/s.exec(probe ?? '') ?? [];
  if (kind !== undefined && identity !== undefined) return { kind, identity };
  if (probe !== undefined) throw new UsageError('--probe: write KIND/ID, such as Person/Roger');
  return undefined;
}

function terminalOf({ stdout, env }: CliContext) {
  const locale = env['LC_ALL'] || env['LC_CTYPE'] || env['LANG'] || '';
  return { unicode: /utf-?8/i.test(locale), style: styleFor(stdout, env) };
}
