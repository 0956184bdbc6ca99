import { EncodedMessage, PID } from '../actor/index.ts';
import type { MessageClass, MessageCodec } from '../remote/index.ts';
import {
  EMPTY,
  guarded,
  malformed,
  openField,
  pidSize,
  type Reader,
  readerOf,
  readName,
  readPid,
  sizedBytes,
  skipField,
  stringSize,
  varintSize,
  type WirePid,
  Writer,
  writePid,
} from '../wire/index.ts';
import {
  Acknowledge,
  DeliverBatchRequest,
  Initialize,
  NotifyAboutFailingSubscribersRequest,
  NotifyAboutFailingSubscribersResponse,
  PublishResponse,
  PubSubAutoRespondBatch,
  PubSubBatch,
  SubscribeRequest,
  SubscribeResponse,
  type Subscriber,
  type SubscriberDeliveryReport,
  UnsubscribeRequest,
  UnsubscribeResponse,
} from './pubsub-messages.ts';

// Hand-written codecs for the messages of proto/*/pubsub.proto. Generated codecs are not used, for two reasons:
// - Generated codecs are 2 times slower when they decode a batch of 100 messages, and 5 times when they encode it. That is a third fewer
//   messages per second from publisher to subscriber.
// - Generated decoders have no limits: a frame of 4 MB with empty messages blocked the process for 7 s. Here it is refused.

/** Maximum number of type names, messages, subscribers or reports in one message. A frame of 4 MiB could contain two million. */
const MAX_ENTRIES = 65_536;

/** The pub-sub codecs. C# and Go use the same bytes, but different package names (cluster.md §8). */
export function pubSubCodecs(packageName: string): ReadonlyMap<MessageClass, MessageCodec> {
  const codec = <T>(name: string, encode: (message: T) => Uint8Array, read: (reader: Reader, end: number) => T): MessageCodec<T> => {
    const typeName = `${packageName}.${name}`;
    return { typeName, encode, decode: (data) => guarded(typeName, () => read(readerOf(data), data.length)) };
  };
  const empty = (name: string, type: new () => object) =>
    codec(
      name,
      () => EMPTY,
      () => new type(),
    );
  return new Map<MessageClass, MessageCodec>([
    [Initialize, codec('Initialize', encodeInitialize, readInitialize)],
    [Acknowledge, empty('Acknowledge', Acknowledge)],
    [SubscribeRequest, codec('SubscribeRequest', encodeSubscription, (reader, end) => new SubscribeRequest(readSubscription(reader, end)))],
    [SubscribeResponse, empty('SubscribeResponse', SubscribeResponse)],
    [
      UnsubscribeRequest,
      codec('UnsubscribeRequest', encodeSubscription, (reader, end) => new UnsubscribeRequest(readSubscription(reader, end))),
    ],
    [UnsubscribeResponse, empty('UnsubscribeResponse', UnsubscribeResponse)],
    [PubSubBatch, { ...codec('PubSubBatchTransport', encodeBatch, readBatch), contents: ({ messages }: PubSubBatch) => messages }],
    [PublishResponse, codec('PublishResponse', encodePublishResponse, readPublishResponse)],
    [
      DeliverBatchRequest,
      {
        ...codec('DeliverBatchRequestTransport', encodeDelivery, readDelivery),
        contents: ({ batch }: DeliverBatchRequest) => batch.messages,
      },
    ],
    [
      PubSubAutoRespondBatch,
      {
        ...codec(
          'PubSubAutoRespondBatchTransport',
          ({ batch }: PubSubAutoRespondBatch) => encodeBatch(batch),
          (reader, end) => new PubSubAutoRespondBatch(readBatch(reader, end)),
        ),
        contents: ({ batch }: PubSubAutoRespondBatch) => batch.messages,
      },
    ],
    [NotifyAboutFailingSubscribersRequest, codec('NotifyAboutFailingSubscribersRequest', encodeReports, readReports)],
    [NotifyAboutFailingSubscribersResponse, empty('NotifyAboutFailingSubscribersResponse', NotifyAboutFailingSubscribersResponse)],
  ]);
}

