import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import { Counter, Hello } from '../../../demo/gen/hello_pb.ts';
import { ProtogateError } from '../../../src/common/errors.ts';
import { PACKAGE_FOLDER } from '../../../src/common/package.ts';
import { findKindProblem } from '../../../src/gateway/schemas/kind-problem.ts';
import { Schemas } from '../../../src/gateway/schemas/schemas.ts';
import { OrderDesk } from '../../codegen/gen/shop/order_pb.ts';
import { timeOf } from '../../cost.ts';
import { ODD_PROTOS } from './odd-protos.ts';
import { ALL_FILES, builtByBuf, MONEY_PROTO, SHOP_FILES, SHOP_PROTO, withFolder } from './shop.ts';

const load = (files: Readonly<Record<string, string | Uint8Array>>): Schemas => withFolder(files, (folder) => Schemas.load([folder]));

function loadError(files: Readonly<Record<string, string | Uint8Array>>): string {
  try {
    load(files);
  } catch (error) {
    assert.ok(error instanceof ProtogateError, String(error));
    assert.equal(error.code, 'CONFIG_INVALID');
    return error.message;
  }
  return assert.fail('the schemas were accepted');
}

/** The properties that must be equal for `.proto` files and for the descriptor set that buf creates from them. */
function shapeOf(schemas: Schemas): unknown {
  return [...schemas.registry]
    .filter(({ typeName }) => !typeName.startsWith('google.'))
    .map((type) => {
      if (type.kind === 'message') {
        const fields = type.fields.map((f) => [
          f.name,
          f.number,
          f.jsonName,
          f.fieldKind,
          f.scalar,
          f.message?.typeName,
          f.enum?.typeName,
          f.oneof?.name,
          f.presence,
          'getDefaultValue' in f && f.getDefaultValue?.(),
          f.fieldKind === 'list' && f.packed,
          f.fieldKind === 'map' && f.mapKey,
          'delimitedEncoding' in f && f.delimitedEncoding,
        ]);
        return [type.typeName, fields, type.oneofs.map(({ name }) => name), type.proto.reservedRange];
      }
      if (type.kind === 'enum')
        return [type.typeName, type.open, type.values.map(({ name, number }) => [name, number]), type.proto.reservedRange];
      if (type.kind === 'extension') return [type.typeName, type.extendee.typeName, type.number];
      return [type.typeName, type.methods.map((method) => [method.name, method.input.typeName, method.output.typeName])];
    })
    .sort((a, b) => (String(a[0]) < String(b[0]) ? -1 : 1));
}

const TINY = 'message Tiny {}';

/** All features of proto3. */
const ODD_FILES = {
  'odd/odd.proto': `
// syntax = "proto2"; json_name = "a comment"
syntax = "proto3"; /* edition = "2023"; */
package odd;
import public "odd/deep/public.proto";
import "google/protobuf/descriptor.proto";
import "google/protobuf/timestamp.proto";
option go_package = "example.org/odd;import weak";
extend google.protobuf.FieldOptions { string mark = 5000; }
message Outer {
  extend google.protobuf.FieldOptions { Outer inner_mark = 5001; }
  message Middle {
    message Inner { Outer up = 1; Middle aside = 2; Kind kind = 3; .odd.Kind outer_kind_by_full_name = 4; }
    Inner inner = 1;
  }
  enum Flavour { SWEET = 0; SOUR = 0x7f; option allow_alias = true; TART = 127; BITTER = -1; }
  optional int32 maybe = 1 [deprecated = true, (mark) = "json_name"];
  optional Middle maybe_message = 2;
  oneof choice { string text = 3; Middle.Inner inner = 4; Flavour flavour = 5; }
  optional Flavour maybe_flavour = 6;
  map<string, Middle> middle = 7;
  map<int64, Flavour> flavours_by_id = 8;
  map<bool, bytes> _odd_name1 = 9;
  map<fixed32, .odd.deep.far.Far> Far = 10;
  repeated Flavour tastes = 11;
  repeated Flavour loose_tastes = 12 [packed = false];
  repeated double numbers = 13;
  repeated bool bits = 14 [packed = true];
  deep.Public relative = 15;
  odd.deep.far.Far absolute = 16;
  google.protobuf.Timestamp at = 17;
  sint64 camelAlready = 18 [jstype = JS_STRING];
  string json_name = 19;
  sfixed64 a__b_1c = 536870911;
  reserved 20 to 30, 40;
  reserved "gone", "forgotten";
}
enum Kind { NONE = 0; reserved 5, 7 to 9; reserved "SOME"; }
service Odd {
  rpc Plain (Outer) returns (Outer.Middle);
  rpc Down (deep.Public) returns (stream google.protobuf.Timestamp) { option deprecated = true; }
  rpc constructor (stream .odd.Outer) returns (odd.Outer);
  rpc Both (stream Outer) returns (stream Outer) {}
}
service Second { rpc One (Outer) returns (Outer); }
`,
  'odd/deep/public.proto': `syntax = 'proto3'; package odd.deep; import public 'far.proto'; message Public { far.Far far = 1; }
    service Deep { rpc Do (Public) returns (Public); }`,
  'far.proto': 'syntax = "proto3"; package odd.deep.far; message Far { message Public {} Public near = 1; }',
  'none.proto': 'syntax = "proto3"; message NoPackage { NoPackage again = 1; }',
};

