import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { type GenerateOptions, generate } from '../../src/codegen/index.ts';

const root = fileURLToPath(new URL('../../', import.meta.url));
const protos = join(root, 'test/codegen/protos');
const listed = ['shop/order', 'names', 'everything', 'legacy', 'edition'].map((name) => `${name}.proto`);

function run(folder: string, options: Partial<GenerateOptions> = {}): Map<string, string> {
  const defaults = { includes: [folder], kindNames: 'both', importExtension: 'ts' } as const;
  const files = generate({ paths: listed.map((file) => join(folder, file)), ...defaults, ...options });
  return new Map(files.map(({ name, content }) => [name, content]));
}

const text = (files: Map<string, string>, name: string) => {
  const content = files.get(name);
  assert.ok(content !== undefined, `${name} is not among ${[...files.keys()].join(', ')}`);
  return content;
};

describe('generated TypeScript', () => {
  let folder: string;
  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'protogate-gen-'));
  });
  after(() => rmSync(folder, { recursive: true, force: true }));

  it('matches the files in test/codegen/gen, from any folder (if not, run npm run generate)', () => {
    const elsewhere = join(folder, 'elsewhere');
    cpSync(protos, elsewhere, { recursive: true });
    const gen = join(root, 'test/codegen/gen');
    const names = readdirSync(gen, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.ts'));
    const committed = new Map(names.map((name) => [name, readFileSync(join(gen, name), 'utf8')]));
    for (const generated of [run(protos), run(protos), run(elsewhere)]) {
      assert.deepEqual([...generated.keys()].sort(), [...committed.keys()].sort());
      for (const [name, content] of generated) assert.equal(content, committed.get(name), name);
    }
  });

  for (const [schema, gen] of [
    ['proto/demo/hello', 'demo/gen'],
    ['examples/typescript/shop', 'examples/typescript/gen'],
  ] as const) {
    it(`matches the files in ${gen} (if not, run npm run generate)`, () => {
      const files = run(join(root, dirname(schema)), { paths: [join(root, `${schema}.proto`)] });
      assert.deepEqual(
        [...files.keys()],
        ['pb', 'codec', 'grain'].map((kind) => `${basename(schema)}_${kind}.ts`),
      );
      for (const [name, content] of files) assert.equal(content, readFileSync(join(root, gen, name), 'utf8'), name);
    });
  }

  it('contains no date and no version', () => {
    for (const content of run(protos).values()) assert.doesNotMatch(content, /\d{4}-\d\d|v\d+\.\d+/);
  });

  it('is the same from the descriptors that buf compiles', async () => {
    const set = join(folder, 'shop.binpb');
    const buf = join(root, 'node_modules/.bin/buf');
    await promisify(execFile)(buf, ['build', '.', '--as-file-descriptor-set', '-o', set], { cwd: protos });
    const theirs = run(protos, { paths: [set], includes: [] });
    for (const [name, content] of run(protos)) assert.equal(text(theirs, name), content, name);
  });

  it('has the comments of the .proto file as docstrings', () => {
    const files = run(protos);
    const messages = text(files, 'shop/order_pb.ts');
    for (const doc of [
      'An order of a customer.',
      ' * Who pays.\n   *\n   * Never empty.',
      'How it is paid.',
      'One article.',
      'The order was sent.',
    ])
      assert.ok(messages.includes(doc), doc);
    const grains = text(files, 'shop/order_grain.ts');
    assert.equal(grains.split(' * Takes orders.\n *\n * One per shop.\n').length, 3, 'grain and client');
    assert.equal(grains.split('   * Forgets the order.\n').length, 3, 'grain and client');
  });

  it('contains no streaming methods', () => {
    assert.doesNotMatch(text(run(protos), 'shop/order_grain.ts'), /follow|upload/i);
  });

  it('uses the kind names of the kindNames option', () => {
    const kind = (options: Partial<GenerateOptions>) =>
      /OrderDeskKind = (.*);/.exec(text(run(protos, options), 'shop/order_grain.ts'))?.[1];
    assert.equal(kind({}), "{ csharp: 'shop.v1.OrderDesk', go: 'OrderDesk' } as const");
    assert.equal(kind({ kindNames: 'package.Service' }), "'shop.v1.OrderDesk'");
    assert.equal(kind({ kindNames: 'Service' }), "'OrderDesk'");
    // A service without a package, whose name is not a valid Go identifier.
    assert.match(text(run(protos), 'names_grain.ts'), /OrderBook2BKind = \{ csharp: 'order_book2b', go: 'OrderBook2B' \}/);
  });

  it('uses the file extension of the importExtension option', () => {
    const imported = (importExtension: GenerateOptions['importExtension']) =>
      /from "(\.\/order_pb.*)"/.exec(text(run(protos, { importExtension }), 'shop/order_grain.ts'))?.[1];
    assert.deepEqual([imported('js'), imported('ts'), imported('none')], ['./order_pb.js', './order_pb.ts', './order_pb']);
  });

  it('contains grains only for the listed files, and messages for imported files too', () => {
    assert.deepEqual([...run(protos, { paths: ['names.proto', 'shop/order.proto'].map((file) => join(protos, file)) }).keys()].sort(), [
      'common/money_codec.ts',
      'common/money_pb.ts',
      'names_codec.ts',
      'names_grain.ts',
      'names_pb.ts',
      'shop/order_codec.ts',
      'shop/order_grain.ts',
      'shop/order_pb.ts',
    ]);
    const main = join(folder, 'main');
    mkdirSync(main, { recursive: true });
    writeFileSync(join(main, 'a.proto'), 'syntax = "proto3"; import "names.proto"; message A { Counter counter = 1; }');
    const files = run(main, { paths: [join(main, 'a.proto')], includes: [protos] });
    assert.deepEqual([...files.keys()].sort(), ['a_codec.ts', 'a_pb.ts', 'names_codec.ts', 'names_pb.ts']);
  });

  it('does not contain imports from other folders than the listed ones', () => {
    const [inside, outside] = [join(folder, 'inside'), join(folder, 'outside')];
    for (const each of [inside, outside]) mkdirSync(each, { recursive: true });
    writeFileSync(join(outside, 'b.proto'), 'message B {}');
    writeFileSync(join(inside, 'a.proto'), 'import "../outside/b.proto"; message A { optional B b = 1; }');
    const message = /"\.\.\/outside\/b\.proto" \(line 1\) not found: .*--include/;
    assert.throws(() => run(inside, { paths: [join(inside, 'a.proto')], includes: [] }), { message });
  });
});
