import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { connect, type NatsConnection } from 'nats';
import { PACKAGE_FOLDER } from '../../src/common/package.ts';
import { loadConfig, type RunningGateway, startGateway } from '../../src/index.ts';
import { ConsulServer, NatsServer } from '../../src/kit/testkit/index.ts';
import { moduleInCheckout } from '../../src/kit/testkit/programs.ts';
import { recordingLogger } from './nats-api/echo-client.ts';

/** Starts a gateway with the kinds of a module, its own Consul and NATS servers, and a NATS client. */
export async function startSmallGateway(
  context: TestContext,
  config: { readonly host: string; readonly limits?: object },
): Promise<{ readonly gateway: RunningGateway; readonly client: NatsConnection }> {
  const folder = await mkdtemp(join(tmpdir(), 'protogate-small-'));
  const [consul, server] = await Promise.all([ConsulServer.start(), NatsServer.start()]);
  const client = await connect({ servers: server.url });
  let gateway: RunningGateway | undefined;
  context.after(async () => {
    await gateway?.drain();
    await gateway?.close();
    await client.close();
    await Promise.all([consul.stop(), server.stop()]);
    await rm(folder, { recursive: true, force: true });
  });
  const file = join(folder, 'gateway.json');
  const whole = {
    memberships: [{ name: 'm', dialect: 'go', cluster: 'c', listen: '127.0.0.1:0', provider: { consul: { url: consul.url } } }],
    nats: { url: server.url },
    schemas: [join(PACKAGE_FOLDER, 'proto/demo')],
    ...config,
    host: moduleInCheckout(config.host),
  };
  await writeFile(file, JSON.stringify(whole));
  const signal = AbortSignal.timeout(60_000);
  gateway = await startGateway((await loadConfig({ file, env: {} })).config, { logger: recordingLogger(), signal });
  return { gateway, client };
}
