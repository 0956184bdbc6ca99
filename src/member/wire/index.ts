export {
  blankEnvelope,
  classifyTarget,
  EMPTY,
  envelopeCount,
  type ReceivedEnvelope,
  readBareBatch,
  readBatch,
  readEnvelope,
  type WireBatch,
  type WireTarget,
} from './batch.ts';
export { type EncodedFrame, encodeBatch, OutgoingEnvelope } from './batch-writer.ts';
export { checkMessage, decodeDescriptorSet, decodeFramework, decodeMessage } from './decode-message.ts';
export type { WireForm } from './form.ts';
export {
  type ConnectRequest,
  type ConnectResponse,
  DISCONNECT_REQUEST,
  encodeClassicConnectResponse,
  encodeClientConnectRequest,
  encodeConnectRequest,
  encodeConnectResponse,
  FORM_P_PROBE,
  FORM_PROBE,
  type Frame,
  readClassicConnectResponse,
  readFrame,
} from './frame.ts';
export * as wire from './generated-code.ts';
export { DEFAULT_FRAME_LIMITS, type FrameLimits, MAX_IDENTITY_LENGTH, MAX_NAME_BYTES, MAX_REQUEST_ID } from './limits.ts';
export { copying, MAX_MESSAGE_DEPTH, MessageReader, unusual } from './message-reader.ts';
export { pidSize, readPid, type WirePid, writePid } from './pid.ts';
export { ProtobufChecker, wireTypeOf } from './protobuf-check.ts';
export { checkNames, guarded, malformed, openField, type Reader, readerOf, readName, skipField } from './reader.ts';
export type { KeyCodec, ValueCodec } from './values.ts';
export { sizedBytes, stringSize, varintSize, Writer } from './writer.ts';
