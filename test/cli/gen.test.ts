import assert from 'node:assert/strict';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { create, toBinary } from '@bufbuild/protobuf';
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import { run, spawnCli } from './run.ts';

const hello = fileURLToPath(new URL('../../proto/demo/hello.proto', import.meta.url));
const generated = fileURLToPath(new URL('../../demo/gen', import.meta.url));

describe('protogate gen', () => {
  let folder: string;
  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'protogate-cli-gen-'));
  });
  after(() => rmSync(folder, { recursive: true, force: true }));

  /** Writes files and returns their paths. */
  function files(texts: Readonly<Record<string, string | Uint8Array>>): string[] {
    return Object.entries(texts).map(([name, text]) => {
      const path = join(folder, name);
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, text);
      return path;
    });
  }

  it('writes files and prints their paths', async () => {
    const out = join(folder, 'new/nested/folder');
    const { code, stdout, stderr } = await spawnCli(['gen', hello, '--out', out, '--import-extension', 'ts']);
    assert.deepEqual([code, stderr], [0, '']);
    const names = ['hello_pb.ts', 'hello_codec.ts', 'hello_grain.ts'];
    assert.equal(stdout, names.map((name) => `${join(out, name)}\n`).join(''));
    for (const name of names) {
      assert.equal(readFileSync(join(out, name), 'utf8'), readFileSync(join(generated, name), 'utf8'));
    }
  });

  it('prints the paths as JSON with --json', async () => {
    const { code, stdout } = await run(['gen', hello, '--out', folder, '--kind-names', 'Service', '--json']);
    assert.equal(code, 0);
    assert.deepEqual(JSON.parse(stdout), { files: ['pb', 'codec', 'grain'].map((kind) => join(folder, `hello_${kind}.ts`)) });
    assert.match(readFileSync(join(folder, 'hello_grain.ts'), 'utf8'), /HelloKind = 'Hello';/);
  });

  it('finds imports in the folders of -I, and writes files at their relative paths', async () => {
    const out = join(folder, 'roots');
    const [order] = files({
      'api/shop/order.proto':
        'syntax = "proto3"; package shop; import "money.proto"; service S { rpc M (common.Money) returns (common.Money); }',
      'lib/money.proto': 'syntax = "proto3"; package common; message Money {}',
    });
    const lost = await run(['gen', order as string, '--out', out]);
    assert.equal(lost.code, 2);
    assert.match(lost.stderr, /order\.proto:1: .*import "money\.proto" \(line 1\) not found: add the folder.*--include/);
    const { code, stdout } = await run(['gen', order as string, '-I', join(folder, 'api'), '-I', join(folder, 'lib'), '--out', out]);
    assert.equal(code, 0);
    assert.deepEqual(
      stdout.trim().split('\n'),
      ['money_pb.ts', 'shop/order_pb.ts', 'money_codec.ts', 'shop/order_grain.ts'].map((name) => join(out, name)),
    );
  });

  it('lists the streaming RPCs that it skips', async () => {
    const [file] = files({
      'stream.proto':
        'syntax = "proto3"; package p; message M {} service S { rpc A (M) returns (stream M); rpc B (M) returns (M); rpc C (stream M) returns (M); }',
    });
    const { code, stderr } = await run(['gen', file as string, '--out', join(folder, 'streams')]);
    assert.equal(code, 0);
    assert.deepEqual(
      stderr
        .trim()
        .split('\n')
        .map((line) => line.split(' ')[1]),
      ['p.S.A:', 'p.S.C:'],
    );
  });

  it('reports invalid input and then writes no files', async () => {
    const [broken, escaping, text] = files({
      'bad/broken.proto': 'syntax = "proto3";\nmessage M {\n  string a = ;\n}',
      'escaping.binpb': toBinary(
        FileDescriptorSetSchema,
        create(FileDescriptorSetSchema, { file: [{ name: '../../up.proto', syntax: 'proto3', messageType: [{ name: 'M' }] }] }),
      ),
      'notes.txt': '',
    }) as [string, string, string];
    const out = join(folder, 'nothing');
    for (const [args, message] of [
      [[join(folder, 'absent.proto')], /absent\.proto/],
      [[broken], /broken\.proto:3: /],
      [[escaping], /up\.proto would be written outside/],
      [[text], /notes\.txt is not a folder, a \.proto file/],
      [[hello, '-I', join(folder, 'absent')], /absent is not a folder/],
      [[hello, '--kind-names', 'mine'], /Allowed choices are both, package\.Service, Service/],
      [[], /missing required argument/],
    ] as const) {
      const { code, stdout, stderr } = await run(['gen', ...args, '--out', out]);
      assert.deepEqual([code, stdout], [2, ''], stderr);
      assert.match(stderr, message);
      assert.equal(existsSync(out), false);
    }
    const { code, stderr } = await run(['gen', hello]);
    assert.equal(code, 2);
    assert.match(stderr, /--out/);
  });

  it('explains what to install if the optional dependencies are missing', async () => {
    const hook =
      'export const resolve = (name, context, next) => name.startsWith("@bufbuild/protoplugin") ? next("@bufbuild/protoplugin-left-out", context) : next(name, context)';
    const register = `import { register } from 'node:module'; register('data:text/javascript,${encodeURIComponent(hook)}')`;
    const preload = `--import=data:text/javascript,${encodeURIComponent(register)}`;
    const { code, stderr } = await spawnCli(['gen', hello, '--out', folder], { ...process.env, NODE_OPTIONS: preload });
    assert.equal(code, 2, stderr);
    assert.match(stderr, /optional dependencies/);
  });
});
