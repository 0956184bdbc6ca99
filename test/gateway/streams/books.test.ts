// Each run has every kind of bad message. `npm test` chooses some of the faults and one pair. `npm run soak` runs all faults and all pairs.
import { after, describe, it } from 'node:test';
import { ConsulServer, eventually } from '../../../src/kit/testkit/index.ts';
import { chooseSome } from '../../chosen.ts';
import { type Books, type Fault, keepBooks } from './books.ts';

/** Changes the settings of a stream, and returns the function that restores them. */
async function change({ manager }: Books, stream: string, settings: object): Promise<() => unknown> {
  const { config } = await manager.streams.info(stream);
  await manager.streams.update(stream, settings);
  return () => eventually(() => manager.streams.update(stream, config), { timeoutMs: 60_000 });
}

async function stopProgram(books: Books): Promise<() => unknown> {
  await books.program?.drain().catch(() => {});
  return () => books.program?.isClosed() && books.startProgram();
}

/** Kills the server that leads a stream. */
function killLeaderOf(stream: string): Fault['begin'] & {} {
  return async ({ manager, servers }) => {
    const server = servers[Number((await manager.streams.info(stream)).cluster?.leader?.slice(1))]!;
    await server.kill();
    return () => server.restart();
  };
}

const FAULTS: readonly Fault[] = [
  { name: 'the program is down', isSeen: true, begin: stopProgram },
  {
    name: 'the program is down, and another client subscribes to its subject',
    isSeen: false,
    wrong: { route: { timeout: '200ms' } },
    begin: async (books) => {
      books.client.subscribe('actor.>', { callback() {} });
      return stopProgram(books);
    },
  },
  {
    name: 'no member hosts the kind',
    isSeen: true,
    begin: async (books) => {
      await books.host.drain();
      return () => books.startHost();
    },
  },
  {
    name: 'Consul is down',
    ...{ isSeen: true, needsConsul: true },
    begin: async ({ consul }) => {
      await consul.kill();
      return () => consul.restart();
    },
  },
  {
    name: 'all NATS servers are down',
    ...{ isSeen: false, isMidway: true },
    begin: async ({ servers }) => {
      await Promise.all(servers.map((server) => server.kill()));
      return () => Promise.all(servers.map((server) => server.restart()));
    },
  },
  { name: 'the NATS server with the state is down', isSeen: false, needsCluster: true, begin: killLeaderOf('KV_STATE') },
  {
    name: 'the NATS server that leads the stream is down',
    isSeen: false,
    needsCluster: true,
    isMidway: true,
    begin: killLeaderOf('ORDERS'),
  },
  { name: 'the store is full', isSeen: false, begin: (books) => change(books, 'KV_STATE', { max_msg_size: 1 }) },
  {
    name: 'the dead-letter stream is full',
    isSeen: true,
    begin: async (books) => change(books, 'ORDERS_DLQ', { max_msgs: (await books.manager.streams.info('ORDERS_DLQ')).state.messages + 2 }),
  },
  {
    name: 'the dead-letter stream has other subjects',
    isSeen: true,
    begin: (books) => change(books, 'ORDERS_DLQ', { subjects: ['other'] }),
  },
  {
    name: 'the gateway is killed',
    ...{ isSeen: true, isMidway: true },
    begin: async (books) => {
      await books.reader.close();
      return () => books.startReader();
    },
  },
  {
    name: 'the access rule has another subject',
    isSeen: false,
    wrong: { gateway: { access: [{ door: 'nats', subject: 'orders.other.*' }] } },
  },
  { name: 'the route has another kind', isSeen: true, wrong: { route: { kind: 'Counter', method: 'Current' } } },
  { name: 'the route has a field that the messages lack', isSeen: false, wrong: { route: { identity: '$json.customer' } } },
  { name: 'the route has another format', isSeen: false, wrong: { route: { contentType: 'application/msgpack' } } },
  { name: 'the gateway has a small limit for bodies', isSeen: false, wrong: { gateway: { limits: { maxPayload: '1B' } } } },
];

/** Both faults of such a pair would change the same server or stream, and the end of one would undo the other. */
const EXCLUSIVE = [/NATS server/, /dead-letter stream/];
const pairs = FAULTS.flatMap((first, index) => FAULTS.slice(index + 1).map((second) => [first, second])).filter(
  (pair) => !EXCLUSIVE.some((topic) => pair.every(({ name }) => topic.test(name))),
);
const nameOf = (faults: readonly Fault[]) => faults.map(({ name }) => name).join('; ') || 'nothing else fails';
const isSoak = process.env['SOAK_SECONDS'] !== undefined;
const skipOf = chooseSome(
  6,
  FAULTS.map(({ name }) => name),
);
const skipOrder = chooseSome(1, [false, true]);

const consul = await ConsulServer.start();
after(() => consul.stop());

describe('published = confirmed + dead letters + waiting, and good messages arrive', { concurrency: 4 }, () => {
  const seed = Number(process.env['TEST_SEED'] ?? 0);
  for (const faults of [[], ...FAULTS.map((fault) => [fault]), ...(isSoak ? pairs : [pairs[seed % pairs.length]!])]) {
    for (const isOrdered of [false, true]) {
      const skip = faults.length > 0 && (skipOf(nameOf(faults)) || skipOrder(isOrdered));
      it(`${nameOf(faults)}${isOrdered ? ' (ordered)' : ''}`, { skip }, async (t) => {
        const own = faults.some(({ needsConsul }) => needsConsul) ? await ConsulServer.start() : undefined;
        t.after(() => own?.stop());
        await keepBooks(own ?? consul, faults, isOrdered);
      });
    }
  }
});
