import type { Command } from 'commander';
import { writeJson } from '../common/output.ts';
import { stderrLogger } from '../common/stderr-logger.ts';
import { pause, unlessAborted } from '../common/waiting.ts';
import type { CliContext } from './context.ts';
import { examplesFor } from './demo/examples.ts';
import { type DemoCluster, DemoSystem, offeredName } from './demo/system.ts';
import { styleFor } from './style.ts';

const CALL_INTERVAL_MS = 250;
const IDENTITIES = ['Ann', 'Bert', 'Carla', 'Dan', 'Eva', 'Finn', 'Gina'];

/** `protogate demo` */
export function addDemo(program: Command, context: CliContext): void {
  program
    .command('demo')
    .description('run small clusters and a gateway with a dashboard, until Ctrl+C')
    .option('--json', 'print JSON')
    .addHelpText('after', '\nExample:\n  $ protogate demo')
    .action(async ({ json }: { readonly json?: true }) => {
      const stopped = new AbortController();
      const removeListener = context.onStopSignal(() => stopped.abort());
      const system = new DemoSystem();
      try {
        await unlessAborted(run(system, context, stopped.signal, json === true), stopped.signal);
      } finally {
        await system.stop();
        removeListener();
        context.stderr.write('\nAll processes have stopped.\n');
      }
    });
}

async function run(system: DemoSystem, context: CliContext, stopped: AbortSignal, json: boolean): Promise<void> {
  const { stdout, stderr, env, start } = context;
  stderr.write('Starting the clusters, and a gateway that joins all of them …\n');
  await system.start(start, stderrLogger(stderr, 'error'), 8080);
  const dashboard = `http://${system.addresses.http}/`;
  const examples = examplesFor(system.addresses, env['PATH']);
  if (json) writeJson(stdout, { dashboard, missing: system.missing, commands: examples.flatMap(({ commands }) => commands) });
  else stdout.write(describe(system, dashboard, examples, styleFor(stdout, env)));
  await keepCalling(system.clusters, stopped);
}

function describe(
  { clusters, missing }: DemoSystem,
  dashboard: string,
  examples: ReturnType<typeof examplesFor>,
  style: ReturnType<typeof styleFor>,
): string {
  const lines = [
    ...missing.map((text) => `  ${text}`),
    '',
    `${style('bold', 'Dashboard:')}  ${style('blue', dashboard)}`,
    '',
    `Clusters: ${clusters.map(({ name, node }) => `${name} (${node})`).join(', ')}.`,
    `Their nodes call each other through the gateway, ${1000 / CALL_INTERVAL_MS} times per second.`,
    '',
    'Commands to try in another terminal, in this folder:',
    ...examples.flatMap(({ title, commands }) => [
      '',
      `  ${title}`,
      ...commands.map((command) => `    ${command.replaceAll('\n', '\n    ')}`),
    ]),
    '',
    'Ctrl+C ends the demo and all its processes.',
  ];
  return `${lines.join('\n')}\n`;
}

/** Lets the nodes call actors of the other clusters, so that the dashboard shows something. It also shows the calls that fail. */
async function keepCalling(clusters: readonly DemoCluster[], stopped: AbortSignal): Promise<void> {
  const pairs = clusters.flatMap((home) => clusters.filter((caller) => caller !== home).map((caller) => ({ caller, home })));
  for (let i = 0; !stopped.aborted; i++) {
    const { caller, home } = pairs[i % pairs.length]!;
    caller.sayHello(offeredName(home), IDENTITIES[i % IDENTITIES.length]!).catch(() => {});
    await pause(CALL_INTERVAL_MS, stopped);
  }
}
