import { type ActorSystem, PID, type Process } from '../../actor/index.ts';
import { ActivationQuestions } from '../../dialects/activation.ts';
import type {
  ActivationFinder,
  ClusterDialect,
  DirectoryDialect,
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
 * @param directory other members can host activations for their owners. This member still hosts only those that it owns (cluster.md §4.6)
 */
export function ownerLookup(dialect: ClusterDialect, members: MemberList, directory?: DirectoryDialect): IdentityLookupFactory {
  return {
    messages: [],
    urgentTypes: [],
    create: (context) => new OwnerLookup(dialect, members, context, directory),
    createFinder: (context) => new OwnerFinder(dialect, members, context, directory),
  };
}

class OwnerFinder implements ActivationFinder {
  readonly #dialect: ClusterDialect;
  readonly #members: MemberList;
  readonly #questions: ActivationQuestions;
  readonly #system: ActorSystem;
  readonly #directory: DirectoryDialect | undefined;

  constructor(
    dialect: ClusterDialect,
    members: MemberList,
    { system, trustAsActor }: FinderContext,
    directory: DirectoryDialect | undefined,
  ) {
    this.#system = system;
    this.#directory = directory;
    this.#dialect = dialect;
    this.#members = members;
    this.#questions = new ActivationQuestions(system, dialect.placement.readReply, trustAsActor);
  }

  async find(identity: string, kind: string): Promise<LookupResult> {
    const { placement, names } = this.#dialect;
    const owner = this.#members.ownerOf(identity, kind);
    if (owner === undefined) return { status: 'NO_SUCH_KIND' };
    const request = placement.request(identity, kind);
    const target = new PID(owner, this.#directory?.actorId ?? names.placement);
    const found = await this.#questions.ask(target, identity, kind, request, placement.timeoutMs);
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
   * request. With a directory, the activations of other members continue.
   */
  staysAt(address: string, identity: string, kind: string): boolean {
    return (this.#directory !== undefined && address !== this.#system.address) || this.ownerOf(identity, kind) === address;
  }

  addressLost(address: string): void {
    this.#questions.addressLost(address);
  }
}

class OwnerLookup extends OwnerFinder implements IdentityLookup {
  readonly processes: ReadonlyMap<string, Process>;
  readonly #placement: Placement;
  readonly #context: IdentityLookupContext;

  constructor(dialect: ClusterDialect, members: MemberList, context: IdentityLookupContext, directory: DirectoryDialect | undefined) {
    super(dialect, members, context, directory);
    this.#context = context;
    this.#placement = new Placement({ ...context, dialect, members, directory });
    this.processes = new Map([dialect.names.placement, ...(directory ? [directory.actorId] : [])].map((id) => [id, this.#placement]));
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
