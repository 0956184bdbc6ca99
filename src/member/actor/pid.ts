/**
 * Identifies a process by the address of its node and its id on that node. Immutable. `requestId` identifies the request that a reply
 * belongs to. It is not part of the identity (remote.md §7).
 */
export class PID {
  /** `host:port` exactly as the node advertises it; `nonhost` if the system has no address yet. */
  readonly address: string;
  readonly id: string;
  /** 0 = no request. */
  readonly requestId: number;
  readonly #origin: string | undefined;

  constructor(address: string, id: string, requestId = 0, origin?: string) {
    this.address = address;
    this.id = id;
    this.requestId = requestId;
    this.#origin = origin;
  }

  /**
   * For the sender of a request from another node: who has chosen `requestId`. Together they name the request, also if another process starts at
   * the same address. Undefined if that is not known.
   */
  get origin(): string | undefined {
    return this.#origin;
  }

  /** Compares address and id, not the request id. */
  equals(other: PID): boolean {
    return this.id === other.id && this.address === other.address;
  }

  withRequestId(requestId: number): PID {
    return requestId === this.requestId ? this : new PID(this.address, this.id, requestId);
  }

  toString(): string {
    return `${this.address}/${this.id}`;
  }
}

/** Address of a system without remoting. Each node treats PIDs with this address as local (remote.md §1.4). */
export const LOCAL_ADDRESS = 'nonhost';
