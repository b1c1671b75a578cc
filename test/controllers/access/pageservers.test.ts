import { expect, test } from 'vitest';
import { systemClock } from '../../../src/base/clock.ts';
import { Failure } from '../../../src/base/failure.ts';
import { Positions } from '../../../src/controllers/access/pageservers/positions.ts';
import { ShardDirectory } from '../../../src/controllers/access/pageservers/shard-directory.ts';
import { forcedInPlaceOf, isForced, replacedBy } from '../../../src/controllers/access/pageservers/forced-timeout.ts';
import { Uploads } from '../../../src/controllers/access/pageservers/uploads.ts';
import { parseTypedTimeline } from '../../../src/domain/ids.ts';
import { HttpClient } from '../../../src/http/client.ts';
import { parsePageserverUrls } from '../../../src/safekeeper/storage-controller-answers.ts';
import { FakeClock } from '../../support/fake-clock.ts';
import { startHttpStub } from '../../support/http-stub.ts';

const [TENANT, TIMELINE, OTHER] = ['a', 'b', 'c'].map((digit) => digit.repeat(32)) as [string, string, string];
const ID = parseTypedTimeline(TENANT, TIMELINE)!;
const { signal } = new AbortController();

const shard = (suffix = '', generation = 1) => ({ id: TENANT + suffix, generation, state: { slug: 'Active' } });
const info = (at: string, uploaded = at, more = {}) => ({
  timeline_id: TIMELINE,
  state: 'Active',
  last_record_lsn: at,
  prev_record_lsn: '0/1',
  disk_consistent_lsn: uploaded,
  remote_consistent_lsn: '0/0',
  remote_consistent_lsn_visible: uploaded,
  pg_version: 17,
  ...more,
});

/** Each pageserver is its responses by the end of their paths. */
async function pageservers(...all: Array<Record<string, unknown>>) {
  const stubs = await Promise.all(
    all.map((routes) =>
      startHttpStub(({ url = '' }, response) => {
        const body =
          Object.entries({ _offloaded: { offloaded: [] }, ...routes }).find(([end]) => url.endsWith(end))?.[1] ?? null;
        response.end(JSON.stringify(body));
      }),
    ),
  );
  const http = new HttpClient();
  const directory = new ShardDirectory({ http, findUrls: async () => stubs.map(({ url }) => url), clock: systemClock });
  const positions = new Positions({
    onFound: () => {},
    directory,
    tenants: () => [],
    onMoved: () => undefined,
    clock: systemClock,
    closed: signal,
  });
  await new Promise<void>((resolve) => void positions.read(ID, resolve));
  return {
    positions,
    answer: positions.read(ID)!.answer,
    uploads: new Uploads({ directory, controller: undefined, clock: systemClock }),
    changes: () => stubs.flatMap(({ requests }) => requests.filter(({ method }) => method !== 'GET')),
    [Symbol.asyncDispose]: async () => {
      await Promise.all([http, ...stubs].map((each) => each[Symbol.asyncDispose]()));
    },
  };
}

test('a branch list from just before a given time is fetched again at once', async () => {
  const routes = { '/tenant': [shard()], '/timeline': [info('0/30')] };
  await using all = await pageservers(routes);
  routes['/timeline'].push(
    info('0/30', '0/30', { timeline_id: OTHER, ancestor_timeline_id: TIMELINE, ancestor_lsn: '0/30' }),
  );
  await new Promise<void>((resolve) => void all.positions.read(ID, resolve, systemClock.monotonicMs()));
  expect(all.positions.branchesOf(ID)).toEqual([{ timelineId: OTHER, lsn: 0x30n }]);
});

test('the shards of a tenant are summed up, each from its newest attachment', async () => {
  await using all = await pageservers(
    {
      '/tenant': [shard('-0002'), shard('-0102', 1)],
      '-0002/timeline': [info('0/30')],
      '-0102/timeline': [info('0/8')],
    },
    { '/tenant': [shard('-0102', 2)], '/timeline': [info('0/40', '0/20')] },
  );
  expect(all.answer).toMatchObject({ lowestLsn: 0x30n, highestLsn: 0x40n, uploadedLsn: 0x20n, isUploaded: false });
  await expect(all.uploads.setting(ID.tenantId, signal)).rejects.toThrow('spec.storageController');
});

