import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, cpSync, existsSync, readdirSync, readFileSync } from 'node:fs';
import { delimiter, dirname, join, resolve } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { promisify } from 'node:util';
import { PACKAGE_FOLDER } from '../../../src/common/package.ts';
import { VERSION } from '../../../src/common/version.ts';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { chooseSome } from '../../chosen.ts';
import { testExamples } from './examples.ts';
import { testFrameworks } from './frameworks.ts';
import { ProjectWithPackage } from './installed-package.ts';
import { COMPILER_OPTIONS, USES_ORDERS } from './typescript-project.ts';

/** The two most expensive groups of tests. */
const leftOut = chooseSome(1, ['examples', 'projects']);
const PROJECTS = { skip: leftOut('projects') };

describe('the package that npm pack creates', () => {
  let project: ProjectWithPackage;
  before(() => {
    project = new ProjectWithPackage();
  });
  after(() => project?.remove());

  it('runs without its optional dependencies', () => {
    assert.equal(project.protogate('--version').trim(), VERSION);
    assert.equal(project.node('-e', `import('protogate').then(({ Cluster }) => console.log(typeof Cluster))`).trim(), 'function');
    assert.throws(() => project.protogate('gen', project.schema, '--out', 'gen'), /without --omit=optional/);
  });

  it('loads only the dependencies that a program or command needs', () => {
    const restoreGateway = project.hide('nats', 'zod', 'yaml', 'msgpackr', 'prom-client', 'pino');
    assert.equal(project.node('-e', `import('protogate').then(({ startGateway }) => console.log(typeof startGateway))`).trim(), 'function');
    const restoreCluster = project.hide('@grpc/grpc-js', 'protobufjs', 'consul', '@bufbuild/protobuf');
    assert.equal(project.protogate('--version').trim(), VERSION);
    restoreGateway();
    restoreCluster();
    assert.equal(project.node('-e', `import('protogate/nats').then(({ NatsStore }) => console.log(typeof NatsStore))`).trim(), 'function');
  });

  it('compiles the schemas of a NATS bucket in a worker thread', () => {
    const module = join(project.package, 'dist/gateway/schemas/compile-bucket.js');
    project.write(
      'compile.js',
      `import { compileBucket } from '${module}';
      const bucket = { name: 'b', files: new Map([['a.proto', Buffer.from('message A {}')]]) };
      const { files } = await compileBucket({ paths: [], bucket }, new AbortController().signal);
      console.log(files[0].messageType[0].name);`,
    );
    assert.equal(project.node('compile.js').trim(), 'A');
  });

  it('contains the page of the dashboard', () => {
    const module = join(project.package, 'dist/gateway/http-api/dashboard-files.js');
    project.write('files.js', `import { readDashboardFiles } from '${module}'; console.log([...readDashboardFiles().keys()].join());`);
    assert.match(project.node('files.js'), /index\.html.*preact\.js/);
  });

  it('can be loaded by CommonJS modules, and older versions of TypeScript find its types', () => {
    project.write('program.cjs', `console.log(typeof require('protogate').Cluster, typeof require('protogate/nats').NatsStore)`);
    assert.equal(project.node('program.cjs').trim(), 'function function');
    assert.equal(project.node('-p', `typeof require('protogate/generated').grainMethod`).trim(), 'function');
    const { version, main, types, typesVersions, exports } = JSON.parse(readFileSync(join(project.package, 'package.json'), 'utf8'));
    assert.equal(version, VERSION);
    const { '.': root, ...others } = exports as Record<string, { types: { default: string }; default: string }>;
    assert.deepEqual([types, main], [root?.types.default, root?.default]);
    assert.deepEqual(
      typesVersions['*'],
      Object.fromEntries(Object.entries(others).map(([path, file]) => [path.replace('./', ''), [file.types.default]])),
    );
  });

  it('contains the conformance kit with its cases', () => {
    assert.match(project.protogate('conformance', '--list'), /^remote\/5\.5\/dead-letter /m);
  });

  it('runs protogate demo without Consul, nats-server and other nodes, and the printed commands work', async (t) => {
    const bin = join(project.folder, 'bin');
    const main = join(project.package, 'dist/cli/main.js');
    chmodSync(project.write('bin/protogate', `#!/bin/sh\nexec '${process.execPath}' '${main}' "$@"`), 0o755);
    const demo = spawn(process.execPath, [main, 'demo', '--json'], { env: { PATH: bin } });
    t.after(() => demo.kill('SIGKILL'));
    let output = '';
    demo.stdout.on('data', (text) => {
      output += text;
    });
    const { dashboard, missing, commands } = await eventually(
      () => JSON.parse(output) as { dashboard: string; missing: string[]; commands: string[] },
    );
    assert.match(await (await fetch(dashboard)).text(), /<html/);
    assert.equal(missing.length, 3, String(missing));
    assert.equal(missing.filter((text) => text.includes('npm run demo')).length, 1, String(missing));
    const run = promisify(execFile);
    const replies = [];
    for (const command of commands)
      replies.push((await run('sh', ['-c', command], { env: { PATH: `${bin}${delimiter}${process.env['PATH']}` } })).stdout);
    assert.deepEqual(
      replies.slice(0, 2).map((text) => JSON.parse(text)),
      [{ value: '1' }, { value: '2' }],
    );
    assert.match(replies[2]!, /^127\.0\.0\.1:\d+ .*\bOK +dotnet$/m);
    demo.kill('SIGINT');
    assert.deepEqual(await once(demo, 'exit'), [0, null]);
  });

  it('contains all files that its pages link to', () => {
    const files = readdirSync(project.package, { recursive: true, encoding: 'utf8' });
    const broken = files
      .filter((file) => file.endsWith('.md'))
      .flatMap((file) => linksOf(join(project.package, file)))
      .filter((target) => !existsSync(target));
    assert.deepEqual(broken, []);
    // Source maps would refer to sources that are not in the package.
    assert.deepEqual(
      files.filter((file) => file.endsWith('.map')),
      [],
    );
    assert.ok(files.includes('LICENSE'));
  });

  describe('with its optional dependencies', () => {
    before(() => {
      for (const name of ['@bufbuild/protoc-gen-es', '@bufbuild/protoplugin', '@types/node', 'typescript']) project.link(name);
      project.protogate('gen', project.schema, '--out', 'gen-ts', '--import-extension', 'ts');
      project.protogate('gen', project.schema, '--out', 'gen-js', '--target', 'js');
    });

    const writeOrders = (folder: string) => {
      const protos = join(PACKAGE_FOLDER, 'test/codegen/protos');
      project.protogate('gen', join(protos, 'shop/order.proto'), join(protos, 'names.proto'), '-I', protos, '--out', folder);
      project.write(`${folder}/use.ts`, USES_ORDERS);
    };

    it('compiles in a TypeScript project', PROJECTS, () => {
      project.write('grains.ts', grains('gen-ts', 'ts'));
      project.write('compiled.ts', grains('gen-js', 'js').replace('{ name }', '{ name }: { name: string }'));
      writeOrders('orders');
      project.write('error.ts', "export const error: number = '';");
      const files = ['grains.ts', 'compiled.ts', 'orders/use.ts', 'error.ts'];
      project.write('tsconfig.json', JSON.stringify({ compilerOptions: { ...COMPILER_OPTIONS, skipLibCheck: false }, files }));
      assert.throws(
        () => project.node('node_modules/typescript/bin/tsc'),
        ({ stdout }: { stdout: string }) => {
          assert.match(stdout, /^error\.ts\(1,14\): error TS2322: .*\n$/);
          return true;
        },
      );
    });

    it('runs the examples in the pages about virtual actors', { skip: leftOut('examples') }, (context) => testExamples(context, project));

    it('compiles in a CommonJS project, and exports all types that users need', PROJECTS, () => {
      writeOrders('commonjs');
      project.write('commonjs/types.ts', TYPES);
      project.write('commonjs/package.json', '{ "type": "commonjs" }');
      const compilerOptions = { ...COMPILER_OPTIONS, module: 'node16', verbatimModuleSyntax: false };
      project.write('commonjs/tsconfig.json', JSON.stringify({ compilerOptions }));
      project.node('node_modules/typescript/bin/tsc', '-p', 'commonjs');
    });

    it('works with NestJS, Vitest and Jest', (context) => testFrameworks(context, project));

    it('compiles examples/typescript with its own compiler options', () => {
      cpSync(join(project.package, 'examples/typescript'), join(project.folder, 'shop'), { recursive: true });
      project.node('node_modules/typescript/bin/tsc', '-p', 'shop');
    });

    it('hosts a module without a TypeScript loader', PROJECTS, () => {
      // Node.js 20 cannot run TypeScript.
      const language = 'typescript' in process.features && process.features.typescript ? 'ts' : 'js';
      project.write(`hosted.${language}`, grains(`gen-${language}`, language));
      project.write('host.js', host(`hosted.${language}`));
      assert.equal(project.node('host.js').trim(), '{"message":"Hello you"}');
    });

    it('explains what to do if Node.js cannot run a TypeScript module', PROJECTS, () => {
      project.write('wrong.ts', grains('gen-ts', 'js'));
      project.write('gateway.yaml', gatewayWith('./wrong.ts'));
      assert.throws(() => project.protogate('up', '-c', 'gateway.yaml'), /use Node\.js 22\.18 or later|--import-extension ts/);
    });

    it('rejects a hosted module that uses another copy of protogate, and reports both paths', PROJECTS, () => {
      const other = join(project.folder, 'global/protogate');
      cpSync(project.package, other, { recursive: true });
      project.write('other.js', `export { Started } from 'protogate'; export const kinds = [];`);
      project.write('gateway.yaml', gatewayWith('./other.js'));
      assert.throws(
        () => project.node(join(other, 'dist/cli/main.js'), 'up', '-c', 'gateway.yaml'),
        ({ status, stderr }: { status: number; stderr: string }) => {
          assert.equal(status, 2);
          for (const copy of [other, project.package]) assert.ok(stderr.includes(copy), stderr);
          return true;
        },
      );
    });
  });
});

