// The demo starts a C# node and two Go nodes, each in its own cluster, and a gateway that is a member of all three clusters. Then the nodes
// call virtual actors of the other clusters and a Python program, and this program calls an actor over NATS and HTTP.
import { stripVTControlCharacters } from 'node:util';
import { connect, headers } from 'nats';
import { startGateway } from 'protogate';
import { type DemoCluster, DemoSystem, offeredName, PROGRAM_KIND } from '../src/cli/demo/system.ts';
import { stderrLogger } from '../src/common/stderr-logger.ts';
import { eventually, ManagedProcess } from '../src/kit/testkit/index.ts';
import { inCheckout } from '../src/kit/testkit/programs.ts';
import { pythonPackages } from './python.ts';

function print(text = ''): void {
  process.stdout.write(`${process.stdout.isTTY ? text : stripVTControlCharacters(text)}\n`);
}

function title(text: string): void {
  print(`\n\u001b[1m${text}\u001b[0m`);
}

function table(rows: readonly (readonly string[])[]): void {
  const widths = rows[0]?.map((_, column) => Math.max(...rows.map((row) => row[column]?.length ?? 0))) ?? [];
  for (const row of rows) print(`  ${row.map((cell, column) => cell.padEnd(widths[column] ?? 0)).join('  ')}`.trimEnd());
}

/** Starts the program that is a virtual actor, and returns its language. */
async function startProgram(natsUrl: string): Promise<string> {
  const skip = (reason: string) => print(`  A Node.js program replaces the Python program: ${reason}`);
  const packages = await pythonPackages({ skip }, inCheckout('examples/python/requirements.txt'));
  const [command, file] = packages === undefined ? [process.execPath, 'demo/hello.mjs'] : ['python3', 'demo/hello.py'];
  program = await ManagedProcess.start(command, [inCheckout(file), natsUrl], { env: { PYTHONPATH: packages } });
  return packages === undefined ? 'Node.js' : 'Python';
}

async function callOtherClusters(clusters: readonly DemoCluster[], language: string): Promise<void> {
  const rows = [['caller', 'actor in', 'reply', 'median time']];
  const addRow = async (caller: DemoCluster, kind: string, home: string) => {
    const call = () => caller.sayHello(kind, 'Roger');
    // The first calls can fail, because the node has not yet seen the gateway in Consul.
    const reply = await eventually(call, { timeoutMs: 60_000 });
    rows.push([caller.node, home, reply, `${(await medianMs(call)).toFixed(1)} ms`]);
  };
  for (const home of clusters) for (const caller of clusters) if (caller !== home) await addRow(caller, offeredName(home), home.node);
  for (const caller of [clusters[0]!, clusters.at(-1)!]) await addRow(caller, PROGRAM_KIND, language);
  table(rows);
}

async function medianMs(call: () => Promise<unknown>): Promise<number> {
  const times: number[] = [];
  while (times.length < 101) {
    const startMs = performance.now();
    await call();
    times.push(performance.now() - startMs);
  }
  return times.sort((a, b) => a - b)[50]!;
}

async function callOverNatsAndHttp(clusters: readonly DemoCluster[], natsUrl: string, http: string): Promise<void> {
  const [first, last] = [clusters[0]!.name, clusters.at(-1)!.name];
  const subject = 'grain.Hello.Roger.SayHello';
  const nats = await connect({ servers: natsUrl });
  const membership = headers();
  membership.set('Grain-Membership', first);
  const overNats = await nats.request(subject, '{"name":"NATS"}', { headers: membership, timeout: 6000 });
  await nats.close();
  const path = '/v1/grains/Hello/Roger/SayHello';
  const overHttp = await fetch(`http://${http}${path}`, {
    ...{ method: 'POST', body: '{"name":"HTTP"}' },
    headers: { 'Content-Type': 'application/json', 'Grain-Membership': last },
  });
  table([
    ['API', 'request', 'Grain-Membership', 'reply'],
    ['NATS', subject, first, overNats.string()],
    ['HTTP', `POST ${path}`, last, await overHttp.text()],
  ]);
}

async function runDemo(): Promise<void> {
  title('Starting the clusters, and a gateway that joins all of them');
  await system.start(startGateway, stderrLogger(process.stderr, 'error'));
  const { clusters, missing, addresses } = system;
  for (const text of missing) print(`  ${text}`);
  const language = await startProgram(addresses.nats!);
  title(`C# and Go nodes call each other's virtual actors, and a ${language} program`);
  await callOtherClusters(clusters, language);
  title('Programs that speak only NATS or HTTP call the same actors');
  await callOverNatsAndHttp(clusters, addresses.nats!, addresses.http!);
}

const system = new DemoSystem(true);
let program: ManagedProcess | undefined;
let failed = false;
try {
  await runDemo();
} catch (error) {
  failed = true;
  print(`\nThe demo failed: ${(error as Error).stack}`);
} finally {
  await Promise.all([system.stop(), program?.kill()]);
  print('\nAll processes have stopped.');
}
process.exit(failed ? 1 : 0);
