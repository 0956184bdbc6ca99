import type { LogFields, Logger } from './logger.ts';
import { Throttle } from './throttle.ts';

/** All calls with the same topic must pass the same `intervalMs` and `maxLines`. */
export interface Limit {
  /** Minimum time between two lines with the same detail, in ms. @default 10000 */
  readonly intervalMs?: number;
  /** Maximum lines of the topic in one interval. @default 100 */
  readonly maxLines?: number;
  /** The current time in ms, for callers that have their own clock. @default performance.now() */
  readonly nowMs?: number;
}

/** Writes one line. Adds the field `suppressed`: the number of lines that were left out since the last one. */
export type LimitedLogger = Pick<Logger, 'info' | 'warn' | 'error'>;

/** By logger and topic. This state lives as long as its logger, so components with different loggers share nothing. */
const throttles = new WeakMap<Logger, Map<string, Throttle>>();

/**
 * Logs a line that can repeat, at most once per interval: `limited(logger, 'tls handshake', peer)?.warn(fields, message)`. Returns undefined
 * if the line is left out. Then its fields and its message are not even computed.
 * @param topic names the component and the event. Each topic has its own limits. Only the code and the configuration may choose it, because
 * topics are never removed.
 * @param detail lines with different details do not suppress each other. Peers and callers may choose it.
 */
export function limited(logger: Logger, topic: string, detail = '', limit?: Limit): LimitedLogger | undefined {
  const topics = throttles.get(logger) ?? added(throttles, logger, new Map());
  const throttle = topics.get(topic) ?? added(topics, topic, new Throttle(limit?.intervalMs, limit?.maxLines));
  const suppressed = throttle.pass(detail, limit?.nowMs);
  return suppressed === undefined ? undefined : counting(logger, suppressed);
}

function added<Key, Value>(map: { set(key: Key, value: Value): unknown }, key: Key, value: Value): Value {
  map.set(key, value);
  return value;
}

function counting(logger: Logger, suppressed: number): LimitedLogger {
  const at = (level: keyof LimitedLogger) => (fields: LogFields, message: string) => logger[level]({ ...fields, suppressed }, message);
  return { info: at('info'), warn: at('warn'), error: at('error') };
}
