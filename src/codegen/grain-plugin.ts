import { createEcmaScriptPlugin, type GeneratedFile, type Plugin, type Schema } from '@bufbuild/protoplugin';
import { VERSION } from '../common/version.ts';
import { memberName } from '../member/cluster/index.ts';
import { kindNamesOf } from '../member/dialects/index.ts';
import { importCodec, unaryMethods } from './codec-plugin.ts';
import { withoutMarks } from './safe-names.ts';

/** Which names the generated kinds have: one name for C# and one for Go (`both`), or the same name in all clusters. */
const KIND_NAMES = ['both', 'package.Service', 'Service'] as const;
export type KindNaming = (typeof KIND_NAMES)[number];

interface Options {
  readonly kindNames: KindNaming;
}

type File = Schema['files'][number];
type Service = File['services'][number];
type Method = Service['methods'][number];

/**
 * Generates a `…_grain.ts` for each file with services: the kind names, an abstract grain and a client of every service. The option
 * `kind_names` is a `KindNaming`.
 */
export const grainPlugin: Plugin = createEcmaScriptPlugin<Options>({
  name: 'protogate gen',
  version: `v${VERSION}`,
  parseOptions,
  generateTs: (schema) => {
    for (const file of schema.files) if (file.services.length > 0) printFile(schema, file);
    // For JavaScript, protoplugin compiles these files, and looks for the types of the language in the project's own TypeScript. TypeScript 7
    // has them elsewhere. This file is not written, because it is a declaration file.
    if (!schema.targets.includes('ts'))
      schema.generateFile('lib.d.ts').print('interface Promise<T> { then(resolve: (value: T) => void): void }');
  },
});

function parseOptions(options: readonly { readonly key: string; readonly value: string }[]): Options {
  const value = options.find(({ key }) => key === 'kind_names')?.value ?? 'both';
  const kindNames = KIND_NAMES.find((known) => known === value);
  if (kindNames === undefined) throw new Error(`kind_names must be one of ${KIND_NAMES.join(', ')}, not ${value}`);
  return { kindNames };
}

function printFile(schema: Schema<Options>, file: File): void {
  const f = schema.generateFile(`${file.name}_grain.ts`);
  f.preamble(file);
  for (const [i, service] of file.services.entries()) {
    if (i > 0) f.print();
    printKind(f, service, schema.options.kindNames);
    f.print();
    printMethods(f, file, service);
    f.print();
    printGrain(f, service);
    f.print();
    printClient(f, service);
  }
}

function printKind(f: GeneratedFile, service: Service, naming: KindNaming): void {
  const { csharp, go } = kindNamesOf({ typeName: withoutMarks(service.typeName) });
  const names = naming === 'both' ? `{ csharp: '${csharp}', go: '${go}' } as const` : naming === 'Service' ? `'${go}'` : `'${csharp}'`;
  f.print(f.jsDoc(`The kind name of ${service.typeName} in clusters.`));
  f.print(f.export('const', `${typeNameOf(service)}Kind`), ` = ${names};`);
}

/** The methods with the codecs of their messages. */
function printMethods(f: GeneratedFile, file: File, service: Service): void {
  f.print(`const ${methodsOf(service)} = {`);
  for (const method of unaryMethods(service)) {
    const codecs = [importCodec(f, file, method.input), ', ', importCodec(f, file, method.output)];
    f.print(
      `  ${method.localName}: `,
      f.import('grainMethod', 'protogate/generated'),
      '(',
      // At run time, `Get` and `get` have one key in `method`.
      service.methods.some(({ name }) => name.includes('$'))
        ? [f.importSchema(service), `.methods[${service.methods.indexOf(method)}] as typeof `]
        : '',
      f.importSchema(service),
      `.method.${method.localName}, `,
      codecs,
      '),',
    );
  }
  f.print('};');
}

function printGrain(f: GeneratedFile, service: Service): void {
  const name = typeNameOf(service);
  f.print(f.jsDoc(service));
  f.print(f.export('abstract class', `${name}GrainBase`), ' extends ', f.import('Grain', 'protogate'), ' {');
  // Has an explicit type, because otherwise the type is missing in the declarations for JavaScript.
  f.print('  static override readonly service: typeof ', f.importSchema(service), ' = ', f.importSchema(service), ';');
  f.print(
    '  static override readonly methods: { readonly [name: string]: ',
    f.import('GrainMethod', 'protogate', true),
    ` } = ${methodsOf(service)};`,
  );
  f.print('  static override readonly kindNames: ', f.import('KindNames', 'protogate', true), ` = ${name}Kind;`);
  for (const method of unaryMethods(service)) {
    const answer = [f.import('GrainAnswer', 'protogate', true), '<typeof ', f.importSchema(method.output, true), '>'];
    const context = f.import('Context', 'protogate', true);
    f.print();
    f.print(f.jsDoc(method, '  '));
    f.print(`  abstract ${memberName(method)}(request: `, f.importShape(method.input), ', ctx: ', context, '): ', answer, ';');
  }
  f.print('}');
}

function printClient(f: GeneratedFile, service: Service): void {
  const name = typeNameOf(service);
  const cluster = f.import('GrainCluster', 'protogate', true);
  const options = f.import('GrainClientOptions', 'protogate', true);
  f.print(f.jsDoc(service));
  f.print(f.export('class', `${name}Client`), ' extends ', f.import('GrainClient', 'protogate'), ' {');
  f.print('  static of(cluster: ', cluster, ', identity: string, options?: ', options, `): ${name}Client {`);
  f.print(`    return new ${name}Client(cluster, identity, ${name}Kind, options);`);
  f.print('  }');
  for (const method of unaryMethods(service)) printCall(f, service, method);
  f.print('}');
}

function printCall(f: GeneratedFile, service: Service, method: Method): void {
  const request = [f.import('MessageInitShape', '@bufbuild/protobuf', true), '<typeof ', f.importSchema(method.input, true), '>'];
  const options = f.import('ClusterRequestOptions', 'protogate', true);
  const names = service.file.services.flatMap((each) => [each, ...each.methods.flatMap(({ input, output }) => [input, output])]);
  const hidesPromise = names.some(({ name }) => name === 'Promise');
  const nothing = method.input.fields.length === 0 ? ' = {}' : '';
  f.print();
  f.print(f.jsDoc(method, '  '));
  f.print(
    `  ${memberName(method)}(request: `,
    request,
    `${nothing}, options?: `,
    options,
    hidesPromise ? '): globalThis.Promise<' : '): Promise<',
    f.importShape(method.output),
    '> {',
  );
  f.print(`    return this.call(${methodsOf(service)}.${method.localName}, request, options);`);
  f.print('  }');
}

function methodsOf(service: Service): string {
  const name = typeNameOf(service);
  return `${name.charAt(0).toLowerCase()}${name.slice(1)}Methods`;
}

/** The name of the kind in Go. `night_watch` and `NightWatch` have the same one, so the later service gets `$`. */
function typeNameOf(service: Service): string {
  const nameOf = ({ name }: Service): string => kindNamesOf({ typeName: withoutMarks(name) }).go;
  const earlier = service.file.services.filter((other) => nameOf(other) === nameOf(service)).indexOf(service);
  return nameOf(service) + '$'.repeat(earlier);
}
