import { Client, type ClientDuplexStream, compressionAlgorithms, credentials, Metadata } from '@grpc/grpc-js';
import { deferred } from '../../../src/common/waiting.ts';
import { Cluster, consul as consulProvider } from '../../../src/index.ts';
import type { DialectName } from '../../../src/member/dialects/index.ts';
import { GrpcTransport } from '../../../src/member/remote/grpc-transport.ts';
import type { Connection } from '../../../src/member/remote/transport.ts';

/** A connection that writes raw frames to the gateway. */
export interface Sender {
  /** The address that this sender may name in PIDs, so that replies do not go to others. */
  readonly address: string;
  /** Resolves when the network has accepted the frame, or the stream has ended. */
  write(frame: Uint8Array): Promise<void>;
  /** Resolves when the gateway has read all frames and the connection is closed. Does nothing for a member, because it remains. */
  close(): Promise<void>;
}

/** A real member in this process, whose stream to the gateway can also send raw frames. */
export interface Member {
  readonly cluster: Cluster;
  readonly sender: Sender;
}

const RECEIVE = '/remote.Remoting/Receive';
const asIs = (bytes: Buffer) => bytes;
/** Nothing listens at this address. */
export const NOWHERE = '127.0.0.1:9';

class OpenTransport extends GrpcTransport {
  readonly writers = new Map<string, Sender['write']>();

  override connect(address: string, isSelf?: boolean): Connection {
    const connection = super.connect(address, isSelf);
    return {
      ...connection,
      open: (handlers) => {
        const ended = deferred();
        const stream = connection.open({
          onFrame: (frame) => handlers.onFrame(frame),
          onEnd: (status) => {
            ended.resolve();
            handlers.onEnd(status);
          },
        });
        // A member cancels its stream if the gateway does not reply in time. A pending write then never ends.
        this.writers.set(address, (frame) => Promise.race([ended.promise, new Promise<void>((resolve) => stream.write(frame, resolve))]));
        return stream;
      },
    };
  }
}

export async function joinAsMember(dialect: DialectName, name: string, consulUrl: string, gateway: string): Promise<Member> {
  const transport = new OpenTransport();
  const provider = consulProvider({ url: consulUrl });
  const cluster = new Cluster({ dialect, cluster: name, provider, types: ['hello.HelloRequest'], remote: { transport } });
  await cluster.join();
  return {
    cluster,
    sender: {
      address: cluster.address,
      write: (frame) => transport.writers.get(gateway)!(frame),
      close: async () => {},
    },
  };
}

function connect(gateway: string, isCompressed: boolean): Client {
  return new Client(gateway, credentials.createInsecure(), {
    'grpc.use_local_subchannel_pool': 1,
    'grpc.max_send_message_length': -1,
    ...(isCompressed && { 'grpc.default_compression_algorithm': compressionAlgorithms.gzip }),
  });
}

function receive(client: Client): { readonly call: ClientDuplexStream<Buffer, Buffer>; readonly ended: Promise<void> } {
  const call = client.makeBidiStreamRequest(RECEIVE, asIs, asIs, new Metadata());
  const ended = new Promise<void>((resolve) => call.on('status', () => resolve()));
  call.on('error', () => {}).resume();
  return { call, ended };
}

/** Opens a new stream for each frame, so that each frame is the first one. */
export function openStreams(gateway: string): Sender {
  const client = connect(gateway, false);
  return {
    address: NOWHERE,
    write: (frame) => {
      const { call, ended } = receive(client);
      call.end(Buffer.from(frame));
      return ended;
    },
    close: async () => client.close(),
  };
}

/** Opens a stream as any program can. `first` is the handshake, if there is one. */
export async function openStream(gateway: string, address: string, first?: Uint8Array, isCompressed = false): Promise<Sender> {
  const client = connect(gateway, isCompressed);
  const { call, ended } = receive(client);
  const write = (frame: Uint8Array) =>
    Promise.race([ended, new Promise<void>((resolve) => call.write(Buffer.from(frame), () => resolve()))]);
  if (first !== undefined) await write(first);
  return {
    address,
    write,
    close: async () => {
      call.end();
      await ended;
      client.close();
    },
  };
}
