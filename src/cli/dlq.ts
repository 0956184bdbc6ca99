import type { Command } from 'commander';
import { isApiErrorCode } from '../common/errors.ts';
import { printable, writeJson } from '../common/output.ts';
import { formatSize } from '../common/units.ts';
import type { DeadLetter, DeadLetterStream, DeadLetterSummary } from '../gateway/api/dead-letters.ts';
import type { CliContext } from './context.ts';
import { EXIT, Exit, printError, ReturnedError, UsageError } from './exit.ts';
import { askGateway, type GatewayRequest } from './gateway-client.ts';
import { readJson } from './json-argument.ts';
import { type ClientOptions, gatewayOf, timeoutOption, wholeNumber, withClientOptions } from './options.ts';
import { isWide, type TableColumns, tableFor, wideOption } from './table.ts';

const PAGE = 100;
const REASON = ['--reason <text>', 'all current messages with this error code, or with this text in their reason'] as const;

interface DlqOptions extends ClientOptions, TableColumns {
  readonly all?: true;
  readonly reason?: string;
  readonly after?: number;
  readonly limit?: number;
  readonly body?: string;
}

/** `protogate dlq ls|show|replay|purge` */
export function addDlq(program: Command, context: CliContext): void {
  const dlq = program.command('dlq').description('list, show, replay or remove stream messages that could not be handled');
  addLs(dlq, context);
  addShow(dlq, context);
  addReplay(dlq, context);
  addPurge(dlq, context);
}

function addLs(dlq: Command, context: CliContext): void {
  withDlqOptions(dlq.command('ls'))
    .description('list the dead-letter streams, or the messages of one stream')
    .argument('[stream]', 'dead-letter stream')
    .option('--after <sequence>', 'start after this message', wholeNumber)
    .option('--limit <count>', 'maximum number of messages', wholeNumber, PAGE)
    .option('--reason <text>', 'only messages with this error code, or with this text in their reason')
    .addOption(wideOption())
    .addHelpText('after', '\nExamples:\n  $ protogate dlq ls\n  $ protogate dlq ls ORDERS_DLQ --json')
    .action(async (stream: string | undefined, options: DlqOptions) => {
      const gateway = await clientOf(options, context);
      const listed = stream === undefined ? await gateway.streams() : await firstLetters(gateway, stream, options);
      if (options.json) writeJson(context.stdout, listed);
      else if (stream === undefined) context.stdout.write(streamTable(listed as readonly DeadLetterStream[], options, context));
      else context.stdout.write(letterTable(listed as readonly DeadLetterSummary[], options, context));
    });
}

function addShow(dlq: Command, context: CliContext): void {
  withDlqOptions(dlq.command('show'))
    .description('print one message with its headers, error and body')
    .argument('<stream>', 'dead-letter stream')
    .argument('<sequence>', 'number shown by dlq ls', wholeNumber)
    .addHelpText('after', '\nExample:\n  $ protogate dlq show ORDERS_DLQ 17')
    .action(async (stream: string, sequence: number, options: DlqOptions) => {
      const letter = await (await clientOf(options, context)).read(stream, sequence);
      if (options.json) writeJson(context.stdout, letter);
      else context.stdout.write(describe(letter));
    });
}

