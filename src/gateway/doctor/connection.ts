/** The other side of a failed connection: Consul, NATS or a member. */
export interface Server {
  readonly name: string;
  /** What to do if nobody listens at its address. */
  readonly start: string;
  /** Configuration key of its `tls` section. */
  readonly tls: string;
  /** Its setting that can limit the number of connections. */
  readonly maxConnections?: string;
}

/**
 * What to do after a connection has failed.
 * @param cause the error of Node.js or of a package, or that of a time limit
 */
export function remedyFor(cause: NodeJS.ErrnoException | undefined, { name, start, tls, maxConnections }: Server): string {
  const failure = cause?.message ?? '';
  if (/\balert\b/i.test(failure)) return `correct ${tls}.cert: ${name} does not trust the CA that has signed it`;
  if (/certificate has expired|altnames/i.test(failure)) return `give ${name} a new certificate, for the address at which it is called`;
  if (/certificate|\bissuer\b/i.test(failure))
    return `another CA has signed the certificate of ${name}, perhaps an earlier CA with the same name: renew this certificate, or add its CA to the file in ${tls}.ca`;
  if (/\b(tls|ssl|EPROTO)\b/i.test(failure)) return `correct ${tls}: only one side uses TLS`;
  if (/ECONNRESET|EPIPE|socket hang up|DISCONNECT/.test(failure))
    return `${name} runs, but closes the connection: see its log${maxConnections ? `, and increase ${maxConnections} if other programs on this machine have many connections` : ''}`;
  if (cause?.name === 'TimeoutError' || cause?.code === 'ETIMEDOUT' || /TIMEDOUT|TIMEOUT/.test(failure))
    return `find out whether ${name} is frozen or overloaded, or whether a firewall drops the packets`;
  return start;
}
