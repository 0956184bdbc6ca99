// Settings for the processes of a test run. They live only for seconds, so they should not spend time on becoming fast.
import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { QUICK_GO_BUILD } from '../tools.mjs';

const CODE_CACHE = fileURLToPath(new URL('code-cache.cjs', import.meta.url));

/** The flags are only for Node.js 20. A soak measures memory and time, so it keeps the defaults. */
const IS_TUNED = process.versions.node.startsWith('20.') && process.env.SOAK_SECONDS === undefined;

/** V8 starts with a large heap, and loads bytecode. `code-cache.cjs` resets these sizes, and sets the other flags. */
export const NODE_FLAGS = IS_TUNED
  ? ['--min-semi-space-size=8', '--initial-old-space-size=64', '--expose-internals', `--require=${CODE_CACHE}`]
  : [];

/** Adds the bytecode to the folder of the compiled files. */
export function writeCodeCache(compiled) {
  if (IS_TUNED) execFileSync(process.execPath, [...NODE_FLAGS, CODE_CACHE, compiled]);
}

/** The environment of a test file. `compiled`: folder of the compiled files. */
export function environmentOf(compiled) {
  return {
    ...process.env,
    ...QUICK_GO_BUILD,
    // Otherwise the file reports to the test that started this run.
    NODE_TEST_CONTEXT: undefined,
    // Other processes load the compiled files too (src/kit/testkit/programs.ts).
    PROTOGATE_COMPILED: compiled,
    PROTOGATE_NODE_FLAGS: JSON.stringify(NODE_FLAGS),
    // With this variable, each Node.js process reads all certificates when it starts, in 50 ms. Only `npm install` needs them.
    NODE_EXTRA_CA_CERTS: undefined,
    PROTOGATE_EXTRA_CA_CERTS: process.env.NODE_EXTRA_CA_CERTS,
    // See src/kit/testkit/peer.ts.
    DOTNET_TC_CallCountingDelayMs: 'EA60',
    DOTNET_TieredPGO: '0',
    DOTNET_ThreadPool_UnfairSemaphoreSpinLimit: '0',
    DOTNET_EnableWriteXorExecute: '0',
    DOTNET_EnableDiagnostics: '0',
  };
}
