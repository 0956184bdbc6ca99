// Lets Node.js 20 load the bytecode of the compiled files instead of parsing them. A gateway then starts with half the processor time.
// Later versions have NODE_COMPILE_CACHE for this. Version 20 needs `--expose-internals`; it gets no more changes.
// `node code-cache.cjs FOLDER` writes the bytecode, `node --require code-cache.cjs PROGRAM` uses it. Both need the same V8 flags.
const { readdirSync, readFileSync, writeFileSync } = require('node:fs');
const { join } = require('node:path');
const { fileURLToPath, pathToFileURL } = require('node:url');
const { loadBuiltinModule } = require('internal/modules/helpers');

// node:v8 would load many other modules too early. The module with the bindings warns that it is only for tests.
const { emitWarning } = process;
process.emitWarning = () => {};
const { setFlagsFromString } = require('internal/test/binding').internalBinding('v8');
process.emitWarning = emitWarning;

/** V8 optimizes a function after 15 times as many calls. It does not optimize the HTTP parser of `fetch`, which would take 0.1 s. */
const TUNED = '--interrupt-budget=1000000 --wasm-tiering-budget=2000000000';
const DEFAULTS = '--interrupt-budget=67584 --wasm-tiering-budget=1800000';

// Node.js has bytecode for its own modules. V8 accepts it only while all flags have their defaults.
// V8 has already created its heap, so it no longer needs the sizes from `environment.mjs`.
setFlagsFromString(`${TUNED} --min-semi-space-size=0 --initial-old-space-size=0`);
const builtin = Object.getPrototypeOf(loadBuiltinModule('fs'));
const { compileForInternalLoader } = builtin;
let depth = 0;
builtin.compileForInternalLoader = function () {
  if (this.loaded || this.loading) return this.exports;
  if (depth++ === 0) setFlagsFromString(DEFAULTS);
  try {
    return compileForInternalLoader.call(this);
  } finally {
    if (--depth === 0) setFlagsFromString(TUNED);
  }
};

// A gateway has over 100 shared files. Node.js would check the path of each import, and read the files in other threads.
const SHARED = /\/chunk-[A-Z\d]{8}\.js$/;
const isCompiled = (url) => url?.includes('/.cache/compiled-');
const [resolver, reader] = [require('internal/modules/esm/resolve'), require('internal/modules/esm/load')];
const [{ defaultResolve }, { defaultLoad }] = [resolver, reader];
resolver.defaultResolve = (specifier, context) =>
  SHARED.test(specifier) && isCompiled(context.parentURL)
    ? { url: new URL(specifier, context.parentURL).href, format: 'module' }
    : defaultResolve(specifier, context);
reader.defaultLoad = async (url, context) =>
  SHARED.test(url) && isCompiled(url)
    ? { format: 'module', responseURL: url, source: readFileSync(fileURLToPath(url), 'utf8') }
    : defaultLoad(url, context);

const { translators } = require('internal/modules/esm/translators');
const { compileSourceTextModule, registerModule } = require('internal/modules/esm/utils');
const ModuleWrap = compileSourceTextModule('empty', '').constructor;
const parse = translators.get('module');

translators.set('module', function load(url, source, isMain) {
  try {
    const bytecode = readFileSync(`${fileURLToPath(url)}.bytecode`);
    const loaded = new ModuleWrap(url, undefined, source.toString(), 0, 0, bytecode);
    registerModule(loaded, { initializeImportMeta: (meta) => this.importMetaInitialize(meta, { url }) });
    return loaded;
  } catch {
    // The file has no bytecode, or this process has other V8 flags.
    return parse.call(this, url, source, isMain);
  }
});

if (process.argv[1] === __filename) {
  const folder = process.argv[2];
  // These files contain the shared code.
  for (const path of readdirSync(folder).flatMap((name) => (name.endsWith('.js') ? join(folder, name) : []))) {
    const source = readFileSync(path, 'utf8');
    // A dynamic import does not work in bytecode.
    if (/(?<![.\w])import\((?!\))/.test(source)) continue;
    // Otherwise V8 compiles a function only at its first call.
    setFlagsFromString('--no-lazy');
    const compiled = compileSourceTextModule(pathToFileURL(path).href, source);
    setFlagsFromString('--lazy');
    writeFileSync(`${path}.bytecode`, compiled.createCachedData());
  }
}
