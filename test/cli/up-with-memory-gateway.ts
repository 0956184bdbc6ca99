import { runProcess } from '../../src/cli/run-process.ts';
import type { StartGateway } from '../../src/gateway/contract.ts';
import { elapse } from '../elapse.ts';
import { startHttpApi } from '../gateway/http-api/start-http-api.ts';

// `protogate up` with a gateway that has only an HTTP API.
// GATEWAY=incomplete: one cluster is joined a second later than the other.
// GATEWAY=hangs: it never finishes draining or closing. GATEWAY=never-starts: it never finishes starting.
// GATEWAY=noisy: it logs 2 MB. GATEWAY=forgets: nobody awaits a promise that rejects.
// CLOCK=slow: `performance.now()` advances 10 ms per second. Timers are not slower.

const behaviour = process.env['GATEWAY'];
if (process.env['CLOCK'] === 'slow') performance.now = () => process.uptime() * 10;

const start: StartGateway = async (_, { signal, logger }) => {
  logger.debug({}, 'starting');
  if (behaviour === 'noisy') for (let i = 0; i < 2000; i++) logger.debug({}, 'x'.repeat(1000));
  if (behaviour === 'never-starts') {
    process.stderr.write('starting\n');
    await elapse(600_000, 'a start that hangs', { signal });
  }
  if (behaviour === 'forgets') void Promise.reject(new Error('no database'));
  const { http, clusters, state } = await startHttpApi();
  const startedMs = performance.now();
  return {
    clusters,
    addresses: { memberships: { dotnet: '127.0.0.1:8090' }, nats: 'nats://127.0.0.1:4222', http: http.address },
    status: () => {
      const isComplete = behaviour !== 'incomplete' || performance.now() > startedMs + 1000;
      const go = isComplete ? { ready: true, detail: 'joined' } : { ready: false, detail: 'not a member of orders' };
      return { ...state.report, memberships: { ...state.report.memberships, go } };
    },
    drain: () => (behaviour === 'hangs' ? elapse(600_000, 'a drain that hangs') : http.drain()),
    close: () => (behaviour === 'hangs' ? elapse(600_000, 'a close that hangs') : http.close()),
  };
};

await runProcess(start);
