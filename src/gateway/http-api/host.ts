import { isIP } from 'node:net';

/**
 * Whether a `Host` header names this gateway. The check protects against DNS rebinding: an attacker's domain can resolve to this address,
 * and the browser then treats the attacker's page as one of ours. The attacker's domain always contains a dot and is not an IP address, so
 * all other names are allowed.
 * @param names additional names in lower case; `*` allows every name
 */
export function isOwnHost(header: string, names: ReadonlySet<string>): boolean {
  const name = header
    .replace(/:\d*$/, '')
    .replace(/^\[(.*)\]$/, '$1')
    .replace(/\.$/, '')
    .toLowerCase();
  return !name.includes('.') || isIP(name) !== 0 || names.has(name) || names.has('*');
}
