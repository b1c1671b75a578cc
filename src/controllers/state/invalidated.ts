import { USUAL_MEMBER_COUNT } from '../../domain/membership.ts';
import type { SafekeeperId } from '../../domain/ids.ts';
import { compareScans, type Inventory, type SafekeeperView } from '../access/inventory/inventory.ts';
import type { TimelineRecord } from './record.ts';

/** The timelines that must be read again, because a scan has shown that their last reconcile is out of date. */
export interface Invalidated {
  /** Timelines for which the scan disagrees with the last reconcile about which safekeepers have a replica. A replica may be lost. */
  readonly contradicted: readonly TimelineRecord[];
  /** Timelines that an earlier scan already found missing on a safekeeper, and that are still waiting to be read again. */
  readonly stillContradicted: readonly TimelineRecord[];
  /** Timelines on a safekeeper that has restarted, and whose files may therefore have changed. */
  readonly restarted: readonly TimelineRecord[];
}

/**
 * Finds the timelines that must be read again because the scan `now` shows a change since their last reconcile. `records` must already
 * contain every timeline in that scan.
 *
 * The result's `unread` lists timelines that seem to have lost no replica, but whose safekeeper has changed, for example by restarting.
 */
export function findInvalidated(
  records: ReadonlyMap<string, TimelineRecord>,
  before: Inventory,
  now: Inventory,
): Invalidated & { readonly unread: readonly TimelineRecord[] } {
  const reachable = [...now.views.values()].filter(({ state }) => state.kind === 'Reachable');
  const isSame = ({ id, state, timelines }: SafekeeperView) =>
    before.views.get(id)?.state.kind === state.kind && before.views.get(id)?.timelines === timelines;
  // If no safekeeper's list has changed since the previous scan, most comparisons would only repeat that scan's. In that case, compare only
  // the timelines that were reconciled since the previous scan began.
  const comparedMs = reachable.every(isSame) ? before.startedMs : Number.NEGATIVE_INFINITY;
  const isOlder = ({ readAtMs }: TimelineRecord) => readAtMs > comparedMs && readAtMs <= now.startedMs;
  const contradicted = new Set(newlyListed(records, reachable, isOlder));
  const { changed, restarted } = compareScans(before, now);
  const unread: TimelineRecord[] = [];
  const stillContradicted: TimelineRecord[] = [];
  // To save time, look for missing timelines only on the safekeepers that list fewer timelines than the operator knows. A safekeeper that
  // lists the same number has them all, because the operator knows every listed timeline.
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
