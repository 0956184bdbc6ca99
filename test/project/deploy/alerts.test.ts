import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { it } from 'node:test';
import { promisify } from 'node:util';
import { parse } from 'yaml';
import { isApiErrorCode } from '../../../src/common/errors.ts';
import { PACKAGE_FOLDER } from '../../../src/common/package.ts';
import { find, install } from '../../programs.ts';

// test/interop/monitoring.test.ts compares the names of metrics and labels in the alerts with those of a gateway.

/** The values of each series, one for each minute. The alerts are read in minute 20. */
type Series = Readonly<Record<string, string>>;

const RULES = join(PACKAGE_FOLDER, 'deploy/prometheus/alerts.yaml');
const UP = 'up{job="protogate", instance="a"}';
const [ALWAYS, DOWN, JUST_DOWN, WAS_DOWN] = ['1x20', '1x9 0x10', '1x19 0', '0x19 1'];
const [GREW, GREW_EARLIER] = ['0x15 1x4', '0 1x19'];

const gauge = (name: string) => ({
  fires: [{ [name]: DOWN }],
  silent: [ALWAYS, JUST_DOWN, WAS_DOWN].map((values) => ({ [name]: values })),
});
const counter = (...names: string[]) => ({
  fires: names.map((name) => ({ [name]: GREW })),
  silent: names.map((name) => ({ [name]: GREW_EARLIER })),
});
const dependency = (type: string) => gauge(`protogate_dependency_ready{type="${type}", name="x"}`);
/** @param perMinute calls by their code */
const calls = (perMinute: Readonly<Record<string, number>>, kind = 'Order'): Series =>
  Object.fromEntries(
    Object.entries(perMinute).map(([code, count]) => [
      `protogate_request_duration_seconds_count{kind="${kind}", code="${code}"}`,
      `0+${count}x20`,
    ]),
  );
/** 1000 calls in each minute. @param fast the number of those that take at most a second */
const durations = (fast: string): Series => ({
  'protogate_request_duration_seconds_bucket{kind="Order", le="1"}': fast,
  'protogate_request_duration_seconds_bucket{kind="Order", le="2.5"}': '0+1000x20',
  'protogate_request_duration_seconds_bucket{kind="Order", le="+Inf"}': '0+1000x20',
});
const lag = (values: string, instance = 'a'): Series => ({
  [`nodejs_eventloop_lag_max_seconds{instance="${instance}"}`]: values,
  'protogate_part_ready{instance="a"}': ALWAYS,
});

/** With the series in `fires`, this alert fires, and no other. With those in `silent`, none fires. */
const CASES: Readonly<Record<string, { readonly fires: readonly Series[]; readonly silent: readonly Series[] }>> = {
  ProtogateMissing: {
    fires: [{ 'up{job="protogate", instance="b"}': DOWN }, { [UP]: '1 stale' }],
    silent: [{ [UP]: JUST_DOWN }, { 'up{job="other"}': DOWN }],
  },
  ProtogateNotJoined: gauge('protogate_member_joined'),
  ProtogatePartNotReady: gauge('protogate_part_ready'),
  ProtogateKindUnavailable: dependency('kind'),
  ProtogateStoreUnavailable: dependency('store'),
  ProtogateProgramNotSubscribed: dependency('program'),
  ProtogateStreamStalled: dependency('stream'),
  ProtogateErrorRate: {
    fires: [calls({ OK: 90, TIMEOUT: 10 }), calls({ UNREACHABLE: 1 }), { ...calls({ GRAIN_FAILED: 10 }), ...calls({ OK: 9000 }, 'Stock') }],
    silent: [
      calls({ OK: 99, TIMEOUT: 1 }),
      calls({ BAD_REQUEST: 50, DENIED: 50 }),
      calls({ NO_SUCH_KIND: 50 }, 'unknown'),
      calls({ TIMEOUT: 0.2 }),
    ],
  },
  ProtogateSlowCalls: { fires: [durations('0+950x20')], silent: [durations('0+995x20'), durations('0+1000x15 15000x4')] },
  ProtogateEvicted: { fires: [{ protogate_evictions_total: '0x9 1x4 2x5' }], silent: [{ protogate_evictions_total: '0x20' }] },
  ProtogateCertificateExpires: {
    fires: [{ protogate_certificate_expiry_timestamp_seconds: `${13 * 86_400}x20` }],
    silent: [{ protogate_certificate_expiry_timestamp_seconds: `${15 * 86_400}x20` }],
  },
  ProtogateNatsDisconnected: gauge('protogate_nats_connected'),
  ProtogateFederationConflict: { fires: [{ protogate_federation_conflicts: GREW }], silent: [{ protogate_federation_conflicts: DOWN }] },
  ProtogateMessagesLost: {
    fires: [{ protogate_lost_messages_total: GREW }, { protogate_lost_messages_total: '_x16 1x4' }],
    silent: [{ protogate_lost_messages_total: GREW_EARLIER }],
  },
  ProtogateStreamMessagesFailed: counter('protogate_stream_dead_lettered_total', 'protogate_stream_given_up_total'),
  ProtogateMessagesRefused: counter('protogate_remote_refused_total'),
  ProtogateSchemasRefused: {
    fires: [{ protogate_schemas_refused: '0x9 1x10' }],
    silent: ['0x20', '0x19 1', '1x19 0'].map((values) => ({ protogate_schemas_refused: values })),
  },
  ProtogateStalls: { fires: [lag('0x19 2')], silent: [lag('0.5x20'), lag('2x20', 'another program')] },
};

const { groups } = parse(await readFile(RULES, 'utf8')) as { groups: readonly { rules: readonly { alert: string; expr: string }[] }[] };
const rules = groups.flatMap((group) => group.rules);

it('each alert has a case in which it fires, and one in which it does not', () => {
  const tested = Object.entries(CASES).flatMap(([alert, { fires, silent }]) => (fires.length > 0 && silent.length > 0 ? alert : []));
  assert.deepEqual(tested.sort(), rules.map(({ alert }) => alert).sort());
});

it('the alerts name only error codes that exist', () => {
  const codes = rules.flatMap(({ expr }) => /code=~"(.*?)"/.exec(expr)?.[1]?.split('|') ?? []);
  assert.ok(codes.length > 0);
  for (const code of codes) assert.ok(isApiErrorCode(code), code);
});

it('promtool confirms the cases of all alerts', async (t) => {
  const missing = await install('promtool');
  if (missing !== undefined) return t.skip(missing);
  const test = (name: string, series: Series, fired: readonly string[]) => ({
    name: `${name}: ${JSON.stringify(series)}`,
    interval: '1m',
    input_series: Object.entries({ [UP]: ALWAYS, ...series }).map(([selector, values]) => ({ series: selector, values })),
    promql_expr_test: [
      {
        expr: 'count by (alertname) (ALERTS{alertstate="firing"})',
        eval_time: '20m',
        exp_samples: fired.map((alert) => ({ labels: `{alertname="${alert}"}`, value: 1 })),
      },
    ],
  });
  const tests = Object.entries(CASES).flatMap(([alert, { fires, silent }]) => [
    ...fires.map((series) => test(alert, series, [alert])),
    ...silent.map((series) => test(`not ${alert}`, series, [])),
  ]);
  const folder = await mkdtemp(join(tmpdir(), 'protogate-alerts-'));
  t.after(() => rm(folder, { recursive: true }));
  const file = join(folder, 'alerts.json');
  await writeFile(file, JSON.stringify({ rule_files: [RULES], tests }));
  await promisify(execFile)(find('promtool')!, ['test', 'rules', file]);
});
