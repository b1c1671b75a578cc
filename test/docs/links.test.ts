import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { expect, test } from 'vitest';

const ROOT = resolve(import.meta.dirname, '../..');
const read = (path: string) => readFileSync(join(ROOT, path), 'utf8');
const filesIn = (folder: string, ending: string) =>
  readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith(ending))
    .map((name) => join(folder, name));

const PAGES = ['README.md', 'CHANGELOG.md', 'SECURITY.md', ...filesIn('docs', '.md')];

/** Printed by the messages, alerts and CRDs of released versions. Never remove one. */
const RELEASED_LINKS = [
  'docs/alerts.md#safekeeperallreplicaslost',
  'docs/alerts.md#safekeeperclusterneedsaperson',
  'docs/alerts.md#safekeeperclusterunwatched',
  'docs/alerts.md#safekeeperdoesnotanswer',
  'docs/alerts.md#safekeepernextfailuremaylosecommits',
  'docs/alerts.md#safekeeperoperatordown',
  'docs/alerts.md#safekeeperquorumlost',
  'docs/alerts.md#safekeeperreplicalostforlong',
  'docs/alerts.md#safekeepertimelinesneedaperson',
  'docs/guides/protection.md',
  'docs/guides/replacing.md',
  'docs/guides/restore.md#seals',
  'docs/guides/snapshot-files.md',
  'docs/lost-timelines.md',
  'docs/runbooks/alerts.md#safekeeperclusterunprotected',
  'docs/runbooks/alerts.md#safekeepercommitsstopped',
  'docs/runbooks/lost-timelines.md',
  'docs/runbooks/troubleshooting.md#leftoverseals',
  'docs/runbooks/troubleshooting.md#timelinedeleted',
  'docs/snapshot-files.md',
  'docs/troubleshooting.md',
];

/** The anchors of a page's headings, as GitHub makes them. */
function anchorsOf(page: string): string[] {
  const headings = read(page).matchAll(/^#+ (.+)$/gm);
  return [...headings].map(([, heading = '']) =>
    heading
      .replace(/^\[(.+)\]\(.+\)$/, '$1')
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N} _-]/gu, '')
      .replaceAll(' ', '-'),
  );
}

const exists = (page: string, anchor: string | undefined) =>
  existsSync(join(ROOT, page)) && (anchor === undefined || anchorsOf(page).includes(anchor));

const isBroken = (link: string) => {
  const [page = '', anchor] = link.split('#');
  return !exists(page, anchor);
};

test('every link between the pages leads to a file and a heading', () => {
  const broken = PAGES.flatMap((page) =>
    [...read(page).matchAll(/\]\((?!https?:)([^)#\s]*)(?:#([^)\s]+))?\)/g)].flatMap(([link, path = '', anchor]) => {
      const target = path === '' ? page : relative(ROOT, resolve(ROOT, dirname(page), path));
      return exists(target, anchor) ? [] : [`${page}: ${link}`];
    }),
  );
  expect(broken).toEqual([]);
});

test('links that released versions print still lead somewhere', () => {
  expect(RELEASED_LINKS.filter(isBroken)).toEqual([]);
});

test('every page that the code or a manifest names exists, and is not just a forwarding page', () => {
  const files = [...filesIn('src', '.ts'), ...filesIn('deploy', '.yaml'), 'Makefile'];
  const links = files.flatMap((file) => read(file).match(/\bdocs\/[\w/-]+\.md(#[\w-]+)?/g) ?? []);
  expect(links.length).toBeGreaterThan(20);
  expect(links.filter((link) => isBroken(link) || dirname(link) === 'docs')).toEqual([]);
});

test('every safety rule that a comment names is on the page that it names', () => {
  const cited = [...filesIn('src', '.ts'), ...filesIn('test', '.ts')].flatMap((file) => {
    const text = read(file).replaceAll(/\s*\n\s*(?:\*|\/\/)?\s*/g, ' ');
    return [...text.matchAll(/"([^"]+)" in (docs\/internals\/(?:safety|recovery|histories|rescue|starts)\.md)/g)].map(
      ([, rule, page]) => ({ file, rule, page }),
    );
  });
  expect(cited.length).toBeGreaterThan(20);
  expect(cited.filter(({ rule, page }) => !read(page).includes(`**${rule}**`))).toEqual([]);
});
