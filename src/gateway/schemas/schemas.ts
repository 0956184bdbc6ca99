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
import { KindServices, type KindSettings, type SchemaService } from './kind-services.ts';
import { readSchemaFiles, type SchemaBucket } from './schema-files.ts';

/** A member hosts the kind, but no service in the schemas defines it, or several services do. This is not an error of the caller. */
export class KindNotDescribed extends ProtogateError {
  constructor({ message, summary = message, remedy }: Problem) {
    super('BAD_REQUEST', summary, { remedy });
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
  readonly kinds: KindServices;
  readonly #settings: KindSettings;
  readonly #linked: Definitions['linked'];

  private constructor(
    written: Registry,
    files: ReadonlySet<string>,
    { linked, doubts }: Omit<Definitions, 'files'>,
    hosted: Schemas['hosted'],
    settings: KindSettings,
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
    this.#settings = settings;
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
    const hostedNames = services.map(({ typeName }) => typeName);
    this.kinds = new KindServices(this.services, hostedNames, settings);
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
      return new Schemas(registry, new Set(Array.from(registry.files, ({ proto }) => proto.name)), rest, [], { memberships: [] });
    } catch (thrown) {
      throw new ProtogateError('CONFIG_INVALID', toError(thrown).message, { cause: thrown });
    }
  }

  /**
   * Adds `hosted`. These definitions replace those in the files of the users: the actors in this process use them, and with another order of
   * the methods, a call would reach the wrong method.
   */
  withHosted(hosted: Schemas['hosted'], settings = this.#settings): Schemas {
    return new Schemas(this.written, this.files, { linked: this.#linked, doubts: this.doubts }, hosted, settings);
  }

  /** Adds the hosted services and the settings of other schemas. */
  replacing(previous: Schemas): Schemas {
    return this.withHosted(previous.hosted, previous.#settings);
  }

  /** Returns the message type with this full name. */
  message(typeName: string): DescMessage | undefined {
    return this.registry.getMessage(typeName);
  }

  /** Returns the service that describes a kind. Undefined if none or several do. @param membership undefined if each can host the kind */
  serviceOf(kind: string, membership: string | undefined): SchemaService | undefined {
    return only(this.kinds.of(kind, membership));
  }

  /** Returns the service with this name: see `KindServices.named`. Undefined if none or several have it. */
  findService(name: string): SchemaService | undefined {
    return only(this.kinds.named(name));
  }

  /**
   * Returns the full names of all messages in the file of a service or message, and in its direct and indirect imports. A peer with its
   * generated code has all of them. An unknown type name ends the process of a Go node built before 2025-08 (remote.md §12).
   */
  typesLinkedWith(name: string): ReadonlySet<string> {
    return this.#linked.get(name) ?? new Set();
  }
}

function only<T>(items: readonly T[]): T | undefined {
  return items.length === 1 ? items[0] : undefined;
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
