import { z } from 'zod';
import { toError } from '../../common/errors.ts';
import { readToken, type Secret } from '../../common/secret.ts';
import { type Dialect, dialects, isClusterDialect, lookupsOf } from '../../member/dialects/index.ts';
import { readConsulUrl } from '../../member/providers/consul/http.ts';
import { clusterNameProblem } from '../../member/providers/kubernetes/labels.ts';
import { headerEntryProblem } from '../api/actor-headers.ts';
import { readServers } from '../nats/index.ts';
import { SubjectPattern } from '../nats/subject-pattern.ts';
import { count, duration, fileOrFolder, flag, hostPort, nodeAddress, path, secret, secretText, size, text } from './values.ts';

// The schema of the configuration. Each section checks its own keys here. check.ts finds conflicts between sections.
// `describe` texts appear in editors, in error messages and in the table of docs/CONFIGURATION.md.

/** Text that `parse` accepts. @param parse throws an error that describes the problem */
function parsableText(parse: (value: string) => unknown) {
  return text().check(({ value, issues }) => {
    try {
      parse(value);
    } catch (thrown) {
      issues.push({ code: 'custom', message: toError(thrown).message, input: value });
    }
  });
}

const clientTls = z
  .strictObject({
    ca: path().describe('CA certificates that verify the server (PEM file); default: the root certificates of Node.js').exactOptional(),
    cert: path().describe('Client certificate (PEM file)').exactOptional(),
    key: secret(path()).describe('Private key of the client certificate (PEM file)').exactOptional(),
  })
  .refine((tls) => (tls.cert === undefined) === (tls.key === undefined), { error: 'cert and key must be set together', path: ['key'] });

const consulProvider = z.strictObject({
  url: secretText(readConsulUrl).describe('URL of the Consul agent on this machine').prefault('http://127.0.0.1:8500'),
  token: secretText(readToken).describe('ACL token').exactOptional(),
  tls: clientTls.describe('TLS to the Consul agent; requires an https url').exactOptional(),
});

const kubernetesProvider = z.strictObject({
  pod: text().describe('Name of this pod, for a member; default: the variable POD_NAME, else the host name').exactOptional(),
  namespace: text()
    .regex(/^[a-z0-9]([a-z0-9-]*[a-z0-9])?$/, { error: 'must contain only lowercase letters, digits and -' })
    .describe('Namespace of the members; only a client can run in a different one; default: the namespace of this pod')
    .exactOptional(),
  serviceAccount: fileOrFolder()
    .describe('Folder with the files token, ca.crt and namespace; default: the folder that Kubernetes mounts')
    .exactOptional(),
});

const staticProvider = z.strictObject({
  members: z
    .array(z.union([nodeAddress(), z.strictObject({ address: nodeAddress(), kinds: z.array(text()).prefault([]) })]))
    .min(1, { error: 'is empty' })
    .describe('The other members: host:port, or { address, kinds }'),
});

type Provider =
  | { consul: z.output<typeof consulProvider> }
  | { kubernetes: z.output<typeof kubernetesProvider> }
  | { static: z.output<typeof staticProvider> };

const provider = z
  .strictObject({
    consul: consulProvider.describe('Find members through Consul').exactOptional(),
    kubernetes: kubernetesProvider.describe('Find members by the labels of their pods').exactOptional(),
    static: staticProvider.describe('Find members in a fixed list').exactOptional(),
  })
  .transform((choice, context): Provider => {
    if (Object.keys(choice).length === 1) return choice as Provider;
    context.issues.push({ code: 'custom', message: 'must have one of consul, kubernetes and static', input: choice });
    return z.NEVER;
  });

function memberStrategy() {
  return z.enum(['round-robin', 'local-affinity']);
}

