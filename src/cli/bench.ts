import { once } from 'node:events';
import { Agent as HttpAgent } from 'node:http';
import { Agent as HttpsAgent } from 'node:https';
import { createHistogram } from 'node:perf_hooks';
import type { Writable } from 'node:stream';
import type { Command } from 'commander';
import { ProtogateError } from '../common/errors.ts';
import { writeJson } from '../common/output.ts';
import { unlessAborted } from '../common/waiting.ts';
import { type CallOptions, callRequest, withCallOptions } from './actor-call.ts';
import type { CliContext } from './context.ts';
import { EXIT, Exit } from './exit.ts';
import { askGateway } from './gateway-client.ts';
import { readJson } from './json-argument.ts';
import { durationOption, gatewayOf, positiveNumber } from './options.ts';
import { tableFor } from './table.ts';

const PROGRESS_MS = 500;

interface BenchOptions extends CallOptions {
  readonly concurrency: number;
  readonly duration: number;
  readonly identities: number;
}

/** `protogate bench KIND ID-PREFIX METHOD [JSON]` */
export function addBench(program: Command, context: CliContext): void {
  withCallOptions(program.command('bench'), 'prefix of the identities: x for the actors x0, x1, …')
    .description('call virtual actors again and again, and print the rate and the latency; activates the actors')
    .option('--concurrency <count>', 'number of calls at the same time', positiveNumber, 16)
    .addOption(durationOption('--duration <duration>', 'Ctrl+C ends it earlier').default(10_000, '10s'))
    .option('--identities <count>', 'number of actors', positiveNumber, 100)
    .addHelpText('after', `\nExample:\n  $ protogate bench Person test- SayHello '{"name":"Ann"}' --concurrency 64`)
    .action(async (kind: string, prefix: string, method: string, json: string, options: BenchOptions) => {
      const { stdout, stderr, onStopSignal } = context;
      const body = await readJson(json, context);
      const gateway = await gatewayOf(options, context);
      const agent = new (gateway.url.protocol === 'https:' ? HttpsAgent : HttpAgent)({ keepAlive: true });
      const call = (i: number) =>
        askGateway({ ...gateway, agent }, callRequest(kind, `${prefix}${i % options.identities}`, method, body, options));
      const stop = new AbortController();
      const removeListener = onStopSignal(() => stop.abort());
      try {
        stderr.write(`calling ${kind}/${prefix}0 to ${prefix}${options.identities - 1}, which activates these actors\n`);
        // If the arguments are wrong, this reports it. Otherwise thousands of calls would fail.
        await unlessAborted(call(0), stop.signal);
        const result = new BenchResult();
        const work = async () => {
          for (let i = result.next(); !stop.signal.aborted; i = result.next()) {
            const startedMs = performance.now();
            const code = await call(i).then(() => 'OK', codeOf);
            if (!stop.signal.aborted) result.add(code, performance.now() - startedMs);
          }
        };
        const timer = setTimeout(() => stop.abort(), options.duration);
        const endProgress = showProgress(stderr, result);
        for (let i = 0; i < options.concurrency; i++) void work();
        if (!stop.signal.aborted) await once(stop.signal, 'abort');
        clearTimeout(timer);
        endProgress();
        const summary = result.summary();
        if (options.json) writeJson(stdout, summary);
        else stdout.write(describe(summary, context));
        const failures = Object.values(summary.failed).reduce((sum, count) => sum + count, 0);
        if (failures > 0 && failures === summary.calls) throw new Exit(EXIT.failed);
      } finally {
        removeListener();
        agent.destroy();
      }
    });
}

class BenchResult {
  readonly #startedMs = performance.now();
  /** In µs. */
  readonly #latency = createHistogram();
  readonly #failed: Record<string, number> = {};
  #calls = 0;

  /** The number of the next call. */
  next(): number {
    return this.#calls++;
  }

  add(code: string, ms: number): void {
    this.#latency.record(Math.max(1, Math.round(ms * 1000)));
    if (code !== 'OK') this.#failed[code] = (this.#failed[code] ?? 0) + 1;
  }

  summary() {
    const seconds = (performance.now() - this.#startedMs) / 1000;
    const { count: calls, max } = this.#latency;
    const percentile = (percent: number) => (calls === 0 ? 0 : this.#latency.percentile(percent) / 1000);
    const latencyMs = { p50: percentile(50), p90: percentile(90), p99: percentile(99), max: calls === 0 ? 0 : max / 1000 };
    return { calls, failed: this.#failed, seconds, perSecond: calls / seconds, latencyMs };
  }
}

type Summary = ReturnType<BenchResult['summary']>;

function describe({ calls, failed, perSecond, latencyMs }: Summary, context: CliContext): string {
  const failures = Object.entries(failed).map(([code, count]) => `${count} ${code}`);
  const times = Object.values(latencyMs).map((ms) => `${ms.toFixed(1)} ms`);
  return tableFor(
    context,
    {},
    ['CALLS', 'PER SECOND', 'P50', 'P90', 'P99', 'MAX', 'FAILED'],
    [[String(calls), perSecond.toFixed(0), ...times, failures.join(', ') || '0']],
  );
}

/** Shows the current rate, if the stream is a terminal. The returned function removes it. */
function showProgress(stream: Writable & { isTTY?: boolean }, result: BenchResult): () => void {
  if (!stream.isTTY) return () => {};
  const timer = setInterval(() => {
    const { calls, seconds, perSecond } = result.summary();
    stream.write(`\r\u001b[K${seconds.toFixed(0)} s  ${calls} calls  ${perSecond.toFixed(0)} per second`);
  }, PROGRESS_MS);
  return () => {
    clearInterval(timer);
    stream.write('\r\u001b[K');
  };
}

function codeOf(error: unknown): string {
  return error instanceof ProtogateError ? error.code : 'INTERNAL';
}
