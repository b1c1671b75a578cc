import { hash } from 'node:crypto';
import { gunzipSync, gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { decodePage, encodePage, fileName, SHARD_COUNT } from '../../../src/api/ledger.ts';
import { unpackPositions } from '../../../src/api/packed-positions.ts';
import { JOURNAL_ENTRIES_MAX, Ledger } from '../../../src/controllers/state/ledger.ts';
import { TimelineTable } from '../../../src/controllers/state/table.ts';
import { NO_MEMBER_FACTS } from '../../../src/domain/replicas/timeline-facts.ts';
import { MountedLedger } from '../../../src/restore/pod/mounted-ledger.ts';
import { FakeClock } from '../../support/fake-clock.ts';

const never = new AbortController().signal;
const IDS = [1n, 2n, 3n];
const WHOLE = { ...NO_MEMBER_FACTS, members: IDS, membersWhenWhole: IDS, holders: IDS };
const LARGE = JOURNAL_ENTRIES_MAX + 600;

class Pages extends Map<number, Buffer> {
  readonly namespace = 'neon';
  readonly damaged: number[] = [];
  writes = 0;
  failsAt = -1;
  read = async (page: number) => this.get(page);
  write = async (page: number, bytes: Buffer) => {
    if (this.writes++ === this.failsAt) throw new Error('refused');
    this.set(page, bytes);
  };
}

async function start(pages: Pages) {
  const table = new TimelineTable({ metadata: {} } as never, [], new FakeClock());
  const ledger = new Ledger(table, pages, (page) => pages.damaged.push(page));
  await ledger.load(never);
  return { table, ledger };
}

/** As hard to compress as records get: a tenant of its own, four terms, and replicas at different positions. */
function commit(table: TimelineTable, n: number, round = 0, readAtS = 1_800_000_000 + n) {
  const [name, digits] = [hash('sha256', `${n}`), hash('sha512', `${n} ${round}`)];
  const part = (at: number, length = 9) => digits.slice(10 * at, 10 * at + length);
  const [term, near] = [`1a${part(0, 8)}`, (at: number) => part(1, 5) + part(at, 4)];
  const terms = [1, 2, 3, 4].map((at) => `${term}${at}:${part(1 + at)}`).join(':');
  const replicas = [1, 2, 3].map((id) => `${id}:${near(5 + id)}:${near(8 + id)}:${term}4:${term}4:0`);
  const line = `${part(12, 8)}:${near(6)}:0:${near(8)}:${term}4:${readAtS.toString(16)}:0:0:${terms} ${replicas.join(' ')}`;
  const record = table.add({ tenantId: name.slice(0, 32), timelineId: name.slice(32) } as never);
  record.learn({ memberFacts: WHOLE as never, positions: unpackPositions(line) });
  return record;
}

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
const mount = (pages: Pages, namespace = 'neon') =>
  new MountedLedger(async () => new Map([...pages].map(([page, bytes]) => [fileName('uid', page), bytes])), namespace);

async function expectStored(pages: Pages, table: TimelineTable) {
  const [next, { entries, isWhole }] = [await start(pages), await mount(pages).read({ clusterUid: 'uid' })];
  expect(linesOf(entriesOf(next.table))).toEqual(linesOf(entriesOf(table)));
  expect(linesOf(entries)).toEqual(linesOf(entriesOf(table)));
  expect([isWhole, next.ledger.isBehind]).toEqual([true, false]);
  return next;
}

test('a read that finds nothing new needs no write', async () => {
  const { table, ledger } = await filled(3);
  commit(table, 1, 0, 1_900_000_000);
  await ledger.check(never);
  expect(ledger.isBehind).toBe(false);
  commit(table, 1, 1);
  expect(ledger.isBehind).toBe(true);
});

test('the next operator and restore get every change and removal, also after a failed write', async () => {
  let { pages, table, ledger } = await filled(LARGE);
  for (const round of [1, 2]) {
    for (let n = 0; n < LARGE; n += round) commit(table, n, round);
    for (let n = round; n < LARGE; n += 50) table.remove(commit(table, n));
    pages.failsAt = pages.writes + 1;
    await expect(ledger.save(never)).rejects.toThrow('refused');
    expect(ledger.isBehind).toBe(true);
    await ledger.save(never);
    ({ table, ledger } = await expectStored(pages, table));
  }
});

test.each(['journal', 'shard'])('a %s that was garbled is written again', async (which) => {
  const { pages, table, ledger } = await filled(LARGE);
  pages.set(which === 'journal' ? 0 : Math.max(...pages.keys()), Buffer.from('x'));
  expect((await mount(pages).read({ clusterUid: 'uid' })).isWhole).toBe(false);
  for (let left = pages.size; left > 0 && !ledger.isBehind; left--) await ledger.check(never);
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
  fc.assert(fc.property(fc.nat(bytes.length - 1), (length) => decodePage(bytes.subarray(0, length)) === undefined));
});
