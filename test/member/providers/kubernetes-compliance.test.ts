import { after, before } from 'node:test';
import { csharp, go } from '../../../src/member/dialects/index.ts';
import type { ApiServer } from '../../kubernetes/api-server.ts';
import { startApiServer } from '../../kubernetes/start-api-server.ts';
import { providerCompliance } from './compliance.ts';
import { type PodNode, PodNodes } from './kubernetes-nodes.ts';

let server: ApiServer;
before(async () => {
  server = await startApiServer();
});
after(() => server.stop());

for (const dialect of [csharp, go])
  providerCompliance(`Kubernetes (${dialect.name})`, async (t) => {
    const nodes = await PodNodes.create(t, server);
    const created: PodNode[] = [];
    return {
      async node(options) {
        // A process at the same address runs in the same pod.
        const former = created.find(({ port }) => port === options?.port);
        const node = await nodes.node({ dialect, ...options, ...(former && { pod: former.pod }) });
        created.push(node);
        node.onCrash = () => node.pod.setReady(false);
        await former?.pod.setReady(true);
        return node;
      },
    };
  });
