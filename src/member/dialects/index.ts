import type { DescService } from '@bufbuild/protobuf';
import { classic } from './classic/index.ts';
import { csharp } from './csharp/index.ts';
import type { Dialect } from './dialect.ts';
import { go } from './go/index.ts';

export {
  type ClusterDialect,
  type Dialect,
  type GrainErrorInfo,
  type GrainRequestInfo,
  isClusterDialect,
  lookupsOf,
  type OwnerSelector,
  type PlacementReply,
  type ReplyForm,
} from './dialect.ts';
export { codedErrorInfo, withoutReason } from './error-reply.ts';
export { GRAIN_RESPONSE } from './grain-response.ts';
export type {
  Activation,
  ActivationFinder,
  DirectoryDialect,
  FinderContext,
  HostedActivations,
  IdentityLookup,
  IdentityLookupContext,
  IdentityLookupFactory,
  LookupName,
  LookupResult,
  MemberStrategy,
  PeekResult,
} from './identity-lookup.ts';
export { lookupError } from './lookup-error.ts';
export { MultipleActivations, reportMultipleActivations } from './multiple-activations.ts';
export * from './pubsub-messages.ts';
export { classic, csharp, go };

/** The supported generations of Proto.Actor nodes, by their name in the configuration. */
export const dialects = { csharp, go, classic } as const satisfies Record<string, Dialect>;
export type DialectName = keyof typeof dialects;

/** The kind names that the code generators of C# and Go give a service. */
export function kindNamesOf({ typeName }: Pick<DescService, 'typeName'>): Readonly<Record<'csharp' | 'go', string>> {
  return { csharp: csharp.grain.kindNameOf(typeName), go: go.grain.kindNameOf(typeName) };
}