const kind = z.strictObject({
  kind: text().describe('Name of the kind, as its members have it'),
  service: z
    .union([text(), z.literal(false)], { error: 'must be the name of a service, or false' })
    .describe('Service that describes the kind; false = the kind has no generated code; default: the service with the name of the kind')
    .exactOptional(),
  replies: replyForm().describe('Replies of this kind to Go callers, if the gateway hosts it; default: wire.replies').exactOptional(),
  memberStrategy: memberStrategy().describe('Placement of this kind; default: memberStrategy of the membership').exactOptional(),
});

const membership = z
  .strictObject({
    name: z
      .string()
      .regex(/^[A-Za-z0-9_-]+$/, { error: 'must contain only letters, digits, - and _' })
      .describe('Name in logs, headers and metrics'),
    dialect: z
      .enum(['csharp', 'go', 'classic'])
      .describe('Protocol of the other members: csharp (1.x), go (2022 and later) or classic (Kotlin)'),
    cluster: text().describe('Name of the Proto.Actor cluster; also the name of its Consul service, or the value of its Kubernetes label'),
    listen: hostPort().describe('Address to listen on for other members; port 0 = any free port'),
    advertise: hostPort().describe('Address that other members connect to; port 0 = the port of listen; default: listen').exactOptional(),
    provider: provider.describe('How to find the other members: consul, kubernetes or static'),
    role: z
      .enum(['member', 'client'])
      .describe(
        'member: in the member list, can host actors; client: only calls actors, and no member waits for it; default: member if this gateway hosts kinds here, else client',
      )
      .exactOptional(),
    lookup: z
      .enum(['partition-activator', 'partition-identity', 'storage', 'disthash', 'partition', 'spawn'])
      .describe(
        'Identity lookup: partition-activator, partition-identity, storage (clients only), disthash or partition (Go), or spawn (Kotlin); default: the lookup that the other members use',
      )
      .exactOptional(),
    memberStrategy: memberStrategy()
      .describe('Placement with lookup partition-identity: round-robin (default) or local-affinity')
      .exactOptional(),
    hostTopics: flag()
      .describe(
        'true = host a share of the topics, as a member; false = never; default: only until the gateway has seen another member that hosts them',
      )
      .exactOptional(),
    kinds: z.array(kind).describe('Kinds of this cluster for which the gateway needs more than their name').exactOptional(),
    tls: z
      .strictObject({
        cert: path().describe('Certificate of this member (PEM file)'),
        key: secret(path()).describe('Private key of the certificate (PEM file)'),
        ca: path()
          .describe('CA certificates that verify other members (PEM file); default: the root certificates of Node.js')
          .exactOptional(),
        client: flag().describe('Use TLS for outgoing connections too').prefault(true),
        requireClientCert: flag().describe('Require client certificates signed by ca').prefault(false),
      })
      .refine((tls) => !tls.requireClientCert || tls.ca !== undefined, { error: 'is required by requireClientCert', path: ['ca'] })
      .describe('TLS between members; default: plain text')
      .exactOptional(),
    wire: z
      .strictObject({
        form: z
          .enum(['auto', 'S', 'P'])
          .describe('Wire format of Go members: S (builds since 2025-08), P (older builds) or auto (detected per member)')
          .prefault('auto'),
        types: z
          .array(text())
          .describe(
            'Additional Protobuf types that the programs of the Go members or Kotlin nodes contain; in Go, a type allows its whole file',
          )
          .prefault([]),
        replies: replyForm()
          .describe(
            'Replies to Go callers: envelope (clients generated before 2023-12-20), plain (later ones) or auto (detected per caller)',
          )
          .prefault('auto'),
      })
      .describe('Messages to other members')
      .prefault({}),
    memberTtl: duration(2000).describe('TTL of the Consul health check, renewed every second; default: 10s').exactOptional(),
  })
  .check(({ value, issues }) => {
    const report = (keys: (string | number)[], message: string) => issues.push({ code: 'custom', path: keys, message, input: value });
    const dialect: Dialect = dialects[value.dialect];
    const lookups = lookupsOf(dialect);
    if (value.lookup !== undefined && !lookups.includes(value.lookup)) {
      report(['lookup'], `dialect ${value.dialect} does not support ${value.lookup}: use ${lookups.join(' or ')}`);
    }
    const strategies = [
      [['memberStrategy'], value] as const,
      ...(value.kinds ?? []).map((entry, index) => [['kinds', index, 'memberStrategy'], entry] as const),
    ];
    for (const [keys, section] of strategies)
      if (section.memberStrategy !== undefined && (value.lookup ?? dialect.defaultLookup) !== 'partition-identity')
        report([...keys], 'requires lookup partition-identity: other lookups place activations by hash');
    const { host } = value.advertise ?? value.listen;
    const hostProblem = dialect.hostProblem?.(host);
    if (hostProblem !== undefined) {
      report([value.advertise === undefined ? 'listen' : 'advertise'], `${host} cannot be used with Kotlin nodes: ${hostProblem}`);
    }
    if (value.role !== undefined && !isClusterDialect(dialect)) {
      report(['role'], 'is not supported with dialect classic: Kotlin nodes have no member list');
    }
    if (value.role === 'member' && value.lookup === 'storage') {
      report(['role'], 'must be client with lookup storage: clusters that store identities accept only clients');
    }
    if (value.hostTopics !== undefined && !isClusterDialect(dialect)) {
      report(['hostTopics'], 'is not supported with dialect classic: Kotlin nodes have no topics');
    }
    if (value.hostTopics === true && (value.role === 'client' || value.lookup === 'storage')) {
      report(['hostTopics'], 'must not be true, because this gateway is only a client there');
    }
    if (value.memberTtl !== undefined && !isClusterDialect(dialect)) {
      report(['memberTtl'], 'is not supported with dialect classic: this gateway is not registered there');
    }
    if ('kubernetes' in value.provider) {
      const nameProblem = clusterNameProblem(value.cluster);
      if (nameProblem !== undefined) report(['cluster'], nameProblem);
      if (!isClusterDialect(dialect)) report(['provider'], 'must be consul or static with dialect classic: Kotlin nodes write no labels');
      if (value.memberTtl !== undefined) report(['memberTtl'], 'is only for Consul: on Kubernetes, the readiness probe removes a member');
    }
    if (value.tls !== undefined && dialect.lacksTls) {
      report(['tls'], 'is not supported with dialect classic: Kotlin nodes have no TLS');
    }
    for (const [index, entry] of (value.kinds ?? []).entries()) {
      if (value.kinds?.findIndex((other) => other.kind === entry.kind) !== index) report(['kinds', index, 'kind'], 'has an earlier entry');
      if (entry.replies !== undefined && !dialect.grain.adaptReplies) report(['kinds', index, 'replies'], 'requires dialect go');
    }
    if (value.wire.form !== 'auto' && !dialect.hasSeveralWireForms) report(['wire', 'form'], 'requires dialect go');
    if (value.wire.replies !== 'auto' && !dialect.grain.adaptReplies) report(['wire', 'replies'], 'requires dialect go');
    if (value.advertise === undefined && ['0.0.0.0', '::'].includes(value.listen.host)) {
      report(['advertise'], `is required: other members cannot connect to ${value.listen.host}`);
    }
  });

