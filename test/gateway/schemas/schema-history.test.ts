import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { silentLogger } from '../../../src/common/logger.ts';
import { checkedAgainst } from '../../../src/gateway/checks/schemas.ts';
import type { GatewayConfig } from '../../../src/gateway/config/index.ts';
import { mergeDefinitions } from '../../../src/gateway/schemas/definitions.ts';
import { LiveSchemas } from '../../../src/gateway/schemas/live-schemas.ts';
import { readSchemaFiles } from '../../../src/gateway/schemas/schema-files.ts';

type Files = Readonly<Record<string, string>>;

const [GET, RESET] = ['rpc Get(Order) returns (Order);', 'rpc Reset(Order) returns (Order);'];
const FIRST: Files = {
  'shop.proto': `syntax = "proto3"; package shop; import "money.proto";
    message Order {
      int32 id = 1; int32 qty = 2; repeated string tags = 3; map<string, int32> counts = 4; money.Amount price = 5;
      oneof pay { string card = 6; string iban = 7; } State state = 8; Line line = 9; reserved 20 to 22;
      message Line { string sku = 1; }
    }
    message Other {}
    enum State { NEW = 0; PAID = 1; SENT = 2; reserved 7 to 8; }
    service Orders { ${GET} ${RESET} }`,
  'money.proto': 'syntax = "proto3"; package money; message Amount { int64 cents = 1; }',
  'old.proto': `syntax = "proto2"; package old;
    message Old { required int32 key = 1; optional int32 size = 2 [default = 5]; extensions 100 to 200; }
    extend Old { optional int32 more = 100; }`,
  'idle.proto': 'syntax = "proto3"; package idle; message M { int32 a = 1; } service Idle { rpc A(M) returns (M); rpc B(M) returns (M); }',
};

/** `FIRST` with one text replaced. */
function changed(from: string, to: string): Files {
  assert.ok(Object.values(FIRST).some((text) => text.includes(from)));
  return Object.fromEntries(Object.entries(FIRST).map(([name, text]) => [name, text.replace(from, to)]));
}

function without(file: string): Files {
  return Object.fromEntries(Object.entries(FIRST).filter(([name]) => name !== file));
}

/** Loads `FIRST`, then each step. Returns why the last step was refused. Go members host the kind `Orders`. */
async function refusalAfter(...steps: readonly Files[]): Promise<string | undefined> {
  const nats = { schemaBucket: 'B' } as NonNullable<GatewayConfig['nats']>;
  const live = new LiveSchemas({
    ...checkedAgainst({ schemas: [], routes: [], streams: [], federation: [], access: [], memberships: [], nats }),
    compile: async ({ paths, bucket }) => mergeDefinitions(readSchemaFiles(paths, bucket)),
    isHosted: (kind) => kind === 'Orders',
    logger: silentLogger,
  });
  try {
    for (const files of [FIRST, ...steps]) {
      const before = live.current;
      await live.setBucket({ name: 'B', files: new Map(Object.entries(files).map(([name, text]) => [name, Buffer.from(text)])) });
      assert.equal(live.current === before, live.refusal !== undefined, 'a change is either taken or refused');
      assert.deepEqual([live.incomplete, live.status().ready], [false, true], live.status().detail);
    }
    return live.refusal?.message;
  } finally {
    live.close();
  }
}

const SORTED = changed(`${GET} ${RESET}`, `${RESET} ${GET}`);
const RETIRED = changed('int32 qty = 2;', 'reserved 2;');

