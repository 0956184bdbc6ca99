import { freePort, NatsServer } from '../../../src/kit/testkit/index.ts';

/** Starts three JetStream servers with the names n0, n1 and n2. The caller stops them. */
export async function startCluster(): Promise<readonly NatsServer[]> {
  const ports = await Promise.all([freePort(), freePort(), freePort()]);
  const routes = ports.map((port) => `nats://127.0.0.1:${port}`);
  const flags = (i: number) => ['--name', `n${i}`, '--cluster_name', 'c', '--cluster', `${routes[i]}`, '--routes', routes.join()];
  return Promise.all(ports.map((_, i) => NatsServer.start({ jetStream: true, flags: flags(i) })));
}
