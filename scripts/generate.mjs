// Generates code from proto/, without network access. With --check it changes nothing and only reports files that are out of date.
// csharp/ and go/ define messages of the same name, so each folder is compiled separately.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** The schemas that src/ uses, by folder of proto/, unless `folder` names it. The others document the wire for readers and for users' tools. */
const schemas = {
  common: { out: 'src/member/dialects/gen', names: ['actor', 'cluster', 'grain'] },
  csharp: { out: 'src/member/dialects/csharp/gen', names: ['activation', 'gossip', 'grain_error', 'partition_identity'] },
  go: { out: 'src/member/dialects/go/gen', names: ['activation', 'gossip', 'grain_error'] },
  classic: { out: 'src/member/dialects/classic/gen', names: ['grain_error'] },
  gateway: { out: 'src/gateway/gen', names: ['nats'] },
  reminders: { folder: 'gateway', out: 'src/member/state/gen', names: ['reminders'] },
};
/** Arguments of `protogate gen`. test/codegen checks that the output is up to date. */
const ownGenerated = [
  ['proto/demo/hello.proto', '--out', 'demo/gen'],
  ['examples/typescript/shop.proto', '--out', 'examples/typescript/gen'],
  [
    ...['shop/order', 'names', 'everything', 'legacy', 'edition'].map((name) => `test/codegen/protos/${name}.proto`),
    ...['-I', 'test/codegen/protos', '--out', 'test/codegen/gen'],
  ],
];

function generate(key, out) {
  const { folder = key, names } = schemas[key];
  const modules = [{ path: 'proto/common', excludes: ['proto/common/remote'] }];
  const opt = ['target=ts', 'import_extension=ts'];
  if (folder !== 'common') {
    modules.push({ path: `proto/${folder}` });
    opt.push(...schemas.common.names.map((name) => `rewrite_imports=./${name}_pb.js:../../gen`));
  }
  const plugin = { local: [process.execPath, 'node_modules/@bufbuild/protoc-gen-es/bin/protoc-gen-es'], opt, out };
  const paths = names.flatMap((name) => ['--path', `proto/${folder}/${name}.proto`]);
  const config = [
    '--config',
    JSON.stringify({ version: 'v2', modules }),
    '--template',
    JSON.stringify({ version: 'v2', plugins: [plugin] }),
  ];
  execFileSync('node_modules/.bin/buf', ['generate', '.', ...config, ...paths], { stdio: ['ignore', 'inherit', 'inherit'] });
}

function contents(folder) {
  try {
    return new Map(readdirSync(folder).map((file) => [file, readFileSync(join(folder, file), 'utf8')]));
  } catch (error) {
    if (error.code === 'ENOENT') return new Map();
    throw error;
  }
}

function outdatedFiles(key, temporary) {
  const { out } = schemas[key];
  generate(key, join(temporary, key));
  const expected = contents(join(temporary, key));
  const actual = contents(out);
  return [...new Set([...expected.keys(), ...actual.keys()])]
    .filter((file) => expected.get(file) !== actual.get(file))
    .map((file) => join(out, file));
}

if (process.argv.includes('--check')) {
  const temporary = mkdtempSync(join(tmpdir(), 'protogate-generate-'));
  try {
    const outdated = Object.keys(schemas).flatMap((key) => outdatedFiles(key, temporary));
    for (const file of outdated) console.error(`${file} does not match proto/`);
    if (outdated.length > 0) {
      console.error('run: npm run generate');
      process.exitCode = 1;
    }
  } finally {
    rmSync(temporary, { recursive: true, force: true });
  }
} else {
  for (const [key, { out }] of Object.entries(schemas)) {
    rmSync(out, { recursive: true, force: true });
    generate(key, out);
  }
  for (const args of ownGenerated)
    execFileSync(process.execPath, ['--import', 'tsx', 'src/cli/main.ts', 'gen', ...args, '--import-extension', 'ts'], {
      stdio: 'inherit',
    });
}