function replyForm() {
  return z.enum(['auto', 'envelope', 'plain']);
}

function bucketName() {
  return text().regex(/^[\w-]+$/, { error: 'must contain only letters, digits, - and _' });
}

const nats = z.strictObject({
  url: secretText(readServers).describe('NATS server URLs, separated by commas').prefault('nats://127.0.0.1:4222'),
  prefix: text()
    .regex(/^[^\s.*>]+(?:\.[^\s.*>]+)*$/, { error: 'must be a subject without wildcards' })
    .describe('Subject prefix of virtual actors: prefix.kind.identity.method')
    .prefault('grain'),
  queue: text()
    .regex(/^[^\s.*>]+$/, { error: 'must not contain whitespace, dots or wildcards' })
    .describe('Queue group of gateways that share requests; all must join the same clusters')
    .prefault('protogate'),
  inboxPrefixes: z
    .array(text().regex(/^[^\s*>]+$/, { error: 'must be a subject prefix without whitespace or wildcards, such as _INBOX' }))
    .min(1, { error: 'is empty' })
    .describe('Allowed prefixes of reply subjects; default: any that the gateway and NATS do not use')
    .exactOptional(),
  schemaBucket: bucketName().describe('NATS KV bucket with additional schemas; each key is a file name').exactOptional(),
  jetstream: z
    .strictObject({
      domain: text()
        .regex(/^[^\s.*>]+$/, { error: 'must not contain whitespace, dots or wildcards' })
        .describe('JetStream domain of all streams and buckets; default: the domain of the server')
        .exactOptional(),
    })
    .describe('JetStream settings')
    .exactOptional(),
  credentials: secret(path()).describe('.creds file (JWT and NKey), or file with an NKey seed').exactOptional(),
  tls: clientTls.describe('TLS to the NATS server').exactOptional(),
  publish: z
    .strictObject({
      allow: z
        .array(parsableText(SubjectPattern.parse))
        .min(1, { error: 'is empty' })
        .describe('Subjects that actors may publish to; wildcards never match nats.prefix or NATS system subjects'),
    })
    .describe('Let actors publish to NATS through the kind gateway.Nats; default: disabled')
    .exactOptional(),
});

