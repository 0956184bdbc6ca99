import type { Command } from 'commander';
import { ProtogateError } from '../common/errors.ts';
import { printable, writeJson } from '../common/output.ts';
import { findDoubts } from '../gateway/checks/doubts.ts';
import { loadSchemas } from '../gateway/checks/schemas.ts';
import {
  ConfigError,
  configShape,
  describeConfig,
  findExpiredCertificates,
  formatOrigin,
  formatProblem,
  type GatewayConfig,
  tlsSections,
} from '../gateway/config/index.ts';
import { loadConfig } from '../gateway/load-config.ts';
import type { Schemas } from '../gateway/schemas/schemas.ts';
import type { CliContext } from './context.ts';
import { EXIT, Exit } from './exit.ts';
import { type ConfigOptions, configFile, configSources, withConfigOptions } from './options.ts';
import { type TableColumns, tableFor, wideOption } from './table.ts';

/** `protogate config check|print|schema` */
export function addConfig(program: Command, context: CliContext): void {
  const config = program.command('config').description('check a configuration, print its effective values, or print its JSON Schema');
  addCheck(config, context);
  addPrint(config, context);
  addSchema(config, context);
}

function addCheck(config: Command, context: CliContext): void {
  withConfigOptions(config.command('check'))
    .description('report all problems of a configuration; exit code 2 if there are any')
    .addHelpText('after', '\nExample:\n  $ protogate config check -c gateway.yaml')
    .action(async (options: ConfigOptions) => {
      let checked: GatewayConfig;
      let schemas: Schemas;
      try {
        [checked, schemas] = await check(options, context);
      } catch (error) {
        if (!options.json || !(error instanceof ProtogateError && error.code === 'CONFIG_INVALID')) throw error;
        const problems = error instanceof ConfigError ? error.problems : [{ key: '', message: error.message }];
        writeJson(context.stdout, { valid: false, problems });
        throw new Exit(EXIT.usage);
      }
      const warnings = [...findDoubts(checked), ...schemas.doubts.map((doubt) => ({ key: 'schemas', ...doubt }))];
      if (options.json) writeJson(context.stdout, { valid: true, problems: [], ...(warnings.length > 0 && { warnings }) });
      else {
        for (const warning of warnings) context.stderr.write(`warning: ${printable(formatProblem(warning))}\n`);
        const note = checked.host === undefined ? '' : '. The module in `host` was not checked, because this would run its code';
        context.stdout.write(`${configFile(options) ?? 'the configuration'} is valid${note}\n`);
      }
    });
}

async function check(options: ConfigOptions, context: CliContext): Promise<readonly [GatewayConfig, Schemas]> {
  const { config, located } = await loadConfig(configSources(options, context));
  try {
    const expired = Array.from(tlsSections(config), ([key, section]) => findExpiredCertificates(key, section)).flat();
    if (expired.length > 0) throw new ConfigError(expired);
    return [config, loadSchemas(config)];
  } catch (error) {
    throw located(error);
  }
}

function addPrint(config: Command, context: CliContext): void {
  withConfigOptions(config.command('print'))
    .addOption(wideOption())
    .description('print all effective values and where they come from; secrets are masked')
    .addHelpText('after', '\nExample:\n  $ protogate config print -c gateway.yaml --set limits.inFlight=64')
    .action(async (options: ConfigOptions & TableColumns) => {
      const entries = describeConfig(await loadConfig(configSources(options, context)));
      if (options.json) return writeJson(context.stdout, entries);
      const rows = entries.map(({ key, value, origin }) => [key, Array.isArray(value) ? '[]' : String(value), formatOrigin(origin)]);
      context.stdout.write(tableFor(context, options, ['KEY', 'VALUE', 'FROM'], rows));
    });
}

function addSchema(config: Command, context: CliContext): void {
  config
    .command('schema')
    .description('print the JSON Schema of the configuration, for editors')
    .option('--json', 'print JSON (always on)')
    .addHelpText('after', '\nExample:\n  $ protogate config schema > gateway.schema.json')
    .action(() => writeJson(context.stdout, configShape()));
}
