import { gunzipSync, gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { configMapName, decodePage, encodePage, fileName, SHARD_COUNT } from '../../../src/api/ledger.ts';
import { JOURNAL_ENTRIES_MAX, Ledger, SMALL_JOURNAL_ENTRIES } from '../../../src/controllers/state/ledger.ts';
import { TimelineTable } from '../../../src/controllers/state/table.ts';
import { KubeApiError } from '../../../src/kube/api-error.ts';
import { MountedLedger } from '../../../src/restore/pod/mounted-ledger.ts';
import { commitTo } from '../../support/controllers/largest.ts';
import { FakeClock } from '../../support/fake-clock.ts';

const never = new AbortController().signal;
const IDS = [1n, 2n, 3n];
const LARGE = JOURNAL_ENTRIES_MAX + 600;

class Pages extends Map<number, Buffer> {
  readonly namespace = 'neon';
  readonly damaged: number[] = [];
  readonly isJournalShared = false;
  writes = 0;
  bytesWritten = 0;
  failsAt = -1;
  journalBytesMax = Infinity;
  read = async (page: number) => this.get(page);
  write = async (page: number, bytes: Buffer) => {
    if (this.writes++ === this.failsAt) throw new Error('refused');
    if (page === 0 && bytes.length > this.journalBytesMax) throw new KubeApiError(422, 'Invalid', 'Too long');
    this.set(page, bytes);
    this.bytesWritten += bytes.length;
  };
}

async function start(pages: Pages, status: object = {}) {
  const table = new TimelineTable({ metadata: {}, status } as never, [], new FakeClock());
  const ledger = new Ledger(table, pages, (page) => pages.damaged.push(page));
  await ledger.load(never);
  return { table, ledger };
}

const commit = (table: TimelineTable, n: number, round = 0, readAtS?: number) => commitTo(table, n, { round, readAtS });

async function filled(count: number) {
  const pages = new Pages();
  const { table, ledger } = await start(pages);
  for (let n = 0; n < count; n++) commit(table, n);
  await ledger.save(never);
  return { pages, table, ledger };
}

const linesOf = (entries: Iterable<readonly [string, { packed: string }]>) =>
  [...entries].map(([key, { packed }]) => `${key} ${packed}`).sort();
const entriesOf = (table: TimelineTable) => [...table.values()].map((record) => [record.name.key, record] as const);
const mount = (pages: Pages, namespace = 'neon', onDamage = (_configMap: string) => {}) =>
  new MountedLedger(
    async () => new Map([...pages].map(([page, bytes]) => [fileName('uid', page), bytes])),
    namespace,
    onDamage,
  );

async function expectStored(pages: Pages, table: TimelineTable) {
  const [next, { entries, isWhole }] = [await start(pages), await mount(pages).read({ clusterUid: 'uid' })];
  expect(linesOf(entriesOf(next.table))).toEqual(linesOf(entriesOf(table)));
  expect(linesOf(entries)).toEqual(linesOf(entriesOf(table)));
  expect([isWhole, next.ledger.needsSave]).toEqual([true, false]);
  return next;
}

test('a read that finds nothing new needs no write', async () => {
  const { table, ledger } = await filled(3);
  commit(table, 1, 0, 1_900_000_000);
  await ledger.check(never);
  expect(ledger.needsSave).toBe(false);
  commit(table, 1, 1);
  expect(ledger.needsSave).toBe(true);
});

test('the next operator and restore get every change and removal, also after a failed write', async () => {
  let { pages, table, ledger } = await filled(LARGE);
  for (const round of [1, 2]) {
    for (let n = 0; n < LARGE; n += round) commit(table, n, round);
    for (let n = round; n < LARGE; n += 50) table.remove(commit(table, n));
    pages.failsAt = pages.writes + 1;
    await expect(ledger.save(never)).rejects.toThrow('refused');
    expect(ledger.needsSave).toBe(true);
    await ledger.save(never);
    ({ table, ledger } = await expectStored(pages, table));
  }
});

/** One turn of the operator, of which a minute has three. */
async function turn(ledger: Ledger) {
  await ledger.save(never);
  await ledger.compact(never);
}

test.each([1_000, 10_000])(
  'one busy timeline of %i costs at most 50 KiB a minute, soon after all were',
  async (count) => {
    const { pages, table, ledger } = await filled(count);
    const kibPerMinute: number[] = [];
    for (let minute = 0; minute < 20; minute++) {
      pages.bytesWritten = 0;
      for (const round of [1, 2, 3]) {
        commit(table, 0, 3 * minute + round);
        await turn(ledger);
      }
      kibPerMinute.push(pages.bytesWritten / 1024);
    }
    expect(Math.max(...kibPerMinute.slice(2))).toBeLessThan(50);
    await expectStored(pages, table);
  },
);

test.each([
  ['the same one', 1, 0, 2],
  ['the same hundred', 100, 0, 50],
  ['another one every minute', 1, 1 / 3, 50],
  ['three others every minute', 1, 1, 75],
  ['300 others every minute', 100, 100, 700],
])('of 10,000 timelines, what is written follows what changes: %s', async (_, busy, step, kibMax) => {
  const { pages, table, ledger } = await filled(10_000);
  for (let round = 0; round < 6; round++) await turn(ledger);
  pages.bytesWritten = 0;
  const minutes = step === 0 ? 5 : step === 100 ? 15 : 200;
  for (let round = 1; round <= 3 * minutes; round++) {
    for (let n = 0; n < busy; n++) commit(table, Math.floor(round * step + n) % 10_000, round);
    await turn(ledger);
  }
  expect(pages.bytesWritten / 1024 / minutes).toBeLessThan(kibMax);
});

test('a journal makes do with the room that other clusters leave it, and fails without any', async () => {
  const { pages, table, ledger } = await filled(300);
  pages.journalBytesMax = 2_000;
  await ledger.save(never);
  await expectStored(pages, table);
  pages.journalBytesMax = 0;
  await expect(ledger.save(never)).rejects.toThrow('Too long');
});

test('a small cluster keeps to one page', async () => {
  const { pages, ledger } = await filled(SMALL_JOURNAL_ENTRIES);
  for (let round = 0; round < 10; round++) await turn(ledger);
  expect([...pages.keys()]).toEqual([0]);
});

test('every write of a compaction leaves a whole ledger, and one that fails holds no change back', async () => {
  for (const failing of [0, 1, 7]) {
    const { pages, table, ledger } = await filled(300);
    for (let round = 1; round < 6; round++) {
      commit(table, round, round);
      table.remove(commit(table, 100 + round));
      await ledger.save(never);
      pages.failsAt = pages.writes + failing;
      await ledger.compact(never).catch(() => undefined);
      pages.failsAt = -1;
      await expectStored(pages, table);
    }
    expect(pages.size > 1).toBe(failing > 0);
  }
});

test.each(['journal', 'shard'])('a %s that was garbled is written again', async (which) => {
  const { pages, table, ledger } = await filled(LARGE);
  pages.set(which === 'journal' ? 0 : Math.max(...pages.keys()), Buffer.from('x'));
  expect((await mount(pages).read({ clusterUid: 'uid' })).isWhole).toBe(false);
  for (let left = pages.size; left > 0 && !ledger.needsSave; left--) await ledger.check(never);
  await ledger.save(never);
  await expectStored(pages, table);
});

test('a damaged journal costs only its own entries, and is reported', async () => {
  const { pages } = await filled(LARGE);
  const inShards = LARGE - decodePage(pages.get(0))!.entries.size;
  pages.set(0, Buffer.from('x'));
  const [{ table, ledger }, mounted] = [await start(pages), await mount(pages).read({ clusterUid: 'uid' })];
  expect([table.size, mounted.entries.size, mounted.isWhole, pages.damaged]).toEqual([inShards, inShards, false, [0]]);
  await ledger.save(never);
  await expectStored(pages, table);
});

test('restore reports a damaged page once, and a missing page not at all', async () => {
  const { pages } = await filled(LARGE);
  const [damaged, missing] = decodePage(pages.get(0))!.shards;
  pages.set(damaged!, Buffer.from('x'));
  expect(pages.delete(missing!)).toBe(true);
  const reported: string[] = [];
  const mounted = mount(pages, 'neon', (configMap) => void reported.push(configMap));
  await mounted.read({ clusterUid: 'uid' });
  await mounted.read({ clusterUid: 'uid' });
  expect(reported).toEqual([configMapName(damaged!)]);
});

test('a page with other line ends or blank lines reads like a clean one', async () => {
  const page = (await filled(3)).pages.get(0)!;
  const saved = gzipSync(gunzipSync(page).toString().replaceAll('\n', '\r\n\r\n'));
  expect(decodePage(saved)).toEqual(decodePage(page));
});

test('a small page that unpacks to masses of lines, facts or words is refused', () => {
  const header = (facts: string) => `{"namespace":"neon","shards":[],"facts":[${facts}]}\n`;
  const key = (n: number) => `${'a'.repeat(32)}/${n.toString(16).padStart(32, '0')}`;
  const texts = [
    header('{}') + Array.from({ length: 50_001 }, (_, n) => key(n)).join('\n'),
    header(`${'{},'.repeat(50_000)}{}`),
    `${header('{}')}${key(0)} 0 ${' '.repeat(2 ** 20)}`,
  ];
  expect(texts.map((text) => decodePage(gzipSync(text)))).toEqual([undefined, undefined, undefined]);
  expect(decodePage(gzipSync(`${header('{}')}${key(0)} 0 -`))?.entries.size).toBe(1);
});

test('a shard of 100,000 timelines fits a ConfigMap', async () => {
  const { table } = await filled(Math.ceil((1.05 * 100_000) / SHARD_COUNT));
  expect(encodePage({ namespace: 'neon', shards: [], entries: new Map(entriesOf(table)) }).length).toBeLessThan(
    2 ** 20,
  );
});

test('restore ignores the ledger of another cluster or namespace, and one that its operator does not keep', async () => {
  const { pages } = await filled(2);
  const reads = [undefined, { clusterUid: 'other' }, {}].map((roster) => mount(pages).read(roster));
  const contents = await Promise.all([...reads, mount(pages, 'copy').read(undefined)]);
  expect(contents.map(({ entries }) => entries.size)).toEqual([2, 0, 0, 0]);
});

test('a page that was cut short is no page', async () => {
  const bytes = (await filled(5)).pages.get(0)!;
  await fc.assert(
    fc.property(fc.nat(bytes.length - 1), (length) => decodePage(bytes.subarray(0, length)) === undefined),
  );
});

describe('after an operator that did not keep the ledger', () => {
  const LATER = '2030-01-01T00:00:00Z';

  /** The ledger has the timelines 0 to 2. The status is that of an operator that knew `known`, and stored `named` of them. */
  async function restart(
    known: number[],
    { named = known, lastSeen = LATER, keepsLedger = false, more = {}, firstReadAtS = 1_800_000_000 } = {},
  ) {
    const { pages, table, ledger } = await filled(3);
    commit(table, 0, 1, firstReadAtS);
    await ledger.save(never);
    const { table: last } = await start(new Pages());
    for (const n of named) commit(last, n);
    const status = {
      ...last.stored.write(last.values(), IDS as never, keepsLedger),
      timelines: { total: known.length },
      safekeepers: [{ id: 1, lastSeen }],
      ...more,
    };
    return { pages, ...(await start(pages, JSON.parse(JSON.stringify(status)))) };
  }

  const everyName = new TimelineTable({ metadata: {} } as never, [], new FakeClock());
  const NAMES = [0, 1, 2, 3].map((n) => commit(everyName, n).name);

  /** One list for each safekeeper, undefined if it does not respond. Returns the table's timelines. */
  function scan(table: TimelineTable, ...lists: Array<number[] | undefined>): number[] {
    const views = lists.map((list, at) => ({
      id: IDS[at],
      state: { kind: list === undefined ? 'Unreachable' : 'Reachable' },
      timelines: list && new Map(list.map((n) => [NAMES[n]!.key, NAMES[n]])),
    }));
    table.follow(
      { startedMs: 0, views: new Map(views.map((each) => [each.id, each])) } as never,
      views as never,
      undefined,
    );
    return NAMES.flatMap(({ key }, n) => (table.get(key) === undefined ? [] : n));
  }

  test.each([[[0, 1]], [[]]])('a timeline that it saw go stays deleted (the status names %j)', async (named) => {
    const { pages, table, ledger } = await restart([0, 1], { named });
    expect(scan(table, [0, 1], [0, 1], [0, 1])).toEqual([0, 1]);
    expect([table.takeForgotten(), table.takeForgotten()]).toEqual([[NAMES[2]!.key], []]);
    expect(table.get(NAMES[1]!.key)!.positions.baseline).toEqual(everyName.get(NAMES[1]!.key)!.positions.baseline);
    await ledger.save(never);
    await expectStored(pages, table);
  });

  test('also if it saw another one come', async () => {
    const { table } = await restart([0, 1, 3]);
    expect(scan(table, [0, 1, 3], [0, 1, 3], [0, 1, 3])).toEqual([0, 1, 3]);
  });

  test('its entry stays until every safekeeper has sent a list, and counts if one has it', async () => {
    const { pages, table, ledger } = await restart([0, 1]);
    expect(scan(table, [0, 1], [0, 1], undefined)).toEqual([0, 1]);
    await ledger.check(never);
    await ledger.save(never);
    expect((await mount(pages).read(undefined)).entries.size).toBe(3);
    expect(scan(table, [0, 1], [0, 1], [0, 1, 2])).toEqual([0, 1, 2]);
    expect(table.get(NAMES[2]!.key)).toMatchObject({ isInherited: true, packed: everyName.get(NAMES[2]!.key)!.packed });
  });

  const ONLY_TWO = [0, 1];
  test.each([
    ['the status names it', [0, 2], {}, [0, 3]],
    ['the count needs it, although a new timeline makes up for it', [0, 1, 2], { named: [] }, [0, 1, 3]],
    ['another timeline was deleted, but one more is missing', ONLY_TWO, { named: [] }, [0]],
    ['it was read after the status was written', ONLY_TWO, { lastSeen: '2020-01-01T00:00:00Z' }, ONLY_TWO],
    [
      'another one was read after it',
      [0, 1],
      { lastSeen: new Date(1_850_000_000_000).toISOString(), firstReadAtS: 1_860_000_000 },
      ONLY_TWO,
    ],
    ['the ledger was kept, and is only late', ONLY_TWO, { keepsLedger: true }, ONLY_TWO],
    ['0.3.0 has kept it', ONLY_TWO, { more: { protection: { timelines: { areAllStored: true } } } }, ONLY_TWO],
    ['the status has no count', ONLY_TWO, { more: { timelines: undefined } }, ONLY_TWO],
  ])('a timeline that no safekeeper has is not forgotten if %s', async (_, known, options, list) => {
    const { table } = await restart(known, options);
    expect(scan(table, list, list, list)).toContain(2);
  });
});