function addReplay(dlq: Command, context: CliContext): void {
  withDlqOptions(dlq.command('replay'))
    .description('publish messages to their original stream again and remove them here (at least once)')
    .argument('<stream>', 'dead-letter stream')
    .argument('[sequences...]', 'numbers shown by dlq ls', wholeNumbers)
    .option('--all', 'all current messages')
    .option(...REASON)
    .option('--body <json>', 'replace the body of the message; - reads it from stdin')
    .addHelpText(
      'after',
      `\nExamples:\n  $ protogate dlq replay ORDERS_DLQ 17 18\n  $ protogate dlq replay ORDERS_DLQ --all\n  $ protogate dlq replay ORDERS_DLQ --reason TIMEOUT\n  $ protogate dlq replay ORDERS_DLQ 17 --body '{"name":"Ann"}'`,
    )
    .action(async (stream: string, sequences: readonly number[] = [], options: DlqOptions) => {
      if (options.body !== undefined && sequences.length !== 1) throw new UsageError('--body needs the sequence number of one message');
      const body = options.body === undefined ? undefined : await readJson(options.body, context);
      const gateway = await clientOf(options, context);
      let [replayed, kept] = [0, 0];
      for await (const sequence of chosen(gateway, stream, sequences, options)) {
        try {
          await gateway.replay(stream, sequence, body);
          replayed++;
        } catch (error) {
          // One message that cannot be replayed must not stop the others.
          if (sequences.length > 0 || !(error instanceof ReturnedError) || !['BAD_REQUEST', 'TOO_LARGE'].includes(error.code)) throw error;
          printError(error, context, options.json === true);
          kept++;
        }
      }
      say(context, options, { replayed, ...(kept > 0 && { kept }) });
      if (kept > 0) throw new Exit(EXIT.failed);
    });
}

function addPurge(dlq: Command, context: CliContext): void {
  withDlqOptions(dlq.command('purge'))
    .description('remove messages permanently')
    .argument('<stream>', 'dead-letter stream')
    .argument('[sequences...]', 'numbers shown by dlq ls', wholeNumbers)
    .option('--all', 'all messages')
    .option(...REASON)
    .addHelpText('after', '\nExamples:\n  $ protogate dlq purge ORDERS_DLQ 17\n  $ protogate dlq purge ORDERS_DLQ --all')
    .action(async (stream: string, sequences: readonly number[], options: DlqOptions) => {
      checkChoice(sequences, options);
      const gateway = await clientOf(options, context);
      if (options.all) return say(context, options, await gateway.purge(stream));
      let purged = 0;
      for await (const sequence of chosen(gateway, stream, sequences, options)) {
        await gateway.remove(stream, sequence);
        purged++;
      }
      say(context, options, { purged });
    });
}

function withDlqOptions(command: Command): Command {
  return withClientOptions(command).addOption(timeoutOption('maximum wait for each response of the gateway').default(10_000, '10s'));
}

type Client = Awaited<ReturnType<typeof clientOf>>;

/** A client for `/v1/dlq` of the HTTP API. */
async function clientOf(options: DlqOptions, context: CliContext) {
  const address = await gatewayOf(options, context);
  const ask = async <T>(path: readonly (string | number)[], request: Partial<GatewayRequest> = {}): Promise<T> => {
    const text = await askGateway(address, { path: ['v1', 'dlq', ...path.map(String)], timeoutMs: options.timeout!, ...request });
    return JSON.parse(text) as T;
  };
  return {
    streams: () => ask<readonly DeadLetterStream[]>([]),
    list: (stream: string, after: number, limit: number) => ask<readonly DeadLetterSummary[]>([stream], { query: { after, limit } }),
    read: (stream: string, sequence: number) => ask<DeadLetter>([stream, sequence]),
    replay: (stream: string, sequence: number, body: string | undefined) =>
      ask([stream, sequence, 'replay'], { method: 'POST', ...(body !== undefined && { body }) }),
    remove: (stream: string, sequence: number) => ask([stream, sequence], { method: 'DELETE' }),
    purge: (stream: string) => ask<{ readonly purged: number }>([stream], { method: 'DELETE' }),
  };
}

/**
 * Returns the given dead letters. With --all or --reason, returns the dead letters that exist now. If a replayed message fails again, its new dead
 * letter has a higher number and is not included.
 */
async function* chosen(gateway: Client, stream: string, sequences: readonly number[], options: DlqOptions): AsyncIterable<number> {
  checkChoice(sequences, options);
  yield* sequences;
  if (sequences.length === 0) for await (const { sequence } of currentLetters(gateway, stream, options)) yield sequence;
}

