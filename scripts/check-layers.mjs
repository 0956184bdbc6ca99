// Checks the direction of imports (docs/ARCHITECTURE.md). If dependency-cruiser cannot use the installed TypeScript compiler, it finds no
// modules and reports "no violations". So this script also checks the number of modules.
// It also checks which files read the text of secrets.
import { readdirSync, readFileSync } from 'node:fs';
// The command refuses to run with Node.js 20. The library works.
import { cruise } from 'dependency-cruiser';
import readTsConfig from 'dependency-cruiser/config-utl/extract-ts-config';
import config from '../.dependency-cruiser.cjs';

const sources = readdirSync('src', { recursive: true }).filter((file) => file.endsWith('.ts')).length;
const { options, ...ruleSet } = config;
const { output } = await cruise(['src'], { ...options, validate: true, ruleSet }, undefined, { tsConfig: readTsConfig('tsconfig.json') });
const { summary, modules } = output;
for (const { rule, from, to } of summary.violations) console.error(`${rule.name}: ${from} -> ${to}`);
const seen = modules.filter((module) => module.source.startsWith('src/')).length;
if (seen < sources) console.error(`only ${seen} of ${sources} source files were examined`);

/** The files that open connections or compare tokens. All others can only pass a `Secret` on, so they cannot print it. */
const READ_SECRETS = [
  'src/cli/gateway-client.ts',
  'src/gateway/clusters/access.ts',
  'src/gateway/nats/client/dial-options.ts',
  'src/member/providers/consul/http.ts',
  'src/member/providers/kubernetes/pod-api.ts',
];
const revealing = modules
  .map(({ source }) => source)
  .filter((source) => source.startsWith('src/') && !READ_SECRETS.includes(source) && readFileSync(source, 'utf8').includes('.reveal('));
for (const source of revealing) console.error(`${source} reads the text of a secret: only ${READ_SECRETS.join(', ')} may do so`);
if (summary.error > 0 || seen < sources || revealing.length > 0) process.exit(1);
const folderOf = (path) => /^src\/([^/]+)\//.exec(path)?.[1];
const imports = modules.flatMap(({ source, dependencies }) => dependencies.map(({ resolved }) => [folderOf(source), folderOf(resolved)]));
const arrows = new Set(imports.filter(([from, to]) => from && to && from !== to).map(([from, to]) => `${from} -> ${to}`));
console.log(
  `layers: ${seen} files, no import points upwards, ${arrows.size} arrows between folders of src: ${[...arrows].sort().join(', ')}`,
);
