import { ActorSystem, type ActorSystemOptions, EncodedMessage, type PID, Props } from '../../../src/member/actor/index.ts';
import { Remote, type RemoteOptions } from '../../../src/member/remote/index.ts';

/** Starts a node without a cluster. It has an `echo` actor, like every peer program. */
export async function startNode(
  options: RemoteOptions = {},
  systemOptions: ActorSystemOptions = {},
): Promise<{ system: ActorSystem; remote: Remote; echo: PID; stop(): Promise<void> }> {
  const system = new ActorSystem(systemOptions);
  const remote = new Remote(system, options);
  await remote.start();
  const echo = system.root.spawnNamed(
    Props.fromFunction((ctx) => {
      if (ctx.message instanceof EncodedMessage) ctx.respond(ctx.message);
    }),
    'echo',
  );
  return {
    system,
    remote,
    echo,
    stop: async () => {
      await remote.shutdown();
      await system.shutdown();
    },
  };
}

/** `hello.HelloRequest{name}`, a type that all peers have. */
export function hello(name: string): EncodedMessage {
  const text = Buffer.from(name);
  return new EncodedMessage('hello.HelloRequest', Buffer.concat([Buffer.from([0x0a, text.length]), text]));
}

export const HELLO_TYPES = ['hello.HelloRequest', 'hello.HelloResponse', 'hello.Add', 'hello.Total', 'hello.SleepRequest', 'hello.Empty'];
