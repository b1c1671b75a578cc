import { expect, test } from 'vitest';
import { systemClock } from '../../../src/base/clock.ts';
import { Positions } from '../../../src/controllers/access/pageservers/positions.ts';
import { ShardDirectory } from '../../../src/controllers/access/pageservers/shard-directory.ts';
import { HURRIED, Uploads } from '../../../src/controllers/access/pageservers/uploads.ts';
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
        const body = Object.entries(routes).find(([end]) => url.endsWith(end))?.[1] ?? null;
        response.end(JSON.stringify(body));
      }),
    ),
  );
  const http = new HttpClient();
  const directory = new ShardDirectory({ http, findUrls: async () => stubs.map(({ url }) => url), clock: systemClock });
  const positions = new Positions({
    directory,
    tenants: () => [],
    onMoved: () => undefined,
    clock: systemClock,
    closed: signal,
  });
  await new Promise<void>((resolve) => void positions.read(ID, resolve));
  return {
    answer: positions.read(ID)!.answer,
    uploads: new Uploads({ directory, controller: undefined, clock: systemClock }),
    changes: () => stubs.flatMap(({ requests }) => requests.filter(({ method }) => method !== 'GET')),
    [Symbol.asyncDispose]: async () =>
      void (await Promise.all([http, ...stubs].map((each) => each[Symbol.asyncDispose]()))),
  };
}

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
  [HURRIED, ['{"tenant_id":"TENANT","checkpoint_timeout":null}']],
  ['5m', []],
])('a checkpoint_timeout of %s is put back by %j', async (now, bodies) => {
  await using all = await pageservers({
    '/tenant': [shard()],
    '/config': { tenant_specific_overrides: { checkpoint_timeout: now } },
  });
  await Promise.all([1, 2, 3].map(() => all.uploads.putBack(ID.tenantId, '', signal)));
  expect(all.changes().map(({ body }) => body.replace(TENANT, 'TENANT'))).toEqual(bodies);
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