const http = z.strictObject({
  listen: hostPort().describe('Address to listen on; port 0 = any free port').prefault('127.0.0.1:8080'),
  hosts: z
    .array(text().refine((value) => value === '*' || isHostName(value), { error: 'must be a host name without a port, or *' }))
    .describe('Additional host names that requests can use; * = any')
    .prefault([]),
  keepAlive: duration(1)
    .describe('How long an idle connection stays open; a proxy in front of the gateway must close its connections earlier')
    .prefault('75s'),
  tls: z
    .strictObject({
      cert: path().describe('Server certificate, followed by intermediate certificates (PEM file)'),
      key: secret(path()).describe('Private key of the certificate (PEM file)'),
    })
    .describe('HTTPS; default: plain HTTP')
    .exactOptional(),
  cors: z
    .strictObject({
      origins: z
        .array(
          text().refine((value) => value === '*' || isOrigin(value), { error: 'must be an origin such as https://shop.example, or *' }),
        )
        .min(1, { error: 'is empty' })
        .describe('Allowed origins, such as https://shop.example; * = any'),
    })
    .describe('Calls from web pages of other origins; default: disabled')
    .exactOptional(),
});

function contentType() {
  return z.enum(['application/json', 'application/msgpack', 'application/protobuf']);
}

const route = z.strictObject({
  subject: text().describe('NATS subject; can have wildcards if the messages come from NATS').exactOptional(),
  kind: text().describe('Kind to call (template)').exactOptional(),
  identity: text().describe('Identity to call (template)').exactOptional(),
  method: text()
    .describe('Method to call (template); "-" sends the message itself instead of a method call and is the default if type is set')
    .exactOptional(),
  membership: text().describe('Membership to use; required if several memberships have the kind or topic').exactOptional(),
  contentType: contentType()
    .describe('Format: application/json, application/msgpack or application/protobuf; default: header Content-Type')
    .exactOptional(),
  body: z.unknown().describe('Message to build from the payload (template); default: the payload').exactOptional(),
  timeout: duration(1).describe('Deadline of a call; default: header Grain-Timeout, else limits.requestTimeout').exactOptional(),
  resend: flag()
    .describe('false = at most once: a call that may have arrived is not sent again; default: header Grain-Resend, else true')
    .exactOptional(),
  rate: count().describe('Maximum messages per second; further messages fail with SHED').exactOptional(),
  inFlight: count().describe('Maximum calls in flight; further calls fail with SHED; default: limits.inFlight').exactOptional(),
  errorReplies: flag().describe('false = a caller gets no reply if its call fails, and sees a timeout; default: true').exactOptional(),
  topic: text().describe('Pub-sub topic of the cluster; can be a template if the messages go to the topic').exactOptional(),
  from: z
    .enum(['subject', 'topic'])
    .describe('Source of the messages if the route has both keys: subject or topic; default: the key that is written first')
    .exactOptional(),
  actor: z
    .strictObject({ membership: text(), address: nodeAddress(), id: text() })
    .describe('Actor to call by its address (not a virtual actor): { membership, address, id }')
    .exactOptional(),
  type: text()
    .describe('Protobuf type of the message; required for an actor and for method "-"; default for a topic: header Grain-Type')
    .exactOptional(),
});

