import { once } from 'node:events';
import type { Command } from 'commander';
import { printable, printableJson } from '../common/output.ts';
import type { TappedCall } from '../gateway/telemetry/call-tap.ts';
import type { CliContext } from './context.ts';
import { readEvents } from './gateway-client.ts';
import { type ClientOptions, gatewayOf, withClientOptions } from './options.ts';
import { type Style, styleFor } from './style.ts';

interface TapOptions extends ClientOptions {
  readonly body?: true;
}

/** `protogate tap [SUBJECT|KIND]` */
export function addTap(program: Command, context: CliContext): void {
  withClientOptions(program.command('tap'))
    .description('print calls as they end, until Ctrl+C')
    .argument('[name]', 'a kind, or a NATS subject, such as the one of a route (default: all calls)')
    .option('--body', 'also print the first 1 KiB of each message')
    .addHelpText('after', `\nExamples:\n  $ protogate tap Person\n  $ protogate tap 'orders.>' --body`)
    .action(async (name: string | undefined, options: TapOptions) => {
      const { stdout, stderr, env, onStopSignal } = context;
      const stop = new AbortController();
      const removeListener = onStopSignal(() => stop.abort());
      const style = styleFor(stdout, env);
      const ask = { path: ['v1', 'tap', ...(name === undefined ? [] : [name])], ...(options.body && { query: { body: 1 } }) };
      try {
        for await (const { event, data } of readEvents(await gatewayOf(options, context), ask, stop.signal)) {
          if (event === 'open') stderr.write(`waiting for calls${name === undefined ? '' : ` of ${name}`}; Ctrl+C ends\n`);
          else if (event === 'lost') stderr.write(`${data} calls are missing here, because they could not be printed in time\n`);
          else if (!stdout.write(options.json ? `${printableJson(data)}\n` : describe(JSON.parse(data), style)))
            await once(stdout, 'drain', { signal: stop.signal }).catch(() => {});
        }
      } finally {
        removeListener();
      }
    });
}

function describe({ at, from, code, ms, subject, kind, identity, method, topic, actor, body }: TappedCall, style: Style): string {
  const time = new Date(at).toTimeString().slice(0, 8);
  const target = kind !== undefined ? `${kind}/${identity}.${method}` : (topic ?? actor ?? '');
  const result = style(code === 'OK' ? 'green' : 'red', code.padEnd(12));
  const names = subject === undefined ? printable(target) : `${printable(target)}  ${style('dim', printable(subject))}`;
  const line = `${time}  ${from.padEnd(6)}  ${result}  ${ms.toFixed(1).padStart(7)} ms  ${names}\n`;
  return body === undefined ? line : `${line}  ${printable(body)}\n`;
}
