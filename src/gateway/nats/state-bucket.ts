import { randomUUID } from 'node:crypto';
import { backoffMs } from '../../common/backoff.ts';
import type { Logger } from '../../common/logger.ts';
import { oncePerTurn } from '../../common/once-per-turn.ts';
import { errorFor } from '../../common/problem.ts';
import { pause } from '../../common/waiting.ts';
import { fnv1a32 } from '../../member/hashing/fnv1a.ts';
import { apiLevelOf, type BucketSettings, bucketConfig, bucketProblem, streamOfBucket } from './bucket-settings.ts';
import type { NatsConnection } from './client/connection.ts';
import { isDeleteMarker } from './client/delete-marker.ts';
import { jetstreamErrorCode, MESSAGE_NOT_FOUND, natsErrorCode, STREAM_NOT_FOUND, WRONG_LAST_SEQUENCE } from './client/errors.ts';
import { isStored, type JetStreamClient, type JetStreamManager, type StreamInfo } from './client/jetstream.ts';
import { createHeaders } from './client/message.ts';
import { createStream } from './replicas.ts';

/** The last message of a key. */
export interface Entry {
  /** Undefined for a delete marker. */
  readonly value: Uint8Array | undefined;
  readonly revision: number;
}

/** Contains a random id, which is lost together with the states. No state has a key without a dot. */
const ID_KEY = '_bucket';
/** Gets the empty writes that prove a majority. They are delete markers, so tools do not list the key. */
const CONFIRMATION_KEY = '_confirmed';
const DELETE = ['KV-Operation', 'DEL'] as const;
const EXPECTED = 'Nats-Expected-Last-Subject-Sequence';
/** Another write that depends on the key is in progress. It can be a confirmation, or fail, so this is not a conflict. */
const KEY_IS_BUSY = 10164;
/** Each change of the leader can use up one id. */
const MAX_ID_ROUNDS = 8;
/** "stream name already in use with a different configuration", "subjects overlap with an existing stream". */
const CREATED_CONCURRENTLY = new Set([10058, 10065]);

/** The bucket no longer has the data that it has confirmed. */
export class BucketLost extends Error {
  constructor(how: string) {
    super(`the bucket ${how}`);
  }
}

/**
 * The requests to a KV bucket with state. Each result rests on a reply of the bucket's stream. The KV client of the library accepts any reply,
 * and recreates a missing bucket. Methods reject with `BucketLost`, or with the errors of the library.
 */
export class StateBucket {
  /** Whether the bucket did not exist when it was first opened. */
  wasCreated = false;
  readonly #connection: NatsConnection;
  readonly #settings: BucketSettings;
  readonly #timeoutMs: number;
  readonly #logger: () => Logger;
  readonly #stream: string;
  /** Undefined until the bucket was opened. */
  #info: StreamInfo | undefined;
  #id: string | undefined;
  #highestRevision = 0;
  /** Permanent, because later writes would hide the loss. */
  #wentBack: BucketLost | undefined;

  constructor(connection: NatsConnection, settings: BucketSettings, timeoutMs: number, logger: () => Logger) {
    this.#connection = connection;
    this.#settings = settings;
    this.#timeoutMs = timeoutMs;
    this.#logger = logger;
    this.#stream = streamOfBucket(settings.bucket);
  }

  /**
   * Whether `holds` can be used. Servers know its header since 2.11. But a replica with 2.10 would drop the write and differ from its leader
   * afterwards, and clients see only the version of the leader. So this needs a leader with 2.12.
   */
  get hasConditions(): boolean {
    return this.#isReplicated && this.#info !== undefined && apiLevelOf(this.#info.config) >= 2;
  }

