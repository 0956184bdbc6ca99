// The package `protogate/generated`: what only the code of `protogate gen` imports. Programs do not use it, and it can change in each version.
export { grainMethod, ProtobufCodec } from './member/cluster/index.ts';
export { wire } from './member/wire/index.ts';