// --- fields ---

function numberSize(value: number): number {
  return value === 0 ? 0 : 1 + varintSize(value >>> 0);
}

function writeNumber(writer: Writer, tag: number, value: number): void {
  if (value !== 0) writer.tag(tag).varint(value >>> 0);
}

/** Calls `read` with the tag of each field up to `end`, and skips the fields that it does not read. `known`: see `skipField`. */
function readFields(reader: Reader, end: number, read: (tag: number) => void, known?: readonly string[]): void {
  while (reader.pos < end) {
    const tag = reader.tag();
    const start = reader.pos;
    read(tag);
    if (reader.pos === start) skipField(reader, tag, end, known);
  }
}

/** A view into the frame, not a copy. */
function readBytes(reader: Reader, outerEnd: number): Uint8Array {
  const end = openField(reader, outerEnd);
  const bytes = reader.buf.subarray(reader.pos, end);
  reader.pos = end;
  return bytes;
}

function push<T>(list: T[], entry: T): void {
  if (list.length >= MAX_ENTRIES) throw malformed(`more than ${MAX_ENTRIES} entries`);
  list.push(entry);
}

// --- subscribers ---

/** A cluster identity has the same bytes as a PID without a request id. */
function fieldsOf(subscriber: Subscriber): WirePid {
  return 'pid' in subscriber ? subscriber.pid : { address: subscriber.identity, id: subscriber.kind, requestId: 0 };
}

function subscriberSize(subscriber: Subscriber): number {
  const { address, id, requestId } = fieldsOf(subscriber);
  return 1 + sizedBytes(1 + sizedBytes(pidSize(address, id, requestId)));
}

/** Field 1 of all messages that contain subscribers. */
function writeSubscriber(writer: Writer, subscriber: Subscriber): void {
  const { address, id, requestId } = fieldsOf(subscriber);
  const size = pidSize(address, id, requestId);
  writer.tag(0x0a).varint(1 + sizedBytes(size));
  writer.tag('pid' in subscriber ? 0x0a : 0x12).varint(size);
  writePid(writer, address, id, requestId);
}

/** Refuses a subscriber without a PID or a kind. Such a subscriber makes every later publish fail in C#, and restarts the topic in Go. */
function readSubscriber(reader: Reader, end: number): Subscriber {
  const found: { subscriber?: Subscriber } = {};
  readFields(reader, end, (tag) => {
    if (tag === 0x0a) {
      const { address, id, requestId } = readPid(reader, end);
      if (address === '' || id === '') throw malformed('the PID of a subscriber has no address or no id');
      found.subscriber = { pid: new PID(address, id, requestId) };
    } else if (tag === 0x12) found.subscriber = readClusterIdentity(reader, openField(reader, end));
  });
  if (found.subscriber === undefined) throw malformed('a subscriber has neither a PID nor a cluster identity');
  return found.subscriber;
}

function readClusterIdentity(reader: Reader, end: number): Subscriber {
  let identity = '';
  let kind = '';
  readFields(reader, end, (tag) => {
    if (tag === 0x0a) identity = readName(reader, end);
    else if (tag === 0x12) kind = readName(reader, end);
  });
  if (kind === '') throw malformed('the cluster identity of a subscriber has no kind');
  return { identity, kind };
}

function readSubscribers(reader: Reader, end: number): Subscriber[] {
  const subscribers: Subscriber[] = [];
  readFields(reader, end, (tag) => {
    if (tag === 0x0a) push(subscribers, readSubscriber(reader, openField(reader, end)));
  });
  return subscribers;
}

function encodeSubscription({ subscriber }: { readonly subscriber: Subscriber }): Uint8Array {
  const writer = new Writer(subscriberSize(subscriber));
  writeSubscriber(writer, subscriber);
  return writer.buffer;
}

