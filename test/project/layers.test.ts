// @slow @background
import { execFile } from 'node:child_process';
import { it } from 'node:test';
import { promisify } from 'node:util';
import { PACKAGE_FOLDER } from '../../src/common/package.ts';

// CI runs only `npm test`.
it('npm run check:layers finds no import that points upwards', async () => {
  await promisify(execFile)(process.execPath, ['scripts/check-layers.mjs'], { cwd: PACKAGE_FOLDER });
});
