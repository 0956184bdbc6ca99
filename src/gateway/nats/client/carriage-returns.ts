import type { NatsConnection as NatsSocket } from 'nats';
// Internal modules of the library. Its version is pinned.
import type { NatsConnectionImpl } from 'nats/lib/nats-base-client/nats.js';
import { State } from 'nats/lib/nats-base-client/parser.js';

const CR = 0x0d;
/** Never valid in UTF-8, so the subject is refused like any other invalid subject. */
const INVALID = 0xff;

/**
 * Lets one library connection read subjects that contain a carriage return. The server forwards them, and any client can send them. The
 * parser of the library takes the character for a space. It then throws, and the connection receives nothing more.
 */
export function tolerateCarriageReturns(socket: NatsSocket): void {
  const { parser } = (socket as NatsConnectionImpl).protocol;
  const { parse, processMsgArgs } = parser;
  parser.processMsgArgs = (line) => {
    for (let at = line.indexOf(CR); at !== -1; at = line.indexOf(CR, at)) line[at] = INVALID;
    processMsgArgs.call(parser, line);
  };
  let incomplete: Uint8Array | undefined;
  parser.parse = (chunk) => {
    const bytes = incomplete === undefined ? chunk : Buffer.concat([incomplete, chunk]);
    parse.call(parser, bytes);
    // The parser loses bytes of such a line if it arrives in two parts. So it reads the line again when the rest is there.
    incomplete = parser.state === State.MSG_ARG ? bytes.subarray(parser.as) : undefined;
    if (incomplete !== undefined) Object.assign(parser, { state: State.OP_MSG_SPC, argBuf: undefined, drop: 0 });
  };
}
