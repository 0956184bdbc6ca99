import type { ServerResponse } from 'node:http';
import { ProtogateError, toError } from '../../common/errors.ts';
import { SubjectPattern } from '../nats/subject-pattern.ts';
import type { CallTap, TappedCall } from '../telemetry/call-tap.ts';
import type { Exchange } from './connections.ts';
import { COMMENT, streamEvents } from './event-stream.ts';

const MAX_VIEWERS = 10;
const COMMENT_INTERVAL_MS = 10_000;

export interface TapFilter {
  /** A subject, with wildcards if needed, or a kind. @default all calls */
  readonly name?: string | undefined;
  readonly withBodies: boolean;
}

/** Sends each ended call to the viewers, as server-sent events (docs/http.md). */
export class TapStream {
  readonly #tap: CallTap;
  readonly #viewers = new Set<ServerResponse>();

  constructor(tap: CallTap) {
    this.#tap = tap;
  }

  /** Resolves when the stream has ended. @throws SHED if there are too many viewers; BAD_REQUEST if the name is not valid */
  async send(exchange: Exchange, { name, withBodies }: TapFilter): Promise<void> {
    const { response } = exchange;
    const matches = matcherFor(name);
    if (this.#viewers.size >= MAX_VIEWERS) throw new ProtogateError('SHED', `there are already ${MAX_VIEWERS} readers of /v1/tap`);
    let lost = 0;
    const close = this.#tap.open(({ body, ...call }) => {
      if (!matches(call)) return;
      // A slow viewer loses calls. Otherwise they would fill the memory.
      if (response.writableNeedDrain) lost++;
      else response.write(`data: ${JSON.stringify(withBodies ? { ...call, body } : call)}\n\n`);
    });
    response.on('drain', () => {
      if (lost > 0) response.write(`event: lost\ndata: ${lost}\n\n`);
      lost = 0;
    });
    const timer = setInterval(() => response.writableNeedDrain || response.write(COMMENT), COMMENT_INTERVAL_MS);
    this.#viewers.add(response);
    await streamEvents(exchange, 'event: open\ndata: \n\n');
    this.#viewers.delete(response);
    clearInterval(timer);
    close();
  }

  /** Ends all streams. */
  close(): void {
    // The end of a stream would wait for a viewer that does not read.
    for (const response of this.#viewers) {
      if (response.writableNeedDrain) response.destroy();
      else response.end();
    }
  }
}

function matcherFor(name: string | undefined): (call: Omit<TappedCall, 'body'>) => boolean {
  if (name === undefined) return () => true;
  let pattern: SubjectPattern;
  try {
    pattern = SubjectPattern.parse(name);
  } catch (cause) {
    throw new ProtogateError('BAD_REQUEST', toError(cause).message, { cause });
  }
  // Callers can leave out the package of a kind.
  return ({ subject, kind = '' }) =>
    (subject !== undefined && pattern.matches(subject)) || kind === name || kind.endsWith(`.${name}`) || name.endsWith(`.${kind}`);
}
