// Folders of src/, lowest first. A folder may import itself and the folders before it, never one after it.
const rooms = [
  'common',
  'member/wire',
  'member/hashing',
  'member/actor',
  'member/remote',
  'member/dialects',
  'member/cluster',
  'member/providers',
  'member/state',
  'gateway/api',
  'gateway/nats',
  'gateway/schemas',
  'gateway/http-api',
  'gateway',
  'codegen',
  'kit/testkit',
  'kit/conformance',
  'cli',
];
// The files of gateway/ itself are above its rooms.
const pathOf = (room) => (room === 'gateway' ? 'gateway/(?!(api|nats|schemas|http-api)/)' : `${room}/`);
const above = (i) => [...rooms.slice(i + 1).map(pathOf), 'index\\.ts$'].join('|');
const upward = rooms.slice(0, -1).map((room, i) => ({
  name: `${room}-imports-upwards`,
  severity: 'error',
  from: { path: `^src/${pathOf(room)}` },
  to: { path: `^src/(${above(i)})` },
}));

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
    {
      name: 'nats-client-imports-upwards',
      severity: 'error',
      from: { path: '^src/gateway/nats/client/' },
      to: { path: '^src/gateway/nats/(?!client/)' },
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
