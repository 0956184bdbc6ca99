import { setImmediate as nextTurn } from 'node:timers/promises';
import { ProtogateError } from '../../../src/common/errors.ts';
import type { ActivationInfo, GrainCall, GrainReply, KindInfo, MemberInfo, WhereOptions } from '../../../src/gateway/api/cluster-client.ts';
import type { CallNames, Clusters, Resolved } from '../../../src/gateway/api/clusters.ts';
import { resolveIn } from '../kinds.ts';

const LARGE = Buffer.alloc(16 * 1024 ** 2, ' ');

/**
 * Clusters in memory that host one kind, `Echo`. Most methods return the call itself; `Fail`, `FailLater`, `Slow`, `Lost` and `Break` throw
 * an error.
 * `Wait` replies after `release()`.
 */
export class MemoryClient implements Clusters {
  readonly calls: GrainCall[] = [];
  readonly aborted: string[] = [];
  /** Identities activated by `where`. */
  readonly activated: string[] = [];
  #waiting: (() => void)[] = [];

  async call(call: GrainCall): Promise<GrainReply> {
    this.calls.push(call);
    if (call.kind !== 'Echo') throw new ProtogateError('NO_SUCH_KIND', `no member hosts the kind ${call.kind}`);
    const body = Buffer.from(call.body).toString();
    switch (call.method) {
      case 'Fail':
        throw new ProtogateError('GRAIN_FAILED', 'the grain rejected the call');
      case 'FailLater':
        // The API replies to a tell after one turn.
        await nextTurn();
        await nextTurn();
        throw new ProtogateError('GRAIN_FAILED', 'the grain rejected the call');
      case 'Slow':
        throw new ProtogateError('TIMEOUT', 'no answer within the deadline');
      case 'Lost':
        throw new ProtogateError('UNREACHABLE', 'the member has left');
      case 'Break':
        throw new TypeError('secret detail');
      case 'Large':
        return { contentType: call.accept, body: LARGE, messageType: 'test.Answer' };
      case 'Wait':
        await new Promise<void>((resolve, reject) => {
          this.#waiting.push(resolve);
          call.signal?.addEventListener('abort', () => {
            this.aborted.push(call.identity);
            reject(call.signal?.reason);
          });
        });
    }
    const { identity, method, timeoutMs, headers, membership } = call;
    const answer = { identity, method, body, timeoutMs, headers, membership };
    return { contentType: call.accept, body: Buffer.from(JSON.stringify(answer)), messageType: 'test.Answer' };
  }

  /** Completes all calls of `Wait`. */
  release(): void {
    for (const resolve of this.#waiting.splice(0)) resolve();
  }

  async tell(call: GrainCall): Promise<void> {
    call.onSent?.();
    await this.call(call);
  }

  async where(kind: string, identity: string, { activate = false, peek = false }: WhereOptions = {}): Promise<ActivationInfo> {
    if (kind !== 'Echo') throw new ProtogateError('NO_SUCH_KIND', `no member hosts the kind ${kind}`);
    if (activate) this.activated.push(identity);
    const place = { membership: 'dotnet', owner: '10.0.0.1:8090' };
    if (!this.activated.includes(identity)) return { pid: null, status: peek ? 'NOT_ACTIVE' : 'UNKNOWN', ...place };
    return { pid: { address: '10.0.0.1:8090', id: `echo/${identity}` }, status: 'OK', ...place };
  }

  kinds(): readonly KindInfo[] {
    const methods = [{ name: 'Say', index: 0, input: 'test.Call', output: 'test.Answer' }];
    return [{ kind: 'Echo', membership: 'dotnet', members: ['10.0.0.1:8090'], offeredIn: ['go'], service: 'test.Echo', methods }];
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
    return resolveIn(['Echo'], names);
  }

  members(): readonly MemberInfo[] {
    return ['self', 'other'].map((id, index) => ({
      membership: 'dotnet',
      dialect: 'csharp',
      cluster: 'orders',
      id,
      address: `10.0.0.1:809${index}`,
      kinds: index === 0 ? [] : ['Echo'],
      offeredKinds: index === 0 ? ['Counter'] : [],
      self: index === 0,
    }));
  }
}
