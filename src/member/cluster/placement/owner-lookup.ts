import { PID, type Process } from '../../actor/index.ts';
import { ActivationQuestions } from '../../dialects/activation.ts';
import type {
  ActivationFinder,
  ClusterDialect,
  FinderContext,
  IdentityLookup,
  IdentityLookupContext,
  IdentityLookupFactory,
  LookupResult,
  PeekResult,
} from '../../dialects/index.ts';
import type { MemberList } from '../members/member-list.ts';
import { Placement } from './placement.ts';

/**
 * The lookups disthash (Go) and PartitionActivator (C#): a hash selects the owner of an identity, and the owner hosts the activation
 * (cluster.md §4.1).
 */
export function ownerLookup(dialect: ClusterDialect, members: MemberList): IdentityLookupFactory {
  return {
    messages: [],
    urgentTypes: [],
    create: (context) => new OwnerLookup(dialect, members, context),
    createFinder: (context) => new OwnerFinder(dialect, members, context),
  };
}

class OwnerFinder implements ActivationFinder {
  readonly #dialect: ClusterDialect;
  readonly #members: MemberList;
  readonly #questions: ActivationQuestions;

  constructor(dialect: ClusterDialect, members: MemberList, { system, trustAsActor }: FinderContext) {
    this.#dialect = dialect;
    this.#members = members;
    this.#questions = new ActivationQuestions(system, dialect.placement.readReply, trustAsActor);
  }

  async find(identity: string, kind: string): Promise<LookupResult> {
    const { placement, names } = this.#dialect;
    const owner = this.#members.ownerOf(identity, kind);
    if (owner === undefined) return { status: 'NO_SUCH_KIND' };
    const request = placement.request(identity, kind);
    const found = await this.#questions.ask(new PID(owner, names.placement), identity, kind, request, placement.timeoutMs);
    // Go members activate whatever they are asked for. If the owner has changed meanwhile, the new one has another activation.
    const hasMoved = !this.staysAt(owner, identity, kind) && found.status === 'OK' && !this.staysAt(found.pid.address, identity, kind);
    return hasMoved ? { status: 'UNAVAILABLE', why: 'its owner has changed' } : found;
  }

  /** The other members activate every actor that they are asked for (cluster.md §4.2, §4.3). */
  async peek(_identity: string, _kind: string): Promise<PeekResult> {
    return { status: 'UNKNOWN' };
  }

  ownerOf(identity: string, kind: string): string | undefined {
    return this.#members.ownerOf(identity, kind);
  }

  /**
   * Activations cannot move. If another member becomes the owner, the activation stops, and the new owner creates it again on the next
   * request.
   */
  staysAt(address: string, identity: string, kind: string): boolean {
    return this.ownerOf(identity, kind) === address;
  }

  addressLost(address: string): void {
    this.#questions.addressLost(address);
  }
}

class OwnerLookup extends OwnerFinder implements IdentityLookup {
  readonly processes: ReadonlyMap<string, Process>;
  readonly #placement: Placement;
  readonly #context: IdentityLookupContext;

  constructor(dialect: ClusterDialect, members: MemberList, context: IdentityLookupContext) {
    super(dialect, members, context);
    this.#context = context;
    this.#placement = new Placement({ ...context, dialect, members });
    this.processes = new Map([[dialect.names.placement, this.#placement]]);
  }

  override async peek(identity: string, kind: string): Promise<PeekResult> {
    const { activations, system } = this.#context;
    if (this.ownerOf(identity, kind) !== system.address) return super.peek(identity, kind);
    const pid = activations.find(identity, kind);
    return pid === undefined ? { status: 'NOT_ACTIVE' } : { status: 'OK', pid };
  }

  findHere(identity: string, kind: string): PID | undefined {
    return this.#placement.findHere(identity, kind);
  }

  topologyChanged(): void {}

  ended(): void {}

  refuseActivations(): void {
    this.#placement.close();
  }

  close(): void {
    this.#placement.close();
  }
}
