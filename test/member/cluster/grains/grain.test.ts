import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { create, createFileRegistry, type DescService, fromBinary, toBinary } from '@bufbuild/protobuf';
import { file_google_protobuf_empty } from '@bufbuild/protobuf/wkt';
import { silentLogger } from '../../../../src/common/logger.ts';
import { type Context, EncodedMessage, MessageEnvelope, Touch, Touched } from '../../../../src/member/actor/index.ts';
import type { GrainCall } from '../../../../src/member/cluster/calls/grain-message.ts';
import { Cluster, type ClusterInit, type ClusterKind, defineGrain, GrainClient, GrainError } from '../../../../src/member/cluster/index.ts';
import { type DialectName, dialects, kindNamesOf } from '../../../../src/member/dialects/index.ts';
import { fixed } from '../../../../src/member/providers/static/index.ts';
import { OrderBook2BClient, OrderBook2BGrainBase, TwinsClient } from '../../../codegen/gen/names_grain.ts';
import { Twins } from '../../../codegen/gen/names_pb.ts';
import { OrderDeskClient, OrderDeskGrainBase, OrderDeskKind } from '../../../codegen/gen/shop/order_grain.ts';
import { file_shop_order, GetRequestSchema, type Order, OrderDesk, OrderSchema } from '../../../codegen/gen/shop/order_pb.ts';
import { until } from '../../actor/support.ts';

/** Stores the last order. Some customer names make it fail. */
class OrderDeskGrain extends OrderDeskGrainBase {
  static override readonly idleTimeoutMs = 60_000;
  #last: Order | undefined;
  #busy = false;

