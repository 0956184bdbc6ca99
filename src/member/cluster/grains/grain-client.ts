import type { DescMessage, MessageInitShape, MessageShape } from '@bufbuild/protobuf';
import { notApplied, ProtogateError, toError } from '../../../common/errors.ts';
import { type KindNames, kindName } from '../activations/kind.ts';
import { GrainCall, type GrainMethod, reflectiveMethod } from '../calls/grain-message.ts';
import type { UnaryMethod } from '../calls/grain-service.ts';
import type { ClusterRequestOptions } from '../calls/request.ts';
import type { Cluster } from '../cluster.ts';

/** The parts of the cluster that a client needs. */
export type GrainCluster = Pick<Cluster, 'dialect' | 'call'>;

/** Defaults for all calls of one client. Each call can override them. */
export interface GrainClientOptions extends Omit<ClusterRequestOptions, 'signal'> {
  /** The name of the kind, if it is hosted under another name than its service. */
  readonly kind?: KindNames;
}

const NO_OPTIONS: GrainClientOptions = {};

/**
 * Base class of generated clients. A client calls one virtual actor, by its identity. It has no state, so create one whenever you need it.
 */
export abstract class GrainClient {
  readonly identity: string;
  /** The name of the kind that members of this cluster advertise. */
  readonly kind: string;
  readonly #cluster: GrainCluster;
  readonly #defaults: ClusterRequestOptions;

  protected constructor(cluster: GrainCluster, identity: string, names: KindNames, options: GrainClientOptions = NO_OPTIONS) {
    this.identity = identity;
    this.kind = kindName({ names: options.kind ?? names }, cluster.dialect.name);
    this.#cluster = cluster;
    this.#defaults = options;
  }

  /**
   * Calls one method. Resolves with null if a C# method has returned null, although the type does not say so.
   * @param method generated code passes a GrainMethod, which is faster
   * @throws GrainError (the grain replied with an error); BAD_REQUEST (the request cannot be encoded); WIRE_MALFORMED (the reply has the
   * wrong type); the signal's reason; the errors of `Cluster.request`
   */
  protected call<Input extends DescMessage, Output extends DescMessage>(
    method: GrainMethod<Input, Output> | UnaryMethod<Input, Output>,
    request: MessageInitShape<Input>,
    options?: ClusterRequestOptions,
  ): Promise<MessageShape<Output>> {
    let call: GrainCall;
    try {
      call = new GrainCall(this.#cluster.dialect.grain, 'desc' in method ? method : reflectiveMethod(method), request);
    } catch (cause) {
      const text = `the argument of ${this.kind}.${'desc' in method ? method.desc.name : method.name}: ${toError(cause).message}`;
      return Promise.reject(notApplied(new ProtogateError('BAD_REQUEST', text, { cause })));
    }
    const merged = options === undefined ? this.#defaults : { ...this.#defaults, ...options };
    return this.#cluster.call(this.identity, this.kind, call, merged) as Promise<MessageShape<Output>>;
  }
}
