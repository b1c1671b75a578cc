import { existsSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { type RunningAgent, startAgent } from '../../src/agent/agent.ts';
import { createLogger } from '../../src/base/log.ts';
import { exitCodeOf } from '../../src/cli/restore/summary.ts';
import { SEAL_FILE_NAME, START_NOW_FILE_NAME, UNFINISHED_FILE_NAME } from '../../src/disk/data-directory.ts';
import { NO_MEMBERSHIP } from '../../src/domain/membership.ts';
import { verdictOf } from '../../src/restore/outcome.ts';
import { NOTHING_TOLD } from '../../src/restore/restore-options.ts';
import { NO_LISTENER, Tally } from '../../src/restore/tally.ts';
import { agentOptions, safekeeperId } from '../support/agent/test-agent.ts';
import { onRequest, startProxy } from '../support/controllers/proxy.ts';
import { freePort } from '../support/free-port.ts';
import { REFUSING_URL } from '../support/refusing-url.ts';
import {
  type Change,
  type Changes,
  configuration,
  directoryOf,
  filesOf,
  place,
  run,
  startPeer,
  temporaryData,
  type TestDirectory,
  type TestRun,
  TIMELINES,
  walOf,
} from '../support/restore/harness.ts';

const [FIRST = ''] = TIMELINES;
const withoutGeneration: Change = (file) => ({ ...file, membership: NO_MEMBERSHIP });

/** Safekeepers with empty disks, and the addresses where they will listen. */
async function emptyDisks(...ids: readonly number[]) {
  return await Promise.all(
    ids.map(async (id) => ({ id, data: temporaryData(), url: `http://127.0.0.1:${await freePort()}` })),
  );
}

type EmptyDisk = { readonly id: number; readonly data: TestDirectory; readonly url: string };

/** Restores them at the same time, each from all others. A safekeeper starts as soon as its restore has ended. */
async function restoreTogether(
  disks: readonly EmptyDisk[],
  others: readonly { readonly url: string }[] = [],
  changes: Changes = {},
): Promise<TestRun[]> {
  const started: RunningAgent[] = [];
  const results = await Promise.all(
    disks.map(async (disk) => {
      const peers = [...others, ...disks.filter((other) => other !== disk)];
      const own = { safekeeperId: safekeeperId(disk.id), ownAddress: { url: disk.url } };
      const result = await run(disk.data.path, peers, { unknownTimeoutMs: 60_000, ...own, ...changes });
      const port = Number(new URL(disk.url).port);
      const agent = { ...agentOptions(disk.data.path), safekeeperId: safekeeperId(disk.id), port };
      started.push(await startAgent(agent, new AbortController().signal));
      return result;
    }),
  );
  for (const agent of started) await agent[Symbol.asyncDispose]();
  return results;
}

function remove(disks: readonly EmptyDisk[]): void {
  for (const { data } of disks) data[Symbol.dispose]();
}

describe('safekeepers that are restored at the same time', () => {
  test('start when none of them has any timeline, because the cluster is new', async () => {
    const disks = await emptyDisks(1, 2, 3);
    for (const { summary } of await restoreTogether(disks)) {
      expect(summary).toMatchObject({ restored: 0, unknown: [], stopped: undefined });
      expect(verdictOf(summary)).toBe('Everything');
    }
    for (const { data } of disks) expect(existsSync(join(data.path, UNFINISHED_FILE_NAME))).toBe(false);
    remove(disks);
  });

  test('do not wait for each other when the others have enough', async () => {
    const membership = configuration(7, [1, 2, 3, 4, 5]);
    const change: Change = (file) => ({ ...file, membership });
    await using first = await startPeer(1, TIMELINES, change);
    await using second = await startPeer(2, TIMELINES, change);
    await using third = await startPeer(3, TIMELINES, change);
    const disks = await emptyDisks(4, 5);
    for (const { summary } of await restoreTogether(disks, [first, second, third])) {
      expect(summary).toMatchObject({ restored: 4, refused: 0, unknown: [] });
    }
    for (const { data } of disks) expect(walOf(data.path, FIRST)).toEqual(walOf(first.dataDirectory, FIRST));
    remove(disks);
  });

  test('start without timelines that the operator can restore and no compute can create again', async () => {
    await using survivor = await startPeer(1);
    const disks = await emptyDisks(2, 3);
    for (const { summary } of await restoreTogether(disks, [survivor], { onPartial: 'wait' as const })) {
      expect(summary).toMatchObject({ restored: 0, refused: 4, keepingFromStart: 0, starts: 'LeftToOperator' });
    }
    for (const { data } of disks) expect(existsSync(join(data.path, UNFINISHED_FILE_NAME))).toBe(false);
    remove(disks);
  });

  test('seal the timelines that a compute would create again, and start, where an operator lifts seals', async () => {
    await using survivor = await startPeer(1, TIMELINES, withoutGeneration);
    const disks = await emptyDisks(2, 3);
    for (const { summary } of await restoreTogether(disks, [survivor], { onPartial: 'wait', isManaged: true })) {
      expect(summary).toMatchObject({ restored: 0, sealed: 4, keepingFromStart: 0, starts: 'LeftToOperator' });
    }
    for (const { data } of disks) expect([...filesOf(data.path, FIRST).keys()]).toEqual([SEAL_FILE_NAME]);
    remove(disks);
  });

  test('wait for a person when all are empty though there are timelines, and say how to end the wait', async () => {
    const disks = await emptyDisks(1, 2, 3);
    const readTold = async () => ({ ...NOTHING_TOLD, expectsTimelines: true });
    const reminders: Array<Record<string, unknown>> = [];
    const log = createLogger('silent');
    log.warn = (fields: Record<string, unknown>) => {
      if ('startAnyway' in fields) reminders.push(fields);
      if (reminders.length < 4) return;
      for (const { data } of disks) writeFileSync(join(data.path, START_NOW_FILE_NAME), '');
    };
    const changes = { onPartial: 'wait' as const, startCommand: 'touch it', readTold, log, timeoutMs: 1_000_000 };
    for (const { summary } of await restoreTogether(disks, [], changes)) {
      expect(summary).toMatchObject({ restored: 0, starts: 'Ordered' });
    }
    expect(reminders.at(-1)).toMatchObject({ startAnyway: 'touch it' });
    expect(reminders).not.toContainEqual(expect.objectContaining({ waitsFor: [] }));
    expect(JSON.stringify(reminders.at(-1))).toContain("look for the safekeepers' old volumes");
    // The order is valid for one start.
    for (const { data } of disks) expect(existsSync(join(data.path, START_NOW_FILE_NAME))).toBe(false);
    remove(disks);
  });
});

test('repair replicas that were damaged while the restore was interrupted', async () => {
  using data = temporaryData();
  const [, second = ''] = TIMELINES;
  await using first = await startPeer(1, [FIRST, second], withoutGeneration);
  await using other = await startPeer(2, [FIRST, second], withoutGeneration);
  // An earlier restore was interrupted. Since then one replica has become unreadable, and another one has lost WAL.
  await place(data.path, FIRST, withoutGeneration);
  await place(data.path, second, withoutGeneration);
  truncateSync(join(directoryOf(data.path, FIRST), 'safekeeper.control'), 10);
  const [segment = ''] = walOf(data.path, second).keys();
  truncateSync(join(directoryOf(data.path, second), segment), 10);
  writeFileSync(join(data.path, UNFINISHED_FILE_NAME), '');
  const { summary } = await run(data.path, [first, other], { onPartial: 'wait' as const, timeoutMs: 1_000_000 });
  expect(summary).toMatchObject({ refused: 0, failed: 0, stopped: undefined });
  expect(verdictOf(summary)).toBe('Everything');
  for (const id of [FIRST, second]) expect(walOf(data.path, id)).toEqual(walOf(first.dataDirectory, id));
});

test('interrupt computes once, however long copies keep failing', async () => {
  using data = temporaryData();
  await using first = await startPeer(1, [FIRST], withoutGeneration);
  await using second = await startPeer(2, [FIRST], withoutGeneration);
  await using toFirst = await startProxy();
  await using toSecond = await startProxy();
  toFirst.target = first.url;
  toSecond.target = second.url;
  const proxies = [toFirst, toSecond];
  for (const proxy of proxies) proxy.react = onRequest(/\/snapshot\//, { kind: 'Answer', status: 500, body: {} });
  const changes = { onPartial: 'wait' as const, attemptsMax: 4, timeoutMs: 60_000 };
  const { summary } = await run(data.path, proxies, changes);
  expect(summary).toMatchObject({ failed: 1, restored: 0, keepingFromStart: 1 });
  const requests = proxies.flatMap((proxy) => proxy.requests);
  const copies = requests.filter(({ path }) => path.includes('/snapshot/'));
  expect(copies.length).toBeGreaterThanOrEqual(changes.attemptsMax);
  const raised = requests.filter(({ path }) => path.endsWith('/term_bump')).map(({ body }) => body);
  expect(new Set(raised).size).toBe(1);
});

describe('where nothing would lift a seal', () => {
  test('wait outlasts a peer that is away for longer than --unknown-timeout', async () => {
    using data = temporaryData();
    await using first = await startPeer(1, [FIRST], withoutGeneration);
    await using second = await startPeer(2, [FIRST], withoutGeneration);
    await using late = await startProxy();
    late.target = REFUSING_URL;
    const tally = new Tally({ ...NO_LISTENER, onEnded: () => void (late.target = second.url) });
    const { summary } = await run(data.path, [first, late], { onPartial: 'wait', timeoutMs: 1_000_000, tally });
    expect([verdictOf(summary), summary.sealed]).toEqual(['Everything', undefined]);
    expect(walOf(data.path, FIRST)).toEqual(walOf(first.dataDirectory, FIRST));
  });

  test.each(['wait', 'continue'] as const)('%s fails without a seal if nothing was restored', async (onPartial) => {
    using data = temporaryData();
    await using first = await startPeer(1, [FIRST], withoutGeneration);
    const { summary } = await run(data.path, [first, { url: REFUSING_URL }], { onPartial, timeoutMs: 20_000 });
    expect(exitCodeOf(summary, onPartial)).not.toBe(0);
    expect(existsSync(directoryOf(data.path, FIRST))).toBe(false);
  });

  test('it seals and starts if the peer that is away starts only afterwards', async () => {
    using data = temporaryData();
    await using first = await startPeer(1, [FIRST], withoutGeneration);
    const changes = { onPartial: 'wait', holdsUpPeers: true, timeoutMs: 1_000_000 } as const;
    const { summary } = await run(data.path, [first, { url: REFUSING_URL }], changes);
    expect(summary).toMatchObject({ sealed: 1, starts: 'LeftToOperator' });
  });
});

test('do not treat the cluster as new while one peer is silent', async () => {
  const disks = await emptyDisks(1, 2);
  const silent = { url: `http://127.0.0.1:${await freePort()}` };
  const changes = { onPartial: 'wait' as const, unknownTimeoutMs: 1_000, timeoutMs: 30_000 };
  for (const { summary } of await restoreTogether(disks, [silent], changes)) {
    expect(summary.unknown.join()).toContain(silent.url);
    expect(summary.starts).toBeUndefined();
    expect(verdictOf(summary)).toBe('Nothing');
  }
  remove(disks);
});

test('start without one silent peer when the others have reported everything', async () => {
  const membership = configuration(7, [1, 2, 3, 4]);
  const change: Change = (file) => ({ ...file, membership });
  await using first = await startPeer(1, TIMELINES, change);
  await using second = await startPeer(2, TIMELINES, change);
  const disks = await emptyDisks(3);
  const silent = { url: `http://127.0.0.1:${await freePort()}` };
  const changes = { onPartial: 'wait' as const, unknownTimeoutMs: 1_000, timeoutMs: 1_000_000 };
  const [result] = await restoreTogether(disks, [first, second, silent], changes);
  expect(result?.summary.unknown).toEqual([expect.stringContaining(silent.url)]);
  expect(result?.summary.starts).toBe('LeftToOperator');
  remove(disks);
});

test('do not wait for a peer without a disk, so that pods may start one after another', async () => {
  using data = temporaryData();
  const first = { url: `http://127.0.0.1:${await freePort()}` };
  const second = { url: `http://127.0.0.1:${await freePort()}` };
  const changes = { unknownTimeoutMs: 60_000, timeoutMs: 100_000 };
  const none = await run(data.path, [first, second], { ...changes, hasDisk: async () => false });
  expect(none.summary).toMatchObject({ restored: 0, unknown: [] });
  expect(verdictOf(none.summary)).toBe('Everything');

  using other = temporaryData();
  const hasDisk = async (url: string) => url === second.url;
  const one = await run(other.path, [first, second], { ...changes, unknownTimeoutMs: 1_000, hasDisk });
  expect(one.summary.unknown).toEqual([expect.stringContaining(second.url)]);
  expect(verdictOf(one.summary)).toBe('Nothing');
});

test('answer only other restores; for everybody else the safekeeper is still starting', async () => {
  const [disk] = await emptyDisks(3);
  const stop = new AbortController();
  const silent = { url: `http://127.0.0.1:${await freePort()}` };
  const restoring = run(disk!.data.path, [silent], {
    ownAddress: { url: disk!.url },
    unknownTimeoutMs: 600_000,
    timeoutMs: 600_000,
    signal: stop.signal,
  });
  const status = () => fetch(`${disk!.url}/v1/status`).then((response) => response.status);
  await expect.poll(() => status().catch(() => 0)).toBe(503);
  stop.abort();
  await restoring;
  remove([disk!]);
});

test('a restore lists what it has copied, so that peers with empty disks do not take the cluster for new', async () => {
  using data = temporaryData();
  using other = temporaryData();
  await using first = await startPeer(1, [FIRST], withoutGeneration);
  await using second = await startPeer(2, [FIRST], withoutGeneration);
  await using wiped = await startPeer(2, []);
  const ownAddress = { url: `http://127.0.0.1:${await freePort()}` };
  const stop = new AbortController();
  const waiting = { ownAddress, declared: [1, 2, 3].map(safekeeperId), unknownTimeoutMs: 600_000, signal: stop.signal };
  let running: Promise<TestRun> | undefined;
  await new Promise((onEnded) => {
    running = run(data.path, [first, second, { url: REFUSING_URL }], {
      ...waiting,
      tally: new Tally({ ...NO_LISTENER, onEnded }),
    });
  });
  const { summary } = await run(other.path, [wiped, ownAddress], { safekeeperId: safekeeperId(1) });
  stop.abort();
  await running;
  expect(summary).toMatchObject({ refused: 1, keepingFromStart: 1 });
});