test.each([
  ['a new timeline', { initdb_lsn: '0/1696070' }, '0/16960E8', true],
  ['a new timeline whose checkpoint crosses a page', { initdb_lsn: '0/1697FC0' }, '0/1698050', true],
  ['a timeline with one commit', { initdb_lsn: '0/1696070' }, '0/1696110', false],
  [
    'a new branch',
    { initdb_lsn: '0/1696070', ancestor_timeline_id: OTHER, ancestor_lsn: '0/2000100' },
    '0/2000100',
    true,
  ],
  ['a branch with one commit', { ancestor_timeline_id: OTHER, ancestor_lsn: '0/2000100' }, '0/2000128', false],
  ['a timeline whose start is not reported', {}, '0/16960E8', false],
])('whether the pageserver has read WAL of %s', async (_what, origin, at, isUnwritten) => {
  await using all = await pageservers({ '/tenant': [shard()], '/timeline': [info(at, at, origin)] });
  expect(all.answer).toMatchObject({ isUnwritten });
});

test('an outdated attachment does not count while the pageserver with the newer one is silent', async () => {
  const attached: Record<string, unknown> = { 'http://old': [shard('', 5)], 'http://new': [shard('', 6)] };
  const http = {
    request: async ({ url }) => ({ status: 200, text: JSON.stringify(attached[new URL(url).origin] ?? 'nonsense') }),
  };
  const clock = new FakeClock();
  const directory = new ShardDirectory({ http, findUrls: async () => ['http://old', 'http://new'], clock });
  const owner = async () => {
    await clock.advance(60_000);
    await directory.refresh(signal);
    return directory.shardsOf(ID.tenantId)[0]!.client.url;
  };
  expect(await owner()).toBe('http://new');
  delete attached['http://new'];
  await expect(owner()).rejects.toMatchObject({ reason: 'PageserverSilent' });
  await expect(owner()).rejects.toMatchObject({ reason: 'PageserverSilent' });
  attached['http://old'] = [shard('', 7)];
  expect(await owner()).toBe('http://old');
});

/** Pageservers by their names. One without an entry does not respond. */
function watched(attached: Record<string, unknown>, found: Array<string | Failure>) {
  const request = async ({ url }) => {
    const { hostname, pathname } = new URL(url);
    if (pathname.endsWith('_offloaded')) return { status: 404, text: '' };
    const body = pathname.endsWith('/timeline') ? [info('0/30')] : attached[hostname];
    return { status: 200, headers: {}, text: JSON.stringify(body ?? 'nonsense') };
  };
  const [clock, closing] = [new FakeClock(), new AbortController()];
  const findUrls = async () => found.map((each) => (typeof each === 'string' ? `http://${each}` : each));
  const directory = new ShardDirectory({ http: { request }, findUrls, clock });
  const tenants = [ID.tenantId];
  const positions = new Positions({
    onFound: () => {},
    directory,
    tenants: () => tenants,
    onMoved: () => undefined,
    clock,
    closed: closing.signal,
  });
  void positions.run();
  const after = async (seconds: number) => {
    for (let second = 0; second < seconds; second++) await clock.advance(1_000);
    return positions.read(ID)?.answer.kind;
  };
  return { positions, tenants, after, [Symbol.dispose]: () => closing.abort() };
}

test('an outdated attachment does not count when the newer one is no longer found, until its tenant is forgotten', async () => {
  const [attached, found] = [{ old: [shard('', 5)], new: [shard('', 6)] }, ['old', 'new']];
  using all = watched(attached, found);
  expect(await all.after(5)).toBe('Position');
  found.pop();
  expect(await all.after(700)).toBe('Unknown');
  all.tenants.pop();
  await all.after(400);
  all.tenants.push(ID.tenantId);
  expect(await all.after(400)).toBe('Position');
});

test.each([
  ['does not respond', 'new'],
  ['does not run', new Failure('PageserverSilent', 'pod new does not run')],
])('after a restart an attachment is only a lower bound while another pageserver %s', async (_, other) => {
  const attached: Record<string, unknown> = { old: [shard('', 5)] };
  const found = ['old', other];
  using all = watched(attached, found);
  expect([await all.after(100), all.positions.ingested(ID)?.highestLsn]).toEqual(['Unknown', 0x30n]);
  [found[1], attached['new']] = ['new', []];
  expect(await all.after(40)).toBe('Position');
  delete attached['new'];
  expect(await all.after(700)).toBe('Position');
});

