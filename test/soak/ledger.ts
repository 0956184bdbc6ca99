import { silentLogger } from '../../src/common/logger.ts';
import { storedValues } from '../../src/index.ts';
import { NatsConnection, NatsStore } from '../../src/nats.ts';

export interface Ledger {
  /** The highest number so far. Numbers start at 1. */
  readonly last: number;
  /** Count of numbers that were received again. */
  readonly repeated: number;
  /** Count of numbers that were received before their predecessor. */
  readonly early: number;
}

export const BUCKET = 'ledgers';
export const ledgerCodec = {
  encode: (ledger: Ledger) => Buffer.from(JSON.stringify(ledger)),
  decode: (bytes: Uint8Array) => JSON.parse(Buffer.from(bytes).toString()) as Ledger,
};

export async function openStore(url: string): Promise<{ store: NatsStore; connection: NatsConnection }> {
  const connection = new NatsConnection({ url, name: 'ledgers', logger: silentLogger, maxBackoffMs: 500 });
  return { store: await NatsStore.open({ connection, bucket: BUCKET, timeoutMs: 5000 }), connection };
}

/** Rejects if the actor has stored nothing. */
export async function readLedger(store: NatsStore, key: number): Promise<Ledger> {
  const stored = await store.load({ kind: 'Ledger', identity: String(key) });
  if (stored === undefined) throw new Error(`the ledger ${key} is not stored`);
  return ledgerCodec.decode(storedValues(stored.state)[0]!);
}
