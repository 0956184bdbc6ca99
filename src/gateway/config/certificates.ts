import type { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { isDue, type PemFiles } from '../../common/certificate.ts';
import { type Limit, limited } from '../../common/limited.ts';
import type { Logger } from '../../common/logger.ts';
import {
  ConfigError,
  type ConfigProblem,
  decisiveCertificate,
  findExpiredCertificates,
  type GatewayConfig,
  readTlsFiles,
  type TlsSection,
  tlsSections,
} from './index.ts';

/** A `tls` section with the content of its files instead of their paths. */
export type LoadedTls<T extends TlsSection> = Omit<T, keyof PemFiles> & PemFiles;

/** How often to read the files. File system events do not work for some mounted folders. */
const POLL_INTERVAL_MS = 60_000;
const DAY_MS = 24 * 60 * 60_000;
/** How long before the end of a certificate to log warnings. Less for certificates that are renewed each day. */
const WARNING_MS = 14 * DAY_MS;

/**
 * The certificates and keys of all `tls` sections. Renewed files replace the previous ones. If they are invalid, for example because only one
 * of two files has been written yet, the previous ones stay in use.
 */
export class Certificates {
  readonly #sections: ReadonlyMap<string, TlsSection>;
  readonly #loaded = new Map<TlsSection, PemFiles>();
  readonly #certificates = new Map<string, X509Certificate>();
  readonly #logger: Logger;
  readonly #timer: NodeJS.Timeout;

  /** @throws ConfigError (CONFIG_INVALID) if a file is invalid */
  constructor(config: GatewayConfig, logger: Logger) {
    this.#sections = tlsSections(config);
    this.#logger = logger;
    for (const [key, section] of this.#sections) {
      const problems = this.#load(key, section);
      if (problems.length > 0) throw new ConfigError(problems);
    }
    this.#warn();
    this.#timer = setInterval(() => this.#poll(), POLL_INTERVAL_MS).unref();
  }

  /** Returns a function for new connections. It returns the same object until the files of the section have changed. */
  of<T extends TlsSection>(section: T): () => LoadedTls<T> {
    return () => this.#loaded.get(section) as LoadedTls<T>;
  }

  /** When the certificates in use expire, in ms since 1970, by path. */
  get expiries(): ReadonlyMap<string, number> {
    return new Map(Array.from(this.#certificates, ([path, { validTo }]) => [path, Date.parse(validTo)]));
  }

  close(): void {
    clearInterval(this.#timer);
  }

  /**
   * Uses the files of a section if they are valid. An expired certificate must not stop the gateway, because the other clusters do not need it.
   * But it never replaces a valid one.
   */
  #load(key: string, section: TlsSection): readonly ConfigProblem[] {
    const { files, problems } = readTlsFiles(key, section);
    if (problems.length > 0) return problems;
    const expired = findExpiredCertificates(key, section, files);
    const used = this.#loaded.get(section);
    if (expired.length > 0 && used !== undefined && findExpiredCertificates(key, section, used).length === 0) return expired;
    this.#loaded.set(section, { ...section, ...files } as PemFiles);
    for (const name of ['ca', 'cert'] as const) {
      const [path, pem] = [section[name], files[name]];
      if (path !== undefined && pem !== undefined) this.#certificates.set(path, decisiveCertificate(name, pem));
    }
    return [];
  }

  #poll(): void {
    for (const [key, section] of this.#sections) {
      if (isUnchanged(section, this.#loaded.get(section))) continue;
      const problems = this.#load(key, section);
      if (problems.length === 0) this.#logger.info({ key }, 'new connections use the renewed certificates');
      for (const { message } of problems)
        limited(this.#logger, 'certificate refused', message, daily())?.error(
          { key },
          `changed certificates are refused, the previous ones stay in use: ${message}`,
        );
    }
    this.#warn();
  }

  #warn(): void {
    for (const [certificate, { validFrom, validTo }] of this.#certificates) {
      const expiryMs = Date.parse(validTo);
      if (!isDue(Date.parse(validFrom), expiryMs, WARNING_MS)) continue;
      const remainingMs = expiryMs - Date.now();
      const text = `the certificate ${certificate} ${remainingMs > 0 ? 'expires' : 'expired'} on ${new Date(expiryMs).toISOString()}: renew it`;
      limited(this.#logger, 'certificate expiry', text, daily())?.[remainingMs > 0 ? 'warn' : 'error']({ certificate }, text);
    }
  }
}

function isUnchanged({ ca, cert, key }: TlsSection, files: PemFiles = {}): boolean {
  const isSame = (path: string | undefined, pem: Buffer | undefined) =>
    path === undefined || pem === undefined || readFileSync(path).equals(pem);
  try {
    return isSame(ca, files.ca) && isSame(cert, files.cert) && isSame(key, files.key);
  } catch {
    return false;
  }
}

function daily(): Limit {
  return { intervalMs: DAY_MS, nowMs: Date.now() };
}
