import { stringify } from 'yaml';
import { printable } from '../../common/output.ts';
import { findFederationSchemaProblems, offeredName } from '../../gateway/checks/federation.ts';
import { shortNameOf } from '../../gateway/schemas/schema-source.ts';
import type { Schemas } from '../../gateway/schemas/schemas.ts';
import { type DialectName, dialects } from '../../member/dialects/index.ts';
import { type UndescribedKinds, undescribedKinds } from './undescribed-kinds.ts';

/** A cluster to join. */
export interface FirstMembership {
  readonly name: string;
  readonly dialect: DialectName;
  readonly cluster: string;
  /** Address where the members can reach the gateway. */
  readonly listen: string;
  /** Kinds that the members host. */
  readonly kinds: readonly string[];
}

export interface FirstConfig {
  readonly memberships: readonly FirstMembership[];
  /** Whether the user has to complete the membership. */
  readonly isTemplate: boolean;
  readonly consul: { readonly url: string; readonly hasToken: boolean };
  readonly http: string;
  /** Undefined if no NATS server without credentials was found. */
  readonly nats: string | undefined;
  /** Paths as in the file. */
  readonly schemaPaths: readonly string[];
  readonly importPaths?: readonly string[];
  readonly schemas: Schemas;
}

/** An entry of `federation`. */
interface Entry {
  readonly kind: string;
  readonly from: string;
  readonly to: readonly string[];
  readonly as?: string;
}

const TEMPLATE_COMMENT = [
  '  # Enter the name that your members use. It is also the name of their Consul service.',
  '  # dialect: csharp, go, or classic for Kotlin nodes',
];

/** The entries of `federation` that the gateway can use now, and those that need another schema. */
export function offersBetween(memberships: readonly FirstMembership[], schemas: Schemas) {
  const entries = federationOf(memberships, schemas);
  const later = entries.filter((entry) => needsSchema(entry, memberships, schemas));
  return { offered: entries.filter((entry) => !later.includes(entry)), later };
}

/** Writes the text of a `gateway.yaml`. */
export function firstConfig({ memberships, isTemplate, consul, http, nats, schemaPaths, importPaths = [], schemas }: FirstConfig): string {
  const token = consul.hasToken ? `, token: "\${CONSUL_HTTP_TOKEN}"` : '';
  const { offered, later } = offersBetween(memberships, schemas);
  return [
    '# Written by `protogate init`. `protogate up` starts the gateway, `protogate config check` finds mistakes.',
    '',
    'memberships: # the clusters to join',
    ...memberships.flatMap(({ name, dialect, cluster, listen, kinds }, index) => [
      ...(isTemplate ? TEMPLATE_COMMENT : [`  # hosts ${printable(kinds.join(', ')) || 'no kinds'}`]),
      `  - name: ${flow(name)}`,
      `    dialect: ${dialect}`,
      `    cluster: ${flow(cluster)}`,
      `    listen: ${flow(listen)} # the members must be able to reach this address`,
      `    provider: { consul: { url: ${flow(consul.url)}${token} } }`,
      ...linesOf(undescribedKinds(memberships[index]!, schemas)),
    ]),
    '',
    '# The API for NATS clients',
    `${nats === undefined ? '# ' : ''}nats: { url: ${flow(nats ?? 'nats://127.0.0.1:4222')} }`,
    '',
    '# The HTTP API. The command line needs it too',
    `http: { listen: ${flow(http)} }`,
    '',
    '# The .proto files of your kinds. Calls with JSON need them',
    schemaPaths.length > 0 ? `schemas: ${flow(schemaPaths)}` : '# schemas: [./proto]',
    ...(importPaths.length > 0 ? [`schemaImports: ${flow(importPaths)}`] : []),
    '',
    '# Kinds that the members of other clusters can call',
    `${offered.length > 0 ? '' : '# '}federation:`,
    ...offered.map((entry) => `  - ${flow(entry)}`),
    ...(later.length > 0 ? ['  # These also need the .proto file of the kind in `schemas`:'] : []),
    ...later.map((entry) => `  # - ${flow(entry)}`),
    ...(offered.length + later.length === 0 ? ['#   - { kind: Order, from: main, to: [other] }'] : []),
    '',
  ].join('\n');
}

/** Offers each kind that only one cluster hosts to the other clusters. If members there use its name for another kind, it gets a new name. */
function federationOf(memberships: readonly FirstMembership[], schemas: Schemas): readonly Entry[] {
  const taken = new Set(memberships.flatMap(({ name, kinds }) => kinds.map((kind) => `${name}/${kind}`)));
  return memberships.flatMap(({ name: from, kinds }) =>
    kinds
      .filter((kind) => memberships.every(({ name, kinds: others }) => name === from || !others.includes(kind)))
      .flatMap((kind) => {
        const free: string[] = [];
        const renamed: string[] = [];
        for (const { name, dialect } of memberships.filter((other) => other.name !== from)) {
          const offered = `${name}/${offeredName({ kind }, schemas.serviceOf(kind, from), dialects[dialect])}`;
          (taken.has(offered) ? renamed : free).push(name);
          taken.add(offered);
        }
        return [
          ...(free.length > 0 ? [{ kind, from, to: free }] : []),
          ...(renamed.length > 0 ? [{ kind, from, to: renamed, as: `${from}.${shortNameOf(kind)}` }] : []),
        ];
      }),
  );
}

/** Whether the user must first say which service describes the kind, or the gateway would not start without its schema. */
function needsSchema(entry: Entry, memberships: readonly FirstMembership[], schemas: Schemas): boolean {
  const written = memberships.map((each) => ({ ...each, kinds: undescribedKinds(each, schemas).kinds }));
  const config = { federation: [{ ...entry, timeout: 0 }], memberships: written };
  const isOpen = schemas.services.length > 0 && schemas.serviceOf(entry.kind, entry.from) === undefined;
  return isOpen || findFederationSchemaProblems(config, schemas.withHosted([], config)).length > 0;
}

function linesOf({ kinds, suggestions }: UndescribedKinds): readonly string[] {
  return [
    ...(kinds.length > 0 ? [`    kinds: ${flow(kinds)} # plain actors: the schemas have no service`] : []),
    ...suggestions.flatMap(({ question, key, value }) => [`    # ${printable(question)}`, `    # ${key}: ${flow(value)}`]),
  ];
}

/** A value in one line of YAML. Names from Consul can contain line breaks, and `${…}` that must not be replaced by environment variables. */
function flow(value: unknown): string {
  const inOneLine = { lineWidth: 0, blockQuote: false, doubleQuotedMinMultiLineLength: Number.MAX_SAFE_INTEGER } as const;
  return stringify(value, { collectionStyle: 'flow', ...inOneLine })
    .trim()
    .replaceAll('${', () => '$${');
}
