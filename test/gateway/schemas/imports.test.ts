import assert from 'node:assert/strict';
import { dirname, join } from 'node:path';
import { describe, it } from 'node:test';
import { Schemas } from '../../../src/gateway/schemas/schemas.ts';
import { withFolder } from './shop.ts';

type Files = Readonly<Record<string, string>>;

/** All files get the syntax proto3. */
function load(files: Files, paths = ['.'], imports: readonly string[] = []): Schemas {
  const texts = Object.fromEntries(Object.entries(files).map(([name, text]) => [name, `syntax = "proto3"; ${text}`]));
  return withFolder(texts, (folder) => {
    const inFolder = (path: string) => join(folder, path);
    return Schemas.load(paths.map(inFolder), undefined, imports.map(inFolder));
  });
}

const service = (type: string) => `service S { rpc Run(${type}) returns (${type}); }`;
const inputOf = (schemas: Schemas, name: string) => schemas.services.find((each) => each.name === name)?.methods[0]?.input;
const fieldsOf = (schemas: Schemas, name: string) => schemas.message(name)?.fields.map((field) => field.name);
const EMPTY = 'import "google/protobuf/empty.proto";';
const CSHARP = 'option csharp_namespace = "App";';

describe('imports of schemas', () => {
  it('know the files of Proto.Actor under the names that applications use', () => {
    const go = 'github.com/asynkron/protoactor-go';
    const names = {
      'actor.PID': [
        'Proto.Actor/Protos',
        `${go}/actor/actor`,
        'actor/actor',
        'actor',
        '../../src/Proto.Actor/Protos',
        `${go}/actor/protos`,
      ],
      'cluster.ClusterIdentity': ['ClusterContracts', 'Proto.Cluster/ClusterContracts', 'cluster', `${go}/cluster/cluster`],
      'cluster.GrainErrorResponse': ['GrainContracts', 'grain'],
      'cluster.SubscriberIdentity': ['pubsub'],
      'cluster.pubsub.SubscriberIdentity': ['PubSubContracts'],
      'cluster.GossipState': ['gossip'],
      'cluster.gossip.GossipState': ['GossipContracts'],
      'remote.ActorPidResponse': ['Proto.Remote/Protos', 'remote'],
      'router.Routees': ['routercontracts'],
    };
    for (const [type, imports] of Object.entries(names))
      for (const name of imports) {
        const schemas = load({ 'a.proto': `import "${name}.proto"; ${service(type)}` });
        assert.equal(inputOf(schemas, 'S'), type, name);
        // A Go member can crash if it gets a type of another version.
        assert.deepEqual([schemas.services.length, ...schemas.typesLinkedWith('S')], [1, type]);
      }
    const schemas = load({ 'a.proto': 'import "actor.proto"; message M { actor.PID who = 1; }' });
    assert.deepEqual(fieldsOf(schemas, 'actor.PID'), ['Address', 'Id', 'request_id']);
  });

  it('prefer copies of these files, which can differ and have no kinds', () => {
    const copy = (option: string, more: string) =>
      `package cluster; option ${option}; message ClusterIdentity { string identity = 1; ${more} } ${service('ClusterIdentity')}`;
    const schemas = load({
      'a.proto': `import "ClusterContracts.proto"; ${service('cluster.Activation')}`,
      'cs/Copy.proto': copy('csharp_namespace = "Proto.Cluster"', ''),
      'go/copy.proto': copy('go_package = "/github.com/asynkron/protoactor-go/cluster"', 'string kind = 2;'),
      'z.proto': 'package actor; message PID { string address = 1; string id = 2; }',
    });
    assert.deepEqual([fieldsOf(schemas, 'actor.PID'), fieldsOf(schemas, 'cluster.ClusterIdentity')], [['address', 'id'], ['identity']]);
    assert.equal(schemas.services.length, 1);
  });

  it('do not confuse these files with files and packages of the user', () => {
    const own = { 'actor.proto': 'package film; message Star {}', 'club.proto': 'package cluster; message Member { string nick = 1; }' };
    const user =
      'import "actor.proto"; import "cluster.proto"; message M { film.Star a = 1; actor.PID b = 2; cluster.ClusterIdentity c = 3; }';
    assert.deepEqual(fieldsOf(load({ ...own, 'a.proto': user }), 'cluster.Member'), ['nick']);
    assert.throws(
      () => load({ ...own, 'a.proto': `import "cluster.proto"; ${service('cluster.Member')}` }),
      /Member is defined differently/,
    );
  });

  it('can be missing or repeated if no type of them is used', () => {
    const text = `import "protobuf/protoc-gen-go-grain/options/options.proto"; import "gone.proto"; import "gone.proto"; message M {}
      service S { rpc Run(M) returns (M) { option (options.method_options).future = true; } }`;
    assert.equal(inputOf(load({ 'a.proto': text }), 'S'), 'M');
  });

  it('keep two applications with equal file names apart', () => {
    // Where the importer and the file are, and what the import says.
    const layouts = [
      ['Protos/Grains', 'Protos/Messages', 'Messages'],
      ['src/Protos/Grains', 'src/Protos/Messages', 'Protos/Messages'],
      ['Grains/Grains', 'Shared/Messages', 'Messages'],
      ['Grains/Grains', 'Shared/Messages', '..\\\\Shared\\\\messages'],
      ['api/grains', 'shared/Messages', 'example.org/app/shared/Messages'],
    ];
    for (const [importer, file, name] of layouts) {
      const app = (id: string) => ({
        [`${id}/${importer}.proto`]: `package ${id}; import "${name}.proto"; ${service('Job')}`,
        [`${id}/${file}.proto`]: `package ${id}; message Job {}`,
      });
      const files = { ...app('a'), ...app('b'), 'c/Messages.proto': 'package c; message Job {}' };
      for (const paths of [['.'], ['c', 'a', 'b']]) {
        const schemas = load(files, paths);
        assert.deepEqual([[...schemas.typesLinkedWith('a.S')], [...schemas.typesLinkedWith('b.S')]], [['a.Job'], ['b.Job']], name);
      }
    }
    const user = `import "Messages.proto"; ${service('Job')}`;
    const rivals = { 'g/g.proto': user, 'x/Messages.proto': 'package x; message Job {}', 'y/Messages.proto': 'package y; message Job {}' };
    assert.throws(() => load(rivals), /g\.proto:1: import "Messages\.proto" can mean .*x\/Messages\.proto or .*y\/Messages\.proto/);
  });

  it('find the file at the root if the nearer one lacks the type, as protoc does', () => {
    const files = { 'sub/a.proto': `import "t.proto"; ${service('Top')}`, 'sub/t.proto': 'message Near {}', 't.proto': 'message Top {}' };
    assert.equal(inputOf(load(files), 'S'), 'Top');
  });

  it('select among other folders by the rule of protoc, then by distance, and never by order', () => {
    const job = (scope: string, field = '') => `package ${scope}; message Job { ${field} }`;
    const user = `package shop; import "common.proto"; ${service('Job')}`;
    const read = (files: Files, text = user) => {
      const folders = Object.keys(files).map(dirname);
      const [one, other] = [folders, folders.toReversed()].map((order) =>
        load({ ...files, 'shop/api/a.proto': text }, ['shop/api'], order),
      );
      assert.deepEqual(fieldsOf(one as Schemas, 'shop.Job'), fieldsOf(other as Schemas, 'shop.Job'));
      return [inputOf(one as Schemas, 'shop.S'), ...(fieldsOf(one as Schemas, 'shop.Job') ?? []), one?.doubts.length];
    };
    const right = job('shop', 'int32 right = 1;');
    const billing = { 'shop/x/common.proto': job('billing') };
    for (const files of [
      { ...billing, 'lib/common.proto': right },
      { ...billing, 'lib/common.proto': 'import public "job.proto";', 'lib/job.proto': right },
      { 'x/common.proto': job('shop'), 'shop/inc/common.proto': right },
      { 'x/common.proto': `/* a copy */ ${right}`, 'y/common.proto': right },
    ])
      assert.deepEqual(read(files), ['shop.Job', 'right', 0]);
    const tie = /a\.proto:1: import "common\.proto" can mean .* or /;
    assert.throws(() => read({ 'x/common.proto': job('shop'), 'y/common.proto': right }), tie);
    assert.throws(() => read({ ...billing, 'lib/common.proto': right }, `${user} ${CSHARP}`), tie);
    // The right file is missing.
    assert.deepEqual(read(billing), ['billing.Job', 1]);
    for (const more of ['option go_package = "shop";', 'message M { Job job = 1; }'])
      assert.throws(() => read(billing, `${user} ${more}`), /a\.proto:1: Job can mean billing\.Job in .*schemaImports/);
  });

  it('give a field the type that only C# finds as the last choice, with a warning', () => {
    const files = { 'a/a.proto': 'package a; import "t.proto"; message M { T t = 1; }', 'a/t.proto': 'package x; message T {}' };
    const read = (schemas: Schemas) => [schemas.message('a.M')?.fields[0]?.message?.typeName, schemas.doubts.length];
    assert.deepEqual(read(load(files)), ['x.T', 1]);
    assert.deepEqual(read(load({ ...files, 'b/t.proto': 'package a; message T {}' })), ['a.T', 0]);
  });

  it('count as known to a member only if they are certain or used', () => {
    const files = {
      'app/a.proto': `import "actor.proto"; import "near.proto"; import "far.proto"; import "used.proto"; message M { actor.PID p = 1; U u = 2; } ${service('M')}`,
      'app/near.proto': 'message Near {}',
      'other/actor.proto': 'package movies; message Cast {}',
      'other/far.proto': 'message Far {}',
      'other/used.proto': 'message U {} message V {}',
    };
    assert.deepEqual([...load(files, ['app', 'other']).typesLinkedWith('S')].sort(), ['M', 'Near', 'U', 'V']);
  });

  it('cannot be missing if they can hide a type of an outer package', () => {
    const files = { 'outer.proto': 'message Add {}', 'own.proto': 'package a; message Own {}' };
    const head = `package a; import "outer.proto"; import "own.proto"; import "gone.proto"; ${EMPTY}`;
    const read = (text: string) => load({ ...files, 'a.proto': `${head} ${text}` });
    for (const text of [service('Add'), 'message M { Add add = 1; }'])
      assert.throws(() => read(text), /a\.proto:1: Add can mean Add in .*outer\.proto.*"gone\.proto".*write \.Add/);
    const apart = {
      'app/outer.proto': 'message Add {}',
      'app/a.proto': `${head} ${service('Add')}`,
      'other/gone.proto': '',
      'app/own.proto': '',
    };
    assert.throws(() => load(apart, ['app', 'other']), /the missing import "gone\.proto"/);
    for (const type of ['.Add', 'Own', 'google.protobuf.Empty']) assert.deepEqual(read(service(type)).doubts, []);
  });

  it('keep the services of a file whose namespace only begins like that of Proto.Actor', () => {
    for (const name of ['Proto.ClusterDemo', 'Proto.Cluster.Demo', 'Proto.RemoteControl'])
      assert.equal(
        load({ 'a.proto': `package cluster; option csharp_namespace = "${name}"; message M {} ${service('M')}` }).services.length,
        1,
      );
  });

  it('have lines that end only at LF, as in protoc', () => {
    for (const end of ['\r', '\u2028', '\u2029']) {
      const text = `option java_package = "a${end}b"; message M { // old:${end} int32 a = 1;\r\n int32 b = 2; /* ${end} */ }`;
      assert.deepEqual(fieldsOf(load({ 'a.proto': text }), 'M'), ['b']);
      assert.throws(() => load({ 'a.proto': `${text} nonsense` }), /a\.proto:2: /);
    }
  });

  it('read only the imported files of import folders, vendor, bin and obj, and take no kinds from them', () => {
    const files = {
      'app/a.proto': `import "lib/l.proto"; import "example.org/v.proto"; message M { v.V v = 1; } ${service('lib.L')}`,
      'app/shop/vendor/v1.proto': 'service Vendor {}',
      'app/vendor/example.org/v.proto': `package v; message V {} ${service('V')}`,
      'app/third/lib/l.proto': `package lib; message L {} ${service('L')}`,
      ...Object.fromEntries(['third', 'vendor', 'bin', 'obj', 'node_modules'].map((name) => [`app/${name}/broken.proto`, 'nonsense'])),
    };
    assert.deepEqual(
      load(files, ['app'], ['app/third']).services.map(({ name }) => name),
      ['S', 'Vendor'],
    );
  });
});

