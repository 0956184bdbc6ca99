import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { ProtogateError } from '../../../src/common/errors.ts';
import { Translation } from '../../../src/gateway/federation/translation.ts';
import { EncodedMessage } from '../../../src/member/actor/index.ts';
import { classic, csharp, type Dialect, go } from '../../../src/member/dialects/index.ts';

const methods = [
  { name: 'Place', index: 0, input: 'shop.Order', output: 'shop.Receipt' },
  { name: 'Reset', index: 1, input: 'google.protobuf.Empty', output: 'google.protobuf.Empty' },
];
const data = Buffer.from([0x0a, 1, 0x61]);
const none = new Uint8Array(0);

function translation(callers: Dialect, home: Dialect, described = true): Translation {
  const problem = (typeName: string) => (/^shop\.|^google\.protobuf\.Empty$/.test(typeName) ? undefined : { message: `no ${typeName}` });
  return new Translation({
    ...{ kind: 'Order', callers, home, methods: () => (described ? methods : undefined) },
    ...{ problemAtHome: problem, problemForCaller: problem, canReadErrors: () => true },
    check: ({ data }) => {
      if (data.includes(0xff)) throw new ProtogateError('BAD_REQUEST', 'the body is not valid protobuf');
    },
  });
}

function call({ grain }: Dialect, methodIndex: number, typeName: string, argument: Uint8Array = data): EncodedMessage {
  return grain.encodeCall(methodIndex, typeName, argument);
}

describe('a call from Go to C#', () => {
  it('gets the type name that C# needs', () => {
    const { request } = translation(go, csharp).request(call(go, 0, ''));
    const { methodIndex, typeName, data: argument } = csharp.grain.readCall(request, undefined)!;
    assert.deepEqual([methodIndex, typeName, Buffer.from(argument)], [0, 'shop.Order', data]);
  });

  it('gets it also if the argument is empty', () => {
    const { request } = translation(go, csharp).request(call(go, 1, '', none));
    assert.equal(csharp.grain.readCall(request, undefined)?.typeName, 'google.protobuf.Empty');
  });

  it('is refused without a schema, and the error names the remedy', () => {
    assert.throws(() => translation(go, csharp, false).request(call(go, 0, '')), {
      code: 'BAD_REQUEST',
      message: /add the \.proto file to `schemas`/,
    });
  });
});

it('a type of an application is checked like any other, also if its name begins like that of a call', () => {
  const status = new EncodedMessage('cluster.GrainStatus', data);
  assert.throws(() => translation(go, go).request(status), /no cluster.GrainStatus/);
  assert.throws(() => translation(go, go).reply(status, undefined), /has replied, but no cluster.GrainStatus/);
});

describe('a message that Go cannot decode', () => {
  // Go would close the connection, and with it end the calls of others.
  const broken = new EncodedMessage('shop.Order', Buffer.from([0xff]));

  it('is refused as a request without a method', () => {
    assert.throws(() => translation(csharp, go).request(broken), { code: 'BAD_REQUEST', message: /not valid protobuf/ });
    assert.deepEqual(translation(go, csharp).request(broken).request, broken);
  });

  it('is refused as a reply', () => {
    assert.throws(() => translation(go, csharp).reply(broken, undefined), { code: 'GRAIN_FAILED', message: /not valid protobuf/ });
    assert.deepEqual(translation(csharp, go).reply(broken, undefined), broken);
  });

  it('is refused as a call or an error reply between two Go clusters', () => {
    const call = new EncodedMessage('cluster.GrainRequest', Buffer.from([0xff]));
    assert.throws(() => translation(go, go).request(call), { code: 'BAD_REQUEST' });
    const error = new EncodedMessage(go.grain.errorTypeName, Buffer.from([0xff]));
    assert.throws(() => translation(go, go).reply(error, undefined), { code: 'WIRE_MALFORMED' });
  });
});

describe('a call from C# to Go', () => {
  it('is forwarded unchanged, with or without a schema', () => {
    const original = call(csharp, 0, 'shop.Order');
    assert.deepEqual(translation(csharp, go).request(original).request, original);
    assert.deepEqual(translation(csharp, go, false).request(original).request, original);
  });

  it('is refused if its argument has the wrong type, because Go does not check it', () => {
    const wrong = call(csharp, 0, 'shop.Refund');
    assert.throws(() => translation(csharp, go).request(wrong), {
      code: 'BAD_REQUEST',
      message: 'Order.Place takes shop.Order, not shop.Refund',
    });
  });

  it('is refused if it cannot be read', () => {
    const broken = new EncodedMessage('cluster.GrainRequest', Buffer.from([0x12, 0x7f]));
    assert.throws(() => translation(csharp, go).request(broken), { code: 'BAD_REQUEST' });
  });
});