function streamName() {
  return text().regex(/^[^\s.*>/\\]+$/, { error: 'must not contain whitespace, dots, wildcards or slashes' });
}

const stream = z.strictObject({
  stream: streamName().describe('JetStream stream to consume; must exist'),
  durable: streamName().describe('Durable consumer; all gateways that use it share the messages; created if missing'),
  filter: text().describe('Subjects to consume; default: route.subject, else all subjects of the stream').exactOptional(),
  route: route.describe('Target of the messages; has the keys of routes[], except from, rate, inFlight, errorReplies and resend'),
  ordered: z
    .enum(['key'])
    .describe('key = handle the messages of one identity in order; only one gateway consumes at a time')
    .exactOptional(),
  maxInFlight: count().describe('Maximum unacknowledged messages of the durable consumer').prefault(256),
  maxDeliver: count().describe('Maximum attempts per message').prefault(5),
  backoff: z.array(duration()).describe('Delays between attempts; the last delay repeats').prefault(['1s', '5s', '30s']),
  deadLetter: z
    .strictObject({
      stream: streamName().describe('Dead-letter stream; created if missing; default: the name of the stream and _DLQ').exactOptional(),
      drop: z.boolean().describe('Log and drop such messages instead of storing them; default: false').exactOptional(),
    })
    .describe('What happens to messages that cannot be handled; default: they are stored')
    .exactOptional(),
});

/** Default deadline of a call to another cluster, in ms. */
export const FEDERATION_TIMEOUT_MS = 4500;

const federation = z.strictObject({
  kind: text()
    .regex(/^[^$]/, { error: 'is a kind of the framework' })
    .describe('Kind to offer to members of other clusters; full or short name'),
  from: text().describe('Membership whose members host the kind'),
  to: z.array(text()).min(1, { error: 'is empty' }).describe('Memberships whose members can call the kind'),
  as: text()
    .regex(/^[^\s$/@][^\s/@]*$/, { error: 'must not contain whitespace, / or @, or begin with $' })
    .describe('Name of the kind in these memberships; default: the name that the code generators of their language use')
    .exactOptional(),
  timeout: duration(1)
    .describe('Deadline of a call; set it below the deadline of the callers, which is 5s by default')
    .prefault(`${FEDERATION_TIMEOUT_MS}ms`),
  resend: flag()
    .describe('false = at most once: a call that may have arrived is not sent again; default: header Grain-Resend, else true')
    .exactOptional(),
});

/** Ten years. The NATS server deletes the states, so the limit of timers does not apply. */
const MAX_TTL_MS = 87_600 * 3_600_000;