  async place(order: Order, ctx: Context) {
    assert.ok(!this.#busy, 'one call at a time');
    this.#busy = true;
    await turn();
    this.#busy = false;
    if (order.customer === 'unknown') throw new GrainError('NOT_FOUND', 'no such customer', { metadata: { customer: order.customer } });
    if (order.customer === 'bug') throw new TypeError('a bug');
    // This error occurs only when the reply is encoded.
    if (order.customer === 'broken') return { customer: 'x', rating: 1.5 };
    // Without type checks, nothing else finds these errors.
    if (order.customer === 'misspelled') return { custmer: 'x' } as object;
    if (order.customer === 'text') return 'x' as unknown as object;
    this.#last = order;
    return { ...order, note: `${this.kind}/${this.identity}`, customer: ctx.headers?.['customer'] ?? order.customer };
  }

  cancel() {
    if (this.#last === undefined) throw new GrainError('FAILED_PRECONDITION', 'no order');
    this.#last = undefined;
  }

  get() {
    return this.#last ?? {};
  }

  clear() {}
}

const events: string[] = [];
const hookedKind = defineGrain({
  service: OrderDesk,
  kind: 'Hooked',
  create: ({ identity }) => ({
    place: (order) => order,
    cancel() {},
    get: () => ({ customer: identity }),
    clear: () => ({}),
    onStarted: () => void events.push('started'),
    onStopped: async () => void events.push('stopped'),
    onReceive: (ctx) => {
      if (ctx.sender !== undefined) ctx.respond(ctx.message);
    },
  }),
});

/** Each function releases a pending order. */
const releases: (() => void)[] = [];
const reentrantKind = defineGrain({
  service: OrderDesk,
  kind: 'Reentrant',
  reentrant: true,
  create: () => ({
    place: async (order) => {
      await new Promise<void>((resolve) => releases.push(resolve));
      events.push('placed');
      if (order.customer === 'unknown') throw new GrainError('NOT_FOUND', 'no such customer');
      return order;
    },
    cancel() {},
    get: () => ({ customer: `${releases.length} held` }),
    clear() {},
    onStopped: () => void events.push('stopped'),
    onReceive({ message }) {
      if (message instanceof EncodedMessage) throw new Error('a bug outside of any call');
    },
  }),
});

/** `get` takes long, but does not block the actor. */
class SlowGet extends OrderDeskGrain {
  static override readonly kindNames = 'SlowGet';
  static override readonly reentrant = ['get'];

  override async get() {
    await new Promise<void>((resolve) => releases.push(resolve));
    return super.get();
  }
}

/** Passes all its messages on to the actor `Lisbon`. */
const forwarding: ClusterKind = {
  names: 'Forwarding',
  create: ({ cluster }) => ({
    async receive(ctx) {
      if (ctx.message instanceof EncodedMessage)
        ctx.respond(await cluster.request('Lisbon', OrderDeskKind[cluster.dialect.name as 'csharp' | 'go'], ctx.message));
    },
  }),
};

/** Returns a query as Prisma and Drizzle do: it runs each time `then` is called, and is not an instance of Promise. */
// biome-ignore lint/suspicious/noThenProperty: this is the test
const query = <T>(run: () => Promise<T>) => ({ then: (...handlers: []) => run().then(...handlers) }) as unknown as Promise<T>;
const queryKinds = ['OneQuery', 'ManyQueries'].map((kind) =>
  defineGrain({
    service: OrderDesk,
    kind,
    reentrant: kind === 'ManyQueries',
    create: () => {
      let queries = 0;
      return {
        get: () => query(async () => ({ customer: `query ${++queries}` })),
        cancel: () => query(() => Promise.reject(new GrainError('NOT_FOUND', 'no row'))),
        place: (order) => order,
        clear() {},
      };
    },
  }),
);

let endAudit = () => {};
/** `place` replies while the actor handles another message. */
const auditedKind = defineGrain({
  service: OrderDesk,
  kind: 'Audited',
  reentrant: true,
  create: () => ({
    place: async (order, ctx) => {
      await new Promise<void>((resolve) => releases.push(resolve));
      const customer = ctx.headers?.['user'] ?? 'nobody';
      ctx.respond(new EncodedMessage(OrderSchema.typeName, toBinary(OrderSchema, create(OrderSchema, { customer }))));
      return order;
    },
    cancel() {},
    get: () => ({}),
    clear() {},
    async onReceive({ message }) {
      if (message !== 'audit') return;
      const audited = new Promise<void>((resolve) => {
        endAudit = resolve;
      });
      releases.pop()?.();
      await audited;
    },
  }),
});

class Names extends OrderBook2BGrainBase {
  call$() {
    return { toString$: { class: this.identity, constructor$: this.kind } };
  }
  identity$() {}
  kind$() {}
  cluster$() {
    return { class: this.cluster.name };
  }
  then$() {
    return { class: 'then' };
  }
  onStarted$() {
    return { class: 'started' };
  }
  mayPassivate$() {
    return { class: 'passivate' };
  }
  constructor$() {
    return { class: 'constructor' };
  }
  delete() {}
  snake_case() {}
}

/** The service without generated code, known only by its descriptor. */
const dynamicService = createFileRegistry(file_shop_order.proto, (name) =>
  [file_google_protobuf_empty, ...file_shop_order.dependencies].find((file) => file.proto.name === name),
).getService('shop.v1.OrderDesk') as DescService;

for (const name of ['csharp', 'go'] as const satisfies readonly DialectName[]) {
  describe(`grains in a ${name} cluster`, () => {
    const { grain } = dialects[name];
    const logged: unknown[] = [];
    let cluster: Cluster;
    let desk: OrderDeskClient;

    before(async () => {
      cluster = new Cluster({
        dialect: name,
        cluster: 'grains',
        provider: fixed({ members: [] }),
        logger: { ...silentLogger, error: (fields) => void logged.push(fields), child: () => silentLogger },
        kinds: [
          OrderDeskGrain.kind,
          Names.kind,
          defineGrain({ service: Twins, create: () => ({ get: (request) => request, get$2() {} }) }),
          hookedKind,
          reentrantKind,
          SlowGet.kind,
          ...queryKinds,
          forwarding,
          auditedKind,
          defineGrain({
            service: dynamicService,
            kind: 'Described',
            create: (init: ClusterInit) => ({
              get: () => ({ customer: init.identity }),
              place: ({ customer }) => ({ customer, note: 'd' }),
            }),
          }),
        ],
      });
      await cluster.join();
      desk = OrderDeskClient.of(cluster, 'Lisbon');
    });
    after(() => cluster.leave());

    /** Sends a call in the form that members use. Returns the type of the reply, or the error in it. */
    async function raw(envelope: Uint8Array, kind = desk.kind) {
      const answer = await cluster.request('raw', kind, new EncodedMessage('cluster.GrainRequest', envelope));
      assert.ok(answer instanceof EncodedMessage);
      const reply = grain.readReply(answer.typeName, answer.data);
      if ('error' in reply) return reply.error;
      assert.equal('empty' in reply, false, 'replies are bare messages, even empty ones');
      return { typeName: answer.typeName, data: answer.data };
    }
    const call = (index: number, typeName = '', data = new Uint8Array()) => raw(grain.encodeCall(index, typeName, data).data);
    const order = (data: Uint8Array) => grain.encodeCall(0, 'shop.v1.Order', data).data;

    it('have the same kind name as grains generated for that language', () => {
      assert.equal(desk.kind, { csharp: 'shop.v1.OrderDesk', go: 'OrderDesk' }[name]);
      assert.ok(cluster.members[0]?.kinds.includes(desk.kind));
      assert.equal(OrderDeskClient.of(cluster, 'x', { kind: { csharp: 'C', go: 'G' } }).kind, { csharp: 'C', go: 'G' }[name]);
      assert.equal(OrderDeskClient.of(cluster, 'x', { kind: 'Desk' }).kind, 'Desk');
    });

    it('reply to their clients', async () => {
      const placed = await desk.place({
        customer: 'Ann',
        payment: { case: 'cash', value: { currency: 'EUR', minorUnits: 5n } },
        pricesBySku: { a: { currency: 'EUR' } },
        extra: { gift: true, tags: ['x'] },
        rating: 0,
      });
      assert.equal(placed.note, `${desk.kind}/Lisbon`);
      assert.deepEqual([placed.customer, placed.rating, placed.extra], ['Ann', 0, { gift: true, tags: ['x'] }]);
      assert.equal(placed.payment.case === 'cash' && placed.payment.value.minorUnits, 5n);
      assert.equal((await desk.get()).customer, 'Ann');
    });

    it('reply with errors whose stack contains the functions that wait for the reply', async () => {
      const placeOrder = async (client: OrderDeskClient) => void (await client.place({ customer: 'unknown' }));
      await assert.rejects(placeOrder(desk), { reason: 'NOT_FOUND', stack: /no such customer\n.*\bplaceOrder\b/s });
      const nobody = OrderDeskClient.of(cluster, 'Lisbon', { kind: 'Nobody' });
      await assert.rejects(placeOrder(nobody), { code: 'NO_SUCH_KIND', stack: /\bplaceOrder\b/ });
    });

    it('are reached through actors that pass messages on', async () => {
      const front = OrderDeskClient.of(cluster, 'x', { kind: 'Forwarding' });
      await desk.place({ customer: 'Ann' });
      assert.equal((await front.get()).customer, 'Ann');
      await assert.rejects(front.place({ customer: 'unknown' }), { reason: 'NOT_FOUND' });
    });

    it('get the headers that the caller passed, even if it changes them later', async () => {
      const headers: Record<string, string> = {};
      const placed = ['Ann', 'Bob'].map((customer) => {
        headers['customer'] = customer;
        return desk.place({}, { headers });
      });
      assert.deepEqual(
        (await Promise.all(placed)).map(({ customer }) => customer),
        ['Ann', 'Bob'],
      );
    });

    it('count the memory of the objects in waiting calls, which can be many times the encoded size', async () => {
      const prices = Object.fromEntries(Array.from({ length: 2000 }, (_, i) => [`${i}`, { currency: 'EUR' }]));
      const calls: GrainCall[] = [];
      const call = async (_identity: string, _kind: string, message: GrainCall) => void calls.push(message);
      const client = OrderDeskClient.of({ dialect: dialects[name], call: call as unknown as Cluster['call'] }, 'x');
      await client.place({ pricesBySku: prices });
      assert.ok(calls[0]!.memory.bytes > 200_000);
      assert.ok(calls[0]!.data.length < 50_000);
    });

    it('can be called many times with one signal', async (t) => {
      const warnings: Error[] = [];
      const onWarning = (warning: Error) => void warnings.push(warning);
      process.on('warning', onWarning);
      t.after(() => process.off('warning', onWarning));
      const { signal } = new AbortController();
      await Promise.all(Array.from({ length: 20 }, () => desk.get({}, { signal })));
      await turn();
      assert.deepEqual(warnings, []);
    });

    it('reject calls with wrong options instead of throwing', async () => {
      await assert.rejects(desk.get({}, { signal: {} as AbortSignal }), TypeError);
    });

    it('are identified by strings', async () => {
      const client = OrderDeskClient.of(cluster, undefined as unknown as string);
      await assert.rejects(client.get(), { code: 'BAD_REQUEST', message: /the identity is of type undefined/ });
    });

    it('handle one call at a time', async () => {
      const answers = await Promise.all(Array.from({ length: 50 }, (_, i) => desk.place({ customer: `c${i}` })));
      assert.deepEqual(
        answers.map(({ customer }) => customer),
        Array.from({ length: 50 }, (_, i) => `c${i}`),
      );
    });

    it('accept and return empty messages of any type', async () => {
      await desk.place({ customer: 'Ann' });
      assert.equal((await desk.cancel()).$typeName, 'google.protobuf.Empty');
      assert.equal((await desk.clear()).$typeName, 'shop.v1.GetRequest');
      assert.deepEqual(await call(5), { typeName: 'shop.v1.GetRequest', data: new Uint8Array() });
      await call(0, 'shop.v1.Order', Buffer.from('0a03416e6e', 'hex'));
      assert.deepEqual(await call(2), { typeName: 'google.protobuf.Empty', data: new Uint8Array() });
    });

    it('include streaming methods in the method index, but do not support them', async () => {
      for (const [index, method] of [
        [1, 'Follow'],
        [3, 'Upload'],
      ] as const) {
        const error = await call(index);
        assert.match(String((error as { message: string }).message), new RegExp(`${method}, but streaming is not supported`));
      }
      assert.equal(((await call(4)) as { typeName: string }).typeName, 'shop.v1.Order');
    });

    it('accept calls without a type name or data', async () => {
      const { typeName, data } = (await call(0, '', Buffer.from('0a03416e6e', 'hex'))) as { typeName: string; data: Uint8Array };
      assert.deepEqual([typeName, fromBinary(OrderSchema, data).customer], ['shop.v1.Order', 'Ann']);
      assert.equal(((await call(0)) as { typeName: string }).typeName, 'shop.v1.Order');
      assert.equal(((await call(4, 'other.Empty')) as { typeName: string }).typeName, 'shop.v1.Order');
    });

    it('reply to invalid calls with an error', async () => {
      const cases: [Uint8Array, string, RegExp][] = [
        [grain.encodeCall(9, 'shop.v1.Order', new Uint8Array()).data, 'UNIMPLEMENTED', /shop\.v1\.OrderDesk has no method 9/],
        [grain.encodeCall(2 ** 31 - 1, '', new Uint8Array()).data, 'UNIMPLEMENTED', /no method 2147483647/],
        [Buffer.from('08ffffffffffffffffff01', 'hex'), 'UNIMPLEMENTED', /no method -1/],
        [order(Buffer.from('0aff', 'hex')), 'INVALID_ARGUMENT', /argument of Place is not a valid shop\.v1\.Order/],
        [order(Buffer.from('0a02c328', 'hex')), 'INVALID_ARGUMENT', /argument of Place/],
        [
          grain.encodeCall(0, 'shop.v1.GetRequest', Buffer.from('0800', 'hex')).data,
          'INVALID_ARGUMENT',
          /takes shop\.v1\.Order, not shop\.v1\.GetRequest/,
        ],
        [Buffer.from('12ff', 'hex'), 'INVALID_ARGUMENT', /cluster\.GrainRequest/],
      ];
      for (const [envelope, reason, text] of cases) {
        const error = (await raw(envelope)) as { reason: string; message: string };
        assert.equal(error.reason, reason, error.message);
        assert.match(error.message, text);
      }
      assert.equal((await desk.place({ customer: 'still running' })).customer, 'still running');
    });

    it('reply with the error that a method throws', async () => {
      const notFound = await desk.place({ customer: 'unknown' }).catch((error: unknown) => error);
      assert.ok(notFound instanceof GrainError);
      assert.deepEqual(
        { ...notFound },
        {
          outcome: 'unknown',
          name: 'GrainError',
          code: 'GRAIN_FAILED',
          retryable: false,
          reason: 'NOT_FOUND',
          metadata: name === 'go' ? { customer: 'unknown' } : {},
        },
      );
      assert.equal(notFound.message, 'no such customer');
      assert.deepEqual(logged, [], 'a GrainError is not logged');
      await desk.place({ customer: 'x' });
      await desk.cancel();
      await assert.rejects(desk.cancel(), { code: 'GRAIN_FAILED', reason: 'FAILED_PRECONDITION' });
    });

    it('reply to a call that fails unexpectedly with the error, log the error and keep running', async () => {
      await assert.rejects(desk.place({ customer: 'bug' }), {
        code: 'GRAIN_FAILED',
        message: 'a bug',
        reason: name === 'go' ? 'UNKNOWN' : '',
      });
      await assert.rejects(desk.place({ customer: 'broken' }), { code: 'GRAIN_FAILED', message: /rating/ });
      assert.equal(logged.length, 2);
      assert.equal((await desk.place({ customer: 'Ann' })).customer, 'Ann');
    });

    it('are not called if the client cannot encode the argument', async () => {
      await assert.rejects(desk.place({ rating: 2 ** 40 }), { code: 'BAD_REQUEST', message: /OrderDesk\.Place: .*rating/ });
    });

    it('refuse a reply that is not an object or has only unknown fields, and log the error', async () => {
      for (const [customer, message] of [
        ['misspelled', /^shop\.v1\.Order has no field custmer; its fields: customer, .*payment, /],
        ['text', /^shop\.v1\.Order must be an object, not a string; its fields: customer, /],
      ] as const) {
        const before = logged.length;
        await assert.rejects(desk.place({ customer }), { code: 'GRAIN_FAILED', message });
        assert.equal(logged.length, before + 1);
      }
    });

    it('are not called if the argument is not an object or has only unknown fields', async () => {
      for (const [request, message] of [
        [{ custmer: 'Ann' }, /OrderDesk\.Place: shop\.v1\.Order has no field custmer; its fields: customer, /],
        [{ card: '1234' }, /has no field card; its fields: .*payment/],
        ['Ann', /OrderDesk\.Place: shop\.v1\.Order must be an object, not a string/],
      ] as const) {
        await assert.rejects(desk.place(request as object), { code: 'BAD_REQUEST', message });
      }
      assert.equal((await desk.place({ customer: 'Ann', column: 1 } as object)).customer, 'Ann', 'a database row can have more fields');
    });

    it('receive the headers of a call, and clients accept the options of cluster requests', async () => {
      assert.equal((await desk.place({ customer: 'a' }, { headers: { customer: 'b' } })).customer, 'b');
      const always = OrderDeskClient.of(cluster, 'Porto', { headers: { customer: 'c' } });
      assert.equal((await always.place({ customer: 'a' })).customer, 'c');
      const reason = new Error('enough');
      await assert.rejects(desk.get({}, { signal: AbortSignal.abort(reason) }), reason);
      const notHosted = OrderDeskClient.of(cluster, 'x', { kind: 'NotHosted', timeoutMs: 200 });
      await assert.rejects(notHosted.get(), { code: 'NO_SUCH_KIND' });
    });

    it('handle fire-and-forget calls', async () => {
      const { pid } = await cluster.get('fire-and-forget', desk.kind);
      assert.ok(pid !== undefined);
      cluster.system.root.send(pid, new EncodedMessage('cluster.GrainRequest', order(Buffer.from('0a03416e6e', 'hex'))));
      cluster.system.root.send(pid, new EncodedMessage('cluster.GrainRequest', order(Buffer.from('0aff', 'hex'))));
      assert.equal((await OrderDeskClient.of(cluster, 'fire-and-forget').get()).customer, 'Ann');
      assert.equal(cluster.system.deadLetters.count, 0);
    });

    it('reply with an error to a message that is not a method call, unless they have `onReceive`', async () => {
      const bare = new EncodedMessage('shop.v1.Order', new Uint8Array());
      const answer = (await cluster.request('raw', desk.kind, bare)) as EncodedMessage;
      assert.equal(answer.typeName, 'cluster.GrainErrorResponse');
      assert.equal(await cluster.request('raw', 'Hooked', bare), bare);
    });

    it('reply to a Touch only with Touched', async () => {
      assert.ok((await cluster.request('raw', desk.kind, new Touch())) instanceof Touched, 'not Touched');
    });

    it('run `onStarted` and `onStopped`', async () => {
      const client = OrderDeskClient.of(cluster, 'hooks', { kind: 'Hooked' });
      events.length = 0;
      assert.equal((await client.get()).customer, 'hooks');
      assert.deepEqual(events, ['started']);
      const { pid } = await cluster.get('hooks', 'Hooked');
      await cluster.system.root.stopAsync(pid!);
      assert.deepEqual(events, ['started', 'stopped']);
    });

    it('handle several calls at a time if they are reentrant, and reply to all before they stop', async () => {
      const client = OrderDeskClient.of(cluster, 'one', { kind: 'Reentrant' });
      const releaseOne = () => releases.splice(0, 1)[0]?.();
      const first = client.place({ customer: 'Ann' });
      const second = client.place({ customer: 'unknown' });
      assert.equal((await client.get()).customer, '2 held');
      releaseOne();
      assert.equal((await first).customer, 'Ann');
      releaseOne();
      await assert.rejects(second, { reason: 'NOT_FOUND' });

      const last = client.place({ customer: 'Bob' });
      const failing = assert.rejects(client.place({ customer: 'unknown' }), { reason: 'NOT_FOUND' });
      assert.equal((await client.get()).customer, '2 held');
      const { pid } = await cluster.get('one', 'Reentrant');
      let stopped = false;
      const stopping = cluster.system.root.stopAsync(pid!).then(() => {
        stopped = true;
      });
      await turn();
      assert.ok(!stopped);
      for (const go of releases.splice(0)) go();
      assert.equal((await last).customer, 'Bob');
      await failing;
      await stopping;
    });

    it('handle calls during a reentrant method, but only one at a time of the other methods', async () => {
      const client = OrderDeskClient.of(cluster, 'x', { kind: 'SlowGet' });
      const slow = client.get();
      await Promise.all([client.place({ customer: 'Ann' }), client.place({ customer: 'Bob' })]);
      releases.pop()?.();
      assert.equal((await slow).customer, 'Bob');
    });

    it('give each call its own context, also if they are reentrant', async () => {
      const client = OrderDeskClient.of(cluster, 'x', { kind: 'Audited' });
      const placed = client.place({}, { headers: { user: 'Ann' } });
      await client.get();
      const { pid } = await cluster.get('x', 'Audited');
      cluster.system.root.send(pid!, new MessageEnvelope('audit', undefined, { user: 'ADMIN' }));
      try {
        assert.equal((await placed).customer, 'Ann');
      } finally {
        endAudit();
      }
    });

    it('reply to pending calls after a restart, and run `onStopped` after the last one', async () => {
      events.length = 0;
      const client = OrderDeskClient.of(cluster, 'restarting', { kind: 'Reentrant' });
      const placed = client.place({ customer: 'Ann' });
      assert.equal((await client.get()).customer, '1 held');
      const { pid } = await cluster.get('restarting', 'Reentrant');
      cluster.system.root.send(pid!, new EncodedMessage('shop.v1.Order', new Uint8Array()));
      await client.get();
      assert.deepEqual(events, []);
      releases.splice(0, 1)[0]?.();
      assert.equal((await placed).customer, 'Ann');
      await until(() => events.length === 2, '`onStopped` has run');
      assert.deepEqual(events, ['placed', 'stopped']);
    });

    it('wait once for a result that is not an instance of Promise', async () => {
      for (const kind of ['OneQuery', 'ManyQueries']) {
        const client = OrderDeskClient.of(cluster, 'x', { kind });
        assert.equal((await client.get()).customer, 'query 1');
        assert.equal((await client.get()).customer, 'query 2');
        await assert.rejects(client.cancel(), { reason: 'NOT_FOUND' });
      }
    });

    it('work without generated code', async () => {
      const client = OrderDeskClient.of(cluster, 'by hand', { kind: 'Described' });
      assert.equal((await client.get()).customer, 'by hand');
      assert.equal((await client.place({ customer: 'Ann' })).note, 'd');
      await assert.rejects(client.cancel(), { reason: 'UNIMPLEMENTED', message: /does not implement Cancel/ });
    });

    it('can have methods whose names differ only in case', async () => {
      const twins = TwinsClient.of(cluster, 't');
      const reply = await twins.get({ hasOwnProperty2: 'a' });
      assert.deepEqual([reply.$typeName, reply.hasOwnProperty2, (await twins.get$2({})).$typeName], ['any', 'a', 'Promise']);
    });

    it('can have methods with any name', async () => {
      const names = OrderBook2BClient.of(cluster, 'n');
      assert.equal((await names.call$({})).toString$?.class, 'n');
      assert.equal((await names.identity$({})).$typeName, 'GrainClient');
      assert.equal((await names.kind$()).$typeName, 'KindNames');
      assert.equal((await names.cluster$()).class, 'grains');
      assert.equal((await names.constructor$({})).class, 'constructor');
      assert.equal((await names.onStarted$({})).class, 'started');
      assert.equal((await names.mayPassivate$({})).class, 'passivate');
      assert.equal((await names.then$({})).class, 'then');
      assert.equal((await names.delete()).$typeName, 'Counter');
      assert.equal((await names.snake_case()).$typeName, 'Counter');
    });
  });

  describe(`a client in a ${name} cluster`, () => {
    const { grain } = dialects[name];
    const answered = (answer: unknown) => {
      const call = async (identity: string, kind: string, message: GrainCall) => message.readReply(answer, { identity, kind });
      return OrderDeskClient.of({ dialect: dialects[name], call }, 'x', { kind: OrderDeskKind });
    };
    const hex = (text: string) => new Uint8Array(Buffer.from(text, 'hex'));

    it('reads an empty GrainResponse as null in C#, and as default values in Go', async () => {
      const client = answered(new EncodedMessage('cluster.GrainResponse', hex('')));
      assert.equal((await client.cancel()).$typeName, 'google.protobuf.Empty');
      assert.deepEqual(await client.clear(), name === 'csharp' ? null : create(GetRequestSchema));
    });

    it('rejects replies of another type and malformed replies', async () => {
      for (const [answer, text] of [
        [
          new EncodedMessage('shop.v1.GetRequest', hex('')),
          /OrderDesk\/x replied to Get with shop\.v1\.GetRequest instead of shop\.v1\.Order/,
        ],
        [new EncodedMessage('shop.v1.Order', hex('0aff')), /2 malformed bytes/],
        [new EncodedMessage('cluster.GrainErrorResponse', hex('0aff')), /GrainErrorResponse/],
        [{ some: 'object' }, /a system message/],
      ] as const) {
        await assert.rejects(answered(answer).get(), { code: 'WIRE_MALFORMED', message: text });
      }
    });

    it('never throws an error without a message', async () => {
      await assert.rejects(answered(new EncodedMessage(grain.errorTypeName, hex(''))).get(), {
        message: /OrderDesk\/x failed without a message/,
      });
    });
  });
}

describe('grain clients', () => {
  it('have no `then` method, so they are not mistaken for promises', () => {
    assert.equal(Reflect.has(OrderBook2BClient.prototype, 'then'), false);
    assert.ok(OrderBook2BClient.prototype instanceof GrainClient);
  });
});

describe('kinds', () => {
  it('name the method that a wrong name in `reentrant` probably means', () => {
    const create = () => ({ place: () => ({}), get: () => ({}), cancel() {}, clear() {} });
    // @ts-expect-error misspelled
    const define = () => defineGrain({ service: OrderDesk, reentrant: ['get', 'plac'], create });
    assert.throws(define, { code: 'CONFIG_INVALID', message: 'reentrant: shop.v1.OrderDesk has no method plac; did you mean place?' });
  });

  it('need a name only for the dialect of their cluster', () => {
    const kind = { names: { go: 'Order' }, create: () => ({ receive() {} }) };
    const clusterOf = (dialect: DialectName) =>
      new Cluster({ dialect, cluster: 'names', provider: fixed({ members: ['127.0.0.1:1'] }), kinds: [kind] });
    assert.equal(clusterOf('go').name, 'names');
    assert.throws(() => clusterOf('csharp'), { code: 'CONFIG_INVALID', message: /\{"go":"Order"\} has no name for the dialect csharp/ });
  });

  it('have the names that the generators of both languages use', () => {
    for (const [name, go] of [
      ['Hello', 'Hello'],
      ['Xylophone', 'Xylophone'],
      ['orderBook', 'OrderBook'],
      ['order_book', 'OrderBook'],
      ['Order_Book', 'Order_Book'],
      ['order_2b', 'Order_2B'],
      ['_order', 'XOrder'],
    ] as const) {
      assert.deepEqual(kindNamesOf({ typeName: `shop.${name}` }), { csharp: `shop.${name}`, go }, name);
    }
  });
});
