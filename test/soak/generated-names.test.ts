import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { it } from 'node:test';
import { generate } from '../../src/codegen/index.ts';
import { PACKAGE_FOLDER } from '../../src/common/package.ts';
import { Grain, GrainClient } from '../../src/member/cluster/index.ts';

const KEYWORDS = `abstract any arguments as asserts async await bigint boolean class const declare default delete eval exports function get infer
  interface intrinsic is keyof let module namespace never new null number object of readonly require satisfies set static super symbol this
  type typeof undefined unique unknown using void yield NaN Array Promise Record Symbol Object Uint8Array globalThis prototype __esModule`;
const ODD = '_ __ _1 a_b aB A_b Get get Call call Constructor then Then has_own_property night_watch NightWatch google_protobuf_Empty';

/** Words of TypeScript, members of base classes, and each word that generated code contains. */
function hostileNames(): readonly string[] {
  const generated = ['pb', 'codec', 'grain'].map((part) => readFileSync(join(PACKAGE_FOLDER, `demo/gen/hello_${part}.ts`), 'utf8'));
  const code = generated.join('\n').replace(/\/\*[\s\S]*?\*\/|\/\/.*|".*?"|\w*(?:Failing|Slow|Counter|Total|Add|Sleep)\w*/gi, '');
  const members = [Object, Grain, GrainClient].flatMap(({ prototype }) => Object.getOwnPropertyNames(prototype));
  return [...new Set([KEYWORDS, ODD, code, ...members].join(' ').match(/\b[A-Za-z_]\w*/g))];
}

function hostileFiles(): Record<string, string> {
  const names = hostileNames();
  const each = (write: (name: string, number: number) => string) => names.map((name, i) => write(name, i + 1)).join('\n');
  const echo = (type: string) => `service Echo { rpc Run(${type}) returns (${type}); }`;
  const text = 'message Text { string text = 1; }';
  const files = {
    messages: `import "google/protobuf/empty.proto"; ${each((name) => `message ${name} { string text = 1; }`)}
      service S1 { ${each((name, i) => `rpc M${i}(.messages.${name}) returns (.messages.${name});`)} }
      message Last1 { string text = 1; google.protobuf.Empty empty = 2; } service Hello1 {} message hello1Methods {}`,
    services: `message Text1 { string text = 1; } ${each((name) => `service ${name} { rpc Run(Text1) returns (Text1); }`)}`,
    methods: `${text} service S { ${each((name) => `rpc ${name}(.methods.Text) returns (.methods.Text);`)} }`,
    enums: `${each((name, i) => `enum ${name} { V${i} = 0; }`)} message M1 { ${each((name, i) => `.enums.${name} f${i} = ${i};`)} } ${echo('M1')}`,
    values: `enum E { ${each((name, i) => `${name} = ${i - 1};`)} } enum F { F_A = 0; f_A = 1; F___proto__ = 2; }`,
    fields: `message M { ${each((name, i) => `string ${name} = ${i};`)} } ${echo('M')}`,
    optional: `message M { ${each((name, i) => `optional string ${name} = ${i};`)} } ${echo('M')}`,
    cases: `message M { oneof o1 { ${each((name, i) => `string ${name} = ${i};`)} } } ${echo('M')}`,
    oneofs: `message M { ${each((name, i) => `oneof ${name} { string f${i} = ${i}; }`)} } ${echo('M')}`,
    pid: `import "Proto.Actor/Protos.proto"; message M { actor.PID who = 1; } ${echo('M')}`,
  };
  const oddPaths = ['a/Messages', 'b/Messages', 'b/messages', "it's #1 100%?", 'it"s *', '1-größe.v2', 'protoactor/actor'];
  return {
    ...Object.fromEntries(Object.entries(files).map(([name, content]) => [name, `package ${name}; ${content}`])),
    // All define `Text`, each differently.
    ...Object.fromEntries(oddPaths.map((path, i) => [path, `message Text { string text${i} = ${i + 1}; } ${echo('Text')}`])),
  };
}