const REFUSED: readonly (readonly [RegExp, ...Files[]])[] = [
  [/method shop.Orders.Get moves from number 0 to 1; .*Reset moves from number 1 to 0\): undo/, SORTED],
  [/Orders.Get moves from number 0 to 1/, changed(GET, `rpc New(Order) returns (Order); ${GET}`)],
  [/Orders.Reset is removed\)/, changed(RESET, '')],
  [/Orders.Reset is removed or renamed, and its number 1 means Clear/, changed('rpc Reset', 'rpc Clear')],
  [/Get changes its input from shop.Order to shop.Other/, changed('Get(Order)', 'Get(Other)')],
  [/Get changes its output from shop.Order to shop.Other/, changed('returns (Order)', 'returns (Other)')],
  [/Get changes its streaming/, changed('returns (Order)', 'returns (stream Order)')],
  [/field shop.Order.id moves from number 1 to 2/, changed('id = 1; int32 qty = 2', 'id = 2; int32 qty = 1')],
  [/Order.qty is removed or renamed, and its number 2 means amount/, changed('qty', 'amount')],
  [/Order.qty is removed without `reserved 2;`/, changed('int32 qty = 2;', '')],
  [/qty changes its type from int32 to uint32/, changed('int32 qty', 'uint32 qty')],
  [/qty changes its type from int32 to enum shop.State/, changed('int32 qty', 'State qty')],
  [/qty changes its JSON name from qty to n/, changed('qty = 2', 'qty = 2 [json_name = "n"]')],
  [/tags changes its label from repeated to singular/, changed('repeated string', 'string')],
  [/counts changes its type from map<string, int32> to map<int32, int32>/, changed('map<string', 'map<int32')],
  [/counts changes its type from map<string, int32> to map<string, bool>/, changed('int32>', 'bool>')],
  [/price changes its type from money.Amount to shop.Other/, changed('money.Amount price', 'Other price')],
  [/iban changes its oneof from pay to \(none\)/, changed('string iban = 7; }', '} string iban = 7;')],
  [/state changes its oneof from \(none\) to pay/, changed('} State state = 8;', 'State state = 8; }')],
  [/Order.note has the number 22, which was reserved/, changed('reserved 20 to 22;', 'string note = 22;')],
  [/shop.Order.Line.sku changes its type/, changed('string sku', 'bytes sku')],
  [/money.Amount.cents changes its type/, changed('int64 cents', 'double cents')],
  [/enum value shop.State.PAID moves from number 1 to 2/, changed('PAID = 1; SENT = 2', 'PAID = 2; SENT = 1')],
  [/State.SENT is removed or renamed/, changed('SENT', 'SHIPPED')],
  [/State.SENT is removed without/, changed('SENT = 2;', '')],
  [/State.LOST has the number 8, which was reserved/, changed('reserved 7 to 8;', 'LOST = 8;')],
  [/Old.key is removed\)/, changed('required int32 key = 1;', 'reserved 1;')],
  [/Old.key changes its label from required to singular/, changed('required', 'optional')],
  [/Old.other is new and required/, changed('extensions', 'required int32 other = 3; extensions')],
  [/Old.size changes its default from 5 to 6/, changed('default = 5', 'default = 6')],
  [/Old.\[old.more\] changes its type/, changed('int32 more', 'string more')],
  [/qty changes its presence from implicit to explicit/, changed('int32 qty', 'optional int32 qty')],
  [/cents changes its presence/, changed('3"; package money; message Amount {', '2"; package money; message Amount { optional')],
  [/Order.n is new, and JSON could confuse it with qty/, changed('int32 id', 'int32 n = 30 [json_name = "qty"]; int32 id')],
  [/Order.QTY is new, and JSON could confuse it with qty/, RETIRED, changed('int32 qty = 2;', 'reserved 2; int32 QTY = 30;')],
  [/State.Paid is new, and JSON could confuse it with PAID/, changed('SENT = 2;', 'SENT = 2; Paid = 3;')],
  [/SENT changes its name in replies from SENT to GONE/, changed('SENT = 2;', 'option allow_alias = true; GONE = 2; SENT = 2;')],
  // The kind `Orders` loses its service, or gets another one.
  [/members may host the kind Orders/, without('shop.proto')],
  [/members may host the kind Orders/, { ...FIRST, 'b.proto': 'syntax = "proto3"; package b; service Orders {}' }],
  [/the method Orders.Get is removed/, { ...FIRST, 'b.proto': 'syntax = "proto3"; service Orders {}' }],
  [/store.Orders.Get moves/, { ...FIRST, 'shop.proto': SORTED['shop.proto']!.replace('package shop', 'package store') }],
  // In several steps.
  [/Orders.Get moves/, { 'shop.proto': '' }, { 'shop.proto': 'message' }, {}, SORTED, SORTED],
  [/Idle.A moves/, without('idle.proto'), changed('rpc A(M) returns (M); rpc B', 'rpc B(M) returns (M); rpc A')],
  [/idle.M.a changes its type/, without('idle.proto'), changed('int32 a', 'string a')],
  [/qty is removed or renamed, and its number 2 means note/, RETIRED, changed('int32 qty', 'string note')],
  [/qty moves from number 2 to 30/, RETIRED, changed('int32 qty = 2;', 'reserved 2; int32 qty = 30;')],
  [/Orders.C is removed or renamed/, ...['C', 'D'].map((name) => changed(RESET, `${RESET} rpc ${name}(Order) returns (Order);`))],
];

const ACCEPTED: Readonly<Record<string, readonly Files[]>> = {
  'a method at the end': [changed(RESET, `${RESET} rpc New(Other) returns (Order);`)],
  'fields beside a reserved range': [changed('int32 id', 'string a = 19; string b = 23; int32 id')],
  'fields in another order': [changed('int32 id = 1; int32 qty = 2;', 'int32 qty = 2; int32 id = 1;')],
  'a new field in a oneof': [changed('string iban', 'string cash = 10; string iban')],
  'optional before a message': [changed('Line line', 'optional Line line')],
  'a default of zero': [changed('key = 1', 'key = 1 [default = 0]')],
  'a removed field with a reserved number': [RETIRED],
  'the return of that field': [RETIRED, FIRST],
  'enum values and aliases': [changed('SENT = 2;', 'SENT = 2; option allow_alias = true; SHIPPED = 2; LOST = 9;')],
  'a removed enum value with a reserved number': [changed('SENT = 2;', 'reserved 2;')],
  'a removed extension': [changed('extend Old { optional int32 more = 100; }', '')],
  'a new file': [{ ...FIRST, 'b.proto': 'syntax = "proto3"; package b; service Bills {}' }],
  'a renamed file': [{ ...without('shop.proto'), 'store.proto': FIRST['shop.proto']! }],
  'the removal of a service that is not in use': [without('idle.proto')],
  'an undone change': [SORTED, FIRST],
};

describe('a change of the schemas', () => {
  it('is refused if it is not compatible with all earlier schemas', async () => {
    for (const [reason, ...steps] of REFUSED) assert.match((await refusalAfter(...steps)) ?? 'accepted', reason);
  });

  it('is accepted if it is compatible', async () => {
    for (const [name, steps] of Object.entries(ACCEPTED)) assert.equal(await refusalAfter(...steps), undefined, name);
  });
});
