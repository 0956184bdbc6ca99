import { statSync } from 'node:fs';
import { ProtogateError, toError } from '../../common/errors.ts';
import { limited } from '../../common/limited.ts';
import { Listeners } from '../../common/listeners.ts';
import type { Logger } from '../../common/logger.ts';
import type { Problem } from '../../common/problem.ts';
import { deferred, unlessAborted } from '../../common/waiting.ts';
import type { PartStatus } from '../api/readiness.ts';
import type { ConfigProblem, GatewayConfig } from '../config/index.ts';
import { compileBucket } from './compile-bucket.ts';
import { listFolder, type SchemaBucket } from './schema-files.ts';
import { lostKinds, SchemaHistory } from './schema-history.ts';
import { Schemas } from './schemas.ts';

export interface LiveSchemasOptions {
  readonly config: Pick<GatewayConfig, 'schemas' | 'schemaImports' | 'nats'>;
  /** Returns the first schemas. Blocking. @throws ConfigError (CONFIG_INVALID) */
  readonly load: () => Schemas;
  /** Compares changed schemas with the configuration. A removal that causes a conflict is refused. Other conflicts are logged. */
  readonly findConflicts: (schemas: Schemas) => readonly ConfigProblem[];
  /** Whether a member may host a kind with exactly this name. Its service must stay. @default no kind is hosted */
  readonly isHosted?: (kind: string) => boolean;
  readonly logger: Logger;
  /** How often to check the files for changes. File system events do not work for some mounted folders. @default 2000 */
  readonly pollIntervalMs?: number;
  /** Compiles the files of the bucket. @default compileBucket */
  readonly compile?: typeof compileBucket;
  /** When to compile the files of the bucket again after an error that can be temporary. @default 60000 */
  readonly retryMs?: number;
}

const POLL_INTERVAL_MS = 2000;
const RETRY_MS = 60_000;
/** Maximum log lines about changes in 10 s. Any client that can write to the bucket causes them. */
const LOG_LIMIT = { maxLines: 10 };
/** Maximum number of incompatible changes in an error. */
const MAX_LISTED = 5;

/**
 * The current schemas, from the files of the configuration and from a NATS KV bucket. They are compiled again after each change. If that
 * fails, or if the change is not compatible, the previous schemas stay in use: see `refusal`.
 */
export class LiveSchemas {
  readonly #options: LiveSchemasOptions;
  readonly #listeners = new Listeners();
  readonly #timer: NodeJS.Timeout;
  readonly #history = new SchemaHistory();
  #current: Schemas;
  /** Fingerprint of the files that were compiled last, with or without success. */
  #compiled: string;
  /** Fingerprint of the files at the last poll. */
  #lastPolled: string;
  /** Undefined until the bucket was read. */
  #bucket: SchemaBucket | undefined;
  /** Why `#current` does not contain the latest files. */
  #problem: string | undefined;
  #refusal: Problem | undefined;
  #isComplete = false;
  readonly #completed = deferred();
  readonly #failure = deferred();
  /** Resolves when the bucket could not be read, or changed files were refused. */
  readonly failure = this.#failure.promise;
  #counts = { taken: 0, refused: 0 };
  readonly #stop = new AbortController();
  /** The current compilation with the files of the bucket. */
  #compiling: Promise<void> = Promise.resolve();
  /** The compilation after the current one. */
  #nextCompiling: Promise<void> | undefined;
  #retry: NodeJS.Timeout | undefined;

  /**
   * Blocking: compiles the files.
   * @throws ConfigError (CONFIG_INVALID)
   */
  constructor(options: LiveSchemasOptions) {
    this.#options = options;
    const listed = this.#listedFingerprint();
    this.#current = options.load();
    this.#compiled = this.#fingerprint(listed);
    this.#lastPolled = this.#compiled;
    this.#logIgnored();
    const bucket = options.config.nats?.schemaBucket;
    if (bucket === undefined) this.#markComplete();
    else this.#problem = `bucket ${bucket} has not been read yet`;
    this.#history.add(this.#current, this.#isComplete);
    this.#timer = setInterval(() => this.#poll(), options.pollIntervalMs ?? POLL_INTERVAL_MS);
    this.#timer.unref();
  }

  get current(): Schemas {
    return this.#current;
  }

  /**
   * Whether `current` lacks files that it must have: those of the bucket were never loaded, or the module in `host` was not loaded. A refused
   * change does not count. It can last permanently, and the previous schemas are complete.
   */
  get incomplete(): boolean {
    return !this.#isComplete || this.#current.hosted === undefined;
  }