  /** Checks the settings and the id. Only the first opening creates the bucket. @throws ProtogateError CONFIG_INVALID */
  async open(): Promise<StreamInfo> {
    const known = this.#highestRevision;
    const info = await this.#findOrCreate();
    const problem = bucketProblem(info, this.#settings);
    if (problem !== undefined) throw errorFor('CONFIG_INVALID', problem);
    this.#info = info;
    if (this.#id === undefined && !this.#settings.ttlMs) this.#id = await this.#readOrWriteId();
    else await this.checkId();
    // With replicas, an outdated leader may have replied. Their next write shows such a loss.
    if (!this.#isReplicated) this.#expectAtLeast(known, info.state.last_seq);
    return info;
  }

  /** Resolves if this is still the bucket that was opened. Without this, a missing key proves nothing. With a TTL, the id would expire. */
  readonly checkId = oncePerTurn(async () => {
    if (this.#id !== undefined && (await this.#readId()) !== this.#id) throw new BucketLost('was purged or replaced');
  });

  /** Call it before `read`. A leader that is cut off from the other servers still replies to reads, but cannot complete a write. */
  readonly reachMajority = oncePerTurn(async () => {
    if (this.#isReplicated && (await this.#publish(CONFIRMATION_KEY, undefined, [DELETE])).duplicate)
      throw new Error('the bucket has dropped a write');
  });

  /** Asks the leader, never a replica (direct get). Undefined if the key has no message. */
  async read(key: string): Promise<Entry | undefined> {
    if (this.#wentBack !== undefined) throw this.#wentBack;
    const subject = this.#subjectOf(key);
    try {
      const stored = await (await this.#manager()).streams.getMessage(this.#stream, { last_by_subj: subject });
      const { data, header, seq } = stored;
      if (stored.subject !== subject || !(seq > 0)) throw new Error('the reply is not a message of the bucket');
      this.#highestRevision = Math.max(this.#highestRevision, seq);
      const isDeleted = header.has(DELETE[0]) || isDeleteMarker({ data, headers: header });
      return { value: isDeleted ? undefined : data, revision: seq };
    } catch (thrown) {
      if (jetstreamErrorCode(thrown) === MESSAGE_NOT_FOUND) return undefined;
      throw thrown;
    }
  }

  /** Stores a value or a delete marker. Returns its revision, or undefined if the key has another revision. 0 = it has no message. */
  async write(key: string, value: Uint8Array | undefined, revision: number): Promise<number | undefined> {
    const headers: Header[] = [[EXPECTED, String(revision)]];
    if (value === undefined) headers.push(DELETE);
    // With replicas, 2.9.20 and earlier compare the revision too early, and store all concurrent writes. They do store an id only once.
    // Later servers would also remember the id of a refused write.
    const needsId = revision > 0 && this.#hasOldReplicas;
    for (let round = 0; round < MAX_ID_ROUNDS; round++) {
      const id: Header[] = needsId ? [['Nats-Msg-Id', `${fnv1a32(key)} after ${revision} ${round}`]] : [];
      const ack = await this.#publishIf(key, value, [...headers, ...id]);
      if (!ack?.duplicate) return ack?.seq;
      // A concurrent write has a later revision. Otherwise an earlier leader has given this revision to an earlier state of the key.
      if (ack.seq > revision) return undefined;
    }
    throw new Error('the bucket takes each write for a duplicate');
  }

  /** Whether a majority agrees that the key has this revision. Needs `hasConditions`. */
  async holds(key: string, revision: number): Promise<boolean> {
    const headers = [[EXPECTED, String(revision)], [`${EXPECTED}-Subject`, this.#subjectOf(key)], DELETE] as const;
    return (await this.#publishIf(CONFIRMATION_KEY, undefined, headers))?.duplicate === false;
  }

  get #isReplicated(): boolean {
    return this.#info?.config.num_replicas !== 1;
  }

  /**
   * Replicas before 2.10, recognized by a setting that they lack. After refused writes, they can give one message different revisions. So a new
   * leader can repeat a revision.
   */
  get #hasOldReplicas(): boolean {
    return this.#isReplicated && this.#info?.config.compression === undefined;
  }

  #subjectOf(key: string): string {
    return `$KV.${this.#settings.bucket}.${key}`;
  }

  #manager(): Promise<JetStreamManager> {
    return this.#connection.jetstreamManager(this.#timeoutMs);
  }

  async #findOrCreate(mayCreate = true): Promise<StreamInfo> {
    const manager = await this.#manager();
    try {
      return await manager.streams.info(this.#stream);
    } catch (thrown) {
      if (natsErrorCode(thrown) === 'NO_RESPONDERS')
        throw new Error('JetStream is not enabled: start the server with `nats-server -js`', { cause: thrown });
      if (jetstreamErrorCode(thrown) !== STREAM_NOT_FOUND || !mayCreate) throw thrown;
    }
    if (this.#highestRevision > 0) throw new BucketLost('was deleted');
    const created = await createStream(manager, bucketConfig(this.#settings), this.#logger()).catch((thrown: unknown) => {
      if (!CREATED_CONCURRENTLY.has(jetstreamErrorCode(thrown) ?? 0)) throw thrown;
      return this.#findOrCreate(false).catch(() => Promise.reject(thrown));
    });
    this.wasCreated = true;
    return created;
  }

  async #readId(): Promise<string | undefined> {
    const value = (await this.read(ID_KEY))?.value;
    return value && Buffer.from(value).toString();
  }

  async #readOrWriteId(): Promise<string> {
    const entry = await this.read(ID_KEY);
    // JSON, because the watchers of a bucket parse its values.
    if (entry?.value === undefined) await this.write(ID_KEY, Buffer.from(JSON.stringify({ id: randomUUID() })), entry?.revision ?? 0);
    const id = await this.#readId();
    if (id === undefined) throw new Error(`the bucket has not kept the key ${ID_KEY}`);
    return id;
  }

  async #publishIf(key: string, value: Uint8Array | undefined, headers: readonly Header[]): Promise<Ack | undefined> {
    const deadlineMs = performance.now() + this.#timeoutMs;
    for (let failures = 0; ; failures++) {
      try {
        return await this.#publish(key, value, headers);
      } catch (thrown) {
        const code = jetstreamErrorCode(thrown);
        if (code === WRONG_LAST_SEQUENCE) return undefined;
        if (code !== KEY_IS_BUSY || performance.now() > deadlineMs) throw thrown;
      }
      await pause(backoffMs(failures, { firstMs: 2, maxMs: 100, random: Math.random }), undefined);
    }
  }

  async #publish(key: string, value: Uint8Array | undefined, headers: readonly Header[]): Promise<Ack> {
    if (this.#wentBack !== undefined) throw this.#wentBack;
    const known = this.#highestRevision;
    const jetstream: JetStreamClient = this.#connection.jetstream(this.#timeoutMs);
    // A bucket in another domain is reached through the prefix of that domain.
    const prefix = jetstream.apiPrefix === '$JS.API' ? '' : `${jetstream.apiPrefix}.`;
    const ack = await jetstream.publish(prefix + this.#subjectOf(key), value ?? new Uint8Array(), {
      headers: createHeaders(headers),
    });
    if (!isStored(ack) || ack.stream !== this.#stream) throw new Error('the reply is not an acknowledgement of the bucket');
    if (ack.duplicate) return ack;
    if (!this.#hasOldReplicas) this.#expectAtLeast(known + 1, ack.seq);
    this.#highestRevision = Math.max(this.#highestRevision, ack.seq);
    return { seq: ack.seq, duplicate: false };
  }

  #expectAtLeast(minimum: number, revision: number): void {
    if (revision >= minimum) return;
    this.#wentBack = new BucketLost(`went back to revision ${revision} after it had confirmed ${this.#highestRevision}`);
    throw this.#wentBack;
  }
}

/** For a duplicate, `seq` is the revision of the message that has the id. */
type Ack = { readonly seq: number; readonly duplicate: boolean };
type Header = readonly [name: string, value: string];
