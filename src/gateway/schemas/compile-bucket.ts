import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Worker } from 'node:worker_threads';
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import { OWN_COPY } from '../../common/copies.ts';
import { ProtogateError, toError } from '../../common/errors.ts';
import { PACKAGE_FOLDER } from '../../common/package.ts';
import { withTimeLimit } from '../../common/waiting.ts';
import { decodeMessage } from '../../member/wire/index.ts';
import type { Definitions } from './definitions.ts';
import type { SchemaBucket } from './schema-files.ts';

export interface CompileJob {
  readonly paths: readonly string[];
  readonly imports?: readonly string[] | undefined;
  readonly bucket: SchemaBucket;
}

export type CompileResult = ({ readonly set: Uint8Array } & Omit<Definitions, 'files'>) | { readonly problem: string };

/** A bucket of the maximum size needs about 10 s on a slow machine. */
const TIMEOUT_MS = 30_000;
const MAX_MEMORY_MB = 512;

/** The file of the worker: beside this compiled file, or in a checkout. A bundle does not contain it. */
const WORKER = [join(OWN_COPY, 'gateway/schemas/compile-worker.js'), join(PACKAGE_FOLDER, 'src/gateway/schemas/compile-worker.ts')].find(
  existsSync,
);

/**
 * Compiles the files of a bucket, together with those in `paths`. Any client with access to the bucket can write files that need minutes or
 * gigabytes. So they are compiled in a worker thread, which has limits and does not block calls.
 *
 * @throws ProtogateError CONFIG_INVALID, like `readSchemaFiles`; with `retryable` if the thread failed or exceeded a limit, because the reason
 *   can be that the machine is busy
 * @throws the signal's reason
 */
export async function compileBucket(job: CompileJob, signal: AbortSignal): Promise<Definitions> {
  if (WORKER === undefined) {
    const message = 'nats.schemaBucket does not work in a bundle: leave protogate out of the bundle (esbuild --external:protogate)';
    throw new ProtogateError('CONFIG_INVALID', message);
  }
  const result = await runWorker(programOf(WORKER), job, signal).catch((cause) => {
    signal.throwIfAborted();
    const { message } = toError(toError(cause).cause ?? cause);
    const advice = 'if this happens again, use fewer or smaller files, or list some of them in schemas instead';
    throw new ProtogateError('CONFIG_INVALID', `cannot compile bucket ${job.bucket.name}: ${message}; ${advice}`, {
      cause,
      retryable: true,
    });
  });
  if ('problem' in result) throw new ProtogateError('CONFIG_INVALID', result.problem);
  return { files: decodeMessage(FileDescriptorSetSchema, result.set).file, linked: result.linked, doubts: result.doubts };
}

/** In a checkout, tsx loads the TypeScript file. Node.js 20 does not support `--import tsx` in workers. */
function programOf(worker: string): string {
  const url = JSON.stringify(pathToFileURL(worker));
  return worker.endsWith('.ts') ? `import('tsx/esm/api').then(({ tsImport }) => tsImport(${url}, ${url}))` : `import(${url})`;
}

async function runWorker(program: string, job: CompileJob, signal: AbortSignal): Promise<CompileResult> {
  const worker = new Worker(program, {
    eval: true,
    workerData: job,
    // Without this, the worker gets the options of this process.
    execArgv: [],
    resourceLimits: { maxOldGenerationSizeMb: MAX_MEMORY_MB },
  });
  // An error that comes after the time limit would otherwise end this process.
  worker.on('error', () => {});
  try {
    const [result] = await withTimeLimit(TIMEOUT_MS, signal, (limit) => once(worker, 'message', { signal: limit }));
    return result;
  } finally {
    void worker.terminate();
  }
}
