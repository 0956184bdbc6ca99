import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('../../../', import.meta.url));
const protocol = join(root, 'docs/protocol');

const read = (file: string) => readFileSync(file, 'utf8');
const filesUnder = (folder: string, ending: RegExp) =>
  readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
    .filter((file) => ending.test(file))
    .map((file) => join(root, folder, file));

const CITATION = /(?:([a-z-]+\.md)\)? )?§(\d+(?:\.\d+)*)(?:,? (?:rule|step|row|item)s? (\d+))?/g;

interface Citation {
  readonly page: string;
  readonly section: string;
  /** Number of a rule, step or row in the section. */
  readonly entry: string | undefined;
  readonly file: string;
}

/** A § without a page refers to the page of the citation directly before it (`cluster.md §2.4, §2.5`). In a protocol page, it refers to that page. */
function citationsIn(file: string): Citation[] {
  const own = dirname(file) === protocol ? basename(file) : undefined;
  let page: string | undefined;
  let end = -1;
  return [...read(file).matchAll(CITATION)].flatMap(({ 0: { length }, 1: named, 2: section = '', 3: entry, index }) => {
    page = named ?? (index - end === 2 ? page : own);
    end = index + length;
    return page === undefined ? [] : [{ page, section, entry, file: relative(root, file) }];
  });
}

/** Returns the text of each section, by section number. */
function sectionsOf(page: string): Map<string, string> {
  const parts = read(join(protocol, page)).split(/^#{2,3} (\d+(?:\.\d+)*)\b.*$/m);
  return new Map(parts.flatMap((part, i) => (i % 2 === 1 ? [[part, parts[i + 1] ?? ''] as const] : [])));
}

/** Returns the anchors of a page: GitHub derives them from the headings, and `<a id>` adds others. */
function anchorsOf(page: string): Set<string> {
  const text = read(page);
  const headings = [...text.replace(/^```.*?^```/gms, '').matchAll(/^#+ (.+)$/gm)].map(([, heading = '']) => heading);
  const slugs = headings.map((heading) =>
    heading
      .toLowerCase()
      .replace(/[^\p{L}\p{N}\s_-]/gu, '')
      .replaceAll(' ', '-'),
  );
  return new Set([...slugs, ...[...text.matchAll(/<a id="(.+?)">/g)].map(([, id = '']) => id)]);
}

const hasEntry = (section: string | undefined, entry: string) => new RegExp(`^(${entry}\\. |\\| ${entry} \\|)`, 'm').test(section ?? '');

function resolves({ page, section, entry }: Citation): boolean {
  if (!existsSync(join(protocol, page))) return read(join(protocol, 'README.md')).includes(`| \`${page} §${section}\` |`);
  const sections = sectionsOf(page);
  const text = sections.get(section);
  if (text !== undefined) return entry === undefined || hasEntry(text, entry);
  // §8.10 can mean rule 10 of §8.
  const dot = section.lastIndexOf('.');
  return entry === undefined && dot > 0 && hasEntry(sections.get(section.slice(0, dot)), section.slice(dot + 1));
}

describe('docs', () => {
  it('contain every cited section of a protocol page', () => {
    const files = [
      ...['src', 'test', 'bench', 'proto'].flatMap((folder) => filesUnder(folder, /\.(ts|proto|jsonl)$/)),
      ...filesUnder('docs', /\.md$/),
    ].filter((file) => file !== fileURLToPath(import.meta.url));
    const citations = files.flatMap(citationsIn);
    assert.ok(citations.length > 100, `only ${citations.length} found: the pattern must be wrong`);
    const missing = citations
      .filter((citation) => !resolves(citation))
      .map(({ file, page, section, entry }) => `${file}: ${page} §${section}${entry === undefined ? '' : `, entry ${entry}`}`);
    assert.deepEqual(missing, []);
  });

  it('quote only log messages that exist in src', () => {
    const pages = ['docs/OPERATING.md', 'docs/kotlin.md'].map((page) => read(join(root, page))).join('\n');
    const rows = pages.matchAll(/^\| (?:error|warn|info|debug) \| (.*?) \|/gm);
    const quotes = [...rows].flatMap(([, message = '']) => [...message.matchAll(/`(.+?)`/g)].map(([, quote = '']) => quote));
    assert.ok(quotes.length > 20, `only ${quotes.length} found: the pattern must be wrong`);
    const lines = filesUnder('src', /\.ts$/).flatMap((file) => read(file).split('\n'));
    // In a quote, … stands for any text.
    const isLogged = (quote: string) => lines.some((line) => quote.split('…').every((part) => line.includes(part.trim())));
    assert.deepEqual(
      quotes.filter((quote) => !isLogged(quote)),
      [],
    );
  });

  it('name only existing files in ARCHITECTURE.md, PERFORMANCE.md and CONTRIBUTING.md', () => {
    const isPath = /^[\w.*-]+(\/|\.(ts|mjs|cjs|json|proto)$)/;
    const paths = ['docs/ARCHITECTURE.md', 'docs/PERFORMANCE.md', 'CONTRIBUTING.md'].flatMap((page) =>
      [
        ...read(join(root, page))
          // The section about dependencies names files of other packages.
          .replace(/^```.*?^```|^## Updating dependencies.*?^## /gms, '')
          .matchAll(/`([^`]+)`/g),
      ]
        .flatMap(([, code = '']) => code.replace(/<\w+>/g, '*').split(' '))
        .filter((word) => isPath.test(word) && !word.startsWith('protogate/')),
    );
    assert.ok(paths.length > 100, `only ${paths.length} found: the pattern must be wrong`);
    // Paths start at src/ or at the root. `*` means the name of a dialect.
    const exists = (path: string) => ['src', '.'].some((folder) => existsSync(join(root, folder, path.replaceAll('*', 'csharp'))));
    assert.deepEqual(
      paths.filter((path) => !exists(path)),
      [],
    );
  });

  it('link only to existing files and sections', () => {
    const inRoot = readdirSync(root)
      .filter((file) => file.endsWith('.md'))
      .map((file) => join(root, file));
    const others = [...filesUnder('interop', /README\.md$/), ...filesUnder('examples', /README\.md$/), join(root, 'compose/README.md')];
    const pages = [...filesUnder('docs', /\.md$/), ...inRoot, ...others];
    const resolvesFrom = (page: string, link: string) => {
      const [path = '', anchor] = link.split('#');
      const target = path === '' ? page : resolve(dirname(page), path);
      return existsSync(target) && (anchor === undefined || !target.endsWith('.md') || anchorsOf(target).has(anchor));
    };
    const broken = pages.flatMap((page) =>
      [...read(page).matchAll(/\]\((?!https?:)([^)\s]+)/g)]
        .map(([, link = '']) => link)
        .filter((link) => !resolvesFrom(page, link))
        .map((link) => `${relative(root, page)}: ${link}`),
    );
    assert.deepEqual(broken, []);
  });
});
