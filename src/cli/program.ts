import { Command, CommanderError } from 'commander';
import { toError } from '../common/errors.ts';
import { VERSION } from '../common/version.ts';
import { withCommandName } from './command-name.ts';
import type { CliContext } from './context.ts';
import { EXIT, Exit, type ExitCode, exitCodeOf, printError, UsageError } from './exit.ts';
import { refuseSecondValues } from './options.ts';
import { terminalWidth } from './table.ts';

/** In the order of the help text. Each command loads its module on first use, so that `--version` stays fast. */
const COMMANDS = {
  init: async () => (await import('./init.ts')).addInit,
  up: async () => (await import('./up.ts')).addUp,
  demo: async () => (await import('./demo.ts')).addDemo,
  ready: async () => (await import('./ready.ts')).addReady,
  doctor: async () => (await import('./doctor.ts')).addDoctor,
  members: async () => (await import('./members.ts')).addMembers,
  kinds: async () => (await import('./kinds.ts')).addKinds,
  describe: async () => (await import('./describe.ts')).addDescribe,
  where: async () => (await import('./where.ts')).addWhere,
  call: async () => (await import('./call.ts')).addCall,
  tell: async () => (await import('./tell.ts')).addTell,
  tap: async () => (await import('./tap.ts')).addTap,
  bench: async () => (await import('./bench.ts')).addBench,
  config: async () => (await import('./config.ts')).addConfig,
  gen: async () => (await import('./gen.ts')).addGen,
  conformance: async () => (await import('./conformance.ts')).addConformance,
  dlq: async () => (await import('./dlq.ts')).addDlq,
  completion: async () => (await import('./completion.ts')).addCompletion,
  complete: async () => (await import('./completion.ts')).addComplete,
};

/** Runs a command line (without `node` and the script name). Resolves with the exit code. Never rejects. */
export async function runCli(args: readonly string[], context: CliContext): Promise<ExitCode> {
  // Read before parsing, so that errors of the command line are JSON as well. After `--`, the text `--json` is a normal argument.
  const json = args.slice(0, args.indexOf('--') >>> 0).includes('--json');
  const program = new Command('protogate')
    .description('Joins Proto.Actor clusters and lets NATS and HTTP clients call their virtual actors')
    .version(VERSION)
    .exitOverride()
    .configureOutput({
      writeOut: (text) => context.stdout.write(withCommandName(text, context.command)),
      writeErr: (text) => context.stderr.write(text),
      outputError: (text, write) => {
        // The value of an unknown option can be secret, for example in `--token=…` or `-H"Authorization: …"`.
        const shown = text.replace(/(unknown option '(?:--[^'=]+|-[^-])).*'/s, "$1'");
        if (json) printError(new UsageError(shown.trim().replace(/^error: /, '')), context, json);
        else write(shown);
      },
      getOutHelpWidth: () => terminalWidth(context.stdout) ?? 80,
      getOutHasColors: () => false,
      getErrHasColors: () => false,
    })
    // With `[options]` for each command, 80 columns have no room for the descriptions, and commander does not wrap them.
    .configureHelp({ subcommandTerm: (command) => `${command.name()} ${command.usage().replace('[options]', '').trim()}`.trim() })
    .addHelpText('after', '\nExit codes: 0 success, 1 failure, 2 wrong usage or configuration,\n3 gateway unreachable, 4 timeout');
  for (const add of await Promise.all(wantedCommands(args).map((load) => load()))) add(program, context);
  refuseSecondValues(program);
  try {
    await program.parseAsync(args, { from: 'user' });
    return EXIT.done;
  } catch (error) {
    if (error instanceof Exit) return error.code;
    if (error instanceof CommanderError) return error.exitCode === 0 ? EXIT.done : EXIT.usage;
    printError(toError(error), context, json, ['call', 'tell'].includes(program.args[0] ?? ''));
    return exitCodeOf(error);
  }
}

/** The commands named in the arguments. All commands when none is named, because the help or an error lists them. */
function wantedCommands(args: readonly string[]) {
  const named = Object.entries(COMMANDS).filter(([name]) => args.includes(name));
  // `complete` suggests commands and their options.
  if (named.length > 0 && args[0] !== 'complete') return named.map(([, load]) => load);
  return args.includes('--version') || args.includes('-V') ? [] : Object.values(COMMANDS);
}
