import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { gzipSync } from 'node:zlib';
import { fromBinary, type JsonValue, toJson } from '@bufbuild/protobuf';
import { Packr } from 'msgpackr';
import { headers as createHeaders } from 'nats';
import { noHeaders } from '../../../src/gateway/api/call-headers.ts';
import type { AnyCall, ContentType, GrainCall } from '../../../src/gateway/api/cluster-client.ts';
import { findSchemaProblems } from '../../../src/gateway/checks/route-schemas.ts';
import { readDocument } from '../../../src/gateway/config/document.ts';
import type { RouteConfig } from '../../../src/gateway/config/index.ts';
import { decodeHeaders } from '../../../src/gateway/nats/client/header-decoder.ts';
import { compileRoute } from '../../../src/gateway/routes/index.ts';
import { Schemas } from '../../../src/gateway/schemas/schemas.ts';
import { Transcoder } from '../../../src/gateway/transcode/transcode.ts';
import { SHOP_FILES, withFolder } from '../schemas/shop.ts';

const schemas = withFolder(SHOP_FILES, (folder) => Schemas.load([folder]));
const transcoder = new Transcoder({ current: schemas });
const packr = new Packr({ useRecords: false });

interface Given {
  readonly payload?: unknown;
  readonly contentType?: ContentType;
  readonly headers?: Readonly<Record<string, string>>;
  readonly route?: RouteConfig;
  readonly ignoreCase?: boolean;
}

function callOf(body: unknown, given: Given = {}): AnyCall {
  const {
    payload = '',
    contentType = 'application/json',
    headers = {},
    route = { kind: 'Order', identity: 'one', method: 'Place' },
    ignoreCase,
  } = given;
  const data = payload instanceof Uint8Array ? payload : Buffer.from(typeof payload === 'string' ? payload : JSON.stringify(payload));
  const made = createHeaders();
  for (const [name, value] of Object.entries(headers)) made.append(name, value);
  const message = { subject: 'legacy.north.7', data, headers: made };
  return compileRoute({ subject: 'legacy.*.*', ...route, body }, undefined, ignoreCase).callOf(message, noHeaders(contentType));
}

const built = (body: unknown, given?: Given): unknown => JSON.parse(Buffer.from(callOf(body, given).body).toString());
const rejects = (body: unknown, given: Given, message: RegExp) =>
  assert.throws(() => callOf(body, given), { code: 'BAD_REQUEST', textForCaller: message });

/** The shop.Order that the actor receives. */
function order(body: unknown, given?: Given, reader = transcoder): JsonValue {
  const { contentType, body: json, isFromTemplate } = callOf(body, given);
  const type = schemas.message('shop.Order') ?? assert.fail('shop.Order');
  return toJson(type, fromBinary(type, reader.toProtobuf(type.typeName, contentType, json, isFromTemplate)), schemas);
}

