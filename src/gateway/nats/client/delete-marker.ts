import type { BucketEntry } from './bucket.ts';
import type { StreamMessage } from './jetstream.ts';
import type { Message } from './message.ts';

/**
 * True for a delete marker, which is a message without a body. The server (2.11 and later) writes a delete marker when the last message of
 * a subject has expired or was removed (`subject_delete_marker_ttl`).
 */
export function isDeleteMarker({ data, headers }: Pick<Message, 'data' | 'headers'>): boolean {
  return data.length === 0 && headers?.has('Nats-Marker-Reason') === true;
}

/** True when the entry marks its key as deleted. The library does not recognize the server's delete markers and returns them as empty values. */
export function isDeleted(entry: BucketEntry): boolean {
  // `sm` is missing in the type of the library.
  const { sm } = entry as BucketEntry & { readonly sm: StreamMessage };
  return entry.operation !== 'PUT' || isDeleteMarker(sm);
}
