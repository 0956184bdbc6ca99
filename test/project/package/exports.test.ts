import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { PACKAGE_FOLDER } from '../../../src/common/package.ts';
import * as generated from '../../../src/generated.ts';
import * as main from '../../../src/index.ts';
import * as testkit from '../../../src/kit/testkit/index.ts';
import * as nats from '../../../src/nats.ts';

const read = (path: string) => readFileSync(join(PACKAGE_FOLDER, path), 'utf8');
const LIST = /^export (type )?\{([^}]*)\} from '[^']+';$/gm;
const MODULES: Readonly<Record<string, object>> = { '': main, '/generated': generated, '/nats': nats, '/testkit': testkit };

const entries = Object.entries<{ readonly default: string }>(JSON.parse(read('package.json')).exports).map(([path, files]) => {
  const source = read(files.default.replace(/^\.\/dist(.*)\.js$/, 'src$1.ts'));
  const names = [...source.matchAll(LIST)].flatMap(([, type = '', list = '']) =>
    itemsOf(list).map((item) => type + item.replace(/\w+ as /, '')),
  );
  return { entry: `protogate${path.slice(1)}`, source, names, module: MODULES[path.slice(1)]! };
});

function itemsOf(list: string): readonly string[] {
  return list.split(',').flatMap((item) => item.trim() || []);
}

describe('the entries of the package', () => {
  it('contain only lists of names', () => {
    for (const { entry, source, names, module } of entries) {
      assert.equal(
        source
          .replace(LIST, '')
          .replace(/^\/\/.*$/gm, '')
          .trim(),
        '',
        entry,
      );
      assert.deepEqual(Object.keys(module).sort(), names.filter((name) => !name.startsWith('type ')).sort(), entry);
    }
  });

  // If you change this file, write the change into CHANGELOG.md.
  it('export the names in exports.txt', () => {
    const exported = entries.flatMap(({ entry, names }) => names.map((name) => `${entry} ${name}`));
    const inWire = Object.keys(generated.wire).map((name) => `protogate/generated wire.${name}`);
    assert.deepEqual([...exported, ...inWire].sort(), read('test/project/package/exports.txt').trim().split('\n'));
  });

  it('export each name that a page or an example imports', () => {
    const files = ['docs', 'examples'].flatMap((folder) =>
      readdirSync(join(PACKAGE_FOLDER, folder), { recursive: true, encoding: 'utf8' })
        .filter((file) => /\.(md|[cm]?[jt]s)$/.test(file) && !file.includes('node_modules'))
        .map((file) => join(folder, file)),
    );
    const imported = ['README.md', ...files].flatMap((file) =>
      [...read(file).matchAll(/\{([^{}]*)\} (?:from |= require\(|= await import\()['"](protogate[^'"]*)['"]/g)].flatMap(
        ([, list = '', entry]) => itemsOf(list).map((item) => ({ file, entry, name: /^(?:type )?(\w+)/.exec(item)?.[1] })),
      ),
    );
    assert.ok(imported.length > 50, `found only ${imported.length} imports`);
    const namesOf = (wanted: string | undefined) => entries.find(({ entry }) => entry === wanted)?.names ?? [];
    const missing = imported.filter(({ entry, name }) => !namesOf(entry).some((each) => each === name || each === `type ${name}`));
    assert.deepEqual(missing, []);
  });
});
