import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFile, symlink, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { headers, type NatsConnection } from 'nats';
import { parse } from 'yaml';
import { PACKAGE_FOLDER } from '../../src/common/package.ts';
import { eventually, freePort, type GatewayProcess, ManagedProcess, type Peer, skipWithout } from '../../src/kit/testkit/index.ts';
import { makeCertificate, noOpenssl } from '../certificate.ts';
import { TestProgram } from '../gateway/programs/test-program.ts';
import { Rig } from '../gateway/rig.ts';
import { labelsIn, namesIn } from './prom-expression.ts';

/** A span in the JSON format of OTLP. */
interface Span {
  readonly traceId: string;
  readonly spanId: string;
  readonly parentSpanId?: string;
  readonly name: string;
  /** 1: internal, 2: server, 3: client, 5: consumer. */
  readonly kind: number;
  readonly attributes: readonly { readonly key: string; readonly value: { readonly stringValue?: string } }[];
}

interface Export {
  readonly resourceSpans: readonly { readonly scopeSpans: readonly { readonly spans: readonly Span[] }[] }[];
}

interface Alert {
  readonly alert: string;
  readonly expr: string;
  readonly annotations: Readonly<Record<string, string>>;
}

interface Panel {
  /** Absent in headings. */
  readonly targets?: readonly { readonly expr: string; readonly legendFormat: string }[];
}

const attribute = (span: Span | undefined, name: string) => span?.attributes.find(({ key }) => key === name)?.value.stringValue;

/** Receives the spans of the gateway, as a collector does. */
class Receiver {
  readonly spans: Span[] = [];
  readonly #server = createServer(async (request, response) => {
    const { resourceSpans } = JSON.parse(Buffer.concat(await request.toArray()).toString()) as Export;
    this.spans.push(...resourceSpans.flatMap(({ scopeSpans }) => scopeSpans.flatMap(({ spans }) => spans)));
    response.setHeader('content-type', 'application/json').end('{}');
  });

  async open(): Promise<string> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  close(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }

  /** Waits for the span with this id, and returns it after its ancestors. The first one is a child of `root`. */
  async path(spanId: string, root: string): Promise<Span[]> {
    const path: Span[] = [];
    for (let id = spanId; id !== root; id = path[0]?.parentSpanId ?? '') {
      path.unshift(await this.find(({ spanId }) => spanId === id));
    }
    return path;
  }

  find(accept: (span: Span) => boolean): Promise<Span> {
    return eventually(() => this.spans.find(accept) ?? false, { timeoutMs: 20_000 });
  }
}

/** The JavaScript examples in docs/tracing.md. */
async function codeOfGuide(): Promise<string[]> {
  const guide = await readFile(join(PACKAGE_FOLDER, 'docs/tracing.md'), 'utf8');
  return Array.from(guide.matchAll(/```js\n(.*?)```/gs), ([, code = '']) => code);
}

it('the guide shows how to see that the collector does not reply', async () => {
  const endSpan = `import { trace } from '@opentelemetry/api'; trace.getTracer('test').startSpan('a').end(); setTimeout(() => {}, 60_000);`;
  const code = [...(await codeOfGuide()), endSpan].join('\n');
  const env = { OTEL_EXPORTER_OTLP_ENDPOINT: `http://127.0.0.1:${await freePort()}`, OTEL_EXPORTER_OTLP_TIMEOUT: '500' };
  const variables = Object.entries(env).map((entry) => entry.join('='));
  const program = await ManagedProcess.start('env', [...variables, process.execPath, '--input-type=module', '--eval', code]);
  try {
    await eventually(() => program.log.join().includes('ECONNREFUSED'), { timeoutMs: 30_000 });
  } finally {
    await program.kill();
  }
});