const program = z.strictObject({
  kind: text().describe('Service in the schemas whose methods the program implements; full or short name'),
  in: text().describe('Membership in whose cluster the actors live'),
  subject: text()
    .describe('Subject of the requests; can contain {kind}, {identity} and {method}; default: actor.{kind}.{identity}.{method}')
    .exactOptional(),
  contentType: contentType()
    .describe('Format of requests and replies: application/json, application/msgpack or application/protobuf')
    .prefault('application/json'),
  reentrant: flag().describe('true = the program can get several requests of one identity at a time').prefault(false),
  timeout: duration(1)
    .describe(
      `Deadline of a call, unless its caller has a shorter one; default: the deadline of the caller, else ${FEDERATION_TIMEOUT_MS}ms`,
    )
    .exactOptional(),
  state: z
    .strictObject({
      bucket: bucketName().describe('NATS KV bucket; created if missing'),
      ttl: duration(1000, MAX_TTL_MS)
        .describe('A state is deleted this long after its last change, such as 720h; default: never')
        .exactOptional(),
      maxStale: duration()
        .describe(
          'A reply without a new state can rest on a state that is outdated by this long, such as 1s; default: the bucket confirms each reply',
        )
        .exactOptional(),
      replicas: count()
        .refine((value) => value <= 5, { error: 'must be at most 5' })
        .describe('Number of NATS servers that store a new bucket; default: 3, or as many as the servers allow')
        .exactOptional(),
      maxSize: size().describe('Maximum size of a new bucket, such as 10GiB; some accounts require it; default: no limit').exactOptional(),
    })
    .describe('Store a JSON document for each identity, and send it with each request; default: no state')
    .exactOptional(),
});

const hostModule = z.strictObject({
  module: path().describe('Path of the module'),
  in: text()
    .describe('Membership that hosts the actors; members of all others can call them; required if there are several memberships')
    .exactOptional(),
});

const access = z.strictObject({
  door: z.enum(['nats', 'http']).describe('API that the rule applies to: nats or http'),
  subject: text().describe('Allowed NATS subjects; can have wildcards; default: all').exactOptional(),
  kinds: z.array(text()).min(1, { error: 'is empty' }).describe('Allowed kinds; default: all').exactOptional(),
  allow: z.array(text()).min(1, { error: 'is empty' }).describe('Allowed methods; default: all').exactOptional(),
  headers: z
    .array(text())
    .describe('Additional headers that other gateways can pass to actors over NATS; * = any; those of the key headers are always allowed')
    .exactOptional(),
  token: secretText(readToken).describe('Bearer token that HTTP requests must have; default: none').exactOptional(),
});

const limits = z
  .strictObject({
    maxPayload: size().describe('Maximum size of a request body').prefault('1MiB'),
    inFlight: count().describe('Maximum requests in flight per API; further requests fail with SHED').prefault(4096),
    inFlightBytes: size()
      .describe('Maximum total size of requests in flight per API, with their headers; further requests fail with SHED')
      .prefault('64MiB'),
    requestTimeout: duration(1).describe('Default deadline of a request').prefault('5s'),
    maxTimeout: duration(1).describe('Maximum deadline of a request; longer deadlines are shortened').prefault('1m'),
    maxFrame: size().describe('Maximum size of a gRPC frame to a peer, up to 4MiB').prefault('4032KiB'),
    maxOutbox: size().describe('Maximum total size of the messages queued for one peer; further messages fail with SHED').prefault('16MiB'),
    maxReceive: size().describe('Maximum total size of partly received frames, and of a single frame').prefault('256MiB'),
    drainTimeout: duration().describe('Maximum wait for requests in flight at shutdown').prefault('10s'),
    idleTimeout: duration().describe('Hosted virtual actors stop after this time without a message; 0 = never').prefault('15m'),
    activations: count().describe('Maximum hosted virtual actors per membership').prefault(100_000),
  })
  .check(({ value, issues }) => {
    const report = (key: string, message: string) => issues.push({ code: 'custom', path: [key], message, input: value });
    if (value.maxFrame > 4 * 1024 ** 2) report('maxFrame', 'is above 4MiB, which peers reject');
    if (value.maxPayload >= value.maxFrame) report('maxPayload', 'must be below limits.maxFrame: a payload must fit into one frame');
    if (value.inFlightBytes < 2 * value.maxPayload) report('inFlightBytes', 'must be at least twice limits.maxPayload');
    if (value.requestTimeout > value.maxTimeout) report('requestTimeout', 'is above limits.maxTimeout');
    if (value.maxOutbox < value.maxFrame) report('maxOutbox', 'must be at least limits.maxFrame');
    if (value.maxReceive < value.maxFrame) report('maxReceive', 'must be at least limits.maxFrame');
  });

