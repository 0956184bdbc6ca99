// Lets Node.js 20 load the bytecode of the compiled files instead of parsing them. A gateway then starts with a third less processor time.
// Later versions have NODE_COMPILE_CACHE for this. Version 20 needs `--expose-internals`; it gets no more changes.
// `node code-cache.cjs FOLDER` writes the bytecode, `node --require code-cache.cjs PROGRAM` uses it. Both need the same V8 flags.
const { readdirSync, readFileSync, writeFileSync } = require('node:fs');
const { join } = require('node:path');
const { fileURLToPath, pathToFileURL } = require('node:url');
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
  const { setFlagsFromString } = require('node:v8');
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
