import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { it } from 'node:test';
import { connect } from 'nats';
import { PACKAGE_FOLDER } from '../../../src/common/package.ts';
import { loadConfig, startGateway } from '../../../src/index.ts';
import { ConsulServer, eventually, freePort, NatsServer } from '../../../src/kit/testkit/index.ts';
import { moduleInCheckout } from '../../../src/kit/testkit/programs.ts';
import { recordingLogger } from '../nats-api/echo-client.ts';

const PATIENT = { timeoutMs: 60_000 };

it('a gateway connected to a leaf node uses the streams and buckets of another JetStream domain', async (t) => {
  const [folder, consul, port] = await Promise.all([mkdtemp(join(tmpdir(), 'protogate-domain-')), ConsulServer.start(), freePort()]);
  const server = async (name: string, leafnodes: string) => {
    const file = join(folder, `${name}.conf`);
    await writeFile(
      file,
      `server_name: ${name}\njetstream { domain: ${name}, store_dir: "${folder}/${name}" }\nleafnodes { ${leafnodes} }\n`,
    );
    return NatsServer.start({ flags: ['--config', file] });
  };
  const hub = await server('hub', `listen: "127.0.0.1:${port}"`);
  const leaf = await server('leaf', `remotes: [ { url: "nats://127.0.0.1:${port}" } ]`);
  const client = await connect({ servers: hub.url });
  t.after(async () => {
    await client.close();
    await Promise.all([consul.stop(), hub.stop(), leaf.stop()]);
    await rm(folder, { recursive: true, force: true });
  });
  const manager = await client.jetstreamManager();
  await manager.streams.add({ name: 'MOODS', subjects: ['moods.*'] });
  const schemas = await client.jetstream().views.kv('SCHEMAS');
  await schemas.put('hello.proto', await readFile(join(PACKAGE_FOLDER, 'proto/demo/hello.proto')));

  const file = join(folder, 'gateway.json');
  const config = {
    memberships: [{ name: 'm', dialect: 'go', cluster: 'c', listen: '127.0.0.1:0', provider: { consul: { url: consul.url } } }],
    nats: { url: leaf.url, jetstream: { domain: 'hub' }, schemaBucket: 'SCHEMAS' },
    host: moduleInCheckout('test/gateway/routes/legacy-module.ts'),
    streams: [
      {
        ...{ stream: 'MOODS', durable: 'protogate', ordered: 'key', maxDeliver: 1, deadLetter: { stream: 'MOODS_DLQ' } },
        route: { kind: 'Moody', identity: '$1', type: 'hello.HelloRequest', timeout: '500ms' },
      },
    ],
  };
  await writeFile(file, JSON.stringify(config));
  const signal = AbortSignal.timeout(60_000);
  const gateway = await startGateway((await loadConfig({ file, env: {} })).config, { logger: recordingLogger(), signal });
  t.after(async () => {
    await gateway.drain();
    await gateway.close();
  });

  // The actor does not reply, so the message becomes a dead letter.
  await client.jetstream().publish('moods.sad', '{"name":"Ann"}');
  await eventually(async () => (await manager.streams.info('MOODS_DLQ')).state.messages === 1, PATIENT);
  const namesIn = async (domain: string) => {
    const names: string[] = [];
    for await (const name of (await client.jetstreamManager({ domain })).streams.names()) names.push(name);
    return names.sort();
  };
  assert.deepEqual(await namesIn('hub'), ['KV_SCHEMAS', 'KV_protogate_leases', 'MOODS', 'MOODS_DLQ']);
  assert.deepEqual(await namesIn('leaf'), []);
});
