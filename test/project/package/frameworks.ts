import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync, cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { lastLine } from '../../../demo/python.ts';
import { PACKAGE_FOLDER } from '../../../src/common/package.ts';
import type { ProjectWithPackage } from './installed-package.ts';

/** Runs the NestJS example with Vitest, and tests of a grain with Jest. */
export async function testFrameworks(context: TestContext, project: ProjectWithPackage): Promise<void> {
  // Only a complete run of `npm test` sets this variable.
  if (process.env['TEST_SEED'] !== undefined) return context.skip('takes long: run this file alone, or npm run soak');
  const folder = join(project.folder, 'nestjs');
  cpSync(join(PACKAGE_FOLDER, 'examples/nestjs'), folder, { recursive: true });
  const { dependencies, devDependencies, ...manifest } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
  // The project around the example already has the other packages.
  const { protogate: _, '@bufbuild/protobuf': __, ...others } = dependencies;
  const { typescript, vitest, '@nestjs/testing': testing } = devDependencies;
  const compilers = { typescript, '@swc/core': '1', '@swc/jest': '0.2', 'ts-jest': '29', '@types/jest': '30' };
  const installed = { ...others, vitest, '@nestjs/testing': testing, jest: '30', ...compilers };
  project.write('nestjs/package.json', JSON.stringify({ ...manifest, dependencies: installed }));
  const options = { cwd: folder, encoding: 'utf8', stdio: 'pipe' } as const;
  try {
    const flags = ['--prefer-offline', '--no-audit', '--no-fund', '--no-package-lock', '--ignore-scripts', '--loglevel=error'];
    // scripts/test/environment.mjs has renamed the variable.
    const env = { NODE_EXTRA_CA_CERTS: process.env['PROTOGATE_EXTRA_CA_CERTS'], ...process.env };
    execFileSync('npm', ['install', ...flags], { ...options, env, timeout: 300_000 });
  } catch (error) {
    return context.skip(`NestJS, Vitest or Jest cannot be installed: ${lastLine(error)}`);
  }

  await context.test('the NestJS example', () => {
    const main = join(project.package, 'dist/cli/main.js');
    chmodSync(project.write('node_modules/.bin/protogate', `#!/bin/sh\nexec '${process.execPath}' '${main}' "$@"`), 0o755);
    execFileSync('npm', ['test'], options);
    project.node('node_modules/typescript/bin/tsc', '-p', 'nestjs', '--noEmit');
  });

  /** Runs the tests in a folder, which must leave no open handle. */
  const jest = (path: string, config: object, ...flags: readonly string[]) => {
    const args = [...flags, 'node_modules/jest/bin/jest.js', '--detectOpenHandles', '--rootDir', path, '--config', JSON.stringify(config)];
    const { status, stderr } = spawnSync(process.execPath, args, options);
    assert.equal(status, 0, stderr);
    assert.doesNotMatch(stderr, /open handle|did not exit/);
  };

  await context.test('Jest with ES modules', () => {
    project.write('nestjs/modules/hello.test.js', helloTest('../../gen-js/hello_grain.js'));
    jest('modules', { transform: {} }, '--experimental-vm-modules');
  });

  const [settings = ''] =
    /(?<=```json\n)\{\n {2}"transform"[^`]+/.exec(readFileSync(join(PACKAGE_FOLDER, 'docs/bundlers.md'), 'utf8')) ?? [];
  for (const compiler of ['ts-jest', '@swc/jest'])
    await context.test(`Jest with CommonJS and ${compiler}`, () => {
      project.protogate('gen', project.schema, '--out', 'nestjs/commonjs/gen', '--import-extension', 'none');
      project.write('nestjs/commonjs/package.json', '{ "type": "commonjs" }');
      const compilerOptions = {
        target: 'es2023',
        module: 'commonjs',
        moduleResolution: 'bundler',
        types: ['node', 'jest'],
        skipLibCheck: true,
        // Many projects compile like this: default imports of CommonJS packages are then undefined.
        isolatedModules: true,
        esModuleInterop: false,
        ignoreDeprecations: '6.0',
      };
      project.write('nestjs/commonjs/tsconfig.json', JSON.stringify({ compilerOptions }));
      project.write('nestjs/commonjs/hello.test.ts', helloTest('./gen/hello_grain').replace('{ name }', '{ name }: { name: string }'));
      jest('commonjs', JSON.parse(settings.replace('ts-jest', compiler)));
    });
}

const helloTest = (grains: string) => `
import { Cluster, fixed } from 'protogate';
import { HelloClient, HelloGrainBase } from '${grains}';

class HelloGrain extends HelloGrainBase {
  sayHello({ name }) {
    return { message: 'Hello ' + name };
  }
}

test('says hello', async () => {
  const cluster = new Cluster({ dialect: 'go', cluster: 'test', provider: fixed({ members: [] }), kinds: [HelloGrain.kind] });
  await cluster.join();
  const { message } = await HelloClient.of(cluster, 'x').sayHello({ name: 'Ann' });
  await cluster.leave();
  expect(message).toBe('Hello Ann');
}, 30_000);
`;
