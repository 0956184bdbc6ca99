// `npm run demo`: installs what is missing, then plays the demo. With `-- --stay`, it runs `protogate demo`, which needs less.
import { install, prepare } from './prepare.mjs';
import { root } from './tools.mjs';

const stays = process.argv.includes('--stay');
try {
  // The demo has a stand-in for the C# node.
  await (stays ? install({ forDemo: true, needsCsharp: false }) : prepare({ needsCsharp: false }));
} catch (error) {
  console.error(`\n${error.message}`);
  process.exit(1);
}
// The demo runs in this process. If it had its own, this one would end before it on Ctrl+C.
process.chdir(root);
const { register } = await import('tsx/esm/api');
register();
process.argv.splice(2, process.argv.length, 'demo');
await import(stays ? '../src/cli/main.ts' : '../demo/demo.ts');
