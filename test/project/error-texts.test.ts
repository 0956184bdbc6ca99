// The text of an error is for people. Code that searches in it breaks silently when somebody improves the text.
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { it } from 'node:test';
import { PACKAGE_FOLDER } from '../../src/common/package.ts';

/** The names of variables and fields with such a text. The search knows only these names, so it does not find everything. */
const TEXT = String.raw`\b(?:message|summary|remedy|textForCaller|details?|title|problem|failure|why|lastError)\)?[?!]?`;
const METHOD = '(?:includes|startsWith|endsWith|indexOf|lastIndexOf|search|match|matchAll|split|slice|substring|replace|replaceAll)';
/** In these files, `text` is such a name too. Elsewhere it is mostly input. */
const ABOUT_ERRORS = /doctor\/|error|problem/;
const READS = new RegExp(String.raw`${TEXT}\.${METHOD}\(|\.(?:test|exec)\((?:[\w.?#]|\(\w+\))*${TEXT}[ )]`);

const OF_OTHERS = 'reads the text of Node.js, a package or another program';
const ANY_TEXT = 'works with any text, and does not depend on its words';
const WIRE = 'the text is the wire format: C# before 1.8 and Kotlin receive only the message of an error';

/** The files that can read such a text, with the number of lines that do so. */
const ALLOWED: Readonly<Record<string, readonly [lines: number, reason: string]>> = {
  'src/cli/gateway-client.ts': [1, 'names the option instead of the header in the error of another process, which sends only the text'],
  'src/cli/gen.ts': [1, OF_OTHERS],
  'src/common/log-limit.ts': [1, ANY_TEXT],
  'src/common/recent-problems.ts': [3, 'groups any log lines, and cuts off the part that can quote a body'],
  'src/common/stderr-logger.ts': [1, ANY_TEXT],
  'src/gateway/clusters/reply-errors.ts': [1, WIRE],
  'src/gateway/doctor/connection.ts': [6, OF_OTHERS],
  'src/gateway/doctor/nats.ts': [1, OF_OTHERS],
  'src/gateway/hosting/host-module.ts': [1, OF_OTHERS],
  'src/gateway/transcode/field-error.ts': [1, 'shortens a value of a body'],
  'src/member/dialects/error-reply.ts': [1, WIRE],
  'src/member/providers/kubernetes/pod-api.ts': [1, OF_OTHERS],
  'src/member/remote/certificate-problems.ts': [2, OF_OTHERS],
  'src/member/remote/grpc-transport.ts': [1, OF_OTHERS],
  'src/member/remote/identify.ts': [1, OF_OTHERS],
  'src/member/state/consul-store.ts': [1, OF_OTHERS],
  'src/member/state/reminders/reminders.ts': [1, WIRE],
};

function count(source: string): number {
  return source.split('\n').filter((line) => READS.test(line)).length;
}

it('no code reads the text of our own errors: add a field or a class instead', () => {
  const files = ['src', 'dashboard'].flatMap((folder) =>
    readdirSync(join(PACKAGE_FOLDER, folder), { recursive: true, encoding: 'utf8' })
      .filter((file) => /\.[jt]s$/.test(file))
      .map((file) => `${folder}/${file.replaceAll('\\', '/')}`),
  );
  const found = files.map((file) => {
    const source = readFileSync(join(PACKAGE_FOLDER, file), 'utf8');
    return [file, count(ABOUT_ERRORS.test(file) ? source.replaceAll(/\btext\b/g, 'message') : source)] as const;
  });
  assert.deepEqual(
    Object.fromEntries(found.filter(([, lines]) => lines > 0)),
    Object.fromEntries(Object.entries(ALLOWED).map(([file, [lines]]) => [file, lines])),
  );
});

it('the search finds the usual ways to read a text', () => {
  const lines = [
    "error.message.startsWith('cannot ')",
    "const [title] = message.split(': ')",
    "nats.status().detail.replace('a', 'b')",
    '/auth/.test(toError(cause).message)',
    "String(message).replace('a', 'b')",
  ];
  assert.equal(count(lines.join('\n')), lines.length);
});
