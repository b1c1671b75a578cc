import { USUAL_MEMBER_COUNT } from '../../domain/membership.ts';
import type { SafekeeperId } from '../../domain/ids.ts';
import { compareScans, type Inventory, type SafekeeperView } from '../access/inventory/inventory.ts';
import type { TimelineRecord } from './record.ts';

/**
 * Timelines whose verdicts a scan has shown to be out of date. A *verdict* is the result of a timeline's last
 * reconcile.
 */
export interface Invalidated {
  /** Timelines for which a safekeeper's list contradicts the last reconcile, so that a replica may be lost. */
  readonly contradicted: readonly TimelineRecord[];
  /** Timelines whose last reconcile was already contradicted by an earlier scan, and that have not been read since. */
  readonly stillContradicted: readonly TimelineRecord[];
  /** Timelines on a safekeeper that has restarted, and whose files may therefore have changed. */
  readonly restarted: readonly TimelineRecord[];
}

/**
 * Compares each timeline's last reconcile (its verdict) with the scan `now`. `records` must already contain every timeline that this scan
 * lists. In the result, `unread` has the timelines that must be read again only because one of their safekeepers has changed, for example
 * by restarting. No safekeeper's list contradicts the verdicts of those timelines.
 */
export function findInvalidated(
  records: ReadonlyMap<string, TimelineRecord>,
  before: Inventory,
  now: Inventory,
): Invalidated & { readonly unread: readonly TimelineRecord[] } {
  const reachable = [...now.views.values()].filter(({ state }) => state.kind === 'Reachable');
  const isSame = ({ id, state, timelines }: SafekeeperView) =>
    before.views.get(id)?.state.kind === state.kind && before.views.get(id)?.timelines === timelines;
  // If no safekeeper's list of timelines has changed, skip the timelines that have not been read since the previous scan began. That scan
  // has already compared them with the same lists.
  const comparedMs = reachable.every(isSame) ? before.startedMs : Number.NEGATIVE_INFINITY;
  const isOlder = ({ readAtMs }: TimelineRecord) => readAtMs > comparedMs && readAtMs <= now.startedMs;
  const contradicted = new Set(newlyListed(records, reachable, isOlder));
  const { changed, restarted } = compareScans(before, now);
  const unread: TimelineRecord[] = [];
  const stillContradicted: TimelineRecord[] = [];
  // Look for missing timelines only in safekeepers' lists that have fewer entries than `records`. Every listed timeline is in `records`, so
  // a list of the same size lacks no timeline.
  const incomplete = reachable.filter(({ timelines }) => timelines?.size !== records.size);
  for (const record of records.values()) {
    const isUnlisted = (id: SafekeeperId) =>
      incomplete.some((view) => view.id === id && view.timelines?.has(record.name.key) === false);
    const { verdict, memberFacts } = record;
    const seemsLost = () =>
      memberFacts.members.some(isUnlisted) ||
      memberFacts.holders.length < Math.min(USUAL_MEMBER_COUNT, reachable.length);
    const isLost = verdict === undefined ? seemsLost() : isOlder(record) && verdict.having.some(isUnlisted);
    if (isLost) contradicted.add(record);
    else if (changed.some((id) => record.involves(id) || !before.views.has(id))) unread.push(record);
    if (record.isStale && !contradicted.has(record) && verdict?.having.some(isUnlisted) === true)
      stillContradicted.push(record);
  }
  return {
    contradicted: [...contradicted],
    stillContradicted,
    restarted: unread.filter((record) => restarted.some((id) => record.involves(id))),
    unread,
  };
}

/** The timelines that a safekeeper lists, although it reported no replica when the timeline was last read. */
function* newlyListed(
  records: ReadonlyMap<string, TimelineRecord>,
  views: readonly SafekeeperView[],
  isOlderThanScan: (record: TimelineRecord) => boolean,
): Generator<TimelineRecord> {
  for (const { id, timelines } of views) {
    for (const key of timelines?.keys() ?? []) {
      const record = records.get(key);
      if (record?.verdict === undefined || !isOlderThanScan(record)) continue;
      if (!record.verdict.having.includes(id) && !record.verdict.unanswered.includes(id)) yield record;
    }
  }
}