describe('schemas', () => {
  it('compiles .proto files to the same types as buf', () => {
    for (const files of [SHOP_FILES, ODD_FILES, ODD_PROTOS]) {
      const set = builtByBuf(files);
      const ours = load(files);
      assert.deepEqual(shapeOf(ours), shapeOf(load({ 'all.binpb': set })));
      // Identical definitions from both sources do not conflict.
      assert.deepEqual(shapeOf(load({ ...files, 'all.binpb': set })), shapeOf(ours));
      for (const { name } of ours.services) {
        assert.deepEqual([...load({ 'all.binpb': set }).typesLinkedWith(name)].sort(), [...ours.typesLinkedWith(name)].sort(), name);
      }
    }
  });

  it('reads a descriptor set with a comment in Latin-1', () => {
    const file = { name: 'l.proto', messageType: [{ name: 'M' }], sourceCodeInfo: { location: [{ leadingComments: 'Gr??e' }] } };
    const set = Buffer.from(toBinary(FileDescriptorSetSchema, create(FileDescriptorSetSchema, { file: [file] })));
    set.write('üß', set.indexOf('??'), 'latin1');
    assert.ok(load({ 'l.binpb': set }).message('M'));
  });

  it('finds the service of a kind by its full or short name', () => {
    const schemas = load({
      'a.proto': 'syntax="proto3"; package a; message M {} service Hello { rpc Two(M) returns (M); rpc One(M) returns (M); }',
    });
    assert.equal(schemas.findService('Hello'), schemas.findService('a.Hello'));
    assert.deepEqual(schemas.findService('Hello')?.methods, [
      { name: 'Two', index: 0, input: 'a.M', output: 'a.M' },
      { name: 'One', index: 1, input: 'a.M', output: 'a.M' },
    ]);
    assert.equal(schemas.findService('ello'), undefined);
    assert.equal(schemas.findService('M'), undefined);
  });

  it('reports both services if a short name is ambiguous', () => {
    const service = (name: string): string => `syntax="proto3"; package ${name}; message M {} service Hello { rpc Do(M) returns (M); }`;
    const schemas = load({ 'a.proto': service('a'), 'b.proto': service('b') });
    assert.equal(schemas.findService('b.Hello')?.name, 'b.Hello');
    assert.match(findKindProblem('Hello', undefined, schemas)!.message, /a\.Hello or b\.Hello/);
  });

  it('lists the types in the file of a service and its imports', () => {
    const schemas = load(ALL_FILES);
    const linked = schemas.typesLinkedWith('shop.Shop');
    for (const name of ['shop.Order', 'shop.Receipt.Stamp', 'money.Amount', 'google.protobuf.Any']) assert.ok(linked.has(name), name);
    for (const name of ['legacy.Row', 'google.protobuf.Empty']) assert.ok(!linked.has(name), name);
    assert.equal(schemas.typesLinkedWith('no.Such').size, 0);
  });

  it('accepts folders with equal file names, and imports files from the same folder', () => {
    const order = (pkg: string): string => `syntax="proto3"; package ${pkg}; import "common.proto"; message Order { Common c = 1; }`;
    const common = (pkg: string): string => `syntax="proto3"; package ${pkg}; message Common { string of_${pkg} = 1; }`;
    const files = {
      'a/order.proto': order('a'),
      'a/common.proto': common('a'),
      'b/order.proto': order('b'),
      'b/common.proto': common('b'),
    };
    const schemas = withFolder(files, (folder) => Schemas.load([join(folder, 'a'), join(folder, 'b')]));
    assert.equal(schemas.message('b.Order')?.fields[0]?.message?.fields[0]?.name, 'of_b');
    assert.equal(schemas.message('a.Order')?.fields[0]?.message?.fields[0]?.name, 'of_a');
  });

  it('accepts vendored copies of a file', () => {
    const text = 'syntax="proto3"; package hello; message Hi { string name = 1; } service Hello { rpc Say(Hi) returns (Hi); }';
    const copy = `// C# copy\n${text.replace('package hello;', 'package hello; option csharp_namespace = "X";')}`;
    const user = 'syntax="proto3"; package user; import "hello.proto"; message U { hello.Hi hi = 1; }';
    const files = { 'go/hello.proto': text, 'net/hello.proto': copy, 'net/user.proto': user };
    const schemas = withFolder(files, (folder) => Schemas.load([join(folder, 'go'), join(folder, 'net')]));
    assert.equal(schemas.services.length, 1);
    assert.ok(schemas.message('user.U'));
  });

  it('reports the file, the line and a remedy for each error', () => {
    const errors: [text: string, error: RegExp, others?: Record<string, string>][] = [
      ['message M {\n  int32 a 1;\n}', /:3: unexpected '1': write '=' here/],
      [
        'import "x/bad.proto";',
        /x\/bad\.proto:2: unexpected 'x': write a number/,
        { 'x/bad.proto': '\nmessage M { optional int32 a = x; }' },
      ],
      ['message M {', /:2: the file ends in the middle/],
      ['/* open', /:2: the comment has no end/],
      ['message M { int32 a = 1;\n int32 b = 1; }', /:3: line 2 also uses the number 1/],
      ['message M {}\nenum M { A = 0; }', /:3: line 2 also uses the name M/],
      ['message M { int32 a = 0; }', /:2: unexpected '0': write a number from 1 to/],
      ['message M { map<float, M> a = 1; }', /:2: unexpected 'float'/],
      ['message M { repeated int32 a = 1 [packed = 3]; }', /:2: .*correct the option packed/],
      ['enum E {}', /:2: the enum E has no values/],
      ['message M { string a = 1 [json_name = "__proto__"]; }', /:2: the JSON name of M\.a is __proto__/],
      // The generator of C# drops both methods without an error.
      ['message M {} service S {\nrpc A(M) returns (M)\nrpc B(M) returns (M); }', /:3: the statement has no end: add ;/],
      ['message M {} service S { rpc A() returns (M); }', /:2: unexpected '\)': write a message type/],
      ['enum E { A = 0; } service S {\nrpc A(E) returns (E); }', /:3: E is an enum/],
      [
        'import "gone.proto";\nmessage M { Gone g = 1; }',
        /:3: type Gone not found, and import "gone\.proto" \(line 2\) not found: .*schemaImports/,
      ],
      ['message Order {}\nservice S { rpc Do(Order) returns (Ordr); }', /:3: type Ordr not found .*: write Order, or import/],
      [
        'service S { rpc Do(Empty) returns (Empty); }',
        /:2: .*add import "google\/protobuf\/empty\.proto"; and write google\.protobuf\.Empty/,
      ],
      ['message M { b.B b = 1; }', /:2: type b\.B not found .*add import "b\.proto"/, { 'b.proto': 'package b; message B {}' }],
      ['import "b.proto";', /b\.proto:1: the file imports itself through .*a\.proto/, { 'b.proto': 'import "a.proto";' }],
      [
        'message M {}',
        /a\.proto:2: M is defined differently in .*b\.proto:1: list only one/,
        { 'b.proto': 'message M { optional M m = 1; }' },
      ],
      ['', /old\.proto:2: .*add `syntax = "proto3";`/, { 'old.proto': 'message M {\n  string a = 1;\n}' }],
    ];
    for (const [text, error, others] of errors) {
      const message = loadError({ 'a.proto': `syntax = "proto3";\n${text}`, ...others });
      assert.match(message, error);
      assert.match(message, /^\S+\.proto:\d+: .+: ./);
    }
    const proto3 = 'syntax="proto3";';
    assert.match(loadError({ 'set.binpb': 'no set' }), /set\.binpb is not a descriptor set/);
    assert.match(loadError({ 'set.binpb': '' }), /set\.binpb is not a descriptor set/);
    assert.match(
      loadError({ 'one.proto': `${proto3} message M { bool a = 1; }`, 'two.binpb': builtByBuf({ 't.proto': `${proto3} message M {}` }) }),
      /one\.proto:1: M is defined differently in .*two\.binpb \(t\.proto\)/,
    );
    assert.throws(() => Schemas.load(['/no/such/folder']), { code: 'CONFIG_INVALID', message: /no\/such\/folder/ });
  });

  it('adds the services of hosted kinds and their message types', () => {
    const schemas = load({ 'x.proto': TINY }).withHosted([Counter]);
    assert.deepEqual(schemas.findService('Counter')?.methods[0], {
      name: 'Increment',
      index: 0,
      input: 'hello.Add',
      output: 'hello.Total',
    });
    assert.equal(schemas.message('hello.Total')?.fields[0]?.name, 'value');
    assert.deepEqual([...schemas.typesLinkedWith('hello.Counter')].sort(), ['hello.Add', 'hello.Empty', 'hello.Total']);
  });

  it('ignores other definitions of hosted kinds and of their message types, because a call could reach another method', () => {
    const old = `syntax = "proto3"; package hello;
      message Add { string other = 1; } message Total { int64 value = 1; } message Empty {} message HelloRequest { string own = 1; }
      service Counter { rpc Reset (Empty) returns (Empty); rpc Increment (Add) returns (Total); rpc Current (Empty) returns (Total); }
      service Hello { rpc Own (HelloRequest) returns (HelloRequest); }`;
    const schemas = load({ 'old.proto': old }).withHosted([Counter]);
    const methodsOf = (kind: string) => schemas.findService(kind)?.methods.map(({ name }) => name);
    const fieldOf = (type: string) => schemas.message(type)?.fields[0]?.name;
    assert.deepEqual(methodsOf('Counter'), ['Increment', 'Current', 'Reset']);
    assert.deepEqual([fieldOf('hello.Add'), fieldOf('hello.HelloRequest'), methodsOf('Hello')], ['delta', 'own', ['Own']]);
    assert.deepEqual([...schemas.typesLinkedWith('hello.Counter')].sort(), ['hello.Add', 'hello.Empty', 'hello.Total']);
    assert.equal(schemas.ignored.length, 1);
    assert.match(schemas.ignored[0]!.message, /old\.proto defines hello\.Counter, hello\.Add differently from the module in `host`/);
  });

  it('does not describe a hosted kind by a service without a package, although its name in a Go cluster is the same', () => {
    const schemas = load({ 'x.proto': `${TINY} service Counter { rpc Reset (Tiny) returns (Tiny); }` }).withHosted([Counter]);
    assert.match(findKindProblem('Counter', undefined, schemas)!.message, /can be (?=.*hello\.Counter)/);
  });

  it('accepts the .proto files of hosted kinds, also with other comments and options', () => {
    const folder = join(PACKAGE_FOLDER, 'test/codegen/protos');
    assert.deepEqual(Schemas.load([folder]).withHosted([OrderDesk]).ignored, []);
    const demo = readFileSync(join(PACKAGE_FOLDER, 'proto/demo/hello.proto'), 'utf8');
    const other = demo.replace(/\/\/.*/g, '').replace('package hello;', 'package hello; option java_package = "other";');
    assert.deepEqual(load({ 'hello.proto': other }).withHosted([Counter, Hello]).ignored, []);
    assert.deepEqual(load({ 'hello.binpb': builtByBuf({ 'hello.proto': demo }) }).withHosted([Counter]).ignored, []);
  });

  it('accepts files that define nothing', () => {
    for (const text of ['', '// Copyright', 'syntax = "proto3";\npackage shop;\n']) load({ 'x.proto': text });
  });

  it('rejects named pipes, which would block the process', () => {
    for (const name of ['a.proto', 'a.binpb']) {
      withFolder({}, (folder) => {
        const pipe = join(folder, name);
        execFileSync('mkfifo', [pipe]);
        // If the pipe is read, the test fails instead of waiting.
        const writer = spawn('sh', ['-c', 'echo "message M {}" > "$0"', pipe]);
        try {
          assert.throws(() => Schemas.load([folder]), { code: 'CONFIG_INVALID', message: /is not a regular file/ });
        } finally {
          writer.kill();
        }
      });
    }
  });

  it('does not list types of files that the file of the service does not import', () => {
    const proto3 = 'syntax="proto3"; package p;';
    const schemas = load({
      'a.proto': `${proto3} import "b.proto"; message A { B b = 1; } service SA { rpc Do(A) returns (B); }`,
      'b.proto': `${proto3} message B {} service SB { rpc Do(B) returns (B); }`,
      'c.proto': `${proto3} message C {}`,
    });
    assert.deepEqual([...schemas.typesLinkedWith('p.SB')], ['p.B']);
    assert.deepEqual([...schemas.typesLinkedWith('p.SA')].sort(), ['p.A', 'p.B']);
  });

  it('reads a single file with its imports, and descriptor sets in any order', () => {
    const a = 'syntax="proto3"; package p; import "x/b.proto"; message A { B b = 1; }';
    const b = 'syntax="proto3"; package p; import "c.proto"; message B { C c = 1; }';
    const c = 'syntax="proto3"; package p; message C {}';
    const files = { 'a.proto': a, 'x/b.proto': b, 'x/c.proto': c };
    const schemas = withFolder(files, (folder) => Schemas.load([join(folder, 'a.proto')]));
    assert.deepEqual(shapeOf(schemas), shapeOf(load(files)));
    const set = fromBinary(FileDescriptorSetSchema, builtByBuf({ ...files, 'x/b.proto': b.replace('"c', '"x/c') }));
    set.file.reverse();
    assert.deepEqual(shapeOf(load({ 'set.binpb': toBinary(FileDescriptorSetSchema, set) })), shapeOf(schemas));
    const order = create(FileDescriptorSetSchema, { file: set.file.filter(({ name }) => name === 'a.proto') });
    assert.match(
      loadError({ 'set.binpb': toBinary(FileDescriptorSetSchema, order) }),
      /include_imports.*: Cannot find x\/b\.proto, imported by a\.proto/,
    );
  });

  it('follows symbolic links to folders, including cycles', () => {
    const message = (name: string): string => `syntax="proto3"; message ${name} {}`;
    const files = { 'own/a.proto': message('A'), 'elsewhere/b.proto': message('B'), 'own/.hidden/c.proto': message('Hidden') };
    const schemas = withFolder(files, (folder) => {
      symlinkSync(join(folder, 'elsewhere'), join(folder, 'own/vendored'));
      symlinkSync(join(folder, 'own'), join(folder, 'elsewhere/back'));
      symlinkSync(join(folder, 'gone'), join(folder, 'own/dangling'));
      return Schemas.load([join(folder, 'own')]);
    });
    assert.deepEqual(
      ['A', 'B', 'Hidden'].map((name) => schemas.message(name) !== undefined),
      [true, true, false],
    );
  });

  it('does not read files outside of the folders, and does not quote them', () => {
    const secret = 'token = s3cret';
    const files = { 'schemas/sub/a.proto': 'message A {}', 'secret.txt': secret, 'elsewhere/b.proto': secret, 'elsewhere/c.txt': secret };
    withFolder(files, (folder) => {
      const schemas = join(folder, 'schemas');
      const own = join(schemas, 'own.proto');
      symlinkSync(join(folder, 'secret.txt'), join(schemas, 'link.txt'));
      symlinkSync(join(folder, 'elsewhere'), join(schemas, '.hidden'));
      const names = ['../secret.txt', 'sub/../../secret.txt', `${'../'.repeat(20)}${folder}/secret.txt`, join(folder, 'secret.txt')];
      const encoded = [`file://${folder}/secret.txt`, '%2e%2e/secret.txt', '..\\\\secret.txt', '/dev/zero'];
      for (const name of [...names, ...encoded, 'link.txt', '.hidden/b.proto', '.hidden/c.txt']) {
        writeFileSync(own, `import "${name}"; message Own { optional Secret secret = 1; }`);
        for (const path of [schemas, own])
          assert.throws(() => Schemas.load([path]), { message: /own\.proto:1: .* import ".*" \(line 1\) not found/ }, name);
      }
      writeFileSync(own, 'import "sub/a.proto";');
      // A linked file can be a schema, but the log must not contain its text if it is not one.
      for (const [name, target] of [
        ['link.proto', 'secret.txt'],
        ['link.binpb', 'secret.txt'],
        ['vendored', 'elsewhere'],
      ] as const) {
        const link = join(schemas, name);
        symlinkSync(join(folder, target), link);
        assert.throws(
          () => Schemas.load([schemas]),
          ({ message }: Error) => !/token|s3cret/.test(message),
          name,
        );
        rmSync(link);
      }
    });
  });

  it('reads a folder that Kubernetes mounts from a ConfigMap', () => {
    const files = {
      'mount/..2026_12/a.proto': 'import "b.proto"; message A { optional B b = 1; }',
      'mount/..2026_12/b.proto': 'message B {}',
    };
    withFolder(files, (folder) => {
      const mount = join(folder, 'mount');
      symlinkSync('..2026_12', join(mount, '..data'));
      for (const name of ['a.proto', 'b.proto']) symlinkSync(join('..data', name), join(mount, name));
      for (const path of [mount, join(mount, 'a.proto')]) assert.ok(Schemas.load([path]).message('B'));
    });
  });

  it('lets files of a bucket import only the bucket, built-in files and the files in schemas', () => {
    const inBucket = (name: string, type = 'Secret') => {
      const text = `syntax = "proto3"; import "${name}"; message Own { ${type} field = 1; }`;
      return {
        name: 'b',
        files: new Map(Object.entries({ 'own.proto': text, 'x/other.proto': TINY }).map(([key, value]) => [key, Buffer.from(value)])),
      };
    };
    withFolder({ 'listed/a.proto': 'import "b.proto";', 'listed/b.proto': TINY, 'secret.proto': 'message Secret {}' }, (folder) => {
      const listed = join(folder, 'listed');
      for (const name of ['b.proto', 'x/other.proto']) Schemas.load([listed], inBucket(name, 'Tiny'));
      Schemas.load([listed], inBucket('google/protobuf/any.proto', 'google.protobuf.Any'));
      Schemas.load([listed], inBucket('secret.proto'), [folder]);
      for (const path of ['/../secret.proto', '../secret.proto', `${'../'.repeat(20)}${folder}/secret.proto`, '/dev/zero']) {
        assert.throws(() => Schemas.load([listed], inBucket(path)), { code: 'CONFIG_INVALID', message: /not found/ }, path);
      }
      assert.throws(() => Schemas.load([listed], inBucket('x.proto')), {
        message: /"x\.proto" \(line 1\) not found: put the file into the bucket, or add .* to schemaImports/,
      });
    });
  });

  it('finds the imports of a bucket quickly, although they can be in any of a thousand folders', () => {
    const numbers = Array.from({ length: 300 }, (_, i) => i);
    const user = Buffer.from(numbers.map((i) => `import "last${i}.proto";`).join('\n'));
    const files = new Map<string, Uint8Array>();
    for (const i of numbers) files.set(`folder${i}/own${i}.proto`, Buffer.from(TINY));
    for (const i of numbers) files.set(`last/last${i}.proto`, Buffer.from(TINY));
    for (const i of numbers) files.set(`user/${i}.proto`, user);
    const tookMs = timeOf(() => assert.doesNotThrow(() => Schemas.load([], { name: 'b', files })));
    assert.ok(tookMs < 5000, `${tookMs}`);
  });

  it('refuses names that are too long', () => {
    const long = 'x'.repeat(1000);
    for (const text of [`package ${long}.${long};`, `message ${long} { message ${long} {} }`]) {
      assert.match(loadError({ 'a.proto': `syntax = "proto3"; ${text}` }), /a\.proto:1: the name x+… has more than 1024 characters/);
    }
    // Tools refuse to create these descriptor sets.
    const inner = { name: 'M', nestedType: [{ name: long, nestedType: [{ name: long }] }] };
    for (const file of [{ package: `${long}.${long}` }, { messageType: [inner] }]) {
      const set = toBinary(FileDescriptorSetSchema, create(FileDescriptorSetSchema, { file: [{ name: 'a.proto', ...file }] }));
      assert.match(loadError({ 'a.binpb': set }), /a\.binpb .*: the name [Mx.]+… has more than 1024 characters/);
    }
  });

  it('ignores google/protobuf files of the user', () => {
    const own = 'syntax="proto3"; package google.protobuf; message Timestamp { string broken = 1; }';
    const schemas = load({ 'google/protobuf/timestamp.proto': own, 'shop/order.proto': SHOP_PROTO, 'money/money.proto': MONEY_PROTO });
    assert.equal(schemas.message('google.protobuf.Timestamp')?.fields[0]?.name, 'seconds');
  });
});
