import { Counter, Failing, Hello, Slow } from '../../demo/gen/hello_pb.ts';
import { type Cluster, defineGrain, GrainError } from '../../src/index.ts';
import { elapse } from '../elapse.ts';

/** The kinds of proto/demo, written in TypeScript. */
export const hello = defineGrain({ service: Hello, create: ({ cluster }) => ({ sayHello: ({ name }) => greeting(name, cluster) }) });
export const counter = defineGrain({ service: Counter, create: newCounter });
export const failing = defineGrain({ service: Failing, create: () => ({ fail: outOfStock, crash: outOfStock }) });
export const slow = defineGrain({
  service: Slow,
  reentrant: true,
  create: () => ({ sleep: ({ millis }) => elapse(millis, 'a slow actor') }),
});

function greeting(name: string, { dialect }: Cluster) {
  return { message: `Hello ${name} from ${dialect.name}` };
}

function newCounter() {
  let value = 0n;
  return {
    increment: ({ delta }: { delta: bigint }) => {
      value += delta;
      return { value };
    },
    current: () => ({ value }),
    reset: () => {
      value = 0n;
    },
  };
}

function outOfStock(): never {
  throw new GrainError('OUT_OF_STOCK', 'no more books', { metadata: { isbn: '42' } });
}