const gatewayWith = (module: string) => `
memberships:
  - { name: a, dialect: go, cluster: c, listen: 127.0.0.1:0, provider: { static: { members: [127.0.0.1:1] } } }
host: ${module}
`;

/** Returns a module for `host` that uses the generated files in `folder`. */
const grains = (folder: string, language: 'ts' | 'js') => `
import { HelloGrainBase } from './${folder}/hello_grain.${language}';

class HelloGrain extends HelloGrainBase {
  sayHello({ name }${language === 'ts' ? ': { name: string }' : ''}) {
    return { message: \`Hello \${name}\` };
  }
}
export const kinds = [HelloGrain.kind];
`;

/** Returns a program that starts a gateway with the module, and calls one of its actors. */
const host = (module: string) => `
import { freePort, GatewayProcess } from 'protogate/testkit';

const address = \`127.0.0.1:\${await freePort()}\`;
const gateway = await GatewayProcess.start({
  memberships: [{ name: 'a', dialect: 'go', cluster: 'package', listen: address, provider: { static: { members: [address] } } }],
  http: { listen: '127.0.0.1:0' },
  schemas: [new URL('node_modules/protogate/proto/demo', import.meta.url).pathname],
  host: new URL('${module}', import.meta.url).pathname,
});
const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{"name":"you"}' };
const answer = await fetch(\`http://\${gateway.addresses.http}/v1/grains/Hello/x/SayHello\`, init);
console.log(await answer.text());
await gateway.stop();
`;

const TYPES = `
import { consul, type DialectName, type KindInfo, type KindNames, type LookupResult, type MemberInfo, silentLogger, type TopologyConsensus, type Transport } from 'protogate';
import { NatsConnection, type NatsCredentials } from 'protogate/nats';
import { MemoryNetwork } from 'protogate/testkit';

export const kind: KindNames = { csharp: 'shop.Order' };
export const transport: Transport = new MemoryNetwork({ seed: 1 }).transport();
export type Named = [DialectName, KindInfo, LookupResult, MemberInfo, TopologyConsensus, NatsCredentials];
export const values = [consul, silentLogger, NatsConnection];
`;

function linksOf(page: string): readonly string[] {
  return [...readFileSync(page, 'utf8').matchAll(/\]\((?!https?:|#)([^)#\s]+)/g)].map(([, target = '']) => resolve(dirname(page), target));
}
