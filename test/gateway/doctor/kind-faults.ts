import type { Fault, TestSystem } from './test-system.ts';

/** A gateway between two clusters. `kinds` are those of the home cluster. */
async function federated(system: TestSystem, kinds: readonly string[], entry: object, others: readonly string[] = []): Promise<object> {
  const [home, callers] = [system.name(), system.name()];
  await Promise.all([system.member(home, kinds), system.member(callers, others, { dialect: 'csharp' })]);
  const federation = [{ from: home, to: [callers], ...entry }];
  return system.config([system.membership(home), system.membership(callers, { dialect: 'csharp' })], { federation });
}

export const KIND_FAULTS: readonly Fault[] = [
  {
    name: 'a kind in access is misspelled',
    code: 'PG401',
    words: /no member hosts Helo \(access\[0\]\); did you mean Hello\?/,
    build: async (system) => {
      const cluster = system.name();
      await system.member(cluster, ['Hello']);
      return system.config([system.membership(cluster)], { http: { listen: '127.0.0.1:0' }, access: [{ door: 'http', kinds: ['Helo'] }] });
    },
  },
  {
    name: 'no member hosts a kind that the schemas define',
    code: 'PG404',
    words: /no member hosts the kind Counter \(access\[0\]\)/,
    build: async (system) => {
      const cluster = system.name();
      await system.member(cluster, ['Hello']);
      return system.config([system.membership(cluster)], {
        http: { listen: '127.0.0.1:0' },
        access: [{ door: 'http', kinds: ['Counter'] }],
      });
    },
  },
  {
    name: 'the schema of a kind is missing',
    code: 'PG401',
    words: /no schema defines the kind Order/,
    build: async (system) => {
      const cluster = system.name();
      await system.member(cluster, ['Order']);
      return system.config([system.membership(cluster)]);
    },
  },
  {
    name: 'a static member list has no kinds',
    code: 'PG401',
    words: /the static member list of \S+ contains no kinds/,
    build: async (system) => {
      const cluster = system.name();
      const { address } = await system.member(cluster, ['Hello']);
      return system.config([system.membership(cluster, { provider: { static: { members: [address] } } })]);
    },
  },
  {
    name: 'from and to of a federation entry are exchanged',
    code: 'PG403',
    words: /no member hosts Hello \(federation\[0\]\), but members of \S+ do/,
    build: (system) => federated(system, ['Counter'], { kind: 'Hello' }, ['Hello']),
  },
  {
    name: 'the kind of a federation entry is misspelled',
    code: 'PG403',
    words: /no member hosts Helo \(federation\[0\]\); did you mean Hello\?/,
    build: (system) => federated(system, ['Hello'], { kind: 'Helo' }),
  },
  {
    name: 'the schema of an offered kind is missing',
    code: 'PG403',
    words: /federation\[0\]: no schema defines the kind Order/,
    build: (system) => federated(system, ['Order'], { kind: 'Order' }),
  },
  {
    name: 'members of the other cluster host the offered kind themselves',
    code: 'PG403',
    words: /members of \S+ also host hello.Hello/,
    build: (system) => federated(system, ['Hello'], { kind: 'Hello' }, ['hello.Hello']),
  },
  {
    name: 'another gateway offers the same kind from another cluster',
    code: 'PG403',
    words: /another gateway \(127.0.0.1:\d+\) also offers hello.Hello/,
    build: (system) => federated(system, ['Hello'], { kind: 'Hello' }, ['hello.Hello', '$offer.hello.Hello@orders-test']),
  },
];
