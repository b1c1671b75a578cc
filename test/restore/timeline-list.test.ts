import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { parseTimelineArgument } from '../../src/cli/options/values.ts';
import { parseTimelineList } from '../../src/restore/timeline-list.ts';

const [T, A, B] = ['1f'.repeat(16), '2e'.repeat(16), '3d'.repeat(16)];
const BOTH = [A, B].map((timelineId) => ({ tenantId: T, timelineId }));
const ITEMS = [A, B].map((id) => ({ tenant_id: T, timeline_id: id }));
const TITLES = 'branch,tenant_id,timeline_id';
const uuid = (id: string) => id.replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');

test.each(
  Object.entries({
    comments: `# tenant and timeline of "the shop\n# tenant ${T}\n${T}/${A}\n\n${T} ${B} # a child of ${T}/${A}`,
    'a comment that describes the form': `# tenant/timeline\n${T}/${A}\n${T}/${B} # a/b`,
    'UUIDs and bytea': `${uuid(T)}/${uuid(A).toUpperCase()}\n\\x${T}|\\x${B}`,
    'offloaded timelines': JSON.stringify({ timelines: [ITEMS[0]], offloaded: [ITEMS[1]], shards: [1] }),
    'the output of status': JSON.stringify({
      items: [{ kind: 'SafekeeperCluster', spec: {} }, ...BOTH.map((spec) => ({ kind: 'SafekeeperTimeline', spec }))],
    }),
    directories: `/data/${T}/${A}/\n./${T}/${B}`,
    'names with #': `${TITLES}\n#411,${T},${A}\n"#412 fix login",${T},${B}`,
    'such names without titles': `main,${T},${A}\n"#412 fix login",${T},${B}`,
    'a caption and row numbers': `Tenant timeline report\n\n#;Timeline ID;Tenant ID\n1;${A};${T}\n2;${B};${T}`,
    'joined exports': `${TITLES}\na,${T},${A}\n${TITLES}\nb,${T},${B}`,
    'other ids': `tenant,ancestor_timeline_id,timeline_id,tenant_id\nshop,,${A},${T}\nshop,${A},${B},${T}`,
    psql: ` name | tenant_id | timeline_id\n---+---+---\n "a +| ${T} | ${A}\n b | | \n c|d | ${T} | ${B}\n(2 rows)\n`,
    Markdown: `| timeline | tenant |\n|---|---|\n| \`${A}\` | ${T} |\n| ${B} | ${T} |`,
    kubectl: `NAME  NOTE  TENANT  TIMELINE\na    ${T}  ${A}\nb  two words  ${T}  ${B}`,
    'JSON of a safekeeper': JSON.stringify(ITEMS),
    'JSON of the storage controller': JSON.stringify({ timelines: ITEMS }),
    'JSON of kubectl': JSON.stringify({ items: BOTH.map((spec) => ({ spec })) }),
    'JSON of jq': ITEMS.map((item) => JSON.stringify(item, null, 2)).join('\n'),
    'JSON strings': JSON.stringify([`${T}/${A}`, `${T}/${B}`]),
  }),
)('a list may have %s', (_what, text) => expect(parseTimelineList(text, 'list')).toEqual(BOTH));

test.each([
  [`${T}/${A}\n# ${T}/${B}`, 'list:2: begins with # but holds ids'],
  [`${TITLES}\n#412,${T},oops`, 'list:2: begins with # but holds ids'],
  [`${T}/${A} ${T}/${B}`, 'list:1: must be'],
  [`${T}/${A}0`, 'list:1: must be'],
  [`${T}/${A}\n${TITLES}\nb,${T},${B}`, 'list:2: must be'],
  [`caption\n${TITLES}\n"a\nb",${T},${A}\nc,,`, 'list:5: must be'],
  [`name,parent,tenant,timeline\na,b,${A},${T},${B}`, 'list:2: must be'],
  [`${TITLES}\n"a,${T},${A}\nb",${T},${B}`, 'list:2: a quote is not closed'],
  [`${TITLES}\n"a,${T},${A}`, 'list:2: a quote is not closed'],
  [JSON.stringify([...ITEMS, { tenant_id: T }]), 'list: item 3 must have'],
  [JSON.stringify(ITEMS).slice(0, -1), 'list is not valid JSON'],
])('what is unclear is refused with its place (%#)', (text, message) => {
  expect(() => parseTimelineList(text, 'list')).toThrow(message);
});

test('no text in another cell changes the list', async () => {
  const name = fc.string({ unit: fc.constantFrom(...'#",;|/\t\n -a['.split('')) });
  await fc.assert(
    fc.property(name, name, fc.constantFrom(',', ';', '\t', '|'), (first, second, delimiter) => {
      const row = (text: string, id: string) => [`"${text.replaceAll('"', '""')}"`, T, id];
      const text = [TITLES.split(','), row(first, A), row(second, B)].map((cells) => cells.join(delimiter)).join('\n');
      expect(parseTimelineList(text, 'list')).toEqual(BOTH);
    }),
  );
});

test('an argument may have dashes, too', () => {
  expect(parseTimelineArgument(`${uuid(T)}/${uuid(A)}/`)).toEqual(BOTH[0]);
});

test('a line that was joined to a comment is not dropped', () => {
  expect(() => parseTimelineList(`${T}/${A} # main${T}/${B}\n`, 'list')).toThrow('list:1');
});

const [FIRST, SECOND] = ['1', '2'].map((digit) => ({ tenant_id: 'a'.repeat(32), timeline_id: digit.repeat(32) }));
const fromJson = (document) =>
  parseTimelineList(JSON.stringify(document), 'list').map(({ timelineId }) => timelineId[0]);
const RESULT = { result: 'Part', refused: 1, failed: 0, untried: 0 };
const LACKING = [{ tenant: FIRST.tenant_id, timeline: FIRST.timeline_id, reason: 'QuorumLost' }];

test.each([
  ['only offloaded ones', { offloaded: [FIRST, SECOND] }, ['1', '2']],
  ['a list further down', { timelines: [FIRST], shards: [{ id: 0, archived: [SECOND] }] }, ['1', '2']],
  ['a timeline with branches', { ...FIRST, timelines: [SECOND] }, ['1', '2']],
  ['the result of restore', { ...RESULT, lacking: LACKING }, ['1']],
])('JSON with %s is read whole', (_name, document, expected) => {
  expect(fromJson(document)).toEqual(expected);
});

test.each([
  ['a mistyped offloaded one', { timelines: [FIRST], offloaded: [{ ...SECOND, timeline_id: '22' }] }],
  ['a mistyped one elsewhere', { timelines: [FIRST], archived: [{ ...SECOND, timeline_id: '22' }] }],
  ['one page of a list', { metadata: { continue: 'more' }, items: [FIRST] }],
  ['a result that names only some', { ...RESULT, untried: 5, lacking: LACKING }],
])('JSON with %s is refused', (_name, document) => {
  expect(() => fromJson(document)).toThrow(expect.objectContaining({ reason: 'BadUsage' }));
});