async function firstLetters(gateway: Client, stream: string, options: DlqOptions): Promise<readonly DeadLetterSummary[]> {
  if (options.reason === undefined) return gateway.list(stream, options.after ?? 0, options.limit!);
  const letters: DeadLetterSummary[] = [];
  for await (const letter of currentLetters(gateway, stream, options)) if (letters.push(letter) >= options.limit!) break;
  return letters;
}

async function* currentLetters(gateway: Client, stream: string, options: DlqOptions): AsyncIterable<DeadLetterSummary> {
  const last = (await gateway.streams()).find((known) => known.stream === stream)?.lastSequence ?? 0;
  for (let after = options.after ?? 0; ; ) {
    const page = await gateway.list(stream, after, PAGE);
    const due = page.filter(({ sequence }) => sequence <= last);
    yield* due.filter((letter) => hasReason(letter, options.reason));
    if (due.length < PAGE) return;
    after = due.at(-1)!.sequence;
  }
}

/** A code selects only by code, because the text of another error can contain it. */
function hasReason({ code, reason }: DeadLetterSummary, text = ''): boolean {
  return isApiErrorCode(text.toUpperCase()) ? code === text.toUpperCase() : reason.includes(text);
}

function checkChoice(sequences: readonly number[], { all, reason }: DlqOptions): void {
  if ([sequences.length, all, reason].filter(Boolean).length === 1) return;
  throw new UsageError('give the sequence numbers of the messages, or --all, or --reason');
}

function say({ stdout }: CliContext, { json }: DlqOptions, outcome: Readonly<Record<string, number>>): void {
  if (json) writeJson(stdout, outcome);
  else for (const [verb, count] of Object.entries(outcome)) stdout.write(`${verb} ${count}\n`);
}

function streamTable(streams: readonly DeadLetterStream[], options: DlqOptions, context: CliContext): string {
  const rows = streams.map(({ stream, sources, messages, bytes }) => [stream, sources.join(', '), String(messages), formatSize(bytes)]);
  return tableFor(context, options, ['STREAM', 'OF', 'MESSAGES', 'BYTES'], rows);
}

function letterTable(letters: readonly DeadLetterSummary[], options: DlqOptions, context: CliContext): string {
  if (!isWide(context, options)) {
    const rows = letters.map(({ sequence, code, outcome, subject, reason }) => [String(sequence), code, outcome, subject, reason]);
    return tableFor(context, options, ['SEQUENCE', 'CODE', 'OUTCOME', 'SUBJECT', 'REASON'], rows);
  }
  const rows = letters.map(({ sequence, time, code, outcome, attempts, subject, id, reason }) => [
    ...[String(sequence), time, code, outcome, String(attempts), subject, id],
    reason,
  ]);
  return tableFor(context, options, ['SEQUENCE', 'TIME', 'CODE', 'OUTCOME', 'ATTEMPTS', 'SUBJECT', 'ID', 'REASON'], rows);
}

function describe({ headers, body, bytes: _bytes, ...facts }: DeadLetter): string {
  const lines = Object.entries(facts).map(([name, value]) => `${name}: ${printable(String(value))}`);
  for (const [name, values] of Object.entries(headers))
    for (const value of values) lines.push(`header ${printable(name)}: ${printable(value)}`);
  const text = printableBody(Buffer.from(body, 'base64'));
  return `${lines.join('\n')}\n\n${text}\n`;
}

/** Text unchanged, other bodies in base64. */
function printableBody(body: Buffer): string {
  const text = body.toString();
  return Buffer.from(text).equals(body) ? text.split('\n').map(printable).join('\n') : body.toString('base64');
}

function wholeNumbers(text: string, earlier: readonly number[] | undefined): readonly number[] {
  return [...(earlier ?? []), wholeNumber(text)];
}
