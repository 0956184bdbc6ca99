import { isApiErrorCode, ProtogateError } from '../../../src/common/errors.ts';
import type { LogFields, Logger } from '../../../src/common/logger.ts';
import type { ActivationInfo, ActorCall, AnyCall, GrainCall, GrainReply, KindInfo } from '../../../src/gateway/api/cluster-client.ts';
import type { CallNames, Clusters, Resolved } from '../../../src/gateway/api/clusters.ts';
import { CallCapacity } from '../../../src/gateway/calls/call-capacity.ts';
import { Turns } from '../../../src/gateway/calls/turns.ts';
import { grainCalls } from '../../../src/gateway/nats-api/grain-calls.ts';
import { RequestBridge, type RequestBridgeOptions } from '../../../src/gateway/nats-api/request-bridge.ts';
import { CallCounts } from '../../../src/gateway/telemetry/call-counts.ts';
import { elapse } from '../../elapse.ts';
import { resolveIn } from '../kinds.ts';

/** The call as JSON, without its body. */
export type Echo = Omit<GrainCall, 'body'> & Partial<Pick<ActorCall, 'actor'>> & { readonly text: string };

/**
 * Replaces the clusters in tests. The method of a call selects the result:
 * - `Echo` returns the call.
 * - `Wait` returns the call after the ms in the body, or fails with TIMEOUT at the deadline.
 * - `Hold` returns the call after `release()`.
 * - `Fail` rejects with the error code in the body.
 * - `Crash` rejects with a TypeError, `Throw` throws a TypeError.
 * - `Grow` returns as many bytes as the body says.
 */
export class EchoClient implements Clusters {
  readonly tells: AnyCall[] = [];
  readonly calls: AnyCall[] = [];
  /** Kinds that some member hosts. */
  hosted: KindInfo[] = [];
  readonly #held: (() => void)[] = [];

  /** Ends all `Hold` calls. */
  release(): void {
    for (const resolve of this.#held.splice(0)) resolve();
  }

  async #reply(call: AnyCall): Promise<GrainReply> {
    const text = Buffer.from(call.body).toString();
    switch ('kind' in call ? call.method : '') {
      case 'Wait': {
        const deadlineMs = call.timeoutMs ?? 5000;
        await elapse(Math.min(Number(text), deadlineMs), 'a slow actor');
        if (Number(text) > deadlineMs) throw new ProtogateError('TIMEOUT', `no answer within ${deadlineMs} ms`);
        break;
      }
      case 'Hold':
        await new Promise<void>((resolve) => {
          this.#held.push(resolve);
        });
        break;
      case 'Fail': {
        const [code = '', message = 'as asked'] = text.split('|');
        if (isApiErrorCode(code)) throw new ProtogateError(code, message);
        throw new ProtogateError('WIRE_REFUSED', message);
      }
      case 'Crash':
        throw new TypeError('an internal secret');
      case 'Grow':
        return { contentType: call.accept, body: new Uint8Array(Number(text)), messageType: 'test.Big' };
    }
    const { body: _, ...echo } = call;
    return { contentType: call.accept, body: Buffer.from(JSON.stringify({ ...echo, text })), messageType: 'test.Echo' };
  }

  call(call: AnyCall): Promise<GrainReply> {
    if ('kind' in call && call.method === 'Throw') throw new TypeError('thrown, not rejected');
    this.calls.push(call);
    return this.#reply(call);
  }

  async tell(call: AnyCall): Promise<void> {
    this.tells.push(call);
    await this.#reply(call);
  }

  async where(): Promise<ActivationInfo> {
    throw new ProtogateError('UNREACHABLE', 'no activations in this test');
  }

  kinds(): readonly KindInfo[] {
    return this.hosted;
  }

  ruleMeans(name: string, called: string): boolean {
    return name === called;
  }

  hasConfirmed(): boolean {
    return false;
  }

  outage(_names: CallNames): string | undefined {
    return undefined;
  }

  resolve(names: CallNames): Resolved {
    return resolveIn(
      this.hosted.map(({ kind }) => kind),
      names,
    );
  }

  members(): [] {
    return [];
  }
}

export function capacityOf(maxCalls = 4096, maxBytes = 64 * 1024 ** 2): CallCapacity {
  return new CallCapacity({ maxCalls, maxBytes });
}

/** The calls of a bridge since its start. */
export function countsOf({ calls: { rows, inFlight } }: RequestBridge) {
  const { calls, errors, codes } = CallCounts.sum(rows).totals;
  return { requests: calls + inFlight.count, errors, inFlight: inFlight.count, droppedReplies: codes.CANCELLED ?? 0 };
}

/** The bridge of `grain.>`. */
export function grainBridge({
  maxInFlight = 4096,
  ...options
}: Pick<RequestBridgeOptions, 'connection' | 'clusters' | 'logger'> &
  Partial<RequestBridgeOptions> & { maxInFlight?: number }): RequestBridge {
  const capacity = capacityOf(maxInFlight);
  return new RequestBridge({
    subject: 'grain.>',
    callOf: grainCalls('grain'),
    capacity,
    turns: new Turns(),
    ...options,
  });
}

export interface LogLine {
  readonly level: string;
  readonly fields: LogFields;
  readonly message: string;
}

/** Collects the log lines. */
export function recordingLogger(): Logger & { readonly lines: LogLine[] } {
  const lines: LogLine[] = [];
  const at = (level: string) => (fields: LogFields, message: string) => void lines.push({ level, fields, message });
  const logger = { lines, debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error'), child: () => logger };
  return logger;
}