export const configSchema = z.strictObject({
  $schema: text().describe('JSON Schema of this file, for editors').exactOptional(),
  memberships: z.array(membership).min(1, { error: 'is empty: add at least one cluster' }).describe('Clusters to join'),
  nats: nats.describe('NATS API; default: disabled').exactOptional(),
  http: http.describe('HTTP API; default: disabled').exactOptional(),
  schemas: z
    .array(fileOrFolder())
    .describe('.proto files, descriptor sets (.binpb), or folders of them; reloaded when they change')
    .prefault([]),
  schemaImports: z
    .array(fileOrFolder())
    .describe('Folders in which the imports of the schemas are searched; only imported files are read, and their services are not kinds')
    .exactOptional(),
  headers: z
    .array(
      text().check(({ value, issues }) => {
        const message = headerEntryProblem(value);
        if (message !== undefined) issues.push({ code: 'custom', message, input: value });
      }),
    )
    .describe('Headers that actors get besides X-… and trace headers, written as the actors read them: names, or prefixes such as ce-*')
    .prefault([]),
  unknownFields: z
    .enum(['reject', 'ignore'])
    .describe('Unknown fields in JSON and MessagePack bodies: reject the request, or ignore them')
    .prefault('reject'),
  fieldNames: z
    .enum(['exact', 'ignoreCase'])
    .describe('Names of fields and enum values in JSON and MessagePack bodies: exact, or in any case (Id for id)')
    .prefault('exact'),
  answers: z
    .strictObject({
      defaultValues: z
        .enum(['omit', 'keep'])
        .describe('Fields with a default value (0, "", false, empty list): omit or keep')
        .prefault('omit'),
      fieldNames: z.enum(['json', 'proto']).describe('Field names: json (customerId) or proto (customer_id)').prefault('json'),
      enums: z.enum(['names', 'numbers']).describe('Enum values: names (PAID) or numbers (2)').prefault('names'),
    })
    .describe('Format of JSON and MessagePack replies')
    .exactOptional(),
  host: z
    .union([path(), hostModule], { error: 'must be the path of a module, or { module, in }' })
    .describe('Module with virtual actors to host; a path alone hosts separate actors in each membership')
    .exactOptional(),
  routes: z.array(route).describe('Routes between NATS subjects and actors or topics').prefault([]),
  streams: z.array(stream).describe('JetStream streams whose messages go to actors').prefault([]),
  federation: z.array(federation).describe('Kinds that members of one cluster can call in another cluster').prefault([]),
  programs: z.array(program).describe('Kinds whose actors are programs that reply on NATS, or actors of other gateways').prefault([]),
  access: z.array(access).describe('Access rules; default: every call is allowed').prefault([]),
  limits: limits.describe('Limits and timeouts').prefault({}),
});

function isHostName(text: string): boolean {
  return /^[^\s:/@*]+$/.test(text);
}

function isOrigin(text: string): boolean {
  return URL.canParse(text) && new URL(text).origin === text;
}

type DeepReadonly<T> = T extends Secret ? T : T extends object ? { readonly [K in keyof T]: DeepReadonly<T[K]> } : T;

/** The checked configuration. It is immutable; durations are in ms, sizes in bytes, paths absolute. */
export type GatewayConfig = DeepReadonly<z.output<typeof configSchema>>;
export type MembershipConfig = GatewayConfig['memberships'][number];
export type NatsConfig = NonNullable<GatewayConfig['nats']>;
export type RouteConfig = GatewayConfig['routes'][number];
export type StreamConfig = GatewayConfig['streams'][number];
export type FederationConfig = GatewayConfig['federation'][number];
export type ProgramConfig = GatewayConfig['programs'][number];
export type AccessConfig = GatewayConfig['access'][number];
export type LimitsConfig = GatewayConfig['limits'];