describe('a body template', () => {
  const payload = { customer: { id: 7, name: 'Ann', vip: true, none: null }, items: [{ sku: 'a', qty: 2 }], total: 19.99 };

  it('builds a message from payload, subject and headers, and keeps the types', () => {
    const body = {
      customer: '$json.customer.id',
      vip: '$(json.customer.vip)',
      lines: '$json.items',
      place: { region: '$1', shop: '$header.X-Shop' },
      tags: ['legacy', '$2', 5, true, null],
      text: 'Order of $json.customer.name ($json.customer.id) for $$$json.total',
      name: '$(json.customer.name|upper)',
      empty: '',
      none: '$json.customer.none',
    };
    assert.deepEqual(built(body, { payload, headers: { 'x-shop': 's' } }), {
      customer: 7,
      vip: true,
      lines: payload.items,
      place: { region: 'north', shop: 's' },
      tags: ['legacy', '7', 5, true, null],
      text: 'Order of Ann (7) for $19.99',
      name: 'ANN',
      empty: '',
      none: null,
    });
    assert.deepEqual(built('$json.customer', { payload }), payload.customer);
    assert.deepEqual(built({ all: '$json' }, { payload }), { all: payload });
  });

  it('omits fields without a value', () => {
    const body = {
      a: '$json.a',
      b: { c: '$json.b.c' },
      d: ['$json.d', '$1'],
      e: 'text $json.e',
      f: '$header.F',
      g: 'g $json.customer.none',
    };
    assert.deepEqual(built(body, { payload }), { b: {}, d: ['north'] });
    assert.deepEqual(built(body), { b: {}, d: ['north'] });
    rejects('$json.a', { payload }, /does not have the value that the body of the route refers to/);
  });

  it('rejects invalid payloads', () => {
    rejects({ a: '$json.a' }, { payload: '{' }, /not valid JSON/);
    rejects({ a: '$json.a' }, { payload: gzipSync('{"a":1}') }, /compressed bodies are not supported/);
    rejects({ a: 'text $json.items' }, { payload }, /\$json\.items is a list/);
    rejects({ a: '$json' }, { payload: `${'['.repeat(100_000)}${']'.repeat(100_000)}` }, /cannot convert the body to JSON|not valid JSON/);
  });

  it('keeps all digits of numbers', () => {
    const long = '{"total":9007199254740993,"least":-9223372036854775808,"text":"9007199254740993","much":1e999,"ratio":1.5e-3}';
    const body = { lines: [{ total: '$json.total' }, { total: '$json.least' }, { weight: '$json.ratio' }], id: 'no. $json.total' };
    assert.deepEqual(order(body, { payload: long }), {
      id: 'no. 9007199254740993',
      lines: [{ total: '9007199254740993' }, { total: '-9223372036854775808' }, { weight: 0.0015 }],
    });
    assert.deepEqual(built('$json', { payload: '{"1234567890123456789":"\\"1234567890123456789"}' }), {
      '1234567890123456789': '"1234567890123456789',
    });
    assert.throws(() => order({ lines: [{ weight: '$json.much' }] }, { payload: long }), { code: 'BAD_REQUEST' });
  });

  it('keeps the digits of a decimal until the type of its field is known', () => {
    for (const total of ['12.50', '99999999999999999.99', '1234567890123456.78', '0.1234567890123456789', '5', '1e3', '-0.0']) {
      const payload = `{"Total":${total},"lines":[{"sku":${total},"weight":${total}}],"notes":{"7":${total}},"free":{"a":[${total}]}}`;
      const body = { id: '$json.Total', nick: 'EUR $json.Total', lines: '$json.lines', notes: '$json.notes', free: '$json.free' };
      assert.deepEqual(order(body, { payload }), {
        id: total,
        nick: `EUR ${total}`,
        lines: [{ sku: total, weight: Number(total) }],
        notes: { '7': total },
        free: { a: [Number(total)] },
      });
    }
    const typed = '{"color":1,"rating":5.0,"bigWrap":9007199254740993,"extra":{"@type":"x/shop.Line","sku":1.0,"total":9007199254740993}}';
    assert.deepEqual(order('$json', { payload: typed }), {
      color: 'RED',
      rating: 5,
      bigWrap: '9007199254740993',
      extra: { '@type': 'x/shop.Line', sku: '1.0', total: '9007199254740993' },
    });
    assert.throws(() => order('$json', { payload: '{"placedAt":1.50}' }), {
      textForCaller: /placedAt: expected text such as .*, got 1\.50$/,
    });
  });

  it('reads the payloads of .NET programs if the case of field names is ignored', () => {
    const reader = new Transcoder({ current: schemas }, { fieldNames: 'ignoreCase' });
    const payload = '{"Customer":{"Id":"1"},"Lines":[{"Sku":12.50,"Qty":2}],"COLOR":null,"color":"Red"}';
    const body = { Id: '$json.customer.id', lines: '$json.lines', color: '$json.color' };
    const read = { id: '1', lines: [{ sku: '12.50', qty: 2 }], color: 'RED' };
    assert.deepEqual(order(body, { payload, ignoreCase: true }, reader), read);
    const msgpack = { payload: packr.pack(JSON.parse(payload)), contentType: 'application/msgpack', ignoreCase: true } as const;
    assert.deepEqual(order({ id: '$json.customer["ID"]' }, msgpack), { id: '1' });
    assert.deepEqual(built(body, { payload }), { color: 'Red' });
    const route = { kind: '$json.kind', identity: '$json.id', method: '$json.do' };
    const { kind, identity, method } = callOf({}, { payload: { Kind: 'K', ID: 7, Do: 'M' }, route, ignoreCase: true }) as GrainCall;
    assert.deepEqual([kind, identity, method], ['K', '7', 'M']);
    rejects(body, { payload: '{"Lines":[],"LINES":[]}', ignoreCase: true }, /the body has both Lines and LINES/);
  });

  it('rejects payloads with duplicate keys', () => {
    const payload = '{"Id":"1","Id":"2"}';
    const route = { kind: 'Order', identity: '$json.Id', method: 'Place' };
    for (const body of [undefined, {}, { id: '$json.Id' }]) rejects(body, { payload, route }, /duplicate object key "Id"/);
  });

  it('reads MessagePack', () => {
    const given = {
      contentType: 'application/msgpack',
      payload: packr.pack({
        no: 'x',
        sum: 2n ** 63n - 1n,
        few: 5n,
        blob: Buffer.from([1, 2]),
        at: new Date('2024-01-31T12:00:00Z'),
        weight: Number.POSITIVE_INFINITY,
        notes: new Map([[7, 'n']]),
      }),
    } as const;
    const body = {
      id: '$json.no',
      lines: [{ total: '$json.sum', qty: '$json.few', weight: '$json.weight' }],
      seal: '$json.blob',
      placed_at: '$json.at',
      notes: '$json.notes',
    };
    assert.deepEqual(order(body, given), {
      id: 'x',
      lines: [{ total: '9223372036854775807', qty: 5, weight: 'Infinity' }],
      seal: 'AQI=',
      placedAt: '2024-01-31T12:00:00Z',
      notes: { '7': 'n' },
    });
    const call = callOf(body, given);
    assert.deepEqual([call.contentType, call.accept], ['application/json', 'application/msgpack']);
  });

  it('works for topics and actors, and the identity still comes from the original payload', () => {
    const routes: RouteConfig[] = [
      { topic: 'news', type: 'a.B' },
      { actor: { membership: 'm', address: 'h:1', id: 'a' }, type: 'a.B' },
      { kind: 'K', identity: '$json.customer.name', method: 'M' },
    ];
    for (const route of routes) assert.deepEqual(built({ name: '$json.customer.name' }, { payload, route }), { name: 'Ann' });
    assert.equal((callOf({}, { payload, route: routes[2] as RouteConfig }) as { identity: string }).identity, 'Ann');
  });

  it('keeps the digits of a constant in the file, or refuses it', () => {
    const read = (body: string) => readDocument('f', `routes: [{ body: ${body} }]`, {});
    const bodyOf = (body: string) => (read(body).tree as { routes: { body: unknown }[] }).routes[0]?.body;
    const problemsOf = (body: unknown) => [...findSchemaProblems({ kind: 'K', type: 'shop.Order', body }, schemas, false)];
    for (const id of ['7', '1.10', '12e3', '-0', '1e400', '9007199254740992', '123456789012345678901234'])
      assert.deepEqual(order(bodyOf(`{ id: ${id} }`)), { id });
    const numbers = bodyOf('{ lines: [{ total: 9007199254740993, qty: 2.0 }], free: { 007: 1e18 } }');
    assert.deepEqual(order(numbers), { lines: [{ total: '9007199254740993', qty: 2 }], free: { '007': 1e18 } });
    assert.deepEqual(problemsOf(numbers), []);
    assert.match(problemsOf(bodyOf('{ rating: 1.00000000000000001 }'))[0]?.message ?? '', /^rating: expected int32/);
    for (const id of ['01234', '0x1F', '+1', '.inf'])
      assert.match(read(`{ id: ${id} }`).problems[0]?.message ?? '', /put it in quotes/, id);
  });

  it('refuses a wildcard or a header that is not UTF-8, if it refers to it', () => {
    const headers = () => decodeHeaders(Buffer.from('NATS/1.0\r\nName: Müller\r\nCity: Bern\r\n\r\n', 'latin1'));
    const fill = (id: string) =>
      compileRoute({ subject: '*', topic: 't', type: 'a.B', body: { id } }).callOf(
        { subject: 'M\ufffdller', data: new Uint8Array(0), headers: headers() },
        noHeaders('application/json'),
      );
    for (const id of ['$1', 'a $1', '$header.Name']) assert.throws(() => fill(id), { code: 'BAD_REQUEST', message: /not valid UTF-8/ }, id);
    assert.equal(String(fill('$header.City').body), '{"id":"Bern"}');
  });

  it('is compared with the message type', () => {
    const problemOf = (body: unknown, ignoreCase = false): string | undefined =>
      [...findSchemaProblems({ subject: 'a', kind: 'K', identity: 'i', type: 'shop.Order', body }, schemas, ignoreCase)][0]?.message;
    for (const body of [
      {
        id: '$json.a',
        lines: '$json.items',
        by_sku: { any: { qty: '$1' } },
        notes: { '7': '$1' },
        free: { any: '$1' },
        cash: '$json.c',
        card: null,
      },
      { lines: [{ total: '9007199254740993', sku: '$1' }, '$json.line'], extra: { '@type': 'x/shop.Line', sku: '$1' }, color: 'RED' },
      '$json.order',
    ]) {
      assert.equal(problemOf(body), undefined, JSON.stringify(body));
    }
    for (const [body, message] of [
      [{ customer: '$json.a' }, /^customer: unknown field; shop\.Order has id, lines, /],
      [{ lines: [{ sku: '$1' }, { skew: '$1' }] }, /^lines\[1\]\.skew: unknown field; shop\.Line has /],
      [{ bySku: { any: { skew: 1 } } }, /^bySku\[any\]\.skew: unknown field/],
      [{ parent: { parent: { idd: '$1' } } }, /^parent\.parent\.idd: unknown field/],
      [{ id: '$1', rating: 'five' }, /^rating: expected int32, got "five"/],
      [5, /^shop\.Order: expected an object/],
    ] as const) {
      assert.match(String(problemOf(body)), message);
    }
    assert.throws(() => problemOf({ lines: [{ total: Number('9007199254740993') }] }), { message: /^lines\[0\]\.total: .* in quotes/ });
    const dotnet = { Id: '$1', Lines: [{ SKU: '$1' }], Color: 'Red' };
    assert.match(String(problemOf(dotnet)), /^Id: unknown field/);
    assert.equal(problemOf(dotnet, true), undefined);
  });
});
