import { NEW } from '../persistence.ts';
import type { StateKey } from '../state-key.ts';
import { digest, MAX_KEPT_BYTES, type Receipt } from './receipts.ts';
import { type Snapshot, Storage, type StorageOptions } from './storage.ts';

/** Each change writes the receipts beside the state again. Above one of these limits, they move to a page. */
const PAGE_RECEIPTS = 40;
const PAGE_BYTES = 32 * 1024;
/** Approximate memory of a receipt without its reply. */
const RECEIPT_BYTES = 200;
const MAX_PAGES = 250;
/** With a longer name, the escaped key of a page could exceed the limit of the stores. */
const MAX_NAME_BYTES = 300;

/** A key with older receipts. */
interface Page {
  readonly number: number;
  readonly version: string;
  /** When its last receipt expires. */
  readonly until: number;
}

/** A state in one key, with its newest receipts. */
export class StateStorage<S> extends Storage<S> {
  readonly #decode: (bytes: Uint8Array | undefined) => S;
  #version = NEW;
  #recent: readonly Receipt[] = [];
  #pages: readonly Page[] = [];

  /** @param decode gets undefined if no state is stored */
  constructor(options: StorageOptions, decode: (bytes: Uint8Array | undefined) => S) {
    super(options);
    this.#decode = decode;
  }

  /** Approximate memory of the stored state and its receipts. */
  get heldBytes(): number {
    const receipts = this.#recent.length + this.#pages.length * PAGE_RECEIPTS;
    return (this.stored?.bytes?.length ?? 0) + sizeOf(this.#recent) + receipts * RECEIPT_BYTES;
  }

  snapshotOf(bytes: Uint8Array | undefined): Snapshot<S> {
    // A codec can return views into the bytes, and the program can change them.
    return { value: this.#decode(bytes && new Uint8Array(bytes)), bytes };
  }

  override checkpoint({ bytes }: Snapshot<S>): string | undefined {
    if (bytes === undefined) return '-';
    return bytes.length > MAX_KEPT_BYTES ? undefined : Buffer.from(bytes).toString('base64');
  }

  override async restore(checkpoint: string): Promise<Snapshot<S>> {
    return this.snapshotOf(checkpoint === '-' ? undefined : Buffer.from(checkpoint, 'base64'));
  }

  override async tidy(): Promise<void> {
    const { now } = this.receipts;
    const isObsolete = this.#version !== NEW && this.stored?.bytes === undefined && this.#recent.every(({ until }) => until <= now);
    if (isObsolete || this.#pages.some(({ until }) => until <= now)) await this.write([], []);
  }

  protected override get guard() {
    return { key: this.key, version: this.#version };
  }

  protected override async read(signal: AbortSignal | undefined): Promise<Snapshot<S>> {
    const record = await this.loadRecord(this.key, signal);
    const { version = NEW, time, values = [], receipts = [], pages: numbers = [] } = record ?? {};
    if (time !== undefined) this.receipts.continueFrom(time);
    const records = await Promise.all(numbers.map((number) => this.loadRecord(this.#keyOf(number), signal)));
    // A page can have expired: in a store with a TTL, or for another activation.
    this.#pages = numbers.flatMap((number, index) => {
      const page = records[index];
      this.receipts.add(page?.receipts ?? [], this.#keyOf(number));
      return page === undefined ? [] : pageOf(number, page.version, page.receipts);
    });
    this.receipts.add(receipts, this.key);
    this.#recent = receipts;
    this.#version = version;
    return this.snapshotOf(values[0]);
  }

  protected override async write(changes: readonly Snapshot<S>[], added: readonly Receipt[], isTight = false): Promise<void> {
    const { now } = this.receipts;
    const { bytes } = changes.at(-1) ?? this.stored!;
    let pages = this.#pages.filter(({ until }) => until > now);
    let older = this.#recent.filter(({ id, until }) => until > now && !added.some((receipt) => receipt.id === id));
    if (older.length >= (isTight ? 1 : PAGE_RECEIPTS) || sizeOf(older) > PAGE_BYTES) {
      pages = [...pages, await this.#savePage()].slice(-MAX_PAGES);
      older = [];
    }
    const receipts = [...older, ...added];
    if (bytes === undefined && receipts.length + pages.length === 0) await this.#delete();
    else {
      const record = { values: bytes === undefined ? [] : [bytes], receipts, pages: pages.map(({ number }) => number) };
      this.#version = await this.saveRecord(this.key, record, this.#version);
    }
    const dropped = this.#pages.filter((page) => !pages.includes(page));
    this.#recent = receipts;
    this.#pages = pages;
    // A page that remains is overwritten later.
    await Promise.allSettled(dropped.map(({ number, version }) => this.store.delete(this.#keyOf(number), version)));
  }

  async #delete(): Promise<void> {
    this.lastWriteBytes = 0;
    // Another activation can have stored a state since this one has found none.
    if (this.#version === NEW) await this.confirm();
    else await this.store.delete(this.key, this.#version);
    this.#version = NEW;
  }

  /**
   * Copies the receipts of the stored record to a key that this record does not name. An outdated activation must not overwrite a page of the
   * current one, so it is confirmed after the version of the page was read. Two activations with the same record write the same receipts.
   */
  async #savePage(): Promise<Page> {
    const used = new Set(this.#pages.map(({ number }) => number));
    let number = 0;
    while (used.has(number)) number++;
    const key = this.#keyOf(number);
    const earlier = await this.store.load(key);
    await this.confirm();
    return pageOf(number, await this.saveRecord(key, { values: [], receipts: this.#recent }, earlier?.version ?? NEW), this.#recent);
  }

  #keyOf(page: number): StateKey {
    const { kind, identity } = this.key;
    return {
      kind: `${kind}/$receipts`,
      identity: `${Buffer.byteLength(kind + identity) > MAX_NAME_BYTES ? digest(identity) : identity}/${page}`,
    };
  }
}

function pageOf(number: number, version: string, receipts: readonly Receipt[]): Page {
  return { number, version, until: Math.max(...receipts.map(({ until }) => until)) };
}

function sizeOf(receipts: readonly Receipt[]): number {
  return receipts.reduce((sum, { reply, progress }) => sum + (reply?.base64.length ?? 0) + (progress?.checkpoint.length ?? 0), 0);
}