function readSubscription(reader: Reader, end: number): Subscriber {
  const subscriber = readSubscribers(reader, end).at(-1);
  if (subscriber === undefined) throw malformed('the subscriber is missing');
  return subscriber;
}

// --- batches ---

function encodeBatch(batch: PubSubBatch): Uint8Array {
  batch.encoded ??= writeBatch(batch.messages);
  return batch.encoded;
}

function writeBatch(messages: readonly EncodedMessage[]): Uint8Array {
  const typeIds = new Map<string, number>();
  let size = 0;
  for (const { typeName, data, serializerId } of messages) {
    if (!typeIds.has(typeName)) {
      typeIds.set(typeName, typeIds.size);
      size += 1 + stringSize(typeName);
    }
    size += 1 + sizedBytes(envelopeSize(typeIds.get(typeName) as number, data, serializerId));
  }
  const writer = new Writer(size);
  for (const typeName of typeIds.keys()) writer.tag(0x0a).string(typeName);
  for (const { typeName, data, serializerId } of messages) {
    const typeId = typeIds.get(typeName) as number;
    writer.tag(0x12).varint(envelopeSize(typeId, data, serializerId));
    writeNumber(writer, 0x08, typeId);
    if (data.length > 0) writer.tag(0x12).bytes(data);
    writeNumber(writer, 0x18, serializerId);
  }
  return writer.buffer;
}

function envelopeSize(typeId: number, data: Uint8Array, serializerId: number): number {
  return numberSize(typeId) + (data.length === 0 ? 0 : 1 + sizedBytes(data.length)) + numberSize(serializerId);
}

const BATCH_FIELDS = ['PubSubBatchTransport.type_names', 'PubSubBatchTransport.envelopes'];
const ENVELOPE_FIELDS = ['PubSubEnvelope.type_id', 'PubSubEnvelope.message_data', 'PubSubEnvelope.serializer_id'];

interface Envelope {
  typeId: number;
  data: Uint8Array;
  serializerId: number;
}

/** Refuses a type id without a type name, because such a type id would end a Go process. */
function readBatch(reader: Reader, end: number): PubSubBatch {
  const bytes = reader.buf.subarray(reader.pos, end);
  const typeNames: string[] = [];
  const envelopes: Envelope[] = [];
  readFields(
    reader,
    end,
    (tag) => {
      if (tag === 0x0a) push(typeNames, readName(reader, end));
      else if (tag === 0x12) push(envelopes, readEnvelope(reader, openField(reader, end)));
    },
    BATCH_FIELDS,
  );
  const messages = envelopes.map(({ typeId, data, serializerId }) => {
    const typeName = typeNames[typeId];
    if (typeName === undefined) throw malformed(`type id ${typeId} in a batch with ${typeNames.length} type names`);
    return new EncodedMessage(typeName, data, serializerId);
  });
  return new PubSubBatch(messages, bytes);
}

function readEnvelope(reader: Reader, end: number): Envelope {
  const envelope: Envelope = { typeId: 0, data: EMPTY, serializerId: 0 };
  readFields(
    reader,
    end,
    (tag) => {
      if (tag === 0x08) envelope.typeId = reader.int32();
      else if (tag === 0x12) envelope.data = readBytes(reader, end);
      else if (tag === 0x18) envelope.serializerId = reader.int32();
    },
    ENVELOPE_FIELDS,
  );
  return envelope;
}

/** Always writes the subscribers and the batch, even if they are empty, because Go does not check for nil. */
function encodeDelivery({ subscribers, batch, topic }: DeliverBatchRequest): Uint8Array {
  const listSize = subscribers.reduce((sum, subscriber) => sum + subscriberSize(subscriber), 0);
  const batchBytes = encodeBatch(batch);
  const writer = new Writer(1 + sizedBytes(listSize) + 1 + sizedBytes(batchBytes.length) + (topic === '' ? 0 : 1 + stringSize(topic)));
  writer.tag(0x0a).varint(listSize);
  for (const subscriber of subscribers) writeSubscriber(writer, subscriber);
  writer.tag(0x12).bytes(batchBytes);
  if (topic !== '') writer.tag(0x1a).string(topic);
  return writer.buffer;
}