describe('a message that is not a call', () => {
  for (const [callers, home] of [
    [go, csharp],
    [csharp, go],
  ] as const)
    it(`from ${callers.name} to ${home.name} is forwarded unchanged`, () => {
      const message = new EncodedMessage('shop.Order', data);
      assert.deepEqual(translation(callers, home).request(message).request, message);
      assert.deepEqual(translation(callers, home).reply(message, undefined), message);
    });

  it('is refused if the receiver does not know its type, because this can end a Go process', () => {
    const foreign = new EncodedMessage('billing.Invoice', data);
    const { request, reply } = {
      request: () => translation(csharp, go).request(foreign),
      reply: () => translation(go, csharp).reply(foreign, undefined),
    };
    assert.throws(request, { code: 'BAD_REQUEST', message: /^no billing\.Invoice/ });
    assert.throws(reply, { code: 'GRAIN_FAILED', message: /^Order has replied, but no billing\.Invoice/ });
  });

  it('does not keep the received frame in memory', () => {
    const frame = Buffer.alloc(1_000_000);
    const { request } = translation(csharp, go).request(new EncodedMessage('shop.Order', frame.subarray(0, 10)));
    assert.notEqual(request.data.buffer, frame.buffer);
  });
});

describe('a .NET record without a protobuf schema', () => {
  const record = new EncodedMessage('Shop.Receipt, Shop, Version=1.0.0.0, Culture=neutral, PublicKeyToken=null', Buffer.from('{}'), 1);
  const message = /Shop\.Receipt, Shop is a \.NET record without a protobuf schema.*: define the type in a \.proto file$/;

  it('is refused as a reply or as a message, because only C# members of the same cluster can read it', () => {
    for (const callers of [go, csharp]) {
      assert.throws(() => translation(callers, csharp).reply(record, methods[0]), { code: 'GRAIN_FAILED', message });
    }
    for (const home of [go, csharp]) {
      assert.throws(() => translation(csharp, home).request(record), { code: 'BAD_REQUEST', message });
    }
  });
});

describe('a reply', () => {
  it('is unwrapped for Go, because Go reads only the message itself', () => {
    // GrainResponse{ message_data = 1, message_type_name = 2 }
    const wrapped = Buffer.concat([Buffer.from([0x0a, data.length]), data, Buffer.from([0x12, 12]), Buffer.from('shop.Receipt')]);
    const reply = translation(go, csharp).reply(new EncodedMessage('cluster.GrainResponse', wrapped), methods[0]);
    assert.deepEqual([reply.typeName, Buffer.from(reply.data)], ['shop.Receipt', data]);
  });

  it('without a result becomes the empty output for Go', () => {
    const reply = translation(go, csharp).reply(new EncodedMessage('cluster.GrainResponse', none), methods[1]);
    assert.deepEqual([reply.typeName, reply.data.length], ['google.protobuf.Empty', 0]);
  });

  it('of an old Go grain gets the output type for all callers, also if it is empty', () => {
    for (const callers of [csharp, go, classic]) {
      for (const [envelope, output] of [
        [Buffer.from([0x0a, data.length, ...data]), data],
        [none, none],
      ] as const) {
        const reply = translation(callers, go).reply(new EncodedMessage('cluster.GrainResponse', envelope), methods[0]);
        assert.deepEqual([reply.typeName, [...reply.data]], ['shop.Receipt', [...output]]);
      }
    }
  });

  it('of an old Go grain needs a schema, except for Go callers', () => {
    const reply = new EncodedMessage('cluster.GrainResponse', Buffer.from([0x0a, data.length, ...data]));
    assert.throws(() => translation(csharp, go, false).reply(reply, undefined), { code: 'GRAIN_FAILED', message: /add the \.proto file/ });
    assert.deepEqual(translation(go, go, false).reply(reply, undefined), reply);
  });

  it('stays as it is between clusters of the same language', () => {
    const reply = new EncodedMessage(csharp.grain.errorTypeName, data);
    assert.deepEqual(translation(csharp, csharp).reply(reply, undefined), reply);
  });
});

describe('an error', () => {
  const error = { reason: 'OUT_OF_STOCK', message: 'no books', metadata: { isbn: '42' } };

  it('of a Go actor has its reason as the code in C#', () => {
    const reply = translation(csharp, go).reply(go.grain.errorReply(error), undefined);
    assert.deepEqual(csharp.grain.readReply(reply.typeName, reply.data), { error: { ...error, metadata: {} } });
  });

  it('of a C# actor without a code has the reason UNKNOWN in Go', () => {
    const reply = translation(go, csharp).reply(csharp.grain.errorReply({ ...error, reason: '' }), undefined);
    assert.deepEqual(go.grain.readReply(reply.typeName, reply.data), { error: { reason: 'UNKNOWN', message: 'no books', metadata: {} } });
  });

  it('of the gateway has its code in all fields that the caller can read', () => {
    const shed = new ProtogateError('SHED', 'try again later');
    const message = 'SHED: try again later';
    const inGo = translation(go, csharp).error(shed);
    assert.deepEqual(go.grain.readReply(inGo!.typeName, inGo!.data), {
      error: { reason: 'SHED', message, metadata: { retryable: 'true' } },
    });
    const inCsharp = translation(csharp, go).error(shed);
    assert.deepEqual(csharp.grain.readReply(inCsharp!.typeName, inCsharp!.data), { error: { reason: 'SHED', message, metadata: {} } });
  });
});

it('a Go caller gets no reply of another type than the output, because old clients would not notice it', () => {
  const reply = () => translation(go, csharp).reply(new EncodedMessage('shop.Other', data), methods[0]);
  assert.throws(reply, { code: 'GRAIN_FAILED', message: /replied with shop\.Other instead of/ });
});
