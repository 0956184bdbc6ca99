const { readdirSync } = require('node:fs');

// The folders of src/, lowest first. A file imports only from its own folder and from the folders before it. Imports of types count too.
// '.' stands for the files that are directly in a folder. '*' stands for all folders that are not listed: new sources of kinds.
const layers = {
  src: ['common', 'member', 'gateway', 'codegen', 'kit', 'cli', '.'],
  'src/member': ['wire', 'hashing', 'actor', 'remote', 'dialects', 'cluster', 'providers', 'state'],
  'src/member/cluster': ['members', 'calls', 'liveness', 'gossip', 'placement', 'activations', 'pub-sub', '.', 'grains'],
  'src/gateway': [
    ...['gen', 'api', 'telemetry', 'calls', 'nats', 'config', 'schemas', 'transcode', 'routes', 'checks', 'http-api', 'clusters'],
    ...['federation', 'programs', 'hosting', '*', 'streams', 'nats-api', 'doctor', 'dashboard', '.'],
  ],
  'src/gateway/nats': ['client', '.'],
  'src/kit': ['testkit', 'conformance'],
};
/** Files that can import upwards: the list of exports, and `ClusterInit.cluster`, which has the type `Cluster`. */
const exceptions = { 'src/member/cluster': '^src/member/cluster/(index|activations/kind)\\.ts$' };

const pathOf = (parent, folders) => `^${parent}/(${folders.map((folder) => (folder === '.' ? '[^/]+$' : `${folder}/`)).join('|')})`;
/** Replaces '*'. A folder without a place could import everything. */
function foldersOf(parent) {
  const listed = layers[parent];
  const others = readdirSync(parent, { withFileTypes: true }).flatMap((each) =>
    each.isDirectory() && !listed.includes(each.name) ? each.name : [],
  );
  if (others.length > 0 && !listed.includes('*')) throw new Error(`add ${others.join(', ')} to '${parent}' in .dependency-cruiser.cjs`);
  return listed.flatMap((folder) => (folder === '*' ? others : folder));
}

const upward = Object.keys(layers).flatMap((parent) =>
  foldersOf(parent).flatMap((folder, i, folders) =>
    i === folders.length - 1
      ? []
      : {
          name: `${parent}/${folder} imports upwards`,
          severity: 'error',
          from: { path: pathOf(parent, [folder]), ...(parent in exceptions && { pathNot: exceptions[parent] }) },
          to: { path: pathOf(parent, folders.slice(i + 1)) },
        },
  ),
);

module.exports = {
  forbidden: [
    ...upward,
    { name: 'no-cycles', severity: 'error', from: {}, to: { circular: true, viaOnly: { dependencyTypesNot: ['type-only'] } } },
    {
      name: 'pure-rooms-do-no-io',
      severity: 'error',
      from: { path: '^src/member/(wire|hashing)/' },
      // `buffer` is memory.
      to: { dependencyTypes: ['core'], pathNot: '^buffer$' },
    },
    {
      name: 'dialects-do-not-meet',
      severity: 'error',
      from: { path: '^src/member/dialects/([^/]+)/' },
      to: { path: '^src/member/dialects/[^/]+/', pathNot: '^src/member/dialects/($1|gen)/' },
    },
    {
      name: 'one-way-into-nats',
      severity: 'error',
      from: { path: '^src/', pathNot: '^src/gateway/nats/client/' },
      to: { path: '^node_modules/(nats|@nats-io)/' },
    },
    { name: 'no-tests-in-product', severity: 'error', from: { path: '^src/' }, to: { path: '^(test|bench|demo)/' } },
    { name: 'not-to-dev-dependencies', severity: 'error', from: { path: '^src/' }, to: { dependencyTypes: ['npm-dev'] } },
    { name: 'unresolvable', severity: 'error', from: {}, to: { couldNotResolve: true } },
  ],
  options: {
    doNotFollow: { path: 'node_modules' },
    tsPreCompilationDeps: true,
    tsConfig: { fileName: 'tsconfig.json' },
    enhancedResolveOptions: { exportsFields: ['exports'], conditionNames: ['import', 'types', 'default'] },
  },
};
