import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, extname, join } from 'node:path';
import { PACKAGE_FOLDER } from '../../common/package.ts';

export interface StaticFile {
  readonly contentType: string;
  readonly content: Buffer;
}

/** Files with another extension are not served. */
const CONTENT_TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
  '.png': 'image/png',
  '.md': 'text/markdown; charset=utf-8',
};

/** The page may load only its own files, and only from this gateway. Other pages cannot show it in a frame. */
export const PAGE_HEADERS = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'referrer-policy': 'no-referrer',
};

/** Reads the files of the page, by path in the folder. Empty in a bundle, which does not contain them. */
export function readDashboardFiles(): ReadonlyMap<string, StaticFile> {
  const files = new Map<string, StaticFile>();
  const add = (name: string, path: string) => {
    const contentType = CONTENT_TYPES[extname(name)];
    if (contentType !== undefined) files.set(name.replaceAll('\\', '/'), { contentType, content: readFileSync(path) });
  };
  const manifest = join(PACKAGE_FOLDER, 'package.json');
  const folder = join(PACKAGE_FOLDER, 'dashboard');
  // In a bundle, these are files of the program that contains protogate.
  if (!existsSync(folder) || JSON.parse(readFileSync(manifest, 'utf8')).name !== 'protogate') return files;
  for (const name of readdirSync(folder, { recursive: true }) as string[]) add(name, join(folder, name));
  // The sections about findings.
  const doctor = join(PACKAGE_FOLDER, 'docs/DOCTOR.md');
  if (existsSync(doctor)) add('DOCTOR.md', doctor);
  // The package `htm` does not export this file.
  add('preact.js', join(dirname(createRequire(manifest).resolve('htm')), '../preact/standalone.module.js'));
  return files;
}
