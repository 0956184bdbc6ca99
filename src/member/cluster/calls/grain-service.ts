import type { DescMessage, DescMethod, DescService, Message, MessageInitShape, MessageShape } from '@bufbuild/protobuf';
import type { Context } from '../../actor/index.ts';

// How the service of a .proto file maps to the methods of a grain and of its client.

/** An RPC with one request and one response. Streaming RPCs cannot be called, but they count in the method index. */
export type UnaryMethod<Input extends DescMessage = DescMessage, Output extends DescMessage = DescMessage> = DescMethod & {
  readonly methodKind: 'unary';
  readonly input: Input;
  readonly output: Output;
};

export function isUnary(method: DescMethod): method is UnaryMethod {
  return method.methodKind === 'unary';
}

/** The return value of a grain method: the output message or its fields. A method may return nothing if the output has no fields. */
export type GrainAnswer<Output extends DescMessage> = MaybePromise<
  keyof MessageShape<Output> extends keyof Message ? MessageInitShape<Output> | Nothing : MessageInitShape<Output>
>;

type MaybePromise<T> = T | Promise<T>;
// biome-ignore lint/suspicious/noConfusingVoidType: only void accepts a function without a return statement
type Nothing = void;

/** The methods of a grain, typed by its service. Without generated code the method names and types are unknown. */
export type GrainMethods<Service extends DescService> = DescService extends Service
  ? Readonly<Record<string, UntypedMethod>>
  : {
      readonly [Name in keyof Service['method'] as Service['method'][Name] extends UnaryMethod ? MemberName<Name & string> : never]: (
        request: MessageShape<Service['method'][Name]['input']>,
        ctx: Context,
      ) => GrainAnswer<Service['method'][Name]['output']>;
    };

// Declared as a method: its parameters are bivariant, so a grain can declare the concrete message type.
type UntypedMethod = {
  method(request: Message & Record<string, unknown>, ctx: Context): MaybePromise<Record<string, unknown> | Nothing>;
}['method'];

/** Member names of the base classes, and `then`, which would make a client look like a promise. */
const RESERVED = [
  ...(['call', 'cluster', 'identity', 'kind', 'mayPassivate', 'onReceive', 'onStarted', 'onStopped', 'then'] as const),
  ...(['__proto__', 'hasOwnProperty', 'isPrototypeOf', 'propertyIsEnumerable', 'toLocaleString'] as const),
] as const;
type Reserved = (typeof RESERVED)[number];
type MemberName<LocalName extends string> = LocalName extends Reserved ? `${LocalName}$` : LocalName;

/** The TypeScript name of an RPC: lowerCamelCase, with `$` appended if the name is reserved. The second of `Get` and `get` is `get$2`. */
export function memberName({
  name,
  localName,
  parent,
}: NamedMethod & { readonly parent: { readonly methods: readonly NamedMethod[] } }): string {
  if (parent.methods.find((method) => method.localName === localName)?.name !== name) return `${localName.replace('$', '')}$2`;
  return (RESERVED as readonly string[]).includes(localName) ? `${localName}$` : localName;
}

type NamedMethod = Pick<DescMethod, 'name' | 'localName'>;
