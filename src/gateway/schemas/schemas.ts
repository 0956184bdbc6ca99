import {
  create,
  createFileRegistry,
  createRegistry,
  type DescFile,
  type DescMessage,
  type DescService,
  type Registry,
} from '@bufbuild/protobuf';
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import { ProtogateError, toError } from '../../common/errors.ts';
import { type Problem, withRemedy } from '../../common/problem.ts';
import type { KindMethod } from '../api/cluster-client.ts';
import { WELL_KNOWN_FILES } from './built-in-files.ts';
import { type Definitions, mergeDefinitions } from './definitions.ts';
import { definitionsOf, findDifferences } from './hosted-definitions.ts';
import { readSchemaFiles, type SchemaBucket } from './schema-files.ts';
import { shortNameOf } from './schema-source.ts';

/** A service in the schemas. It defines the methods of the kind with the same name. */
export interface SchemaService {
  /** Full name, such as `hello.Hello`. */
  readonly name: string;
  /** In the order of the file. The position of a method is its index on the wire. */
  readonly methods: readonly KindMethod[];
}

/** A member hosts the kind, but no service in the schemas defines it, or several services do. This is not an error of the caller. */
export class KindNotDescribed extends ProtogateError {
  constructor(message: string) {
    super('BAD_REQUEST', message);
  }
}

/** The message types and services of the users, compiled from the `schemas` setting. */
export class Schemas {
  /** All types, including the well-known ones. */
  readonly registry: Registry;
  /** The types in the files of the users. */
  readonly written: Registry;
  /** Names of the files of the users. */
  readonly files: ReadonlySet<string>;
  readonly services: readonly SchemaService[];
  /** The services of the kinds that this gateway hosts. Undefined if the module in `host` was not loaded. */
  readonly hosted: readonly DescService[] | undefined;
  /** Describes the definitions in the files of the users that are ignored, because `hosted` defines the same names differently. */
  readonly ignored: readonly Problem[];
  /** Describes the type names in the files of the users that can have two meanings. */
  readonly doubts: readonly Problem[];
  /** Full or short name of a kind → the services that can define it. */
  readonly #servicesByKind = new Map<string, readonly SchemaService[]>();
  readonly #linked: Definitions['linked'];

  private constructor(
    written: Registry,
    files: ReadonlySet<string>,
    { linked, doubts }: Omit<Definitions, 'files'>,
    hosted: Schemas['hosted'],
  ) {
    const services = hosted ?? [];
    const definitions = definitionsOf(services);
    const differences = findDifferences(definitions, written);
    // For duplicate names, the last definition is used.
    this.registry = createRegistry(...filesOf(services.map(({ file }) => file)), written, ...definitions);
    this.written = written;
    this.files = files;
    this.doubts = doubts;
    this.hosted = hosted;
    this.ignored = [...differences].map(([file, names]) =>
      withRemedy(
        `${file} defines ${names.join(', ')} differently from the module in \`host\`, so the gateway ignores these definitions`,
        'replace the file with the .proto file of the module',
      ),
    );
    const ignoredNames = new Set([...differences.values()].flat());
    this.#linked = new Map([
      ...services.map((service) => [service.typeName, typesOf(service)] as const),
      ...[...linked].filter(([service]) => !ignoredNames.has(service)),
    ]);
    this.services = [...this.registry]
      .filter((type) => type.kind === 'service')
      .map((service) => ({ name: service.typeName, methods: methodsOf(service) }));
    for (const service of this.services) {
      const short = shortNameOf(service.name);
      this.#servicesByKind.set(short, [...(this.#servicesByKind.get(short) ?? []), service]);
    }
    // A full name means its own service, also if it is the short name of another one. But a Go cluster calls a hosted kind by its short name.
    const hostedNames = new Set(services.filter(({ typeName }) => typeName.includes('.')).map(({ typeName }) => shortNameOf(typeName)));
    for (const service of this.services) if (!hostedNames.has(service.name)) this.#servicesByKind.set(service.name, [service]);
  }

  /**
   * Compiles `.proto` files, descriptor sets (`.binpb`), folders of both, and the files of a bucket. Blocks while it reads files.
   *
   * @throws ProtogateError CONFIG_INVALID with the file and line that cannot be read, with the folder or bucket that has no schema files,
   *   or with two files that define a name differently
   */
  static load(paths: readonly string[], bucket?: SchemaBucket, imports?: readonly string[]): Schemas {
    return Schemas.of(mergeDefinitions(readSchemaFiles(paths, bucket, imports)));
  }

  /** @throws ProtogateError CONFIG_INVALID if the definitions do not fit together */
  static of({ files, ...rest }: Definitions): Schemas {
    try {
      const set = create(FileDescriptorSetSchema, { file: [...WELL_KNOWN_FILES, ...files] });
      const registry = createFileRegistry(set);
      return new Schemas(registry, new Set(Array.from(registry.files, ({ proto }) => proto.name)), rest, []);
    } catch (thrown) {
      throw new ProtogateError('CONFIG_INVALID', toError(thrown).message, { cause: thrown });
    }
  }

  /**
   * Adds `hosted`. These definitions replace those in the files of the users: the actors in this process use them, and with another order of
   * the methods, a call would reach the wrong method.
   */
  withHosted(hosted: Schemas['hosted']): Schemas {
    return new Schemas(this.written, this.files, { linked: this.#linked, doubts: this.doubts }, hosted);
  }

  /** Returns the message type with this full name. */
  message(typeName: string): DescMessage | undefined {
    return this.registry.getMessage(typeName);
  }

  /**
   * Returns the service that describes a kind. The kind has the full name of the service, or its short name if no other service has the
   * same short name.
   *
   * @throws KindNotDescribed (BAD_REQUEST) if several services have this short name
   */
  serviceFor(kind: string): SchemaService | undefined {
    const found = this.#servicesByKind.get(kind) ?? [];
    if (found.length > 1) {
      const names = found.map(({ name }) => name).join(' and ');
      throw new KindNotDescribed(`kind "${kind}" is described by ${names}; write the full name`);
    }
    return found[0];
  }

  /** Like `serviceFor`, but returns undefined if several services have this short name. */
  findService(kind: string): SchemaService | undefined {
    const found = this.#servicesByKind.get(kind);
    return found?.length === 1 ? found[0] : undefined;
  }

  /**
   * Returns the full names of all messages in the file of the service and in its direct and indirect imports. A peer with the generated
   * code of the service has all of them. An unknown type name ends the process of a Go node built before 2025-08 (remote.md §12).
   */
  typesLinkedWith(serviceName: string): ReadonlySet<string> {
    return this.#linked.get(serviceName) ?? new Set();
  }
}

/** Adds the direct and indirect imports. */
function filesOf(files: readonly DescFile[], found = new Set<DescFile>()): ReadonlySet<DescFile> {
  for (const file of files) if (!found.has(file)) filesOf(file.dependencies, found.add(file));
  return found;
}

function typesOf({ methods }: DescService): ReadonlySet<string> {
  return new Set(methods.flatMap(({ input, output }) => [input.typeName, output.typeName]));
}

function methodsOf(service: DescService): readonly KindMethod[] {
  return service.methods.map(({ name, input, output }, index) => ({ name, index, input: input.typeName, output: output.typeName }));
}
