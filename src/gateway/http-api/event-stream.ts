import type { Exchange } from './connections.ts';

/** Keeps an idle connection open, also through proxies. */
export const COMMENT = ':\n\n';
/** Closes a stream when the viewer reads nothing for this long, in ms. */
const READ_TIMEOUT_MS = 30_000;

/** Starts a response that consists of server-sent events. Resolves when the response has ended. @param first the first event */
export async function streamEvents({ request, response }: Exchange, first: string | Buffer): Promise<void> {
  // An idle connection would delay the end of the gateway.
  response.shouldKeepAlive = false;
  request.socket.setTimeout(READ_TIMEOUT_MS);
  response
    .writeHead(200, {
      'content-type': 'text/event-stream',
      'cache-control': 'no-store',
      'x-content-type-options': 'nosniff',
      // Otherwise nginx collects the events.
      'x-accel-buffering': 'no',
    })
    .write(first);
  await new Promise((resolve) => response.once('close', resolve));
}
