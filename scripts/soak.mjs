// `npm run soak [-- SECONDS]`: the tests with constant load, for ten minutes by default, with all their variants.
const seconds = process.argv[2] ?? '600';
process.env.SOAK_SECONDS = seconds;
const files = [
  'test/soak',
  'test/gateway/streams/books.test.ts',
  'test/interop/matrix',
  'test/interop/conformance',
  'test/interop/kubernetes',
  'test/interop/federation.test.ts',
  'test/interop/membership-lifecycle.test.ts',
  'test/project/package/package.test.ts',
  'test/member/cluster/simulation.test.ts',
];
process.argv = [...process.argv.slice(0, 2), ...files, `--test-timeout=${(Number(seconds) + 1200) * 1000}`];
await import('./test.mjs');
