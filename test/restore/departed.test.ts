import { mkdirSync, readdirSync, renameSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { startAgent } from '../../src/agent/agent.ts';
import { systemClock } from '../../src/base/clock.ts';
import type { Membership } from '../../src/domain/membership.ts';
import { HttpClient } from '../../src/http/client.ts';
import { stringifyLosslessJson } from '../../src/http/json.ts';
import { restore, type RestoreResult } from '../../src/restore/restore.ts';
import type { RestoreOptions } from '../../src/restore/restore-options.ts';
import { membershipToJson } from '../../src/safekeeper/control-file/control-file-json.ts';
import { StorageControllerClient } from '../../src/safekeeper/storage-controller.ts';
import { agentOptions } from '../support/agent/test-agent.ts';
import { onRequest, type Proxy, startProxy } from '../support/controllers/proxy.ts';
import { PEER_WAIT_MS, skipWait } from '../support/deadlines.ts';
import { freePort } from '../support/free-port.ts';
import { startHttpStub } from '../support/http-stub.ts';
import { TestStorageController } from '../support/safekeeper/storage-controller.ts';
import {
  configuration,
  directoryOf,
  filesOf,
  OWN_ID,
  place,
  restoreOptions,
  startPeer,
  temporaryData,
  TENANT,
  TIMELINES,
} from '../support/restore/harness.ts';

const [FIRST = '', SECOND = ''] = TIMELINES;
const never = new AbortController().signal;

/** Runs what an init container runs at every start. */
async function startAgain(
  path: string,
  peers: ReadonlyArray<{ readonly url: string }>,
  changes: Partial<RestoreOptions> = {},
): Promise<RestoreResult> {
  await using http = new HttpClient();
  const urls = peers.map(({ url }) => url);
  return await restore({ ...restoreOptions(path, urls, http), ...changes }, never);
}

const setAside = (path: string) => readdirSync(join(path, 'quarantine'));

/** A peer that has the first timeline with this configuration. */
const peerWith = (id: number, membership: Membership) => startPeer(id, [FIRST], (file) => ({ ...file, membership }));

describe('an old disk', () => {
  test('loses the replicas whose timelines have moved, and keeps the others', async () => {
    using data = temporaryData();
    for (const id of [FIRST, SECOND]) await place(data.path, id);
    await using first = await startPeer(1, [FIRST, SECOND], (file, id) =>
      id === FIRST ? { ...file, membership: configuration(9, [1, 2, 4]) } : file,
    );
    const before = filesOf(data.path, FIRST);
    expect(await startAgain(data.path, [first])).toEqual({ kind: 'NotNeeded', timelines: 1, departed: 1 });
    expect(readdirSync(join(data.path, TENANT))).toEqual([SECOND]);
    const [name = ''] = setAside(data.path);
    expect(name).toMatch(new RegExp(`^${TENANT}_${FIRST}_[0-9]+$`));
    // A person can move it back.
    renameSync(join(data.path, 'quarantine', name), directoryOf(data.path, FIRST));
    expect(filesOf(data.path, FIRST)).toEqual(before);
  });

  describe('of a cluster with tens of thousands of timelines', () => {
    const membership = membershipToJson(configuration(9, [1, 2, 4]));
    const none = '0/0';
    const dump = (timelineId: string) =>
      stringifyLosslessJson({
        tenant_id: TENANT,
        timeline_id: timelineId,
        control_file: { mconf: membership, peer_horizon_lsn: none, backup_lsn: none, remote_consistent_lsn: none },
        memory: { flush_lsn: none, walsenders: 'x'.repeat(1_000) },
      });

    test('loses its old replicas, too', async () => {
      using data = temporaryData();
      for (const id of [FIRST, SECOND]) await place(data.path, id);
      const others = Array.from({ length: 15_000 }, (_, at) => dump(`b${String(at).padStart(31, '0')}`));
      const body = `{"timelines": [${[...others, dump(FIRST)].join()}]}`;
      await using first = await startHttpStub(({ url }, response) => {
        response.end(url === '/v1/status' ? '{"id": 1}' : body);
      });
      expect(await startAgain(data.path, [first])).toEqual({ kind: 'NotNeeded', timelines: 1, departed: 1 });
      expect(setAside(data.path)).toEqual([expect.stringContaining(FIRST)]);
    });

    test('waits for a peer as long as it is answering', async () => {
      using data = temporaryData();
      await place(data.path, FIRST);
      await using first = await startHttpStub(({ url }, response) => {
        if (url === '/v1/status') return response.end('{"id": 1}');
        response.write(`{"timelines": [${dump(SECOND)},`);
        setTimeout(() => response.write(`${dump(SECOND)},`), 6_000);
        return setTimeout(() => response.end(`${dump(FIRST)}]}`), 12_000);
      });
      expect(await startAgain(data.path, [first])).toMatchObject({ kind: 'Done', summary: { departed: 1 } });
    });
  });

  test('whose timelines have all moved starts empty', async () => {
    using data = temporaryData();
    await place(data.path, FIRST);
    await using first = await peerWith(1, configuration(9, [1, 2, 4]));
    const result = await startAgain(data.path, [first]);
    expect(result).toMatchObject({ kind: 'Done', summary: { departed: 1, restored: 0, notOurs: 1, refused: 0 } });
  });

  test('loses what only the storage controller knows to have moved', async () => {
    using data = temporaryData();
    for (const id of [FIRST, SECOND]) await place(data.path, id);
    await using controller = await TestStorageController.start();
    controller.add(TENANT, FIRST, { generation: 9, members: [1, 2, 4] });
    controller.add(TENANT, SECOND, { generation: 9, members: [1, 2, OWN_ID] });
    await using http = new HttpClient();
    const storageController = new StorageControllerClient({ http, url: controller.url });
    await using first = await startPeer(1, []);
    expect(await startAgain(data.path, [first], { storageController })).toMatchObject({ timelines: 1, departed: 1 });
    expect(setAside(data.path)).toEqual([expect.stringContaining(FIRST)]);
  });
});

describe('a peer that does not answer', () => {
  /** Real time in ms, with the operator's patience of 10 s. */
  async function timeStart(path: string, urls: readonly string[]): Promise<number> {
    const startedMs = performance.now();
    const peers = urls.map((url) => ({ url }));
    expect(await startAgain(path, peers, { clock: systemClock })).toMatchObject({ kind: 'NotNeeded' });
    return performance.now() - startedMs;
  }

  test('is not waited for when it is the only one, unless a change may have ended without the others', async () => {
    using data = temporaryData();
    await place(data.path, FIRST);
    const silent = `http://127.0.0.1:${await freePort()}`;
    await using settled = await peerWith(1, configuration(7, [1, 2, OWN_ID]));
    expect(await timeStart(data.path, [settled.url, silent])).toBeLessThan(8_000);
    const moving = { ...configuration(8, [1, 2, OWN_ID]), newMembers: configuration(8, [1, 2, 4]).members };
    await using changing = await peerWith(1, moving);
    expect(await timeStart(data.path, [changing.url, silent])).toBeGreaterThan(9_000);
  });

  /** A peer that refuses as often as a restore asks in 2 s. */
  async function answerLate({ url }: { readonly url: string }): Promise<Proxy> {
    const proxy = await startProxy();
    proxy.target = url;
    proxy.react = onRequest(/status/, { kind: 'Answer', status: 503, body: {} }, 8);
    return proxy;
  }

  test('is waited for by a disk without configurations, too: an imported timeline may have moved', async () => {
    using data = temporaryData();
    await place(data.path, FIRST, (file) => ({ ...file, membership: { ...configuration(0, []), members: [] } }));
    await using first = await peerWith(1, configuration(3, [1, 2, 4]));
    await using second = await peerWith(2, configuration(3, [1, 2, 4]));
    await using lateFirst = await answerLate(first);
    await using lateSecond = await answerLate(second);
    const result = await startAgain(data.path, [lateFirst, lateSecond]);
    expect(result).toMatchObject({ kind: 'Done', summary: { departed: 1 } });
  });

  test('may be starting itself: safekeepers that start at once answer each other from their disks', async () => {
    const disks = [temporaryData(), temporaryData(), temporaryData()];
    const urls: string[] = [];
    for (const { path } of disks) {
      await place(path, FIRST);
      urls.push(`http://127.0.0.1:${await freePort()}`);
    }
    const starts = disks.map(async ({ path }, at) => {
      writeFileSync(join(path, 'safekeeper.id'), String(at + 1));
      const others = urls.filter((_, other) => other !== at);
      const startedMs = performance.now();
      const options = { clock: systemClock, ownAddress: { url: urls[at] ?? '' }, safekeeperId: undefined };
      const peers = others.map((url) => ({ url }));
      expect(await startAgain(path, peers, options)).toEqual({ kind: 'NotNeeded', timelines: 1 });
      const durationMs = performance.now() - startedMs;
      // The safekeeper starts, and answers those that did not ask before.
      const safekeeper = { ...agentOptions(path), port: Number(new URL(urls[at] ?? '').port) };
      return { durationMs, running: await startAgent(safekeeper, never) };
    });
    const ended = await Promise.all(starts);
    for (const { running } of ended) await running[Symbol.asyncDispose]();
    for (const disk of disks) disk[Symbol.dispose]();
    for (const { durationMs } of ended) expect(durationMs).toBeLessThan(8_000);
  });
});

describe('a replica stays where it is', () => {
  test.each<[string, Membership]>([
    ['with the configuration that its peers have', configuration(7, [1, 2, OWN_ID])],
    ['with a newer configuration than a peer that missed it', configuration(6, [1, 2, 4])],
    [
      'while its timeline is being moved',
      { ...configuration(8, [1, 2, OWN_ID]), newMembers: configuration(8, [1, 2, 4]).members },
    ],
    [
      'when its timeline is being moved back',
      { ...configuration(10, [1, 2, 4]), newMembers: configuration(10, [1, 2, OWN_ID]).members },
    ],
    ['when its timeline has no configuration', { ...configuration(0, []), members: [] }],
  ])('%s', async (_, membership) => {
    using data = temporaryData();
    await place(data.path, FIRST);
    await using first = await peerWith(1, membership);
    expect(await startAgain(data.path, [first])).toEqual({ kind: 'NotNeeded', timelines: 1 });
  });

  test('without an answer, after a bounded time', async () => {
    using _wait = skipWait(PEER_WAIT_MS);
    using data = temporaryData();
    await place(data.path, FIRST);
    await using controller = await TestStorageController.start();
    controller.failure = { status: 503, body: { msg: 'candidate' } };
    await using http = new HttpClient();
    const storageController = new StorageControllerClient({ http, url: controller.url });
    const silent = { url: `http://127.0.0.1:${await freePort()}` };
    expect(await startAgain(data.path, [silent], { storageController })).toEqual({ kind: 'NotNeeded', timelines: 1 });
  });

  test('whose own generation cannot be read', async () => {
    using data = temporaryData();
    await place(data.path, FIRST);
    truncateSync(join(directoryOf(data.path, FIRST), 'safekeeper.control'), 2);
    mkdirSync(directoryOf(data.path, SECOND));
    await using first = await startPeer(1, [FIRST, SECOND], (file) => ({
      ...file,
      membership: configuration(9, [1, 2, 4]),
    }));
    expect(await startAgain(data.path, [first])).toMatchObject({ summary: { refused: 2, starts: 'Unrepaired' } });
  });
});
