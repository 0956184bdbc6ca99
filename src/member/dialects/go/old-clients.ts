import { create, toBinary } from '@bufbuild/protobuf';
import { excerpt } from '../../../common/excerpt.ts';
import { limited } from '../../../common/limited.ts';
import type { PID } from '../../actor/pid.ts';
import { isFrameworkType } from '../../remote/framework-types.ts';
import { isPendingRequest } from '../../remote/guard.ts';
import type { Caller } from '../../remote/known-peers.ts';
import { hasSecretForm } from '../../remote/replies.ts';
import type { ReplyAdapter } from '../../remote/reply-adapter.ts';
import type { Serialized } from '../../remote/serialization.ts';
import type { ReceivedEnvelope } from '../../wire/index.ts';
import { decode } from '../decode.ts';
import type { ReplyAdapterDeps } from '../dialect.ts';
import { withoutReason } from '../error-reply.ts';
import { GrainResponseSchema } from '../gen/grain_pb.ts';
import { grainCalls } from '../grain-request.ts';
import { GRAIN_RESPONSE } from '../grain-response.ts';
import { GrainErrorResponseSchema } from './gen/grain_error_pb.ts';

const REMEDY = 'set memberships[].wire.replies to envelope (library: replies of the Cluster)';

/** What a Go process shows about its generated code. All but the last two are proofs of an old generator. */
type Evidence = 'old library' | 'old grains' | 'hint' | 'none';

/**
 * Replies to Go clients that were generated before 2023-12-20. They accept only an envelope, and later clients accept only the output itself.
 * Their requests are the same, so the configuration or the process of the caller must show the generator (cluster.md §10.5).
 */
export class OldClients implements ReplyAdapter {
  readonly #deps: ReplyAdapterDeps;
  /** The senders of the calls that get an envelope. Undefined until the first one, so that other clusters pay nothing. */
  #senders: WeakSet<PID> | undefined;
  /** The processes that have replied with an envelope. Undefined until the first one. */
  #withOldGrains: WeakSet<Caller> | undefined;
  /** The evidence of each stream at its last call. */
  readonly #logged = new WeakMap<Caller, Evidence>();

  constructor(deps: ReplyAdapterDeps) {
    this.#deps = deps;
  }

  onReceived({ typeName, target }: ReceivedEnvelope, sender: PID | undefined, caller: Caller): void {
    if (typeName === GRAIN_RESPONSE && grpcVersionOf(caller) !== undefined) {
      this.#withOldGrains ??= new WeakSet();
      this.#withOldGrains.add(caller);
    }
    // protogate reads both forms, and an old error has no field for the reason.
    if (typeName !== grainCalls.callTypeName || sender === undefined || !isPendingRequest(sender) || hasSecretForm(sender.id)) return;
    const form = this.#deps.formOf(target.id.slice(0, target.id.indexOf('/')));
    // A process that passes a call on shows nothing about its sender.
    if (form === 'plain' || (form === 'auto' && !(sender.address === caller.address && this.#isOld(caller)))) return;
    this.#senders ??= new WeakSet();
    this.#senders.add(sender);
  }

  adapt(target: PID, message: Serialized): Serialized {
    if (!this.#senders?.has(target) || message.serializerId !== 0) return message;
    const { typeName, data } = message;
    if (typeName === GrainErrorResponseSchema.typeName) return { typeName, data: oldError(data), serializerId: 0, trusted: false };
    if (isFrameworkType(typeName)) return message;
    const envelope = toBinary(GrainResponseSchema, create(GrainResponseSchema, { messageData: data, messageTypeName: typeName }));
    return { typeName: GRAIN_RESPONSE, data: envelope, serializerId: 0, trusted: false };
  }

  #isOld(caller: Caller): boolean {
    const logged = this.#logged.get(caller);
    if (logged === 'old library') return true;
    const evidence = this.#evidenceOf(caller);
    if (evidence !== logged) {
      this.#logged.set(caller, evidence);
      this.#log(caller, evidence);
    }
    return evidence === 'old library' || evidence === 'old grains';
  }

  #evidenceOf(caller: Caller): Evidence {
    // Every library with the new generator needs grpc-go 1.60.1.
    if (!this.#logged.has(caller) && (grpcVersionOf(caller) ?? 60) < 60) return 'old library';
    const { hasGossiped } = this.#deps;
    if (this.#withOldGrains === undefined) return hasGossiped(caller.memberId, 'heathbeat') ? 'hint' : 'none';
    // Old generated code does not compile with a library that has this key. So somebody has written these envelopes by hand.
    return this.#withOldGrains.has(caller) && !hasGossiped(caller.memberId, 'heartbeat') ? 'old grains' : 'hint';
  }

  #log({ name }: Caller, evidence: Evidence): void {
    if (evidence === 'none') return;
    const logger = limited(this.#deps.logger, 'old Go client', `${evidence} ${name}`);
    const fields = { peer: excerpt(name) };
    if (evidence === 'old library')
      logger?.info(fields, 'a Go caller has a library from before 2023-12-20, so it gets replies in an envelope (wire.replies: auto)');
    else if (evidence === 'old grains')
      logger?.warn(
        fields,
        `a Go caller has grains that were generated before 2023-12-20, so it now gets replies in an envelope. The gateway sees this only after it has called such a grain: ${REMEDY}`,
      );
    else
      logger?.info(
        fields,
        `the clients of a Go caller may have been generated before 2023-12-20. If their calls fail with "unknown response", ${REMEDY}`,
      );
  }
}

/** The minor version of grpc-go. Undefined for other programs. An application can put its own name before that of gRPC. */
function grpcVersionOf({ userAgent }: Caller): number | undefined {
  const minor = /(?:^| )grpc-go\/1\.(\d+)\S*$/.exec(userAgent)?.[1];
  return minor === undefined ? undefined : Number(minor);
}

/** Old clients read only field 1, which is now the reason. */
function oldError(data: Uint8Array): Uint8Array {
  const { reason, message } = decode(GrainErrorResponseSchema, data);
  const parts = new Set([reason === 'UNKNOWN' ? '' : reason, withoutReason(message, reason)]);
  const text = [...parts].filter((part) => part !== '').join(': ') || reason;
  return toBinary(GrainErrorResponseSchema, create(GrainErrorResponseSchema, { reason: text }));
}
