// `npm run chaos [-- OPTIONS]` and `npm run chaos:harm [-- SECONDS]`: installs what is missing, then runs test/chaos or test/chaos/harm.
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { installCurrentNatsServer, prepare } from './prepare.mjs';

const isHarm = process.argv[2] === '--harm';
if (isHarm) process.argv.splice(2, 1);
else process.env.PROTOGATE_NATS_SERVER ||= installCurrentNatsServer();
await prepare();
const { compileTemporarily } = await import('./test/compile.mjs');
const compiled = await compileTemporarily();
process.env.PROTOGATE_COMPILED = compiled;
await import(pathToFileURL(join(compiled, isHarm ? 'test/chaos/harm/main.js' : 'test/chaos/main.js')).href);
