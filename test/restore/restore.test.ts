import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  symlinkSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { connect, createServer } from 'node:net';
import { dirname, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { parseTypedTimeline, parseTenantId, parseTimelineId } from '../../src/domain/ids.ts';
import { lsn } from '../../src/domain/lsn.ts';
import { NO_MEMBERSHIP } from '../../src/domain/membership.ts';
import { term } from '../../src/domain/term.ts';
import { HttpClient } from '../../src/http/client.ts';
import { UNFINISHED_FILE_NAME } from '../../src/disk/data-directory.ts';
import { verdictOf } from '../../src/restore/outcome.ts';
import { restore } from '../../src/restore/restore.ts';
import { NO_LISTENER, Tally } from '../../src/restore/tally.ts';
import { decodeControlFile } from '../../src/safekeeper/control-file/control-file-codec.ts';
import { StorageControllerClient } from '../../src/safekeeper/storage-controller.ts';
import { safekeeperId } from '../support/agent/test-agent.ts';
import { expectFence } from '../support/domain/fences.ts';
import { PEER_WAIT_MS, skipWait } from '../support/deadlines.ts';
import { freePort } from '../support/free-port.ts';
import { startHttpStub } from '../support/http-stub.ts';
import { TestStorageController } from '../support/safekeeper/storage-controller.ts';
import {
  type Change,
  configuration,
  directoryOf,
  filesOf,
  MEMBERS,
  OWN_ID,
  place,
  restoreOptions,
  run,
  startPeer,
  temporaryData,
  TENANT,
  TIMELINES,
  walOf,
} from '../support/restore/harness.ts';

const [FIRST = '', SECOND = ''] = TIMELINES;
/** Higher than any fence of this century. */
const VOTED = 2n ** 60n;
const LIST = [{ tenantId: parseTenantId(TENANT)!, timelineId: parseTimelineId(FIRST)! }];

function controlFileOf(dataDirectory: string, timelineId: string) {
  return decodeControlFile(readFileSync(join(directoryOf(dataDirectory, timelineId), 'safekeeper.control')));
}

describe('an empty directory', () => {
  test("gets every timeline with the fence's term, and its id, and nothing else", async () => {
    using data = temporaryData();
    await using first = await startPeer(1);
    await using second = await startPeer(2, TIMELINES, (file) => ({ ...file, term: term(15n) }));
    const { summary, outcomes } = await run(data.path, [first, second]);
    expect(summary).toMatchObject({
      restored: 4,
      kept: 0,
      refused: 0,
      failed: 0,
      untried: 0,
      unknown: [],
      lacking: [],
    });
    expect(verdictOf(summary)).toBe('Everything');
    for (const timelineId of TIMELINES) {
      expect(outcomes.get(timelineId)).toMatchObject({ kind: 'Restored' });
      expect(walOf(data.path, timelineId)).toEqual(walOf(second.dataDirectory, timelineId));
      expect(walOf(data.path, timelineId).size).toBeGreaterThan(0);
      // Both peers were raised to the same term.
      const fence = controlFileOf(data.path, timelineId).term;
      expectFence(fence);
      expect(controlFileOf(first.dataDirectory, timelineId).term).toBe(fence);
    }
    expect(readFileSync(join(data.path, 'safekeeper.id'), 'utf8')).toBe(String(OWN_ID));
    expect(readdirSync(join(data.path, 'tmp'))).toEqual([]);
    expect(existsSync(join(data.path, UNFINISHED_FILE_NAME))).toBe(false);
  });

  test('may contain lost+found, snapshots of the volume, tmp, id, pid and a tenant without timelines', async () => {
    using data = temporaryData();
    for (const name of ['lost+found', '.snapshot', 'tmp', TENANT]) mkdirSync(join(data.path, name));
    writeFileSync(join(data.path, 'safekeeper.pid'), '7');
    writeFileSync(join(data.path, 'safekeeper.id'), String(OWN_ID));
    await using first = await startPeer(1, []);
    await using second = await startPeer(2, []);
    expect(verdictOf((await run(data.path, [first, second], { safekeeperId: undefined })).summary)).toBe('Everything');
  });

  test('does not get timelines of others, which one list identifies', async () => {
    using data = temporaryData();
    const others = (version: number) => configuration(version, [1, 2, 9]);
    await using first = await startPeer(1, TIMELINES, (file, id) =>
      id === FIRST ? file : { ...file, membership: others(7) },
    );
    await using second = await startPeer(2, TIMELINES, (file, id) =>
      id === FIRST ? file : { ...file, membership: others(7) },
    );
    const { summary } = await run(data.path, [first, second]);
    expect(summary).toMatchObject({ restored: 1, notOurs: 3 });
    expect(readdirSync(join(data.path, TENANT))).toEqual([FIRST]);
  });

  test('gets its id only with the first timeline, so that a mistyped id can be corrected', async () => {
    using data = temporaryData();
    await using first = await startPeer(1);
    await using second = await startPeer(2);
    const peers = [first, second];
    const stranger = await run(data.path, peers, { safekeeperId: safekeeperId(33) });
    expect(stranger.summary).toMatchObject({ restored: 0, notOurs: 4, unknown: [] });
    expect(verdictOf(stranger.summary)).toBe('NoneOurs');
    expect(readdirSync(data.path)).toEqual(['safekeeper.pid']);

    const { summary } = await run(data.path, peers, { safekeeperId: safekeeperId(2) });
    expect(summary.stopped?.reason).toBe('SafekeeperIdConflict');
    expect(verdictOf((await run(data.path, peers)).summary)).toBe('Everything');
    expect(readFileSync(join(data.path, 'safekeeper.id'), 'utf8')).toBe(String(OWN_ID));
  });

  test('does not stay empty when the declared members are only the others', async () => {
    using data = temporaryData();
    const plain: Change = (file) => ({ ...file, membership: NO_MEMBERSHIP });
    await using first = await startPeer(1, [FIRST], plain);
    await using second = await startPeer(2, [FIRST], plain);
    const declare = (...ids: number[]) => run(data.path, [first, second], { declared: ids.map(safekeeperId) });
    await expect(declare(1, 2)).rejects.toThrow('write --members 1,2,3');
    expect(existsSync(join(data.path, UNFINISHED_FILE_NAME))).toBe(false);
    expect((await declare(1, 2, 9)).summary).toMatchObject({ restored: 0, notOurs: 1 });
  });

  test('does not take the members of a repaired timeline for those of one that another safekeeper has', async () => {
    using data = temporaryData();
    const plain: Change = (file) => ({ ...file, membership: NO_MEMBERSHIP });
    await using first = await startPeer(1, TIMELINES, plain);
    await using second = await startPeer(2, TIMELINES, plain);
    await using fourth = await startPeer(4, [FIRST, SECOND], plain);
    const repair = [parseTypedTimeline(TENANT, FIRST)!];
    await run(data.path, [first, second, fourth], { declared: [1, 2, OWN_ID].map(safekeeperId), repair });
    expect(readdirSync(join(data.path, TENANT)).sort()).toEqual(TIMELINES.filter((id) => id !== SECOND).sort());
  });

  test('gets timelines without a configuration when there are three safekeepers or declared members', async () => {
    const without = (file: ReturnType<typeof controlFileOf>) => ({ ...file, membership: NO_MEMBERSHIP });
    await using first = await startPeer(1, [FIRST], without);
    await using second = await startPeer(2, [FIRST], without);
    await using fourth = await startPeer(4, []);
    {
      using data = temporaryData();
      // Until the id is in the data directory, only the command line says that it is right.
      expect((await run(data.path, [first, second])).summary).toMatchObject({ restored: 1, hasUnconfirmedId: true });
      expect((await run(data.path, [first, second], { mode: 'Missing' })).summary.hasUnconfirmedId).toBeUndefined();
    }
    using data = temporaryData();
    const peers = [first, second, fourth];
    const { summary } = await run(data.path, peers);
    expect(summary).toMatchObject({ restored: 0, refused: 1, lacking: [{ outcome: { reason: 'MembersUnknown' } }] });
    expect(verdictOf(summary)).toBe('Refused');
    const declared = [1, 2, OWN_ID].map(safekeeperId);
    const declaredRun = await run(data.path, peers, { declared });
    expect(declaredRun.summary.restored).toBe(1);
    expect(declaredRun.summary.hasUnconfirmedId).toBeUndefined();
  });
});

describe('a directory that is not empty', () => {
  test('is freed from what a safekeeper has left that was killed during a pull', async () => {
    using data = temporaryData();
    await place(data.path, FIRST);
    const half = join(data.path, 'tmp', `${TENANT}_${SECOND}_x1y2z3_temptli`);
    mkdirSync(half, { recursive: true });
    writeFileSync(join(half, '000000010000000000000046'), 'WAL');
    await using http = new HttpClient();
    const result = await restore(restoreOptions(data.path, [], http), new AbortController().signal);
    expect(result).toEqual({ kind: 'NotNeeded', timelines: 1 });
    expect(readdirSync(join(data.path, 'tmp'))).toEqual([]);
  });

  test.each(['OnlyIfEmpty', 'Missing'] as const)(
    'gets the timelines that it lacks, and keeps its own: %s',
    async (mode) => {
      using data = temporaryData();
      await place(data.path, FIRST);
      await using first = await startPeer(1);
      await using second = await startPeer(2);
      const before = filesOf(data.path, FIRST);
      expect((await run(data.path, [first, second], { mode })).summary).toMatchObject({ restored: 3, onDisk: 4 });
      await using http = new HttpClient();
      const options = restoreOptions(data.path, [first.url, second.url], http);
      expect(await restore(options, new AbortController().signal)).toEqual({ kind: 'NotNeeded', timelines: 4 });
      expect(filesOf(data.path, FIRST)).toEqual(before);
    },
  );

  // Generation 0: a compute without generations has created it again.
  test.each([MEMBERS, NO_MEMBERSHIP])('with a hollow replica reports it, or restores it: $generation', async (had) => {
    using data = temporaryData();
    const hollow = term(VOTED);
    await place(data.path, FIRST, (file) => ({
      ...file,
      membership: had,
      term: hollow,
      commitLsn: lsn(0n),
      remoteConsistentLsn: lsn(0n),
      backupLsn: lsn(0n),
    }));
    await using first = await startPeer(1, [FIRST], (file) => ({ ...file, peerHorizonLsn: file.commitLsn }));
    await using second = await startPeer(2, [FIRST], (file) => ({ ...file, peerHorizonLsn: file.commitLsn }));
    const before = filesOf(data.path, FIRST);
    const reported = await run(data.path, [first, second], { mode: 'Missing' });
    expect(reported.outcomes.get(FIRST)).toMatchObject({ kind: 'Refused', reason: 'ReplicaHollow' });
    expect(filesOf(data.path, FIRST)).toEqual(before);

    const { outcomes, summary } = await run(data.path, [first, second], { mode: 'Missing', replaceHollow: true });
    expect(verdictOf(summary)).toBe('Everything');
    const outcome = outcomes.get(FIRST);
    expect(outcome).toMatchObject({ kind: 'Restored' });
    const [name = ''] = readdirSync(join(data.path, 'quarantine'));
    expect(outcome).toMatchObject({ setAside: join(data.path, 'quarantine', name) });
    expect(readFileSync(join(data.path, 'quarantine', name, 'safekeeper.control')).toString('base64')).toBe(
      before.get('safekeeper.control'),
    );
    expect(controlFileOf(data.path, FIRST)).toMatchObject({ term: hollow + 1_024n, membership: MEMBERS });
    expect(walOf(data.path, FIRST)).toEqual(walOf(first.dataDirectory, FIRST));
  });

  test('with a directory that cannot be loaded names it, though no peer has that timeline, and does not count as complete', async () => {
    using data = temporaryData();
    await place(data.path, FIRST);
    truncateSync(join(directoryOf(data.path, FIRST), 'safekeeper.control'), 2);
    await using first = await startPeer(1, []);
    await using second = await startPeer(2, []);
    const { summary, outcomes } = await run(data.path, [first, second], { mode: 'Missing' });
    expect(outcomes.get(FIRST)).toMatchObject({ kind: 'Refused', reason: 'ReplicaCorrupt' });
    expect(verdictOf(summary)).toBe('Refused');
  });

  test('has the timelines of a tenant behind a link, without asking a peer', async () => {
    using data = temporaryData();
    using other = temporaryData();
    await place(other.path, FIRST);
    symlinkSync(join(other.path, TENANT), join(data.path, TENANT));
    await using http = new HttpClient();
    const next = await restore(restoreOptions(data.path, [], http), new AbortController().signal);
    expect(next).toEqual({ kind: 'NotNeeded', timelines: 1 });
  });

  test('can start its safekeeper after an incomplete restore by hand', async () => {
    using _wait = skipWait(PEER_WAIT_MS);
    using data = temporaryData();
    await place(data.path, FIRST);
    const silent = { url: `http://127.0.0.1:${await freePort()}` };
    const { summary } = await run(data.path, [silent], { mode: 'Missing' });
    expect(verdictOf(summary)).not.toBe('Everything');
    await using http = new HttpClient();
    const next = await restore(restoreOptions(data.path, [silent.url], http), new AbortController().signal);
    expect(next).toEqual({ kind: 'NotNeeded', timelines: 1 });
  });

  test('does not count as whole while no peer can confirm a replica', async () => {
    using _wait = skipWait(PEER_WAIT_MS);
    using data = temporaryData();
    await place(data.path, FIRST);
    const silent = { url: `http://127.0.0.1:${await freePort()}` };
    const { outcomes } = await run(data.path, [silent], { mode: 'Missing', readList: async () => LIST });
    expect(outcomes.get(FIRST)).toMatchObject({ kind: 'Refused', reason: 'WaitingForWitnesses' });
  });

  test.each([`${TENANT}_${FIRST}_1`, FIRST, 'damaged', `${TENANT}/${FIRST}`])(
    'remembers the term of a replica in quarantine/%s',
    async (name) => {
      using data = temporaryData();
      await placeInQuarantine(data.path, VOTED, name);
      await using first = await startPeer(1, [FIRST]);
      await using second = await startPeer(2, [FIRST]);
      await run(data.path, [first, second]);
      expect(controlFileOf(data.path, FIRST).term).toBe(VOTED + 1_024n);
    },
  );

  test('remembers the term of a replica that was behind a link to another disk', async () => {
    using data = temporaryData();
    using other = temporaryData();
    await placeInQuarantine(data.path, VOTED, 'moved');
    renameSync(join(data.path, 'quarantine', 'moved'), join(other.path, 'moved'));
    symlinkSync(join(other.path, 'moved'), join(data.path, 'quarantine', 'moved'));
    await using first = await startPeer(1, [FIRST]);
    await using second = await startPeer(2, [FIRST]);
    await run(data.path, [first, second]);
    expect(controlFileOf(data.path, FIRST).term).toBe(VOTED + 1_024n);
  });

  test('remembers the term when there is a hollow replica with a lower one', async () => {
    using data = temporaryData();
    await placeInQuarantine(data.path, VOTED, 'before');
    const none = { commitLsn: lsn(0n), remoteConsistentLsn: lsn(0n), backupLsn: lsn(0n) };
    await place(data.path, FIRST, (file) => ({ ...file, ...none, term: term(8n) }));
    await using first = await startPeer(1, [FIRST], (file) => ({ ...file, peerHorizonLsn: file.commitLsn }));
    await using second = await startPeer(2, [FIRST], (file) => ({ ...file, peerHorizonLsn: file.commitLsn }));
    await run(data.path, [first, second], { mode: 'Missing', replaceHollow: true });
    expect(controlFileOf(data.path, FIRST).term).toBe(VOTED + 1_024n);
  });
});

describe('a peer', () => {
  test('that does not answer blocks only the timelines that need it, and the restore is incomplete', async () => {
    using data = temporaryData();
    const withoutIt = configuration(7, [1, 2, OWN_ID]);
    const withIt = configuration(7, [1, 5, OWN_ID]);
    const change = (file: ReturnType<typeof controlFileOf>, id: string) => ({
      ...file,
      membership: id === FIRST ? withIt : withoutIt,
    });
    await using first = await startPeer(1, TIMELINES, change);
    await using second = await startPeer(2, TIMELINES.slice(1), change);
    const silent = { url: `http://127.0.0.1:${await freePort()}` };
    const { summary, outcomes } = await run(data.path, [first, second, silent], { unknownTimeoutMs: 3_000 });
    expect(summary).toMatchObject({ restored: 3, refused: 1 });
    expect(outcomes.get(FIRST)).toMatchObject({ kind: 'Refused', reason: 'WaitingForWitnesses' });
    expect(summary.unknown).toEqual([expect.stringContaining(silent.url)]);
    expect(verdictOf(summary)).toBe('Part');
    expect(existsSync(join(data.path, UNFINISHED_FILE_NAME))).toBe(true);
  });

  test('must exist: without any nothing is restored, and the restore is incomplete', async () => {
    using data = temporaryData();
    const silent = { url: `http://127.0.0.1:${await freePort()}` };
    const { summary } = await run(data.path, [silent]);
    expect(verdictOf(summary)).toBe('Nothing');
    expect(summary.unknown).toEqual([expect.stringMatching(/ECONNREFUSED/)]);
  });

  test('that refuses the token blocks only the timelines that need it, and is named', async () => {
    using data = temporaryData();
    const withIt = configuration(7, [1, 5, OWN_ID]);
    const change = (file: ReturnType<typeof controlFileOf>, id: string) =>
      id === FIRST ? { ...file, membership: withIt } : file;
    await using first = await startPeer(1, TIMELINES, change);
    await using second = await startPeer(2, TIMELINES.slice(1), change);
    await using refusing = await startRefusing(5);
    const { summary } = await run(data.path, [first, second, refusing]);
    expect(summary).toMatchObject({ restored: 3, refused: 1, stopped: undefined });
    expect(summary.lacking[0]).toMatchObject({ timelineId: FIRST, outcome: { reason: 'WaitingForWitnesses' } });
    expect(summary.unknown).toEqual([
      `${refusing.url}: responded 403: JWT authentication error: it needs a token with the scope safekeeperdata`,
    ]);
    expect(verdictOf(summary)).toBe('Part');
  });

  test('must accept the token: when all refuse it, the restore ends at once', async () => {
    using data = temporaryData();
    await using refusing = await startRefusing(1);
    await using other = await startRefusing(2);
    const { summary } = await run(data.path, [refusing, other], { unknownTimeoutMs: 600_000 });
    expect(summary.stopped).toEqual({
      reason: 'CredentialsInvalid',
      message: expect.stringMatching(/^http:.*: responded 403: JWT authentication error: it needs a token/) as string,
    });
    expect(verdictOf(summary)).toBe('Nothing');
  });

  test('with our own id is refused', async () => {
    using data = temporaryData();
    await using self = await startPeer(OWN_ID);
    const { summary } = await run(data.path, [self]);
    expect(summary.stopped?.reason).toBe('SafekeeperIdConflict');
    expect(verdictOf(summary)).toBe('Refused');
  });

  test('provides first timelines with a compute, then the last written ones', async () => {
    using data = temporaryData();
    await using first = await startPeer(1);
    await using second = await startPeer(2);
    for (const [index, timelineId] of TIMELINES.entries()) {
      for (const { dataDirectory } of [first, second]) {
        for (const name of walOf(dataDirectory, timelineId).keys()) {
          utimesSync(join(directoryOf(dataDirectory, timelineId), name), 1_700_000_000, 1_700_000_000 + index);
        }
      }
    }
    const { outcomes } = await run(data.path, [first, second], { concurrencyMax: 1 });
    expect([...outcomes.keys()]).toEqual(TIMELINES.toReversed());
  });
});

describe('a list', () => {
  test('of the storage controller determines what is restored', async () => {
    using data = temporaryData();
    await using first = await startPeer(1);
    await using second = await startPeer(2);
    await using controller = await startHttpStub((_request, response) => {
      response.end(JSON.stringify({ timelines: [{ tenant_id: TENANT, timeline_id: SECOND, peers: [1, 2] }] }));
    });
    await using http = new HttpClient();
    const storageController = new StorageControllerClient({ http, url: controller.url });
    const { summary } = await run(data.path, [first, second], { storageController });
    expect(verdictOf(summary)).toBe('Everything');
    expect(readdirSync(join(data.path, TENANT))).toEqual([SECOND]);
    expect(controller.requests[0]?.path).toBe(`/control/v1/safekeeper/${OWN_ID}/timelines`);
  });

  test('that a storage controller does not have is replaced by its answer about each timeline', async () => {
    using data = temporaryData();
    const [, , third = '', fourth = ''] = TIMELINES;
    const withoutGeneration: Change = (file) => ({ ...file, membership: NO_MEMBERSHIP });
    await using first = await startPeer(1, TIMELINES, withoutGeneration);
    await using second = await startPeer(2, TIMELINES, withoutGeneration);
    await using controller = await TestStorageController.start();
    controller.add(TENANT, FIRST, { generation: 1, members: [1, 2, OWN_ID] });
    controller.add(TENANT, SECOND);
    controller.add(TENANT, third, { generation: 1, members: [1, 2, 4] });
    controller.managed.set(fourth, { generation: 1, members: [1, 2, OWN_ID] });
    await using http = new HttpClient();
    const storageController = new StorageControllerClient({ http, url: controller.url });
    const { summary, outcomes } = await run(data.path, [first, second], {
      storageController,
      onPartial: 'wait' as const,
    });
    expect(verdictOf(summary)).toBe('Everything');
    const kinds = [FIRST, SECOND, third, fourth].map((id) => outcomes.get(id)?.kind);
    expect(kinds).toEqual(['Restored', 'Restored', 'NotOurs', 'NotOurs']);
  });

  test('that cannot be read is not an empty one', async () => {
    using data = temporaryData();
    await using first = await startPeer(1);
    await using second = await startPeer(2);
    await using http = new HttpClient();
    const storageController = new StorageControllerClient({ http, url: `http://127.0.0.1:${await freePort()}` });
    const { summary } = await run(data.path, [first, second], { storageController });
    expect(verdictOf(summary)).toBe('Nothing');
    expect(summary.unknown).toHaveLength(1);
  });

  test('with a timeline of other members is not restored completely', async () => {
    using data = temporaryData();
    const membership = configuration(7, [1, 2, 9]);
    await using first = await startPeer(1, [FIRST], (file) => ({ ...file, membership }));
    await using second = await startPeer(2, [FIRST], (file) => ({ ...file, membership }));
    const { outcomes, summary } = await run(data.path, [first, second], { readList: async () => LIST });
    expect(outcomes.get(FIRST)).toMatchObject({ kind: 'Refused', reason: 'NotAMember' });
    expect(verdictOf(summary)).toBe('Refused');
  });

  test('completes an earlier restore of the same list, but not one of more timelines', async () => {
    await using first = await startPeer(1);
    await using second = await startPeer(2);
    const peers = [first, second];
    const silent = [{ url: `http://127.0.0.1:${await freePort()}` }];
    const other = [{ ...LIST[0]!, timelineId: parseTimelineId(SECOND)! }];
    for (const { begun, list, isEnded } of [
      { begun: undefined, list: LIST, isEnded: false },
      { begun: other, list: LIST, isEnded: false },
      { begun: [...other, ...LIST], list: [...LIST, ...other], isEnded: true },
      { begun: LIST, list: undefined, isEnded: true },
    ]) {
      using data = temporaryData();
      expect(
        verdictOf(
          (await run(data.path, silent, { readList: begun && (async () => begun), unknownTimeoutMs: 100 })).summary,
        ),
      ).not.toBe('Everything');
      const { summary } = await run(data.path, peers, { readList: list && (async () => list) });
      expect(verdictOf(summary)).toBe('Everything');
      expect(summary.leavesMark).toBe(isEnded ? undefined : true);
      expect(existsSync(join(data.path, UNFINISHED_FILE_NAME))).toBe(!isEnded);
      if (isEnded) continue;
      expect((await run(data.path, peers)).summary).toMatchObject({ kept: 1, restored: 3 });
      expect(existsSync(join(data.path, UNFINISHED_FILE_NAME))).toBe(false);
    }
  });

  test('waits for a peer that starts later', async () => {
    using data = temporaryData();
    await using first = await startPeer(1, [FIRST]);
    await using second = await startPeer(2, [FIRST]);
    const port = await freePort();
    const running = run(data.path, [first, { url: `http://127.0.0.1:${port}` }], {
      readList: async () => LIST,
      unknownTimeoutMs: 60_000,
    });
    await delay(300);
    const door = createServer((socket) => {
      const upstream = connect(Number(new URL(second.url).port), '127.0.0.1');
      socket.on('error', () => upstream.destroy());
      upstream.on('error', () => socket.destroy());
      socket.pipe(upstream).pipe(socket);
    }).listen(port, '127.0.0.1');
    const { summary } = await running.finally(() => door.close());
    expect(verdictOf(summary)).toBe('Everything');
  });

  test('with an unknown timeline names it', async () => {
    using data = temporaryData();
    await using first = await startPeer(1, []);
    await using second = await startPeer(2, []);
    const { outcomes } = await run(data.path, [first, second], { readList: async () => LIST });
    expect(outcomes.get(FIRST)).toMatchObject({ kind: 'Refused', reason: 'AllReplicasLost' });
  });
});

test('a restore may be stopped by a person or a deadline, and is then incomplete', async () => {
  using data = temporaryData();
  await using first = await startPeer(1);
  await using second = await startPeer(2, TIMELINES.slice(1));
  await using third = await startPeer(4, [FIRST]);
  const stop = new AbortController();
  const { summary } = await run(data.path, [first, second, third], {
    signal: stop.signal,
    concurrencyMax: 1,
    unknownTimeoutMs: 60_000,
    tally: new Tally({ ...NO_LISTENER, onEnded: () => stop.abort('SIGTERM') }),
  });
  expect(summary.restored + summary.refused + summary.untried).toBe(4);
  expect(summary.stopped).toEqual({ reason: 'Interrupted', message: 'interrupted (SIGTERM)' });
  expect(verdictOf(summary)).not.toBe('Everything');
});

/** A safekeeper that reports its id, and refuses everything else without another token. */
function startRefusing(id: number) {
  return startHttpStub((request, response) => {
    if (request.url === '/v1/status') response.end(JSON.stringify({ id }));
    else response.writeHead(403).end('{"msg": "JWT authentication error"}');
  });
}

/** A replica that has voted in that term, moved to quarantine by `--replace-hollow` or by a person. */
async function placeInQuarantine(dataDirectory: string, votedIn: bigint, name: string): Promise<void> {
  await place(dataDirectory, FIRST, (file) => ({ ...file, term: term(votedIn) }));
  const path = join(dataDirectory, 'quarantine', name);
  mkdirSync(dirname(path), { recursive: true });
  renameSync(directoryOf(dataDirectory, FIRST), path);
}
