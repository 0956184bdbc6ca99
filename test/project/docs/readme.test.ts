import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { it, type TestContext } from 'node:test';
import { loadConfig } from '../../../src/index.ts';

const read = (page: string) => readFileSync(new URL(`../../../${page}`, import.meta.url), 'utf8');

/** Loads the YAML examples of a page as one configuration. */
async function configIn(page: string, t: TestContext) {
  const folder = mkdtempSync(join(tmpdir(), 'protogate-readme-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'gateway.yaml');
  const sections = [...read(page).matchAll(/```yaml\n(.*?)```/gs)].map(([, section]) => section);
  writeFileSync(file, sections.join(''));
  mkdirSync(join(folder, 'proto'));
  writeFileSync(join(folder, 'grains.ts'), '');
  return (await loadConfig({ file, env: {} })).config;
}

it('the configuration in the README is valid and listens only on the local machine', async (t) => {
  const readme = read('README.md');
  const config = await configIn('README.md', t);
  for (const { listen, advertise = listen } of config.memberships)
    assert.deepEqual([listen.host, advertise.host], ['127.0.0.1', '127.0.0.1']);
  assert.deepEqual(
    config.federation.map(({ kind }) => kind),
    ['Order', 'Stock'],
  );
  assert.equal(config.http?.listen.host, '127.0.0.1');
  assert.ok(readme.indexOf('## Install') < readme.indexOf('npx protogate'));
});

it('the configuration in docs/kotlin.md is valid', async (t) => {
  const { memberships, federation } = await configIn('docs/kotlin.md', t);
  assert.deepEqual([memberships.length, federation.length], [2, 2]);
});

it('the configuration in docs/programs.md is valid', async (t) => {
  const { programs, federation } = await configIn('docs/programs.md', t);
  assert.deepEqual([programs.length, federation.length], [1, 1]);
});
