import { expect, test } from 'vitest';
import { findSnapshots } from '../../../src/controllers/timeline/rescue/snapshots.ts';
import { formatTenantTimelineId, parseTypedTimeline, type SafekeeperId } from '../../../src/domain/ids.ts';
import { reportSeals } from '../../../src/restore/seal-report.ts';
import type { SetAside } from '../../../src/restore/set-aside.ts';

const SEALED = Array.from({ length: 40 }, (_, at) => parseTypedTimeline('1'.repeat(32), `${at + 10}`.repeat(16))!);
const LAST = SEALED.at(-1)!;

async function podWith(snapshots: typeof SEALED, flushLsn: bigint, sealed = SEALED) {
  const own = {
    listSetAside: async () => new Set(snapshots.map(formatTenantTimelineId)),
    findSetAside: async (id: typeof LAST) =>
      snapshots.includes(id) ? ({ status: { flushLsn } } as SetAside) : undefined,
  };
  return { sealed: { ...(await reportSeals(own, sealed, new AbortController().signal)), isManaged: true } };
}

async function snapshotsOfLast(...pods: Array<ReturnType<typeof podWith>>) {
  const byId = (await Promise.all(pods)).map((pod, at) => [BigInt(at + 1) as SafekeeperId, pod] as const);
  return findSnapshots(new Map(byId), LAST.timelineId);
}

test('a snapshot is reported before any number of empty seals', async () => {
  const { quarantined, uninspected } = await snapshotsOfLast(podWith(SEALED.slice(0, 3), 900n), podWith([LAST], 800n));
  expect([[...quarantined!.values()], uninspected]).toEqual([[undefined, 800n], []]);
});

test('disks with too many snapshots to report are ordered by the reported ones', async () => {
  const pods = [podWith(SEALED, 800n), podWith(SEALED, 900n, SEALED.toReversed()), podWith(SEALED, 700n)];
  expect((await snapshotsOfLast(...pods)).uninspected).toEqual([3n, 1n, 2n]);
});
