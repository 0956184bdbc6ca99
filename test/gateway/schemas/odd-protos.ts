/** Valid but unusual `.proto` files, which many parsers read incorrectly. The package of each file has the name of the file. */
const texts: Readonly<Record<string, string>> = {
  semicolons: `
    ;; message M { ; string a = 1;; message I {}; oneof o { string b = 2; }; };
    enum E { ; Z = 0;; };
    service S { ; rpc Get (M) returns (M) {}; };`,
  imports_below: `
    message M { google.protobuf.Api api = 1; google.protobuf.Any any = 2; }
    import "google/protobuf/api.proto";
    import weak "google/protobuf/any.proto";`,
  json_names: `
    message M { string a_b = 1 [json_name = "x" 'y']; string _c = 2; string D_e__f = 3; string g9_h = 4; }`,
  type_names: `
    message M {
      message X { int32 i = 1; }
      X inner = 1;
      .type_names.X outer = 2;
      type_names.M.X full = 3;
      message N { X x = 1; map<string, X> xs = 2; map<string, Line> line = 3; repeated Line Line = 4; }
      message Line {}
    }
    message X {}
    message Int32 { Int32 again = 1; }
    service S { rpc Do (M.X) returns (type_names.X); }`,
  keywords: `
    message message { string message = 1; string option = 2; string import = 3; string syntax = 4; string map = 5; string to = 6; }
    message constructor { string toString = 1; .keywords.message hasOwnProperty = 2; }
    service service { rpc rpc (message) returns (message); rpc constructor (message) returns (message); }`,
  options: `
    import "google/protobuf/descriptor.proto";
    message Rule { string get = 1; repeated Rule more = 2; int32 n = 3; repeated string notes = 4; }
    extend google.protobuf.MethodOptions { Rule rule = 50001; }
    extend google.protobuf.FieldOptions { Rule check = 50001; repeated string notes = 50002; }
    message M { int64 a = 1 [(check) = { n: -1 }, jstype = JS_STRING, (notes) = "json_name = 1", (notes) = "b", deprecated = true]; }
    service S {
      rpc A (M) returns (M) { option (rule) = { get: "/x" "y"; more: [ { n: 0x5 }, { get: "<" } ], more < notes: [ "a", "b" ] > }; }
      rpc B (M) returns (M) { option (rule).get = "/x"; option (options.rule).n = 3; option deprecated = true; }
    }`,
  tokens: `
    message /* a */ M /* b */ { map /* c */ < string , /* d */ int32 > a = 010; tokens
      . M b = 0x20; optional string c = 1; string X_c = 2; oneof _c { string __proto__ = 3; } string group = 4; string export = 5; }
    enum E { Z = 0; B = - 1; reserved -4 to -2, 9 to max; } message N { enum F { __proto__ = 0; } }
    message __proto__ {}
    service S { rpc __proto__ (M) returns (.tokens.__proto__); rpc B (stream .tokens.M) returns (M) { ; } } // no line end`,
  proto2: `
    message M {
      required int32 a = 1;
      optional E e = 2 [default = TWO];
      repeated int32 packed = 3 [packed = true];
      repeated int32 loose = 4;
      repeated group MyCell = 5 { optional string text = 1; }
      optional bytes blob = 6 [default = "a\\\\b"];
      optional int64 most = 7 [default = 9223372036854775807];
      optional sint32 least = 8 [default = -0x10];
      optional bytes odd = 9 [default = "\\377\\x00\\"ä" '\\u00e4'];
      optional string text = 10 [default = "\\303\\244\\n"];
      optional double low = 11 [default = -inf];
      extensions 100 to 199, 500 to max;
      extend M { optional M inner = 101; }
    }
    enum E { ONE = 1; TWO = 2; }
    extend M { optional string tag = 100; optional group Far = 102 { optional int32 n = 1; } }`,
  edition: `
    option features.field_presence = IMPLICIT;
    message M {
      string a = 1;
      string b = 2 [features = { field_presence: EXPLICIT }];
      repeated int32 c = 3 [features.repeated_field_encoding = EXPANDED];
      M d = 4 [features.message_encoding = DELIMITED];
      enum E { option features.enum_type = CLOSED; A = 1; reserved gone; }
      E e = 5 [features.field_presence = LEGACY_REQUIRED];
    }`,
};

const syntaxOf = (name: string): string => (name === 'edition' ? 'edition = "2023"' : `syntax = "${name === 'proto2' ? name : 'proto3'}"`);

export const ODD_PROTOS: Readonly<Record<string, string>> = {
  ...Object.fromEntries(Object.entries(texts).map(([name, text]) => [`${name}.proto`, `${syntaxOf(name)}; package ${name};${text}`])),
  'late_package.proto': 'syntax = "proto3"; message M { map<string, N> n = 1; } package late; message N {}',
  'opaque.proto': `edition = "2023"; package opaque; import "google/protobuf/go_features.proto"; import "google/protobuf/compiler/plugin.proto";
    option features.(pb.go).api_level = API_OPAQUE; message M { google.protobuf.compiler.Version version = 1; }`,
  'no_syntax.proto': '\uFEFFmessage NoSyntax { optional int32 a = 1; }',
  // scope.a.b also has a type X, but only an indirect import defines it, so it is not visible.
  'scope/user.proto': 'syntax = "proto3"; package scope.a.b; import "scope/direct.proto"; message User { X x = 1; Y y = 2; }',
  'scope/direct.proto':
    'syntax = "proto3"; package scope.a; import "scope/hidden.proto"; import public "scope/public.proto"; message X { a.b.X other = 1; }',
  'scope/hidden.proto': 'syntax = "proto3"; package scope.a.b; message X { int32 hidden = 1; }',
  'scope/public.proto': 'syntax = "proto3"; package scope.a; message Y {}',
};
