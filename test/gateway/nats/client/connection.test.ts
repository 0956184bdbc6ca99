import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { type AddressInfo, createConnection, createServer, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { type NatsConnection as Client, connect, nkeys } from 'nats';
import { PublishWindow } from '../../../../src/gateway/hosting/publish-window.ts';
import { NatsConnection, type NatsConnectionOptions } from '../../../../src/gateway/nats/client/connection.ts';
import { parseServers } from '../../../../src/gateway/nats/client/dial-options.ts';
import { kindEndpoints } from '../../../../src/gateway/nats-api/endpoints.ts';
import { MicroService } from '../../../../src/gateway/nats-api/service.ts';
import { eventually } from '../../../../src/kit/testkit/eventually.ts';
import { NatsServer } from '../../../../src/kit/testkit/nats-server.ts';
import { countsOf, type Echo, EchoClient, grainBridge, recordingLogger } from '../../nats-api/echo-client.ts';

const FAST = { maxBackoffMs: 200 };

async function withConnection(
  options: Omit<NatsConnectionOptions, 'name' | 'logger'>,
  use: (connection: NatsConnection, logger: ReturnType<typeof recordingLogger>) => Promise<void>,
): Promise<void> {
  const logger = recordingLogger();
  const connection = new NatsConnection({ ...FAST, ...options, name: 'test', logger });
  try {
    await use(connection, logger);
  } finally {
    await connection.close();
  }
}

describe('the connection to NATS', () => {
  it('reconnects after kill -9 of the server, counts the replies that it could not send as dropped, and sends later replies', async () => {
    const server = await NatsServer.start();
    const clusters = new EchoClient();
    const clients: Client[] = [];
    try {
      await withConnection({ url: server.url }, async (connection, logger) => {
        const changes: boolean[] = [];
        connection.onChange((connected) => changes.push(connected));
        await connection.ready();
        const bridge = grainBridge({ connection, clusters, logger });
        bridge.start();
        await connection.flush();
        assert.deepEqual(bridge.status(), { ready: true, detail: `connected to ${server.url.slice('nats://'.length)}` });

        for (let round = 1; round <= 2; round++) {
          const client = await connect({ servers: server.url, reconnectTimeWait: 50, maxReconnectAttempts: -1 });
          clients.push(client);
          const hold = async (reply: string, count: number): Promise<string[]> => {
            const texts: string[] = [];
            client.subscribe(reply, { callback: (_, message) => void texts.push(message.json<Echo>().text) });
            for (let i = 0; i < count; i++) client.publish('grain.K.i.Hold', reply, { reply });
            await eventually(() => assert.equal(countsOf(bridge).inFlight, count));
            return texts;
          };
          await hold('due.while.down', 20);
          await server.kill();
          await eventually(() => assert.equal(bridge.status().ready, false));
          assert.match(bridge.status().detail, /^not connected to 127/);
          clusters.release();
          await eventually(() => assert.equal(countsOf(bridge).inFlight, 0));
          assert.equal(countsOf(bridge).droppedReplies, 20 * round);
          await server.restart();
          await eventually(() => assert.equal(bridge.status().ready, true));
          await eventually(async () => assert.equal((await client.request('grain.K.i.Echo', 'again')).json<Echo>().text, 'again'));

          const late = await hold('due.when.back', 5);
          await server.kill();
          await eventually(() => assert.equal(bridge.status().ready, false));
          await server.restart();
          await eventually(() => assert.equal(bridge.status().ready, true));
          // The client has to reconnect too.
          await eventually(() => client.flush());
          clusters.release();
          await eventually(() => assert.equal(late.length, 5));
          assert.equal(countsOf(bridge).droppedReplies, 20 * round);
        }
        assert.deepEqual(changes, [true, false, true, false, true, false, true, false, true]);
        assert.equal(connection.reconnects, 4);
        assert.equal(logger.lines.filter(({ level }) => level === 'error').length, 0);
        assert.ok(logger.lines.filter(({ level }) => level === 'warn').length < 10, 'throttled');
        await bridge.drain();
      });
    } finally {
      await Promise.all(clients.map((client) => client.close()));
      await server.stop();
    }
  });

  it('is not ready while the server is frozen', async () => {
    const server = await NatsServer.start();
    try {
      await withConnection({ url: server.url }, async (connection, logger) => {
        await connection.ready();
        server.pause();
        try {
          // Later the client library closes the connection, and the text in `detail` changes.
          await eventually(() => /^127.* does not reply/.test(connection.status().detail), { timeoutMs: 30_000 });
          assert.equal(connection.status().ready, false);
        } finally {
          server.resume();
        }
        assert.ok(logger.lines.some(({ message }) => message.includes('does not reply')));
        await eventually(() => connection.status().ready, { timeoutMs: 30_000 });
      });
    } finally {
      await server.stop();
    }
  });

  it('drops messages while too many bytes wait for a server that reads too slowly', async () => {
    const server = await NatsServer.start();
    try {
      await withConnection({ url: server.url }, async (connection) => {
        await connection.ready();
        server.pause();
        const results = Array.from({ length: 200 }, () => connection.publish('x', Buffer.alloc(1_000_000)));
        server.resume();
        assert.equal(results[100], 'sent');
        assert.equal(results[199], 'dropped');
        await connection.flush();
        assert.equal(connection.publish('x', Buffer.alloc(1)), 'sent');
      });
    } finally {
      await server.stop();
    }
  });

  it('connects again if only its connection is dead', async (t) => {
    const server = await NatsServer.start();
    const links: Socket[] = [];
    const proxy = createServer((incoming) => {
      const outgoing = createConnection(Number(new URL(server.url).port), '127.0.0.1');
      links.push(
        incoming.on('error', () => {}),
        outgoing.on('error', () => {}),
      );
      incoming.pipe(outgoing).pipe(incoming);
    }).listen(0, '127.0.0.1');
    t.after(async () => {
      proxy.close();
      for (const link of links) link.destroy();
      await server.stop();
    });
    await once(proxy, 'listening');
    await withConnection({ url: `nats://127.0.0.1:${(proxy.address() as AddressInfo).port}` }, async (connection) => {
      const received: string[] = [];
      connection.subscribe('x', (message) => void received.push(message.string()));
      await connection.ready();
      const dead = connection.client;
      // The connection stays open, but nothing passes through it.
      for (const link of links) link.unpipe().pause();
      const window = new PublishWindow({ maxBytes: 1, setting: 'maxOutbox' });
      const lost = assert.rejects(window.confirm(dead!, 1));
      const unsubscribed = connection.subscribe('y', () => {})();
      // The client library itself needs 20 s or more to detect this.
      await eventually(() => assert.notEqual(connection.client, dead), { timeoutMs: 15_000 });
      await connection.flush();
      connection.publish('x', Buffer.from('again'));
      await eventually(() => assert.deepEqual(received, ['again']));
      // What still waits for the dead connection ends with it.
      assert.throws(() => window.makeRoom(1), { code: 'SHED' });
      for (const link of links) link.destroy();
      await Promise.all([lost, unsubscribed]);
      window.makeRoom(1);
    });
  });

  it('waits for the first server, and can be closed while it waits', async () => {
    const server = await NatsServer.start();
    await server.kill();
    try {
      await withConnection({ url: server.url }, async (connection, logger) => {
        await assert.rejects(connection.ready(AbortSignal.timeout(500)), { name: 'TimeoutError' });
        assert.equal(connection.publish('x', new Uint8Array()), 'dropped');
        const got: string[] = [];
        connection.subscribe('early', ({ subject }) => void got.push(subject));
        await server.restart();
        await connection.ready();
        await connection.flush();
        const client = await connect({ servers: server.url });
        client.publish('early');
        await eventually(() => assert.deepEqual(got, ['early']));
        await client.close();
        assert.equal(logger.lines.filter(({ message }) => message.startsWith('cannot connect')).length, 1, 'throttled');
      });
      await server.kill();
      await withConnection({ url: server.url, maxBackoffMs: 60_000 }, async (connection) => {
        const waiting = assert.rejects(connection.ready(), /closed/);
        await connection.close();
        await waiting;
      });
    } finally {
      await server.stop();
    }
  });

  it('retries when a server hangs, disconnects or sends invalid data', async () => {
    const sockets = new Set<Socket>();
    const faults: ((socket: Socket) => void)[] = [
      (socket) => socket.resetAndDestroy(),
      (socket) => socket.end('HTTP/1.1 400 Bad Request\r\n\r\n'),
      (socket) => socket.end('INFO {"broken\r\n'),
      (socket) => socket.write('INFO {}\r\n', () => socket.resetAndDestroy()),
      (socket) => socket.end(`INFO {"server_id":"x","version":"2.9.10","proto":1,"max_payload":1048576}\r\n-ERR 'no'\r\nPONG\r\n`),
      () => {},
    ];
    let dials = 0;
    const trap: Server = createServer((socket) => {
      sockets.add(socket.on('error', () => {}));
      (faults[dials++ % faults.length] as (socket: Socket) => void)(socket);
    });
    await new Promise<void>((resolve) => trap.listen(0, '127.0.0.1', resolve));
    const { port } = trap.address() as { port: number };
    try {
      await withConnection({ url: `127.0.0.1:${port}`, maxBackoffMs: 20 }, async () => {
        // The server that hangs is only detected after the dial timeout of 5 s.
        await eventually(() => dials > faults.length, { timeoutMs: 40_000 });
      });
    } finally {
      for (const socket of sockets) socket.destroy();
      trap.close();
    }
  });

  it('reports a subscription that the server refuses', async () => {
    const folder = await mkdtemp(join(tmpdir(), 'protogate-nats-conf-'));
    const file = join(folder, 'nats.conf');
    await writeFile(
      file,
      'authorization { users = [ { user: u, password: p, permissions: { subscribe: { deny: "grain.>" }, publish: { deny: "no" } } } ] }',
    );
    const server = await NatsServer.start({ flags: ['-c', file] });
    try {
      await withConnection({ url: server.url, credentials: { user: 'u', password: 'p' } }, async (connection, logger) => {
        await connection.ready();
        const bridge = grainBridge({ connection, clusters: new EchoClient(), logger });
        bridge.start();
        await eventually(() => assert.match(bridge.status().detail, /refuses the subscription to grain\.>/));
        assert.equal(bridge.status().ready, false);
        assert.equal(connection.publish('no', new Uint8Array()), 'sent');
        await eventually(() => logger.lines.some(({ message }) => message === 'NATS reports PERMISSIONS_VIOLATION'));
        assert.ok(connection.connected);
      });
    } finally {
      await server.stop();
      await rm(folder, { recursive: true });
    }
  });

  it('continues to receive messages after a handler has thrown', async () => {
    const server = await NatsServer.start();
    try {
      await withConnection({ url: server.url }, async (connection, logger) => {
        await connection.ready();
        let calls = 0;
        connection.subscribe('s', () => {
          if (++calls < 3) throw new Error('of the handler');
        });
        for (let i = 0; i < 3; i++) connection.publish('s', new Uint8Array());
        await eventually(() => assert.equal(calls, 3));
        assert.equal(logger.lines.filter(({ level }) => level === 'error').length, 1);
        assert.equal(connection.publish('s', new Uint8Array(2 * 1024 * 1024)), 'too-large');
      });
    } finally {
      await server.stop();
    }
  });

  it('does not buffer messages without a connection', async () => {
    const server = await NatsServer.start();
    await server.kill();
    try {
      await withConnection({ url: server.url, maxBackoffMs: 1 }, async (connection) => {
        const data = new Uint8Array(100_000);
        const before = process.memoryUsage().arrayBuffers;
        for (let i = 0; i < 5000; i++) connection.publish('x', data);
        assert.equal(connection.dropped, 5000);
        assert.ok(process.memoryUsage().arrayBuffers - before < 10_000_000);
      });
    } finally {
      await server.stop();
    }
  });
});

describe('authentication with NATS', () => {
  let folder: string;
  before(async () => {
    folder = await mkdtemp(join(tmpdir(), 'protogate-nats-auth-'));
  });
  after(() => rm(folder, { recursive: true }));

  async function accepts(
    flags: readonly string[],
    right: Partial<NatsConnectionOptions>,
    wrong: Partial<NatsConnectionOptions>,
  ): Promise<void> {
    const server = await NatsServer.start({ flags });
    const url = (given: Partial<NatsConnectionOptions>): string =>
      given.url?.toString().replace('HOST', new URL(server.url).host) ?? server.url;
    try {
      await withConnection({ ...right, url: url(right) }, (connection) => connection.ready(AbortSignal.timeout(15_000)));
      await withConnection({ ...wrong, url: url(wrong) }, async (connection, logger) => {
        await eventually(() => logger.lines.some(({ message }) => message.startsWith('cannot connect')));
        assert.equal(connection.connected, false);
        assert.doesNotMatch(JSON.stringify(logger.lines), /s3cret/);
      });
    } finally {
      await server.stop();
    }
  }

  it('works with user and password, also in the url', async () => {
    await accepts(['--user', 'u', '--pass', 's3cret'], { credentials: { user: 'u', password: 's3cret' } }, {});
    await accepts(['--user', 'u', '--pass', 's3cret@'], { url: 'nats://u:s3cret%40@HOST' }, { url: 'nats://u:s3cretX@HOST' });
  });

  it('works with a token, also in the url', async () => {
    await accepts(['--auth', 's3cret'], { credentials: { token: 's3cret' } }, { credentials: { token: 's3cretX' } });
    await accepts(['--auth', 's3cret'], { url: 's3cret@HOST' }, { url: 'HOST' });
  });

  it('works with an NKey', async () => {
    const pair = nkeys.createUser();
    const file = join(folder, 'nkey.conf');
    await writeFile(file, `authorization { users = [ { nkey: ${pair.getPublicKey()} } ] }`);
    const seed = (of: typeof pair): string => new TextDecoder().decode(of.getSeed());
    await accepts(['-c', file], { credentials: { nkey: seed(pair) } }, { credentials: { nkey: seed(nkeys.createUser()) } });
    const [right, wrong] = [join(folder, 'right.nk'), join(folder, 'wrong.nk')];
    await writeFile(right, `${seed(pair)}\n`);
    await writeFile(wrong, seed(nkeys.createUser()));
    await accepts(['-c', file], { credentials: { file: right } }, { credentials: { file: wrong } });
  });

  it('needs only the permissions listed in docs/nats-operating.md', async () => {
    const file = join(folder, 'least.conf');
    const permissions = '{ subscribe: ["grain.>", "$SRV.>", "_INBOX.>"], publish: ["$SRV.PING.protogate"], allow_responses: true }';
    await writeFile(
      file,
      `authorization { users = [ { user: gateway, password: p, permissions: ${permissions} }, { user: caller, password: p } ] }`,
    );
    const server = await NatsServer.start({ flags: ['-c', file] });
    try {
      await withConnection({ url: server.url, credentials: { user: 'gateway', password: 'p' } }, async (connection, logger) => {
        await connection.ready();
        const bridge = grainBridge({ connection, clusters: new EchoClient(), logger });
        bridge.start();
        const service = new MicroService({
          connection,
          id: 'one',
          version: '1.2.3',
          endpoints: () => kindEndpoints([], bridge.calls, 'grain', 'protogate'),
        });
        await connection.flush();
        const client = await connect({ servers: server.url, user: 'caller', pass: 'p' });
        for (let i = 0; i < 3; i++) assert.equal((await client.request('grain.K.i.Echo', `${i}`)).json<Echo>().text, `${i}`);
        assert.equal((await client.request('$SRV.PING')).json<{ name: string }>().name, 'protogate');
        assert.equal(bridge.status().ready, true, bridge.status().detail);
        await client.close();
        await service.stop();
      });
    } finally {
      await server.stop();
    }
  });

  it('works with a credentials file that contains a JWT, and reads the file again for every attempt', async () => {
    const [operator, account, user] = [nkeys.createOperator(), nkeys.createAccount(), nkeys.createUser()];
    const jwt = (issuer: typeof operator, subject: typeof operator, nats: object, expires?: number): string => {
      const part = (value: object | Uint8Array): string =>
        Buffer.from(value instanceof Uint8Array ? value : JSON.stringify(value)).toString('base64url');
      const claims = {
        jti: 'x',
        iat: 1700000000,
        iss: issuer.getPublicKey(),
        name: 'n',
        sub: subject.getPublicKey(),
        nats: { ...nats, version: 2 },
        ...(expires !== undefined && { exp: expires }),
      };
      const signed = `${part({ typ: 'JWT', alg: 'ed25519-nkey' })}.${part(claims)}`;
      return `${signed}.${part(issuer.sign(Buffer.from(signed)))}`;
    };
    const limits = { subs: -1, data: -1, payload: -1 };
    const accountLimits = { ...limits, imports: -1, exports: -1, wildcards: true, conn: -1, leaf: -1 };
    await writeFile(join(folder, 'operator.jwt'), jwt(operator, operator, { type: 'operator' }));
    const accountJwt = jwt(operator, account, { type: 'account', limits: accountLimits, default_permissions: { pub: {}, sub: {} } });
    const conf = `operator: "${join(folder, 'operator.jwt')}"\nresolver: MEMORY\nresolver_preload: { ${account.getPublicKey()}: "${accountJwt}" }`;
    await writeFile(join(folder, 'jwt.conf'), conf);
    const file = join(folder, 'user.creds');
    const server = await NatsServer.start({ flags: ['-c', join(folder, 'jwt.conf')] });
    try {
      await withConnection({ url: server.url, credentials: { file } }, async (connection, logger) => {
        await eventually(() => logger.lines.some(({ message }) => message.includes('ENOENT')));
        const seed = new TextDecoder().decode(user.getSeed());
        const writeCredentials = (expires?: number): Promise<void> => {
          const userJwt = jwt(account, user, { type: 'user', pub: {}, sub: {}, ...limits }, expires);
          return writeFile(
            file,
            `-----BEGIN NATS USER JWT-----\n${userJwt}\n------END NATS USER JWT------\n\n-----BEGIN USER NKEY SEED-----\n${seed}\n------END USER NKEY SEED------\n`,
          );
        };
        // Long enough to connect on a busy machine.
        await writeCredentials(Math.floor(Date.now() / 1000) + 8);
        await connection.ready(AbortSignal.timeout(60_000));
        await writeCredentials();
        await eventually(() => connection.reconnects === 1 && connection.connected, { timeoutMs: 60_000 });
      });
    } finally {
      await server.stop();
    }
  });

  const openssl = spawnSync('openssl', ['version']).status === 0;
  /** Creates a self-signed certificate. */
  function certificate(name: string, ...hosts: readonly string[]): { cert: string; key: string } {
    const [key, cert] = [join(folder, `${name}-key.pem`), join(folder, `${name}.pem`)];
    const made = [
      'req',
      '-x509',
      '-newkey',
      'ec',
      '-pkeyopt',
      'ec_paramgen_curve:P-256',
      '-nodes',
      '-days',
      '2',
      '-keyout',
      key,
      '-out',
      cert,
    ];
    const subject = ['-subj', '/CN=protogate', '-addext', `subjectAltName=${hosts.join(',')}`];
    assert.equal(spawnSync('openssl', [...made, ...subject]).status, 0);
    return { cert, key };
  }

  it('works with a client certificate over TLS, and rejects a server with an unknown certificate', {
    skip: openssl ? false : 'needs openssl',
  }, async () => {
    const { cert, key } = certificate('cert', 'IP:127.0.0.1');
    const flags = ['--tls', '--tlscert', cert, '--tlskey', key, '--tlscacert', cert, '--tlsverify'];
    await accepts(flags, { tls: { ca: cert, cert, key } }, { tls: { ca: cert } });
    await accepts(flags, { tls: { ca: cert, cert, key }, url: 'tls://HOST' }, { tls: { cert, key } });
    const [ca, ownKey] = [await readFile(cert), await readFile(key)];
    let attempts = 0;
    await accepts(flags, { tls: () => (attempts++ === 0 ? { ca } : { ca, cert: ca, key: ownKey }) }, { tls: () => ({ ca }) });
  });

  it('rejects a server without TLS, and a certificate for another host', { skip: openssl ? false : 'needs openssl' }, async () => {
    const { cert, key } = certificate('elsewhere', 'DNS:elsewhere.example');
    const dialling = async (flags: readonly string[], given: Partial<NatsConnectionOptions>, refusal: RegExp): Promise<void> => {
      const server = await NatsServer.start({ flags });
      try {
        await withConnection({ url: server.url, ...given }, async (connection, logger) => {
          await eventually(() =>
            assert.ok(
              logger.lines.some(({ message }) => refusal.test(message)),
              JSON.stringify(logger.lines),
            ),
          );
          assert.equal(connection.connected, false);
        });
      } finally {
        await server.stop();
      }
    };
    await dialling([], { tls: { ca: cert } }, /does not support TLS|tls/i);
    await dialling(['--tls', '--tlscert', cert, '--tlskey', key], { tls: { ca: cert } }, /altnames/);
  });

  it('parses the url formats of NATS', () => {
    assert.deepEqual(parseServers('nats://a:1, b:2,tls://[::1]:3'), { addresses: ['a:1', 'b:2', '[::1]:3'], tls: true });
    assert.deepEqual(parseServers('nats://u:p%40@h'), { addresses: ['h'], tls: false, credentials: { user: 'u', password: 'p@' } });
    assert.deepEqual(parseServers('t@h:1'), { addresses: ['h:1'], tls: false, credentials: { token: 't' } });
    for (const url of ['', 'nats://', 'a,,b', 'nats://u:s3cret@h:port', 'nats://u:s3cret%@h', 'ws://h']) {
      assert.throws(
        () => parseServers(url),
        (error: Error & { code: string }) => error.code === 'CONFIG_INVALID' && !error.message.includes('s3cret'),
      );
    }
  });
});
