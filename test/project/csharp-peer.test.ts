// How scripts/csharp-peer.mjs chooses the C# peer. CI has no SDK, so a shell script takes the place of `dotnet`.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { appendFileSync, cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { it } from 'node:test';
import { inCheckout } from '../../src/kit/testkit/programs.ts';

/** Has no access to NuGet. Its compiler copies one source file, and refuses the word `mistake`. */
const DOTNET = `#!/bin/sh
case $1 in
--list-sdks) echo '10.0.100 [sdk]' ;;
restore) echo 'error NU1301'; exit 1 ;;
build)
  grep mistake interop/csharp/src/Node.cs && exit 1
  while [ "$1" != -o ]; do shift; done
  mkdir "$2" && cp interop/csharp/src/Node.cs "$2/peer.dll" && echo run >> builds ;;
esac`;

it('compiles changed sources of the C# peer if there is an SDK, and does not fall back after an error', (t) => {
  const root = mkdtempSync(join(tmpdir(), 'protogate-csharp-'));
  t.after(() => rmSync(root, { recursive: true }));
  for (const path of ['scripts/csharp-peer.mjs', 'scripts/tools.mjs', 'interop/csharp'])
    cpSync(inCheckout(path), join(root, path), { recursive: true, filter: (file) => !file.endsWith('/csharp/bin') });
  mkdirSync(join(root, 'csharp-peer'));
  for (const file of ['peer.dll', 'Proto.Cluster.dll']) writeFileSync(join(root, 'csharp-peer', file), 'archive');
  execFileSync('tar', ['-cJf', `csharp-1-${process.platform}-${process.arch}.tar.xz`, 'csharp-peer'], { cwd: root });
  // The SDK of the machine must not be found.
  const bin = join(root, 'bin');
  mkdirSync(bin);
  execFileSync('sh', ['-c', 'for name in sh tar xz dirname mktemp rm grep cat mkdir cp; do ln -s "$(command -v $name)" .; done'], {
    cwd: bin,
  });
  const script = `const peer = await import('./scripts/csharp-peer.mjs'); await peer.installCsharpPeer(); console.log(peer.csharpOrigin())`;
  const options = { cwd: root, env: { PATH: bin, HOME: root, PROTOGATE_PEERS: root }, encoding: 'utf8', stdio: 'pipe' } as const;
  const install = () => execFileSync(process.execPath, ['--input-type=module', '-e', script], options);
  const program = join(root, '.cache/peers/csharp/peer.dll');
  const source = join(root, 'interop/csharp/src/Node.cs');

  assert.match(install(), /^ready-made, because no .NET 10 SDK/);
  assert.equal(readFileSync(program, 'utf8'), 'archive');

  writeFileSync(join(bin, 'dotnet'), DOTNET, { mode: 0o755 });
  for (let i = 0; i < 2; i++) assert.match(install(), /^compiled from interop\/csharp/);
  assert.deepEqual([readFileSync(program), readFileSync(join(root, 'builds'), 'utf8')], [readFileSync(source), 'run\n']);

  appendFileSync(source, 'a mistake');
  assert.throws(install, /a mistake\s+interop\/csharp does not compile/);
  assert.equal(existsSync(program), false);
});
