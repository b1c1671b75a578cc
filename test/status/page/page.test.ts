import { expect, test } from 'vitest';
import { QUESTIONS, viewCluster } from '../../../src/status/model/cluster.ts';
import { reportLines } from '../../../src/status/text/report.ts';
import { html } from '../../../src/status/page/parts.ts';
import { listPage } from '../../../src/status/page/list-page.ts';
import { statusPage } from '../../../src/status/page/page.ts';
import { pageContext } from '../../../src/status/page/page-data.ts';
import { timelinePage } from '../../../src/status/page/timeline-page.ts';
import { CHROMIUM, framed, runChromium } from '../../support/chromium.ts';
import {
  absentNotice,
  clusterObject,
  NOW_MS,
  overview,
  quorumLostStatus,
  REDUNDANT,
  redundantStatus,
  timelineIdOf,
  timelineObject,
} from '../../support/status/objects.ts';
import { dataOf, healthy, lostDisk, outage, type Scene, withStatus } from '../../support/status/scenes.ts';

const HOSTILE = '<script>alert(1)</script><img src=x onerror="alert(2)">';

const context = pageContext(NOW_MS);
const page = (scene: Scene) => statusPage(dataOf(scene).overview, context);
const list = (scene: Scene, query: Record<string, string>) => listPage(dataOf(scene), new URLSearchParams(query));
const details = (scene: Scene) => timelinePage(scene.timelines[0]!, dataOf(scene).overview, context);
const textOf = (markup: string) =>
  markup
    .replaceAll(/<[^>]*>/g, ' ')
    .replaceAll(/\s+/g, ' ')
    .trim();
const rowsOf = (markup: string) =>
  [...markup.matchAll(/<th scope="row">.*?<\/tr>/gs)].map(([row]) => textOf(row.replace(/<small>.*?<\/small>/s, '')));
const gone = (name: string): Scene => ({ ...outage(1), timelines: [timelineObject(name, quorumLostStatus())] });

test('inserted values are text', () => {
  expect(html`<b title="${'"&\u001b[31m'}">${HOSTILE}</b>`.markup).toBe(
    '<b title="&quot;&amp; [31m">&lt;script&gt;alert(1)&lt;/script&gt;&lt;img src=x ' +
      'onerror=&quot;alert(2)&quot;&gt;</b>',
  );
});

test('10,000 timelines are a row for each trouble, the worst first', () => {
  const text = page(lostDisk(10_000));
  expect(rowsOf(text)).toEqual([
    '✖ billing ApprovalNeeded Present Lost Present',
    '▲ 2 timelines Pulling Present Restoring Present',
    '▲ 4,997 timelines Queued Present Lost Present',
    '● 5,000 timelines Redundant Present Present Present',
  ]);
  expect(text.length).toBeLessThan(15_000);
});

test('timelines without objects are counted', () => {
  expect(rowsOf(page({ ...lostDisk(14), timelines: [] })).map((row) => row.split(' No details')[0])).toEqual([
    '✖ 1 timeline Blocked',
    '▲ 6 timelines Degraded',
    '● 7 timelines Redundant',
  ]);
});

test('timelines without a cluster are shown', () => {
  expect(rowsOf(statusPage(overview([], gone('a').timelines), context))).toEqual(['✖ a QuorumLost Present Lost Lost']);
});

test('terminal and page give the same answers', () => {
  for (const scene of [healthy(2), lostDisk(14), outage(8), gone('a')]) {
    const seen = dataOf(scene).overview;
    const terminal = reportLines(seen, context)
      .flat()
      .map(({ text }) => text)
      .join('');
    const { answers } = viewCluster(scene.cluster, seen, context);
    const texts = QUESTIONS.map((question) => answers[question]).flatMap(({ verdict, notes }) => [
      verdict,
      ...notes.flatMap(({ text = '', command = '' }) => [text, command]),
    ]);
    for (const output of [terminal, textOf(page(scene))])
      expect(texts.filter((text) => !output.includes(text))).toEqual([]);
  }
});

