// Runs in a worker thread: see compile-bucket.ts.
import { parentPort, workerData } from 'node:worker_threads';
import { create, toBinary } from '@bufbuild/protobuf';
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import { heldBytes } from '../../common/byte-budget.ts';
import { toError } from '../../common/errors.ts';
import type { CompileJob, CompileResult } from './compile-bucket.ts';
import { type Definitions, mergeDefinitions } from './definitions.ts';
import { readSchemaFiles } from './schema-files.ts';

/** Maximum size of the definitions in a bucket, because the main thread has to read them. */
const MAX_BYTES = 8 * 1024 ** 2;
/** Maximum memory for `linked` of the services in a bucket, because it is copied to the main thread. */
const MAX_LINKED_BYTES = 64 * 1024 ** 2;

function compile({ paths, imports, bucket }: CompileJob): CompileResult {
  try {
    const { files, linked, doubts } = mergeDefinitions(readSchemaFiles(paths, bucket, imports));
    const set = encode(files);
    const linkedBytes = bytesOf(linked);
    if (set.length <= MAX_BYTES && linkedBytes <= MAX_LINKED_BYTES) return { set, linked, doubts };
    // The files in `schemas` have no limit.
    const unlimited = mergeDefinitions(readSchemaFiles(paths, undefined, imports));
    const advice = 'list some of the files in schemas instead';
    if (set.length - encode(unlimited.files).length > MAX_BYTES)
      return { problem: `the definitions in bucket ${bucket.name} have more than ${MAX_BYTES} bytes; ${advice}` };
    if (linkedBytes - bytesOf(unlimited.linked) > MAX_LINKED_BYTES)
      return { problem: `the files with services in bucket ${bucket.name} import too many types; ${advice}` };
    return { set, linked, doubts };
  } catch (thrown) {
    return { problem: toError(thrown).message };
  }
}

function bytesOf(linked: Definitions['linked']): number {
  let bytes = 0;
  // Services of the same file share a set.
  for (const names of new Set(linked.values())) for (const name of names) bytes += heldBytes(name);
  return bytes;
}

function encode(files: Definitions['files']): Uint8Array {
  return toBinary(FileDescriptorSetSchema, create(FileDescriptorSetSchema, { file: [...files] }));
}

parentPort?.postMessage(compile(workerData as CompileJob));