// Each result was seen with the parser that the grain generator of Proto.Actor 1.8 contains.
describe('type names of methods', () => {
  const others = {
    'a.proto': 'package a; message M {} message Empty {}',
    'b.proto': 'package x.b; message M {} message Outer { message Inner {} }',
  };
  const read = (head: string, type: string) => {
    const schemas = load({ ...others, 'grain.proto': `package a; ${head} ${service(type)}` });
    return [inputOf(schemas, 'a.S'), ...schemas.doubts.map(({ message }) => /grain\.proto:1: .* but (.*): write/.exec(message)?.[1])];
  };

  it('are found in the packages of the imports, as in C#', () => {
    assert.deepEqual(read(EMPTY, 'Empty'), ['google.protobuf.Empty']);
    assert.deepEqual(read(EMPTY, 'protobuf.Empty'), ['google.protobuf.Empty']);
    assert.deepEqual(read('import "b.proto";', 'Outer.Inner'), ['x.b.Outer.Inner']);
    assert.deepEqual(read('import "b.proto"; message Outer {}', 'Outer'), ['a.Outer']);
  });

  it('cause a warning if they can have two meanings', () => {
    const both = 'import "b.proto"; import "a.proto";';
    assert.deepEqual(read(`${both} ${CSHARP}`, 'M'), ['x.b.M', 'protoc reads it as a.M']);
    assert.deepEqual(read(both, 'M'), ['a.M', 'the grain generator of C# reads it as x.b.M']);
    assert.deepEqual(read(`${both} option go_package = "a";`, 'M'), ['a.M']);
    assert.deepEqual(read(`import "gone.proto"; ${EMPTY}`, 'Empty'), [
      'google.protobuf.Empty',
      'the missing import "gone.proto" can also define it',
    ]);
    assert.throws(() => read(`import "gone.proto"; ${EMPTY} message N { Empty e = 1; }`, 'N'), /import "gone\.proto"/);
  });

  it('can be in a file that only the generator of C# reads', () => {
    const schemas = load({ 'a.proto': 'package my-app; message M {} service\u00a0S { rpc Run(M) returns (M); }' });
    assert.equal(inputOf(schemas, 'my-app.S'), 'my-app.M');
  });
});

describe('a file of another application with the name of an import', () => {
  const user = (type: string) => `package shop; import "common.proto"; message Own {} ${service(type)}`;
  const above = { 'common.proto': 'package billing; message Add {}', 'shop/inc/common.proto': 'package shop; message Add {}' };
  const withUserOf = (type: string) => load({ ...above, 'shop/api/s.proto': user(type) }, ['.'], ['shop/inc']);

  it('in a folder above does not replace the file with which protoc finds the type', () => {
    assert.equal(inputOf(withUserOf('Add'), 'shop.S'), 'shop.Add');
  });

  it('in a folder above does not prove that members have its types, if the import is unused', () => {
    assert.ok(!withUserOf('Own').typesLinkedWith('shop.S').has('billing.Add'));
  });

  it('causes a warning if it has the type in an outer package', () => {
    const { doubts } = load({ 'billing/common.proto': 'message Add {}', 'shop/s.proto': user('Add') });
    assert.match(doubts[0]?.message ?? '', /Add is read as Add, but .* can belong to another application/);
  });
});