  /** Why the latest files are not in use. Undefined again when the files are repaired, or the change is undone. */
  get refusal(): Problem | undefined {
    return this.#refusal;
  }

  /** Ready after all files were compiled once, including those of the bucket. It stays ready if a later change is rejected. */
  status(): PartStatus {
    return { ready: this.#isComplete, detail: this.#problem ?? `${this.#current.services.length} services` };
  }

  /** Resolves when `status` is ready. @throws the signal's reason */
  async ready(signal?: AbortSignal): Promise<void> {
    await unlessAborted(this.#completed.promise, signal);
    signal?.throwIfAborted();
  }

  /** Changes since the start: `taken`, and `refused` because of an error or an incompatible change. */
  get counts(): { readonly taken: number; readonly refused: number } {
    return this.#counts;
  }

  /** Calls the listener after every change of `current`. @returns a function that removes the listener */
  onChange(listener: () => void): () => void {
    return this.#listeners.add(listener);
  }

  /** Replaces all files of the bucket. Keys that are not names of schema files are ignored. Resolves when they are in use or refused. */
  setBucket(bucket: SchemaBucket): Promise<void> {
    this.#bucket = bucket;
    return this.#reloadWithBucket();
  }

  /** Call it when the bucket cannot be read. */
  bucketFailed(reason: string): void {
    if (!this.#isComplete) this.#fail(reason);
  }

  close(): void {
    clearInterval(this.#timer);
    clearTimeout(this.#retry);
    this.#stop.abort();
  }

  /** Compiles changed files only after one interval without changes, because a partly written file can compile without an error. */
  #poll(): void {
    const fingerprint = this.#fingerprint();
    const isStable = fingerprint === this.#lastPolled;
    this.#lastPolled = fingerprint;
    if (!isStable || fingerprint === this.#compiled) return;
    this.#compiled = fingerprint;
    if (this.#bucket !== undefined) void this.#reloadWithBucket();
    else this.#replace(() => Schemas.load(this.#options.config.schemas, undefined, this.#options.config.schemaImports));
  }

  /** Compiles the latest files after the current compilation. */
  #reloadWithBucket(): Promise<void> {
    this.#nextCompiling ??= this.#compiling.then(() => {
      this.#nextCompiling = undefined;
      this.#compiling = this.#compileWithBucket(this.#bucket as SchemaBucket);
      return this.#compiling;
    });
    return this.#nextCompiling;
  }

  /** Never rejects. */
  async #compileWithBucket(bucket: SchemaBucket): Promise<void> {
    const { signal } = this.#stop;
    clearTimeout(this.#retry);
    try {
      const { schemas: paths, schemaImports: imports } = this.#options.config;
      const definitions = await (this.#options.compile ?? compileBucket)({ paths, imports, bucket }, signal);
      this.#replace(() => Schemas.of(definitions));
    } catch (thrown) {
      if (signal.aborted) return;
      this.#refuse(thrown);
      if (thrown instanceof ProtogateError && !thrown.retryable) return;
      this.#retry = setTimeout(() => void this.#reloadWithBucket(), this.#options.retryMs ?? RETRY_MS);
    }
  }

  #refuse(thrown: unknown): void {
    this.#counts.refused++;
    this.#refusal = toError(thrown);
    this.#fail(this.#refusal.message);
    const effect = this.#isComplete ? 'the previous ones stay in use' : 'the gateway waits for valid ones';
    const text = `changed schemas are refused, ${effect}: ${this.#problem}`;
    limited(this.#options.logger, 'schemas', text, LOG_LIMIT)?.error({ bucket: this.#bucket?.name }, text);
  }

  #replace(load: () => Schemas): void {
    const { config, findConflicts } = this.#options;
    try {
      const schemas = load().replacing(this.#current);
      this.#rejectIncompatible(schemas);
      rejectEmptied(this.#current, schemas);
      rejectLostServices(this.#current, schemas);
      this.#current = schemas;
    } catch (thrown) {
      this.#refuse(thrown);
      return;
    }
    const isComplete = config.nats?.schemaBucket === undefined || this.#bucket !== undefined;
    this.#history.add(this.#current, isComplete);
    this.#refusal = undefined;
    this.#counts.taken++;
    const services = this.#current.services.length;
    limited(this.#options.logger, 'schemas', `changed ${this.#counts.taken}`, LOG_LIMIT)?.info({ services }, 'schemas changed');
    this.#logIgnored();
    for (const { key, message } of findConflicts(this.#current))
      limited(this.#options.logger, `schema conflict ${key}`)?.warn({ key }, `${key} does not match the schemas: ${message}`);
    this.#listeners.emit();
    if (isComplete) this.#markComplete();
  }

  /** @throws ProtogateError CONFIG_INVALID */
  #rejectIncompatible(schemas: Schemas): void {
    const changes = new Set<string>();
    for (const change of this.#incompatibilities(schemas)) if (changes.add(change).size > MAX_LISTED) break;
    if (changes.size === 0) return;
    const listed = [...changes].map((change, index) => (index < MAX_LISTED ? change : 'and more')).join('; ');
    const remedy =
      'undo the change before the gateway restarts, because a start accepts any schemas. If the members and the configuration already match the change, restart the gateway';
    throw new ProtogateError('CONFIG_INVALID', `the change is not compatible (${listed})`, { remedy });
  }

  *#incompatibilities(schemas: Schemas): Iterable<string> {
    const { findConflicts, isHosted } = this.#options;
    const current = this.#current;
    yield* this.#history.incompatibilities(schemas);
    // The first files of the bucket are part of the start. A restart would not help if they were refused.
    if (!this.#isComplete) return;
    const lost = lostKinds(current, schemas);
    for (const kind of lost) if (isHosted?.(kind)) yield `members may host the kind ${kind}, but no service or more than one has this name`;
    if (lost.length === 0 && [...current.registry].every(({ typeName }) => schemas.registry.get(typeName) !== undefined)) return;
    // `routes[0]` of `routes[0].method`: an entry that did not work before can get another conflict.
    const entryOf = ({ key }: ConfigProblem) => key.split('.')[0];
    const broken = new Set(findConflicts(current).map(entryOf));
    for (const conflict of findConflicts(schemas))
      if (!broken.has(entryOf(conflict))) yield `${conflict.key} would not work: ${conflict.summary ?? conflict.message}`;
  }

  #logIgnored(): void {
    for (const { message: text } of [...this.#current.ignored, ...this.#current.doubts])
      limited(this.#options.logger, 'schemas', text, LOG_LIMIT)?.warn({}, text);
  }

  #fail(problem: string): void {
    this.#problem = problem;
    this.#failure.resolve();
  }

  #markComplete(): void {
    this.#problem = undefined;
    this.#isComplete = true;
    this.#completed.resolve();
  }

  /** Paths, sizes and modification times of all files. Errors of unreadable files are reported when the files are compiled. */
  #fingerprint(listed = this.#listedFingerprint()): string {
    // An import folder can be very large, so only the files in use are watched.
    const { schemaImports = [] } = this.#options.config;
    const imported = [...this.#current.files].filter((file) => schemaImports.some((folder) => file.startsWith(folder)));
    return [...listed, ...imported.flatMap((file) => fingerprintsOf(file, []))].join('\n');
  }

  #listedFingerprint(): readonly string[] {
    const { schemas, schemaImports = [] } = this.#options.config;
    return schemas.flatMap((path) => fingerprintsOf(path, schemaImports));
  }
}

/** A file that has lost all its services is probably an interrupted copy. @throws ProtogateError CONFIG_INVALID */
function rejectLostServices(previous: Schemas, schemas: Schemas): void {
  const servicesIn = ({ written }: Schemas) => [...written].filter((type) => type.kind === 'service');
  const filesWithServices = new Set(servicesIn(schemas).map(({ file }) => file.proto.name));
  for (const service of servicesIn(previous)) {
    const { typeName: name } = service;
    const file = service.file.proto.name;
    const isElsewhere = schemas.registry.getService(name) !== undefined;
    if (isElsewhere || filesWithServices.has(file) || !schemas.files.has(file)) continue;
    const message = `${file} no longer defines a service, such as ${name}: copy the complete file again; to remove the service, delete the file or restart the gateway`;
    throw new ProtogateError('CONFIG_INVALID', message);
  }
}

/** So is a file that has lost all its definitions. @throws ProtogateError CONFIG_INVALID */
function rejectEmptied(previous: Schemas, schemas: Schemas): void {
  const inUse = new Set(Array.from(schemas.written, ({ file }) => file.proto.name));
  for (const { typeName, file } of previous.written) {
    const { name } = file.proto;
    if (schemas.files.has(name) && !inUse.has(name) && schemas.written.get(typeName) === undefined)
      throw new ProtogateError('CONFIG_INVALID', `${name}: the file defines nothing`, { remedy: 'copy it again, or delete it' });
  }
}

function fingerprintsOf(path: string, importFolders: readonly string[]): readonly string[] {
  try {
    const files = statSync(path).isDirectory() ? listFolder(path, importFolders) : [path];
    return files.map((file) => {
      const { size, mtimeMs } = statSync(file);
      return `${file} ${size} ${mtimeMs}`;
    });
  } catch {
    return [`${path} cannot be read`];
  }
}
