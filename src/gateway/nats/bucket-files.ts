import { toError } from '../../common/errors.ts';
import { limited } from '../../common/limited.ts';
import type { Logger } from '../../common/logger.ts';
import { onceAborted, pause } from '../../common/waiting.ts';
import { openBucket } from './client/bucket.ts';
import type { NatsConnection } from './client/connection.ts';
import { isDeleted } from './client/delete-marker.ts';
import type { Socket } from './client/socket.ts';

export interface BucketFilesOptions {
  readonly connection: NatsConnection;
  /** Name of the KV bucket. It must exist. */
  readonly bucket: string;
  /** Called with all files, first when they are loaded and then after changes. The next call waits for the promise. Must not throw or reject. */
  readonly onFiles: (files: ReadonlyMap<string, Uint8Array>) => void | Promise<void>;
  /** Called each time the bucket could not be read. It is read again later. */
  readonly onFailure: (reason: string) => void;
  readonly logger: Logger;
}

/** The content of the bucket is limited, because any client with access can write to it. Files above the limits are ignored. */
const MAX_FILES = 1000;
const MAX_BYTES = 16 * 1024 ** 2;
/**
 * How long to wait after a change before `onFiles` is called. Each further change restarts the wait, because several files are usually
 * written one after the other.
 */
const DEBOUNCE_MS = 200;
const RETRY_MS = 2000;
const TIMEOUT_MS = 5000;
const LOG_LIMIT = { intervalMs: 60_000 };

/** Watches a NATS KV bucket, whose keys and values are file names and contents. Continues after a reconnect. */
export class BucketFiles {
  readonly #options: BucketFilesOptions;
  readonly #stop = new AbortController();
  readonly #loop: Promise<void>;
  #debounce: NodeJS.Timeout | undefined;
  /**
   * When the pause after the last call of `onFiles` ends. It is as long as the call. Otherwise a client that changes a file of a large bucket
   * again and again could keep the gateway busy.
   */
  #pausedUntilMs = 0;
  #isBusy = false;
  /** Files that changed during a call of `onFiles`. */
  #changed: ReadonlyMap<string, Uint8Array> | undefined;

  /** Starts to watch. */
  constructor(options: BucketFilesOptions) {
    this.#options = options;
    this.#loop = this.#watchLoop();
  }

  async close(): Promise<void> {
    clearTimeout(this.#debounce);
    this.#stop.abort(new Error('closed'));
    await this.#loop;
  }

  async #watchLoop(): Promise<void> {
    const { connection, bucket } = this.#options;
    const { signal } = this.#stop;
    while (!signal.aborted) {
      try {
        await connection.ready(signal);
        if (connection.client !== undefined) await this.#watch(connection.client);
      } catch (thrown) {
        if (signal.aborted) return;
        const { message } = toError(thrown);
        this.#options.onFailure(`the bucket ${bucket} cannot be read: ${message}`);
        limited(this.#options.logger, `unreadable bucket ${bucket}`, message, LOG_LIMIT)?.warn(
          { bucket },
          `the bucket ${bucket} cannot be read: ${message}; retrying`,
        );
      }
      await pause(RETRY_MS, signal);
    }
  }

  /** Returns when the connection is lost or the bucket is deleted. */
  async #watch(socket: Socket): Promise<void> {
    const { connection, bucket } = this.#options;
    const opened = await openBucket(connection, bucket, TIMEOUT_MS);
    // Opening the bucket sends no request. The status request fails when the bucket does not exist.
    await opened.status();
    const files = new Map<string, Uint8Array>();
    let isLoaded = false;
    const entries = await opened.watch({
      initializedFn: () => {
        isLoaded = true;
        this.#onChange(files);
      },
    });
    const stop = () => entries.stop();
    onceAborted(this.#stop.signal, stop);
    if (this.#stop.signal.aborted) stop();
    void socket.closed().then(stop);
    for await (const entry of entries) {
      if (isDeleted(entry)) files.delete(entry.key);
      else this.#put(files, entry.key, entry.value);
      if (isLoaded) this.#onChange(files);
    }
    this.#stop.signal.removeEventListener('abort', stop);
  }

  #put(files: Map<string, Uint8Array>, key: string, value: Uint8Array): void {
    let bytes = value.length;
    for (const [other, { length }] of files) if (other !== key) bytes += length;
    if (bytes <= MAX_BYTES && (files.has(key) || files.size < MAX_FILES)) {
      files.set(key, value);
      return;
    }
    const { bucket } = this.#options;
    limited(this.#options.logger, 'full bucket', bucket, LOG_LIMIT)?.error(
      { bucket, key },
      `ignoring ${key}: the bucket ${bucket} exceeds ${MAX_FILES} files or ${MAX_BYTES} bytes`,
    );
  }

  #onChange(files: ReadonlyMap<string, Uint8Array>): void {
    clearTimeout(this.#debounce);
    this.#changed = files;
    if (this.#isBusy || this.#stop.signal.aborted) return;
    this.#debounce = setTimeout(() => void this.#report(files), Math.max(DEBOUNCE_MS, this.#pausedUntilMs - performance.now()));
  }

  async #report(files: ReadonlyMap<string, Uint8Array>): Promise<void> {
    this.#isBusy = true;
    this.#changed = undefined;
    const startedMs = performance.now();
    await this.#options.onFiles(new Map(files));
    const endedMs = performance.now();
    this.#pausedUntilMs = endedMs + (endedMs - startedMs);
    this.#isBusy = false;
    if (this.#changed !== undefined) this.#onChange(this.#changed);
  }
}
