import { join } from 'node:path';
import {
  type FileDescriptorProto,
  file_google_protobuf_any,
  file_google_protobuf_api,
  file_google_protobuf_compiler_plugin,
  file_google_protobuf_cpp_features,
  file_google_protobuf_descriptor,
  file_google_protobuf_duration,
  file_google_protobuf_empty,
  file_google_protobuf_field_mask,
  file_google_protobuf_go_features,
  file_google_protobuf_java_features,
  file_google_protobuf_source_context,
  file_google_protobuf_struct,
  file_google_protobuf_timestamp,
  file_google_protobuf_type,
  file_google_protobuf_wrappers,
} from '@bufbuild/protobuf/wkt';
import { PACKAGE_FOLDER } from '../../common/package.ts';

/** The files of the package google.protobuf. Their types are always available. Each file comes after its imports. */
export const WELL_KNOWN_FILES: readonly FileDescriptorProto[] = [
  file_google_protobuf_any,
  file_google_protobuf_source_context,
  file_google_protobuf_type,
  file_google_protobuf_api,
  file_google_protobuf_descriptor,
  file_google_protobuf_duration,
  file_google_protobuf_empty,
  file_google_protobuf_field_mask,
  file_google_protobuf_struct,
  file_google_protobuf_timestamp,
  file_google_protobuf_wrappers,
].map(({ proto }) => proto);

/** The files that come with protoc, by import name. Copies in the user's folders are ignored. */
export const PROTOC_FILES: ReadonlyMap<string, FileDescriptorProto> = new Map(
  [
    ...WELL_KNOWN_FILES,
    file_google_protobuf_compiler_plugin.proto,
    file_google_protobuf_cpp_features.proto,
    file_google_protobuf_go_features.proto,
    file_google_protobuf_java_features.proto,
  ].map((file) => [file.name, file]),
);

/** The key in `PROTOC_FILES` for a path such as `third_party/google/protobuf/any.proto`. */
export function protocName(path: string): string {
  return path.replace(/^.*\/(?=google\/protobuf\/)/, '');
}

/** The folder with our descriptions of the messages of Proto.Actor. A bundle does not contain it. */
export const OWN_FOLDER = join(PACKAGE_FOLDER, 'proto');

/**
 * The ends of the names under which applications import the files of Proto.Actor, and the files in `OWN_FOLDER` that replace them. The
 * files of C# and Go have different names. Early versions called each file `protos.proto`.
 */
const PROTO_ACTOR_FILES = Object.entries({
  'Proto.Actor/Protos|actor/protos|actor': ['imports/actor'],
  'Proto.Remote/Protos|remote/protos|remote': ['common/remote/s'],
  'router/protos|routercontracts': ['imports/router'],
  'Proto.Cluster/Protos|ClusterContracts': ['common/cluster', 'csharp/activation', 'csharp/partition_identity'],
  'cluster/protos|cluster': ['common/cluster', 'go/activation'],
  GrainContracts: ['common/grain', 'csharp/grain_error'],
  grain: ['common/grain', 'go/grain_error'],
  GossipContracts: ['csharp/gossip'],
  gossip: ['go/gossip'],
  PubSubContracts: ['csharp/pubsub'],
  pubsub: ['go/pubsub'],
}).map(([names, files]) => ({ pattern: new RegExp(`(?:^|/)(?:${names})\\.proto$`, 'i'), files }));

/** The paths of the files in `OWN_FOLDER` that an import can mean. */
export function protoActorFiles(importName: string): readonly string[] {
  const { files = [] } = PROTO_ACTOR_FILES.find(({ pattern }) => pattern.test(importName)) ?? {};
  return files.map((name) => join(OWN_FOLDER, `${name}.proto`));
}

/** The options `go_package` and `csharp_namespace` of a file. */
export interface LanguageOptions {
  readonly goPackage?: string | undefined;
  readonly csharpNamespace?: string | undefined;
}

/** Whether the options show that only the grain generator of C# reads the services of a file. */
export function isForCsharp({ goPackage, csharpNamespace }: LanguageOptions): boolean {
  return csharpNamespace !== undefined && goPackage === undefined;
}

/** Whether a file was copied from Proto.Actor. The package does not show this, because users can also call theirs `actor`. */
export function isProtoActorCopy(file: FileDescriptorProto, { goPackage = '', csharpNamespace = '' }: LanguageOptions): boolean {
  const isLibrary =
    /protoactor-go\/(?:actor|remote|cluster|router)$/.test(goPackage) ||
    /^Proto(?:\.Remote|\.Cluster(?:\.Gossip|\.PubSub|\.Seed)?)?$/.test(csharpNamespace);
  return isLibrary && /^(?:actor|remote|cluster|router)(?:\.|$)/.test(file.package);
}
