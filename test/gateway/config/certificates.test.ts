import assert from 'node:assert/strict';
import { copyFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it, mock } from 'node:test';
import { Registry } from 'prom-client';
import { Certificates } from '../../../src/gateway/config/certificates.ts';
import type { GatewayConfig } from '../../../src/gateway/config/index.ts';
import { watchCertificates } from '../../../src/gateway/metrics.ts';
import { makeCertificate, noOpenssl, pemOf } from '../../certificate.ts';
import { MemoryLogger } from '../../member/actor/support.ts';

const DAY_MS = 24 * 60 * 60_000;

describe('certificates', { skip: noOpenssl }, () => {
  const folder = mkdtempSync(join(tmpdir(), 'protogate-certificates-'));
  after(() => rmSync(folder, { recursive: true }));
  mock.timers.enable({ apis: ['setInterval'] });
  after(() => mock.timers.reset());

  const [first, second] = [makeCertificate(folder, 'first', 60), makeCertificate(folder, 'second', 90)];
  const tls = { cert: join(folder, 'tls.crt'), key: join(folder, 'tls.key') };
  /** Copies files as a program that renews certificates does. */
  const write = (name: 'cert' | 'key', from: typeof first) => copyFileSync(from[name], tls[name]);
  const writeBoth = (from: typeof first) => {
    write('cert', from);
    write('key', from);
  };
  const start = (from = first) => {
    writeBoth(from);
    const logger = new MemoryLogger();
    const certificates = new Certificates({ memberships: [], http: { tls } } as unknown as GatewayConfig, logger);
    return { certificates, current: certificates.of(tls), logger, poll: () => mock.timers.tick(60_000) };
  };

  it('are replaced when both files are renewed; until then the previous ones stay in use', () => {
    const { certificates, current, logger, poll } = start();
    const before = current();
    poll();
    assert.equal(current(), before);
    write('cert', second);
    poll();
    assert.equal(current(), before);
    assert.match(logger.lines.at(-1)?.message ?? '', /refused, the previous ones stay in use: .*tls\.key is not the PEM key of .*tls\.crt/);
    write('key', second);
    poll();
    assert.deepEqual(current(), pemOf(second));
    certificates.close();
  });

  it('can be expired, but then never replace valid ones', () => {
    const [expired, other] = [makeCertificate(folder, 'expired', -1), makeCertificate(folder, 'other', -1)];
    const { certificates, current, poll } = start(expired);
    assert.deepEqual(current(), pemOf(expired));
    for (const [next, used] of [
      [other, other],
      [second, second],
      [expired, second],
    ] as const) {
      writeBoth(next);
      poll();
      assert.deepEqual(current(), pemOf(used));
    }
    certificates.close();
  });

  it('are reported each day, from 14 days before they expire', async (t) => {
    const { certificates, logger, poll } = start();
    const [expiryMs = 0] = certificates.expiries.values();
    const linesAt = (ms: number) => {
      t.mock.method(Date, 'now', () => expiryMs + ms);
      poll();
      poll();
      return logger.lines.splice(0).map(({ level, message }) => `${level}: ${message}`);
    };
    const date = new Date(expiryMs).toISOString();
    assert.deepEqual(linesAt(-15 * DAY_MS), []);
    for (const days of [13, 12])
      assert.deepEqual(linesAt(-days * DAY_MS), [`warn: the certificate ${tls.cert} expires on ${date}: renew it`]);
    assert.deepEqual(linesAt(1), [`error: the certificate ${tls.cert} expired on ${date}: renew it`]);
    const registry = new Registry();
    watchCertificates(registry, certificates);
    const sample = `protogate_certificate_expiry_timestamp_seconds{certificate="${tls.cert}"} ${expiryMs / 1000}\n`;
    assert.ok((await registry.metrics()).includes(sample));
    certificates.close();
  });
});
