import { makeRoom } from '../../common/make-room.ts';
import type { ContentType } from '../api/cluster-client.ts';
import { createHeaders, encodeOnce, type Headers } from '../nats/client/message.ts';

/** Maximum number of cached message types. Peers choose the names. */
const MAX_TYPES = 1000;
/** Longer names of message types are not cached. */
const MAX_CACHED_LENGTH = 200;

/** Caches the encoded headers of replies: there are only a few different ones. */
export class ReplyHeaders {
  readonly #byType: Readonly<Record<ContentType, Map<string, Headers>>> = {
    'application/json': new Map(),
    'application/msgpack': new Map(),
    'application/protobuf': new Map(),
  };

  of(contentType: ContentType, messageType: string): Headers {
    if (messageType.length > MAX_CACHED_LENGTH) return replyHeaders(contentType, messageType);
    const cached = this.#byType[contentType];
    let headers = cached.get(messageType);
    if (headers === undefined) {
      headers = encodeOnce(replyHeaders(contentType, messageType));
      makeRoom(cached, MAX_TYPES);
      cached.set(messageType, headers);
    }
    return headers;
  }
}

export function replyHeaders(contentType: ContentType, messageType: string): Headers {
  const headers = createHeaders();
  headers.append('Content-Type', contentType);
  headers.append('Grain-Type', messageType);
  return headers;
}
