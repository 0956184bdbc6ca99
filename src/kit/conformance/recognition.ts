import { ProtogateError } from '../../common/errors.ts';
import { within } from '../../common/waiting.ts';
import type { DialectName } from '../../member/dialects/index.ts';
import { GrpcTransport } from '../../member/remote/index.ts';
import { GO_MEMBER_ID } from '../../member/remote/peer-form.ts';
import { Status } from '../../member/remote/transport.ts';
import { FORM_PROBE, type WireForm } from '../../member/wire/index.ts';
import { PlainNode } from './kit-node.ts';
import { Schema } from './schema.ts';

/** The generations of Proto.Actor that the kit can tell apart (docs/protocol/README.md). Go-P2 is recognized as `go-p`. */
export const GENERATIONS = ['csharp-1', 'go-p', 'go-s', 'kotlin', 'protogate'] as const;
export type Generation = (typeof GENERATIONS)[number];

/** What the handshake shows about a node. */
export interface Recognition {
  readonly address: string;
  readonly generation: Generation;
  readonly dialect: DialectName;
  readonly form: WireForm;
  /** Empty if the node has none (Kotlin). */
  readonly memberId: string;
}

interface HandshakeFrame {
  readonly connect_response?: { readonly member_id?: string };
}

const TIMEOUT_MS = 10_000;

const GENERATION_BY_PROBE: Readonly<Record<string, Omit<Recognition, 'address' | 'memberId'>>> = {
  'go 13': { generation: 'go-p', dialect: 'go', form: 'P' },
  'go 0': { generation: 'go-s', dialect: 'go', form: 'S' },
  'other 1': { generation: 'csharp-1', dialect: 'csharp', form: 'S' },
  'other 0': { generation: 'protogate', dialect: 'csharp', form: 'S' },
};

/**
 * Finds out which generation of Proto.Actor runs at an address, by a handshake and the probe of remote.md §10.4. Both are harmless.
 * @param host IP address on which the node can reach this process
 * @throws UNREACHABLE, TIMEOUT, or WIRE_MALFORMED if the node belongs to no known generation
 */
export async function recognize(address: string, host: string): Promise<Recognition> {
  const transport = new GrpcTransport();
  const connection = transport.connect(address);
  const node = await PlainNode.start({ schema: Schema.of('go', 'S'), host });
  try {
    const classic = await within(connection.call('Connect', new Uint8Array(0)), TIMEOUT_MS);
    if (classic === undefined) throw new ProtogateError('TIMEOUT', `${address} accepts connections but does not reply`);
    if (classic instanceof Uint8Array) return { address, generation: 'kotlin', dialect: 'classic', form: 'L', memberId: '' };
    // Only nodes of form L have the method `Connect`.
    if (classic.code !== Status.UNIMPLEMENTED) {
      throw new ProtogateError('UNREACHABLE', `no node replies at ${address}: ${classic.details} (status ${classic.code})`);
    }
    await node.connect(address);
    const { connect_response: response } = node.inbox.frames[0] as HandshakeFrame;
    const memberId = response?.member_id ?? '';
    const status = await within(
      new Promise<number>((resolve) => {
        const probe = connection.open({ onFrame() {}, onEnd: ({ code }) => resolve(code) });
        probe.write(FORM_PROBE, () => probe.end());
      }),
      TIMEOUT_MS,
    );
    const found = GENERATION_BY_PROBE[`${GO_MEMBER_ID.test(memberId) ? 'go' : 'other'} ${status}`];
    if (found !== undefined) return { address, ...found, memberId };
    throw new ProtogateError(
      'WIRE_MALFORMED',
      `${address} belongs to no known generation of Proto.Actor: member id "${memberId}", status ${status} after a batch without messages`,
    );
  } finally {
    connection.close();
    await node.close();
  }
}
