import { FailingGrainBase } from '../../../demo/gen/hello_grain.ts';
import {
  type Actor,
  type ClusterInit,
  type ClusterKind,
  type Context,
  defineGrain,
  EncodedMessage,
  GrainError,
  Started,
  Stopped,
} from '../../../src/index.ts';
import { elapse } from '../../elapse.ts';
import type { ActivationEvent } from './activation-log.ts';
import { helloResponse, textOf } from './hello.ts';

let activations = 0;

/** Replies to HelloRequest with the address of its host after 1 ms. */
class Greeter implements Actor {
  readonly #init: ClusterInit;
  readonly #report: (event: ActivationEvent) => void;
  readonly #n = ++activations;

  constructor(init: ClusterInit, report: (event: ActivationEvent) => void) {
    this.#init = init;
    this.#report = report;
  }

  async receive(ctx: Context): Promise<void> {
    const { message } = ctx;
    if (message instanceof Started) this.#reportEvent('started');
    else if (message instanceof Stopped) this.#reportEvent('stopped');
    else if (message instanceof EncodedMessage && message.typeName === 'hello.HelloRequest') {
      await elapse(1, 'a slow actor');
      ctx.respond(helloResponse(`${this.#init.cluster.address} received ${textOf(message)}`));
    }
  }

  #reportEvent(activation: ActivationEvent['activation']): void {
    const { identity, kind, cluster } = this.#init;
    this.#report({ activation, kind, identity, host: hostName(cluster), n: this.#n, at: Date.now() });
  }
}

/** Returns a name for the host that is different after each restart. */
export function hostName({ address, memberId }: { readonly address: string; readonly memberId: string }): string {
  return `${address}#${memberId}`;
}

class Failing extends FailingGrainBase {
  fail(): never {
    throw new GrainError('FAILED_PRECONDITION', 'failing on purpose', { metadata: { kind: 'TsFailing' } });
  }
  crash(): never {
    throw new TypeError('a defect');
  }
}

/** Returns the kinds that the hosts of the matrix host. */
export function kindsReporting(report: (event: ActivationEvent) => void): readonly ClusterKind[] {
  return [
    {
      names: 'TsGreeter',
      types: ['hello.HelloRequest', 'hello.HelloResponse'],
      create: (init) => new Greeter(init, report),
    },
    defineGrain({ service: Failing.service, kind: 'TsFailing', create: (init) => new Failing(init) }),
  ];
}