test('a tenant that no pageserver has is reported, unless it is only moving', async () => {
  const attached: Record<string, unknown> = { only: [] };
  using all = watched(attached, ['only']);
  await all.after(20);
  expect(all.positions.lastingProblem).toBeUndefined();
  await all.after(20);
  expect(all.positions.lastingProblem).toContain(`has tenant ${TENANT}`);
  attached['only'] = [shard()];
  expect([await all.after(15), all.positions.lastingProblem]).toEqual(['Position', undefined]);
});

test.each([
  ['a shard is missing', { '/tenant': [shard('-0002')], '/timeline': [info('0/30')] }, 'Unknown'],
  ['its tenant is detached', { '/tenant': [] }, 'Unknown'],
  ['it is broken', { '/tenant': [shard()], '/timeline': [info('0/30', '0/30', { state: { Broken: {} } })] }, 'Unknown'],
  ['the response is nonsense', { '/tenant': [shard()], '/timeline': [info('far')] }, 'Unknown'],
  ['its tenant does not list it', { '/tenant': [shard()], '/timeline': [] }, 'NoTimeline'],
])('a timeline has no position when %s', async (_, routes, kind) => {
  await using all = await pageservers(routes);
  expect(all.answer.kind).toBe(kind);
});

test.each([
  [{ prev_record_lsn: '0/0' }, false],
  [{ prev_record_lsn: null, ancestor_lsn: '0/30' }, true],
])('Postgres starts at %o: %s', async (more, isStartable) => {
  await using all = await pageservers({ '/tenant': [shard()], '/timeline': [info('0/30', '0/30', more)] });
  expect(all.answer).toMatchObject({ isStartable });
});

test.each([
  ['1s 1ms', ['{"tenant_id":"TENANT","checkpoint_timeout":null}']],
  ['5m', []],
])('a checkpoint_timeout of %s is put back by %j', async (now, bodies) => {
  await using all = await pageservers({
    '/tenant': [shard()],
    '/config': { tenant_specific_overrides: { checkpoint_timeout: now } },
  });
  await Promise.all([1, 2, 3].map(() => all.uploads.reset(ID.tenantId, '', signal)));
  expect(all.changes().map(({ body }) => body.replace(TENANT, 'TENANT'))).toEqual(bodies);
});

test('a flush imports no WAL, and is not requested of a sharded tenant', async () => {
  await using whole = await pageservers({ '/tenant': [shard()], '/timeline': [info('0/30', '0/20')] });
  expect(await whole.uploads.flush(ID, 0x30n, signal)).toBe(true);
  expect(whole.changes()).toMatchObject([
    {
      method: 'PUT',
      path: `/v1/tenant/${TENANT}/timeline/${TIMELINE}/import_wal?start_lsn=0/30&end_lsn=0/0`,
      body: '\0'.repeat(1024),
    },
  ]);
  await using sharded = await pageservers({
    '/tenant': [shard('-0002'), shard('-0102')],
    '/timeline': [info('0/30', '0/20')],
  });
  expect(await sharded.uploads.flush(ID, 0x30n, signal)).toBe(false);
  expect(sharded.changes()).toEqual([]);
});

test.each([404, 500, 'no response'])('a flush that gets %s has not happened', async (status) => {
  const http = {
    async request({ method }) {
      if (method === 'GET') return { status: 200, text: JSON.stringify([shard()]) };
      if (typeof status === 'number') return { status, text: '' };
      throw new Failure('DeadlineExceeded', 'it took too long');
    },
  };
  const directory = new ShardDirectory({ http, findUrls: async () => ['http://pageserver'], clock: systemClock });
  await directory.refresh(signal);
  expect(await new Uploads({ directory, controller: undefined, clock: systemClock }).flush(ID, 0x30n, signal)).toBe(
    false,
  );
});

test.each([
  [false, 0],
  [true, 1],
])(
  'while another timeline has data in memory, and a quorum: %s, the tenant is reset %i times',
  async (hasQuorum, count) => {
    await using all = await pageservers({
      '/tenant': [shard()],
      '/timeline': [info('0/30', '0/20'), info('0/30', '0/20', { timeline_id: OTHER })],
      [`${TIMELINE}/layer`]: { in_memory_layers: [] },
      [`${OTHER}/layer`]: { in_memory_layers: [{}] },
    });
    await all.uploads.dropEmptyRecords(ID, () => hasQuorum, signal);
    expect(all.changes()).toHaveLength(count);
  },
);

