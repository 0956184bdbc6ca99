import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { it } from 'node:test';
import { PACKAGE_FOLDER } from '../../../src/common/package.ts';
import { eventually, freePort } from '../../../src/kit/testkit/index.ts';
import { Rig } from '../rig.ts';

const PATIENT = { timeoutMs: 60_000 };

it('a gateway connected to a leaf node uses the streams and buckets of another JetStream domain', async (t) => {
  const port = await freePort();
  const domain = (name: string, leafnodes: string) => ({
    jetStream: true,
    natsConfig: `server_name: ${name}\njetstream { domain: ${name} }\nleafnodes { ${leafnodes} }\n`,
  });
  const hub = await Rig.start(domain('hub', `listen: "127.0.0.1:${port}"`));
  const leaf = await Rig.forTest(t, domain('leaf', `remotes: [ { url: "nats://127.0.0.1:${port}" } ]`));
  t.after(() => hub.close());
  const client = hub.nats;
  const manager = await client.jetstreamManager();
  await manager.streams.add({ name: 'MOODS', subjects: ['moods.*'] });
  const schemas = await client.jetstream().views.kv('SCHEMAS');
  await schemas.put('hello.proto', await readFile(join(PACKAGE_FOLDER, 'proto/demo/hello.proto')));

  await leaf.gateway({
    nats: { jetstream: { domain: 'hub' }, schemaBucket: 'SCHEMAS' },
    schemas: [],
    host: 'test/gateway/routes/legacy-module.ts',
    streams: [
      {
        ...{ stream: 'MOODS', durable: 'protogate', ordered: 'key', maxDeliver: 1, deadLetter: { stream: 'MOODS_DLQ' } },
        route: { kind: 'Moody', identity: '$1', type: 'hello.HelloRequest', timeout: '500ms' },
      },
    ],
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
