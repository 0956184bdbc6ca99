import type { StreamMessage } from '../nats/client/jetstream.ts';

/** Numbers that the server assigns to one delivery of a message. */
export interface DeliveryInfo {
  /** How often the message was delivered, including this time. */
  readonly deliveryCount: number;
  /** Sequence of the message in the stream. */
  readonly streamSequence: number;
  /** Sequence of the delivery in the durable consumer. */
  readonly deliverySequence: number;
  /** When the stream stored the message. It is rounded, but the same for each delivery. */
  readonly timestampNanos: number;
}

const DOT = '.'.charCodeAt(0);
const ZERO = '0'.charCodeAt(0);

/**
 * Parses the reply subject, `$JS.ACK.…<stream>.<durable>.<count>.<sequence>.<delivery>.<time>.…`, with only one new string. The library's `info` creates
 * a dozen strings per message, so it is only used for other formats.
 */
export function deliveryInfoReader(stream: string, durable: string): (message: StreamMessage) => DeliveryInfo {
  const names = `.${stream}.${durable}.`;
  return (message) => {
    const { reply = '' } = message;
    const begin = reply.indexOf(names);
    if (begin < 0) return message.info;
    let at = begin + names.length;
    const next = () => {
      let number = 0;
      for (; at < reply.length && reply.charCodeAt(at) !== DOT; at++) number = number * 10 + (reply.charCodeAt(at) - ZERO);
      at++;
      return number;
    };
    // The time has more digits than a number. It must be rounded as in the library, because it is part of the id of the message.
    const time = () => Number.parseInt(reply.slice(at), 10) || 0;
    return { deliveryCount: next(), streamSequence: next(), deliverySequence: next(), timestampNanos: time() };
  };
}
