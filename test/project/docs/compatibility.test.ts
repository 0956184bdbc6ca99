import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { it } from 'node:test';
import { inCheckout } from '../../../src/kit/testkit/programs.ts';
import { DOCUMENT, documentWith } from '../../interop/conformance/document.ts';
import { committedResults } from '../../interop/conformance/peers.ts';

it('docs/COMPATIBILITY.md contains the results in interop/results.json', () => {
  assert.equal(readFileSync(DOCUMENT, 'utf8'), documentWith(committedResults()), 'run `npm run compatibility`');
});

const read = (path: string) => readFileSync(inCheckout(path), 'utf8');
const lines = read('docs/COMPATIBILITY.md').split('\n');
const hasRow = (...texts: string[]) => lines.some((line) => texts.every((text) => line.includes(text)));

it('docs/COMPATIBILITY.md lists the library of each peer as tested', () => {
  const modules = readdirSync(inCheckout('interop/go'), { recursive: true, encoding: 'utf8' }).filter((file) => file.endsWith('go.mod'));
  const versions = modules.map((file) => /protoactor-go v0\.0\.0-\d+-(\w+)/.exec(read(`interop/go/${file}`))![1]!);
  versions.push(`Proto.Actor ${/"Proto.Cluster" Version="(.+?)"/.exec(read('interop/csharp/peer.csproj'))![1]}`);
  for (const version of versions) assert.ok(hasRow(version, '| tested'), version);
});

it('docs/COMPATIBILITY.md lists each lookup of the C# peer that has several members as tested', () => {
  const lookups = read('interop/csharp/src/ClusterSetup.cs').match(/(?<=new )(?!Single)\w+Lookup/g)!;
  for (const lookup of lookups) assert.ok(hasRow(lookup, '| tested'), lookup);
});

it('docs/COMPATIBILITY.md names each part of the library that the C# peer replaces', () => {
  const sources = readdirSync(inCheckout('interop/csharp/src')).map((file) => read(`interop/csharp/src/${file}`));
  const replacements = sources.join('').match(/(?<=class )\w+(?= : I(?!Actor)[A-Z])|(?<=class )\w*Grain(?= : IActor)/g)!;
  for (const name of replacements) assert.ok(hasRow('our imitation', `\`${name}\``), name);
});