test('a storage controller names the pageservers that are not offline', () => {
  const node = (listen_http_addr: string, availability: string) => ({
    listen_http_addr,
    availability,
    listen_http_port: 1,
    listen_https_port: 2,
  });
  const text = JSON.stringify([node('::1', 'Active'), node('gone', 'Offline')]);
  expect([parsePageserverUrls(text, false), parsePageserverUrls(text, true)]).toEqual([
    ['http://[::1]:1'],
    ['https://[::1]:2'],
  ]);
  expect(() => parsePageserverUrls(JSON.stringify([node('a/b?', 'Active')]), false)).toThrow('listen_http_addr');
});

test.each([
  ['', '1s 1ms 1ns', ''],
  ['10m', '1s 1ms 602ns', '10m'],
  ['16m 38s', '1s 1ms 1us', '16m 38s'],
  ['1day 30s', '1s 1ms 86us 432ns', '24h 30s'],
  ['1s 500ms', '1s 1ms', undefined],
  ['12days', '1s 1ms', undefined],
])('the forced setting says that it has replaced "%s"', (own, forced, back) => {
  expect([forcedInPlaceOf(own), replacedBy(forced), isForced(forced), isForced(own)]).toEqual([
    forced,
    back,
    true,
    false,
  ]);
});

test('a shard that takes no WAL is stuck, though the other one goes on', async () => {
  const closing = new AbortController();
  let [nowMs, committed] = [0, 400n << 20n];
  const shardAt = (lsn: bigint) => {
    const timeline = { timelineId: TIMELINE, isActive: true, lastRecordLsn: lsn, uploadedLsn: lsn, pgVersion: 17 };
    return { client: { offloadedOf: async () => [], timelinesOf: async () => [timeline] } };
  };
  const sleep = async (ms: number) => {
    committed += 8n;
    if ((nowMs += ms) > 20 * 60_000) closing.abort();
  };
  const shardsOf = () => [shardAt(committed), shardAt(8n)];
  const positions = new Positions({
    directory: { refresh: async () => {}, keepOnly() {}, lacks: () => false, shardsOf },
    clock: { monotonicMs: () => nowMs, sleep },
    closed: closing.signal,
    tenants: () => [TENANT],
    offeredLsn: () => committed,
    onMoved() {},
    onFound() {},
  } as never);
  await positions.run();
  expect([...positions.stuck()]).toEqual([ID]);
});

test('the tenants of a dead pageserver hold up neither a sweep nor a read of another tenant', async () => {
  const [clock, closing] = [new FakeClock(), new AbortController()];
  const lost = Array.from({ length: 20 }, (_, n) => parseTypedTimeline(`${n}`.padStart(32, 'd'), TIMELINE)!);
  let isDead = false;
  const request = async ({ url }) => {
    const { hostname, pathname } = new URL(url);
    if (hostname === 'dying' && isDead) {
      await clock.sleep(30_000, closing.signal);
      throw new Failure('DeadlineExceeded', 'it took too long');
    }
    isDead ||= hostname === 'dying';
    if (pathname.endsWith('_offloaded')) return { status: 404, text: '' };
    const shards = hostname === 'dying' ? lost.map(({ tenantId }) => ({ ...shard(), id: tenantId })) : [shard()];
    return { status: 200, headers: {}, text: JSON.stringify(pathname.endsWith('/timeline') ? [info('0/30')] : shards) };
  };
  const findUrls = async () => ['http://dying', 'http://sound'];
  const positions = new Positions({
    onFound: () => {},
    directory: new ShardDirectory({ http: { request }, findUrls, clock }),
    tenants: () => [...lost, ID].map(({ tenantId }) => tenantId),
    onMoved: () => undefined,
    clock,
    closed: closing.signal,
  });
  using _end = { [Symbol.dispose]: () => closing.abort() };
  void positions.run();
  for (let second = 0; second < 100; second++) await clock.advance(1_000);
  expect.soft(positions.ingested(ID)?.lowestLsn).toBe(0x30n);
  for (const each of [...lost, ID]) positions.read(each);
  for (let second = 0; second < 2; second++) await clock.advance(1_000);
  expect(positions.read(ID)?.ageMs).toBeLessThanOrEqual(2_000);
});