function readDelivery(reader: Reader, end: number): DeliverBatchRequest {
  let subscribers: Subscriber[] = [];
  let batch = new PubSubBatch([]);
  let topic = '';
  readFields(reader, end, (tag) => {
    if (tag === 0x0a) subscribers = readSubscribers(reader, openField(reader, end));
    else if (tag === 0x12) {
      const bytes = readBytes(reader, end);
      batch = readBatch(readerOf(bytes), bytes.length);
    } else if (tag === 0x1a) topic = readName(reader, end);
  });
  return new DeliverBatchRequest(subscribers, batch, topic);
}

// --- reports ---

function encodeReports({ invalidDeliveries }: NotifyAboutFailingSubscribersRequest): Uint8Array {
  const sizeOf = ({ subscriber, status }: SubscriberDeliveryReport) => subscriberSize(subscriber) + numberSize(status);
  const writer = new Writer(invalidDeliveries.reduce((sum, report) => sum + 1 + sizedBytes(sizeOf(report)), 0));
  for (const report of invalidDeliveries) {
    writer.tag(0x0a).varint(sizeOf(report));
    writeSubscriber(writer, report.subscriber);
    writeNumber(writer, 0x10, report.status);
  }
  return writer.buffer;
}

function readReports(reader: Reader, end: number): NotifyAboutFailingSubscribersRequest {
  const reports: SubscriberDeliveryReport[] = [];
  readFields(reader, end, (tag) => {
    if (tag === 0x0a) push(reports, readReport(reader, openField(reader, end)));
  });
  return new NotifyAboutFailingSubscribersRequest(reports);
}

function readReport(reader: Reader, end: number): SubscriberDeliveryReport {
  const found: { subscriber?: Subscriber } = {};
  let status = 0;
  readFields(reader, end, (tag) => {
    if (tag === 0x0a) found.subscriber = readSubscriber(reader, openField(reader, end));
    else if (tag === 0x10) status = reader.int32();
  });
  if (found.subscriber === undefined) throw malformed('a report has no subscriber');
  return { subscriber: found.subscriber, status };
}

// --- numbers ---

function encodePublishResponse({ status }: PublishResponse): Uint8Array {
  if (status === 0) return EMPTY;
  const writer = new Writer(numberSize(status));
  writeNumber(writer, 0x08, status);
  return writer.buffer;
}

function readPublishResponse(reader: Reader, end: number): PublishResponse {
  let status = 0;
  readFields(reader, end, (tag) => {
    if (tag === 0x08) status = reader.int32();
  });
  return new PublishResponse(status);
}

/** `google.protobuf.Duration{1 seconds, 2 nanos}`. */
function encodeInitialize({ idleTimeoutMs }: Initialize): Uint8Array {
  if (idleTimeoutMs === undefined) return EMPTY;
  const seconds = Math.floor(idleTimeoutMs / 1000);
  const nanos = Math.round((idleTimeoutMs - seconds * 1000) * 1e6);
  const size = numberSize(seconds) + numberSize(nanos);
  const writer = new Writer(1 + sizedBytes(size)).tag(0x0a).varint(size);
  writeNumber(writer, 0x08, seconds);
  writeNumber(writer, 0x10, nanos);
  return writer.buffer;
}

function readInitialize(reader: Reader, end: number): Initialize {
  let idleTimeoutMs: number | undefined;
  readFields(reader, end, (tag) => {
    if (tag === 0x0a) idleTimeoutMs = readDurationMs(reader, openField(reader, end));
  });
  return new Initialize(idleTimeoutMs);
}

function readDurationMs(reader: Reader, end: number): number {
  let ms = 0;
  readFields(reader, end, (tag) => {
    if (tag === 0x08) ms += Number(reader.int64()) * 1000;
    else if (tag === 0x10) ms += reader.int32() / 1e6;
  });
  return ms;
}
