import { resolve } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { type Command, Option } from 'commander';
import { ProtogateError, toError } from '../common/errors.ts';
import type { Logger } from '../common/logger.ts';
import { LOG_FORMATS, LOG_LEVELS, type LogFormat, type LogLevel, stderrLogger } from '../common/stderr-logger.ts';
import { formatDuration } from '../common/units.ts';
import { pause, whenAborted } from '../common/waiting.ts';
import { partsOf } from '../gateway/api/readiness.ts';
import type { LoadedConfig } from '../gateway/config/index.ts';
import type { GatewayAddresses, RunningGateway } from '../gateway/contract.ts';
import { loadConfig } from '../gateway/load-config.ts';
import type { CliContext } from './context.ts';
import { EXIT, Exit, type ExitCode } from './exit.ts';
import { type ConfigOptions, configFile, configSources, withConfigOptions } from './options.ts';

/**
 * If the drain took too long, the gateway has this time to leave the clusters. The time is limited, because the cause of the delay (such as
 * a hanging Consul) may still exist.
 */
const CLOSING_MS = 5000;
/** Interval of the check whether all parts are ready, in ms. */
const POLL_MS = 500;
/** Signals within this time count as one, in ms. Programs such as `timeout` signal the process and then its process group. */
const ONE_SIGNAL_MS = 100;

interface UpOptions extends ConfigOptions {
  readonly logLevel: LogLevel;
  readonly logFormat?: LogFormat;
}

/** `protogate up` */
export function addUp(program: Command, context: CliContext): void {
  withConfigOptions(program.command('up'))
    .description('run the gateway. SIGTERM or SIGINT drains it and leaves the clusters, a second signal exits immediately')
    .addOption(new Option('--log-level <level>', 'minimum log level').choices(LOG_LEVELS).default('info'))
    .addOption(
      new Option('--log-format <format>', 'format of the log on stderr (default: text on a terminal, else json)').choices(LOG_FORMATS),
    )
    .addHelpText('after', '\nExample:\n  $ protogate up -c gateway.yaml --log-level debug')
    .action(async (options: UpOptions) => {
      const loaded = await loadConfig(configSources(options, context));
      const logger = stderrLogger(context.stderr, options.logLevel, options.logFormat);
      const file = configFile(options);
      if (file !== options.config) logger.info({}, `the configuration is ${resolve(file!)}`);
      throw new Exit(await runGateway(loaded, logger, context, options.json === true));
    });
}

async function runGateway(loaded: LoadedConfig, logger: Logger, context: CliContext, json: boolean): Promise<ExitCode> {
  const stop = new AbortController();
  const force = new AbortController();
  let firstSignalMs = 0;
  // A closed terminal can send several SIGHUP, so SIGHUP never counts as the second signal.
  const removeListener = context.onStopSignal((signal) => {
    if (!stop.signal.aborted) {
      firstSignalMs = performance.now();
      stop.abort();
    } else if (signal !== 'SIGHUP' && performance.now() - firstSignalMs > ONE_SIGNAL_MS) force.abort();
  });
  // The module in `host` can forget to await a promise. The other actors and calls must not end because of this.
  const onRejection = (reason: unknown) => logger.error({ err: toError(reason) }, 'nobody handles the error of a promise: await it');
  process.on('unhandledRejection', onRejection);
  try {
    return await Promise.race([
      untilStopped(loaded, logger, context, stop.signal, json),
      whenAborted(force.signal).then(() => {
        logger.warn({}, 'received a second signal: exiting without leaving the clusters');
        return EXIT.failed;
      }),
    ]);
  } finally {
    removeListener();
    process.off('unhandledRejection', onRejection);
  }
}

async function untilStopped(
  { config, located, originOf }: LoadedConfig,
  logger: Logger,
  context: CliContext,
  stop: AbortSignal,
  json: boolean,
): Promise<ExitCode> {
  let gateway: RunningGateway;
  try {
    gateway = await context.start(config, { logger, signal: stop, originOf });
  } catch (thrown) {
    if (stop.aborted) return EXIT.done;
    const error = toError(located(thrown));
    const code = error instanceof ProtogateError ? error.code : undefined;
    // If a port is taken, the message says everything. Other errors can have a cause with a stack.
    logger.error(code === 'UNREACHABLE' ? { code } : { err: error }, `cannot start: ${error.message}`);
    return code === 'CONFIG_INVALID' ? EXIT.usage : EXIT.failed;
  }
  await untilComplete(gateway, context, stop);
  if (!stop.aborted) announce(gateway.addresses, config.http?.tls === undefined ? 'http' : 'https', context, json);
  await whenAborted(stop);
  return drain(gateway, config.limits.drainTimeout, logger);
}

/** Waits until every part is ready. Prints what is missing each time it changes. */
async function untilComplete(gateway: RunningGateway, { stderr }: CliContext, stop: AbortSignal): Promise<void> {
  for (let printed = ''; !stop.aborted; ) {
    const missing = partsOf(gateway.status()).filter(([, { ready }]) => !ready);
    if (missing.length === 0) return;
    const text = missing.map(([name, { detail }]) => `${name}: ${detail}`).join('; ');
    // Some reasons contain a time.
    const withoutTimes = text.replace(/\d+/g, '');
    if (withoutTimes !== printed) stderr.write(`running, but not complete: ${text}\n`);
    printed = withoutTimes;
    await pause(POLL_MS, stop);
  }
}

function announce(
  { memberships, nats, http }: GatewayAddresses,
  scheme: 'http' | 'https',
  { stdout, stderr }: CliContext,
  json: boolean,
): void {
  const parts = Object.entries(memberships).map(([name, address]) => `${name}=${address}`);
  if (nats !== undefined) parts.push(`nats=${nats}`);
  if (http !== undefined) parts.push(`http=${scheme}://${http}`);
  stderr.write(`ready ${parts.join(' ')}\n`);
  if (json) stdout.write(`${JSON.stringify({ ready: true, memberships, nats, http })}\n`);
}

async function drain(gateway: RunningGateway, limitMs: number, logger: Logger): Promise<ExitCode> {
  logger.info({}, 'draining');
  const limit = new AbortController();
  const outcome = await Promise.race([
    gateway.drain().then(
      () => 'drained' as const,
      (error: unknown) => toError(error),
    ),
    setTimeout(limitMs, 'late' as const, { signal: limit.signal }),
  ]);
  limit.abort();
  if (outcome === 'late') logger.warn({}, `drain did not finish within ${formatDuration(limitMs)} (limits.drainTimeout): closing`);
  else if (outcome !== 'drained') logger.error({ err: outcome }, 'drain failed: closing');
  await Promise.race([gateway.close(), setTimeout(CLOSING_MS)]);
  logger.info({}, 'stopped');
  return outcome === 'drained' ? EXIT.done : EXIT.failed;
}
