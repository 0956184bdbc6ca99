// A `host` module with the kind that the members on Kubernetes call. It returns each message.
import { type ClusterKind, EncodedMessage } from '../../src/index.ts';

export const kinds: readonly ClusterKind[] = [
  {
    names: 'TsEcho',
    types: ['hello.HelloRequest', 'google.protobuf.StringValue'],
    create: () => ({
      receive(ctx) {
        if (ctx.message instanceof EncodedMessage) ctx.respond(ctx.message);
      },
    }),
  },
];
