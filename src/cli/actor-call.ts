import type { Command } from 'commander';
import { type GatewayRequest, identityHeader } from './gateway-client.ts';
import { type ClientOptions, collectHeader, membershipOption, timeoutOption, withClientOptions } from './options.ts';

/** Extra time for the gateway to report that the deadline passed, in ms. */
const GRACE_MS = 2_000;

/** Options of the commands that send messages to virtual actors. */
export interface CallOptions extends ClientOptions {
  readonly header: Readonly<Record<string, string>>;
  readonly resend: boolean;
}

export function withCallOptions(command: Command, id = 'identity, any text'): Command {
  return withClientOptions(command)
    .argument('<kind>')
    .argument('<id>', id)
    .argument('<method>', 'RPC of the service that defines the kind; - sends the message itself (requires a Grain-Type header)')
    .argument('[json]', 'the message; - reads it from stdin', '{}')
    .addOption(timeoutOption('deadline of the call (default: limits.requestTimeout of the gateway)'))
    .addOption(membershipOption())
    .option('--no-resend', 'at most once: the gateway does not send the call again if it may have arrived')
    .option('--header <name:value>', 'header for the actor, for example "X-Tenant: acme" (repeatable)', collectHeader, {});
}

/** The request that calls a method of an actor. */
export function callRequest(kind: string, identity: string, method: string, body: string, options: CallOptions): GatewayRequest {
  const { header, membership, timeout, resend } = options;
  const headers = {
    ...header,
    ...identityHeader(identity, header),
    ...(membership !== undefined && { 'grain-membership': membership }),
    ...(timeout !== undefined && { 'grain-timeout': `${timeout}ms` }),
    ...(!resend && { 'grain-resend': 'false' }),
  };
  const timeoutMs = timeout === undefined ? {} : { timeoutMs: timeout + GRACE_MS };
  return { method: 'POST', path: ['v1', 'grains', kind, identity, method], headers, body, ...timeoutMs };
}
