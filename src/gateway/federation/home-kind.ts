import { setTimeout as sleep } from 'node:timers/promises';
import { ProtogateError } from '../../common/errors.ts';
import { onceAborted, within } from '../../common/waiting.ts';
import {
  type EncodedMessage,
  type Headers,
  MessageEnvelope,
  type PID,
  Props,
  Started,
  Stopped,
  Stopping,
  Terminated,
} from '../../member/actor/index.ts';
import { lookupError } from '../../member/dialects/index.ts';
import type { CallNames, Resolved } from '../api/clusters.ts';
import type { KindCatalog } from '../clusters/kind-catalog.ts';
import type { KindDirectory } from '../clusters/kind-directory.ts';
import { type Membership, notJoined } from '../clusters/membership.ts';
import type { SchemaService } from '../schemas/kind-services.ts';
import type { LiveSchemas } from '../schemas/live-schemas.ts';

/** Pause before the next attempt to locate an actor, in ms. */
const RETRY_MS = 50;
const NOT_FOUND = { pid: undefined, status: 'UNAVAILABLE', why: undefined } as const;

/** An offered kind in the cluster that hosts it. */
export class HomeKind {
  /** As in the configuration: the full or short name. */
  readonly name: string;
  readonly membership: Membership;
  readonly #catalog: KindCatalog;
  readonly #schemas: Pick<LiveSchemas, 'current'>;
  /** The full name, for one version of the member list. */
  #resolved: { readonly kinds: KindDirectory; readonly fullName: string } | undefined;

  constructor(name: string, membership: Membership, catalog: KindCatalog, schemas: Pick<LiveSchemas, 'current'>) {
    this.name = name;
    this.membership = membership;
    this.#catalog = catalog;
    this.#schemas = schemas;
  }

  /** The service that describes the kind. Undefined if there is no such service, or more than one. */
  get service(): SchemaService | undefined {
    return this.#schemas.current.serviceOf(this.name, this.membership.name);
  }

  /** The name that the members of the home cluster use. Undefined if none of them hosts the kind. */
  get fullName(): string | undefined {
    const { kinds, cluster } = this.membership;
    if (!cluster.joined) return undefined;
    if (this.#resolved?.kinds === kinds) return this.#resolved.fullName;
    const fullName = this.#catalog.offeredKind(this.name, this.membership);
    if (fullName !== undefined) this.#resolved = { kinds, fullName };
    return fullName;
  }

  /** For `CallPath`. All calls go to this kind, also while no member hosts it. */
  resolve({ method }: CallNames): Resolved {
    const kind = this.fullName ?? this.name;
    return { isKnown: true, kind, membership: this.membership.name, method: this.service?.methods.find(({ name }) => name === method) };
  }

  /** See `Cluster.known`. */
  known(identity: string): PID | undefined {
    const { fullName } = this;
    return fullName === undefined ? undefined : this.membership.cluster.known(identity, fullName);
  }

  /** Sends a message without waiting for a reply. The actor must be active: see `locate`. @throws NO_SUCH_KIND, UNREACHABLE */
  tell(identity: string, message: EncodedMessage, headers: Headers): void {
    const pid = this.known(identity);
    if (pid === undefined) throw new ProtogateError('UNREACHABLE', `${this.requireFullName()}/${identity} is not active`);
    this.membership.cluster.root.send(pid, new MessageEnvelope(message, undefined, headers));
  }

  /**
   * Returns the activation, and activates the actor if necessary. Waits until this process is a member of the home cluster, and retries until
   * the time limit.
   * @throws NO_SUCH_KIND, UNREACHABLE, SHED, BAD_REQUEST
   */
  async locate(identity: string, timeoutMs: number): Promise<PID> {
    const deadline = performance.now() + timeoutMs;
    await this.membership.whenJoined(timeoutMs);
    let why: string | undefined;
    for (;;) {
      const kind = this.requireFullName();
      const found = (await within(this.membership.cluster.get(identity, kind), deadline - performance.now())) ?? NOT_FOUND;
      if (found.pid !== undefined) return found.pid;
      why = found.why ?? why;
      const error = lookupError(found.status, identity, kind, why);
      if (error.code !== 'UNREACHABLE' || performance.now() + RETRY_MS > deadline) throw error;
      await sleep(RETRY_MS);
    }
  }

  /** Activates the virtual actor if necessary, and resolves when its activation ends, or if `signal` is aborted. @throws as `locate` */
  async waitForEnd(identity: string, timeoutMs: number, signal: AbortSignal): Promise<void> {
    const pid = await this.locate(identity, timeoutMs);
    if (signal.aborted) return;
    const { root } = this.membership.cluster.system;
    await new Promise<void>((resolve) => {
      const watcher = root.spawn(
        Props.fromFunction((ctx) => {
          const { message, self } = ctx;
          if (message instanceof Started) ctx.watch(pid);
          else if (message instanceof Terminated) ctx.stop(self);
          else if (message instanceof Stopping) ctx.unwatch(pid);
          else if (message instanceof Stopped) resolve();
        }),
      );
      onceAborted(signal, () => root.stop(watcher));
    });
  }

  /** @throws NO_SUCH_KIND, UNREACHABLE */
  requireFullName(): string {
    const { fullName, membership, name } = this;
    if (fullName !== undefined) return fullName;
    if (!membership.cluster.joined) throw notJoined(membership);
    // This throws if the name is ambiguous.
    this.#catalog.find(name, membership.name);
    const isForwarded = membership.kinds.isForwarded(name);
    throw new ProtogateError(
      isForwarded ? 'NO_SUCH_KIND' : 'UNREACHABLE',
      isForwarded
        ? `${name} is available in ${membership.name} only through gateways, and calls are forwarded only once`
        : `no member of ${membership.name} hosts the kind ${name}`,
    );
  }
}