/** Calls each method of each generated client. The grain replies with its argument, and notes which of its methods ran. */
const PROGRAM = `
import assert from 'node:assert/strict';
import { create, toBinary } from '@bufbuild/protobuf';
import { reflect } from '@bufbuild/protobuf/reflect';
import { TestCluster } from 'protogate/testkit';

function filled(desc) {
  const message = reflect(desc);
  for (const field of desc.fields) if (field.scalar === 9) message.set(field, field.name); else if (field.message) message.set(field, filled(field.message));
  return message;
}

export async function callAll(modules) {
  let ran;
  const grains = modules.flatMap((module) => Object.keys(module).filter((name) => name.endsWith('GrainBase')).map((name) => {
    const Client = module[name.replace(/GrainBase$/, 'Client')];
    const members = Object.getOwnPropertyNames(Client.prototype).slice(1);
    class Echo extends module[name] {}
    for (const member of members) Object.defineProperty(Echo.prototype, member, { value: (request) => ((ran = member), request) });
    return { Client, members, Echo };
  }));
  // Another member hosts the actors, so that the calls are encoded.
  const test = await TestCluster.start({ members: 2, kinds: grains.map(({ Echo }, i) => ({ ...Echo.kind, names: 'K' + i })) });
  let calls = 0;
  for (const [i, { Client, members, Echo }] of grains.entries()) {
    assert.equal(members.length, Echo.service.methods.length);
    assert.doesNotMatch(Echo.service.typeName + JSON.stringify(Echo.kindNames), /[$]/);
    for (const [index, { input, name }] of Echo.service.methods.entries())
      for (const member of test.members) {
        const { message } = filled(input);
        const reply = await Client.of(member, 'a', { kind: 'K' + i })[members[index]](message);
        assert.deepEqual([ran, reply.$typeName, toBinary(input, reply)], [members[index], input.typeName, toBinary(input, message)]);
        assert.doesNotMatch(name + input.typeName, /[$]/);
        calls++;
      }
  }
  await test.close();
  console.log(calls);
}`;

const skip = process.env['SOAK_SECONDS'] === undefined && 'only in npm run soak';

it('generated code compiles and works for hostile names of definitions and files', { skip }, (t) => {
  mkdirSync(join(PACKAGE_FOLDER, '.cache'), { recursive: true });
  const folder = mkdtempSync(join(PACKAGE_FOLDER, '.cache/names-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const write = (name: string, content: string): void => {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), content);
  };
  const run = (program: string, ...args: string[]): string => {
    const { status, stdout, stderr } = spawnSync(program, args, { cwd: folder, encoding: 'utf8' });
    assert.equal(status, 0, (stdout + stderr).slice(0, 5000));
    return stdout;
  };
  const tool = (name: string) => join(PACKAGE_FOLDER, 'node_modules/.bin', name);
  for (const [name, text] of Object.entries(hostileFiles())) write(`proto/${name}.proto`, `syntax = "proto3"; ${text}`);
  const files = generate({ paths: [join(folder, 'proto')], includes: [], kindNames: 'both', importExtension: 'ts' });
  for (const { name, content } of files) write(`gen/${name}`, content);

  write('tsconfig.json', JSON.stringify({ extends: '../../tsconfig.json', include: ['gen'] }));
  run(tool('tsc'), '-p', '.');

  const grains = files.filter(({ name }) => name.endsWith('_grain.ts'));
  const imports = grains.map(({ name }, i) => `import * as m${i} from ${JSON.stringify(`./gen/${name}`)};`);
  write('main.ts', `${imports.join('\n')}${PROGRAM}\nvoid callAll([${grains.map((_, i) => `m${i}`)}]);`);
  run(tool('esbuild'), 'main.ts', '--bundle', '--platform=node', '--tsconfig=tsconfig.json', '--outfile=main.cjs', '--log-level=error');
  assert.ok(Number(run(process.execPath, 'main.cjs')) > 6 * hostileNames().length);
});