describe('monitoring', { skip: skipWithout('csharp', 'go-s') || noOpenssl }, () => {
  const receiver = new Receiver();
  let rig: Rig;
  let peers: Peer[];
  let gateway: GatewayProcess;
  let nats: NatsConnection;
  let calls = 0;

  before(async () => {
    rig = await Rig.start({ jetStream: true });
    const { folder } = rig;
    peers = await Promise.all([rig.peer('csharp', 'csharp', { kinds: ['Counter'] }), rig.peer('go-s', 'go', { kinds: ['Hello'] })]);
    const addresses = await Promise.all(peers.map(async ({ ready }) => (await ready).address));
    // The gateway runs with the file of the guide.
    const [otel = ''] = await codeOfGuide();
    await writeFile(join(folder, 'otel.mjs'), otel);
    await symlink(join(PACKAGE_FOLDER, 'node_modules'), join(folder, 'node_modules'));
    process.env['OTEL_EXPORTER_OTLP_ENDPOINT'] = await receiver.open();
    process.env['NODE_OPTIONS'] = `--import=${join(folder, 'otel.mjs')}`;
    const names = ['csharp', 'go'] as const;
    nats = rig.nats;
    await (await nats.jetstreamManager()).streams.add({ name: 'ORDERS', subjects: ['orders'] });
    const { cert, key } = makeCertificate(folder, 'gateway');
    const listen = `127.0.0.1:${await freePort()}`;
    const provider = { static: { members: [listen] } };
    gateway = await rig.gatewayProcess({
      memberships: [
        ...names.map((name) => rig.membership(name, { dialect: name })),
        // Its certificate has a metric.
        { name: 'tls', dialect: 'go', cluster: 'tls', role: 'member', listen, provider, tls: { cert, key, ca: cert } },
      ],
      nats: {},
      http: {},
      host: 'test/interop/traced-module.ts',
      federation: [{ kind: 'Hello', from: 'go', to: ['csharp'], as: 'go.Hello' }],
      programs: [{ kind: 'Slow', in: 'go' }],
      routes: names.map((membership, i) => ({
        ...{ subject: `probe.${membership}`, actor: { membership, address: addresses[i], id: 'probe' }, type: 'hello.HelloRequest' },
      })),
      streams: [{ stream: 'ORDERS', durable: 'traces', route: { kind: 'Counter', identity: 'orders', method: 'Increment' } }],
    });
    delete process.env['NODE_OPTIONS'];
  });
  after(async () => {
    await rig.close();
    receiver.close();
  });

  /** The headers of a caller with a span, and the ids of this span. */
  const caller = () => {
    const traceId = String(++calls).padStart(32, 'a');
    const spanId = 'b'.repeat(16);
    return { traceId, spanId, traceparent: `00-${traceId}-${spanId}-01` };
  };

  const natsHeaders = (fields: Readonly<Record<string, string>>) => {
    const head = headers();
    for (const [name, value] of Object.entries(fields)) head.set(name, value);
    return head;
  };

  it('traces connect a NATS program, an actor in TypeScript and an actor in another cluster', async () => {
    const { traceId, spanId, traceparent } = caller();
    const head = natsHeaders({ traceparent, 'Grain-Membership': 'csharp', 'Grain-Timeout': '20s' });
    const reply = await nats.request('grain.Hello.near.SayHello', '{"name":"Ann"}', { headers: head, timeout: 30_000 });
    assert.deepEqual([reply.json(), reply.headers?.get('traceparent')], [{ message: 'Hello Ann from go' }, traceparent]);
    // Go members use the kind without its package.
    const last = await receiver.find((span) => span.kind === 3 && span.traceId === traceId && attribute(span, 'rpc.service') === 'Hello');
    const path = await receiver.path(last.spanId, spanId);
    assert.deepEqual(
      path.map(({ name, kind }) => `${kind} ${name}`),
      [
        '2 Hello/SayHello',
        '3 Proto Root.RequestAsync cluster.GrainRequest',
        '1 Proto hello.Hello.Receive cluster.GrainRequest',
        '3 Proto Root.RequestAsync cluster.GrainRequest',
        '1 Proto go.Hello.Receive cluster.GrainRequest',
        '2 Hello/SayHello',
        '3 Proto Root.RequestAsync cluster.GrainRequest',
      ],
    );
    assert.ok(path.every((span) => span.traceId === traceId));
    assert.equal(attribute(path[0], 'messaging.destination.name'), 'grain.Hello.near.SayHello');
  });

  it('traces connect an HTTP program with a C# actor, and contain the error code', async () => {
    const { traceId, spanId, traceparent } = caller();
    const call = async (method: string) => {
      const url = `http://${gateway.addresses.http}/v1/grains/Counter/a/${method}`;
      const response = await fetch(url, { method: 'POST', headers: { 'Content-Type': 'application/json', traceparent } });
      await response.arrayBuffer();
      return response.headers.get('traceparent');
    };
    assert.equal(await call('Current'), traceparent);
    await call('Missing');
    const request = await receiver.find((span) => span.traceId === traceId && span.kind === 3);
    const [served] = await receiver.path(request.spanId, spanId);
    assert.deepEqual(
      [served?.name, attribute(served, 'url.path'), attribute(served, 'error.type')],
      ['Counter/Current', '/v1/grains/Counter/a/Current', undefined],
    );
    const failed = await receiver.find(({ name }) => name === 'Counter/Missing');
    assert.deepEqual([failed.parentSpanId, attribute(failed, 'error.type')], [spanId, 'BAD_REQUEST']);
  });

  it('traces continue in the headers of messages to C# and Go actors', async () => {
    for (const peer of peers) {
      const { traceId, spanId, traceparent } = caller();
      nats.publish(`probe.${peer === peers[0] ? 'csharp' : 'go'}`, '{"name":"Ann"}', {
        headers: natsHeaders({ traceparent, tracestate: 'a=b' }),
      });
      const { headers: received } = (await peer.waitFor('message')) as unknown as { headers: Record<string, string> };
      assert.equal(received['tracestate'], 'a=b');
      const [, id, parent = ''] = received['traceparent']?.split('-') ?? [];
      assert.equal(id, traceId);
      const path = await receiver.path(parent, spanId);
      assert.deepEqual(
        path.map(({ name, kind }) => `${kind} ${name}`),
        ['2 hello.HelloRequest', '1 Proto Root.Send hello.HelloRequest'],
      );
    }
  });

  it('traces continue in the requests to a program', async () => {
    const { traceId, spanId, traceparent } = caller();
    const replied = (await TestProgram.start(rig, 'actor.Slow.>')).reply();
    await nats.request('grain.Slow.a.Sleep', '{}', { headers: natsHeaders({ traceparent }), timeout: 30_000 });
    const [, id, parent = ''] = (await replied).headers['traceparent']?.split('-') ?? [];
    assert.equal(id, traceId);
    assert.deepEqual(
      (await receiver.path(parent, spanId)).map(({ name, kind }) => `${kind} ${name}`),
      ['2 Slow/Sleep', '3 Proto Root.RequestAsync cluster.GrainRequest', '1 Proto Slow.Receive cluster.GrainRequest', '3 Slow'],
    );
  });

  it('traces contain the messages of streams', async () => {
    const { traceId, spanId, traceparent } = caller();
    nats.publish('orders', '{"delta":1}', { headers: natsHeaders({ traceparent }) });
    const handled = await receiver.find((span) => span.kind === 5);
    assert.deepEqual([handled.name, handled.traceId, handled.parentSpanId], ['Counter/Increment', traceId, spanId]);
  });

  it('the alerts and the Grafana dashboard use only metrics and labels that exist', async () => {
    const read = (file: string) => readFile(join(PACKAGE_FOLDER, file), 'utf8');
    const { groups } = parse(await read('deploy/prometheus/alerts.yaml')) as { groups: readonly { rules: readonly Alert[] }[] };
    const { panels } = JSON.parse(await read('deploy/grafana/dashboard.json')) as { panels: readonly Panel[] };
    const alerts = groups.flatMap(({ rules }) => rules);
    const guide = await read('docs/OPERATING.md');
    for (const { alert } of alerts) assert.match(guide, new RegExp(`\\| \`${alert}\` \\|`));
    const uses = [
      ...alerts.map(({ expr, annotations }) => ({ expr, text: Object.values(annotations).join() })),
      ...panels.flatMap(({ targets = [] }) => targets.map(({ expr, legendFormat }) => ({ expr, text: legendFormat }))),
    ];
    assert.ok(uses.length > 40);

    // Some series exist only after such a call.
    nats.publish('grain.Counter.a.Missing', '{}');
    await nats.request('grain.Hello.near.SayHello', '{}', { headers: natsHeaders({ 'Grain-Membership': 'csharp' }), timeout: 30_000 });
    const scrape = await (await fetch(`http://${gateway.addresses.http}/metrics`)).text();
    // Prometheus adds the metric up.
    const metrics = new Map([...labelsIn(scrape), ['up', new Set(['job'])]]);
    const missing = uses.flatMap(({ expr, text }) => {
      const names = namesIn(expr.replaceAll('$__rate_interval', '1m'));
      // Prometheus adds the label instance.
      const known = new Set(['instance', ...[...names.metrics].flatMap((name) => [...(metrics.get(name) ?? [])])]);
      const inText = Array.from(text.matchAll(/\{\{ *(?:\$labels\.)?(\w+) *\}\}/g), ([, label = '']) => label);
      return [...names.metrics]
        .filter((name) => !metrics.has(name))
        .concat([...names.labels, ...inText].filter((label) => !known.has(label)));
    });
    assert.deepEqual([...new Set(missing)], []);
  });
});
