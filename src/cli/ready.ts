import type { Command } from 'commander';
import { writeJson } from '../common/output.ts';
import { outagesOf, partsOf, type ReadinessReport } from '../gateway/api/readiness.ts';
import type { CliContext } from './context.ts';
import { EXIT, Exit } from './exit.ts';
import { askGateway } from './gateway-client.ts';
import { type ClientOptions, gatewayOf, timeoutOption, withClientOptions } from './options.ts';
import { type TableColumns, tableFor, wideOption } from './table.ts';

interface ReadyOptions extends ClientOptions, TableColumns {
  readonly all?: boolean;
}

/** `protogate ready` */
export function addReady(program: Command, context: CliContext): void {
  withClientOptions(program.command('ready'))
    .description('check whether the gateway can handle calls; the exit code is 0 or 1')
    .option('--all', 'require that every part is ready, and every kind, store, program and stream')
    .addOption(wideOption())
    .addOption(timeoutOption('maximum wait for the gateway').default(10_000, '10s'))
    .addHelpText('after', '\nExample:\n  $ protogate ready && echo ready')
    .action(async (options: ReadyOptions) => {
      const text = await askGateway(await gatewayOf(options, context), {
        path: ['readyz'],
        timeoutMs: options.timeout!,
        expectedStatus: 503,
      });
      const report: ReadinessReport = JSON.parse(text);
      if (options.json) writeJson(context.stdout, report);
      else {
        const parts = rows(report);
        const styles = parts.map(([, ready]) => (ready === 'yes' ? undefined : 'red'));
        context.stdout.write(tableFor(context, options, ['PART', 'READY', 'DETAIL'], parts, styles));
      }
      const isReady = report.ready && (!options.all || rows(report).every(([, ready]) => ready === 'yes'));
      if (!isReady) throw new Exit(EXIT.failed);
    });
}

function rows(report: ReadinessReport): string[][] {
  const parts = partsOf(report).map(([name, { ready, detail }]) => [name, ready ? 'yes' : 'no', detail]);
  const outages = outagesOf(report).map(({ type, name, detail }) => [`${type} ${name}`, 'no', detail]);
  return [['gateway', report.ready ? 'yes' : 'no', report.draining ? 'draining' : ''], ...parts, ...outages];
}
