import { protectHttp } from '../config/access-rule.ts';
import { formatHostPort } from '../config/index.ts';
import { isLoopback } from './address.ts';
import type { Check, Finding, Subject } from './check.ts';

export const httpChecks: readonly Check[] = [
  { code: 'PG601', group: 'http', title: 'strangers cannot use the HTTP API', run: examineHttp },
];

function examineHttp({ config }: Subject): readonly Finding[] {
  const { http, access } = config;
  if (http === undefined || isLoopback(http.listen.host)) return [];
  const address = formatHostPort(http.listen);
  if (access.length === 0)
    return [
      {
        status: 'warning',
        title: `every program that can reach ${address} can call every actor`,
        detail: 'the configuration contains no access rules',
        remedy: protectHttp(config),
      },
    ];
  // Rules without a token need no protection, and a proxy in front of the gateway can have the certificate.
  if (http.tls !== undefined || !access.some(({ door, token }) => door === 'http' && token !== undefined)) return [];
  return [{ status: 'info', title: `tokens for ${address} are sent without encryption, unless a proxy adds it`, remedy: 'set http.tls' }];
}
