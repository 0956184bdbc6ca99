import type { Command } from 'commander';
import { printable, shellWord, writeJson } from '../common/output.ts';
import type { KindDescription } from '../gateway/api/cluster-client.ts';
import type { CliContext } from './context.ts';
import { askGateway, type GatewayAddress } from './gateway-client.ts';
import { offersOf } from './kinds.ts';
import { type ClientOptions, gatewayOf, timeoutOption, withClientOptions } from './options.ts';
import { styleFor } from './style.ts';

/** `protogate describe KIND` */
export function addDescribe(program: Command, context: CliContext): void {
  withClientOptions(program.command('describe'))
    .description('print the methods of a kind and how to call them')
    .argument('<kind>', 'full or short name')
    .addOption(timeoutOption('maximum wait for the gateway').default(10_000, '10s'))
    .addHelpText('after', '\nExample:\n  $ protogate describe Person')
    .action(async (kind: string, options: ClientOptions) => {
      const gateway = await gatewayOf(options, context);
      const text = await askGateway(gateway, { path: ['v1', 'kinds', kind], timeoutMs: options.timeout! });
      const found: readonly KindDescription[] = JSON.parse(text);
      if (options.json) return writeJson(context.stdout, found);
      const style = styleFor(context.stdout, context.env);
      const isAmbiguous = (name: string) => found.filter((other) => other.kind === name).length > 1;
      const described = found.map((info) => {
        const [title, ...facts] = factsOf(info);
        const methods = info.methods.flatMap(({ name, input, output, example }) => [
          '',
          style('bold', printable(`${name}: ${input} → ${output}`)),
          ...callsOf(info, name, JSON.stringify(example), gateway, options.url !== undefined, isAmbiguous(info.kind), context.command),
        ]);
        if (methods.length === 0)
          methods.push(
            '',
            'No service describes this kind. Call a plain actor with the method - and the header Grain-Type.',
            `For a kind with generated code, \`${context.command} doctor\` says what is missing.`,
          );
        return `${[style('bold', title!), ...facts, ...methods].join('\n')}\n`;
      });
      context.stdout.write(described.join('\n'));
    });
}

function factsOf(info: KindDescription): string[] {
  const { kind, membership, service, members, outage } = info;
  const facts = { membership, service, members: members.join(', '), 'offered in': offersOf(info), outage };
  return [kind, ...Object.entries(facts).flatMap(([name, value]) => (value ? `  ${name}: ${value}` : []))].map(printable);
}

/** Commands to copy. They are not wrapped. */
function callsOf(
  { kind, membership, subject }: KindDescription,
  method: string,
  body: string,
  { url, token }: GatewayAddress,
  isOtherUrl: boolean,
  isAmbiguous: boolean,
  command: string,
): string[] {
  // Without the password that the URL can contain.
  const base = (url.origin + url.pathname).replace(/\/$/, '');
  const path = ['v1', 'grains', kind, 'ID', method].map(encodeURIComponent).join('/');
  const choice = `Grain-Membership: ${membership}`;
  const cli = ['call', kind, 'ID', method, body, ...(isOtherUrl ? ['--url', base] : [])];
  const nats = ['nats', 'request', `${subject}.ID.${method}`, body, ...(isAmbiguous ? ['-H', choice] : [])];
  const curl = ['curl', `${base}/${path}`, '-H', 'Content-Type: application/json', '-d', body, ...(isAmbiguous ? ['-H', choice] : [])];
  if (isAmbiguous) cli.push('--membership', membership);
  // The shell inserts the token, so that it is not printed.
  const authorization = token === undefined ? '' : ' -H "Authorization: Bearer $PROTOGATE_TOKEN"';
  return [`${command} ${shell(cli)}`, ...(subject === undefined ? [] : [shell(nats)]), shell(curl) + authorization].map(
    (line) => `  ${line}`,
  );
}

function shell(words: readonly string[]): string {
  return words.map(shellWord).join(' ');
}
