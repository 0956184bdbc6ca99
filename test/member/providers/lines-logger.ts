import { inspect } from 'node:util';
import type { LogFields, Logger } from '../../../src/common/logger.ts';

/** Stores log lines in the form `warn: text`. */
export class LinesLogger implements Logger {
  readonly lines: string[] = [];
  /** All lines with their fields. */
  all = '';
  readonly debug = (fields: LogFields, message: string) => this.#add('debug', fields, message);
  readonly info = (fields: LogFields, message: string) => this.#add('info', fields, message);
  readonly warn = (fields: LogFields, message: string) => this.#add('warn', fields, message);
  readonly error = (fields: LogFields, message: string) => this.#add('error', fields, message);

  child(): Logger {
    return this;
  }

  count(pattern: RegExp): number {
    return this.lines.filter((line) => pattern.test(line)).length;
  }

  #add(level: string, fields: LogFields, message: string): void {
    this.lines.push(`${level}: ${message}`);
    this.all += `${message} ${inspect(fields)}\n`;
  }
}
