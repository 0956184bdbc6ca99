import { z } from 'zod';
import { toError } from '../../common/errors.ts';
import type { Secret } from '../../common/secret.ts';
import { formatDuration, MAX_DURATION_MS, parseDuration, parseSize } from '../../common/units.ts';

// Types of configuration values. Numbers and booleans are also accepted as text, because environment variables and ${…} are always text.
// `format` and `writeOnly` are part of the JSON Schema. The loader and `config print` use them.

export interface HostPort {
  /** Without brackets. */
  readonly host: string;
  /** 0 = any free port. */
  readonly port: number;
}

/** `300ms`, `5s`, `2m` or a number of ms. Parsed to whole ms. */
export function duration(minMs = 0, maxMs = MAX_DURATION_MS) {
  return parsed(
    z.union([z.number(), z.string()], { error: 'must be a duration' }),
    (value) => {
      const ms = parseDuration(value, maxMs);
      return ms !== undefined && ms >= minMs ? ms : undefined;
    },
    `is not a duration: write 300ms, 5s, 2m or a number of ms, ${minMs > 0 ? `at least ${minMs}, ` : ''}at most ${formatDuration(maxMs)}`,
  ).meta({ format: 'time-span' });
}

/** `4MiB`, `64KiB`, `1MB` or a number of bytes. Parsed to whole bytes. */
export function size() {
  return parsed(
    z.union([z.number(), z.string()], { error: 'must be a size' }),
    parseSize,
    'is not a size: write 4MiB, 64KiB, 1MB or a number of bytes',
  ).meta({ format: 'byte-size' });
}

/** A whole number of at least 1. */
export function count() {
  return parsed(
    z.union([z.number(), z.string()], { error: 'must be a number' }),
    (value) => {
      const number = typeof value === 'string' && !/^\d+$/.test(value) ? Number.NaN : Number(value);
      return Number.isSafeInteger(number) && number >= 1 ? number : undefined;
    },
    'is not a whole number of at least 1',
  );
}

export function flag() {
  return parsed(
    z.union([z.boolean(), z.string()], { error: 'must be true or false' }),
    (value) => ({ true: true, false: false })[String(value)],
    'is neither true nor false',
  );
}

/** `host:port`, IPv6 in brackets. */
export function hostPort() {
  return parsed(z.string(), parseHostPort, 'is not host:port (IPv6 in brackets)').meta({ format: 'host-port' });
}

/** The address of a member. It stays a string, because members compare addresses byte by byte (cluster.md §1). */
export function nodeAddress() {
  return z.string().refine((text) => (parseHostPort(text)?.port ?? 0) > 0, { error: 'is not host:port' });
}

/** Text without invisible characters that would make a name different, such as the end of a Windows line in an environment variable. */
export function text() {
  return z
    .string()
    .min(1, { error: 'is empty' })
    .refine((value) => !/^\s|\p{Cc}|\s$/u.test(value), {
      error: 'must not contain control characters such as line ends, or begin or end with a space',
      abort: true,
    });
}

/** A file. The loader makes the path absolute. */
export function path() {
  return text().meta({ format: 'file-path' });
}

/** A file or folder. The loader makes the path absolute. */
export function fileOrFolder() {
  return text().meta({ format: 'path' });
}

/** Marks a value that is or contains a secret. No output quotes it. */
export function secret<T extends z.ZodType>(schema: T): T {
  return schema.meta({ ...schema.meta(), writeOnly: true });
}

/** A token, or a URL that can contain a password. @param read throws an error that does not quote the text */
export function secretText(read: (value: string) => Secret) {
  return secret(
    z.string().transform((value, context): Secret => {
      try {
        return read(value);
      } catch (thrown) {
        context.issues.push({ code: 'custom', message: toError(thrown).message, input: value });
        return z.NEVER;
      }
    }),
  );
}

export function parseHostPort(value: string): HostPort | undefined {
  const match = /^(?:\[([0-9a-f:.]+)\]|([^\s:[\]/@]+)):(\d{1,5})$/i.exec(value);
  const port = Number(match?.[3]);
  return match === null || port > 65535 ? undefined : { host: (match[1] ?? match[2])!, port };
}

export function formatHostPort({ host, port }: HostPort): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

function parsed<In extends string | number | boolean, Out>(
  input: z.ZodType<In, In>,
  parse: (value: In) => Out | undefined,
  problem: string,
) {
  return input.transform((value, context): Out => {
    const result = parse(value);
    if (result !== undefined) return result;
    context.issues.push({ code: 'custom', message: `${JSON.stringify(value)} ${problem}`, input: value });
    return z.NEVER;
  });
}
