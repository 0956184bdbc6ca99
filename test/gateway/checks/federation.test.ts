import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { PACKAGE_FOLDER } from '../../../src/common/package.ts';
import { findFederationProblems } from '../../../src/gateway/checks/federation.ts';
import { findSchemaConflicts } from '../../../src/gateway/checks/schemas.ts';
import type { FederationConfig, GatewayConfig } from '../../../src/gateway/config/index.ts';
import { Schemas } from '../../../src/gateway/schemas/schemas.ts';

const memberships = [
  { name: 'dotnet', dialect: 'csharp' },
  { name: 'go', dialect: 'go' },
  { name: 'brief', dialect: 'go', memberTtl: 5000 },
  { name: 'called', dialect: 'go', role: 'client' },
  { name: 'stored', dialect: 'csharp', lookup: 'storage' },
] as const;

function problemsOf(...entries: Omit<FederationConfig, 'timeout'>[]): string[] {
  const federation = entries.map((entry) => ({ ...entry, timeout: 4500 }));
  return findFederationProblems({ federation, memberships }).map(({ key, message }) => `${key} ${message}`);
}

describe('the federation section is rejected if', () => {
  const order = { kind: 'Order', from: 'dotnet', to: ['go'] };
  const cases: [what: string, entries: Parameters<typeof problemsOf>, problem: RegExp][] = [
    [
      'from is unknown',
      [{ ...order, from: 'java' }],
      /^federation\[0\]\.from unknown membership java; known memberships: dotnet, go, brief,/,
    ],
    ['to contains an unknown membership', [{ ...order, to: ['go', 'java'] }], /^federation\[0\]\.to unknown membership java;/],
    ['to contains from', [{ ...order, to: ['go', 'dotnet'] }], /^federation\[0\]\.to contains dotnet/],
    ['to contains a membership twice', [{ ...order, to: ['go', 'go'] }], /^federation\[0\]\.to contains a membership twice$/],
    [
      'the gateway is a client of the target',
      [{ ...order, to: ['called'] }],
      /^federation\[0\]\.to called cannot get Order.*role is client/,
    ],
    [
      'the target stores identities',
      [{ ...order, from: 'go', to: ['stored'] }],
      /^federation\[0\]\.to stored cannot get Order.*lookup is storage/,
    ],
    ['two entries offer the same name', [order, { ...order, from: 'brief' }], /^federation\[1\]\.kind Order is already offered in go/],
    [
      '`as` is the name of another entry',
      [order, { ...order, kind: 'Stock', as: 'Order' }],
      /^federation\[1\]\.as Order is already offered in go/,
    ],
    [
      'Go members could end together with the gateway',
      [{ ...order, to: ['brief'] }],
      /^federation\[0\]\.to memberships\[\]\.memberTtl of brief must be at least 10s/,
    ],
  ];
  for (const [what, entries, problem] of cases) {
    it(what, () => {
      const problems = problemsOf(...entries);
      assert.equal(problems.length, 1, problems.join('\n'));
      assert.match(problems[0]!, problem);
    });
  }

  it('an entry shares a kind that its membership gets from another cluster', () => {
    assert.deepEqual(problemsOf(order, { ...order, from: 'go', to: ['dotnet'] }), [
      'federation[0].from another entry already offers Order from go to dotnet: keep one of them, or choose another name with as',
      'federation[1].from another entry already offers Order from dotnet to go: keep one of them, or choose another name with as',
    ]);
    assert.equal(problemsOf(order, { ...order, as: 'Purchase', from: 'go', to: ['brief'] }).length, 2);
  });

  it('accepts several kinds in both directions', () => {
    assert.deepEqual(problemsOf(order, { kind: 'Stock', from: 'go', to: ['dotnet'], as: 'shop.Stock' }), []);
  });
});

it('a kind needs a schema if Go members call C# members, and for each call from or to Kotlin', () => {
  const schemas = Schemas.load([`${PACKAGE_FOLDER}/proto/demo`]);
  const names = { csharp: 'dotnet', go: 'go', classic: 'kotlin' };
  const withoutSchema = (kind: string, from: string, to: string) => {
    const federation = [{ kind, from, to: [to], timeout: 4500 }];
    const clusters = Object.entries(names).map(([dialect, name]) => ({ name, dialect }));
    const config = { routes: [], streams: [], federation, access: [], memberships: clusters } as unknown as GatewayConfig;
    return findSchemaConflicts(config, schemas).map(({ key, message }) => `${key}: ${message}`);
  };
  const problem = (from: string) => [
    'federation[0].kind: no schema defines the kind Helo: add the .proto file of its service to schemas; ' +
      `if its service has another name, add \`kinds: [{ kind: Helo, service: NAME }]\` to the membership ${from}; ` +
      `if it has no generated code, add \`kinds: [{ kind: Helo, service: false }]\` to the membership ${from}; did you mean Hello?`,
  ];
  assert.deepEqual(withoutSchema('Helo', 'dotnet', 'go'), problem('dotnet'));
  assert.deepEqual(withoutSchema('Helo', 'go', 'kotlin'), problem('go'));
  assert.deepEqual(withoutSchema('Helo', 'kotlin', 'dotnet'), problem('kotlin'));
  assert.deepEqual(withoutSchema('Helo', 'go', 'dotnet'), []);
  assert.deepEqual(withoutSchema('Hello', 'dotnet', 'go'), []);
});