test('a list has pages, and finds names and ids', () => {
  const scene = healthy(250);
  const count = (query: Record<string, string>) => list(scene, query).match(/<li>/g)?.length ?? 0;
  expect(['1', '3', '99', '-1', 'x'].map((page) => count({ page }))).toEqual([100, 50, 50, 100, 100]);
  expect(['safe-24', ` ${timelineIdOf('safe-7').toUpperCase()}`, '.*'].map((q) => count({ q }))).toEqual([11, 1, 0]);
  expect(list(scene, { group: 'healed' })).toContain('No timeline is in this state any more.');
});

test('the details of a timeline have the command that accepts a loss, after its cost', () => {
  expect(textOf(details(gone('a')))).toContain('bytes of WAL (16.0 MiB): kubectl safekeepers force-donor a -n neon');
});

test('computes that need their new list have a row, and the value is behind it', () => {
  const replacement = { safekeepers: [3], hasMoved: true, computeHasList: false, neonSafekeepers: 'sk-4:5454' };
  const timelines = [
    timelineObject('moved', { ...redundantStatus(), replacement: { ...replacement, problem: 'it is busy' } }),
    timelineObject('told', { ...redundantStatus(), replacement: { ...replacement, computeHasList: true } }),
  ];
  const scene = { ...healthy(2), timelines };
  expect(rowsOf(page(scene))[0]).toContain('moved Redundant, but its compute needs the new list of safekeepers');
  for (const text of [list(scene, {}), details(scene)]) expect(text.match(/sk-4:5454/g)).toHaveLength(1);
  expect(details(scene)).toContain('has not changed this timeline&#39;s safekeepers: it is busy');
});

test('no text of a resource becomes markup', () => {
  const timelines = [timelineObject(HOSTILE, { ...quorumLostStatus(), message: HOSTILE }, { cluster: HOSTILE })];
  const scene = { cluster: clusterObject(HOSTILE, REDUNDANT), timelines };
  for (const text of [page(scene), details(scene), list(scene, { q: HOSTILE })]) {
    expect(text).toContain('&lt;script&gt;');
    expect(text.match(/<(script|img)/g)).toBeNull();
  }
});

test('a cluster without an operator is reported first', () => {
  const text = statusPage({ ...dataOf(healthy(1)).overview, notices: [absentNotice()] }, context);
  expect(textOf(text.split('<main>')[1] ?? '')).toMatch(/^No operator manages/);
});

if (CHROMIUM === undefined) console.warn('SKIPPED: chromium is not on the PATH, so the status page was not laid out');

test.skipIf(CHROMIUM === undefined)(
  'on a phone and a laptop the answers are on the first screen, and nothing is too wide',
  async () => {
    const long = gone('main-7c1f0e8a-4f2a9b1c7d3e8056a1b94c0e62d7f385');
    const pages = [page(lostDisk(10_000)), page(outage(14)), page(long), details(long), list(long, {})];
    const frames = pages.flatMap((each) => [framed(each, 390, 844), framed(each, 1280, 720)]);
    const script = `onload = () => {
    document.title = [...document.querySelectorAll('iframe')].map(({ contentDocument: page, height }) => {
      const isWide = [...page.querySelectorAll('html, .panel, .cell, article')].some((box) => box.scrollWidth > box.clientWidth);
      const isLow = page.querySelector('.answers')?.getBoundingClientRect().bottom > height;
      return isWide ? 'wide' : isLow ? 'low' : 'fits';
    });
    document.body.remove();
  }`;
    const dump = await runChromium(`${frames.join('')}<script>${script}</script>`, '--dump-dom');
    expect(/<title>(.*?)</.exec(dump)?.[1]?.split(',')).toEqual(frames.map(() => 'fits'));
  },
);

test('a safekeeper is shown with its pod, its node and its free space', () => {
  const [first, ...others] = healthy(1).cluster.status.safekeepers;
  const placed = { ...first, pod: 'sk-0', node: 'worker-a', disk: { freeBytes: 2 ** 30, capacityBytes: 2 ** 33 } };
  const scene = withStatus(healthy(1), { safekeepers: [placed, ...others] });
  for (const text of [page(scene), details(scene)])
    expect(text).toMatch(/pod sk-0.*node worker-a.*1\.0 GiB free \(12%\)/s);
});
